"""Scans download and verify what they read, and neither scans nor writes must fit the disk. MinIO is behind a proxy that counts."""
import concurrent.futures
import contextlib
import io
import re
import shutil
import threading
import time

import boto3
import duckdb
import pyarrow.parquet as pq
import pymysql
import pytest

from engine_fixture import PATIENCE
from faults_fixture import S3_PASSWORD, S3_USER, Faulty
from store_proxy import StoreProxy

CACHE, GROUP, GROUPS = 3 << 20, 8192, 128
ROWS = "SELECT range k, md5(concat('v', range)) v, range * 7919 % 1000003 n FROM range({}, {})"
SHARED = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
TOTALS = "SELECT count(*), sum(k * ascii(v)), max(v), sum(n) FROM {}"


class Counted(Faulty):
    def start_s3(self):
        super().start_s3()
        port = re.search(r"endpoint = http://127.0.0.1:(\d+)", self.fe_conf)[1]
        self.proxy = StoreProxy(int(port))
        self.fe_conf = self.fe_conf.replace(f":{port}", f":{self.proxy.server_port}")
        self.s3 = boto3.client("s3", endpoint_url=f"http://127.0.0.1:{port}", region_name="us-east-1",
                               aws_access_key_id=S3_USER, aws_secret_access_key=S3_PASSWORD)

    def peak(self, sql, table):
        """The most disk space that the cache's files take during the query."""
        most = 0
        with concurrent.futures.ThreadPoolExecutor() as pool:
            query = pool.submit(self.check, sql, table)
            while concurrent.futures.wait([query], 0.005).not_done:
                with contextlib.suppress(FileNotFoundError):
                    files = list((self.folder / "cn0/datacache").iterdir())
                    # Twice, so that a file evicted meanwhile is not counted together with what replaced it.
                    most = max(most, min(sum(f.stat().st_blocks * 512 for f in files) for _ in range(2)))
            query.result()
        return most

    def watch(self):
        """Records the size of each download."""
        self.sizes = []

        def count(body):
            self.sizes.append(len(body))
            return body

        def rule(request):
            if request.method == "GET" and request.if_match:
                request.body = count
        self.proxy.reset(rule)

    @contextlib.contextmanager
    def stopped(self):
        """Yields the data cache of the stopped CN."""
        self.kill("cn0")
        yield self.folder / "cn0/datacache"
        self.back("cn0")
        self.wait("the CN", lambda: self.alive("cn") == 1)

    def uploads(self):
        return [r.path for r in self.proxy.seen if r.method == "PUT" and r.path.endswith(".parquet")]

    def check(self, sql, table):
        assert list(self.sql(sql.format(table))) == self.oracle.execute(sql.format("t")).fetchall()


@pytest.fixture(scope="module")
def engine(request):
    cache = getattr(request, "param", CACHE)
    with Counted(be=0, cn=1, worker_conf=f"datacache_disk_size = {cache}\nnum_cores = 2\n") as e, duckdb.connect() as oracle:
        path = e.folder / "t.parquet"
        e.oracle = oracle
        e.oracle.execute("CREATE TABLE t AS " + ROWS.format(0, GROUP * GROUPS))
        e.oracle.execute(f"COPY t TO '{path}' (ROW_GROUP_SIZE {GROUP})")
        e.data = path.read_bytes()
        e.s3.create_bucket(Bucket="lake")
        e.sql("CREATE DATABASE d")
        e.sql("SET GLOBAL roost_bucket_hedging = false")  # it repeats slow requests
        yield e
        del e.oracle
        e.proxy.shutdown()


@pytest.fixture
def lake(engine, request):
    """A file that is not cached yet."""
    key = request.node.originalname
    engine.s3.put_object(Bucket="lake", Key=key, Body=engine.data)
    engine.watch()
    return (f"FILES('path' = 's3://lake/{key}', 'format' = 'parquet', 'aws.s3.endpoint' = '{engine.proxy.url}', "
            f"'aws.s3.access_key' = '{S3_USER}', 'aws.s3.secret_key' = '{S3_PASSWORD}', 'aws.s3.enable_path_style_access' = 'true')")


def test_pruned_row_groups_are_not_downloaded(engine, lake):
    engine.check("SELECT max(v) FROM {} WHERE k BETWEEN 500000 AND 500100", lake)
    assert 0 < sum(engine.sizes) < len(engine.data) / 40
    assert len(engine.sizes) <= 4
    engine.watch()
    engine.check("SELECT min(v) FROM {} WHERE k BETWEEN 500000 AND 500200", lake)
    assert not engine.sizes


