"""TLS on every port: switched on in a running cluster, verified, and rotated."""

import http.client
import json
import shutil
import signal
import socket
import ssl
import subprocess

import pymysql
import pytest

from cli_fixture import roost
from engine_fixture import free_ports
from faults_fixture import Faulty
from query_tls import certificate, run

JOIN = "SELECT count(*) FROM d.t a JOIN [shuffle] d.t b ON a.k = b.k + 1 WHERE rand() < 2"


def restart(e, name, line):
    e.kill(name, signal.SIGINT)
    if name == "fe":
        e.fe_conf += f"\n{line}"
    else:
        with open(e.folder / f"{name}.conf", "a") as conf:
            conf.write(f"{line}\n")
    e.back(name)


def subject(port, folder):
    context = ssl.create_default_context(cafile=folder / "ca.crt")
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port)), server_hostname="127.0.0.1") as connection:
        return connection.getpeercert()["subject"][0][0][1]


def remote_status(port, path):
    connection = http.client.HTTPConnection("127.0.0.1", port, source_address=("127.0.0.2", 0))
    try:
        connection.request("GET", path)
        return connection.getresponse().status
    finally:
        connection.close()


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    """Goes from clear text to required TLS one node at a time, and has to work after each restart."""
    folder = certificate(tmp_path_factory.mktemp("tls"))
    conf = f"roost_tls_dir = {folder}\nroost_tls_server_name = 127.0.0.1\nroost_tls_mode = off"
    with Faulty(be=2, s3=False, fe_conf=conf, worker_conf=conf) as e:
        e.tls, rows = folder, 0
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT) DISTRIBUTED BY HASH(k) BUCKETS 2 PROPERTIES ('replication_num' = '2')")
        for mode in "allowed", "preferred", "required":
            for name in "be0", "fe", "be1":
                restart(e, name, f"roost_tls_mode = {mode}")
                e.wait_alive()
                assert e.stream_load("d", "t", str(rows))["Status"] == "Success"
                assert e.scalar(JOIN) == rows
                rows += 1
        yield e


def test_the_command_line_and_the_import(engine, tmp_path):
    ca = engine.tls / "ca.crt"
    roost(engine, "load", "--ssl-ca", ca, "-", "d.imported", stdin=b"k\n1\n")
    url = f"https://127.0.0.1:{engine.http_port}/api/roost/import?db=d&table=imported"
    subprocess.run(["curl", "-sS", "--fail-with-body", "--cacert", ca, "-u", "root:", "-T", "-", url], input=b"k\n2\n", check=True)
    assert roost(engine, "sql", "--ssl-ca", ca, "--format", "csv", "-e", "SELECT sum(k) s FROM d.imported") == "s\n3\n"
    assert "TLS" in roost(engine, "sql", "--ssl-ca", certificate(tmp_path) / "ca.crt", status=3)


def test_clear_text_is_rejected(engine):
    be = engine.conf("be0")
    for port in engine.http_port, int(be["be_http_port"]):
        assert [remote_status(port, path) for path in ("/api/health", "/metrics", "/api/d/t/_stream_load")] == [200, 200, 403]
    for port in engine.rpc_port, int(be["brpc_port"]), int(be["heartbeat_service_port"]):
        with pytest.raises((OSError, http.client.HTTPException)):
            remote_status(port, "/api/health")
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", int(be["be_port"])))
    with pytest.raises(pymysql.MySQLError, match="5205"):
        engine.connect(bind_address="127.0.0.2", ssl_disabled=True)
    # The entrypoints rely on the client's default.
    assert b"Cipher in use" in subprocess.check_output(["mysql", "-h127.0.0.1", f"-P{engine.query_port}", "-uroot", "-e", "status"])


def test_a_stream_load_stays_encrypted(engine):
    answer = subprocess.check_output(
        ["curl", "-sS", "--proto", "=https", "--cacert", engine.tls / "ca.crt", "--location-trusted", "-u", "root:", "-XPUT",
         "-H", "Expect: 100-continue", "--data-binary", "@-", f"https://127.0.0.1:{engine.http_port}/api/d/t/_stream_load"],
        input=b"-1000000\n" * 500000)
    assert json.loads(answer)["NumberLoadedRows"] == 500000


def test_rotation_needs_no_restart_and_strangers_are_rejected(engine, tmp_path):
    restart(engine, "be1", f"roost_tls_dir = {certificate(tmp_path / 'new', 'second')}")
    engine.wait("the FE names the cause", lambda: "certificate" in engine.nodes("be")[1]["ErrMsg"])
    shutil.copytree(tmp_path / "new", engine.tls, dirs_exist_ok=True)
    be = engine.conf("be0")
    for port in engine.http_port, engine.rpc_port, be["be_http_port"], be["brpc_port"], be["heartbeat_service_port"]:
        assert subject(int(port), engine.tls) == "second"
    engine.wait_alive()
    assert engine.scalar(JOIN) == 8


def test_https_port_with_a_keystore(tmp_path):
    folder, (port,) = certificate(tmp_path), free_ports(1)
    run("openssl", "pkcs12", "-export", "-inkey", folder / "tls.key", "-in", folder / "tls.crt", "-passout", "pass:x", "-out", folder / "p")
    conf = f"ssl_keystore_location = {folder}/p\nssl_keystore_password = x\nenable_https = true\nhttps_port = {port}"
    with Faulty(be=0, s3=False, fe_conf=conf):
        assert subject(port, folder) == "first"
