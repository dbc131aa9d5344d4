"""The tarball and the wheel on this machine. test_platforms.py installs them on others."""

import http.server
import os
import pathlib
import re
import socket
import ssl
import struct
import subprocess
import sys
import threading

import first_job
import pytest
from conftest import PATIENCE, REPO, privileged, run

pytestmark = pytest.mark.long("packages")
PROGRAMS = os.environ.get("ROOST_BUILD", REPO / "build")


def build(kind, directory):
    return run(REPO / "tools/bundle.py", kind, "--programs", PROGRAMS, "--dist", directory, "--level=1").stdout.strip()


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    directory = tmp_path_factory.mktemp("tarball") / "any where"
    run("tar", "-xf", build("tarball", directory), "-C", directory, "--strip-components=1")
    return directory


def test_only_glibc_comes_from_the_system(top):
    system = run("gcc", "-print-multiarch").stdout.strip()
    listed = run("env", f"LD_LIBRARY_PATH=/usr/lib/{system}", "ldd", *top.glob("lib/roost*")).stdout
    outside = {name for name, path in re.findall(r"(\S+)\.so\S* => (.*)", listed) if not path.startswith(str(top))}
    assert {"libc"} <= outside <= {"libc", "libm", "libdl", "libpthread", "librt", "libresolv"}


def test_licenses_cover_direct_indirect_and_static_libraries(top):
    for source in "curl", "nettle", "jemalloc", "xxhash", "ca-certificates":
        assert "opyright" in (top / f"licenses/copyright.{source}").read_text()
        assert f"\n{source}=" in (top / "licenses/SOURCES").read_text()
    assert "librdkafka" in (top / "licenses/copyright.librdkafka").read_text()
    assert "DuckDB" in (top / "licenses/NOTICE").read_text()
    assert (top / "licenses/common-licenses/LGPL-2.1").exists()


def test_licenses_cover_the_libraries_inside_this_version_of_duckdb(top):
    script = "import ctypes, sys; f = ctypes.CDLL(sys.argv[1]).duckdb_library_version; f.restype = ctypes.c_char_p; print(f().decode())"
    version = run(sys.executable, "-c", script, next(top.glob("lib/libduckdb*"))).stdout
    text = (top / "licenses/NOTICE.duckdb").read_text("utf-8")
    assert f"libduckdb {version.rpartition('.')[0]}," in text
    assert {"icu", "re2", "libpg_query", "mbedtls", "thrift", "yyjson", "zstd"} <= set(re.findall(r"/(\w+)/LICENSE <==", text))


def test_the_authentication_plugin_for_mysql_8_is_bundled(top):
    # HandshakeV10 with LONG_PASSWORD, PROTOCOL_41, SECURE_CONNECTION and PLUGIN_AUTH.
    greeting = struct.pack("<B6sI9sHBHHB10x13s22s", 10, b"8.4.0", 1, b"a" * 8, 0x8201, 45, 2, 8, 21, b"b" * 12, b"caching_sha2_password")
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(PATIENCE)
        command = [top / "bin/roost", "sql", "--port", str(server.getsockname()[1]), "-e", "SELECT 1"]
        with subprocess.Popen(command) as client, server.accept()[0] as connection:
            connection.sendall(struct.pack("<I", len(greeting)) + greeting)
            assert b"caching_sha2_password" in connection.recv(4096)
            assert f"{top}/lib/mariadb-plugins/" in pathlib.Path(f"/proc/{client.pid}/maps").read_text()


@pytest.mark.skipif(not privileged(), reason="hiding the system's CAs requires root")
def test_the_bundled_cas_apply_only_if_the_system_has_none(top, tmp_path):
    requests = []

    class Bucket(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append(self.path)
            self.send_error(403)

        do_HEAD = do_GET

    cert, key, bundled = tmp_path / "cert", tmp_path / "key", top / "lib/ca-certificates.crt"
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1",
        "-out", cert, "-keyout", key)
    assert bundled.read_text().count("BEGIN CERTIFICATE") > 50
    bundled.write_text(bundled.read_text() + cert.read_text())
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cert, key)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Bucket) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        job = f"""roost local --nodes 0 --port 14030 data
            trap 'roost local --stop data' EXIT
            query() {{
              roost sql --port 14030 -e "SELECT * FROM FILES('path' = 's3://$1/a.parquet', 'format' = 'parquet',
                'aws.s3.endpoint' = 'https://127.0.0.1:{server.server_port}', 'aws.s3.enable_path_style_access' = 'true',
                'aws.s3.region' = 'us-east-1', 'aws.s3.access_key' = 'a', 'aws.s3.secret_key' = 'b')" 2>&1 || true
            }}
            query system
            mount -t tmpfs none /etc/ssl
            query bundled"""
        output = run("env", "-iC", tmp_path, f"PATH={top}/bin:/usr/bin:/bin", "unshare", "--mount", "sh", "-ec", job).stdout
        server.shutdown()
    assert "certificate" in output
    assert requests and all(path.startswith("/bundled") for path in requests), output


def test_the_wheel_installs_runs_and_uninstalls(tmp_path):
    venv = tmp_path / "venv"
    pip = sys.executable, "-m", "pip", "--python", venv / "bin/python"
    run(sys.executable, "-m", "venv", "--without-pip", venv)
    run(*pip, "install", "--no-index", build("wheel", tmp_path))
    first_job.check(run(REPO / "e2e/tools/alone", "env", "-iC", tmp_path, f"PATH={venv}/bin:/usr/bin", "sh", "-ec", first_job.JOB).stdout)
    assert "kubectl roost" in run(venv / "bin/kubectl-roost", "--help").stdout
    assert run(venv / "bin/roost-be", "--version").stdout.startswith("roost-be ")
    assert run(venv / "bin/python", "-m", "roost", "--version").stdout.startswith("roost ")
    run(*pip, "uninstall", "-y", "roost")
    assert not list(venv.rglob("*roost*"))
