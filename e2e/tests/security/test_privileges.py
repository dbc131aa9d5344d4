"""Users, roles and grants: each path is open with its grants and closed when one is taken away."""

import base64
import json

import pymysql
import pytest
from faults_fixture import Faulty, call, rng, rounds
from access_denied import refused

TABLE = "(k INT NOT NULL, n INT) DUPLICATE KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 1"
GROUP = "CREATE RESOURCE GROUP IF NOT EXISTS g TO (db = 'none') WITH ('cpu_weight' = '1', 'mem_limit' = '1%')"
# A statement, what it needs, and what undoes it.
CASES = [
    ("SELECT * FROM d.t", ["SELECT ON TABLE d.t"], ""),
    ("SELECT * FROM d.v", ["SELECT ON VIEW d.v"], ""),
    ("SELECT * FROM d.own", ["SELECT ON VIEW d.own", "SELECT ON TABLE d.t"], ""),
    ("SELECT * FROM d.own_own", ["SELECT ON VIEW d.own_own", "SELECT ON VIEW d.own", "SELECT ON TABLE d.t"], ""),
    ("SELECT * FROM d.over_own", ["SELECT ON VIEW d.over_own"], ""),
    ("SELECT * FROM d.kept", ["SELECT ON MATERIALIZED VIEW d.kept"], ""),
    ("EXPLAIN SELECT * FROM d.t", ["SELECT ON TABLE d.t"], ""),
    ("SELECT count(*) FROM d.t WHERE k IN (SELECT k FROM d.other)", ["SELECT ON TABLE d.t", "SELECT ON TABLE d.other"], ""),
    ("WITH x AS (SELECT * FROM d.other) SELECT * FROM d.v JOIN x USING (k)", ["SELECT ON VIEW d.v", "SELECT ON TABLE d.other"], ""),
    ("INSERT INTO d.t VALUES (7, 7)", ["INSERT ON TABLE d.t"], ""),
    ("INSERT INTO d.t SELECT * FROM d.other", ["INSERT ON TABLE d.t", "SELECT ON TABLE d.other"], ""),
    ("UPDATE d.t SET n = 8 WHERE k = 7", ["UPDATE ON TABLE d.t"], ""),
    ("UPDATE d.t SET n = (SELECT max(n) FROM d.other) WHERE k = 7", ["UPDATE ON TABLE d.t", "SELECT ON TABLE d.other"], ""),
    ("DELETE FROM d.t WHERE k = 7", ["DELETE ON TABLE d.t"], ""),
    ("TRUNCATE TABLE d.spare", ["DELETE ON TABLE d.spare"], ""),
    ("ALTER TABLE d.spare COMMENT = 'x'", ["ALTER ON TABLE d.spare"], ""),
    ("ALTER TABLE d.spare SWAP WITH other", ["ALTER ON TABLE d.spare", "ALTER ON TABLE d.other"], ""),
    ("ANALYZE TABLE d.t", ["SELECT ON TABLE d.t"], ""),
    ("REFRESH MATERIALIZED VIEW d.kept WITH SYNC MODE", ["REFRESH ON MATERIALIZED VIEW d.kept"], ""),
    (f"CREATE TABLE d.fresh {TABLE}", ["CREATE TABLE ON DATABASE d"], "DROP TABLE IF EXISTS d.fresh"),
    ("CREATE TABLE d.fresh AS SELECT * FROM d.t", ["CREATE TABLE ON DATABASE d", "SELECT ON TABLE d.t"], "DROP TABLE IF EXISTS d.fresh"),
    ("CREATE TABLE d.fresh LIKE d.t", ["CREATE TABLE ON DATABASE d", "SELECT ON TABLE d.t"], "DROP TABLE IF EXISTS d.fresh"),
    ("CREATE VIEW d.fresh AS SELECT * FROM d.t", ["CREATE VIEW ON DATABASE d", "SELECT ON TABLE d.t"], "DROP VIEW IF EXISTS d.fresh"),
    ("ALTER VIEW d.v AS SELECT * FROM d.t", ["ALTER ON VIEW d.v", "SELECT ON TABLE d.t"], ""),
    ("ALTER VIEW d.v SET SECURITY NONE", ["ALTER ON VIEW d.v", "SELECT ON TABLE d.t"], ""),
    ("CREATE DATABASE fresh", ["CREATE DATABASE ON CATALOG default_catalog"], "DROP DATABASE IF EXISTS fresh"),
    ("DROP DATABASE d2", ["DROP ON DATABASE d2"], "CREATE DATABASE IF NOT EXISTS d2"),
    ("DROP TABLE d.spare FORCE", ["DROP ON TABLE d.spare"], f"CREATE TABLE IF NOT EXISTS d.spare {TABLE}"),
    ("DROP VIEW d.v", ["DROP ON VIEW d.v"], "CREATE VIEW IF NOT EXISTS d.v AS SELECT * FROM d.t"),
    ("INSERT OVERWRITE d.spare VALUES (1, 10), (2, 20)", ["INSERT ON TABLE d.spare"], ""),
    ("CREATE MATERIALIZED VIEW d.fresh REFRESH DEFERRED MANUAL AS SELECT k FROM d.t",
     ["CREATE MATERIALIZED VIEW ON DATABASE d", "SELECT ON TABLE d.t"], "DROP MATERIALIZED VIEW IF EXISTS d.fresh"),
    ("SET @n = (SELECT max(n) FROM d.t)", ["SELECT ON TABLE d.t"], ""),
    ("EXPLAIN ANALYZE SELECT * FROM d.v", ["SELECT ON VIEW d.v"], ""),
    ("SELECT /*+ SET_VAR(roost_enable_result_cache = true) */ sum(n) FROM d.t", ["SELECT ON TABLE d.t"], ""),
    ("ALTER RESOURCE GROUP g WITH ('cpu_weight' = '2')", ["ALTER ON RESOURCE GROUP g"], ""),
    ("DROP RESOURCE GROUP g", ["DROP ON RESOURCE GROUP g"], GROUP),
    ("SET GLOBAL query_timeout = 301", ["OPERATE ON SYSTEM"], ""),
    ("SHOW BACKENDS", ["OPERATE ON SYSTEM"], ""),
    ("CREATE USER another", ["GRANT ON SYSTEM"], "DROP USER IF EXISTS another"),
    ("GRANT SELECT ON TABLE d.t TO ROLE readers", ["GRANT ON SYSTEM"], ""),
    ("SHOW USERS", ["GRANT ON SYSTEM"], ""),
    ("SHOW GRANTS FOR ROLE readers", ["GRANT ON SYSTEM"], ""),
    ("SET PASSWORD FOR u2 = PASSWORD('x')", ["GRANT ON SYSTEM"], ""),
    ("EXECUTE AS u2 WITH NO REVERT", ["IMPERSONATE ON USER u2"], ""),
]


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=0) as e:
        for db in "d", "d2", "hidden":
            e.sql(f"CREATE DATABASE {db}")
        for name in "d.t", "d.other", "d.spare", "hidden.secret":
            e.sql(f"CREATE TABLE {name} {TABLE}")
            e.sql(f"INSERT INTO {name} VALUES (1, 10), (2, 20)")
        e.sql("CREATE VIEW d.v AS SELECT * FROM d.t")
        e.sql("CREATE VIEW d.own SECURITY INVOKER AS SELECT * FROM d.t")
        e.sql("CREATE VIEW d.own_own SECURITY INVOKER AS SELECT * FROM d.own")
        e.sql("CREATE VIEW d.over_own SECURITY NONE AS SELECT * FROM d.own")
        e.sql("CREATE MATERIALIZED VIEW d.kept REFRESH MANUAL AS SELECT k, sum(n) AS n FROM d.t GROUP BY k")
        e.sql("CREATE ROLE readers")
        e.sql("CREATE USER u2")
        e.sql(GROUP)
        yield e


