"""Seeded star schemas and aggregating queries, in SQL that both Roost and DuckDB read."""
import dataclasses

# A key's SQL type, and its n-th value.
KEYS = {
    "code": ("VARCHAR(40)", "'K-' || ({n})::VARCHAR || CASE WHEN ({n}) % 5 = 0 THEN ' with a longer text' ELSE '' END"),
    "dense": ("INT", "({n}) - 20"),
    "sparse": ("BIGINT", "({n}) * 1000000007000 - 9000000000000"),
    "day": ("DATE", "DATE '2023-11-20' + ({n})::INT"),
    "wide": ("DECIMAL(30, 2)", "({n})::DECIMAL(30, 2) * CASE WHEN ({n}) % 97 = 3 THEN 1000000000000000000 ELSE 1 END"),
}
# Each column of the fact table: its type, and its value for a random number h. DOUBLEs are quarters, whose sums are exact.
FACT = {
    "posted": ("DATE", "DATE '2023-12-01' + (k * 100 // 45000)::INT"),
    "moment": ("DATETIME", "CASE WHEN h % 13 > 0 THEN TIMESTAMP '1969-12-30 21:10:05' + to_seconds(h % 200000) END"),
    "side": ("VARCHAR(8)", "['debit', 'credit', '', NULL][1 + h % 4]"),
    "currency": ("VARCHAR(3)", "['USD', 'EUR', 'JPY', 'XXX', NULL][1 + h % 5]"),
    "document": ("VARCHAR(40)", "CASE WHEN h % 9 > 0 THEN 'document number ' || h % 14000 END"),
    "flag": ("BOOLEAN", "CASE WHEN h % 7 > 0 THEN h % 3 = 0 END"),
    "amount": ("DECIMAL(28, 4)", "CASE WHEN h % 11 > 0 THEN (h % 2000001 - 900000)::DECIMAL(18, 0) * 0.0125 END"),
    "fee": ("DECIMAL(9, 2)", "(h % 5000)::DECIMAL(7, 0) * 0.01"),
    "units": ("INT", "CASE WHEN k < 17000 OR h % 5 > 0 THEN h % 41 - 10 END"),
    "weight": ("DOUBLE", "CASE WHEN h % 6 > 0 THEN (h % 4001 - 2000) / 4 END"),
    "huge": ("BIGINT", "CASE WHEN h % 1000 = 0 THEN 9223372036854775000 ELSE h % 100 END"),
}
MEASURES = ["f.amount", "f.amount", "f.fee", "f.units", "f.weight", "-f.amount", "abs(f.amount)", "f.amount - f.fee", "f.fee * f.units",
            "f.units + 7", "coalesce(f.amount, f.fee)", "f.weight * 2 - f.weight", "f.fee * (1 - f.fee)", "round(f.amount, 2)",
            "f.weight * f.units", "f.weight / 4", "greatest(f.fee, 20)", "least(coalesce(f.amount, 0), f.fee)",
            "floor(f.amount)", "ceil(f.fee)", "f.units % 4"]
ROW_CONDITIONS = [
    "f.amount > 0", "f.amount <= -12.5", "f.fee BETWEEN 5 AND 30.25", "f.units IN (1, 2, 30)", "f.units NOT IN (3, 4)", "f.units IS NULL",
    "f.weight >= 0", "f.amount > f.fee", "abs(f.amount) > 4000", "(f.units > 5 OR f.amount < 0)", "NOT (f.units < 3 AND f.weight > 1)",
    "f.flag", "f.side = 'debit'", "f.side <> ''", "f.side IS NULL", "f.currency IN ('USD', 'JPY')", "f.document IS NOT NULL",
    "upper(f.side) LIKE 'C%'", "f.posted >= '2024-01-10'", "f.posted > '2023-12-24' AND f.posted < '2024-02-03'", "year(f.posted) = 2024",
    "month(f.posted) IN (1, 12)", "(f.side = 'credit' OR f.currency = 'EUR')", "day(f.moment) = 31", "hour(f.moment) IN (3, 22)"]
