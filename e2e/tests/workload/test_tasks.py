"""SUBMIT TASK and temporary databases."""
import json

import pymysql
import pytest

from faults_fixture import Faulty

pytestmark = pytest.mark.quick
ANN = {"user": "ann"}
SLOW = "SELECT count(*) n FROM d.gate, range(100000000000000) WHERE range % 7 = n"  # as long as the gate has a row


@pytest.fixture(scope="module")
def e():
    with Faulty(be=1, s3=False) as engine:
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.sales AS SELECT range % 4 k, range v FROM range(100)", "CREATE USER ann",
                          "CREATE USER bob", "GRANT SELECT ON d.sales TO ann", "GRANT CREATE DATABASE ON CATALOG default_catalog TO ann",
                          "CREATE TABLE d.gate (n INT)", "CREATE TABLE d.log (n INT)"):
            engine.sql(statement)
        yield engine


def reaches(e, task, state, **who):
    return e.wait(f"{task}: {state}", lambda: e.sql("SELECT progress, extra_message, error_message FROM information_schema.task_runs "
                                                    f"WHERE task_name = '{task}' AND state = '{state}'", **who))[0]


def test_requests_are_private_and_end(e):
    for i in range(12):
        e.sql(f"CREATE TEMPORARY DATABASE r{i}", **ANN)
        e.sql(f"CREATE TABLE r{i}.inputs (k INT, factor INT)", **ANN)
        e.sql(f"INSERT INTO r{i}.inputs VALUES (1, {i})", **ANN)
        assert e.sql(f"SUBMIT TASK r{i} AS CREATE TABLE a AS SELECT CASE WHEN 1 THEN v * factor END x FROM d.sales JOIN inputs USING (k) "
                     "THEN CREATE TABLE b AS SELECT sum(x) + @more s FROM a", database=f"r{i}", init_command="SET @more = 7",
                     **ANN) == ((f"r{i}", "SUBMITTED"),)
    for i in range(12):
        progress, extra, _ = reaches(e, f"r{i}", "SUCCESS", **ANN)
        assert (progress, json.loads(extra)) == ("100%", {"done": 2, "total": 2, "rows": 26})
        assert e.sql(f"SELECT s FROM r{i}.b", **ANN) == ((1225 * i + 7,),)
    assert not e.sql("SELECT * FROM information_schema.task_runs", user="bob")
    for statement in ("SELECT * FROM r1.b", "DROP TASK r1", "CREATE TEMPORARY DATABASE x", "SUBMIT TASK AS INSERT INTO d.log VALUES (1)"):
        with pytest.raises(pymysql.MySQLError, match=r"denied|Unknown task"):
            e.sql(statement, user="bob")
    e.sql("SUBMIT TASK peek AS CREATE TABLE r1.c AS SELECT * FROM d.log", **ANN)
    assert "denied" in reaches(e, "peek", "FAILED")[2]
    for statement in ("CREATE TEMPORARY DATABASE again PROPERTIES ('ttl_second' = '1')", "DROP DATABASE IF EXISTS again",
                      "CREATE DATABASE again", "CREATE TEMPORARY DATABASE brief PROPERTIES ('ttl_second' = '1')"):
        e.sql(statement)
    e.wait("its end", lambda: ("brief",) not in e.sql("SHOW DATABASES"))
    assert {("again",), ("r1",)} <= set(e.sql("SHOW DATABASES"))


def test_a_task_goes_on_after_its_last_finished_step(e):
    e.sql("INSERT INTO d.gate VALUES (1)")
    e.sql(f"SUBMIT TASK dropped AS INSERT INTO d.log {SLOW}")
    e.sql(f"SUBMIT TASK long AS INSERT INTO d.log VALUES (1) THEN CREATE TABLE d.late AS {SLOW} THEN INSERT INTO d.log VALUES (3)")
    e.wait("both run", lambda: reaches(e, "long", "RUNNING")[0] == "33%" and len(e.sql("SHOW RUNNING QUERIES")) == 2)
    e.sql("DROP TASK dropped")
    e.wait("one runs", lambda: len(e.sql("SHOW RUNNING QUERIES")) == 1)
    e.sql("TRUNCATE TABLE d.gate")
    e.kill("fe")
    e.back("fe")
    reaches(e, "long", "SUCCESS")
    assert e.sql("SELECT * FROM d.log, d.late ORDER BY 1") == ((1, 0), (3, 0))


