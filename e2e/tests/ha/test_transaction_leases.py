"""A transaction ends soon after it has lost its owner."""

import base64
import http.client
import signal

import pymysql
import pytest
from engine_fixture import PATIENCE
from quorum_fixture import Quorum

pytestmark = pytest.mark.long("faults")


@pytest.fixture
def cluster():
    with Quorum(be=1) as q:
        q.sql("CREATE DATABASE d")
        q.sql("CREATE TABLE d.t (k INT NOT NULL, v INT) PRIMARY KEY (k)")
        q.sql("INSERT INTO d.t VALUES (1, 0)")
        yield q


def test_a_statement_that_could_not_abort(cluster):
    leader = cluster.wait_together()
    others = set(cluster.fe_ports) - {leader}
    with cluster.connect(fe=leader) as connection:
        connection.begin()
        connection.query("UPDATE d.t SET v = 1")
        for fe in others:
            cluster.kill_fe(fe)
        with pytest.raises(pymysql.MySQLError):
            connection.commit()
        for fe in others:
            cluster.run_fe(fe)
        cluster.wait("its end", lambda: cluster.sql("SHOW TRANSACTIONS", fe=leader) == ())


def test_owners_that_the_new_leader_never_hears(cluster):
    leader = cluster.wait_together()
    survivor = (leader + 1) % 3
    load = http.client.HTTPConnection("127.0.0.1", int(cluster.nodes("be")[0]["HttpPort"]), timeout=PATIENCE)
    load.request("PUT", "/api/d/t/_stream_load", b"1\t",
                 {"Authorization": "Basic " + base64.b64encode(b"root:").decode(), "Content-Length": "4"})
    connection = cluster.connect(fe=leader)
    connection.begin()
    connection.query("UPDATE d.t SET v = 1")
    cluster.wait("both", lambda: len(cluster.sql("SHOW TRANSACTIONS", fe=survivor)) == 2)
    cluster.kill_fe(leader)
    cluster.processes.pop("be0").stop(signal.SIGKILL)
    cluster.wait("their end", lambda: cluster.sql("SHOW TRANSACTIONS", fe=survivor) == ())
    reasons = str(cluster.sql("SHOW LOAD FROM d", fe=survivor))
    assert "its FE stopped" in reasons
    assert "its worker stopped" in reasons
    load.close()
