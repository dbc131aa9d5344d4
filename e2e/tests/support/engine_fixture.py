"""The engine as plain processes on private loopback ports: FE, BEs and CNs in a folder of their own.

    with Engine(be=1, cn=1) as engine:
        engine.sql("SELECT 1")

Needs build/roost-fe, build/roost-be and build/roost-duck (`make`). Everything started is ended by its pid, and the
folder is removed unless the test failed inside the `with`.
"""

import itertools
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import time

import pymysql
import pymysql.connections

REPO = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("ROOST_BUILD", REPO / "build"))
MEMORY = "/dev/shm"


# As in conftest.py: only a fault reaches it.
PATIENCE = int(os.environ.get("ROOST_PATIENCE", "600"))
PORTS = itertools.cycle(range(14000, 30000))
for _ in range(random.SystemRandom().randrange(16000)):
    next(PORTS)


def memory(size: int) -> str | None:
    """A folder in memory, or None where there is none with room (a container's has 64 MB)."""
    return MEMORY if os.access(MEMORY, os.W_OK) and shutil.disk_usage(MEMORY).free > size else None


def default_parent() -> str | None:
    """Syncs to a disk cost CPU time and prove nothing in most tests. Long tests and benchmarks always use the disk."""
    needs_disk = re.search(r"tests/(storage|ha|install)/", os.environ.get("PYTEST_CURRENT_TEST", ""))
    return memory(8 << 30) if os.environ.get("ROOST_TEST_TMPFS") == "1" and not needs_disk else None


def keeps_result_cache() -> bool:
    """Most tests and all benchmarks repeat a query to see how it runs, so only those that judge results as a user does keep the default."""
    keep = (r"clients/(?!test_(queries_page|cluster_page|streamed_results))", r"security/test_(cache_judge|policy_(judge|histories|caches|nests))",
            r"tables/test_(histories|schema_histories|snapshots|transactions)", r"lake/test_iceberg_histories", r"install/test_manual",
            r"acceleration/test_result_cache", r"sql/test_variables", r"ha/test_rolling_upgrade")
    return bool(re.search(f"tests/({'|'.join(keep)})", os.environ.get("PYTEST_CURRENT_TEST", "")))


def rejected_statements(lines: list[str]) -> list[str]:
    """The log lines of stages that failed although the query then succeeded on one node, or with its views unmerged.

    Errors in the data do not count: a stage may evaluate an expression for rows that one node filters out first.
    """
    succeeded = {m[1] for line in lines if (m := re.search(r"query=(\w+) event=(?:whole|unmerged)_succeeded", line))}
    excused = r"Out of Range|Conversion|Invalid Input|task |[\d.]+:\d+: (?!INTERNAL)"  # The last two are failures of a worker.
    rejected = re.compile(rf'query=(\w+) event=(?:whole|unmerged) reason="(?!{excused}).*')
    failed = (rejected.search(line) for line in lines if succeeded)
    return [m[0] for m in failed if m and m[1] in succeeded]


class Client(pymysql.connections.Connection):
    """Without options PyMySQL trusts every certificate, and reads all that the machine knows first: 30 ms of processor each time."""

    trusting = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trusting.check_hostname = False
    trusting.verify_mode = ssl.CERT_NONE

    def _create_ssl_ctx(self, sslp):
        return super()._create_ssl_ctx(sslp) if sslp else self.trusting


def free_ports(n):
    """n ports that nobody uses now, each given once. They lie below those that the kernel gives to whoever binds port 0 or
    connects, since minutes may pass until their process binds them, or binds them again."""
    ports = []
    while len(ports) < n:
        port = next(PORTS)
        with socket.socket() as s:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                s.bind(("127.0.0.1", port))
                s.listen()
            except OSError:
                continue
        ports.append(port)
    return ports


class Process:
    def __init__(self, name, argv, folder):
        self.name = name
        self.log = folder / f"{name}.log"
        with open(self.log, "ab") as log:
            # No session of its own: Linux gives each as much of the processors as all other tests have together.
            self.popen = subprocess.Popen([str(a) for a in argv], cwd=folder, stdin=subprocess.DEVNULL, stdout=log,
                                          stderr=log, process_group=0)

    def tail(self, lines=20):
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-lines:])

    def alive(self):
        return self.popen.poll() is None

    def stop(self, how=signal.SIGINT, timeout=20):
        """Ends it; returns its exit code (negative: the signal that killed it)."""
        timeout = max(timeout, PATIENCE)
        if self.alive():
            self.popen.send_signal(how)
        try:
            return self.popen.wait(timeout)
        except subprocess.TimeoutExpired:
            self.popen.kill()
            self.popen.wait(10)
            raise AssertionError(f"{self.name} did not end within {timeout} s of {how.name}:\n{self.tail()}") from None


