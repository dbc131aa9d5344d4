"""Background work, open connections and loads run as their user, and leave lines in the audit log."""
import base64
import json
import os
import socket
import uuid

import pymysql
import pytest
from engine_fixture import PATIENCE
from faults_fixture import Faulty, call
from files_fixture import Store, columnar


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    with Faulty(be=1, fe_conf=f"audit_log_dir = {tmp_path_factory.mktemp('audit')}") as e:
        yield e


@pytest.fixture
def store(engine):
    s = Store(engine)
    s.sql("CREATE TABLE t (k INT, v STRING)")
    return s


def new_user(store, *grants):
    name = f"u{uuid.uuid4().hex[:8]}"
    store.sql(f"CREATE USER {name}")
    for grant in grants:
        store.sql(f"GRANT {grant} TO USER {name}")
    return name


def basic(user):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:".encode()).decode()}


def keyed(store, pattern):
    return f"FILES('path' = '{store.url}{pattern}', {store.keys})"


def audited(store, user, like):
    return store.sql(f"SELECT client, state FROM information_schema.audit_log WHERE user = '{user}' AND stmt LIKE '{like}'")


def test_a_refresh_has_the_user_and_roles_of_the_creator(store):
    store.sql("INSERT INTO t VALUES (1, 'a')")
    store.sql(f"CREATE ROLE r{store.db}")
    store.sql("CREATE VIEW me AS SELECT k, current_user() AS who, current_role() AS roles FROM t")
    user = new_user(store, "SELECT ON VIEW me", f"r{store.db}", f"CREATE MATERIALIZED VIEW ON DATABASE {store.db}",
                    f"ALL ON ALL MATERIALIZED VIEWS IN DATABASE {store.db}")
    store.sql("CREATE MATERIALIZED VIEW m REFRESH MANUAL AS SELECT * FROM me", user=user)
    store.sql("REFRESH MATERIALIZED VIEW m FORCE WITH SYNC MODE")
    assert store.sql("SELECT * FROM m") == ((1, f"'{user}'@'%'", f"r{store.db}"),)
    assert ("refresh", "OK") in audited(store, user, "REFRESH%")


def test_load_expressions_have_the_user_of_the_load(engine, store):
    user = new_user(store, "INSERT ON TABLE t")
    assert engine.stream_load(store.db, "t", "1\n", user=user, label="mine", columns="k, v = current_user()")["Status"] == "Success"
    assert store.sql("SELECT v FROM t") == ((f"'{user}'@'%'",),)
    store.sql(f"REVOKE INSERT ON TABLE t FROM USER {user}")
    assert engine.stream_load(store.db, "t", "1\tx\n", user=user, label="mine2")["Status"] == "Fail"
    assert [state for _, state in audited(store, user, "STREAM LOAD%`t`%mine%")] == ["OK", "ERR"]


def test_a_batch_replaces_only_the_files_of_the_pipe(engine, store):
    store.put({"names/a.parquet": columnar("parquet", k=[1, 2], v=["one", "two"]),
               "in/it's\\.parquet": columnar("parquet", k=[2], v=["x"])})
    store.sql(f"CREATE VIEW names AS SELECT * FROM {keyed(store, 'names/*')}")
    store.sql(f"CREATE PIPE p AS INSERT INTO t SELECT k, names.v FROM {keyed(store, 'in/*')} f JOIN names USING (k)")
    assert engine.wait("the pipe loads", lambda: store.sql("SELECT * FROM t")) == ((2, "two"),)
    store.sql("DROP PIPE p")


def test_only_the_file_privilege_lends_the_credentials_of_the_cluster(store):
    store.put({"a.parquet": columnar("parquet", k=[1])})
    user = new_user(store, "cluster_admin", "OPERATE ON SYSTEM", "SELECT, INSERT, EXPORT ON TABLE t")
    for statement in (f"SELECT * FROM {store.files('a.parquet')}", f"DESC {store.files('a.parquet')}",
                      f"INSERT INTO {store.files('out/', format='csv')} SELECT 1", f"EXPORT TABLE t TO '{store.url}out/' WITH BROKER",
                      f"LOAD LABEL l (DATA INFILE ('{store.url}a.parquet') INTO TABLE t) WITH BROKER"):
        with pytest.raises(pymysql.MySQLError, match="FILE privilege"):
            store.sql(statement, user=user)
    store.sql(f"GRANT FILE ON SYSTEM TO USER {user}")
    assert store.sql(f"SELECT * FROM {store.files('a.parquet')}", user=user) == ((1,),)


