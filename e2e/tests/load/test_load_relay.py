"""The FE relays Stream Loads for clients that cannot reach the workers."""

import base64
import json
import socket
import subprocess
import urllib.request

import pytest

from faults_fixture import Faulty, call

pytestmark = pytest.mark.quick
LOAD, ROOT = "/api/d/t/_stream_load", {"Authorization": "Basic cm9vdDo="}


@pytest.fixture(scope="module")
def started():
    with Faulty(s3=False, fe_conf="roost_stream_load_relay = external") as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT NOT NULL, s STRING)")
        yield e


@pytest.fixture
def engine(started):
    started.sql("TRUNCATE TABLE d.t")
    return started


def curl(engine, body, *options):
    """Does not follow redirects."""
    command = ["curl", "-sS", "-m", "200", "-u", "root:", *options, f"http://127.0.0.1:{engine.http_port}{LOAD}"]
    return json.loads(subprocess.check_output(command, input=body.encode()))


def state(engine, label):
    return json.loads(call(engine.http_port, "GET", f"/api/d/get_load_state?label={label}", headers=ROOT)[2])["state"]


def unfinished(engine, label):
    connection = socket.create_connection(("127.0.0.1", engine.http_port), timeout=200)
    connection.sendall(f"PUT {LOAD} HTTP/1.1\r\nHost: localhost\r\nAuthorization: {ROOT['Authorization']}\r\nlabel: {label}\r\n"
                       "Expect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n".encode())
    assert b"100 Continue" in connection.recv(100)
    connection.sendall(b"4\r\n1\ta\n\r\n")
    return connection


@pytest.mark.parametrize(("label", "upload"), [("chunked", ["-T-"]), ("sized", ["-XPUT", "-HExpect:", "--data-binary", "@-"])])
def test_a_large_body_arrives_once(engine, label, upload):
    body, options = "".join(f"{k},{k:0100}\n" for k in range(50000)), [*upload, f"-Hlabel:{label}", "-Hcolumn_separator:,"]
    assert curl(engine, body, *options)["LoadBytes"] == len(body)
    assert curl(engine, "1,a\n", *options)["Status"] == "Label Already Exists"
    assert engine.sql("SELECT count(*), sum(k) FROM d.t WHERE k = CAST(s AS INT)") == ((50000, sum(range(50000))),)


def test_rejected_rows_are_readable_at_the_fe(engine):
    url = curl(engine, "quince\ta\n", "-T-")["ErrorURL"]
    assert url.startswith(f"http://127.0.0.1:{engine.http_port}/")
    with urllib.request.urlopen(url, timeout=200) as log:
        assert b"column k" in log.read()


def test_a_transaction(engine):
    for method, step, body in ("POST", "begin", None), ("PUT", "load", b"7\ta\n"), ("POST", "prepare", None), ("POST", "commit", None):
        text = call(engine.http_port, method, f"/api/transaction/{step}", body, ROOT | {"db": "d", "table": "t", "label": "txn"})[2]
        assert json.loads(text)["Status"] == "OK", text
    assert engine.scalar("SELECT k FROM d.t") == 7


def test_the_worker_sees_the_address_of_the_client(engine):
    engine.sql("CREATE USER ann@'127.0.0.2'")
    engine.sql("GRANT INSERT ON d.t TO ann@'127.0.0.2'")
    assert curl(engine, "1\ta\n", "-T-", "-u", "ann:", "--interface", "127.0.0.2")["Status"] == "Success"


def test_internal_clients_the_fe_proxy_and_probes_are_redirected(engine):
    engine.sql("CREATE USER etl IDENTIFIED BY 'plum' DEFAULT ROLE db_admin")
    login = {"Authorization": "Basic " + base64.b64encode(b"etl:plum").decode()}
    for body, headers in ((None, {}), (b"1", {"Host": "c-fe-service:8030"}), (b"1", {"Host": "own.ns.svc.cluster.local"}),
                          (b"1", {"X-Real-IP": "127.0.0.1"})):
        assert call(engine.http_port, "PUT", LOAD, body, login | headers)[0] == 307


def test_a_truncated_body_is_not_committed(engine):
    unfinished(engine, "cut").close()
    engine.wait("the load has ended", lambda: state(engine, "cut") != "PREPARE")
    assert engine.scalar("SELECT count(*) FROM d.t") == 0


def test_a_lost_worker_is_reported(engine):
    with unfinished(engine, "lost") as connection:
        engine.kill("be0")
        connection.sendall(b"0\r\n\r\n")
        assert connection.recv(100).startswith(b"HTTP/1.1 502")
    engine.back("be0")
    engine.wait_alive()
