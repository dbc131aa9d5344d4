"""Disks that lose, damage or refuse what they get; backends that go for good, and new ones."""
import collections
import os
import shutil
import subprocess

import pymysql
import pytest
from conftest import privileged
from faults_fixture import Faulty

ROWS = 20000
ALL = "SELECT count(*), sum(k), count(DISTINCT v) FROM d.t"
RIGHT = ((ROWS, ROWS * (ROWS + 1) // 2, ROWS),)
FILL = f"SELECT g, md5(g) FROM TABLE(generate_series(1, {ROWS})) AS s(g)"


def make(e, replicas, buckets=2, table="t", more=""):
    e.sql("CREATE DATABASE IF NOT EXISTS d")
    e.sql(f"CREATE TABLE d.{table} (k INT, v STRING) DISTRIBUTED BY HASH(k) BUCKETS {buckets} "
          f"PROPERTIES ('replication_num' = '{replicas}'{more})")
    e.sql(f"INSERT INTO d.{table} {FILL}")


def files(e, name):
    return sorted((e.folder / name / "data").rglob("*.segment"))


def contents(e, name):
    return [path.read_bytes() for path in files(e, name)]


def flip(path):
    """A bit in each large page."""
    data = bytearray(path.read_bytes())
    for at in range(20000, len(data), 262144):
        data[at] ^= 1
    path.write_bytes(data)


def places(e, table="t"):
    return sorted((row["Bucket"], row["BackendId"]) for row in e.rows(f"SHOW TABLET FROM d.{table}"))


def held(e, table="t"):
    return sorted(collections.Counter(node for _, node in places(e, table)).values())


def test_a_new_disk_is_filled_and_damage_is_found_without_a_query():
    with Faulty(be=2, s3=False) as e:
        make(e, 2)
        whole = contents(e, "be0")
        e.kill("be1")
        shutil.rmtree(e.folder / "be1")
        e.back("be1")
        e.wait("it has all", lambda: contents(e, "be1") == whole)
        for i in range(2):
            e.kill(f"be{i}")
            flip(files(e, f"be{i}")[i])
        for i in range(2):
            e.back(f"be{i}")
        e.wait("both are whole", lambda: contents(e, "be0") == contents(e, "be1") == whole)
        assert e.sql(ALL) == RIGHT


def test_a_truncated_segment_is_repaired():
    with Faulty(be=2, s3=False) as e:
        make(e, 2)
        whole = contents(e, "be0")
        for i in range(2):
            os.truncate(files(e, f"be{i}")[i], 30000)
        assert [e.sql(ALL) for _ in range(4)] == [RIGHT] * 4
        e.wait("a replica is repaired", lambda: whole in (contents(e, "be0"), contents(e, "be1")))


@pytest.mark.parametrize("replicas", [1, 2])
def test_a_query_meets_damage(replicas):
    with Faulty(be=replicas, s3=False) as e:
        make(e, replicas)
        e.kill("be0")
        for path in files(e, "be0"):
            flip(path)
        e.back("be0")
        e.wait_alive()
        if replicas == 2:
            assert [e.sql(ALL) for _ in range(8)] == [RIGHT] * 8
            return
        with pytest.raises(pymysql.MySQLError, match=r"of tablet \d+ is damaged"):
            e.sql(ALL)
        e.wait("it is told", lambda: {row["State"] for row in e.rows("SHOW TABLET FROM d.t")} == {"BAD"})
        make(e, 1, table="other")
        assert e.sql(ALL.replace("d.t", "d.other")) == RIGHT


def test_replicas_follow_their_number_and_leave_a_lost_backend():
    with Faulty(be=3, s3=False, fe_conf="tablet_sched_be_down_tolerate_time_s = 3") as e:
        make(e, 1, buckets=3)
        for n in (3, 2):
            e.sql(f"ALTER TABLE d.t SET ('replication_num' = '{n}')")
            e.wait(f"{n} of each", lambda n=n: held(e) == [n] * 3)
        e.kill("be0")
        e.wait("the others have all", lambda: held(e) == [3, 3])
        e.sql("INSERT INTO d.t VALUES (0, NULL)")
        e.kill("be1")
        e.wait("it is missed", lambda: e.alive("be") == 1)
        assert e.sql(ALL + " WHERE k > 0") == RIGHT


def test_new_backends_get_their_share_and_buckets_go_on_meeting():
    with Faulty(be=1, s3=False, fe_conf="roost_balance_after_second = 1") as e:
        for table in "tu":
            make(e, 1, buckets=6, table=table, more=", 'colocate_with' = 'g'")
        for table in "abc":
            make(e, 1, buckets=1, table=table)
        e.kill("be0")  # nothing moves until both are there
        for name in ("be1", "be2"):
            e.start_worker("be", name)
        e.back("be0")
        e.wait("they are even", lambda: [int(row["TabletNum"]) for row in e.nodes("be")] == [5] * 3 and held(e) == held(e, "u") == [2] * 3)
        assert places(e) == places(e, "u")
        assert e.sql(ALL) == RIGHT


@pytest.mark.skipif(not privileged(), reason="it mounts a file system")
@pytest.mark.parametrize(("folder", "option", "words"), [("be0", "size={used}", "No space left"), ("be0/data", "ro", "Read-only"),
                                                         ("meta", "size={used}", "No space left")])
def test_a_disk_that_takes_nothing(folder, option, words):
    engine = Faulty(be=1, s3=False)
    disk, part = engine.folder / folder.split("/")[0], engine.folder / folder
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=400m", "none", disk], check=True)
    try:
        with engine as e:
            make(e, 1)
            if option == "ro":
                subprocess.run(["mount", "-o", "bind,ro", part, part], check=True)
            else:  # A background write after the measurement makes tmpfs refuse the size.
                e.wait("the disk is full", lambda: subprocess.run(
                    ["mount", "-o", "remount," + option.format(used=shutil.disk_usage(disk).used), part]).returncode == 0)
            done = []
            with pytest.raises(pymysql.MySQLError, match=words):
                done.extend(e.sql("INSERT INTO d.t VALUES (0, NULL)") for _ in range(100))
            assert words in e.stream_load("d", "t", "0\tx\n")["Message"]
            assert e.sql(ALL + " WHERE k > 0") == RIGHT
            subprocess.run(["umount", "-l", part] if option == "ro" else ["mount", "-o", "remount,size=400m", part], check=True)
            e.sql("INSERT INTO d.t VALUES (0, NULL)")
            assert e.scalar("SELECT count(*) FROM d.t WHERE k = 0") == len(done) + 1
    finally:
        subprocess.run(["umount", "-Rl", disk], check=True)
