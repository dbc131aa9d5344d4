"""Queries over a generated star whose facts are not one scan right below the aggregate.

They read the fact tables `actuals`, `budget` and `unused`, which have the same columns. The last has no rows."""
from star_generator import ROW_CONDITIONS, Query, Star

SHAPES = ("union", "outer", "totals", "cte", "exists")


class ScansQuery(Query):
    """One query with all the given shapes: sql."""

    def __init__(self, star: Star, shapes: set[str]) -> None:
        self.star, self.shapes = star, shapes
        super().__init__(star, "actuals")

    def fact(self, table: str) -> str:
        if "union" in self.shapes:
            table = self.union()
        if "cte" in self.shapes:
            self.ctes.append(f"facts AS (SELECT * FROM {table} f WHERE {self.pick([self.condition(), self.exists()])})")
            table = "facts"
        if "exists" in self.shapes:
            self.where.append(self.exists())
        source = self.outer_join(table) if "outer" in self.shapes else f"{table} f"
        return source + self.totals(table) if "totals" in self.shapes else source

    def condition(self) -> str:
        return str(self.pick([*ROW_CONDITIONS, "f.fee > 900", *["f.k >= 0"] * 10]))

    def branch(self, table: str) -> str:
        columns = {name: f"f.{name}" for name in ["k", *self.star.fact_columns()]}
        columns |= self.pick([{}, {}, {"amount": "-f.amount"}, {"amount": "f.fee"}, {"side": "f.currency"}, {"d0_key": "NULL"},
                              {"units": "0", "currency": "'USD'"}])
        join = self.pick(["", "", "", " JOIN d4 ON d4.id = f.d4_key"])
        items = ", ".join(f"{value} AS {name}" for name, value in columns.items())
        return f"SELECT '{table}' AS scenario, {items} FROM {table} f{join} WHERE {self.condition()}"

    def union(self) -> str:
        tables = ["actuals", *self.chance.sample(["actuals", "budget", "budget", "unused"], self.pick([1, 1, 2]))]
        self.chance.shuffle(tables)
        self.groups += ["f.scenario"] * 4
        self.conditions += ["f.scenario = 'actuals'", "f.scenario <> 'budget'"] * 3
        return "(" + " UNION ALL ".join(map(self.branch, tables)) + ")"

    def outer_join(self, table: str) -> str:
        name = self.pick(self.star.dimensions).name
        equal = self.pick(["=", "=", "=", "IS NOT DISTINCT FROM"])
        on = f"(a.id {equal} f.{name}_key) AND {self.pick([self.condition(), self.condition(), 'f.units > a.n', 'a.band < 2'])}"
        self.groups += ["a.label", "a.band", "a.id"] * 6
        self.conditions += ["a.band < 3", "a.label IS NULL", "f.fee IS NULL"] * 6
        self.factors += ["a.factor", "a.band"]
        return str(self.pick([f"{name} a LEFT JOIN {table} f ON {on}"] * 3 +
                             [f"{table} f RIGHT JOIN {name} a ON {on}", f"{name} a FULL JOIN {table} f ON {on}"]))

    def totals(self, table: str) -> str:
        keys = self.chance.sample(["side", "currency", self.pick(["d0_key", "d1_key", "posted"])], self.pick([0, 1, 1, 1, 2]))
        select = f"SELECT {', '.join([*keys, 'sum(fee) AS total', 'max(units) AS most'])} FROM {table} f WHERE {self.condition()}"
        if keys:
            order = ", ".join(f"{key} NULLS LAST" for key in keys)
            select += f" GROUP BY {', '.join(keys)}" + self.pick(["", " HAVING count(*) % 3 > 0", f" ORDER BY total DESC, {order} LIMIT 3"])
        on = " AND ".join(f"(t.{key} {self.pick(['=', 'IS NOT DISTINCT FROM'])} f.{key})" for key in keys[:self.pick([1, 2])])
        self.groups += ["t.total", "t.total > 9000"] * 4
        self.conditions += ["t.total > 900", "f.units = t.most"] * 3
        self.factors.append("t.most")
        return f" {self.pick(['JOIN', 'JOIN', 'LEFT JOIN'])} ({select}) t ON {on}" if on else f" CROSS JOIN ({select}) t"

    def exists(self) -> str:
        name = self.pick(self.star.dimensions).name
        same = f"g.id = f.{name}_key"
        match = self.pick([same, f"({same} OR g.n = 43)", f"{same} AND (g.band = 1 OR g.band = f.units)", f"{same} AND g.n <> f.units",
                           "f.units BETWEEN g.band AND g.band + 2", f"({same} OR f.{name}_key IS NULL)"])
        test = f"{self.pick(['', '', 'NOT '])}EXISTS (SELECT 1 FROM {name} g WHERE g.n < {self.pick([0, 9, 30, 50])} AND {match})"
        return str(self.pick([test, test, f"({test} OR f.side = 'debit')"]))

    def value(self) -> str:
        value = super().value()
        while "greatest" in value or "least" in value:  # DuckDB ignores the NULLs of an outer join there
            value = super().value()
        return str(self.pick([value, value, value, f"coalesce({value}, 1)"]))

    def first_rows(self) -> str:
        return self.select()

    def select(self) -> str:
        select = str(super().select())
        if "cte" not in self.shapes:
            return select
        select = f"{select} UNION ALL {select}"
        if self.chance.random() < 0.5:
            return select
        entries, self.ctes = self.ctes, []
        return f"(WITH RECURSIVE {', '.join(entries)} {select}) LIMIT 1000000"
