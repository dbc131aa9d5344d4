"""Tables, the data cache, spill files, the recycle bin and logs on disks that are too small for all of them."""
import contextlib
import os
import re
import signal
import time

import pymysql
import pytest
from disk_fixture import MIB, SmallDisks, bulk, needs_mount, s3_access, used
from faults_fixture import KINDS

pytestmark = [needs_mount, pytest.mark.long("faults")]
USAGE = r"tables and recycle bin [\d.]+ MiB, data cache .* other files ([\d.]+) MiB"


@pytest.fixture
def engine(tmp_path):
    (tmp_path / "roost").mkdir()
    conf = f"roost_bucket_path = {tmp_path}\n"
    with SmallDisks({"be0": 100, "meta": 8}, fe_conf=conf + f"aws_s3_path = roost\naudit_log_dir = {tmp_path}",
                    worker_conf=conf + "mem_limit = 300M") as e:
        e.sql("CREATE DATABASE d")
        yield e


def drop_new(e, name, mib, place="local"):
    e.sql(f"CREATE TABLE d.{name} {KINDS[place]} AS {bulk(mib)}")
    e.sql(f"DROP TABLE d.{name}")


def test_the_cache_yields_first_and_grows_back():
    def read():
        return [e.sql(f"SELECT max(x0 + x1 + x2 + x3 + x4 + x5 + x6 + x7), rand() < 2 FROM lake.d.s{i}") for i in range(4)]

    with SmallDisks({"be0": 100}, s3=True) as e:
        e.sql("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
              f"'iceberg.catalog.warehouse' = 's3://roost/lake', {s3_access(e.conf('fe')['aws_s3_endpoint'])})")
        for statement in "CREATE DATABASE d", "CREATE DATABASE lake.d", *(f"CREATE TABLE lake.d.s{i} AS {bulk(5)}" for i in range(4)):
            e.sql(statement)
        drop_new(e, "mistake", 3)
        before = read()
        assert e.metric("be0", "roost_datacache_used_bytes") > 18 * MIB
        ballast = e.fill("be0", 1)
        e.wait("the cache has made room", lambda: e.free("be0") > 11 * MIB)
        e.sql(f"CREATE TABLE d.t AS {bulk(3)}")
        assert read() == before
        assert e.recycle_bin() == {"mistake"}
        ballast.unlink()
        e.wait("the cache may grow", lambda: e.metric("be0", "roost_datacache_capacity_bytes") > 70 * MIB)


def test_only_the_entries_that_the_disk_needs_are_purged(engine):
    drop_new(engine, "shared", 0.01, "bucket")
    drop_new(engine, "tiny", 0.01)
    engine.sql(f"CREATE TABLE d.parts PARTITION BY (p) AS SELECT *, if(k = 0, 1, 2) p FROM ({bulk(4)}) b")
    for partition in "p1", "p2":
        engine.sql(f"ALTER TABLE d.parts DROP PARTITION {partition}")
    for name in "older", "newer":
        drop_new(engine, name, 4)
    engine.fill("be0", 4)
    engine.wait("the space is free", lambda: engine.free("be0") >= 10 * MIB)
    assert re.search(r"WARN .* table=d\.older .* purged", engine.processes["fe"].log.read_text())
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    assert engine.recycle_bin() == {"shared", "tiny", "p1", "newer"}
    engine.sql("RECOVER TABLE d.newer")
    assert engine.scalar("SELECT count(x0 + x1) FROM d.newer") == 4 * MIB // 60


class OneDisk(SmallDisks):
    def start_worker(self, role, name):
        self.worker_conf = f"storage_root_path = {self.folder}/disk/{name}"
        super().start_worker(role, name)


def test_another_workers_temporary_files_cost_no_dropped_table():
    with OneDisk({"disk": 100}, cn=1) as e:
        e.sql("CREATE DATABASE d")
        drop_new(e, "mistake", 3)
        e.fill("disk", 7)
        spill = e.folder / "disk/cn0/spill/work/block"
        spill.write_bytes(bytes(4 * MIB))
        time.sleep(6)  # three surveys, a heartbeat and a round of maintenance
        assert e.recycle_bin() == {"mistake"}
        spill.rename(e.folder / "disk/foreign")
        e.wait("the purge", lambda: not e.recycle_bin())


def test_backends_on_one_disk_free_its_space_once():
    with OneDisk({"disk": 100}, be=2) as e:
        e.sql("CREATE DATABASE d")
        for name in "older", "newer":
            e.sql(f"CREATE TABLE d.{name} {KINDS['local']} PROPERTIES ('replication_num' = '2') AS {bulk(4)}")
            e.sql(f"DROP TABLE d.{name}")
        e.fill("disk", 4)
        e.wait("the space is free", lambda: e.free("disk") >= 10 * MIB)
        assert e.recycle_bin() == {"newer"}


