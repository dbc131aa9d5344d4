"""`roost local DIR`: the engine on one machine, as somebody who has just installed it uses it."""

import os
import random
import re
import signal
import subprocess
import time

import pymysql
import pytest
from conftest import PATIENCE, REPO

ROOST = REPO / "build/roost"


def roost(*args, cwd=None, **env):
    return subprocess.run([ROOST, *map(str, args)], cwd=cwd, env=os.environ | env, text=True, capture_output=True, timeout=PATIENCE)


class Local:
    def __init__(self, folder):
        self.folder = folder
        self.port = None

    def start(self, *args, **env):
        """On ports that are free: others' tests may run beside this one."""
        for _ in range(50):
            port = self.port or random.SystemRandom().randrange(12000, 20000)
            done = roost("local", *args, "--port", port, self.folder, **env)
            if "in use" not in done.stderr:
                break
        assert done.returncode == 0, done.stderr
        self.port = port
        return done.stdout

    def stop(self):
        done = roost("local", "--stop", self.folder)
        assert done.returncode == 0, done.stderr
        return int(done.stdout.split()[0])

    def sql(self, statement, **options):
        with pymysql.connect(host="127.0.0.1", port=self.port, user="root", autocommit=True, **options) as c, c.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall()

    def pids(self):
        return {p.stem: int(p.read_text().split()[0]) for p in (self.folder / "run").glob("*.pid")}

    def load(self, table, text):
        """As the README says it: with curl."""
        done = subprocess.run(["curl", "-sS", "--location-trusted", "-u", "root:", "-T", "-", "-H", "column_separator:,",
                               f"http://127.0.0.1:{self.port - 1000}/api/{table}/_stream_load"], input=text, text=True,
                              capture_output=True, timeout=PATIENCE)
        assert '"Status":"Success"' in done.stdout.replace(": ", ":"), done.stdout + done.stderr


@pytest.fixture
def local(tmp_path):
    engine = Local(tmp_path / "my 'first' db")
    yield engine
    if engine.folder.exists():
        engine.stop()


def test_the_main_job_and_a_restart(local):
    told = local.start()
    assert re.match(r"ready after \d+\.\d s: frontend, backend, 1 compute node; 3 processes started\n", told), told
    assert f"mysql -h 127.0.0.1 -P {local.port} -u root" in told
    local.sql("CREATE DATABASE d")
    for name, where in (("here", ""), ("lake", "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")):
        local.sql(f"CREATE TABLE d.{name} (k INT, v STRING) DISTRIBUTED BY HASH(k) {where}")
        local.load(f"d/{name}", "1,a\n2,b\n3,\n")
    both = "SELECT sum(a.k), max(b.v) FROM d.here a JOIN d.lake b ON a.k = b.k"
    assert local.sql(both) == ((6, "b"),)
    assert [p for p in (local.folder / "buckets/roost").rglob("*") if p.is_file()]
    # What runs stays; somebody pulls the plug; the folder is moved.
    before = local.pids()
    assert "0 processes started" in local.start()
    assert local.pids() == before
    for pid in before.values():
        os.kill(pid, signal.SIGKILL)
    local.folder = local.folder.rename(local.folder.with_name("moved"))
    assert "3 processes started" in local.start()
    assert local.sql(both) == ((6, "b"),)
    assert local.stop() == 3
    assert local.stop() == 0


def test_a_crashed_process_is_restarted(local):
    local.start("--nodes", 0)
    before = local.pids()
    os.kill(before["be"], signal.SIGKILL)
    end = time.monotonic() + PATIENCE
    while local.pids() == before and time.monotonic() < end:
        time.sleep(0.1)
    assert "0 processes started" in local.start()
    assert local.pids()["fe"] == before["fe"]
    assert local.stop() == 2


def test_compute_nodes_come_and_go(local):
    for n, started in ((0, 2), (2, 2), (1, 0)):
        assert f"{n} compute node{'' if n == 1 else 's'}; {started} processes started" in local.start("--nodes", n)
        assert len(local.sql("SHOW COMPUTE NODES")) == n
    assert sorted(local.pids()) == ["be", "cn0", "fe"]
    assert not (local.folder / "cn1").exists()
    local.stop()
    assert "1 compute node;" in local.start()


def test_engines_100_ports_apart_run_side_by_side(local, tmp_path):
    other = Local(tmp_path / "other")
    local.start("--nodes", 2)
    other.port = local.port + 100
    try:
        other.start("--nodes", 1)
        done = roost("local", "--nodes", 2, other.folder)
        assert done.returncode == 0, done.stderr
        ports = [sorted(int(row[2]) - e.port for row in e.sql("SHOW COMPUTE NODES")) for e in (local, other)]
        assert [second - first for first, second in ports] == [100, 100], "a CN that is added without --port follows the first"
    finally:
        other.stop()


def test_a_password(local):
    local.start("--nodes", 0)
    local.sql("SET PASSWORD = PASSWORD('it''s')")
    done = roost("local", local.folder)
    assert done.returncode == 1 and "MYSQL_PWD" in done.stderr
    assert len(local.pids()) == 2, "what ran goes on"
    assert "0 processes started" in local.start(MYSQL_PWD="it's")


def test_what_cannot_start_says_why(local, tmp_path):
    local.start("--nodes", 0)
    other = tmp_path / "other"
    done = roost("local", "--port", local.port, other)
    assert done.returncode == 1 and f"port {local.port} (query_port in fe.conf): Address already in use" in done.stderr
    assert not list((other / "run").glob("*.pid"))
    done = roost("local", "--port", local.port + 1, local.folder)
    assert done.returncode == 1 and f"was created with port {local.port}" in done.stderr
    local.stop()
    conf = local.folder / "be.conf"
    conf.write_text(conf.read_text() + "mem_limit = 1M\n")
    began = time.monotonic()
    done = roost("local", local.folder)
    assert done.returncode == 1 and "be ended: " in done.stderr and "mem_limit" in done.stderr, done.stderr
    assert time.monotonic() - began < 30, "a process that ended is not waited for"
    assert local.stop() == 0, "nothing is left of a start that failed"


@pytest.mark.parametrize("args, words", [
    (["local"], "usage: roost local"),
    (["locla", "x"], "usage: roost local"),
    (["local", "--nodes", "10", "x"], "--nodes 10: a number from 0 to 9 is wanted"),
    (["local", "--port", "80", "x"], "--port 80: a number from 2000 to 54000 is wanted"),
    (["local", "a,b"], "a,b: storage_root_path does not allow a comma"),
    (["local", "--stop", "x"], "x: No such file or directory"),
    (["local", "--stop", "."], "holds no engine"),
    (["local", "file/x"], "file"),
])
def test_wrong_calls(tmp_path, args, words):
    (tmp_path / "file").write_text("")
    done = roost(*args, cwd=tmp_path)
    assert done.returncode in (1, 2) and words in done.stderr, done
    assert [p.name for p in tmp_path.iterdir()] == ["file"]