def test_limit_ends_the_download(engine, lake):
    assert len(engine.sql(f"SELECT * FROM {lake} LIMIT 1")) == 1
    assert 0 < sum(engine.sizes) < len(engine.data) / 4


def test_file_of_ten_times_the_cache(engine, lake):
    assert engine.peak(TOTALS, lake) < CACHE * 1.1
    assert 10 * CACHE < sum(engine.sizes) < len(engine.data) * 1.1
    assert len(engine.sizes) < 2 * GROUPS


def test_failed_download_names_the_object(engine, lake):
    engine.check("SELECT count(*) FROM {}", lake)
    engine.proxy.reset(lambda r: r.if_match and vars(r).update(answer=(403, "AccessDenied")))
    with pytest.raises(pymysql.Error, match="s3://lake/test_failed_download"):
        engine.sql(TOTALS.format(lake))
    engine.proxy.reset()
    engine.check(TOTALS + " WHERE k < 20000", lake)


def test_stalled_and_cancelled_download_blocks_nobody(engine, lake):
    stalled, over = threading.Event(), threading.Event()
    engine.check("SELECT count(*) FROM {}", lake)

    def rule(request):
        if request.headers.get("Range", "").startswith("bytes=0-"):
            stalled.set()
            over.wait(PATIENCE)

    def victim():
        with contextlib.suppress(pymysql.Error):
            connection.query(TOTALS.format(lake) + " WHERE k < 100")
    engine.proxy.reset(rule)
    with contextlib.closing(engine.connect()) as connection:
        thread = threading.Thread(target=victim)
        thread.start()
        assert stalled.wait(PATIENCE)
        engine.check(TOTALS + " WHERE k BETWEEN 500000 AND 500100", lake)
        assert thread.is_alive()
        engine.sql(f"KILL QUERY {connection.thread_id()}")
        thread.join()
    over.set()
    engine.check(TOTALS + " WHERE k < 100", lake)


