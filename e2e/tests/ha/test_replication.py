"""Write quorums, catching up, tablet moves during writes, and zones."""

import collections
import shutil
import signal

import pymysql
import pytest

from faults_fixture import call
from freezing import freeze
from ha_fixture import Replicated


@pytest.fixture(scope="module")
def engine():
    with Replicated(fes=1) as e:
        yield e


@pytest.fixture
def e(engine):
    engine.sql("DROP DATABASE IF EXISTS d FORCE")
    engine.sql("CREATE DATABASE d")
    engine.wait_alive()
    return engine


def create(e, name, replicas=3, buckets=1, more=""):
    e.sql(f"CREATE TABLE d.{name} (k INT) DISTRIBUTED BY HASH(k) BUCKETS {buckets} PROPERTIES ('replication_num' = '{replicas}'{more})")


def lose(e, *names):
    for name in names:
        e.kill(name)
    e.wait("they are missed", lambda: e.alive("be") == len(e.processes) - 1)


def test_write_quorums(e):
    create(e, "majority")
    create(e, "each_one", more=", 'write_quorum' = 'ALL'")
    create(e, "any_one")
    e.sql("ALTER TABLE d.any_one SET ('write_quorum' = 'one')")
    with pytest.raises(pymysql.MySQLError, match="Invalid write_quorum"):
        create(e, "wrong", more=", 'write_quorum' = 'TWO'")
    ids = [row["BackendId"] for row in e.nodes("be")]
    e.kill("be0")
    e.sql("INSERT INTO d.majority VALUES (1)")
    lose(e)
    assert e.stream_load("d", "majority", "2\n")["Status"] == "Success"
    with pytest.raises(pymysql.MySQLError, match="needs 3 of 3"):
        e.sql("INSERT INTO d.each_one VALUES (1)")
    lose(e, "be1")
    with pytest.raises(pymysql.MySQLError, match="needs 2 of 3") as error:
        e.sql("INSERT INTO d.majority WITH LABEL refused VALUES (4)")
    assert [f"backend {i} " in str(error.value) for i in ids] == [True, True, False]
    assert not e.sql("SHOW PROC '/transactions'")
    e.sql("INSERT INTO d.any_one VALUES (1)")
    assert (e.statistic()["UnhealthyTabletNum"], e.statistic()["UnwritableTabletNum"]) == (3, 2)
    assert "\nroost_fe_tablets_under_replicated 3\n" in call(e.http_port, "GET", "/metrics")[2]
    # Only the replica that missed everything is left: an error, never an old answer.
    lose(e, "be2")
    e.back("be0")
    e.wait("its repair fails", lambda: e.statistic()["ErrorStateTabletNum"] == 2)
    with pytest.raises(pymysql.MySQLError):
        e.sql("SELECT sum(k) FROM d.majority")
    with pytest.raises(pymysql.MySQLError, match="To avoid data loss"):
        e.sql(f"ALTER SYSTEM DROP BACKEND '{e.addresses['be2']}'")
    e.back("be2")
    e.back("be1")
    e.wait_healthy()
    lose(e, "be1", "be2")
    assert (e.scalar("SELECT sum(k) FROM d.majority"), e.scalar("SELECT sum(k) FROM d.any_one")) == (3, 1)
    e.back("be1")
    e.back("be2")


def test_healthy_means_complete(e):
    create(e, "t")
    tablet = str(e.rows("SHOW TABLET FROM d.t")[0]["TabletId"])

    def files(name):
        return {path.name: path.stat().st_ino for path in (e.folder / name / "data" / tablet).glob("*")}

    e.sql("INSERT INTO d.t VALUES (1)")
    e.wait_healthy()
    before, paused = files("be0"), e.processes["be0"].popen
    freeze(paused.pid)
    try:
        assert e.stream_load("d", "t", "2\n", port=int(e.conf("be1")["be_http_port"]))["Status"] == "Success"
        assert e.statistic()["UnhealthyTabletNum"] == 1
    finally:
        paused.send_signal(signal.SIGCONT)
    e.wait_healthy()
    assert files("be0").keys() == files("be1").keys() and before.items() < files("be0").items()
    lose(e, "be0")
    shutil.rmtree(e.folder / "be0")
    e.back("be0")
    e.wait_healthy()
    assert files("be0").keys() == files("be1").keys()