FACT_GROUPS = ["f.side", "f.currency", "f.flag", "f.posted", "f.units", "year(f.posted)", "month(f.posted)", "coalesce(f.side, 'none')",
               "CASE WHEN f.units > 10 THEN 'many' ELSE 'few' END", "concat(coalesce(f.side, ''), coalesce(f.currency, ''))",
               "CAST(f.moment - INTERVAL 150 MINUTE AS DATE)",
               "CAST(f.moment AS DATE)", "date_trunc('hour', f.moment)", "minute(f.moment)",
               "CASE WHEN f.amount < 0 THEN 'loss' WHEN NOT f.weight > 9 THEN 'light' END"]


@dataclasses.dataclass
class Dimension:
    name: str
    kind: str
    size: int
    repeats: bool

    def key(self, n):
        return f"CAST({KEYS[self.kind][1].format(n=n)} AS {KEYS[self.kind][0]})"


class Star:
    """A fact table with a key into each dimension. Some keys are NULL or match nothing, on both sides."""

    def __init__(self, chance):
        self.chance = chance
        kinds = ["code", *chance.sample(list(KEYS), 4)]
        self.dimensions = [Dimension(f"d{i}", kind, chance.choice([3, 40, 300, 700]), repeats=i == 4) for i, kind in enumerate(kinds)]

    def fact_columns(self):
        keys = {f"{d.name}_key": (KEYS[d.kind][0], f"CASE WHEN h % 23 > 0 THEN {d.key(f'h // 23 % {d.size + 2}')} END")
                for d in self.dimensions}
        return FACT | keys

    def fact_rows(self, keys):
        """A SELECT with new values for these of k."""
        salt = self.chance.randrange(10**6)
        values = (f"CAST((SELECT {value} FROM (SELECT (hash(k, {salt}, {i}) >> 8)::BIGINT AS h)) AS {kind}) AS {name}"
                  for i, (name, (kind, value)) in enumerate(self.fact_columns().items()))
        return f"SELECT k::INT AS k, {', '.join(values)} FROM range({keys}) r(k)"

    def small_tables(self):
        """A SELECT for each."""
        tables = {d.name: f"""
            SELECT n::INT AS n, CASE WHEN n % 29 <> 7 THEN {d.key('n // 2 * 2' if d.repeats else 'n')} END AS id,
                CASE WHEN n % 7 > 0 THEN 'a rather long label ' || n % 5 END AS label, (n % 4)::INT AS band,
                CASE WHEN n % 9 > 0 THEN (n % 13)::DECIMAL(9, 0) * 0.125 END::DECIMAL(12, 3) AS factor, (n % 6 / 2)::DOUBLE AS share
            FROM range(1, {d.size + 1}) r(n)""" for d in self.dimensions}
        tables["bands"] = "SELECT n::INT AS n, 'tier ' || n % 2 AS tier, (n - 1)::INT AS parent FROM range(3) r(n)"
        tables["rates"] = """SELECT n::INT AS n, DATE '2023-12-05' + (n // 3)::INT AS day, ['USD', 'EUR', 'JPY'][1 + n % 3] AS currency,
            (0.5 + n::DECIMAL(9, 0) * 0.00390625)::DECIMAL(18, 8) AS rate FROM range(270) r(n)"""
        return tables


