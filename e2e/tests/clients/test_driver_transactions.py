"""With autocommit = 0, the first write starts a transaction."""

import re
import subprocess
import urllib.request

import pymysql
import pytest
from engine_fixture import BUILD, PATIENCE, Engine
from lake_fixture import Lake, properties

SQLALCHEMY = """
import contextlib, sys, sqlalchemy
engine = sqlalchemy.create_engine(f"starrocks://root@127.0.0.1:{sys.argv[1]}/shop")
with contextlib.suppress(ZeroDivisionError), engine.begin() as c:
    c.exec_driver_sql("DELETE FROM t")
    1 / 0
with engine.begin() as c:
    c.exec_driver_sql("INSERT INTO t VALUES (2, 5)")
    with contextlib.suppress(ZeroDivisionError), c.begin_nested():
        c.exec_driver_sql("DELETE FROM t")
        1 / 0
    c.exec_driver_sql("UPDATE t SET v = v * 2")
"""
PANDAS = """
import glob, sys
sys.path += glob.glob(sys.argv[2] + "/lib/*/site-packages")
import pandas, sqlalchemy
engine = sqlalchemy.create_engine(f"mysql+pymysql://root@127.0.0.1:{sys.argv[1]}/shop")
for table in "t", "frame", "frame":
    pandas.DataFrame({"k": range(2, 5002), "v": 1}).to_sql(table, engine, if_exists="append", index=False)
print(len(pandas.read_sql("SELECT * FROM frame", engine)))
"""
DBT = '/* {"app": "dbt", "dbt_version": "1.10.23"} */'


@pytest.fixture(scope="module")
def server():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE shop")
        e.sql("CREATE TABLE shop.t (k INT NOT NULL, v INT) PRIMARY KEY (k)")
        yield e


@pytest.fixture
def engine(server):
    server.sql("INSERT OVERWRITE shop.t VALUES (1, 10)")
    return server


def total(engine):
    return engine.sql("SELECT sum(v) FROM shop.t")[0][0]


def send(connection, *statements):
    with connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)
        return cursor.fetchall()


def refusal(connection, statement):
    with pytest.raises(pymysql.MySQLError) as failure:
        send(connection, statement)
    return failure.value.args


