"""What users with some privileges can learn: no value of a row without SELECT, and only their own audit lines."""
import re
import subprocess

import pymysql
import pytest
from engine_fixture import REPO
from faults_fixture import Faulty

MARK = "quince"
FAILS = "assert_true(k < 0, v)"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=0, s3=False) as e:
        e.sql("CREATE DATABASE d")
        yield e


def run(engine, *statements, user="root"):
    with engine.connect(user=user, database="d") as link:
        for statement in statements:
            link.query(statement)


def response(link, statement):
    """The rows or the error, and the warnings."""
    with link.cursor() as cursor:
        try:
            cursor.execute(statement)
            shown = cursor.fetchall()
        except pymysql.MySQLError as error:
            shown = error
    return f"{shown} {link.show_warnings()}"


def listings(engine):
    shows = re.findall(r'X\(\w+, "([A-Z ]+)", SQL_SHOW_(\w+)', (REPO / "engine/parser/grammar/show.h").read_text())
    operands = {"TABLE": ["FROM pay", "FROM parted"], "NAME": ["pay", "parted", "failing"]}
    return [*(f"SHOW {words} {operand}" for words, follows in shows for operand in operands.get(follows, [""])),
            *(f"SELECT * FROM information_schema.{name}" for name, in engine.sql("SHOW TABLES FROM information_schema")),
            "SELECT * FROM _statistics_.column_statistics"]


def test_values_need_select(engine):
    run(engine, "CREATE TABLE pay (k INT NOT NULL, v STRING, n INT, short VARCHAR(2), day DATE) PRIMARY KEY (k)",
        "CREATE TABLE parted (k INT, v VARCHAR(20) NOT NULL) PARTITION BY (v)",
        "CREATE TABLE listed (k INT, v VARCHAR(20), w VARCHAR(20) NOT NULL) PARTITION BY LIST (w) (PARTITION a VALUES IN ('a'))",
        "CREATE TABLE derived (k INT NOT NULL, v STRING, w STRING, g BOOLEAN AS assert_true(w = '', v)) PRIMARY KEY (k)",
        f"CREATE MATERIALIZED VIEW failing REFRESH DEFERRED MANUAL AS SELECT k FROM pay WHERE {FAILS}",
        f"INSERT INTO pay (k, v) VALUES (1, '{MARK}')", f"INSERT INTO parted VALUES (1, '{MARK}'), (2, '{MARK}2')",
        f"INSERT INTO listed VALUES (1, '{MARK}', 'a')", f"INSERT INTO derived (k, v, w) VALUES (1, '{MARK}', '')",
        "ANALYZE TABLE pay", "CREATE USER writer", "GRANT ALL ON ALL TABLES IN DATABASE d TO writer",
        "REVOKE SELECT ON ALL TABLES IN DATABASE d FROM writer", "GRANT ALL ON MATERIALIZED VIEW failing TO writer")
    run(engine, f"ALTER TABLE parted DROP PARTITION {engine.sql('SHOW PARTITIONS FROM d.parted')[0][1]}")
    revealing = [f"DELETE FROM pay WHERE {FAILS}", f"UPDATE parted SET k = 3 WHERE {FAILS}",
                 "REFRESH MATERIALIZED VIEW failing WITH SYNC MODE",
                 "SHOW MATERIALIZED VIEWS", "SHOW PARTITIONS FROM parted", "SELECT * FROM _statistics_.column_statistics"]
    changes = [*(f"UPDATE pay SET {column} = v WHERE k = 1" for column in ("n", "short", "day")), "UPDATE listed SET w = v WHERE k = 1",
               "INSERT INTO derived (k, w) VALUES (1, 'long')", "ALTER TABLE pay MODIFY COLUMN v INT",
               "ALTER TABLE pay MODIFY COLUMN v VARCHAR(2)", f"ALTER TABLE pay ADD COLUMN g BOOLEAN AS {FAILS}",
               "ALTER TABLE parted DROP PARTITION absent", "EXPLAIN INSERT INTO parted VALUES (1, 'a')"]
    with engine.connect(user="writer", database="d") as link:
        statements = [*revealing, *changes, "SET enable_insert_strict = false", *changes, *listings(engine)]
        assert not {statement: shown for statement in statements if MARK in (shown := response(link, statement))}
        run(engine, "GRANT SELECT ON ALL TABLES IN DATABASE d TO writer")
        assert not {statement: shown for statement in revealing if MARK not in (shown := response(link, statement))}


def test_a_partial_load_quotes_no_stored_value(engine):
    run(engine, "CREATE TABLE fed (k INT NOT NULL, v STRING, w STRING, g BOOLEAN AS assert_true(w = '', v)) PRIMARY KEY (k)",
        f"INSERT INTO fed (k, v, w) VALUES (1, '{MARK}', '')", "CREATE USER feeder", "GRANT INSERT ON fed TO feeder")
    load = ["curl", "-s", "--noproxy", "*", "--location-trusted", "-ufeeder:", "-XPUT", "-HExpect: 100-continue", "-Hpartial_update: true",
            "-Hcolumns: k,w", "-d1\tlong", f"http://127.0.0.1:{engine.http_port}/api/d/fed/_stream_load"]
    answer = subprocess.check_output(load, text=True)
    assert MARK not in answer + str(engine.sql("SELECT * FROM information_schema.loads", user="feeder"))
    assert "SELECT privilege" in answer
    run(engine, "GRANT SELECT ON fed TO feeder")
    assert MARK in subprocess.check_output(load, text=True)


