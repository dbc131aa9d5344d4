"""What a compute node does with the objects of a bucket: it fetches the columns that are read, keeps them
decoded, and answers the same either way."""

import random
import shutil

import pytest

from faults_fixture import Faulty, call

ROWS = 300000


class Bucket(Faulty):
    def cache(self, name):
        text = call(int(self.conf("cn0")["be_http_port"]), "GET", "/metrics")[2]
        return next(int(float(line.split()[-1])) for line in text.splitlines() if line.startswith(f"roost_datacache_{name} "))

    def fresh(self):
        """The compute node comes back without anything in its cache."""
        self.kill("cn0")
        shutil.rmtree(self.folder / "cn0/datacache")
        self.back("cn0")
        self.wait("the compute node", lambda: self.alive("cn") == 1)


@pytest.fixture(scope="module")
def engine():
    with Bucket(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.o (k BIGINT NOT NULL, g INT, v VARCHAR(40), w VARCHAR(40)) DISTRIBUTED BY HASH(k) BUCKETS 1 "
              "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        chance = random.Random(1)
        rows = "".join(f"{i}\t{i % 17}\t{chance.getrandbits(100):x}\t{chance.getrandbits(100):x}\n" for i in range(ROWS))
        assert e.stream_load("d", "o", rows)["Status"] == "Success"
        # Statistics read every column, once: the node keeps them beside its cache.
        e.wait("statistics", lambda: any((e.folder / "cn0/stats").glob("*")))
        yield e


NUMBERS = "SELECT g, count(*), sum(k) FROM d.o GROUP BY g ORDER BY g"
TEXTS = "SELECT count(*), count(DISTINCT v), max(length(w)) FROM d.o WHERE k % 300 = 0"
WANT = [(g, len(range(g, ROWS, 17)), sum(range(g, ROWS, 17))) for g in range(17)]


def test_columns_that_nobody_reads_are_not_fetched(engine):
    assert list(engine.sql(NUMBERS)) == WANT
    assert engine.sql(TEXTS) == ((1000, 1000, 25),)
    whole, = (file.stat().st_size for file in (engine.folder / "cn0/datacache").glob("*.parquet"))
    assert engine.scalar("SELECT data_length FROM information_schema.tables WHERE table_name = 'o'") == whole
    engine.fresh()
    assert list(engine.sql(NUMBERS)) == WANT
    part = engine.cache("fetched_bytes_total")
    assert 0 < part < whole / 4, (part, whole)
    columns = sum(file.stat().st_size for file in (engine.folder / "cn0/datacache").glob("*.column"))
    assert engine.cache("used_bytes") == columns + part + -part % 4096  # whole blocks
    assert engine.sql(TEXTS) == ((1000, 1000, 25),)  # the same file has the rest now
    assert engine.cache("objects") == 1
    assert whole * 0.9 < engine.cache("fetched_bytes_total") <= whole
    # And after a restart of the node, which keeps its cache.
    engine.kill("cn0")
    engine.back("cn0")
    engine.wait("the compute node", lambda: engine.alive("cn") == 1)
    assert engine.sql(TEXTS) == ((1000, 1000, 25),)
    assert engine.cache("fetched_bytes_total") == 0


def test_the_first_query_caches_its_columns(engine):
    engine.fresh()
    assert list(engine.sql(NUMBERS)) == WANT
    pieces = engine.cache("columns")
    assert pieces >= 2
    engine.kill("cn0")
    (engine.folder / "cn0/recent_columns.json").unlink(missing_ok=True)
    data, = (engine.folder / "cn0/datacache").glob("*.parquet")
    with data.open("r+b") as file:  # any read of its row groups would count as damage
        file.write(bytes(data.stat().st_size // 2))
    engine.back("cn0")
    engine.wait("the compute node", lambda: engine.alive("cn") == 1)
    assert list(engine.sql(NUMBERS)) == WANT
    assert [engine.cache(name) for name in ("columns", "columns_reads_total", "damaged_total")] == [pieces, 1, 0]
    assert engine.sql(TEXTS) == ((1000, 1000, 25),)
    assert engine.cache("damaged_total") > 0


def test_a_lone_cn_aggregates_once_for_a_local_table(engine):
    engine.sql("CREATE TABLE d.totals (v VARCHAR(40), n BIGINT) PROPERTIES ('replication_num' = '1')")
    with engine.connect(autocommit=True, init_command="SET enable_profile = true") as link, link.cursor() as c:
        c.execute("INSERT INTO d.totals SELECT v, count(*) FROM d.o GROUP BY v")
        c.execute("SELECT last_query_id()")
        c.execute("ANALYZE PROFILE FROM %s", c.fetchone())
        profile = "\n".join(line for line, in c.fetchall())
    assert "on BE nodes" in profile
    assert "shuffle" not in profile
    assert engine.sql("SELECT count(*), sum(n) FROM d.totals") == ((ROWS, ROWS),)


@pytest.mark.long("variants")
@pytest.mark.parametrize("partitions", ["", "PARTITION BY date_trunc('month', day)"], ids=["plain", "partitioned"])
def test_a_write_to_a_key_table_caches_its_objects(engine, partitions):
    table, rows = f"d.written{len(partitions)}", ROWS
    engine.sql(f"CREATE TABLE {table} (k BIGINT NOT NULL, day DATE NOT NULL, v LARGEINT, a ARRAY<INT>) PRIMARY KEY (k, day) {partitions} "
               "DISTRIBUTED BY HASH(k) BUCKETS 2 PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
    engine.fresh()
    engine.sql(f"INSERT INTO {table} SELECT k, if(k < 100, '2025-01-05', '2025-02-05'), k, [k] "
               f"FROM (SELECT k * 7919 % {rows} AS k FROM d.o) shuffled")
    fetched = engine.cache("fetched_bytes_total")
    assert engine.scalar(f"SELECT sum(a[1]) FROM {table}") == sum(range(rows))
    assert engine.cache("fetched_bytes_total") == fetched
    engine.sql(f"UPDATE {table} SET v = -k WHERE k % 1009 = 0")
    log = engine.processes["fe"].log
    engine.wait("delete vectors", lambda: any(f"table={table} " in line and "stored delete vectors" in line
                                              for line in log.read_text().splitlines()))
    for _ in "warm", "cold":
        got, = engine.sql(f"SELECT count(*), count(DISTINCT k), sum(v), sum(a[1]), count(if(day < '2025-02-01', 1, NULL)) FROM {table} "
                          "WHERE rand() < 2")
        assert tuple(map(int, got)) == (rows, rows, sum(k if k % 1009 else -k for k in range(rows)), sum(range(rows)), 100)
        assert engine.sql(f"SELECT count(*) FROM {table} WHERE day = '2025-01-05'") == ((100,),)
        engine.fresh()


@pytest.mark.long("variants", cases="(?!n-INT)")
@pytest.mark.parametrize(("number", "kind"), [("n", "INT"), ("wide", "LARGEINT"), ("FILE_ROW_NUMBER", "BIGINT"), ("file_index", "BIGINT")])
def test_a_new_cn_reads_a_primary_key_table(engine, number, kind):
    table, model = f"d.keyed_{number}", {}
    engine.sql(f"CREATE TABLE {table} (k BIGINT NOT NULL, {number} {kind}, v VARCHAR(200)) PRIMARY KEY(k) DISTRIBUTED BY HASH(k) "
               "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
    for version, keys in enumerate((range(150000), range(100000, 170000, 7))):
        engine.sql(f"INSERT INTO {table} SELECT range, {version}, sha2(concat(range), 256) "
                   f"FROM range({keys.start}, {keys.stop}, {keys.step})")
        model |= dict.fromkeys(keys, version)
    engine.sql(f"DELETE FROM {table} WHERE k % 1000 = 1")
    engine.sql(f"ANALYZE TABLE {table}")
    engine.fresh()

    def check(low):
        rows = {k: n for k, n in model.items() if k >= low and k % 1000 != 1}
        got, = engine.sql(f"SELECT count(*), sum(k), sum({number}), min(length(v)) FROM {table} WHERE k >= {low}")
        assert tuple(map(int, got)) == (len(rows), sum(rows), sum(rows.values()), 64)
    for low in (140000, 0, 1):
        check(low)


@pytest.mark.parametrize(("kind", "bits"), [("INT", 32), ("BIGINT", 64)])
def test_differences_that_overflow_survive_delta_encoding(engine, kind, bits):
    values = [(2 ** (bits - 1) - 1 - i // 3, i // 3 - 2 ** (bits - 1), None)[i % 3] for i in range(9000)]
    engine.sql(f"CREATE TABLE d.extreme{bits} (k INT, v {kind}) PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
    with engine.connect(autocommit=True) as con:
        con.cursor().executemany(f"INSERT INTO d.extreme{bits} VALUES (%s, %s)", list(enumerate(values)))
    assert [v for v, in engine.sql(f"SELECT v FROM d.extreme{bits} ORDER BY k")] == values
    some = engine.sql(f"SELECT v FROM d.extreme{bits} WHERE k % 4100 > 4000 ORDER BY k")
    assert [v for v, in some] == values[4001:4100] + values[8101:8200]