def test_a_view_says_whose_rights_it_needs(engine):
    assert "SECURITY INVOKER" in engine.sql("SHOW CREATE VIEW d.own")[0][1]
    for how in ("INVOKER", "NONE"):
        engine.sql(f"ALTER VIEW d.v SET SECURITY {how}")
        assert ("SECURITY" in engine.sql("SHOW CREATE VIEW d.v")[0][1]) == (how == "INVOKER")


@pytest.fixture
def user(engine):
    engine.sql("CREATE USER 'ann'@'%' IDENTIFIED BY 'plum 7'")
    yield {"user": "ann", "password": "plum 7"}
    engine.sql("DROP USER ann")


@pytest.mark.parametrize("case", CASES, ids=lambda case: case[0][:40])
def test_each_path_needs_its_grants(engine, user, case):
    statement, grants, undo = case
    refused(engine, statement, user)
    for grant in grants:
        engine.sql(f"GRANT {grant} TO USER ann@'%'")
    engine.sql(statement, **user)
    for grant in grants:
        if undo:
            engine.sql(undo)
        engine.sql(f"REVOKE {grant} FROM ann")
        refused(engine, statement, user)
        engine.sql(f"GRANT {grant} TO ann")
    engine.sql(statement, **user)
    if undo:
        engine.sql(undo)