def test_a_synchronous_view_needs_the_privileges_of_its_creator_or_reader(engine):
    run(engine, "CREATE TABLE base AS SELECT 1 k, 5 n", "CREATE USER maker", "CREATE USER guest", "CREATE USER peer",
        "GRANT SELECT ON base TO maker", "GRANT SELECT ON base TO peer",
        "GRANT CREATE MATERIALIZED VIEW ON DATABASE d TO maker", "GRANT CREATE VIEW ON DATABASE d TO guest",
        *(f"GRANT SELECT ON ALL MATERIALIZED VIEWS IN DATABASE d TO {user}" for user in ("maker", "guest", "peer")))
    run(engine, "CREATE MATERIALIZED VIEW sums AS SELECT k, sum(n) total FROM base GROUP BY k",
        "CREATE MATERIALIZED VIEW above AS SELECT k, sum(total) total FROM sums GROUP BY k", user="maker")
    reads = ["SELECT * FROM d.sums", "SELECT * FROM d.above"]
    for change in "REVOKE SELECT ON base FROM maker", "ALTER USER maker ACCOUNT LOCK", "DROP USER maker":
        run(engine, "GRANT SELECT ON base TO maker", "ALTER USER maker ACCOUNT UNLOCK")
        assert {engine.sql(read, user="guest") for read in reads * 3} == {((1, 5),)}
        run(engine, change)
        assert {engine.sql(read, user=user) for read in reads for user in ("root", "peer")} == {((1, 5),)}
        for statement in *reads, "CREATE VIEW d.around AS SELECT * FROM d.sums":
            with pytest.raises(pymysql.MySQLError, match=r"5203.*SELECT"):
                engine.sql(statement, user="guest")


def test_an_impersonator_is_logged_and_can_be_dropped(engine):
    run(engine, "CREATE USER boss", "CREATE USER deputy", "CREATE USER clerk", "GRANT IMPERSONATE ON USER deputy TO boss",
        "GRANT IMPERSONATE ON USER clerk TO deputy")
    logged = "SELECT user, authorized_user FROM information_schema.audit_log WHERE stmt LIKE concat('%47', '11%')"
    with engine.connect(user="boss") as link:
        for statement in "EXECUTE AS deputy WITH NO REVERT", "EXECUTE AS clerk WITH NO REVERT":
            link.query(statement)
        link.query("SELECT /*+ SET_USER_VARIABLE(@a = 4711) */ @a")
        link.ping(reconnect=False)
        assert engine.sql(logged, user="clerk") == (("boss", "'clerk'@'%'"),) * 2
        run(engine, "DROP USER boss", "CREATE USER boss")
        assert pytest.raises(pymysql.MySQLError, link.query, "SELECT 1").match("boss.*was dropped")
    run(engine, "DROP USER clerk", "CREATE USER clerk")
    assert engine.sql(logged, user="clerk") == ()


def test_an_auditor_reads_the_log_and_all_grants_and_changes_nothing(engine):
    run(engine, "CREATE TABLE books (k INT)", "CREATE ROLE keepers", "CREATE USER keeper DEFAULT ROLE keepers", "CREATE USER auditor",
        "GRANT INSERT ON books TO keeper", "GRANT SELECT ON books TO ROLE keepers", "GRANT AUDIT ON SYSTEM TO auditor")
    reads = ["SHOW USERS", "SHOW ROLES", "SHOW GRANTS FOR keeper", "SHOW GRANTS FOR ROLE keepers", "SHOW GRANTS ON d.books",
             "SHOW ALL AUTHENTICATION", *(f"SELECT * FROM sys.{name}" for name in ("grants_to_users", "grants_to_roles", "role_edges")),
             "SELECT stmt FROM information_schema.audit_log WHERE stmt LIKE 'CREATE ROLE%' AND user = 'root'"]
    with engine.connect(user="auditor") as link:
        assert [statement for statement in reads if "keeper" not in str(engine.sql(statement, user="auditor"))] == []
        for statement in ("SELECT * FROM d.books", "GRANT keepers TO auditor", "GRANT AUDIT ON SYSTEM TO keeper", "DROP USER keeper",
                          "SET PASSWORD FOR keeper = PASSWORD('a')", "SET GLOBAL query_timeout = 1", "EXECUTE AS keeper WITH NO REVERT"):
            assert response(link, statement).startswith("(5203"), statement
        run(engine, "REVOKE ALL ON SYSTEM FROM auditor")
        assert [statement for statement in reads if "keeper" in response(link, statement)] == []


def test_a_misspelled_secret_is_not_logged(engine):
    with engine.connect() as link:
        response(link, "CREATE EXTERNAL CATALOG typo PROPERTIES ('type' = 'jdbc', 'pasword' = 'plum', 'jdbc_uri' = 'me/plum@host')")
    assert engine.scalar("SELECT stmt FROM information_schema.audit_log WHERE stmt LIKE 'CREATE%typo%'").endswith(
        "('type' = 'jdbc', 'pasword' = '******', 'jdbc_uri' = '******')")


def test_privileges_pass_through_many_layers_of_roles(engine):
    run(engine, "CREATE TABLE deep AS SELECT 1 k", *(f"CREATE ROLE {side}{i}" for i in range(30) for side in "ab"),
        *(f"GRANT a{i + 1}, b{i + 1} TO ROLE {side}{i}" for i in range(29) for side in "ab"),
        "GRANT SELECT ON deep TO ROLE a29", "CREATE USER heir DEFAULT ROLE a0")
    assert engine.sql("SELECT * FROM d.deep", user="heir") == ((1,),)
    assert engine.sql("SHOW TABLES FROM d", user="heir") == (("deep",),)
