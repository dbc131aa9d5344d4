"""Random nests of views, CTEs and derived tables, in Roost's SQL and in PostgreSQL's.

Every layer has the columns of the fact table, so layers stack in any order, and a failing nest shrinks by losing some.
In a template, {s} is the layer below, {f} the fact table, {old} its first snapshot, and <<a|b>> is a in Roost and b in PostgreSQL.
The other names in braces are the literals of `literals()`.
"""
import dataclasses
import datetime
import itertools
import random
import re
from collections.abc import Iterable, Iterator

COLUMNS = ["id", "day", "ts", "unit", "tag", "amount", "ratio", "risk"]
DAYS = [datetime.date(year, month, day) for year, month in ((2024, 12), (2025, 1), (2025, 2), (2025, 3))
        for day in (1, 2, 9, 15, 16, 27, 28, 31) if (month, day) != (2, 31)]
TAGS = ["ap", "ar", "gl", "tax"]
# Rows that tie in this order are equal, so a LIMIT or a row number has one right result.
TOTAL_ORDER = ", ".join(f"s.{name} NULLS FIRST" for name in COLUMNS)
BY_DAY = f"s.day DESC NULLS LAST, {TOTAL_ORDER}"
TIME = "<<|TIMESTAMP >>"  # PostgreSQL would convert the string to a DATE


def select(rest: str = "", source: str = "{s} s", head: str = "SELECT", **items: str) -> str:
    listed = ", ".join(f"{items[name]} AS {name}" if name in items else f"s.{name}" for name in COLUMNS)
    return f"{head} {listed} FROM {source} {rest}".strip()


def grouped(keys: str, rest: str = "", **items: str) -> str:
    """Columns that `keys` does not name are aggregated."""
    aggregates = {name: f"{'sum' if name == 'amount' else 'min'}(s.{name})" for name in COLUMNS if f"s.{name}" not in keys}
    return select(f"{keys and 'GROUP BY'} {keys} {rest}", **aggregates | items)


def beside(more: str) -> str:
    """PostgreSQL 15 confuses equal keys of grouping sets if it merges this subquery."""
    return f"(SELECT s.*, {more} FROM {{s}} s<<| OFFSET 0>>) s"


def qualified(test: str) -> str:
    return f"<<{select(f'QUALIFY {test}')}|{select('WHERE kept', beside(f'{test} AS kept'))}>>"


