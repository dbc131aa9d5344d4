"""Nodes that are alive and cannot work well: a full disk, a slow disk, a starved CPU, an old copy of a volume.

With -s the ledger prints its figures.
"""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests

from conftest import privileged
from engine_fixture import REPO
from faults_fixture import SOAK, call
from ha_fixture import Replicated
from ledger import Ledger

pytestmark = [pytest.mark.long("faults"), pytest.mark.skipif(not privileged(), reason="it mounts file systems")]


class Ailing(Replicated):
    """be1 and fe1 have disks of their own, and every process can be slowed down."""

    small = ("be1", "meta1")

    def __enter__(self):
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.folder / "slow.so", REPO / "e2e/tools/slow_disk.c"], check=True)
        for name in self.small:
            (self.folder / name).mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m,mode=700", "none", self.folder / name], check=True)
        return super().__enter__()

    def end(self):
        problems = super().end()
        for name in self.small:
            subprocess.run(["umount", "-l", self.folder / name], check=True)
        return problems

    def start(self, name, *argv):
        return super().start(name, "env", f"LD_PRELOAD={self.folder}/slow.so", f"ROOST_SLOW_WHILE={self.folder}/{name}.slow",
                             f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0", *argv)

    @contextlib.contextmanager
    def full(self, name):
        ballast = self.folder / name / "ballast"
        with ballast.open("wb", buffering=0) as out, contextlib.suppress(OSError):
            while out.write(bytes(1 << 16)):
                pass
        try:
            yield
        finally:
            ballast.unlink()

    @contextlib.contextmanager
    def slow(self, *names):
        for name in names:
            (self.folder / f"{name}.slow").touch()
        yield
        for name in names:
            (self.folder / f"{name}.slow").unlink()

    @contextlib.contextmanager
    def starved(self, name):
        """It stalls again and again, for longer than the lease."""
        process, ended = self.processes[name].popen, threading.Event()

        def throttle():
            while not ended.wait(0.4):
                process.send_signal(signal.SIGSTOP)
                time.sleep(0.9)
                process.send_signal(signal.SIGCONT)

        thread = threading.Thread(target=throttle)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()

    def restore_old_volume(self, name, meanwhile):
        volume, copy = self.folder / ("meta" + name[2:] if name.startswith("fe") else name), self.folder / "copy"
        self.kill(name, signal.SIGTERM)
        shutil.copytree(volume, copy)
        self.back(name)
        self.wait_together()
        meanwhile()
        self.kill(name, signal.SIGTERM)
        shutil.rmtree(volume)
        copy.rename(volume)
        self.back(name)
        self.wait_together()

    def terms(self):
        return sum(log.read_text().count("role=LEADER") for log in self.folder.glob("fe*.log"))

    def health(self, fe):
        status, _, body = call(self.fe_ports[fe][0], "GET", "/api/health")
        return status, json.loads(body)["status"]


@pytest.fixture(scope="module")
def engine():
    # Beside other tests, the machine adds stalls of its own.
    with Ailing(fe_conf="min_graceful_exit_time_second = 1\n" + ("" if SOAK else "roost_election_timeout_ms = 10000")) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT) DISTRIBUTED BY HASH(k) BUCKETS 3")
        yield e


def lead(e, fe):
    if e.wait_together() != fe:
        e.sql(f"ALTER SYSTEM TRANSFER LEADER TO '127.0.0.1:{e.fe_ports[fe][3]}'")
    e.wait("it leads", lambda: e.wait_together() == fe)


def test_writes_avoid_a_full_backend(engine):
    def errors():
        return [row["ErrMsg"] for row in engine.nodes("be") if row["ErrMsg"]]

    with engine.full("be1"):
        for k in range(3):  # before the FE knows
            engine.sql(f"INSERT INTO d.t VALUES ({k})")
        assert "is full" in engine.wait("the FE knows", errors)[0]
        assert [engine.stream_load("d", "t", f"{k}\n")["Status"] for k in range(3)] == ["Success"] * 3
    engine.wait("it has room", lambda: not errors())
    engine.wait_healthy()
    assert engine.scalar("SELECT count(*) FROM d.t") == 6


