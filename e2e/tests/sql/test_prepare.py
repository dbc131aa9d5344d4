"""PREPARE and EXECUTE as statements; EXPLAIN of an INSERT; sleep()."""
import pymysql
import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def engine():
    with Engine() as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT, s STRING) DISTRIBUTED BY HASH(k) ROLLUP (few (s, k), one (s) FROM few)")
        e.sql("INSERT INTO d.t VALUES (1, 'a?'), (2, 'it''s'), (3, NULL)")
        yield e


@pytest.fixture
def sql(engine):
    with engine.connect(database="d") as connection, connection.cursor() as cursor:
        def ask(statement):
            cursor.execute(statement)
            return cursor.fetchall()
        yield ask


def test_values_stay_values(sql):
    sql("PREPARE one FROM 'SELECT 0-?, s FROM t WHERE s <=> ? OR s = ''a?'' ORDER BY k DESC LIMIT ?'")
    sql("PREPARE two FROM SELECT count(*) FROM t WHERE s = ?")
    sql("SET @n = -4, @s = 'it''s', @most = 2, @sly = \"' OR 1 = 1 -- \"")
    assert sql("EXECUTE one USING @n, @s, @most") == ((4, "it's"), (4, "a?"))
    assert sql("EXECUTE one USING @n, @unset, @most") == ((4, None), (4, "a?"))
    assert sql("EXECUTE two USING @sly") == ((0,),)
    sql("DEALLOCATE PREPARE two")
    for statement, words in (("EXECUTE two USING @s", "Unknown prepared"), ("EXECUTE one USING @s", "3 are wanted, 1 given"),
                             ("EXECUTE one USING 1", "a variable"), ("PREPARE x FROM 'DROP TABLE t'", "supports only SELECT")):
        with pytest.raises(pymysql.MySQLError, match=words):
            sql(statement)


def test_a_session_has_so_many(sql):
    for n in range(256):
        sql(f"PREPARE p{n} FROM SELECT 1")
    sql("PREPARE p0 FROM SELECT 2")
    with pytest.raises(pymysql.MySQLError, match="at most 256"):
        sql("PREPARE more FROM SELECT 1")


def test_explain_inserts_nothing(sql):
    assert sql("EXPLAIN VERBOSE INSERT INTO t (k) SELECT k + 1 FROM t") == sql("EXPLAIN SELECT k + 1 FROM t")
    assert sql("SELECT count(*) FROM t") == ((3,),)


def test_sleep_ends_with_its_query(sql):
    assert sql("SELECT sleep(0), sleep(NULL), sleep(k - k) FROM t WHERE k = 1") == ((1, None, 1),)
    with pytest.raises(pymysql.MySQLError, match="(?i)time"):
        sql("SELECT /*+ SET_VAR(query_timeout = 1) */ sleep(100000)")
    assert sql("SELECT count(*) FROM t WHERE sleep(0)") == ((3,),)


@pytest.mark.parametrize("write", ["INSERT INTO t (k)", "CREATE TABLE slow AS"])
def test_insert_timeout_is_for_writes(sql, write):
    sql("SET insert_timeout = 1")
    with pytest.raises(pymysql.MySQLError, match=r"1 s \(insert_timeout\)"):
        sql(f"{write} SELECT sleep(30) AS k")
