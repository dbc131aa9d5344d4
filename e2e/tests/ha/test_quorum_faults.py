"""Disks that are full or hold what they should not: each front end says what is wrong, and none ever serves another catalog."""

import contextlib
import pathlib
import shutil
import signal
import socket
import subprocess

import pymysql
import pytest

from conftest import PATIENCE, need_privileges
from engine_fixture import Engine
from quorum_fixture import Quorum

pytestmark = pytest.mark.long("faults")
DISK_MIB = 64


class Small(Quorum):
    """Each front end's catalog on a small disk of its own."""

    def folder_of(self, i):
        return self.folder / (f"meta{i}" if i else "meta")

    def __enter__(self):
        need_privileges()
        for i in range(self.fes):
            self.folder_of(i).mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m,mode=700", "none", self.folder_of(i)], check=True)
        return super().__enter__()

    def __exit__(self, *reason):
        problems = self.end()
        for i in range(self.fes):
            subprocess.run(["umount", self.folder_of(i)], check=True)
        if reason[0] is None:
            shutil.rmtree(self.folder, ignore_errors=True)
            assert not problems

    def fill(self, i):
        with open(self.folder_of(i) / "ballast", "wb", buffering=0) as ballast:
            for piece in (1 << 20, 1 << 12):
                with contextlib.suppress(OSError):
                    while ballast.write(bytes(piece)) == piece:
                        pass

    def free(self, i):
        (self.folder_of(i) / "ballast").unlink()


def test_full_disks():
    """One that is full costs nothing, two or three refuse changes; freed, they have what the others have."""
    with Small(be=0) as q:
        q.sql("CREATE DATABASE before")
        leader = q.wait_together()
        q.fill(leader)
        number = 0
        while q.leader() == leader:  # its last page takes some more
            number += 1
            q.wait("it is made", lambda number=number: q.sql(f"CREATE DATABASE IF NOT EXISTS one{number}") is not None)
        q.fill((leader + 1) % 3)
        with pytest.raises(pymysql.MySQLError, match="front end"):
            for i in range(1000):
                q.sql(f"CREATE DATABASE two{i}")
        # Whoever has room has all; the others answer with what they have.
        assert (f"one{number}",) in q.sql("SHOW DATABASES", fe=(leader + 2) % 3)
        assert all(("before",) in q.sql("SHOW DATABASES", fe=fe) for fe in range(3))
        q.fill((leader + 2) % 3)
        with pytest.raises(pymysql.MySQLError, match="front end"):
            for i in range(1000):
                q.sql(f"CREATE DATABASE three{i}")
        assert all(("before",) in q.sql("SHOW DATABASES", fe=fe) for fe in range(3))
        logs = "".join(process.log.read_text() for process in q.processes.values())
        assert "this front end cannot keep changes" in logs and "No space left on device" in logs
        for i in range(3):
            q.free(i)
        q.wait("it is made", lambda: q.sql("CREATE DATABASE IF NOT EXISTS freed") is not None)
        q.wait_together()
        seen = {q.sql("SHOW DATABASES", fe=fe) for fe in range(3)}
        assert len(seen) == 1 and ("freed",) in seen.pop()


def test_all_disks_fill_at_once():
    """A leader is elected, but never takes office. The followers had an answer from a leader a moment before."""
    with Small(be=0) as q:
        leader = q.wait_together()
        q.sql("CREATE DATABASE d")
        for i in range(3):
            q.fill(i)
        with pytest.raises(pymysql.MySQLError, match="front end"):
            q.sql(f"CREATE VIEW d.large AS SELECT '{'x' * 20000}' x", fe=leader)
        assert all(("d",) in q.sql("SHOW DATABASES", fe=fe) for fe in (0, 1, 2, 0))


def end_fe(q, i):
    """Its end, by itself: what it said last."""
    process = q.processes.pop(q.name(i))
    assert process.popen.wait(120) == 1
    return process.tail(3)


