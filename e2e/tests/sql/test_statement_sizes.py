"""No statement ends the FE: whatever its size, it has its result or names a limit. ROOST_SOAK goes up to the documented limits."""
import contextlib
import itertools
import re
import time

import pymysql
import pytest
from engine_fixture import Engine
from faults_fixture import rng, rounds
from size_generator import REPORTS, WRAPPERS, each, ladder, nested, statement

pytestmark = pytest.mark.long("limits")
SHAPES = WRAPPERS | REPORTS
ROWS = 60
AMOUNTS = sum(k % 7 for k in range(ROWS))
LIMIT = re.compile(r"maximum|at most|[Mm]ore than \d+|[Tt]oo many|too deep|so deep|depth limit")
RUNS_UP_TO = 64  # larger statements are only planned


@pytest.fixture(name="engine", scope="module")
def running_engine():
    with Engine(be=2) as engine:
        engine.sql("CREATE DATABASE sizes")
        for table, select in {"facts": f"range AS k, concat('c', range % 5) AS code, range % 7 AS amount FROM range({ROWS})",
                              "codes": "concat('c', range) AS id, range AS n FROM range(5)"}.items():
            engine.sql(f"CREATE TABLE {table} PROPERTIES ('replication_num' = '2') AS SELECT {select}", database="sizes")
        yield engine


@pytest.fixture(name="cursor")
def session(engine):
    with contextlib.closing(engine.connect(database="sizes")) as connection:
        cursor = connection.cursor()
        cursor.execute("SET roost_scan_aggregation_rows = 1, roost_enable_result_cache = false")
        yield cursor


def refusal(cursor, sql):
    """The message, or None if the statement succeeds."""
    try:
        cursor.execute(sql)
    except pymysql.MySQLError as error:
        return str(error)
    return None


def check(cursor, sizes, seed):
    """A seed distributes the statement; 0 leaves it one task."""
    runs = max(sizes.values()) <= RUNS_UP_TO
    cursor.execute(f"SET roost_plan_seed = {seed}")
    message = refusal(cursor, ("" if runs else "EXPLAIN ") + statement(sizes))
    if message:
        assert LIMIT.search(message), (sizes, seed)
        assert max(sizes.values()) > 16, (sizes, seed, message)
    elif runs:
        assert sum(int(row[-1]) for row in cursor.fetchall()) == AMOUNTS, (sizes, seed)


@pytest.mark.parametrize("name", SHAPES)
def test_one_size_grows(cursor, name):
    for n, seed in rounds([(12, 0), (30, 1)], itertools.product(ladder(SHAPES[name].limit, 2), (0, 1))):
        check(cursor, {name: n}, seed)


def test_two_sizes_grow(cursor):
    chance = rng("pairs")
    pairs = [pair for pair in itertools.product(WRAPPERS, SHAPES) if pair[0] != pair[1]]
    for pair in chance.sample(pairs, rounds(6, len(pairs))):
        check(cursor, {name: chance.randint(1, min(SHAPES[name].limit, rounds(10, 200))) for name in pair}, chance.randrange(4))


@pytest.mark.parametrize("name", rounds(["constants"], [name for name, shape in SHAPES.items() if shape.limit > 1000]))
def test_the_fe_plans_in_about_linear_time(engine, cursor, name):
    clock = ~engine.processes["fe"].popen.pid << 3 | 2  # the CPU time of that process
    seconds = []
    for n in (500, 2000):
        before = time.clock_gettime(clock)
        check(cursor, {name: n}, 1)
        seconds.append(time.clock_gettime(clock) - before)
    assert seconds[1] < 0.2 + 9 * seconds[0]


@pytest.mark.parametrize(("levels", "views"), rounds([(40, 12)], [(1, 33), (20, 33), (60, 8)]))
def test_views_of_views(cursor, levels, views):
    cursor.execute(f"CREATE VIEW v{levels}_0 AS SELECT * FROM facts")
    for i in range(1, views + 1):
        rows = WRAPPERS["derived tables"].write(levels, f"v{levels}_{i - 1}")
        message = refusal(cursor, f"CREATE VIEW v{levels}_{i} AS SELECT * FROM {rows} r") or refusal(cursor, f"SELECT * FROM v{levels}_{i}")
        if message:
            break
    assert i > 1
    assert LIMIT.search(message)


