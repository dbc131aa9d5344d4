"""Who gets in: hosts, certificates, rules for passwords, sources that guess, and connections that stay."""
import base64
import http.client
import pathlib
import resource
import time
import urllib.parse

import pymysql
import pytest

from faults_fixture import Faulty, rounds
from query_tls import certificate, run
from access_denied import refused

GOOD = "Plum 7 pear"


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    tls = certificate(tmp_path_factory.mktemp("tls"))
    conf = (f"ssl_keystore_location = {tls}\nroost_client_ca_file = {tls}/ca.crt\nqe_max_connection = 11000\n"
            "enable_validate_password = true\nenable_password_reuse = false")
    with Faulty(be=1, s3=False, fe_conf=conf) as e:
        e.tls = tls
        for statement in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT)", f"CREATE USER bo, cy IDENTIFIED BY '{GOOD}'"):
            e.sql(statement)
        yield e


def over_http(port, who, method="GET", path="/api/roost/ui", body=None, **headers):
    connection = http.client.HTTPConnection("127.0.0.1", port, source_address=(who["bind_address"], 0))
    headers["Authorization"] = "Basic " + base64.b64encode(f"{who['user']}:{who['password']}".encode()).decode()
    connection.request(method, path, body, headers)
    return connection.getresponse()


def login(user, address, password=GOOD):
    return {"user": user, "password": password, "bind_address": address}


def test_a_user_of_certain_hosts(engine):
    engine.sql(f"CREATE USER ann@'127.1.%', ann@'127.1.0._' IDENTIFIED BY '{GOOD}'")
    engine.sql("GRANT INSERT ON d.t TO ann@'127.1.0._'")
    near, wide, far = (login("ann", address) for address in ("127.1.0.5", "127.1.0.55", "127.2.0.5"))
    assert engine.sql("SELECT current_user(), user()", **wide) == (("'ann'@'127.1.%'", "'ann'@'127.1.0.55'"),)
    assert engine.scalar("SHOW GRANTS", **near) == "'ann'@'127.1.0._'"
    refused(engine, "INSERT INTO d.t VALUES (1)", wide)
    for who in (far, far | {"user": "ann'@'127.1.%"}):
        refused(engine, "SELECT 1", who, 1045)
    assert over_http(engine.http_port, far, **{"X-Roost-Peer": "127.1.0.5"}).status == 401
    load = "PUT", "/api/d/t/_stream_load", b"1\n"
    worker = urllib.parse.urlsplit(over_http(engine.http_port, near, *load).headers["Location"]).port
    assert [b"Success" in over_http(worker, who, *load).read() for who in (near, wide, far)] == [True, False, False]
    refused(engine, "CREATE USER ann@'pc.example'", {}, 1235)
    refused(engine, "CREATE USER root@'127.%'", {}, 1396)


def test_a_certificate_is_the_login(engine, tmp_path):
    def shown(name, signed=True):
        by = ["-CA", engine.tls / "tls.crt", "-CAkey", engine.tls / "tls.key"] if signed else []
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", *by,
            "-keyout", tmp_path / "key", "-out", tmp_path / "crt")
        return {"ssl": {"ca": str(engine.tls / "ca.crt"), "cert": str(tmp_path / "crt"), "key": str(tmp_path / "key")}}
    engine.sql("CREATE USER dee IDENTIFIED WITH authentication_certificate")
    assert engine.scalar("SELECT current_user()", user="dee", **shown("dee")) == "'dee'@'%'"
    refused(engine, "SELECT 1", {"user": "dee", **shown("dee", signed=False)}, 1045)
    for who in ({"user": "dee", **shown("bo")}, {"user": "bo", **shown("bo")}, {"user": "dee"}, {"user": "dee", "password": "certificate"}):
        refused(engine, "SELECT 1", who, 1045)
    assert engine.sql("SELECT 1", user="bo", password=GOOD, **shown("bo", signed=False))


@pytest.mark.parametrize(("statement", "words"), [
    ("CREATE USER weak", "short"), ("ALTER USER bo IDENTIFIED BY 'plum and pear'", "digit"),
    (f"SET PASSWORD FOR bo = PASSWORD('{GOOD}')", "same")])
def test_rules_for_passwords(engine, statement, words):
    assert words in refused(engine, statement, {}, 1819)


def test_wrong_passwords_slow_that_source_alone(engine):
    guess, colleague = login("bo", "127.3.0.1", "guess"), login("cy", "127.3.0.1")
    engine.sql("SELECT 1", **colleague)
    assert [over_http(engine.http_port, guess).status for _ in range(5)] == [401] * 5
    began = time.monotonic()
    for _ in range(3):
        refused(engine, "SELECT 1", guess, 1045)
    assert time.monotonic() - began > 0.99
    engine.wait("no turn", lambda: over_http(engine.http_port, guess).status == 429)
    assert {over_http(engine.http_port, who).status for who in (colleague, login("bo", "127.3.0.2")) * 5} == {200}
    assert engine.sql("SELECT 1", **login("bo", "127.3.0.1"))


class HangingUp(pymysql.connections.Connection):
    """Like MySQL 9's library, it has only caching_sha2_password. It leaves when the server asks for the password itself."""

    def _get_server_information(self):
        super()._get_server_information()
        self._auth_plugin_name = "caching_sha2_password"
        self._connect_attrs = {"_client_name": "libmysql", "_client_version": "9.1.0"}

    def _read_packet(self, *args):
        packet = super()._read_packet(*args)
        if packet.get_all_data() == b"\1\4":
            raise InterruptedError
        return packet


def test_hanging_up_uses_no_turn(engine):
    for _ in range(5):
        refused(engine, "SELECT 1", login("bo", "127.3.0.3", "guess"), 1045)
    for i in range(20):
        with pytest.raises(pymysql.MySQLError, match="Can't connect"):
            HangingUp(host="127.0.0.1", port=engine.query_port, ssl_disabled=True, **login(f"user{i}", "127.3.0.3"))
    assert over_http(engine.http_port, login("cy", "127.3.0.3")).status == 200


def test_the_session_of_a_dropped_user_ends(engine):
    make = f"CREATE USER eve IDENTIFIED BY '{GOOD}'"
    engine.sql(make)
    with engine.connect(user="eve", password=GOOD) as before:
        engine.sql("DROP USER eve")
        engine.sql(make + " DEFAULT ROLE db_admin")
        with pytest.raises(pymysql.MySQLError, match="was dropped"):
            before.query("SELECT * FROM d.t")


def test_idle_connections_have_no_thread(engine):
    def status(name):
        return int(pathlib.Path(f"/proc/{engine.processes['fe'].popen.pid}/status").read_text().split(name + ":")[1].split()[0])
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    threads, kb, n = status("Threads"), status("RssAnon"), rounds(500, 10000)
    idle = [engine.connect(ssl_disabled=i > 0, init_command=f"SET @n = {i}") for i in range(n)]
    brief = engine.connect(init_command="SET wait_timeout = 2")
    engine.wait("no more threads", lambda: status("Threads") < threads + 10)
    print(f"{n} idle connections: {(status('RssAnon') - kb) / n:.1f} KB each")
    engine.sql(f"KILL {idle[-1].thread_id()}")
    engine.wait("both are gone", lambda: not {brief.thread_id(), idle[-1].thread_id()} & {r[0] for r in engine.sql("SHOW PROCESSLIST")})
    for i, connection in enumerate(idle[:100]):
        with connection.cursor() as cursor:
            cursor.execute("SELECT @n")
            assert cursor.fetchall() == ((i,),)
    assert engine.kill("fe", 15) == 0
    engine.back("fe")