# These layers hide the rows with the tag 'secret', on which the FAILING conditions fail.
GUARDS = {
    "filter": select("WHERE s.risk >= 0"),
    "dates": select("WHERE s.day < '2026-01-01' AND coalesce(s.unit, 0) <> 9"),
    "entitled": select("WHERE s.unit IN (SELECT unit FROM rights WHERE <<login = current_user()|login LIKE '%root%'>>)"),
    "joined": select("JOIN units u ON u.unit = s.unit"),
    "computed": select("WHERE length(coalesce(s.tag, '')) < 6", risk="s.risk + 1"),
    "barrier": select("WHERE s.risk >= 0 LIMIT 1000000000000"),
}
# A condition on `day` above one of these layers selects the same files as it does on the table.
TRANSPARENT = {
    "star": "SELECT * FROM {s} s",
    "columns": select(),
    "filter": select("WHERE s.amount > {n} OR s.tag = '{tag}'"),
    "renamed": select(source="{s} s (a, b, c, d, e, f, g, h)", **{name: f"s.{new}" for name, new in zip(COLUMNS, "abcdefgh")}),
    "expressions": select(amount="s.amount * 2 + s.id", tag="upper(s.tag)", ratio="s.ratio + 1"),
    "literals": select(id="2", tag="'{d}'", amount="1.50"),
    "lookup": select("LEFT JOIN units u ON u.unit = s.unit", tag="u.name"),
    "calendar": select("JOIN calendar c ON c.day = s.day", unit="c.fiscal"),
    "union all": f"{select('WHERE s.id < {n}')} UNION ALL {select(amount='-s.amount')}",
    "union": f"{select()} UNION {select('WHERE s.unit = {u}')}",
    "distinct": select(head="SELECT DISTINCT", id="s.id % 2"),
    "groups": grouped("s.day, s.unit"),
    "window by day": select(amount="sum(s.amount) OVER (PARTITION BY s.unit, s.day)"),
}
LAYERS = TRANSPARENT | {
    "dates": select("WHERE s.day >= '{low}'"),
    "next day": select(day="CAST(s.day + INTERVAL '1' DAY AS DATE)"),
    "month": select(day="CAST(date_trunc('month', s.day) AS DATE)"),
    "swapped": select(day="CAST(s.ts AS DATE)", ts="CAST(s.day AS <<DATETIME|TIMESTAMP>>)", id="s.unit", unit="s.id % 4"),
    "defaults": select(day="coalesce(s.day, DATE '{d}')", unit="CASE WHEN s.unit IS NULL THEN {u} ELSE s.unit END"),
    "constants": select(day="DATE '{d}'", unit="1", tag="NULL"),
    "struct": select(source=beside("<<named_struct('a', s.day, 'b', s.unit) AS box|s.day AS a, s.unit AS b>>"),
                     day="s.<<box.|>>a", unit="s.<<box.|>>b"),
    "unnest": select(source="{s} s, unnest(<<|ARRAY>>[0, 1]) x (n)", unit="s.unit + x.n"),
    # Outer joins
    "nullable": select(source="units u LEFT JOIN {s} s ON s.id = u.unit * 7 + 1"),
    "nullable by day": select(source="calendar c LEFT JOIN {s} s ON s.day = c.day", rest="WHERE c.fiscal = {u}", id="c.fiscal"),
    "nullable with filter": select("LEFT JOIN {s} r ON r.id = s.id + 1 AND s.day >= '{d}' AND r.day <= '{high}'", ts="r.ts", tag="r.tag"),
    "right": select(source="{s} s RIGHT JOIN calendar c ON c.day = s.day AND s.unit <> {u}", rest="WHERE c.workday", day="c.day"),
    "full": select("FULL JOIN (SELECT * FROM calendar WHERE fiscal = {u}) c ON c.day = s.day", day="coalesce(s.day, c.day)"),
    "full with itself": select("FULL JOIN {s} r ON r.id = s.id + 40 AND r.unit = s.unit", ts="r.ts", amount="r.amount"),
    "using": select("FULL JOIN (SELECT day FROM calendar WHERE fiscal = {u}) c USING (day)", day="day"),
    "anti": select("<<LEFT ANTI JOIN calendar c ON|WHERE NOT EXISTS (SELECT FROM calendar c WHERE>> "
                   "c.day = s.day AND c.fiscal = {u}<<|)>>"),
    "semi": select("<<LEFT SEMI JOIN {s} r ON|WHERE EXISTS (SELECT FROM {s} r WHERE>> r.id = s.id + 1<<|)>>"),
    "asof": select(source="calendar c <<ASOF JOIN|, LATERAL (SELECT * FROM>> (SELECT DISTINCT s.day FROM {s} s) r "
                          "<<ON|WHERE>> c.day >= r.day<<| ORDER BY r.day DESC LIMIT 1) r>>", rest="WHERE c.workday",
                   id="c.fiscal", day="r.day", ts="CAST(c.day AS <<DATETIME|TIMESTAMP>>)", unit="c.fiscal", tag="c.period", amount="1.25",
                   ratio="CAST(NULL AS <<DOUBLE|FLOAT>>)", risk="0"),
    # Values that differ between copies, and subqueries in items
    "volatile": select("WHERE s.r < 0.5 OR s.r >= 0.5", beside("random() AS r"), id="CASE WHEN s.r = s.r THEN s.id END"),
    "scalar item": select(id="(SELECT max(c.fiscal) FROM calendar c WHERE c.day = s.day)"),
    "total item": select(amount="s.amount + (SELECT count(*) FROM {s} r)"),
    # Set operations
    "union of types": f"{select()} UNION ALL {select(unit='CAST(s.unit AS <<DOUBLE|NUMERIC>>) + 0.5', id='CAST(s.id AS BIGINT)')}",
    "union of times": f"{select()} UNION ALL {select(day='s.ts')}",
    "union crosswise": f"{select()} UNION ALL SELECT s.unit, CAST(s.ts AS DATE), s.ts, s.id, s.tag, s.amount, s.ratio, s.risk FROM {{f}} s",
    "union of few values": " UNION ".join([select(id="s.id % 3", ts="CAST(s.day AS <<DATETIME|TIMESTAMP>>)", amount="1.00")] * 2),
    "except": f"{select()} EXCEPT {select('WHERE s.day >= <<|DATE >>' + repr('{d}'))}",
    "except all": f"({select()} UNION ALL {select()}) EXCEPT ALL {select('WHERE s.unit = {u}')}",
    "intersect": f"{select()} INTERSECT {select('WHERE s.id > {n}')}",
    "distinct on": select(f"ORDER BY s.unit, {BY_DAY}", head="SELECT DISTINCT ON (s.unit)"),
    "snapshots": f"{select(source='{old} s')} UNION ALL {select()}",
    # Groups
    "latest of group": grouped("s.unit, s.tag", "HAVING count(*) > 1", day="max(s.day)"),
    "rollup": grouped("ROLLUP (s.unit, s.day)"),
    "sets": grouped("GROUPING SETS ((s.day, s.unit), (s.day), (s.tag))", id="grouping(s.day)"),
    "sets of one key": grouped("GROUPING SETS ((s.day, s.unit), (s.day))"),
    "sets of copies": select("GROUP BY ROLLUP (s.a, s.b)", beside("s.day AS a, s.day AS b"), day="s.a", id="count(s.b)",
                             ts="CAST(s.b AS <<DATETIME|TIMESTAMP>>)", **{name: f"min(s.{name})" for name in COLUMNS[3:]}),
    "float groups": grouped("s.ratio, s.day"),
    "total": grouped("", day="max(s.day)"),
    # Windows
    "running sum": select(amount="sum(s.amount) OVER (PARTITION BY s.unit ORDER BY s.day NULLS FIRST)"),
    "two windows": select(amount="sum(s.amount) OVER (PARTITION BY s.day)", id="count(*) OVER (PARTITION BY s.unit)"),
    "whole window": select(id="count(*) OVER ()"),
    "latest rows": qualified(f"row_number() OVER (PARTITION BY s.unit ORDER BY {BY_DAY}) <= 9"),
    "first of day": qualified(f"row_number() OVER (PARTITION BY s.day ORDER BY {TOTAL_ORDER}) = 1"),
    # Order and limits
    "sorted": select(f"ORDER BY 6 DESC NULLS LAST, {TOTAL_ORDER}"),
    "limit": select(f"ORDER BY {TOTAL_ORDER} LIMIT 40"),
    "offset": select(f"ORDER BY {BY_DAY} LIMIT 1000000 OFFSET 20"),
    # Recursion, and several readers of one source
    "recursion": f"SELECT {', '.join(COLUMNS)} FROM (WITH RECURSIVE r AS (SELECT s.*, 0 AS n FROM {{s}} s UNION ALL "
                 "SELECT id, CAST(day + INTERVAL '1' MONTH AS DATE), ts, unit, tag, amount, ratio, risk, n + 1 FROM r WHERE n < 1) "
                 "SELECT * FROM r) s",
    "warning": select(source="{s} s, (WITH RECURSIVE r (n) AS (SELECT CAST(1 AS INT) UNION ALL SELECT <<n + 1.1|n + 1>> FROM r "
                             "WHERE n < 2) SELECT max(n) AS n FROM r) x", id="s.id + x.n"),
    "two periods": f"{select('WHERE s.day < ' + repr('{low}'))} UNION ALL {select('WHERE s.day > ' + repr('{d}'))}",
    "prior month": select("LEFT JOIN (SELECT day, sum(amount) AS amount FROM {s} r GROUP BY day) r "
                          "ON r.day = CAST(s.day - INTERVAL '1' MONTH AS DATE)", amount="r.amount"),
    "unread join": select("LEFT JOIN (SELECT id, max(day) AS day FROM {f} r GROUP BY id) r ON r.id = s.id"),
}
KEEP_ORDER = {"star", "columns", "filter", "renamed", "expressions", "literals", "dates", "next day"}
CARRIERS = ["view", "view", "cte", "cte", "materialized", "derived", "enclosing"]