def test_a_full_backend_that_has_last_replicas_gets_no_tablets_or_copies(tmp_path):
    (tmp_path / "roost").mkdir()
    bucket = f"roost_bucket_path = {tmp_path}\n"
    create = ("CREATE TABLE d.{} DISTRIBUTED BY HASH(k) BUCKETS 4 PROPERTIES ('replication_num' = '1') "
              "AS SELECT r.range k, md5(r.range) s FROM range(20000) r")
    with Ailing(fes=1, be=2, fe_conf=bucket + "aws_s3_path = roost", worker_conf=bucket) as e:
        for statement in ("CREATE DATABASE d", create.format("t"), "CREATE REPOSITORY r WITH BROKER ON LOCATION 's3://roost/saved'",
                          "BACKUP SNAPSHOT d.s TO r"):
            e.sql(statement)
        with e.full("be1"):
            e.wait("the FE knows", lambda: any("is full" in row["ErrMsg"] for row in e.nodes("be")))
            for statement in create.format("created"), "VERIFY SNAPSHOT s ON r", "RESTORE SNAPSHOT d.s FROM r ON (t AS restored)":
                e.sql(statement)
            assert [e.scalar(f"SELECT count(s) FROM d.{table}") for table in ("created", "restored")] == [20000, 20000]


def test_a_follower_that_cannot_write_is_not_ready(engine):
    lead(engine, 0)
    with engine.full("meta1"):
        engine.sql(f"CREATE VIEW d.large AS SELECT '{'x' * 20000}' x")
        engine.wait("it is not ready", lambda: engine.health(1) == (500, "UNWRITABLE"))
        if SOAK:
            engine.wait("the leader reports it", lambda: "lags" in engine.frontend(1)["ErrMsg"])
    engine.wait("it is ready", lambda: engine.health(1) == (200, "OK"))


def test_a_follower_that_cannot_write_does_not_serve_a_dropped_user(engine):
    def status():
        return requests.get(f"http://127.0.0.1:{engine.fe_ports[1][0]}/api/roost/saved", auth=("ann", ""), timeout=60).status_code

    lead(engine, 0)
    engine.sql("CREATE USER ann")
    engine.wait("it serves the user", lambda: status() == 200)
    with engine.full("meta1"):
        engine.sql(f"CREATE VIEW d.padding AS SELECT '{'x' * 20000}' x")
        engine.wait("it is not ready", lambda: engine.health(1) == (500, "UNWRITABLE"))
        engine.sql("DROP USER ann")
        assert status() == 503
    engine.wait("it is ready", lambda: engine.health(1) == (200, "OK"))


def test_a_follower_catches_up_from_an_old_volume(engine):
    def caught_up():
        engine.wait("it has the log", lambda: len({row["ReplayedJournalId"] for row in engine.frontends().values()}) == 1)

    lead(engine, 0)
    engine.restore_old_volume("fe2", lambda: (engine.sql("CREATE DATABASE missed"), caught_up()))
    engine.sql("CREATE DATABASE later")
    caught_up()


@pytest.mark.parametrize("fault", ["slow", "starved"])
def test_the_leader_stays(engine, fault):
    lead(engine, 0)
    terms, leading = engine.terms(), set()
    with engine.slow("fe", "fe1", "fe2") if fault == "slow" else engine.starved("fe"), ThreadPoolExecutor(8) as pool:
        writes = [pool.submit(engine.sql, f"CREATE DATABASE {fault}{i}", fe=i % 3) for i in range(8)]
        while not all(write.done() for write in writes):
            leading.add('node_info{type="is_master"} 1' in call(engine.http_port, "GET", "/metrics")[2])
            time.sleep(0.1)
    assert [write.exception() for write in writes] == [None] * 8
    assert leading == {True} and engine.terms() == terms
    assert len(engine.sql(f"SHOW DATABASES LIKE '{fault}%'")) == 8


@pytest.mark.soak
def test_ledger(engine):
    seconds = int(os.environ.get("ROOST_FAULT_SECONDS", "30"))
    lead(engine, 0)
    with Ledger(engine) as ledger:
        for fault in (engine.full("be1"), engine.full("meta1"), engine.slow("be0"), engine.slow("fe2"), engine.slow("fe"),
                      engine.starved("fe")):
            with fault:
                time.sleep(seconds)
            engine.wait_together()
            engine.wait_healthy()
        lead(engine, 0)
        for name in ("fe2", "be2"):
            ledger.avoided = name
            engine.restore_old_volume(name, lambda: time.sleep(seconds / 2))
            engine.wait_healthy()
            ledger.avoided = ""
    done, failed = ledger.done.total(), len(ledger.rejected) + ledger.dropped.total()
    print(f"\n{done} operations done, {failed} failed: {dict(ledger.dropped)} {ledger.rejected}")
    assert not [error for error in ledger.rejected if "read without" in error and "AssertionError" in error]
    assert failed < (done + failed) / 100
    ledger.read(0)