@pytest.mark.long("limits")
@pytest.mark.parametrize("model", ["DUPLICATE", "PRIMARY"])
def test_shared_data_table_larger_than_the_cache(engine, lake, model):
    table = f"d.t_{model}"
    engine.sql(f"CREATE TABLE {table} (k BIGINT NOT NULL, v VARCHAR(40), n BIGINT) {model} KEY (k) DISTRIBUTED BY HASH(k) "
               "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
    if model == "PRIMARY":
        engine.sql(f"INSERT INTO {table} VALUES (7, 'replaced', 0)")
    engine.sql(f"INSERT INTO {table} SELECT * FROM {lake} WHERE k < 400000")
    engine.sql(f"ANALYZE TABLE {table}")
    engine.watch()
    assert engine.peak(TOTALS + " WHERE k < 400000", table) < CACHE * 1.1
    assert sum(engine.sizes) > CACHE


@pytest.mark.long("limits")
def test_uncached_table_is_downloaded_by_every_query(engine, lake):
    engine.sql(f"CREATE TABLE d.cold {SHARED[:-1]}, 'datacache.enable' = 'false') AS SELECT k, n % 5000 n, v FROM {lake} WHERE k < 20000")
    engine.sql("ANALYZE TABLE d.cold")
    for i in range(1, 4):
        engine.watch()
        assert engine.scalar(f"SELECT sum(c) FROM (SELECT n, count(*) c FROM d.cold WHERE k > -{i} GROUP BY n) x") == 20000
        assert engine.sizes


def test_a_report_on_a_new_table_downloads_nothing(engine, lake):
    engine.sql(f"CREATE TABLE d.posted {SHARED} AS SELECT * FROM {lake} WHERE k < 10000")
    written, = engine.uploads()
    engine.check(TOTALS + " WHERE k < 10000", "d.posted")
    assert [r.method for r in engine.proxy.seen if r.path == written] == ["PUT"]


def test_exports_leave_the_data_of_a_report_cached(engine, lake):
    def files(key):
        return re.sub(r"s3://lake/\w+", f"s3://lake/{key}", lake)
    with engine.stopped() as cache:  # Protected files of earlier tests would leave no room for one exported file.
        shutil.rmtree(cache)
    engine.sql(f"CREATE TABLE d.reported {SHARED} AS SELECT * FROM {lake} WHERE k < 5000")
    reported, = engine.uploads()
    engine.check(TOTALS + " WHERE k < 5000", "d.reported")
    part = io.BytesIO()
    pq.write_table(engine.oracle.sql("FROM t WHERE k < 30000").to_arrow_table(), part, compression="none", use_dictionary=False)
    engine.watch()
    for month in range(6):
        engine.s3.put_object(Bucket="lake", Key=f"month{month}", Body=part.getvalue())
        engine.sql(f"INSERT INTO {files(f'exported{month}/')} SELECT * FROM {files(f'month{month}')}")
    assert sum(engine.sizes) > 2 * CACHE
    with engine.stopped():  # The executor's memory must not answer.
        engine.watch()
    assert engine.scalar("SELECT count(DISTINCT v) FROM d.reported WHERE n + k >= 0") == 5000
    assert reported not in [r.path for r in engine.proxy.seen]


def flip(data, at):
    return data[:at] + bytes([data[at] ^ 16]) + data[at + 1:]


@pytest.fixture
def small(engine, lake, request):
    """A table of one object that fits the cache."""
    table = f"d.{request.node.originalname}"
    engine.sql(f"CREATE TABLE {table} {SHARED} AS SELECT * FROM {lake} WHERE k < 10000")
    engine.sql(f"ANALYZE TABLE {table}")
    return table


def test_damaged_cache_is_fetched_again(engine, small):
    query = TOTALS + " WHERE k < 10000"
    engine.check(query, small)
    for position in (lambda n: n // 2, lambda n: n - 30):
        with engine.stopped() as cache:
            for path in cache.iterdir():
                if path.suffix in (".parquet", ".column") and path.stat().st_size < CACHE:
                    path.write_bytes(flip(path.read_bytes(), position(path.stat().st_size)))
        engine.watch()
        engine.check(query, small)
        assert engine.sizes


@pytest.mark.long("limits")
def test_damaged_object_fails_with_its_name(engine, small):
    path, = engine.uploads()
    bucket, key = path[1:].split("/", 1)
    data = engine.s3.get_object(Bucket=bucket, Key=key)["Body"].read()
    assert pq.read_table(io.BytesIO(data)).num_rows == 10000, "other readers ignore the checksums"
    with engine.stopped() as cache:
        shutil.rmtree(cache)
    for at in (len(data) // 2, data.rindex(b"RoostCRC"), len(data) - 30):
        engine.proxy.reset(lambda r, at=at: r.path == path and vars(r).update(body=lambda body: flip(body, at)))
        with pytest.raises(pymysql.Error, match=f"s3:/{path} is damaged"):
            engine.sql(TOTALS.format(small))
    engine.proxy.reset()
    engine.check(TOTALS + " WHERE k < 10000", small)


@pytest.mark.long("limits")
def test_objects_are_uploaded_while_the_statement_runs(engine):
    """The last row fails, and the uploads are deleted."""
    engine.sql(f"CREATE TABLE d.backfill (x DOUBLE NOT NULL) {SHARED}")
    insert = "INSERT INTO d.backfill SELECT if(range = {}, NULL, range * range % 1000003 % 7) FROM range(4000000)"
    engine.proxy.reset()
    with pytest.raises(pymysql.Error, match="(?i)null"):
        engine.sql(insert.format(3999999))
    assert engine.uploads()
    bucket, key = engine.uploads()[0][1:].split("/", 1)
    assert engine.s3.list_objects_v2(Bucket=bucket, Prefix=key.rpartition("/")[0] + "/")["KeyCount"] == 0
    engine.sql(insert.format(-1))
    want = engine.oracle.execute("SELECT count(*), sum(range * range % 1000003 % 7) FROM range(4000000)").fetchall()
    assert list(engine.sql("SELECT count(*), sum(x) FROM d.backfill")) == want


@pytest.mark.long("limits")
@pytest.mark.parametrize("engine", [1 << 30], indirect=True)
def test_scan_reads_ahead(engine, lake):
    """Otherwise each of the two threads would wait for a round trip for each column chunk."""
    active, counts, record = [], [], engine.proxy.rule

    def rule(request):
        record(request)
        active.append(request)
        counts.append(len(active))
        time.sleep(0.05)
        active.pop()
    engine.proxy.reset(rule)
    engine.check("SELECT sum(n) FROM {}", lake)
    assert max(counts) > 4
    assert len(engine.sizes) < GROUPS * 1.1
    assert sum(engine.sizes) < len(engine.data) / 5


@pytest.mark.long("limits")
@pytest.mark.parametrize("engine", [1 << 30], indirect=True)
def test_concurrent_scans_share_downloads(engine, lake):
    """Short tasks end while they serve the reads of long ones."""
    queries = [f"SELECT sum(n), sum(k) FROM {{}} WHERE k < {last + i}" for i in range(3) for last in (400000, 9000, 150000)]
    with concurrent.futures.ThreadPoolExecutor(len(queries)) as pool:
        answers = list(pool.map(lambda sql: list(engine.sql(sql.format(lake))), queries))
    assert answers == [engine.oracle.execute(sql.format("t")).fetchall() for sql in queries]
    assert sum(engine.sizes) < len(engine.data) / 6
