"""An account without a password admits only the FE's own system user, on loopback."""
import contextlib
import json
import os
import socket
import subprocess

import pymysql
import pytest
from conftest import need_privileges
from quorum_fixture import Quorum

STRANGER = 65534
QUERY = ["-HContent-Type:application/json", "-d", json.dumps({"query": "SELECT 'secret'"})]
SQL, LOAD = "/api/v1/catalogs/default_catalog/sql", "/api/d/t/_stream_load"


class Cluster(Quorum):
    environment = ()

    def start(self, name, *argv):
        return super().start(name, "env", *self.environment, *argv)


@pytest.fixture(scope="module")
def engine():
    need_privileges()
    with Cluster(fes=2, be=1, fe_conf="roost_stream_load_relay = always") as e:
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT)", "CREATE USER ann IDENTIFIED BY 'plum' DEFAULT ROLE db_admin"):
            e.sql(statement)
        yield e


def curl(uid, port, path, *options, login="root:"):
    command = ["curl", "-qsS", "-m", "200", "--noproxy", "*", *(["-u", login] if login else []), *options, f"http://127.0.0.1:{port}{path}"]
    return subprocess.check_output(command, input="1\n", text=True, user=uid, cwd="/")


def select(uid, port, user="root", password=""):
    """A socket belongs to the user who created it."""
    os.seteuid(uid)
    try:
        link = socket.socket()
    finally:
        os.seteuid(0)
    link.connect(("127.0.0.1", port))
    connection = pymysql.connect(user=user, password=password, defer_connect=True, ssl_disabled=True)
    connection.connect(link)
    with contextlib.closing(connection), connection.cursor() as cursor:
        return cursor.execute("SELECT 1")


@pytest.mark.parametrize("fe", [0, 1], ids=["leader", "follower"])
def test_another_user_of_the_machine_needs_a_password(engine, fe):
    http, _, query, _ = engine.fe_ports[fe]
    assert select(0, query) == select(STRANGER, query, "ann", "plum") == 1
    with pytest.raises(pymysql.MySQLError, match=r"1045.*own system user"):
        select(STRANGER, query)
    for path, options, wanted in (SQL, QUERY, "secret"), (LOAD, ["-T-"], "Success"), ("/api/roost/ui", [], "queue"):
        assert wanted in curl(0, http, path, *options)
        assert wanted in curl(STRANGER, http, path, *options, login="ann:plum")
        assert "own system user" in curl(STRANGER, http, path, *options)
        assert "own system user" in curl(0, http, path, *options, "-HHost:rebound.example")
    assert "queue" in curl(0, http, "/api/roost/ui", login=None)
    assert "Access denied" in curl(STRANGER, http, "/api/roost/ui", login=None)


def test_a_worker_applies_the_rule_too(engine):
    port = engine.nodes("be")[0]["HttpPort"]
    assert "Success" in curl(0, port, LOAD, "-T-")
    assert "own system user" in curl(STRANGER, port, LOAD, "-T-")
    transaction = ["-XPOST", "-Hdb:d", "-Htable:t", "-Hlabel:owned"]
    assert '"OK"' in curl(0, port, "/api/transaction/begin", *transaction)
    assert '"OK"' not in curl(STRANGER, port, "/api/transaction/commit", *transaction)
    assert '"OK"' in curl(0, port, "/api/transaction/rollback", *transaction)


@pytest.mark.parametrize("fe", [0, 1], ids=["leader", "follower"])
def test_a_jdbc_catalog_is_not_the_owner(engine, fe):
    query = engine.fe_ports[fe][2]
    engine.sql(f"CREATE EXTERNAL CATALOG jdbc{fe} PROPERTIES ('type' = 'jdbc', 'jdbc_uri' = 'jdbc:mysql://127.0.0.1:{query}', "
               "'user' = 'root', 'password' = '')")
    with pytest.raises(pymysql.MySQLError, match="own system user"):
        engine.sql(f"SELECT * FROM jdbc{fe}.d.t")
    engine.sql(f"ALTER CATALOG jdbc{fe} SET ('user' = 'ann', 'password' = 'plum')")
    assert engine.sql(f"SELECT count(*) FROM jdbc{fe}.d.t") == engine.sql("SELECT count(*) FROM d.t")


def test_a_rest_catalog_is_not_the_owner(engine):
    http = engine.fe_ports[0][0]
    engine.sql("CREATE EXTERNAL CATALOG rest PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'rest', "
               f"'uri' = 'http://127.0.0.1:{http}/api/roost/ui?', 'header.Authorization' = 'Basic cm9vdDo=')")
    with pytest.raises(pymysql.MySQLError, match=r"401|own system user"):
        engine.sql("SHOW DATABASES FROM rest")


def test_in_a_pod_only_root_is_exempt():
    need_privileges()
    pod = Cluster(fes=1, be=0)
    pod.environment = ("ROOST_OPEN_ROOT=true",)
    with pod:
        pod.sql("CREATE USER bob")
        assert select(STRANGER, pod.fe_ports[0][2]) == 1
        with pytest.raises(pymysql.MySQLError, match="own system user"):
            select(STRANGER, pod.fe_ports[0][2], "bob")
