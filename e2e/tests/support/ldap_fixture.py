"""Debian's slapd on loopback, with StartTLS and LDAPS."""
import pathlib
import signal
import subprocess
import time
from typing import Self

from engine_fixture import PATIENCE, REPO, free_ports
from freezing import freeze
from query_tls import certificate

BASE, ADMIN, SECRET = "dc=example", "cn=admin,dc=example", "quince-41"
USERS = "authentication_ldap_simple_"


def properties(values: dict[str, object]) -> str:
    return "(" + ", ".join(f"'{name}' = '{value}'" for name, value in values.items()) + ")"


def dn(name: str) -> str:
    return f"uid={name},{BASE}"


class Directory:
    """Like Active Directory, it accepts an empty password as an anonymous bind."""

    def __init__(self, folder: pathlib.Path, settings: str = "") -> None:
        roots = subprocess.check_output([REPO / "e2e/tools/unpacked", "slapd", "ldap-utils", "libwrap0", "libltdl7"], text=True).split()
        self.server, self.tools = roots[:2]
        self.env = {"LD_LIBRARY_PATH": ":".join(str(path) for root in roots for path in pathlib.Path(root).glob("usr/lib/*-linux-gnu"))}
        self.folder, (self.port, self.tls_port) = certificate(folder), free_ports(2)
        schemas = "".join(f"include {self.server}/etc/ldap/schema/{name}.schema\n" for name in ("core", "cosine", "nis"))
        (folder / "slapd.conf").write_text(
            f"{schemas}attributetype (1.2.840.113556.1.4.8 NAME 'userAccountControl' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27)\n"
            "attributetype (1.2.840.113556.1.4.159 NAME 'accountExpires' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27)\n"
            f"moduleload {self.server}/usr/lib/ldap/back_mdb.so\nallow bind_anon_dn\n{settings}"
            f"TLSCertificateFile {folder}/tls.crt\nTLSCertificateKeyFile {folder}/tls.key\n"
            f"database mdb\ndbnosync\nsuffix {BASE}\nrootdn {ADMIN}\nrootpw {SECRET}\ndirectory {folder}\n")

    def start(self) -> None:
        urls = f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.tls_port} ldaps://127.0.0.2:{self.tls_port}"
        with (self.folder / "log").open("w") as log:
            self.process = subprocess.Popen([f"{self.server}/usr/sbin/slapd", "-d", "stats", "-f", self.folder / "slapd.conf", "-h", urls],
                                            env=self.env, stderr=log)
        end = time.monotonic() + PATIENCE
        while self.run("ldapwhoami").returncode:
            assert self.process.poll() is None, self.log()
            assert time.monotonic() < end, self.log()
            time.sleep(0.05)

    def stop(self) -> None:
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def freeze(self) -> None:
        freeze(self.process.pid)

    def __enter__(self) -> Self:
        self.start()
        self.change(f"dn: {BASE}\nobjectClass: domain\ndc: example")
        for group in "finance", "staff":
            self.change(f"dn: cn={group},{BASE}\nobjectClass: groupOfNames\nobjectClass: extensibleObject\nmember: {ADMIN}")
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def log(self) -> str:
        return (self.folder / "log").read_text()

    def run(self, tool: str, text: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([f"{self.tools}/usr/bin/{tool}", "-x", "-H", f"ldap://127.0.0.1:{self.port}", "-D", ADMIN, "-w", SECRET],
                              input=text, text=True, capture_output=True, check=False)

    def change(self, ldif: str) -> None:
        done = self.run("ldapadd", ldif + "\n")
        assert done.returncode == 0, done.stderr

    def hire(self, name: str, *groups: str) -> dict[str, str]:
        """Returns the options of a login."""
        self.change(f"dn: {dn(name)}\nobjectClass: account\nobjectClass: extensibleObject\nuserPassword: plum of {name}")
        for group in groups:
            self.member("add", name, group)
        return {"user": name, "password": f"plum of {name}"}

    def member(self, verb: str, name: str, group: str) -> None:
        self.change(f"dn: cn={group},{BASE}\nchangetype: modify\n{verb}: member\nmember: {dn(name)}\n-\n"
                    f"{verb}: memberUid\nmemberUid: {name}")

    def remove(self, name: str) -> None:
        self.change(f"dn: {dn(name)}\nchangetype: delete")

    def access(self, prefix: str) -> dict[str, object]:
        return {prefix + "bind_base_dn": BASE, prefix + "bind_root_dn": ADMIN, prefix + "bind_root_pwd": SECRET,
                prefix + "ssl_conn_trust_store_path": self.folder / "ca.crt"}

    def integration(self) -> dict[str, object]:
        return {"type": USERS[:-1], USERS + "server_host": "127.0.0.1", USERS + "server_port": self.tls_port, **self.access(USERS)}

    def provider(self) -> dict[str, object]:
        return {"type": "ldap", "ldap_conn_url": f"ldap://127.0.0.1:{self.port}", "ldap_group_filter": "(objectClass=groupOfNames)",
                "ldap_cache_refresh_interval": 1, **self.access("ldap_")}