class Query:
    """One query over a star: sql."""

    def __init__(self, star, table):
        self.chance = star.chance
        self.groups, self.conditions, self.factors = list(FACT_GROUPS), list(ROW_CONDITIONS), ["3"]
        self.ctes, self.where = [], []
        self.source = self.fact(table)
        ranks = self.chance.random() < 0.12
        for d in self.chance.sample(star.dimensions, 0 if ranks else self.chance.choice([0, 1, 1, 2, 2, 3])):
            self.join(d)
        if self.chance.random() < 0.15:
            self.source += f" {self.pick(['JOIN', 'LEFT JOIN'])} rates r ON r.day = f.posted AND r.currency = f.currency"
            self.factors += ["r.rate"] * 4
        self.where += [self.pick(self.conditions) for _ in range(self.pick([0, 0, 1, 1, 2]))]
        select = self.first_rows() if ranks else self.membership(star) if self.chance.random() < 0.15 else self.select()
        self.sql = ("WITH RECURSIVE " + ", ".join(self.ctes) + " " if self.ctes else "") + select

    def pick(self, choices):
        return self.chance.choice(choices)

    def fact(self, table):
        form = self.chance.random()
        if form < 0.8:
            return f"{table} f"
        self.groups.append("f.quarter_of")
        select = f"SELECT t.*, quarter(posted) AS quarter_of FROM {table} t WHERE fee > 1"
        if form < 0.9:
            return f"({select}) f"
        self.ctes.append(f"facts AS ({select})")
        return "facts f"

    def join(self, d):
        name, on = d.name, f"{d.name}.id = f.{d.name}_key"
        own = [f"{name}.band < 3", f"{name}.label LIKE '%2'", f"{name}.label IS NULL", f"{name}.factor > 0.5"]
        form = self.pick(["JOIN"] * 5 + ["LEFT JOIN"] * 4 + ["RIGHT", "IN", "NOT IN", "EXISTS", "NOT EXISTS"])
        if form.endswith("IN") and not form.endswith("JOIN"):
            self.where.append(f"f.{name}_key {form} (SELECT id FROM {name} WHERE {self.pick(own)} AND n % 29 <> {self.pick([7, 7, 8])})")
            return
        if form.endswith("EXISTS"):
            self.where.append(f"{form} (SELECT 1 FROM {name} WHERE {on} AND {self.pick(own)})")
            return
        on += self.pick(["", "", "", f" AND {self.pick(own)}", f" AND f.units > {name}.band"])
        first = form == "RIGHT" and "JOIN" not in self.source
        tables = f"{name} RIGHT JOIN {self.source}" if first else f"{self.source} {form.replace('RIGHT', 'JOIN')} {name}"
        self.source = f"{tables} ON {on}"
        self.groups += [f"{name}.label", f"{name}.band", f"{name}.share", f"{name}.id", f"f.{name}_key", f"coalesce({name}.band, 9)"] * 2
        self.conditions += own * 2
        self.factors += [f"{name}.factor", f"{name}.band"]
        if self.chance.random() < 0.25:
            self.snowflake(name)

    def snowflake(self, name):
        table = "bands"
        if self.chance.random() < 0.3:
            table = f"tree_{name}"
            self.ctes.append(f"{table} AS (SELECT n, tier FROM bands WHERE n = 1 "
                             f"UNION ALL SELECT b.n, t.tier FROM bands b JOIN {table} t ON b.parent = t.n)")
        self.source += f" {self.pick(['JOIN', 'LEFT JOIN'])} {table} {name}b ON {name}b.n = {name}.band"
        self.groups += [f"{name}b.tier"] * 6

    def value(self):
        measure, form = self.pick(MEASURES), self.chance.random()
        if form < 0.2:
            measure = f"({measure}) * {self.pick(self.factors)}" if "weight" not in measure else measure
        elif form < 0.25:
            return self.pick(self.factors)
        elif form < 0.35 and "weight" not in measure:
            measure = f"({measure}) - {self.pick(self.factors)}"
        if self.chance.random() < 0.35:
            when = self.pick(self.conditions) + self.pick(["", "", f" AND {self.pick(ROW_CONDITIONS)}"])
            rest = self.pick(["", "ELSE 0", f"ELSE -({measure})", f"WHEN {self.pick(self.conditions)} THEN 1"])
            return f"CASE WHEN {when} THEN {measure} {rest} END"
        return measure

    def aggregate(self):
        form = self.chance.random()
        if form < 0.65:
            return f"{self.pick(['sum', 'sum', 'sum', 'min', 'max', 'count'])}({self.value()})"
        return self.pick(["count(*)", "count(*)", "count(f.document)", "avg(f.units)", "avg(f.weight)", "count(DISTINCT f.document)",
                          "count(DISTINCT f.units)", "max(f.posted)", "min(f.side)", "sum(DISTINCT f.units)",
                          f"count(DISTINCT {self.pick(self.groups)})", f"max({self.pick(self.groups)})", "sum(f.huge)",
                          f"count(DISTINCT CASE WHEN {self.pick(self.conditions)} THEN f.document END)"])

    def body(self, *conditions):
        where = " AND ".join([*self.where, *conditions])
        return f"FROM {self.source}" + (f" WHERE {where}" if where else "")

    def membership(self, star):
        """The facts are below an operator that ignores their duplicates."""
        name, negated = self.pick(star.dimensions).name, self.pick(["", "NOT "])
        key = f"f.{name}_key"
        if self.chance.random() < 0.35:
            columns = self.pick([(key, "id"), (f"{key}, f.units", "id, band"), ("f.units, f.units, 1", "n, band, band")])
            inputs = [f"SELECT {columns[0]} {self.body()}", f"SELECT {columns[1]} FROM {name}"]
            return self.pick([" UNION ", " INTERSECT ", " EXCEPT "]).join(self.chance.sample(inputs, 2))
        test = self.pick([f"o.id {negated}IN (SELECT {key} {self.body()})",
                          f"o.band {negated}IN (SELECT f.units {self.body(f'{key} = o.id')})",
                          f"{negated}EXISTS (SELECT 1 {self.body(f'{key} = o.id')})",
                          f"{negated}EXISTS (SELECT 1 {self.body(f'{key} = o.id', 'f.units > o.n')})"])
        return self.pick([f"SELECT o.n FROM {name} o WHERE {test}", f"SELECT o.n, {test} FROM {name} o",
                          f"SELECT o.label, count(*) FROM {name} o WHERE o.band = 1 OR {test} GROUP BY 1"])

    def first_rows(self):
        parts = ", ".join(self.chance.sample([*self.groups, "f.d0_key", "f.d1_key", "f.d2_key"], self.pick([1, 1, 2])))
        column = self.pick(["posted", "amount", "document", "units", "weight", "d1_key", "d2_key"])
        function = self.pick(["row_number()", "rank()", "dense_rank()"])
        order = f"f.{column} {self.pick(['ASC', 'DESC'])} NULLS {self.pick(['FIRST', 'LAST'])}" + (", f.k" if "row" in function else "")
        return (f"SELECT count(*), sum(k), sum(place) FROM (SELECT f.k, {function} OVER (PARTITION BY {parts} ORDER BY {order}) AS place "
                f"{self.body()}) x WHERE place {self.pick(['= 1', '= 2', '< 3', '<= 7', 'BETWEEN 2 AND 4', '> 2'])}")

    def select(self):
        groups = list(dict.fromkeys(self.pick(self.groups) for _ in range(self.pick([0, 1, 1, 2, 2, 3]))))
        aggregates = [self.aggregate() for _ in range(self.pick([0, 1, 1, 2, 3] if groups else [1, 2]))]
        if not aggregates:
            return f"SELECT DISTINCT {', '.join(groups)} {self.body()}"
        plain = all("(" not in g and " " not in g for g in groups)
        form = self.pick(["{}"] * 4 + (["ROLLUP ({})", "CUBE ({})"] if plain else []))
        grouping = " GROUP BY " + form.format(", ".join(groups)) + self.pick(["", "", "", " HAVING count(*) > 40"]) if groups else ""
        return f"SELECT {', '.join(groups + aggregates)} {self.body()}{grouping}"