def test_rejected_rows_are_for_the_user_of_the_load_and_operators(engine, store):
    store.put({"bad.csv": b"1,a\n2,b,quince\n"})
    owner, other = new_user(store, "INSERT ON TABLE t"), new_user(store, "INSERT ON TABLE t")
    for label, ratio in ("kept", 1), ("failed", 0):
        store.sql(f"LOAD LABEL {label} (DATA INFILE ('{store.url}bad.csv') INTO TABLE t COLUMNS TERMINATED BY ',') "
                  f"WITH BROKER ({store.keys}) PROPERTIES ('max_filter_ratio' = '{ratio}')", user=owner)
    engine.wait("both end", lambda: {r["State"] for r in store.show("SHOW LOAD")} == {"FINISHED", "CANCELLED"})
    for statement in "SHOW LOAD", f"SELECT * FROM information_schema.loads WHERE db_name = '{store.db}'":
        for user in owner, "root":
            assert "_load_error_log" in str(store.sql(statement, user=user))
        shown = str(store.sql(statement, user=other))
        assert "failed" in shown
        assert "quince" not in shown
        assert "_load_error_log" not in shown
    engine.wait("both are logged", lambda: sorted(state for _, state in audited(store, owner, "LOAD INTO%")) == ["ERR", "OK"])


def test_connector_reads_and_exports_are_audited(engine, store):
    user = new_user(store, "SELECT, EXPORT ON TABLE t")
    body = json.dumps({"sql": "SELECT k FROM t WHERE k = 77"})
    assert call(engine.http_port, "POST", f"/api/{store.db}/t/_query_plan", body, basic(user))[0] == 200
    assert audited(store, user, "%k = 77") == (("127.0.0.1", "OK"),)
    store.sql(f"EXPORT TABLE t TO '{store.url}out/' WITH BROKER ({store.keys})", user=user)
    engine.wait("the export", lambda: audited(store, user, "/* EXPORT */%"))
    assert store.sql("SELECT DISTINCT user FROM information_schema.audit_log", user=user) == ((user,),)


@pytest.mark.parametrize("change", ["REVOKE OPERATE ON SYSTEM FROM USER {}", "ALTER USER {} IDENTIFIED BY 'other'", "DROP USER {}"])
def test_the_socket_of_the_web_ui_follows_its_user(engine, store, change):
    user = new_user(store, "OPERATE ON SYSTEM")
    path = "/api/roost/live?key=" + json.loads(call(engine.http_port, "GET", "/api/roost/ui", headers=basic(user))[2])["key"]
    with socket.create_connection(("127.0.0.1", engine.http_port), PATIENCE) as link:
        link.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                     f"Sec-WebSocket-Key: {base64.b64encode(os.urandom(16)).decode()}\r\n\r\n".encode())
        received = b""
        while b'"nodes"' not in received:
            received += (piece := link.recv(65536))
            assert piece
        store.sql(change.format(user))
        received = b""
        while piece := link.recv(65536):
            received += piece
            assert received.count(b'"nodes"') < 10
    assert call(engine.http_port, "GET", path)[0] == 403


def test_parameters_stay_values_in_the_trino_dialect(engine):
    with engine.connect() as link, link.cursor() as cursor:
        def ask(statement, *values):
            cursor.execute(statement, values or None)
            return cursor.fetchall()

        ask("SET sql_dialect = 'trino'")
        ask("SET sql_mode = 'STRICT_TRANS_TABLES,NO_BACKSLASH_ESCAPES'")
        assert ask("SELECT @@sql_mode") == (("STRICT_TRANS_TABLES,NO_BACKSLASH_ESCAPES",),)
        assert ask("SELECT %s, %s", "O'Brien", "c:\\") == (("O'Brien", "c:\\"),)
        assert ask(r"SELECT 'a_' LIKE 'a\_' ESCAPE '\', 'ab' LIKE 'a\_' ESCAPE '\'") == ((1, 0),)
        for statement in (r"SELECT 'a' = 'x\' OR true -- '", r"SELECT 'a' = '\' OR true -- ' AND 'a' LIKE 'a' ESCAPE '\'",
                          r"SELECT 'x\'; SELECT 2; -- '"):
            with pytest.raises(pymysql.MySQLError, match="ambiguous"):
                ask(statement)
        ask("SET sql_dialect = 'starrocks'")
        assert ask("SELECT @@sql_mode") == (("STRICT_TRANS_TABLES",),)
        assert ask("SELECT %s, %s", "O'Brien", "c:\\") == (("O'Brien", "c:\\"),)
        with pytest.raises(pymysql.MySQLError, match="ambiguous"):
            ask(r"SELECT 'a' = '\'' OR true -- '")
