"""Equivalent spellings of TPC-H's joins and subqueries. All spellings of a query have one result."""
import dataclasses
import random
from collections.abc import Iterator

REVENUE = "l_extendedprice * (1 - l_discount)"
JOINS = {("lineitem", "orders"): "l_orderkey = o_orderkey", ("orders", "customer"): "o_custkey = c_custkey",
         ("lineitem", "part"): "l_partkey = p_partkey", ("lineitem", "supplier"): "l_suppkey = s_suppkey",
         ("lineitem", "partsupp"): "l_partkey = ps_partkey AND l_suppkey = ps_suppkey",
         ("partsupp", "supplier"): "ps_suppkey = s_suppkey", ("partsupp", "part"): "ps_partkey = p_partkey",
         ("supplier", "nation"): "s_nationkey = n_nationkey", ("customer", "nation"): "c_nationkey = n_nationkey",
         ("nation", "region"): "n_regionkey = r_regionkey"}


@dataclasses.dataclass(frozen=True)
class Table:
    """A table with the dimensions that it refers to. One that only filters can be a subquery."""
    name: str
    where: str = "TRUE"
    children: tuple[Table, ...] = ()
    filters_only: bool = False

    def all(self) -> list[Table]:
        return [self, *(t for child in self.children for t in child.all())]

    def joins(self) -> list[tuple[Table, str]]:
        return [pair for c in self.children for pair in [(c, JOINS[self.name, c.name]), *c.joins()]]


@dataclasses.dataclass(frozen=True)
class Sum:
    facts: Table
    groups: tuple[str, ...]
    value: str
    across: str = "TRUE"  # a condition on several tables


def year(column: str, first: str) -> str:
    return f"{column} >= DATE '{first}' AND {column} < DATE '{first}' + INTERVAL 1 YEAR"


ASIA = Table("nation", children=(Table("region", "r_name = 'ASIA'", filters_only=True),))
SUMS = {
    "q03": Sum(Table("lineitem", "l_shipdate > DATE '1995-03-15'", (Table("orders", "o_orderdate < DATE '1995-03-15'", (
        Table("customer", "c_mktsegment = 'BUILDING'", filters_only=True),)),)), ("l_orderkey", "o_orderdate"), REVENUE),
    "q05": Sum(Table("lineitem", children=(Table("orders", year("o_orderdate", "1994-01-01"), (Table("customer"),)),
                                           Table("supplier", children=(ASIA,)))), ("n_name",), REVENUE, "c_nationkey = s_nationkey"),
    "q09": Sum(Table("lineitem", children=(Table("part", "p_name LIKE '%green%'", filters_only=True), Table("partsupp"), Table("orders"),
                                           Table("supplier", children=(Table("nation"),)))),
               ("n_name", "year(o_orderdate)"), f"{REVENUE} - ps_supplycost * l_quantity"),
    "q10": Sum(Table("lineitem", "l_returnflag = 'R'", (Table("orders", "o_orderdate BETWEEN DATE '1993-10-01' AND DATE '1993-12-31'", (
        Table("customer", children=(Table("nation"),)),)),)), ("c_custkey", "c_name", "n_name"), REVENUE),
    "q11": Sum(Table("partsupp", children=(Table("supplier", children=(Table("nation", "n_name = 'GERMANY'", filters_only=True),),
                                                 filters_only=True),)), ("ps_partkey",), "ps_supplycost * ps_availqty"),
    "q12": Sum(Table("lineitem", f"l_shipmode IN ('MAIL', 'SHIP') AND l_commitdate < l_receiptdate AND "
                                 f"{year('l_receiptdate', '1994-01-01')}", (Table("orders"),)),
               ("l_shipmode",), "CASE WHEN o_orderpriority IN ('1-URGENT', '2-HIGH') THEN 1 ELSE 0 END"),
    "q14": Sum(Table("lineitem", "l_shipdate BETWEEN DATE '1995-09-01' AND DATE '1995-09-30'", (Table("part"),)),
               ("p_type LIKE 'PROMO%'",), REVENUE),
    "q19": Sum(Table("lineitem", "l_shipinstruct = 'DELIVER IN PERSON' AND l_quantity < 12", (
        Table("part", "p_brand = 'Brand#12' AND p_size < 6", filters_only=True),)), ("l_shipmode",), REVENUE),
}


def conditions(table: Table) -> list[str]:
    return [*(t.where for t in table.all()), *(on for _, on in table.joins())]


def listed(table: Table, chance: random.Random) -> tuple[str, list[str]]:
    return ", ".join(t.name for t in chance.sample(table.all(), len(table.all()))), conditions(table)


def with_subqueries(table: Table, pattern: str, chance: random.Random) -> tuple[str, list[str]]:
    names, where = [table.name], [table.where]
    for child in table.children:
        source, inner = with_subqueries(child, pattern, chance)
        on = JOINS[table.name, child.name]
        names += [] if child.filters_only else [source]
        where += [pattern.format(source=source, where=" AND ".join(inner), on=on, sides=on.split(" = "))] if child.filters_only \
            else [*inner, on]
    return ", ".join(chance.sample(names, len(names))), where


def nested(table: Table) -> str:
    joins = "".join(f" JOIN {nested(c)} ON {JOINS[table.name, c.name]}" for c in table.children)
    return f"(SELECT * FROM {table.name}{joins} WHERE {table.where}) {table.name}_rows"