class Engine:
    everywhere_rows = 250000  # less than people have, so that plans over many nodes come of small tables

    def __init__(self, be=1, cn=0, fe_conf="", worker_conf="", under=None):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roost-engine-", dir=under or default_parent()))
        self.want = {"be": be, "cn": cn}
        self.fe_conf = fe_conf
        self.worker_conf = worker_conf
        self.processes = {}
        self.addresses = {}
        self.http_port, self.rpc_port, self.query_port, self.edit_log_port = self.ports("fe", 4)

    def __enter__(self):
        try:
            self.start_fe()
            if not keeps_result_cache() and self.sql("SHOW VARIABLES LIKE 'roost_enable_result_cache'"):  # Early releases have none.
                self.sql("SET GLOBAL roost_enable_result_cache = false")
            for role, n in self.want.items():
                for i in range(n):
                    self.start_worker(role, f"{role}{i}")
            self.wait_alive()
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def end(self):
        """Ends all processes; returns what went wrong."""
        problems = []
        # Workers first: they tell the FE that they leave.
        for process in sorted(self.processes.values(), key=lambda p: p.name == "fe"):
            try:
                if process.stop() in (-signal.SIGSEGV, -signal.SIGBUS, -signal.SIGABRT):
                    print(f"{process.name} crashed:\n{process.tail(40)}")  # its log is about to be deleted
            except AssertionError as error:
                problems.append(str(error))
        for log in self.folder.glob("*.log"):
            lines = log.read_text(errors="replace").splitlines()
            problems += [f"{log.name}: {line}" for line in lines if "invariant violated" in line][:5]
            problems += [f"{log.name}: a generated statement was rejected: {line}" for line in rejected_statements(lines)][:5]
        return problems

    def __exit__(self, kind, value, trace):
        problems = self.end()
        if kind is None:
            shutil.rmtree(self.folder, ignore_errors=True)
        if problems and kind is None:
            raise AssertionError("\n".join(problems))

    def ports(self, name, n):
        """Where the process listens."""
        return free_ports(n)

    def start(self, name, *argv):
        process = Process(name, argv, self.folder)
        self.processes[name] = process
        return process

    def start_fe(self):
        conf = self.folder / "fe.conf"
        conf.write_text(
            f"http_port = {self.http_port}\nrpc_port = {self.rpc_port}\nquery_port = {self.query_port}\n"
            f"edit_log_port = {self.edit_log_port}\nmeta_dir = {self.folder}/meta\n"
            f"roost_bind_address = 127.0.0.1\nroost_fe_host = 127.0.0.1\nroost_everywhere_rows = {self.everywhere_rows}\n{self.fe_conf}\n")
        self.fe_command = [BUILD / "roost-fe", "--conf", conf]
        self.start("fe", *self.fe_command)
        self.wait("FE answers", lambda: self.sql("SELECT 1"))

    def start_worker(self, role, name):
        be_port, http_port, heartbeat_port, brpc_port = self.ports(name, 4)
        conf = self.folder / f"{name}.conf"
        conf.write_text(
            f"be_port = {be_port}\nbe_http_port = {http_port}\nheartbeat_service_port = {heartbeat_port}\n"
            f"brpc_port = {brpc_port}\nstorage_root_path = {self.folder}/{name}\nmem_limit = 512M\n"
            f"roost_bind_address = 127.0.0.1\nself_host = 127.0.0.1\n"
            f"roost_token_file = {self.folder}/meta/token\nroost_drain_timeout_s = 5\n{self.worker_conf}\n")
        self.start(name, BUILD / "roost-be", "--role", role, "--conf", conf)
        self.addresses[name] = f"127.0.0.1:{heartbeat_port}"
        self.join(role, name)

    def join(self, role, name):
        kind = "BACKEND" if role == "be" else "COMPUTE NODE"
        self.sql(f'ALTER SYSTEM ADD {kind} "{self.addresses[name]}"')

    def nodes(self, role):
        """Rows of SHOW BACKENDS or SHOW COMPUTE NODES as dictionaries."""
        return self.rows("SHOW BACKENDS" if role == "be" else "SHOW COMPUTE NODES")

    def alive(self, role):
        return sum(r["Alive"] == "true" for r in self.nodes(role))

    def wait_alive(self):
        for role, n in self.want.items():
            self.wait(f"{n} {role} alive", lambda role=role, n=n: self.alive(role) == n)

    def wait(self, what, probe, timeout=30):
        timeout = max(timeout, PATIENCE)
        end = time.monotonic() + timeout
        last = None
        while time.monotonic() < end:
            for process in self.processes.values():
                assert process.alive(), f"{process.name} ended:\n{process.tail()}"
            try:
                last = probe()
                if last:
                    return last
            except (AssertionError, OSError, pymysql.MySQLError) as error:
                last = error
            time.sleep(0.1)
        logs = "\n".join(f"== {p.name}\n{p.tail()}" for p in self.processes.values())
        raise AssertionError(f"{what}: not within {timeout} s; last: {last!r}\n{logs}")

    def connect(self, **options):
        settings = {"host": "127.0.0.1", "port": self.query_port, "user": "root", "connect_timeout": 60,
                    "read_timeout": PATIENCE, "autocommit": True}
        return Client(**{**settings, **options})

    def sql(self, statement, **options):
        """The rows of one statement on a connection of its own."""
        connection = self.connect(**options)
        try:
            with connection.cursor() as cursor:
                cursor.execute(statement)
                return cursor.fetchall()
        finally:
            connection.close()

    def rows(self, statement):
        return list(self.sql(statement, cursorclass=pymysql.cursors.DictCursor))
