"""Generated columns have their value however rows come, and in rows that were there before them."""
import pymysql
import pytest
from faults_fixture import KINDS, Faulty


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.r (k INT, a INT, g INT AS a + 1) DUPLICATE KEY (k)")
        yield e


@pytest.mark.long("variants", cases="(local-PRIMARY|bucket-DUPLICATE)")
@pytest.mark.parametrize("keys", ["DUPLICATE", "PRIMARY"])
@pytest.mark.parametrize("kind", KINDS)
def test_however_rows_come(engine, kind, keys):
    def check(n):
        rows = engine.sql("SELECT k, a, city, half, late FROM d.t")
        assert rows == tuple((k, a, f"c{k}", (a + 1) // 2, f"{a}-7") for k, a, *_ in rows)
        assert sorted(engine.sql("SELECT late FROM d.t")) == sorted(row[-1:] for row in rows)
        assert len(rows) == n
    engine.sql("DROP TABLE IF EXISTS d.t")
    engine.sql(f"CREATE TABLE d.t (k INT, j JSON, old SMALLINT, city STRING AS get_json_string(j, '$.c') COMMENT 'of j') {keys} KEY (k) "
               + KINDS[kind])
    engine.sql("""INSERT INTO d.t VALUES (1, '{"c": "c1"}', 11)""")
    engine.sql("ALTER TABLE d.t RENAME COLUMN old TO a")
    engine.sql("ALTER TABLE d.t MODIFY COLUMN a BIGINT, ADD COLUMN b INT DEFAULT '7', ADD COLUMN half INT AS a / 3")
    engine.sql("""INSERT INTO d.t (a, j, k) VALUES (23, '{"c": "c2"}', 2)""")
    engine.sql("ALTER TABLE d.t MODIFY COLUMN half INT AS a / 2, ADD COLUMN late STRING AS array_join(array_map(x -> x, [a, b]), '-')")
    check(2)
    assert engine.stream_load("d", "t", '3\t{"c": "c3"}\t35\t7\n')["Message"] == "OK"
    engine.sql("UPDATE d.t SET a = 100 WHERE half = 12")
    if keys == "PRIMARY":
        assert engine.stream_load("d", "t", "3\t50\n", partial_update="true", columns="k,a")["Message"] == "OK"
    check(3)
    engine.sql("ALTER TABLE d.t COMPACT")
    check(3)
    ddl = engine.sql("SHOW CREATE TABLE d.t")[0][1]
    engine.sql("DROP TABLE d.t")
    engine.sql(ddl, database="d")
    engine.sql("""INSERT INTO d.t VALUES (4, '{"c": "c4"}', 47, 7)""")
    check(1)


@pytest.mark.parametrize(("statement", "words"), [
    ("INSERT INTO r VALUES (1, 2, 3)", "2 columns, 3 values"), ("INSERT INTO r (k, g) VALUES (1, 2)", "can not be specified"),
    ("UPDATE r SET g = 1 WHERE k = 1", "cannot be updated"), ("ALTER TABLE r DROP COLUMN a", "is used by"),
    ("ALTER TABLE r RENAME COLUMN a TO b", "is used by"), ("ALTER TABLE r MODIFY COLUMN a BIGINT", "is used by"),
    ("ALTER TABLE r MODIFY COLUMN g INT", "Cannot convert"), ("ALTER TABLE r ADD COLUMN h INT AS g + 1", "that is not generated"),
    ("ALTER TABLE r ADD COLUMN h INT AS none", "none"), ("CREATE TABLE x (k INT, g INT AS k, a INT)", "after all others"),
    *[(f"ALTER TABLE r ADD COLUMN h STRING AS {e}", "its row alone") for e in ("now()", "rand()", "sum(a)", "(SELECT max(k) FROM r)")]])
def test_what_is_wrong_is_named(engine, statement, words):
    with pytest.raises(pymysql.MySQLError, match=words):
        engine.sql(statement, database="d")


@pytest.mark.parametrize("keys", ["DUPLICATE", "PRIMARY"])
def test_error_if_overflow(engine, keys):
    table = f"narrow_{keys}"
    engine.sql(f"CREATE TABLE d.{table} (k INT, a DECIMAL(4, 1), b INT, g DECIMAL(3, 1) AS a * 2) {keys} KEY (k) "
               "DISTRIBUTED BY HASH (k) BUCKETS 1")
    rows, lenient = f"INSERT INTO d.{table} VALUES (1, 500, 0), (2, 1, 0), (3, 1, 0)", "SET enable_insert_strict = false"
    with pytest.raises(pymysql.MySQLError, match="from column a for column g"):
        engine.sql(rows)
    engine.sql(rows, init_command=lenient)
    loads = [("4\t500\t0", {}), ("4\t50000\t0", {}), ("4\t500", {"columns": "k, x, b = CAST(x AS DECIMAL(2, 1))"})]
    if keys == "PRIMARY":
        loads.append(("2\t500", {"columns": "k, a", "partial_update": "true"}))
    engine.sql("SET GLOBAL sql_mode = 'ERROR_IF_OVERFLOW'")
    try:
        for statement in ("INSERT INTO {} VALUES (4, 500, 0)", "UPDATE {} SET a = 500 WHERE k = 2",
                          "ALTER TABLE {} ADD COLUMN h DECIMAL(2, 1) AS a + 1"):
            with pytest.raises(pymysql.MySQLError, match="overflow|out of range"):
                engine.sql(statement.format(table), database="d", init_command=lenient)
        for body, headers in loads:
            message = engine.stream_load("d", table, body, **headers)["Message"]
            assert "overflow" in message or "out of range" in message, (body, message)
        assert engine.stream_load("d", table, "5\t2\t0\n6\tnone\t0", strict_mode="false")["Message"] == "OK"
        engine.sql(f"DELETE FROM d.{table} WHERE k = 3")
        engine.sql(f"ALTER TABLE d.{table} COMPACT")
    finally:
        engine.sql("SET GLOBAL sql_mode = DEFAULT")
    assert engine.sql(f"SELECT k, g FROM d.{table} ORDER BY k") == ((1, None), (2, 2), (5, 4), (6, None))
    for body, headers in loads:
        assert engine.stream_load("d", table, body, strict_mode="false", **headers)["Message"] == "OK"


@pytest.mark.parametrize(("table", "columns", "fits", "overflows"), [
    ("in_array", "v ARRAY<DECIMAL(2, 1)>", '[5, "none"]', "[1, 500]"),
    ("in_struct", "v STRUCT<m MAP<STRING, DECIMAL(2, 1)>>", '{"m": {"a": 5}}', '{"m": {"a": 500}}'),
    ("piped", "v STRING, g DECIMAL(3, 1) AS v || '1'", "5", "500")])
def test_indirect_overflow_filters_or_fails_a_load(engine, table, columns, fits, overflows):
    try:
        engine.sql("SET GLOBAL sql_mode = 'PIPES_AS_CONCAT'")
        engine.sql(f"CREATE TABLE d.{table} (k INT, {columns}) DISTRIBUTED BY HASH (k) BUCKETS 1")
        engine.sql("SET GLOBAL sql_mode = 'ERROR_IF_OVERFLOW'")
        assert engine.stream_load("d", table, f"1\t{fits}", strict_mode="false")["Message"] == "OK"
        assert engine.stream_load("d", table, f"2\t{overflows}", strict_mode="false")["Status"] == "Fail"
    finally:
        engine.sql("SET GLOBAL sql_mode = DEFAULT")
    assert engine.stream_load("d", table, f"3\t{overflows}", strict_mode="false")["Message"] == "OK"
    assert engine.sql(f"SELECT k FROM d.{table} ORDER BY k") == ((1,), (3,))


@pytest.mark.parametrize("change", ["ADD COLUMN b INT DEFAULT '500'", "RENAME COLUMN a TO b"])
def test_new_and_renamed_inputs_are_checked_for_overflow(engine, change):
    table = f"d.unchecked_{change.split()[0]}"
    engine.sql(f"CREATE TABLE {table} (k INT, a INT) DUPLICATE KEY (k) DISTRIBUTED BY HASH (k)")
    with engine.connect() as connection, connection.cursor() as cursor:
        cursor.execute("SET sql_mode = 'ERROR_IF_OVERFLOW'")
        cursor.execute(f"INSERT INTO {table} VALUES (1, 500)")
        with pytest.raises(pymysql.MySQLError, match=r"column 'g'.*(overflow|out of range)"):
            cursor.execute(f"ALTER TABLE {table} {change}, ADD COLUMN g DECIMAL(2, 1) AS b")
