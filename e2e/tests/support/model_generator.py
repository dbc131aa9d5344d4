"""Generated stars whose dimensions are joined on several columns: composite keys, periods of validity and rates."""
from star_generator import Query, Star

ATTRIBUTES = """CASE WHEN n % 7 > 0 THEN 'a rather long label ' || n % 5 END AS label, (n % 4)::INT AS band,
    ['USD', 'EUR', 'JPY', NULL][1 + n % 11 % 4] AS unit,
    CASE WHEN n % 9 > 0 THEN (n % 13)::DECIMAL(9, 0) * 0.125 END::DECIMAL(12, 3) AS factor"""
# For each kind of period: the facts' values, and the bound at position p, of which the facts cover 0 to 100.
CLOCKS = {
    "days": (["f.posted", "f.posted", "CAST(date_trunc('month', f.posted) AS DATE)"], "DATE '2023-12-01' + ({p})::INT"),
    "noons": (["f.posted"], "TIMESTAMP '2023-12-01' + to_hours(({p}) * 24 + ({p}) % 2 * 12)"),
    "hours": (["f.moment", "f.moment", "CAST(f.moment AS DATE)"], "TIMESTAMP '1969-12-30 21:00:00' + to_hours(({p}) // 2)"),
    "seconds": (["f.moment"], "TIMESTAMP '1969-12-30 21:10:05' + to_seconds(({p}) * 1999)"),
    "numbers": (["f.units"], "(({p}) // 2 - 12)::INT"),
}
PERIODS = ["{t} BETWEEN {a}.since AND {a}.till", "{t} >= {a}.since AND {t} < {a}.till", "{a}.since < {t} AND {a}.till >= {t}",
           "{t} >= {a}.since AND ({a}.till IS NULL OR {t} < {a}.till)", "{t} >= {a}.since AND {t} < coalesce({a}.till, {end})",
           "({t} > {a}.since OR {a}.since IS NULL) AND ({t} <= {a}.till OR {a}.till IS NULL)"]


class Model(Star):
    """A star with further dimensions. Those whose names end in 'x' have duplicates, overlaps and gaps."""

    def small_tables(self) -> dict[str, str]:
        tables: dict[str, str] = super().small_tables()
        first, second = self.dimensions[:2]
        salt = self.chance.randrange(10**6)
        for suffix, flawed in ("", 0), ("x", 1):
            tables[f"pairs{suffix}"] = f"""
                SELECT n::INT AS n, CASE WHEN m // 4 <> 2 THEN {second.key('m // 4')} END AS id,
                    ['debit', 'credit', '', NULL][1 + m % 4] AS side, (m % 3)::INT AS units, {ATTRIBUTES}
                FROM (SELECT n, n - {flawed} * (n % 5 = 1)::INT AS m FROM range({4 * second.size}) r(n)) WHERE n % 17 <> 3"""
            for clock, (_, bound) in CLOCKS.items():
                change = f"({{v}}) * 40 - 20 + (hash(n // 3, {{v}}, {salt}) % 30)::INT"
                since, till = change.format(v="n % 3"), change.format(v="n % 3 + 1") + f" + {flawed} * (n % 5 - 2) * 25"
                tables[f"{clock}{suffix}"] = f"""
                    SELECT n::INT AS n, CASE WHEN n // 3 <> 2 THEN {first.key('n // 3')} END AS id,
                        ['debit', 'credit'][1 + n // 3 % 2] AS side,
                        CASE WHEN n % {12 - 5 * flawed} > 0 THEN {bound.format(p=since)} END AS since,
                        CASE WHEN n % {6 - flawed} <> 2 THEN {bound.format(p=till)} END AS till, {ATTRIBUTES}
                    FROM range({3 * first.size}) r(n)"""
        return tables


class ModelQuery(Query):
    """A query over a Model, with at least one join on several columns."""

    source: str

    def select(self) -> str:
        self.units = ["f.currency"]
        for alias in ["m", "o"][:self.pick([1, 1, 2])]:
            self.join_on_several(alias)
        if self.chance.random() < 0.3:
            day = self.pick(["f.posted", "f.posted", "last_day(f.posted)"])
            self.source += f" {self.pick(['JOIN', 'LEFT JOIN'])} rates x ON x.day = {day} AND x.currency = {self.pick(self.units)}"
            self.factors += ["x.rate", "coalesce(x.rate, 1)"] * 3
        return str(super().select())

    def match(self, a: str) -> tuple[str, str]:
        """A table, and the condition that joins it under that alias."""
        equals, suffix = self.pick(["=", "=", "=", "IS NOT DISTINCT FROM"]), self.pick(["", "", "x"])
        if self.chance.random() < 0.35:
            side, third = self.pick(["f.side", "f.side", "coalesce(f.side, '')"]), self.pick(["", "", f" AND {a}.units = f.units"])
            return f"pairs{suffix}", f"({a}.id {equals} f.d1_key) AND ({a}.side {equals} {side}){third}"
        clock = self.pick(list(CLOCKS))
        times = CLOCKS[clock][0]
        period = self.pick(PERIODS).format(t=self.pick(times), a=a, end="999" if clock == "numbers" else "DATE '9999-12-31'")
        keys = self.pick([f"({a}.id {equals} f.d0_key)"] * 4 + [f"{a}.id = f.d0_key AND {a}.side = f.side", f"{a}.n < 3"])
        return f"{clock}{suffix}", f"{keys} AND {period}"

    def join_on_several(self, a: str) -> None:
        table, on = self.match(a)
        own = [f"{a}.band < {self.pick([1, 2, 3])}", f"{a}.label LIKE '%2'", f"{a}.label IS NULL", f"coalesce({a}.factor, 1) > 0.5"]
        on += self.pick(["", "", "", "", f" AND {self.pick(own)}", " AND f.currency <> 'USD'", f" AND f.units <> {a}.band"])
        form = self.pick(["JOIN", "LEFT JOIN"] * 8 + ["EXISTS", "EXISTS", "NOT EXISTS"])
        if form.endswith("EXISTS"):
            self.where.append(f"{form} (SELECT 1 FROM {table} {a} WHERE {on})")
            return
        self.source += f" {form} {table} {a} ON {on}"
        self.groups += [f"{a}.label", f"{a}.band", f"coalesce({a}.band, 9)", f"{a}.id"] * 5
        self.conditions += own * 2
        self.factors += [f"{a}.factor", f"{a}.band"]
        self.units.append(f"{a}.unit")
        if self.chance.random() < 0.25:
            self.where.append(self.pick(own))
        if self.chance.random() < 0.2:
            self.snowflake(a)

    def value(self) -> str:
        if self.chance.random() < 0.7:
            return str(super().value())
        rate, other = self.pick(self.factors), self.pick(self.factors)
        return str(self.pick([f"round(f.amount * {rate}, 2)", f"f.fee * {other} * {rate}",
                              f"CASE WHEN f.currency = 'USD' THEN f.fee ELSE round(f.fee * {rate}, 2) END"]))