@pytest.mark.parametrize("n", rounds([5000], [300, 50_000]))
@pytest.mark.parametrize("write", [
    lambda n: f"CREATE TABLE t (k INT, a {nested(n, 'ARRAY<@>', 'INT')})",
    lambda n: f"CREATE TABLE t (k INT, a {nested(n, 'STRUCT<f MAP<INT, @>>', 'INT')})",
    lambda n: f"ALTER TABLE codes ADD COLUMN a {nested(n, 'ARRAY<@>', 'INT')}",
    lambda n: f"SELECT CAST(NULL AS {nested(n, 'ARRAY<@>', 'INT')})",
    lambda n: f"SELECT {nested(n, '[@]', '1')}",
    lambda n: f"SELECT {nested(n, 'NOT @', 'k')} FROM facts",
    lambda n: f"SELECT {nested(n, '- @', 'k')} FROM facts",
    lambda n: f"SELECT {nested(n, '@ IS NULL', 'k')} FROM facts",
    lambda n: f"SELECT {nested(n, 'x -> @', 'k')} FROM facts",
    lambda n: f"SELECT {nested(n, '@[1]', 'code')} FROM facts",
    lambda n: f"SELECT k{'.f' * n} FROM facts",
    lambda n: f"SELECT 1 {' EXCEPT SELECT 1 UNION SELECT 2' * n}",
    lambda n: f"SELECT 1 FROM facts {each(n, 'JOIN codes d{i}', ' ')}",
    lambda n: f"SELECT 1 FROM {each(n, 'codes d{i}')}",
    lambda n: nested(n, "EXPLAIN @", "SELECT 1"),
    lambda n: nested(n, "SUBMIT TASK AS @", "SELECT 1"),
    lambda n: f"SHOW TABLES WHERE {each(n, '1 IS NULL', ' AND ')}",
    lambda n: f"SELECT table_name FROM information_schema.tables WHERE {each(n, 'table_name IS NULL', ' OR ')}",
])
def test_deep_statements_leave_the_session_usable(cursor, write, n):
    for dialect in ("starrocks", "trino"):
        cursor.execute(f"SET sql_dialect = '{dialect}'")
        refusal(cursor, write(n))
        assert refusal(cursor, "SELECT 1") is None


LONG = f"'{'x' * 1_000_000}'"
NEARLY_ALL = f"WITH spent AS (SELECT {LONG} AS a, concat({each(127, 'a')}))"  # the quickest way to 496,000 operands


@pytest.mark.parametrize(("definition", "sql"), [
    ("", f"SELECT {LONG} AS a, concat({each(200, 'a')}) FROM codes WHERE n < 0"),
    ("", f"SELECT * FROM codes PIVOT (max(concat(id, {LONG})) FOR n IN ({each(200, '{i}')}))"),
    (f"CREATE FUNCTION repeated(s STRING) RETURNS concat({each(200, 's')})", f"SELECT repeated({LONG}) FROM codes WHERE n < 0"),
    (f"CREATE VIEW many AS SELECT concat({each(500, 'id')}) AS a FROM codes", NEARLY_ALL + each(10, "SELECT a FROM many", " UNION ")),
    ("", f"{NEARLY_ALL}, w AS (SELECT {each(500, '1 AS c{i}')}) {each(10, 'SELECT * FROM w', ' UNION ')}"),
    ("", f"SELECT {nested(40, 'field(@, n)', 'n')} FROM codes"),
], ids=["alias", "pivot", "function", "view", "star", "calls"])
def test_expansion_is_limited(cursor, definition, sql):
    """Without a limit, a short statement could take all of the FE's memory."""
    assert not definition or not refusal(cursor, definition)
    assert "too large" in refusal(cursor, sql)


@pytest.mark.parametrize(("pattern", "model"), [
    ("nullif(@, 3)", lambda value, _: None if value == 3 else value),
    ("(n + 1) / (@)", lambda value, n: (n + 1) / value if value else None),
    ("n DIV (@)", lambda value, n: n // value if value else None),
    ("CASE @ WHEN 1 THEN 2 WHEN 2 THEN n + 1 ELSE 1 END", lambda value, n: {1: 2, 2: n + 1}.get(value, 1)),
    ("length(array_join([n, @], '--'))", lambda *_: 4),
    ("if(@ BETWEEN 2 AND 3, n, 4)", lambda value, n: n if 2 <= value <= 3 else 4),
])
def test_nested_operands_are_not_copied_at_each_level(cursor, pattern, model):
    """DuckDB expands each of these into two copies of the operand."""
    levels, values = 24, list(range(5))
    for _ in range(levels):
        values = [model(value, n) for n, value in enumerate(values)]
    cursor.execute(f"SELECT {nested(levels, pattern, 'n')} FROM codes GROUP BY n ORDER BY n")
    assert [row[0] for row in cursor.fetchall()] == values


def test_a_large_operand_is_not_copied_for_each_branch(cursor):
    cursor.execute(f"SELECT CASE greatest(n, {each(400, 'n - {i}')}) {each(1000, 'WHEN {i} THEN {i}', ' ')} END FROM codes WHERE n = 3")
    assert cursor.fetchall() == ((3,),)


def test_a_nested_case_may_have_subqueries_and_aggregates(cursor):
    inner = nested(8, "CASE @ WHEN 9 THEN 0 ELSE n END", "n")
    cursor.execute(f"SELECT CASE {inner} WHEN 1 THEN (SELECT count(*) FROM facts) ELSE sum(n) END FROM codes GROUP BY n ORDER BY n")
    assert [row[0] for row in cursor.fetchall()] == [0, ROWS, 2, 3, 4]
    cursor.execute(f"SELECT (SELECT count(*) FROM facts) AS z, CASE {inner} WHEN 1 THEN z END FROM codes WHERE n = 1")
    assert cursor.fetchall() == ((ROWS, ROWS),)


@pytest.mark.parametrize("pattern", ["pmod(@, 7)", "array_map(x -> x + @, [n])[1]"])
def test_nested_lambdas_are_limited(cursor, pattern):
    assert not refusal(cursor, f"SELECT {nested(8, pattern, 'n')} FROM codes")
    assert "the maximum is 12" in refusal(cursor, f"SELECT {nested(14, pattern, 'n')} FROM codes")