@pytest.mark.parametrize("backends", [1, 2])
def test_purged_files_that_stay_open_cost_no_further_table(backends):
    with OneDisk({"disk": 100}, be=backends) as e, contextlib.ExitStack() as reader:
        e.sql("CREATE DATABASE d")
        for name in "older", "newer":
            e.sql(f"CREATE TABLE d.{name} {KINDS['local']} PROPERTIES ('replication_num' = '{backends}') AS {bulk(8 // backends)}")
            e.sql(f"DROP TABLE d.{name}")
        files = [path for path in (e.folder / "disk").rglob("*") if path.is_file() and path.stat().st_size > MIB / 10]
        for path in files:
            reader.enter_context(path.open("rb"))
        e.fill("disk", 4)
        e.wait("the purge", lambda: not all(path.exists() for path in files))
        time.sleep(6)  # three surveys, a heartbeat and a round of maintenance
        assert e.recycle_bin() == {"newer"}
        reader.close()
        e.wait("the space is free", lambda: e.free("disk") >= 10 * MIB)
        assert e.recycle_bin() == {"newer"}
        (e.folder / "disk/foreign").write_bytes(bytes(e.free("disk") - 4 * MIB))
        e.wait("a real shortage purges again", lambda: not e.recycle_bin())


def test_recover_names_what_was_purged(engine):
    for statement in (f"CREATE TABLE d.parts PARTITION BY (p) AS SELECT *, 1 p FROM ({bulk(2.5)}) b", "CREATE TABLE d.small AS SELECT 1 k",
                      "ALTER TABLE d.parts DROP PARTITION p1", "CREATE DATABASE whole", f"CREATE TABLE whole.t AS {bulk(2.5)}",
                      "DROP DATABASE whole", f"CREATE TABLE d.large AS {bulk(2.5)}", "DROP DATABASE d"):
        engine.sql(statement)
    engine.fill("be0", 4)
    engine.wait("the space is free", lambda: engine.free("be0") >= 10 * MIB)
    engine.kill("fe")
    engine.back("fe")
    assert engine.sql("SELECT 1 FROM information_schema.audit_log WHERE stmt LIKE 'backend=%table=d.large%purged%'")
    with engine.connect() as link:
        link.query("RECOVER DATABASE d")
        assert [message.split("'")[1] for _, _, message in link.show_warnings()] == ["d.large"]
        for what in "TABLE d.large", "PARTITION p1 FROM d.parts", "DATABASE whole":
            with pytest.raises(pymysql.MySQLError, match="purged"):
                link.query(f"RECOVER {what}")
        link.query("DROP DATABASE d")
        link.query("RECOVER DATABASE d")
        assert not link.show_warnings()


def test_no_older_version_takes_the_place_of_a_purged_entry(engine):
    for name, mib, place in ("other", 0.01, "bucket"), ("t", 0.01, "bucket"), ("t", 0.01, "local"), ("t", 3, "local"):
        drop_new(engine, name, mib, place)
    engine.sql(f"CREATE TABLE d.parts PARTITION BY (p) AS SELECT *, 1 p FROM ({bulk(0.01)}) b")
    engine.sql("ALTER TABLE d.parts DROP PARTITION p1")
    engine.sql(f"INSERT INTO d.parts SELECT *, 1 FROM ({bulk(5)}) b")
    engine.sql("ALTER TABLE d.parts DROP PARTITION p1")
    engine.fill("be0", 4)
    engine.wait("the space is free", lambda: engine.free("be0") >= 10 * MIB)
    assert engine.recycle_bin() == {"other"}


def test_a_write_that_cannot_fit_purges_only_superseded_entries(engine):
    for name in "mistake", "rebuilt", "rebuilt":
        drop_new(engine, name, 2)
    engine.fill("be0", 11)
    with pytest.raises(pymysql.MySQLError, match=USAGE):
        engine.sql(f"CREATE TABLE d.t {KINDS['local']} AS {bulk(150)}")
    engine.wait("the purge", lambda: engine.scalar("SELECT count(*) FROM information_schema.recyclebin_catalogs") < 3)
    assert engine.recycle_bin() == {"mistake", "rebuilt"}


def test_a_write_larger_than_the_free_space_purges(engine):
    for name in "older", "newer":
        drop_new(engine, name, 15)
    engine.fill("be0", 11)
    engine.wait("the write fits", lambda: not engine.sql(f"CREATE TABLE d.t AS {bulk(15)}"))
    time.sleep(3)  # the BE still reports the refusal
    assert engine.recycle_bin() == {"newer"}