def test_changes_run_once_and_a_failed_check_stops_the_chain(e):
    e.sql("CREATE TABLE d.plan AS SELECT range AS k, 10 AS v FROM range(4)")
    e.sql("CREATE TABLE d.hold AS SELECT 1 AS n")
    e.sql(f"""SUBMIT TASK replan AS DELETE FROM d.plan WHERE k = 0
        THEN UPDATE d.plan SET v = CASE WHEN CASE WHEN k = 1 THEN true END THEN v + 1 ELSE v END
        THEN MERGE INTO d.plan p USING (VALUES (2), (9)) s (k) ON p.k = s.k WHEN MATCHED THEN DELETE
            WHEN NOT MATCHED THEN INSERT VALUES (s.k, 0)
        THEN {SLOW.replace('d.gate', 'd.hold')} THEN TRUNCATE TABLE d.hold
        THEN SELECT assert_true(sum(v) = 0, 'unbalanced') FROM d.plan THEN DELETE FROM d.plan""")
    e.wait("the query runs", lambda: json.loads(reaches(e, "replan", "RUNNING")[1])["done"] == 3 and e.sql("SHOW RUNNING QUERIES"))
    e.sql("TRUNCATE TABLE d.hold")
    e.kill("fe")
    e.back("fe")
    _, extra, error = reaches(e, "replan", "FAILED")
    assert (json.loads(extra)["done"], "unbalanced" in error) == (5, True)
    assert e.sql("SELECT * FROM d.plan ORDER BY k") == ((1, 11), (3, 10), (9, 0))


def test_a_sessions_row_limit_does_not_shorten_a_check(e):
    e.sql("SUBMIT TASK limited AS SELECT assert_true(range < 900000, 'too large') FROM range(1000000)",
          init_command="SET sql_select_limit = 200")
    ended = "SELECT error_message FROM information_schema.task_runs WHERE task_name = 'limited' AND state IN ('SUCCESS', 'FAILED')"
    assert e.wait("the task ends", lambda: e.sql(ended)) == (("too large",),)


def test_a_task_cannot_miss_its_sessions_uncommitted_rows(e):
    e.sql("CREATE TABLE d.staged (k INT)")
    e.sql("CREATE TABLE d.restated AS SELECT range AS k FROM range(3)")
    submit = "SUBMIT TASK restate AS MERGE INTO d.restated r USING d.staged s ON r.k = s.k WHEN NOT MATCHED BY SOURCE THEN DELETE"
    with e.connect(autocommit=False) as connection, connection.cursor() as cursor:
        cursor.execute("INSERT INTO d.staged VALUES (1)")
        with pytest.raises(pymysql.MySQLError, match="send COMMIT first"):
            cursor.execute(submit)
        connection.commit()
        cursor.execute(submit)
    reaches(e, "restate", "SUCCESS")
    assert e.sql("SELECT k FROM d.restated") == ((1,),)


def test_a_change_in_a_task_keeps_its_dialect(e):
    e.sql("CREATE TABLE d.halves AS SELECT 7 AS n")
    e.sql('SUBMIT TASK halve AS UPDATE d.halves SET n = "n" / 2 * 2', init_command="SET sql_dialect = 'trino'")
    reaches(e, "halve", "SUCCESS")
    assert e.sql("SELECT n FROM d.halves") == ((6,),)


@pytest.mark.parametrize(("statement", "words"), [
    ("SUBMIT TASK AS SELECT 1 THEN SHOW TABLES", "changes data"), ("SUBMIT TASK AS ALTER TABLE d.log RENAME x", "changes data"),
    ("SUBMIT TASK AS SELECT 1 THEN UPDATE d.log SET n = 1 WHERE", "Unexpected end"), ("SUBMIT TASK AS SELECT 1 FROM", "Unexpected end"),
    ("SUBMIT TASK t AS", "empty"),
    ("SUBMIT TASK AS SELECT count(*) FROM (SELECT assert_true(n < 0) FROM d.log) AS checked", "could be skipped"),
    ("SUBMIT TASK AS WITH checked AS (SELECT n, NOT ASSERT_TRUE(n < 0) FROM d.log) SELECT n FROM checked", "could be skipped"),
    ("SUBMIT TASK t SCHEDULE START ('soon') EVERY (INTERVAL 1 DAY) AS INSERT INTO d.log VALUES (1)", "Invalid START"),
    ("CREATE TEMPORARY DATABASE d", "exists"), ("CREATE TEMPORARY DATABASE x PROPERTIES ('ttl_second' = '1h')", "positive")])
def test_refusals(e, statement, words):
    with pytest.raises(pymysql.MySQLError, match=words):
        e.sql(statement)