def test_replicas_spread_over_zones(e):
    def zones(table):
        where, found = {row["BackendId"]: row["Location"] for row in e.nodes("be")}, collections.defaultdict(list)
        for row in e.rows(f"SHOW TABLET FROM d.{table}"):
            found[row["TabletId"]].append(where[row["BackendId"]][-1])
        return {"".join(sorted(one)) for one in found.values()}

    def label(name, text):
        e.sql(f"ALTER SYSTEM MODIFY BACKEND '{e.addresses[name]}' SET ('labels.location' = '{text}')")

    create(e, "older", 2, 3)
    with pytest.raises(pymysql.MySQLError, match="Invalid location"):
        label("be0", "a")
    for name, zone in zip(e.addresses, "aab", strict=True):
        label(name, f"zone:{zone}")
    create(e, "newer", 2, 6)
    create(e, "pinned", 2, 2, ", 'labels.location' = 'zone:a'")
    assert (zones("newer"), zones("pinned")) == ({"ab"}, {"aa"})
    e.wait("the older table follows", lambda: zones("older") == {"ab"})
    e.sql("ALTER TABLE d.pinned SET ('labels.location' = 'zone:c')")
    assert e.statistic()["LocationMismatchTabletNum"] == 2
    for name in e.addresses:
        label(name, "")


def test_decommission_ends_although_a_transaction_is_always_open(e):
    create(e, "t", 1, 6)
    rows = "".join(f"{k}\n" for k in range(30))
    e.prepare("t", "prepared", rows)
    assert e.transaction("begin", "t", "l0")["Status"] == "OK"
    e.sql(f"ALTER SYSTEM DECOMMISSION BACKEND '{e.addresses['be0']}'")
    e.wait("both moves wait", lambda: str(e.sql("SHOW PROC '/cluster_balance/running_tablets'")).count("waiting for transaction") == 2)
    loads = []

    def overlap():
        n = len(loads)
        loads.append([e.transaction(*step)["Status"] for step in (("begin", "t", f"l{n + 1}"), ("load", "t", f"l{n}", rows),
                                                                  ("commit", "t", f"l{n}"))])
        return len(e.nodes("be")) == 2

    e.wait("the backend is gone", overlap)
    e.kill("be0")
    assert loads == [["OK"] * 3] * len(loads)
    assert e.transaction("commit", "t", "prepared")["Status"] == "OK"
    assert e.scalar("SELECT sum(k) FROM d.t") == sum(range(30)) * (len(loads) + 1)
    e.back("be0")
    e.join("be", "be0")


def test_create_table_and_replace_partition_with_a_backend_down(e):
    def segments(name):
        tablet = e.rows("SHOW TABLET FROM d.t")[0]["TabletId"]
        return {path.stat().st_ino for path in e.folder.glob(f"{name}/data/{tablet}/*.segment")}

    lose(e, "be0")
    create(e, "explicit")
    e.sql("CREATE TABLE d.t (k INT) PARTITION BY RANGE (k) (PARTITION a VALUES LESS THAN ('5'), PARTITION b VALUES LESS THAN ('9')) "
          "DISTRIBUTED BY HASH(k) BUCKETS 1")
    e.sql("ALTER TABLE d.t ADD TEMPORARY PARTITION ta VALUES LESS THAN ('5')")
    e.sql("INSERT INTO d.t TEMPORARY PARTITION (ta) VALUES (1)")
    written = {path.stat().st_ino for path in e.folder.glob("be1/data/*/*.segment")}
    e.sql("ALTER TABLE d.t REPLACE PARTITION (a) WITH TEMPORARY PARTITION (ta)")
    assert len(segments("be1") & written) == 1
    e.sql("INSERT INTO d.t VALUES (6)")
    e.sql("ALTER TABLE d.t DROP PARTITION b")
    e.back("be0")
    e.wait("the third replica has both partitions", lambda: len(segments("be0")) == 2)
    e.sql("RECOVER PARTITION b FROM d.t")
    assert e.sql("SELECT sum(k) FROM d.t") == ((7,),)


def test_the_first_tablets_of_a_new_backend_are_healthy():
    with Replicated(fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        for n in (2, 3, 4):
            e.start_worker("be", f"be{n}")
            e.wait("the BE is alive", lambda n=n: e.alive("be") == n)
            create(e, f"t{n}", replicas=n)
            assert e.statistic()["UnhealthyTabletNum"] == 0