def paths(engine, statement, user):
    """Each way to send it; a way tells whether it was let in."""
    def by_mysql(send):
        try:
            with engine.connect(**user) as connection:
                send(connection)
        except pymysql.MySQLError as error:
            assert error.args[0] == 5203, (statement, error)
            return False
        return True

    def prepared(connection):
        connection._execute_command(pymysql.constants.COMMAND.COM_STMT_PREPARE, statement)
        _, number, columns = connection._read_packet().read_struct("<B4sH")
        for _ in range(columns + (columns > 0)):
            connection._read_packet()
        connection._execute_command(pymysql.constants.COMMAND.COM_STMT_EXECUTE, number + b"\0\1\0\0\0")
        connection._read_packet()

    def by_http():
        headers = {"Authorization": "Basic " + base64.b64encode(b"ann:plum 7").decode(), "Content-Type": "application/json"}
        status, _, text = call(engine.http_port, "POST", "/api/v1/catalogs/default_catalog/sql", json.dumps({"query": statement}), headers)
        assert status == 200 or "Access denied; you need" in text, text
        return status == 200

    yield "text", lambda: by_mysql(lambda connection: connection.query(statement))
    if statement.startswith(("SELECT", "WITH", "INSERT", "UPDATE", "DELETE")):
        yield "prepared", lambda: by_mysql(prepared)
    if statement.startswith(("SELECT", "WITH", "SHOW", "EXPLAIN")):
        yield "HTTP", by_http
    if statement.startswith("INSERT INTO d.t VALUES"):
        yield "Stream Load", lambda: engine.stream_load("d", "t", "7\t7\n", **user)["Status"] == "Success"


@pytest.mark.long("variants")
def test_the_table_of_grants_and_paths(engine, user):
    """With all grants but one, and with that one alone: every statement on every path."""
    grants, cells, wrong = sorted({grant for _, needs, _ in CASES for grant in needs}), 0, []
    for held in [{g} for g in grants] + [set(grants) - {g} for g in rng("table").sample(grants, rounds(3, len(grants)))]:
        engine.sql("CREATE ROLE held")
        engine.sql("GRANT held TO ann")
        for grant in held:
            engine.sql(f"GRANT {grant} TO ROLE held")
        for statement, needs, undo in CASES:
            for path, send in paths(engine, statement, user):
                cells, let_in = cells + 1, send()
                wrong += [(statement, path, held, let_in)] if let_in != held.issuperset(needs) else []
                if let_in and (undo or "SWAP" in statement):
                    engine.sql(undo or statement)
                    for grant in held if statement.startswith("DROP") else ():
                        engine.sql(f"GRANT {grant} TO ROLE held")
        engine.sql("DROP ROLE held")
    print(f"{cells} cells, {len(wrong)} wrong")
    assert not wrong


def test_no_list_names_what_is_hidden(engine, user):
    engine.sql("CREATE MATERIALIZED VIEW d.secret_sum REFRESH MANUAL AS SELECT sum(n) AS secret FROM hidden.secret")
    engine.sql("INSERT INTO d.spare WITH LABEL secret_load VALUES (1, 1)")
    engine.sql("SELECT /*+ SET_VAR(enable_profile = true) */ * FROM hidden.secret")
    engine.sql("ANALYZE TABLE hidden.secret")
    engine.sql("GRANT SELECT ON d.t TO ann")
    shown = ["TABLE STATUS", "FULL TABLES", "MATERIALIZED VIEWS", "LOAD", "ALTER TABLE COLUMN", "STATS META", "ANALYZE STATUS",
             "PROFILELIST", "FULL PROCESSLIST", "RUNNING QUERIES"]
    tables = [f"information_schema.{name}" for name, in engine.sql("SHOW TABLES FROM information_schema")]
    statements = [f"SHOW {what}" for what in shown] + [f"SELECT * FROM {t}" for t in [*tables, "_statistics_.column_statistics"]]
    assert [s for s in statements if "secret" in str(engine.sql(s, database="d", **user))] == []
    assert engine.scalar("SELECT count(*) FROM information_schema.be_tablets", **user) == 1
    assert "on TABLE secret_sum" in refused(engine, "SELECT * FROM d.secret_sum", user)
    engine.sql("DROP MATERIALIZED VIEW d.secret_sum")


