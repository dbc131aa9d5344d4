"""Root's initial password, forced TLS, redacted definitions, and the privileges of a materialized view's creator."""

import base64

import pymysql
import pytest

from faults_fixture import S3_PASSWORD, S3_USER, Faulty, call
from query_tls import certificate


class Protected(Faulty):
    password = "it's ${plum} "

    def start(self, name, *argv):
        return super().start(name, "env", f"ROOST_INITIAL_ROOT_PASSWORD={Protected.password}", *argv)

    def connect(self, **options):
        return super().connect(**({} if "user" in options else {"password": self.password}) | options)


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    conf = f"ssl_keystore_location = {certificate(tmp_path_factory.mktemp('tls'))}\nssl_force_secure_transport = true\n"
    with Protected(fe_conf=conf + "audit_log_dir = audit\nquery_prot = 1\nroost_balance_after_second = 9", worker_conf="mem_limt = 1") as e:
        for statement in "CREATE DATABASE d", "CREATE TABLE d.t (k INT)", "INSERT INTO d.t VALUES (1)":
            e.sql(statement)
        yield e


def test_unknown_keys_are_warnings(engine):
    warnings = [line for line in engine.processes["fe"].tail(1000).splitlines() if "is ignored" in line]
    assert len(warnings) == 1 and "WARN" in warnings[0] and "query_prot" in warnings[0]
    assert "'mem_limt' is ignored" in engine.processes["be0"].tail(1000)


def test_remote_clients_need_tls(engine):
    with pytest.raises(pymysql.MySQLError, match="5205"):
        engine.connect(bind_address="127.0.0.2", ssl_disabled=True)
    assert engine.sql("SELECT 1", bind_address="127.0.0.2") == engine.sql("SELECT 1", ssl_disabled=True) == ((1,),)


def test_no_output_shows_keys(engine):
    keys = (f"'aws.s3.access_key' = '{S3_USER}', 'aws.s3.secret_key' = '{S3_PASSWORD}', "
            f"'aws.s3.endpoint' = '{engine.conf('fe')['aws_s3_endpoint']}', 'format' = 'parquet'")
    engine.sql(f"INSERT INTO FILES('path' = 's3://roost/out/', {keys}) SELECT k FROM d.t")
    query = f"k FROM FILES('path' = 's3://roost/out/*', {keys}) WHERE k <> 4711"
    engine.sql(f"CREATE VIEW d.v AS SELECT {query}")
    engine.sql(f"SUBMIT TASK AS CREATE TABLE d.copy AS SELECT {query}", database="d")
    with engine.connect() as c, c.cursor() as cursor:
        cursor.execute("SET enable_profile = true")
        cursor.execute(f"SELECT {query}")
        cursor.execute("SELECT last_query_id()")
        login = {"Authorization": "Basic " + base64.b64encode(f"root:{engine.password}".encode()).decode()}
        profile = call(engine.http_port, "GET", f"/api/roost/profile?query_id={cursor.fetchone()[0]}", headers=login)[2]
        assert "4711" in profile and S3_PASSWORD not in profile
        for show in "SHOW CREATE VIEW d.v", "SELECT * FROM information_schema.views", "SELECT * FROM information_schema.task_runs":
            cursor.execute(show)
            text = str(cursor.fetchall())
            assert "4711" in text and S3_PASSWORD not in text, show
    assert S3_PASSWORD not in str(engine.sql("EXPLAIN SELECT * FROM d.v")) + (engine.folder / "audit/fe.audit.log").read_text()
    assert (1,) in engine.sql("SELECT * FROM d.v")


def test_a_refresh_needs_the_privileges_of_the_creator(engine):
    for statement in "CREATE USER ann", "GRANT SELECT ON d.t TO ann", "GRANT CREATE MATERIALIZED VIEW ON DATABASE d TO ann":
        engine.sql(statement)
    engine.sql("CREATE MATERIALIZED VIEW d.m REFRESH MANUAL AS SELECT k FROM d.t", user="ann")
    refresh = "REFRESH MATERIALIZED VIEW d.m FORCE WITH SYNC MODE"
    engine.sql("REVOKE SELECT ON d.t FROM ann")
    engine.sql("INSERT INTO d.t VALUES (2)")
    with pytest.raises(pymysql.MySQLError, match=r"creator 'ann'.*SELECT"):
        engine.sql(refresh)
    with pytest.raises(pymysql.MySQLError):
        engine.sql("ALTER MATERIALIZED VIEW d.m SET ('roost.mv_definer' = '')")
    assert engine.sql("SELECT k FROM d.m") == ((1,),)
    engine.sql("GRANT SELECT ON d.t TO ann")
    engine.sql(refresh)
    assert engine.scalar("SELECT count(*) FROM d.m") == 2
    engine.sql("DROP USER ann")
    with pytest.raises(pymysql.MySQLError, match="was dropped"):
        engine.sql(refresh)


def test_the_initial_password_does_not_undo_a_change(engine):
    with pytest.raises(pymysql.MySQLError, match="1045"):
        engine.connect(password="")
    engine.sql("SET PASSWORD = PASSWORD('pear')")
    engine.password = "pear"
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    with pytest.raises(pymysql.MySQLError, match="1045"):
        engine.connect(password=Protected.password)