def spell_sum(query: Sum, chance: random.Random) -> Iterator[tuple[str, str]]:
    facts, keys = query.facts, ", ".join(f"g{i}" for i in range(len(query.groups)))
    groups = ", ".join(f"{g} AS g{i}" for i, g in enumerate(query.groups))
    first = f"ORDER BY total DESC, {keys} LIMIT 100"

    def rows(source: str, where: list[str], value: str = f"{query.value} AS v") -> str:
        return f"SELECT {groups}, {value} FROM {source} WHERE " + (" AND ".join(c for c in [*where, query.across] if c != "TRUE") or "TRUE")

    def summed(source: str, where: list[str]) -> str:
        return f"{rows(source, where, f'sum({query.value}) AS total')} GROUP BY {', '.join(query.groups)} {first}"

    yield "derived", summed(nested(facts), [])
    yield "outer", summed(facts.name + "".join(f" LEFT JOIN {t.name} ON {on}" for t, on in facts.joins()), [t.where for t in facts.all()])
    yield "ctes", "WITH " + ", ".join(f"my_{t.name} AS (SELECT * FROM {t.name} WHERE {t.where})" for t in facts.all()) + " " + summed(
        f"my_{facts.name}" + "".join(f" JOIN my_{t.name} ON {on}" for t, on in facts.joins()), [])
    source, where = listed(facts, chance)
    half = f"{facts.name[0] if facts.name == 'lineitem' else 'ps'}_suppkey"
    yield "union", (f"SELECT {keys}, sum(v) AS total FROM ({rows(source, [*where, f'{half} < 5000'])} UNION ALL "
                    f"{rows(source, [*where, f'{half} >= 5000'])}) halves GROUP BY {keys} {first}")
    yield "window", f"SELECT DISTINCT {keys}, sum(v) OVER (PARTITION BY {keys}) AS total FROM ({rows(source, where)}) r {first}"
    subqueries = {"exists": "EXISTS (SELECT 1 FROM {source} WHERE {where} AND {on})",
                  "in": "{sides[0]} IN (SELECT {sides[1]} FROM {source} WHERE {where})",
                  "count": "(SELECT count(*) FROM {source} WHERE {where} AND {on}) > 0"}
    for name, pattern in subqueries.items() if any(t.filters_only for t in facts.all()) else ():
        yield name, summed(*with_subqueries(facts, pattern, chance))


@dataclasses.dataclass(frozen=True)
class Comparison:
    """Rows that are compared with an aggregate of those with the same key."""
    source: str
    where: str
    key: str
    test: str  # of {}
    aggregate: str
    result: str
    outer: str = "TRUE"  # depends only on the key


COMPARISONS = {
    "q02": Comparison("partsupp, supplier, nation, region", "ps_suppkey = s_suppkey AND s_nationkey = n_nationkey AND "
                      "n_regionkey = r_regionkey AND r_name = 'EUROPE'", "ps_partkey", "ps_supplycost = {}", "min(ps_supplycost)",
                      "s_acctbal", "ps_partkey IN (SELECT p_partkey FROM part WHERE p_size = 15 AND p_type LIKE '%BRASS')"),
    "q17": Comparison("lineitem", "TRUE", "l_partkey", "l_quantity * 5 < {}", "max(l_quantity)", "l_extendedprice",
                      "l_partkey IN (SELECT p_partkey FROM part WHERE p_brand = 'Brand#23' AND p_container = 'MED BOX')"),
    "q18": Comparison("lineitem", "l_shipdate < DATE '1998-10-01'", "l_orderkey", "{} > 300", "sum(l_quantity)", "l_quantity"),
    "q21": Comparison("lineitem", "l_receiptdate > l_commitdate", "l_orderkey", "{} = 1", "count(*)", "l_quantity",
                      "l_orderkey IN (SELECT o_orderkey FROM orders WHERE o_orderstatus = 'F' AND o_orderdate < DATE '1993-01-01')"),
    "q22": Comparison("customer", "c_acctbal > 0 AND substring(c_phone, 1, 2) IN ('13', '31', '23')", "c_nationkey", "c_acctbal > {}",
                      "min(c_acctbal)", "c_acctbal", "NOT EXISTS (SELECT 1 FROM orders WHERE o_custkey = c_custkey)"),
}


def spell_comparison(c: Comparison) -> Iterator[tuple[str, str]]:
    head, rows = f"SELECT count(*), sum({c.result}) FROM", f"SELECT * FROM {c.source} WHERE {c.where}"
    grouped = f"SELECT {c.key} AS k, {c.aggregate} AS a FROM {c.source} WHERE {c.where} GROUP BY {c.key}"
    correlated = f"(SELECT {c.aggregate} FROM {c.source} WHERE {c.where} AND {c.key} = r.{c.key})"
    yield "correlated", f"{head} ({rows}) r WHERE {c.outer} AND {c.test.format(correlated)}"
    yield "derived", f"{head} ({rows}) r JOIN ({grouped}) g ON k = {c.key} WHERE {c.outer} AND {c.test.format('a')}"
    yield "cte", (f"WITH r AS ({rows}), g AS (SELECT {c.key} AS k, {c.aggregate} AS a FROM r GROUP BY {c.key}) "
                  f"{head} r JOIN g ON k = {c.key} WHERE {c.outer} AND {c.test.format('a')}")
    yield "exists", f"{head} ({rows}) r WHERE {c.outer} AND EXISTS (SELECT 1 FROM ({grouped}) g WHERE k = {c.key} AND {c.test.format('a')})"
    yield "window", (f"{head} (SELECT *, {c.aggregate} OVER (PARTITION BY {c.key}) AS a FROM ({rows}) r WHERE {c.outer}) w "
                     f"WHERE {c.test.format('a')}")


def queries(seed: int = 1) -> dict[str, str]:
    chance = random.Random(seed)
    return {f"{name}-{style}": sql for name, query in SUMS.items() for style, sql in spell_sum(query, chance)} | {
        f"{name}-{style}": sql for name, query in COMPARISONS.items() for style, sql in spell_comparison(query)}