@pytest.mark.parametrize(("query", "message"), [
    ("SELECT count(*) FROM (SELECT DISTINCT a.x0, a.x1, b.x2, b.x3 FROM d.t a, d.t b) pairs", "spill space is full"),
    ("SELECT a.x0 * b.x0, a.x1 * b.x1 FROM d.t a, d.t b", "[Nn]o space")], ids=["spill", "result"])
def test_a_runaway_query_costs_no_dropped_table(engine, query, message):
    drop_new(engine, "mistake", 3)
    engine.sql(f"CREATE TABLE d.t AS {bulk(1)}")
    engine.fill("be0", 20)
    with pytest.raises(pymysql.MySQLError, match=message):
        engine.sql(query)
    engine.wait("its files are gone", lambda: engine.free("be0") > 19 * MIB)
    assert engine.recycle_bin() == {"mistake"}


def test_a_small_result_fits_before_the_recycle_bin_is_purged(engine):
    engine.sql("CREATE TABLE d.t AS SELECT range k FROM range(100000)")
    engine.fill("be0", 6)
    assert engine.sql("SELECT k FROM d.t ORDER BY k") == tuple((k,) for k in range(100000))


def test_a_shuffle_that_fills_the_disks_is_stopped():
    with SmallDisks({"be0": 40, "be1": 40}, be=2, fe_conf="roost_everywhere_rows = 1") as e:
        e.sql("CREATE DATABASE d")
        e.sql(f"CREATE TABLE d.t {KINDS['local']} PROPERTIES ('replication_num' = '1') AS {bulk(1)}")
        with pytest.raises(pymysql.MySQLError, match=USAGE):
            e.sql("SELECT max(r) FROM (SELECT rank() OVER (PARTITION BY a.x0 * b.x0 ORDER BY a.x1 * b.x1) r FROM d.t a, d.t b) ranks")
        e.wait("its files are gone", lambda: min(map(e.free, e.disks)) > 35 * MIB)


def test_the_files_of_a_dead_executor_are_removed(engine):
    pid = engine.wait("an executor", lambda: engine.executor("be0"))
    spill = engine.folder / "be0/spill/duckdb/0/block.tmp"
    draft, other = (engine.folder / f"be0/datacache/.making/piece-{owner << 32:x}" for owner in (pid, os.getpid()))
    for file in spill, draft, other:
        file.touch()
    os.kill(pid, signal.SIGKILL)
    engine.wait("they are gone", lambda: not spill.exists() and not draft.exists())
    assert other.exists()


@pytest.mark.parametrize("leave_mib", [0, 2])
def test_a_full_disk_refuses_explains_and_recovers(engine, leave_mib):
    drop_new(engine, "mistake", 0.01)
    engine.sql(f"CREATE TABLE d.t AS {bulk(1)}")
    total, body = "SELECT count(*), sum(k), rand() < 2 FROM d.t", ("0\t" * 8 + "0\n") * 200000
    before = engine.sql(total)
    ballast = engine.fill("be0", leave_mib)
    with pytest.raises(pymysql.MySQLError, match="No space left") as error:
        engine.sql(f"INSERT INTO d.t {bulk(4)}")
    messages = [str(error.value), engine.stream_load("d", "t", body, label="again")["Message"]]
    if not leave_mib:
        messages.append(engine.wait("the FE knows", lambda: engine.nodes("be")[0]["ErrMsg"]))
    for message in messages:
        assert float(re.search(USAGE, message)[1]) > 90, message
    assert engine.sql(total) == before
    ballast.unlink()
    engine.wait("the load succeeds", lambda: engine.stream_load("d", "t", body, label="again")["Status"] == "Success")
    assert engine.scalar(total) == before[0][0] + 200000
    assert engine.recycle_bin() == {"mistake"}


def test_a_full_catalog_disk_names_the_largest_files(engine):
    view = f"CREATE VIEW d.v AS SELECT '{'x' * 20000}' x"
    ballast = engine.fill("meta")
    with pytest.raises(pymysql.MySQLError, match=r"No space left.* ballast [78]\.\d MiB"):
        engine.sql(view)
    ballast.unlink()
    engine.sql(view)


def test_a_log_keeps_to_a_quarter_of_its_volume(monkeypatch):
    with SmallDisks({"log": 1}, be=0, worker_conf="".join(f"{'unknown' * 10}{i} = 1\n" for i in range(900))) as e:
        log = e.fill("log").rename(e.folder / "log/be.log")
        monkeypatch.setenv("ROOST_LOG_FILE", str(log))
        e.start_worker("be", "be0")
        e.wait("it logs again", lambda: any(" ready" in file.read_text() for file in log.parent.iterdir()))
        assert log.with_suffix(".log.2").exists()
        assert used(log.parent) < 0.3 * MIB
