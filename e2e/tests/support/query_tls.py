"""Certificates for the query port."""

import shutil
import subprocess


def run(*argv):
    subprocess.run(argv, check=True, capture_output=True)


def certificate(folder, name="first"):
    """ca.crt, and what it signed for 127.0.0.1: tls.crt and tls.key."""
    folder.mkdir(exist_ok=True)
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "30", "-subj", f"/CN={name}", "-addext",
        "subjectAltName=IP:127.0.0.1", "-keyout", folder / "tls.key", "-out", folder / "tls.crt")
    shutil.copy(folder / "tls.crt", folder / "ca.crt")
    return folder
