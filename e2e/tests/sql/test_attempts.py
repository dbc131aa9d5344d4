"""How often a statement runs, as its profile reports it, and that one column's overflow changes no other column."""
import re

import pymysql
import pytest

from engine_fixture import Engine

LARGEST = 2**63 - 1
KEY = "floor(big) * 7"  # fits only in 128 bits
AMOUNT = "CASE WHEN id = 1 THEN amount ELSE round(amount * rate, 2) END"
HUGE = "coalesce(round(amount, 0), CAST(0.5 AS DECIMAL(22, 22))) * 1000"  # narrowed to 38 digits, which the last row exceeds


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE a")
        one = "PROPERTIES ('replication_num' = '1')"
        e.sql("CREATE TABLE a.t (id BIGINT, big BIGINT, entity STRING, amount DECIMAL(18, 4), rate DECIMAL(12, 6)) "
              f"DISTRIBUTED BY HASH(id) BUCKETS 4 {one}")
        e.sql(f"INSERT INTO a.t VALUES (1, {LARGEST}, 'DE01', 900, 1), (2, {-LARGEST}, 'US01', 200, 0.9), "
              "(3, 5, 'too long', 90000000000000, 100000)")
        e.sql(f"CREATE TABLE a.short (id BIGINT, entity VARCHAR(4)) DISTRIBUTED BY HASH(id) BUCKETS 4 {one}")
        yield e


@pytest.fixture
def cursor(engine):
    with engine.connect(database="a") as connection, connection.cursor() as c:
        c.execute("SET enable_profile = true")
        yield c


def run(cursor, sql):
    cursor.execute(sql)
    return cursor.fetchall(), [(d[1], d[4], d[5]) for d in cursor.description or []]


def retries(cursor):
    cursor.execute("SELECT get_query_profile(last_query_id())")
    attempts, causes = re.search(r"Attempts: (\d+)\n((?: {8}.*\n)*)", cursor.fetchone()[0]).groups()
    found = {cause: int(n) for cause, n in re.findall(r"(\w+): (\d+)", causes)}
    assert int(attempts) == 1 + sum(found.values())
    return found


@pytest.mark.parametrize("column", [AMOUNT, f"sum({AMOUNT}) OVER ()", "id + 1"])
def test_wider_integers_change_no_other_column(cursor, column):
    rows, types = run(cursor, f"SELECT {column} FROM t ORDER BY id")
    assert retries(cursor) == {}
    beside, beside_types = run(cursor, f"SELECT {column}, {KEY} FROM t ORDER BY id")
    assert ([row[:1] for row in beside], beside_types[:1]) == (list(rows), types)
    assert retries(cursor) == {"integer_overflow": 1}


def test_an_integer_overflow_that_widening_does_not_help_is_final(cursor):
    with pytest.raises(pymysql.Error, match="Overflow in multiplication"):
        cursor.execute("SELECT big * 7 FROM t")
    assert retries(cursor) == {"integer_overflow": 1}


def test_an_overflow_leaves_the_cached_plan_of_other_values_alone(cursor):
    cursor.execute("SET enable_profile = false")
    for _ in range(4):
        assert run(cursor, "SELECT big + 1, hex(-abs(id)) FROM t WHERE id = 3")[0] == ((6, "F" * 15 + "D"),)
    for _ in range(2):
        with pytest.raises(pymysql.Error, match="Overflow in addition"):
            cursor.execute("SELECT big + 1, hex(-abs(id)) FROM t WHERE id = 1")
        assert run(cursor, "SELECT big + 1, hex(-abs(id)) FROM t WHERE id = 3")[0] == ((6, "F" * 15 + "D"),)


def test_widening_changes_no_integer(cursor):
    rows, _ = run(cursor, f"SELECT hex(-abs(id)), {HUGE} FROM t WHERE id = 3")
    assert rows == (("F" * 15 + "D", 9 * 10**16),)
    assert retries(cursor) == {"decimal_overflow": 1}


@pytest.mark.parametrize("sql", ["SELECT abs(big) * 3 FROM t WHERE id = 2", "SELECT floor(big) * 3 FROM t WHERE id = 1",
                                 "SELECT a * 3 FROM (SELECT abs(big) AS a FROM t WHERE id = 2) s GROUP BY a * 3",
                                 "SELECT array_map(x -> x * 3, [abs(big)])[1] FROM t WHERE id = 2"])
def test_arithmetic_on_abs_and_floor_does_not_wrap(cursor, sql):
    assert int(run(cursor, sql)[0][0][0]) == 3 * LARGEST