def test_disks_of_others():
    """A log that lacks what was promised, and a disk of another cluster: neither is served, and the message says what to do."""
    with Quorum(be=0) as q, Quorum(be=0) as other:
        q.sql("CREATE DATABASE ours")
        other.sql("CREATE DATABASE theirs")
        q.wait("all have it", lambda: len({f["ReplayedJournalId"] for f in q.frontends().values()}) == 1)
        assert q.kill_fe(2, signal.SIGTERM) == 0
        meta = pathlib.Path(q.folder / "meta2")
        segment = max(meta.glob("log-*"))
        whole = segment.read_bytes()
        segment.write_bytes(whole[:len(whole) // 2])
        q.run_fe(2)
        assert "empty the folder" in end_fe(q, 2).lower()
        segment.write_bytes(whole)
        # The whole disk of somebody else, who knows our token.
        assert other.kill_fe(2, signal.SIGTERM) == 0
        meta.rename(q.folder / "kept")
        shutil.copytree(other.folder / "meta2", meta)
        q.run_fe(2)
        q.wait("it is refused", lambda: "is of cluster" in (q.folder / "fe2.log").read_text() or "token" in q.processes["fe2"].tail(50))
        q.wait("it is none of them", lambda: q.frontend(2)["Alive"] == "false")
        assert ("theirs",) not in q.sql("SHOW DATABASES")
        q.kill_fe(2)
        shutil.rmtree(meta)
        (q.folder / "kept").rename(meta)
        q.run_fe(2)
        q.wait_together()
        assert ("ours",) in q.sql("SHOW DATABASES", fe=2)


def test_all_disks_are_lost():
    """A new front end begins with the copy in the bucket, knows the backends and their rows, and keeps out whoever has an old disk."""
    bucket = "aws_s3_path = roost/t\nroost_bucket_path = {0}\n"
    with Engine(be=1, fe_conf="roost_catalog_copy_second = 1") as e:
        buckets = e.folder / "buckets"
        (buckets / "roost").mkdir(parents=True)
        e.processes.pop("fe").stop()
        conf = e.folder / "fe.conf"
        conf.write_text(conf.read_text() + bucket.format(buckets))
        e.start("fe", *e.fe_command)
        e.wait("FE answers", lambda: e.sql("CREATE DATABASE IF NOT EXISTS d") is not None)
        e.wait_alive()
        e.sql("CREATE TABLE d.t (a INT) DISTRIBUTED BY HASH(a)")
        e.sql("INSERT INTO d.t VALUES (1), (2)")
        applied = int(e.rows("SHOW FRONTENDS")[0]["ReplayedJournalId"])
        e.wait("it is copied", lambda: any(int(copy.stem.split("-")[1]) >= applied for copy in (buckets / "roost/t/catalog").glob("*/*-*")))
        e.processes.pop("fe").stop(signal.SIGKILL)
        meta = e.folder / "meta"
        meta.rename(e.folder / "old")
        meta.mkdir()
        shutil.copy(e.folder / "old/token", meta)
        conf.write_text(conf.read_text() + "roost_catalog_restore = true\n")
        e.start("fe", *e.fe_command)
        e.wait("FE answers", lambda: e.sql("SHOW DATABASES"))
        e.wait_alive()
        assert e.sql("SELECT sum(a) FROM d.t") == ((3,),)
        e.sql("INSERT INTO d.t VALUES (4)")
        # The old disk turns up: its backend tells it.
        e.processes.pop("fe").stop()
        shutil.rmtree(meta)
        (e.folder / "old").rename(meta)
        fe = e.start("fe", *e.fe_command)
        e.wait("it is refused", lambda: "catalog is of the past" in fe.log.read_text())
        e.wait("it listens, which may be later", lambda: not socket.create_connection(("127.0.0.1", e.query_port), PATIENCE).close())
        with pytest.raises(pymysql.MySQLError, match="dropped"):
            e.sql("SHOW DATABASES")