def metric(engine, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{engine.http_port}/metrics", timeout=PATIENCE) as answer:
        return float(re.search(rf"(?m)^{name} (\S+)", answer.read().decode())[1])


def output(*argv):
    done = subprocess.run([str(a) for a in argv], capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.splitlines()


def test_pymysql(engine):
    with engine.connect(autocommit=False) as connection:
        assert not connection.get_autocommit()
        connection.query("DELETE FROM shop.t")
        connection.rollback()
        connection.query("UPDATE shop.t SET v = v + 1")
        assert total(engine) == 10
        connection.commit()
        assert total(engine) == 11
        connection.query("UPDATE shop.t SET v = v + 1")
        connection.autocommit(True)
        assert total(engine) == 12


def test_a_connection_that_ends_without_a_commit(engine):
    before = metric(engine, "roost_fe_abandoned_transactions_total")
    engine.sql("SELECT * FROM shop.t", autocommit=False)
    engine.sql("DELETE FROM shop.t", autocommit=False)
    history = "SELECT 1 FROM information_schema.audit_log WHERE stmt LIKE 'ROLLBACK%connection ended%'"
    engine.wait("the rollback is logged", lambda: engine.sql(history))
    assert metric(engine, "roost_fe_abandoned_transactions_total") == before + 1
    assert total(engine) == 10


def test_a_reader_sees_later_commits_and_keeps_its_caches(engine):
    report = "SELECT sum(v) FROM shop.t"
    with engine.connect(autocommit=False) as dashboard:
        send(dashboard, "SET roost_enable_result_cache = true", "SAVEPOINT s", f"SET @v = ({report})", report)
        refusal(dashboard, "INSERT INTO shop.t VALUES (NULL, 1)")
        engine.sql("INSERT INTO shop.t VALUES (2, 5)")
        hits = metric(engine, "roost_fe_result_cache_hits_total")
        assert {send(dashboard, report) for _ in range(5)} == {((15,),)}
        assert metric(engine, "roost_fe_result_cache_hits_total") > hits
        assert send(dashboard, "DELETE FROM shop.t", "ROLLBACK TO s", report) == ((15,),)


def test_read_only_lasts_until_the_commit(engine):
    with engine.connect(autocommit=False) as connection:
        send(connection, "SET TRANSACTION READ ONLY", "SELECT * FROM shop.t")
        assert refusal(connection, "DELETE FROM shop.t")[0] == 1792
        send(connection, "COMMIT", "UPDATE shop.t SET v = 1", "COMMIT")
    assert total(engine) == 1


@pytest.mark.parametrize(("statement", "commits"), [
    (f"{DBT}\nUPDATE shop.t SET v = 1", True), (f"UPDATE shop.t SET v = 1\n{DBT};", True),
    (f"UPDATE shop.t SET v = length('\n{DBT}')", False), ('/* {"app": "other"} */ UPDATE shop.t SET v = 1', False)])
def test_the_comment_of_dbt(engine, statement, commits):
    with engine.connect(autocommit=False) as connection:
        send(connection, statement, "ROLLBACK")
    assert total(engine) == (1 if commits else 10)


def test_a_catalog_from_an_earlier_release():
    with Engine(be=1, fe_conf="roost_feature_level_hold = 20") as engine, engine.connect(autocommit=False) as pooled:
        send(pooled, "CREATE DATABASE shop", "CREATE TABLE shop.t AS SELECT 1 AS v")
        assert send(pooled, "SELECT @@roost_driver_transactions") == ((None,),)
        assert re.search("= true.*= false", refusal(pooled, "INSERT INTO shop.t VALUES (2)")[1])
        engine.sql(f"{DBT} INSERT INTO shop.t VALUES (10)", autocommit=False)
        send(pooled, "BEGIN", "INSERT INTO shop.t VALUES (100)", "COMMIT")
        engine.sql("SET GLOBAL roost_driver_transactions = false")
        send(pooled, "INSERT INTO shop.t VALUES (1000)")
        assert total(engine) == 1111
        assert pooled.server_status & pymysql.constants.SERVER_STATUS.SERVER_STATUS_IN_TRANS
        assert refusal(pooled, "ROLLBACK")[0] == 1196
        send(pooled, "ROLLBACK", "DELETE FROM shop.t", "COMMIT", "ROLLBACK")


def test_writes_that_no_transaction_can_hold():
    with Lake(be=1) as lake, lake.connect(autocommit=False) as job:
        send(job, "CREATE DATABASE shop", "CREATE TABLE shop.t (v INT)", "CREATE TABLE glue.d.t (v INT)")
        export = f"INSERT INTO FILES('path' = 's3://lake/out/', 'format' = 'parquet', {properties(lake.keys)}) SELECT 1 AS v"
        for write in "INSERT INTO glue.d.t VALUES (1)", "UPDATE glue.d.t SET v = v + 1", export:
            send(job, "INSERT INTO shop.t VALUES (1)")
            assert "while other writes are uncommitted" in refusal(job, write)[1]
            send(job, "ROLLBACK", "SAVEPOINT s", write, "INSERT INTO shop.t VALUES (1)")
            assert refusal(job, "ROLLBACK TO s")[0] == refusal(job, "ROLLBACK")[0] == 1196
            send(job, write, "COMMIT", "ROLLBACK")
        assert lake.sql("SELECT v FROM glue.d.t UNION ALL SELECT v FROM shop.t") == ((3,), (3,))


def test_a_task_of_such_a_session_commits(engine):
    engine.sql("SUBMIT TASK AS INSERT INTO shop.t VALUES (2, 5)", autocommit=False)
    engine.wait("its row", lambda: total(engine) == 15)


def test_pandas(engine):
    assert output(BUILD / "venv-writers/bin/python", "-c", PANDAS, engine.query_port, BUILD / "venv-drivers") == ["10000"]
    assert total(engine) == 5010


def test_sqlalchemy(engine):
    output(BUILD / "venv-drivers/bin/python", "-c", SQLALCHEMY, engine.query_port)
    assert total(engine) == 30


def test_connector_j(engine):
    folder = BUILD / "drivers/java"
    assert output("java", "-XX:TieredStopAtLevel=1", "-cp", f"{folder}/classes:{folder}/mysql-connector-j-26.10.0.jar", "Transactions",
                  f"jdbc:mysql://127.0.0.1:{engine.query_port}/?sslMode=DISABLED") == [
        "rolled back: 10", "open: 10", "committed: 11", "autocommit: 12"]