# Conditions on `day` that choose files.
RANGES = ["s.day = '{d}'", "s.day >= '{d}'", "s.day BETWEEN '{low}' AND '{high}'", "s.day IN ('{low}', '{d}', '{high}')",
          "(s.day < '{low}' OR s.day > '{high}')"]
EVALUATED = ["year(s.day) * 100 + month(s.day) = {yyyymm}", "date_trunc('month', s.day) = '{period}-01'",
             "date_format(s.day, '%Y-%m') = '{period}'", "extract(day FROM s.day) IN (1, 31)", "s.day + INTERVAL '1' MONTH > '{high}'",
             f"s.day <= {TIME}'{{d}} 23:59:59'", f"s.day > {TIME}'{{d}} 00:00:01'"]
LOOKED_UP = ["s.day IN (SELECT day FROM calendar WHERE period = '{period}')",
             "s.day >= (SELECT min(day) FROM calendar WHERE period = '{period}')"]
CONDITIONS = RANGES + EVALUATED + LOOKED_UP + [
    "s.day IS NULL", "s.day IS NOT NULL", "(s.day IS NULL OR s.day > '{d}')", "s.day IS DISTINCT FROM '{d}'", "NOT s.day < '{d}'",
    "s.day NOT IN ('{low}', '{d}')", "coalesce(s.day, DATE '{d}') >= '{d}'", "(s.day > '{d}') IS NOT TRUE", "(s.day > '{d}' OR s.id < {n})",
    "CASE WHEN s.day < '{d}' THEN 0 ELSE 1 END = 1", "s.day > CAST(s.ts AS DATE)",
    "s.ts >= '{d} 12:00:00'", "s.ts < '{d}'", "CAST(s.ts AS DATE) = '{d}'", "extract(hour FROM s.ts) >= 12", "month(s.ts) = {u}",
    "CAST(s.ts + INTERVAL '6' HOUR AS DATE) IN ('{low}', '{d}', '{high}')", "date_format(s.ts, '%Y-%m-%d %H') > '{d} 11'",
    "s.unit = {u}", "s.unit IN (0, {u})", "s.unit IS NULL", "s.unit > {u} - 0.75", "s.unit * 2 + 1 <> {u}", "coalesce(s.unit, {u}) = {u}",
    "s.id = {n}", "s.id IN (2, 8, {n})", "s.amount > {n}", "s.ratio = 0", "s.tag = '{tag}'", "upper(s.tag) LIKE 'A%'", "s.tag IS NULL",
    "{bit} = 1", "1 = 0", "({bit} = 1 OR s.day = '{d}')", "s.day = NULL", "random() < 2",
    "s.day <= (SELECT day FROM calendar WHERE day = '{d}')", "s.day = (SELECT max(day) FROM {f} r)",
    "s.day > (SELECT min(day) FROM {f} r WHERE r.unit = {u})", "s.day > (SELECT max(day) FROM calendar WHERE fiscal = 99)",
    "s.day NOT IN (SELECT day FROM calendar WHERE fiscal = {u})", "s.unit IN (SELECT unit FROM units WHERE name <> 'unit {u}')",
    "s.unit NOT IN (SELECT unit FROM units WHERE unit = {u} OR name = 'unit {bit}?')",
    "EXISTS (SELECT 1 FROM calendar c WHERE c.day = s.day AND c.period = '{period}')",
    "NOT EXISTS (SELECT 1 FROM calendar c WHERE c.day = s.day AND c.period = '{period}')",
    "(s.day IN (SELECT day FROM calendar WHERE period = '{period}') OR s.unit = {u})",
]
# In PostgreSQL these are true for the rows on which Roost fails, so a statement that succeeds must not have had such a row.
ALWAYS_FAILING = "assert_true(s.id < 0, 'fails for any row')"
FAILING = [ALWAYS_FAILING, "assert_true(coalesce(s.risk, 0) >= 0, s.tag)",
           "coalesce(s.risk * 4000000, 0) <> 7",  # overflows, so the statement runs again
           *(f"<<'a' REGEXP CASE WHEN {hidden} THEN '(' ELSE 'a' END|TRUE>>"
             for hidden in ("s.day >= '2026-01-01'", "s.ts >= '2026-01-01'", "s.unit = 9")),
           "<<'a' REGEXP CASE WHEN s.risk < 0 THEN concat('(', s.tag) ELSE 'a' END|TRUE>>"]