def test_a_role_that_was_set_ends_with_its_grant(engine, user):
    engine.sql("GRANT db_admin, user_admin TO ann")
    assert engine.sql("SELECT role_name FROM information_schema.applicable_roles", **user) == (("db_admin",), ("user_admin",))
    refused(engine, "CREATE USER boss DEFAULT ROLE root", user)
    with engine.connect(**user, init_command="SET ROLE ALL EXCEPT user_admin") as connection:
        connection.query("SELECT * FROM d.t")
        engine.sql("REVOKE db_admin FROM ann")
        for statement in "SELECT * FROM d.t", "SHOW USERS":
            with pytest.raises(pymysql.MySQLError, match="5203"):
                connection.query(statement)


def test_grants_on_volumes_and_functions_are_kept(engine, user):
    for on in "STORAGE VOLUME builtin_storage_volume", "ALL GLOBAL FUNCTIONS", "ALL FUNCTIONS IN DATABASE d":
        statement = f"GRANT USAGE ON {on} TO USER 'ann'@'%'"
        engine.sql(statement)
        assert engine.sql("SHOW GRANTS", **user)[-1][2] == statement
    for on in "STORAGE VOLUME", "RESOURCE GROUP":
        assert "cannot find" in refused(engine, f"GRANT DROP ON {on} none TO ann", {}, 1064)


def test_what_one_may_not_see_is_not_there(engine, user):
    assert engine.sql("SHOW DATABASES", **user) == (("information_schema",),)
    engine.sql("GRANT SELECT ON d.t TO ann")
    assert engine.sql("SHOW DATABASES", **user) == (("d",), ("information_schema",))
    assert engine.sql("SHOW TABLES FROM d", **user) == (("t",),)
    listed = "SELECT table_name FROM information_schema.{} WHERE table_schema <> 'information_schema'"
    assert engine.sql(listed.format("tables"), **user) == (("t",),)
    assert set(engine.sql(listed.format("columns"), **user)) == {("t",)}
    for statement, code in (("USE hidden", 1049), ("SHOW TABLES FROM hidden", 1049), ("DESC hidden.secret", 1049), ("DESC d.other", 1146),
                            ("SHOW CREATE TABLE d.other", 1146), ("SHOW CREATE DATABASE hidden", 1049)):
        refused(engine, statement, user, code)
    # What is there and what is not is refused alike.
    words = refused(engine, "SELECT * FROM hidden.secret", user), refused(engine, "SELECT * FROM hidden.nothing", user)
    assert words[0].replace("secret", "nothing") == words[1]
    assert "SELECT privilege(s) on TABLE nothing" in words[1]


def test_kept_plans_are_no_way_in(engine, user):
    statement = "SELECT n FROM d.t WHERE k = 2"
    for _ in range(4):
        engine.sql(statement)
    refused(engine, statement, user)
    engine.sql("GRANT SELECT ON ALL TABLES IN DATABASE d TO ann")
    for _ in range(4):
        assert engine.sql(statement, **user)
    engine.sql("REVOKE SELECT ON ALL TABLES IN DATABASE d FROM ann")
    refused(engine, statement, user)
    # What an UPDATE reads of its own table is no SELECT's either.
    engine.sql("GRANT UPDATE ON TABLE d.t TO ann")
    for _ in range(4):
        engine.sql("UPDATE d.t SET n = n WHERE k = 2", **user)
    refused(engine, "SELECT count(*) FROM `d`.`t` WHERE (k = 2)", user)


def test_roles(engine, user):
    engine.sql("CREATE ROLE IF NOT EXISTS writers COMMENT 'who load'")
    engine.sql("GRANT SELECT ON TABLE d.other TO ROLE readers")
    engine.sql("GRANT readers TO ROLE writers")
    refused(engine, "GRANT writers TO ROLE readers", {}, 1064)
    engine.sql("GRANT 'writers' TO USER ann@'%'")
    assert engine.sql("SELECT count(*) FROM d.other", **user) == ((2,),)
    connection = engine.connect(**user)
    cursor = connection.cursor()
    cursor.execute("SET ROLE NONE")
    with pytest.raises(pymysql.MySQLError, match=r"Current role\(s\): NONE. Inactivated role\(s\): writers"):
        cursor.execute("SELECT * FROM d.other")
    cursor.execute("SET ROLE readers")
    cursor.execute("SELECT count(*) FROM d.other")
    assert cursor.fetchall() == ((2,),)
    with pytest.raises(pymysql.MySQLError, match="db_admin is not granted"):
        cursor.execute("SET ROLE db_admin")
    connection.close()
    engine.sql("SET DEFAULT ROLE NONE TO ann")
    refused(engine, "SELECT * FROM d.other", user)
    engine.sql("SET DEFAULT ROLE ALL TO ann")
    engine.sql("DROP ROLE writers")
    refused(engine, "SELECT * FROM d.other", user)
    engine.sql("GRANT db_admin TO ann")
    assert engine.sql("SELECT count(*) FROM hidden.secret", **user) == ((2,),)
    refused(engine, "SHOW BACKENDS", user)


