"""A long chain of aliases, each used twice by the next, has the results of its formulas in every kind of SELECT."""
from decimal import Decimal

import pymysql
import pytest
from engine_fixture import Engine

MONTHS = 30  # As copies, the last item would have a billion operands.
ROWS = [(k, k % 2, 10 * k) for k in range(1, 7)]
LAST, FACTOR = f"m{MONTHS}", 2**MONTHS


@pytest.fixture(name="cursor", scope="module")
def session():
    with Engine(be=2) as engine:
        engine.sql("CREATE DATABASE d")
        with engine.connect(database="d") as connection, connection.cursor() as cursor:
            cursor.execute("CREATE TABLE t (k BIGINT, g BIGINT, v BIGINT, one BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 2")
            cursor.executemany("INSERT INTO t VALUES (%s, %s, %s, 1)", ROWS)
            yield cursor


def chain(first, rate="one", months=MONTHS):
    return f"{first} AS m0, " + ", ".join(f"m{i} + m{i} * {rate} AS m{i + 1}" for i in range(months))


def doubled(first, months=MONTHS):
    return tuple(first * 2**i for i in range(months + 1))


@pytest.mark.long("variants", cases=r".*-0\]")
@pytest.mark.parametrize("seed", [0, 1])
@pytest.mark.parametrize(("sql", "expected"), [
    (f"SELECT {chain('v')} FROM t WHERE k > 4 ORDER BY k DESC", [doubled(60), doubled(50)]),
    (f"SELECT {chain('CAST(3 AS BIGINT)', '1')}", [doubled(3)]),
    (f"SELECT *, {chain('v')} FROM t ORDER BY -{LAST} LIMIT 1 OFFSET 1", [(5, 1, 50, 1, *doubled(50))]),
    (f"SELECT DISTINCT {chain('g')} FROM t ORDER BY {LAST}", [doubled(0), doubled(1)]),
    (f"SELECT g + 1, {chain('sum(v)', 'max(one)')} FROM t GROUP BY g + 1 ORDER BY 1", [(1, *doubled(120)), (2, *doubled(90))]),
    (f"SELECT {chain('sum(v)', '1')} FROM t GROUP BY ROLLUP (g) HAVING {LAST} > {100 * FACTOR} AND grouping(g) = 0", [doubled(120)]),
    (f"SELECT {chain('v')} FROM t HAVING {LAST} = {20 * FACTOR}", [doubled(20)]),
    (f"SELECT {chain('sum(v) OVER (ORDER BY k)')} FROM t QUALIFY row_number() OVER (ORDER BY k) = 3", [doubled(60)]),
    (f"WITH w AS (SELECT * FROM t) SELECT {chain('(SELECT max(v) FROM w)')} FROM w WHERE k = 1", [doubled(60)]),
    (f"SELECT {chain('v')}, CASE WHEN {LAST} < 0 THEN v * 9223372036854775807 END FROM t WHERE k = 1", [(*doubled(10), None)]),
    (f"SELECT {chain('v')}, array_map(x -> x + {LAST}, [1])[1] FROM t WHERE k = 1", [(*doubled(10), 10 * FACTOR + 1)]),
    (f"SELECT k FROM t o WHERE EXISTS (SELECT {chain('v + o.v')} FROM t WHERE k = o.k HAVING {LAST} = {60 * FACTOR})", [(3,)]),
    (f"SELECT sum({LAST}) FROM (SELECT {chain('v')} FROM t UNION ALL SELECT {chain('k')} FROM t) u", [(231 * FACTOR,)]),
    (f"SELECT {chain('g')} FROM t ORDER BY {LAST} FETCH FIRST 1 ROW WITH TIES", [doubled(0)] * 3),
    (f"SELECT {chain('v')}, sum({LAST}) OVER (ORDER BY {LAST} DESC) FROM t HAVING k < 4 ORDER BY k LIMIT 1", [(*doubled(10), 60 * FACTOR)]),
    (f"SELECT {chain('sum(v)', '1')}, rank() OVER (ORDER BY {LAST}) FROM t GROUP BY g ORDER BY g", [(*doubled(120), 2), (*doubled(90), 1)]),
    (f"SELECT {chain('r')} FROM (SELECT one, rank() OVER (ORDER BY k) AS r FROM t) u HAVING {LAST} = {2 * FACTOR}", [doubled(2)]),
    (f"SELECT g, one, {chain('sum(v)')}, {LAST} + g FROM t GROUP BY ALL HAVING {LAST} < {100 * FACTOR}",
     [(1, 1, *doubled(90), 90 * FACTOR + 1)]),
    # Group keys and aggregates contain copies, and so do windows before QUALIFY.
    (f"SELECT {chain('v', 'one', 6)}, sum(m6) OVER () FROM t QUALIFY rank() OVER (ORDER BY k) = 1", [(*doubled(10, 6), 210 * 64)]),
    (f"SELECT {chain('g', '1', 6)}, count(*) FROM t GROUP BY g, m6 ORDER BY m6", [(*doubled(0, 6), 3), (*doubled(1, 6), 3)]),
    (f"SELECT {chain('v', 'one', 6)}, sum(m6) OVER () FROM t HAVING m5 < {30 * 32} ORDER BY k LIMIT 1", [(*doubled(10, 6), 30 * 64)]),
], ids=["rows", "no table", "star", "distinct", "groups", "rollup", "having", "window", "subquery", "case", "lambda", "correlated",
        "union", "ties", "running total", "rank of groups", "over a window", "group by all", "qualify", "as a key", "in a window"])
def test_results(cursor, seed, sql, expected):
    cursor.execute(f"SET roost_plan_seed = {seed}")
    cursor.execute(sql)
    assert [tuple(None if value is None else int(value) for value in row) for row in cursor.fetchall()] == expected


def test_names_and_types_are_those_of_copies(cursor):
    """GROUP BY ALL substitutes each alias."""
    items = "CAST(v AS DECIMAL(12, 2)) AS m0, " + ", ".join(f"round(m{i} + m{i} * 0.015, 2) AS m{i + 1}" for i in range(6)) + ", m6 / 3"
    outcomes = []
    for end in "", "GROUP BY ALL":
        cursor.execute(f"SELECT {items} FROM t WHERE k = 2 {end}")
        outcomes.append(([column[:6] for column in cursor.description], cursor.fetchall()))
    assert outcomes[0] == outcomes[1]
    assert outcomes[0][1][0][6] == Decimal("21.86")


def test_a_view_and_a_table_keep_the_chain(cursor):
    cursor.execute(f"CREATE VIEW projection AS SELECT k, {chain('v')} FROM t")
    cursor.execute("CREATE TABLE stored AS SELECT * FROM projection")
    cursor.execute(f"SELECT s.{LAST}, p.{LAST} FROM stored s JOIN projection p USING (k) WHERE k = 4")
    assert cursor.fetchall() == ((40 * FACTOR, 40 * FACTOR),)


def test_an_ungrouped_column_is_named(cursor):
    with pytest.raises(pymysql.MySQLError, match="'one'|`one`|\"one\""):
        cursor.execute(f"SELECT {chain('sum(v)')} FROM t GROUP BY g")
