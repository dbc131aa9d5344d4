"""The order of partial updates, their time zone, the table properties that affect files, and what workers report."""

import contextlib

import pyarrow.parquet as pq
import pymysql
import pytest

from faults_fixture import KINDS, Faulty

pytestmark = pytest.mark.quick
SHARED = "'storage_volume' = 'builtin_storage_volume'"


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("buckets")
    (buckets / "roost").mkdir()
    where = f"roost_bucket_path = {buckets}"
    with Faulty(be=1, cn=1, s3=False, fe_conf=f"{where}\naws_s3_path = roost", worker_conf=where) as e:
        e.buckets = buckets
        e.sql("CREATE DATABASE d")
        yield e


@pytest.mark.parametrize("kind", KINDS)
def test_a_partial_update_does_not_undo_a_concurrent_upsert(engine, kind):
    table = f"d.order_{kind}"
    engine.sql(f"CREATE TABLE {table} (k INT, a INT, b INT) PRIMARY KEY (k) {KINDS[kind]}")
    engine.sql(f"INSERT INTO {table} VALUES (1, 0, 0), (2, 0, 0)")
    with engine.connect() as c:
        c.query("BEGIN")
        c.query(f"INSERT INTO {table} (k, a) VALUES (1, 1), (2, 1)")
        c.query(f"INSERT INTO {table} (k, a) VALUES (2, 2)")
        engine.sql(f"INSERT INTO {table} VALUES (1, 9, 9)")
        with pytest.raises(pymysql.OperationalError, match="1213"):
            c.query("COMMIT")
    assert engine.sql(f"SELECT * FROM {table} ORDER BY k") == ((1, 9, 9), (2, 0, 0))


def test_a_partial_load_uses_its_time_zone_for_defaults(engine):
    engine.sql("CREATE TABLE d.zoned (k INT, a INT, made DATETIME DEFAULT CURRENT_TIMESTAMP) PRIMARY KEY (k)")
    assert engine.stream_load("d", "zoned", "1\t1\n", partial_update="true", columns="k,a", timezone="Asia/Tokyo")["Status"] == "Success"
    assert engine.scalar("SELECT round(timestampdiff(MINUTE, utc_timestamp(), made) / 60) FROM d.zoned") == 9


def fill(engine, name, properties):
    engine.sql(f"CREATE TABLE d.{name} DISTRIBUTED BY HASH (k) BUCKETS 1 PROPERTIES ({properties}) "
               "AS SELECT r.range k, md5(r.range) s FROM range(60000) r")
    return engine.scalar(f"SELECT data_length FROM information_schema.tables WHERE table_name = '{name}'")


def test_compression(engine):
    assert fill(engine, "small", "'compression' = 'zstd(2)'") < 0.75 * fill(engine, "fast", "'compression' = 'LZ4'")
    before = set(engine.buckets.rglob("*.parquet"))
    fill(engine, "objects", f"{SHARED}, 'compression' = 'lz4'")
    written = set(engine.buckets.rglob("*.parquet")) - before
    assert "LZ4" in {pq.read_metadata(path).row_group(0).column(1).compression[:3] for path in written}
    for name in ("small", "fast", "objects"):
        assert engine.scalar(f"SELECT count(*) FROM d.{name} WHERE s = md5(k)") == 60000


def test_a_table_stays_out_of_the_data_cache(engine):
    def cached_after_scan():
        assert engine.scalar("SELECT count(*) FROM d.cold WHERE s = md5(k) AND rand() < 2") == 60000
        total = 0
        for path in engine.folder.glob(f"*/datacache/*-{size}.parquet"):
            with contextlib.suppress(FileNotFoundError):  # the copy for statistics
                total += path.stat().st_blocks * 512
        return total

    size = fill(engine, "cold", f"{SHARED}, 'datacache.enable' = 'false'")
    engine.sql("ANALYZE TABLE d.cold")
    engine.wait("only the footer is cached", lambda: cached_after_scan() < size / 2)
    engine.sql("ALTER TABLE d.cold SET ('datacache.enable' = 'true')")
    engine.wait("the object is cached", lambda: cached_after_scan() > size / 2)


def test_workers_report_their_settings_and_rejected_rows(engine):
    configs = "SELECT value FROM information_schema.be_configs WHERE name = 'roost_bucket_path'"
    logs = "SELECT tracking_log FROM information_schema.load_tracking_logs WHERE label = 'dirty' AND database_name = 'd'"
    engine.sql("CREATE TABLE d.strict (k INT NOT NULL)")
    assert engine.stream_load("d", "strict", "1\noops\n", label="dirty", strict_mode="false")["Status"] == "Fail"
    assert engine.sql(configs) == ((str(engine.buckets),),) * 2
    assert "not nullable (row 2)" in engine.scalar(logs)
    engine.sql("CREATE USER other")
    assert engine.sql(configs, user="other") == engine.sql(logs, user="other") == ()