TOTALS = "SELECT s.unit, sum(s.amount) AS total, count(*) FROM {s} s {where} GROUP BY s.unit"
PLAIN_READERS = ["SELECT * FROM {s} s {where}", "SELECT s.amount AS day, s.day AS amount, s.id + 1 FROM {s} s {where}"]
SORTED_READERS = [f"SELECT s.tag, s.day, s.id FROM {{s}} s {{where}} ORDER BY {BY_DAY} LIMIT 7",
                  "SELECT s.id, s.unit, count(*) FROM {s} s {where} GROUP BY s.id, s.unit ORDER BY s.unit NULLS LAST, s.id NULLS LAST"]
CALENDAR_READER = "SELECT c.fiscal, sum(s.amount) FROM {s} s JOIN calendar c ON c.day = s.day AND c.period = '{period}' {where} GROUP BY 1"
READERS = PLAIN_READERS + SORTED_READERS + [
    TOTALS, CALENDAR_READER,
    "SELECT count(*) FROM {s} s {where}",
    "SELECT min(s.day), max(s.day) FROM {s} s {where}",
    "SELECT max(s.ts), min(s.unit), count(s.day), count(*) FROM {s} s {where}",
    "SELECT * FROM {s} s {where} LIMIT 0",
    "SELECT DISTINCT s.unit FROM {s} s {where}",
    "SELECT s.day, s.unit, grouping(s.unit), sum(s.amount) FROM {s} s {where} GROUP BY ROLLUP (s.day, s.unit)",
    "SELECT s.id, s.day, count(*) OVER (PARTITION BY s.unit) FROM {s} s {where}",
    "SELECT s.id, c.period FROM {s} s LEFT JOIN calendar c ON c.day = s.day AND c.period = '{period}' {where}",
    "SELECT s.id, c.day FROM {s} s JOIN calendar c ON s.day BETWEEN c.day - INTERVAL '7' DAY AND c.day AND c.day = '{d}' {where}",
    "SELECT s.id, c.fiscal FROM {s} s JOIN calendar c ON c.day = CAST(s.ts AS DATE) AND c.fiscal = {u} {where}",
    "SELECT s.id, u.name FROM {s} s JOIN units u ON u.unit IS NOT DISTINCT FROM s.unit AND u.name <> 'unit {u}' {where}",
    "SELECT c.day, s.id, s.tag FROM (SELECT * FROM calendar WHERE period = '{period}') c LEFT JOIN {s} s ON s.day = c.day {where}",
    "SELECT u.name, s.id, s.day FROM units u LEFT JOIN {s} s ON s.unit = u.unit AND s.id < 9 AND {condition}",
    "SELECT u.name, s.id FROM {s} s LEFT JOIN units u ON s.unit = u.unit AND {condition}",
    "SELECT u.name, (SELECT count(*) FROM {s} s WHERE s.unit = u.unit AND {condition}) FROM units u",
    "SELECT count(*), (SELECT sum(amount) FROM {s} s) FROM {s} s {where}",
]