@pytest.mark.parametrize(("sql", "words"), [
    ("INSERT INTO short SELECT id, entity FROM t", "long"),
    ("SELECT entity, count(*) FROM t WHERE assert_true(id < 3, 'third') GROUP BY 1", "third")])
def test_an_error_of_the_statement_is_final(cursor, sql, words):
    cursor.execute("SET roost_plan_seed = 1")  # distributes even this little
    with pytest.raises(pymysql.Error, match=words):
        cursor.execute(sql)
    assert retries(cursor) == {}


def test_an_error_before_a_join_is_confirmed_on_one_node(cursor):
    seen = []
    for seed in range(1, 9):  # some of these plans filter b in a stage of its own
        cursor.execute(f"SET roost_plan_seed = {seed}")
        with pytest.raises(pymysql.Error, match="third"):
            cursor.execute("SELECT count(*) FROM t a JOIN t b ON a.big = b.big WHERE assert_true(b.id < 3, 'third')")
        seen.append(retries(cursor))
    assert {"rejected_plan": 1} in seen


@pytest.fixture(scope="module")
def facts(engine):
    """Only the rows with k = 9 fail or overflow, and the dimension lacks that key."""
    options = "BUCKETS 4 PROPERTIES ('replication_num' = '1')"
    engine.sql(f"CREATE TABLE a.f (id BIGINT, k INT, pattern STRING, big BIGINT, amount DECIMAL(18, 4)) DISTRIBUTED BY HASH(k) {options}")
    engine.sql(f"INSERT INTO a.f SELECT range, range % 10, if(range % 10 = 9, '(', 'a'), if(range % 10 = 9, {-LARGEST - 1}, 1), "
               "if(range % 10 = 9, 90000000000000, 1) FROM range(20000)")
    engine.sql(f"CREATE TABLE a.d (k INT, name STRING) DISTRIBUTED BY HASH(k) {options}")
    engine.sql("INSERT INTO a.d VALUES (1, 'x'), (2, 'y'), (3, 'y')")


@pytest.mark.usefixtures("facts")
@pytest.mark.parametrize("measure", ["count(regexp_extract('a', pattern, 0))", f"max({HUGE})", "max(abs(big))", "hex(-max(abs(big)))"])
def test_rows_that_a_join_discards_change_nothing(cursor, measure):
    sql = f"SELECT name, {measure} FROM f JOIN d ON f.k = d.k {{}} GROUP BY name ORDER BY name"
    expected = run(cursor, sql.format("WHERE f.k < 9"))
    seen = []
    for seed in range(1, 9):  # some of these plans aggregate before they join
        cursor.execute(f"SET roost_plan_seed = {seed}")
        assert run(cursor, sql.format("")) == expected
        seen.append(retries(cursor))
    assert any("rejected_plan" in causes for causes in seen)


@pytest.mark.usefixtures("facts")
def test_an_error_below_a_limit_is_confirmed_on_one_node(cursor):
    seen = []
    for seed in range(1, 9):
        cursor.execute(f"SET roost_plan_seed = {seed}")
        with pytest.raises(pymysql.Error, match="never"):
            cursor.execute("SELECT assert_true(k < 0, 'never') FROM f LIMIT 1")
        seen.append(retries(cursor))
    assert {"rejected_plan": 1} in seen


def test_a_confirmed_overflow_is_distributed_again(cursor):
    cursor.execute("SET roost_plan_seed = 1")
    sql = f"SELECT max({HUGE}) FROM t JOIN (SELECT big AS other FROM t) b ON big = other"
    assert run(cursor, sql)[0] == ((9 * 10**16,),)
    assert retries(cursor) == {"rejected_plan": 1, "decimal_overflow": 1}
    cursor.execute(sql)
    assert "PlannedTheOlderWay" not in run(cursor, "SELECT get_query_profile(last_query_id())")[0][0][0]


def test_a_new_table_is_wide_only_after_a_decimal_overflow(cursor):
    for name, select, wide in ("keyed", f"{AMOUNT} AS v, CAST({KEY} AS STRING) AS k", False), ("huge", f"{HUGE} AS v", True):
        cursor.execute(f"CREATE TABLE {name} PROPERTIES ('replication_num' = '1') AS SELECT id, {select} FROM t")
        kind = {row[0]: row[1] for row in run(cursor, f"DESC {name}")[0]}["v"]
        assert (int(re.search(r"\((\d+),", kind)[1]) > 38) == wide, kind
    assert run(cursor, "SELECT max(v) FROM huge")[0] == ((9 * 10**16,),)