def test_a_grant_is_on_the_thing_not_its_name(engine, user):
    engine.sql(f"CREATE TABLE d.mine {TABLE}")
    engine.sql("GRANT SELECT, INSERT ON TABLE d.mine TO ann")
    engine.sql("ALTER TABLE d.mine RENAME yours")
    engine.sql("SELECT * FROM d.yours", **user)
    engine.sql("DROP TABLE d.yours")
    engine.sql(f"CREATE TABLE d.mine {TABLE}")
    refused(engine, "SELECT * FROM d.mine", user)
    engine.sql("DROP TABLE d.mine")
    assert engine.sql("SHOW GRANTS", **user) == ()
    engine.sql("GRANT SELECT ON VIEW d.v TO ann")
    engine.sql("CREATE OR REPLACE VIEW d.v AS SELECT k, n FROM d.t")
    engine.sql("SELECT * FROM d.v", **user)


def test_grants_are_passed_on_only_with_the_option(engine, user):
    engine.sql("GRANT SELECT ON TABLE d.t TO ann")
    refused(engine, "GRANT SELECT ON TABLE d.t TO u2", user)
    engine.sql("GRANT SELECT ON TABLE d.t TO ann WITH GRANT OPTION")
    engine.sql("GRANT SELECT ON TABLE d.t TO u2", **user)
    refused(engine, "GRANT INSERT ON TABLE d.t TO u2", user)
    assert engine.sql("SHOW GRANTS", **user) == (
        ("'ann'@'%'", "default_catalog", "GRANT SELECT ON TABLE d.t TO USER 'ann'@'%' WITH GRANT OPTION"),)
    engine.sql("GRANT GRANT ON SYSTEM TO ann")
    for statement in "SET PASSWORD FOR root = PASSWORD('x')", "ALTER USER root IDENTIFIED BY 'x'", "GRANT root TO ann":
        refused(engine, statement, user)


def test_passwords(engine, user):
    refused(engine, "SELECT 1", {**user, "password": "plum 8"}, 1045)
    engine.sql("ALTER USER ann IDENTIFIED BY 'pear'", **user)
    refused(engine, "SELECT 1", user, 1045)
    engine.sql("ALTER USER ann IDENTIFIED BY 'plum 7'")
    assert engine.sql("SELECT current_user(), current_role()", **user) == (("'ann'@'%'", "NONE"),)
    refused(engine, "CREATE USER ann", {}, 1396)
    refused(engine, "DROP USER root", {}, 1396)


def test_loads_and_others_work(engine, user):
    def load():
        return engine.stream_load("d", "t", "5\t50\n", user="ann", password="plum 7")
    assert load()["Status"] == "Fail"
    engine.sql("GRANT INSERT ON TABLE d.t TO ann")
    assert load()["Status"] == "Success"
    other = engine.connect()
    with other.cursor() as cursor:
        cursor.execute("SELECT connection_id()")
        number = cursor.fetchone()[0]
        assert [row[1] for row in engine.sql("SHOW PROCESSLIST", **user)] == ["ann"]
        refused(engine, f"KILL {number}", user, 1094)
        cursor.execute("SELECT 1")
    other.close()


def test_they_are_there_after_a_restart(engine, user):
    engine.sql("GRANT SELECT ON TABLE d.t TO ROLE readers")
    engine.sql("GRANT readers TO ann")
    before = engine.sql("SHOW GRANTS FOR ann"), engine.sql("SHOW GRANTS FOR ROLE readers"), engine.sql("SHOW ROLES")
    engine.kill("fe")
    engine.back("fe")
    assert before == (engine.sql("SHOW GRANTS FOR ann"), engine.sql("SHOW GRANTS FOR ROLE readers"), engine.sql("SHOW ROLES"))
    assert engine.sql("SELECT DISTINCT n FROM d.t WHERE k = 1", **user) == ((10,),)
