"""TLS on the FE's query_port: certificates as people have them, renewed while clients are connected."""

import os
import re
import shutil
import ssl
import subprocess

import pymysql
import pytest
from faults_fixture import Faulty, call
from query_tls import certificate, run

PASSWORD = "plum 7"


def pkcs12(folder):
    run("openssl", "pkcs12", "-export", "-inkey", folder / "tls.key", "-in", folder / "tls.crt", "-passout", "pass:pear", "-out",
        folder / "store.p12")
    return f"ssl_keystore_location = {folder}/store.p12\nssl_keystore_password = pear"


def pem(folder):
    (folder / "both.pem").write_text((folder / "tls.crt").read_text() + (folder / "tls.key").read_text())
    return f"ssl_keystore_location = {folder}/both.pem"


@pytest.mark.long("variants", cases="(?!pem)")
@pytest.mark.parametrize("kind", [pkcs12, pem, lambda folder: f"ssl_keystore_location = {folder}"], ids=["pkcs12", "pem", "secret"])
def test_clients_connect(tmp_path, kind):
    folder = certificate(tmp_path / "tls")
    with Faulty(be=1, cn=0, s3=False, fe_conf=kind(folder)) as e:
        trust = {"ssl": {"ca": str(folder / "ca.crt"), "check_hostname": True}}
        with e.connect(**trust) as c, c.cursor() as cursor:
            assert c._sock.version() in ("TLSv1.2", "TLSv1.3")
            cursor.execute("SELECT repeat('x', 3000000)")
            assert len(cursor.fetchone()[0]) == 3000000
        e.sql(f"SET PASSWORD = PASSWORD('{PASSWORD}')")
        assert e.sql("SELECT 1", password=PASSWORD, **trust) == ((1,),)
        with pytest.raises(pymysql.MySQLError):
            e.sql("SELECT 1", password="plum 8", **trust)
        assert e.sql("SELECT 1", password=PASSWORD) == ((1,),)  # without TLS as before
        with pytest.raises((pymysql.MySQLError, ssl.SSLError)):
            e.sql("SELECT 1", password=PASSWORD, ssl={"ca": str(certificate(tmp_path / "other") / "ca.crt"), "check_hostname": True})
        # The C library's client.
        told = subprocess.run(["mysql", "--no-defaults", "-h", "127.0.0.1", "-P", str(e.query_port), "-uroot", f"-p{PASSWORD}", "--ssl",
                               f"--ssl-ca={folder}/ca.crt", "--ssl-verify-server-cert", "-N", "-e", "SELECT 7"],
                              capture_output=True, text=True, check=False)
        assert told.stdout == "7\n", told.stderr


def test_a_renewed_certificate_counts_at_once(tmp_path):
    folder = certificate(tmp_path / "tls")
    with Faulty(be=1, cn=0, s3=False, fe_conf=f"ssl_keystore_location = {folder}") as e:
        old = shutil.copy(folder / "ca.crt", tmp_path / "old.crt")
        with e.connect(ssl={"ca": old, "check_hostname": True}) as connected, connected.cursor() as cursor:
            certificate(folder, "second")
            assert e.sql("SELECT 1", ssl={"ca": str(folder / "ca.crt"), "check_hostname": True}) == ((1,),)
            cursor.execute("SELECT 2")
            assert cursor.fetchall() == ((2,),)
        end = subprocess.check_output(["openssl", "x509", "-noout", "-enddate", "-in", folder / "tls.crt"], text=True)
        metric = re.search(r"^roost_fe_certificate_expiry_timestamp_seconds (\S+)", call(e.http_port, "GET", "/metrics")[2], re.M)
        assert float(metric[1]) == ssl.cert_time_to_seconds(end.strip().removeprefix("notAfter="))
        # One that cannot be read changes nothing.
        (folder / "tls.crt").write_text("nothing")
        shutil.copy(folder / "ca.crt", tmp_path / "good.crt")
        assert e.sql("SELECT 1", ssl={"ca": str(tmp_path / "good.crt"), "check_hostname": True}) == ((1,),)


@pytest.mark.long("variants")
@pytest.mark.parametrize("text,words", [
    ("ssl_keystore_location = /none/such", "/none/such"),
    ("ssl_keystore_location = {folder}/store.p12\nssl_keystore_password = plum", "cannot be opened with ssl_keystore_password"),
    ("ssl_keystore_location = {folder}/jks", "keytool -importkeystore"),
    ("ssl_keystore_location = {folder}/empty", "neither PKCS#12 nor PEM"),
])
def test_what_cannot_serve_is_named(tmp_path, text, words):
    folder = certificate(tmp_path / "tls")
    pkcs12(folder)
    (folder / "jks").write_bytes(b"\xfe\xed\xfe\xed" + bytes(100))
    (folder / "empty").touch()
    conf = tmp_path / "fe.conf"
    conf.write_text(f"meta_dir = {tmp_path}/meta\nroost_bind_address = 127.0.0.1\nhttp_port = 0\nrpc_port = 0\nquery_port = 0\n"
                    + text.format(folder=folder) + "\n")
    told = subprocess.run([os.path.join(os.environ.get("ROOST_BUILD", "build"), "roost-fe"), "--conf", conf], capture_output=True,
                          text=True, timeout=60, check=False)
    assert told.returncode != 0
    assert words in told.stderr + told.stdout