def literals(chance: random.Random) -> dict[str, object]:
    low, day, high = sorted(chance.sample(DAYS, 3))
    return {"low": low, "d": day, "high": high, "period": f"{day:%Y-%m}", "yyyymm": f"{day:%Y%m}", "u": chance.randrange(4),
            "n": chance.randrange(60), "tag": chance.choice(TAGS), "bit": chance.randrange(2)}


def in_dialect(sql: str, postgres: bool) -> str:
    """The innermost choices are made first."""
    while (chosen := re.sub(r"<<((?:(?!<<|>>)[^|])*)\|((?:(?!<<|>>)[^|])*)>>", r"\2" if postgres else r"\1", sql)) != sql:
        sql = chosen
    return sql


@dataclasses.dataclass(frozen=True)
class Layer:
    name: str
    template: str
    carrier: str


@dataclasses.dataclass(frozen=True)
class Nest:
    """`seed` determines the literals. Those of the layers stay, and each `draw` gives the reader new ones."""
    seed: str
    layers: tuple[Layer, ...]
    reader: str
    conditions: tuple[str, ...]

    @property
    def is_ordered(self) -> bool:
        """An inner ORDER BY reaches the result through projections and filters."""
        above = list(itertools.dropwhile(lambda layer: layer.name in KEEP_ORDER, reversed(self.layers)))
        inner = bool(above) and above[0].name == "sorted" and all(layer.carrier != "materialized" for layer in self.layers)
        return self.reader in SORTED_READERS or (inner and self.reader in PLAIN_READERS and "SELECT" not in "".join(self.conditions))

    def body(self, layer: Layer, source: str, tables: dict[str, str]) -> str:
        return layer.template.format(s=source, **tables, **literals(random.Random(f"{self.seed}/{layer.name}")))

    def query(self, source: str, tables: dict[str, str], draw: int) -> str:
        condition = " AND ".join(self.conditions)
        reader = self.reader.replace("{where}", condition and f"WHERE {condition}").replace("{condition}", condition or "TRUE")
        return reader.format(s=source, **tables, **literals(random.Random(f"{self.seed}/{draw}")))

    def for_roost(self, tables: dict[str, str], draw: int = 0) -> tuple[list[str], str]:
        """The statements that create the views, and the query. Inner scopes reuse the names of outer CTEs."""
        def enclosed(body: str) -> str:
            text = f"WITH {', '.join(ctes)} {body}" if ctes else body
            ctes.clear()
            return text

        views: list[str] = []
        ctes: list[str] = []
        source = tables["f"]
        for layer in self.layers:
            body = self.body(layer, source, tables)
            if layer.carrier == "view":
                source = f"v{len(views)}"
                views.append(f"CREATE OR REPLACE VIEW {source} AS {enclosed(body)}")
            elif layer.carrier in ("cte", "materialized"):
                source = f"c{len(ctes)}"
                ctes.append(f"{source} AS {'MATERIALIZED ' * (layer.carrier == 'materialized')}({body})")
            else:
                source = f"({enclosed(body) if layer.carrier == 'enclosing' else body})"
        return [in_dialect(view, False) for view in views], in_dialect(enclosed(self.query(source, tables, draw)), False)

    def for_postgres(self, tables: dict[str, str], draw: int = 0) -> str:
        """Each layer is materialized, so that no condition moves."""
        bodies = [f"SELECT * FROM {tables['f']} s", *(self.body(layer, f"c{i}", tables) for i, layer in enumerate(self.layers))]
        ctes = ", ".join(f"c{i} AS MATERIALIZED ({body})" for i, body in enumerate(bodies))
        return in_dialect(f"WITH {ctes} {self.query(f'c{len(self.layers)}', tables, draw)}", True)

    def smaller(self) -> Iterator[Nest]:
        for i in range(len(self.layers)):
            yield dataclasses.replace(self, layers=self.layers[:i] + self.layers[i + 1:])
        for i in range(len(self.conditions)):
            yield dataclasses.replace(self, conditions=self.conditions[:i] + self.conditions[i + 1:])
        if self.reader != READERS[0]:
            yield dataclasses.replace(self, reader=READERS[0])
        for i, layer in enumerate(self.layers):
            if layer.carrier != "derived":
                derived = dataclasses.replace(layer, carrier="derived")
                yield dataclasses.replace(self, layers=(*self.layers[:i], derived, *self.layers[i + 1:]))


def dealt(seed: str, choices: Iterable[str], position: int) -> str:
    """The card at this position of shuffled decks, so that a short run has as many different ones as possible."""
    deck = list(choices)
    random.Random(f"{seed}/{position // len(deck)}").shuffle(deck)
    return deck[position % len(deck)]


def nest(seed: int, number: int, failing: float = 0.2) -> Nest:
    """`failing` is the share of nests with a condition that fails on hidden rows."""
    chance = random.Random(f"{seed}/{number}")
    names = [dealt(f"{seed}/layers", LAYERS, 2 * number + i) for i in range(chance.choice([0, 1, 2, 2, 2, 2, 2, 2]))]
    for _ in range(chance.choice([0, 0, 1, 2])):
        names.insert(chance.randint(0, len(names)), chance.choice(["star", "columns", "renamed", "filter", "expressions", "sorted"]))
    layers = [Layer(name, LAYERS[name], chance.choice(CARRIERS)) for name in names]
    conditions = [dealt(f"{seed}/conditions", CONDITIONS, number), chance.choice(RANGES + EVALUATED + LOOKED_UP)]
    conditions = conditions[:chance.choice([0, 1, 1, 1, 1, 1, 2, 2])]
    fails = chance.random() < failing
    if fails:
        conditions.insert(chance.randint(0, len(conditions)), chance.choice(FAILING))
    if chance.random() < (0.8 if fails else 0.1):
        name = chance.choice(list(GUARDS))
        layers.insert(0, Layer(f"guard {name}", GUARDS[name], chance.choice(CARRIERS)))
    reader = chance.choice([*PLAIN_READERS, *[dealt(f"{seed}/readers", READERS, number)] * 6])
    return Nest(f"{seed}/{number}", tuple(layers), reader, tuple(conditions))
