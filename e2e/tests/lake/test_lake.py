"""Iceberg and Hive tables in all four kinds of catalogs, judged by pyiceberg and Iceberg's Java library. ROOST_SOAK=1: 200 tables."""
import concurrent.futures
import datetime
import json
import os
import random
import subprocess
import urllib.parse

import duckdb
import pyarrow as pa
import pytest
import requests
from hive_metastore import ttypes
from pyiceberg.expressions import EqualTo
from pyiceberg.table import StaticTable

from lake_fixture import Lake, parquet
from lake_generator import Generated
from store_proxy import StoreProxy

SOAK = os.environ.get("ROOST_SOAK") == "1"
SEED = int(os.environ.get("ROOST_SEED", "1"))
CATALOGS = ["rest", "glue", "hive"]


@pytest.fixture(scope="module")
def lake():
    with Lake(java=True, be=1, cn=2) as e:
        yield e


def check(lake, name, made, rows):
    lake.same(name, rows)
    oracle = duckdb.connect()
    oracle.execute("SET TimeZone = 'UTC'; CREATE TABLE t AS FROM rows")
    for _ in range(12):
        where = made.rng.choice([" AND ", " OR "]).join(made.condition() for _ in range(made.rng.choice([1, 1, 2])))
        want = oracle.execute(f"SELECT id FROM t WHERE {where} ORDER BY 1".replace("`", '"')).fetchall()
        assert list(lake.sql(f"SELECT id FROM {name} WHERE {where} ORDER BY 1")) == want, where


@pytest.mark.parametrize("n", range(200 if SOAK else 3))
def test_generated_tables_are_read(lake, n):
    catalog, rng = CATALOGS[n % 3], random.Random(f"{SEED}-{n}")
    made = Generated(rng, lake.judges[catalog], f"d.read{n}")
    first, before = made.table.current_snapshot().snapshot_id, made.table.scan().to_arrow()
    for step in rng.sample([made.evolve] * 3 + [made.append, made.append, made.partition, made.delete], 7):
        step()
    check(lake, f"{catalog}.d.read{n}", made, made.table.scan().to_arrow())
    lake.same(f"{catalog}.d.read{n} FOR VERSION AS OF {first}", before)


@pytest.mark.long("variants", cases=r"[12]\]")
@pytest.mark.parametrize("n", range(60 if SOAK else 3))
def test_generated_tables_are_written(lake, n):
    catalog, rng = CATALOGS[n % 3], random.Random(f"{SEED}+{n}")
    made, name = Generated(rng, lake.judges[catalog], f"d.written{n}", writable=True), f"{catalog}.d.written{n}"
    made.partition()
    old = made.table.scan().to_arrow()
    lake.sql(f"INSERT INTO {name} SELECT id + 8, {', '.join(old.column_names[1:])} FROM {name}",
             init_command=f"SET time_zone = '{rng.choice(['UTC', '+05:30', 'Asia/Tokyo'])}'")
    new = made.table.refresh().scan().to_arrow().sort_by("id")
    assert new.drop("id").to_pylist() == 2 * old.sort_by("id").drop("id").to_pylist()
    for f in made.ordered():  # the judge prunes by our partitions and bounds
        for value in new[f.name].drop_null().to_pylist()[:1]:
            assert len(made.table.scan(EqualTo(f.name, value), ("id",)).to_arrow()) == new[f.name].to_pylist().count(value), f
    check(lake, name, made, new)


@pytest.mark.long("variants", cases="(?!rest)")
@pytest.mark.parametrize("catalog", CATALOGS)
def test_overwrite_and_manifest_merging(lake, catalog):
    name = f"{catalog}.d.merged"
    lake.sql(f"CREATE TABLE {name} (id INT, p DECIMAL(9, 1), s STRING) PARTITION BY p, s "
             "PROPERTIES ('commit.manifest.min-count-to-merge' = '3')")
    for i, p in enumerate(("-1.5", "2", "NULL", "-1.5", "3", "2")):
        lake.sql(f"INSERT INTO {name} VALUES ({i}, {p}, 'é')")
    table = lake.judges[catalog].load_table("d.merged")
    before = table.current_snapshot()
    assert len(before.manifests(table.io)) == 2
    assert sorted(e.sequence_number for m in before.manifests(table.io) for e in m.fetch_manifest_entry(table.io)) == [1, 2, 3, 4, 5, 6]
    lake.sql(f"INSERT OVERWRITE {name} SELECT id + 10, p, s FROM {name} WHERE id IN (0, 2)")
    rows = table.refresh().scan().to_arrow()
    assert sorted(rows["id"].to_pylist()) == [1, 4, 5, 10, 12] and table.current_snapshot().summary["total-records"] == "5"
    assert len(table.scan("p = 2.0").to_arrow()) == 2
    lake.same(name, rows)
    assert lake.scalar(f"SELECT count(*) FROM {name} FOR VERSION AS OF {before.snapshot_id}") == 6
    table.update_spec().remove_field("s").commit()
    lake.refused(f"INSERT OVERWRITE {name} VALUES (0, 2, '')", "earlier partition spec")
    lake.sql(f"UPDATE {name} SET id = -id WHERE id IN (1, 10, 12)")
    lake.sql(f"DELETE FROM {name} WHERE id IN (-10, 4)")
    rows = table.refresh().scan().to_arrow()
    assert sorted(rows["id"].to_pylist()) == [-12, -1, 5]
    lake.same(name, rows)


def test_a_time_column_compares_as_a_time(lake):
    times = [datetime.time(9, 5, 0, micros) for micros in (250000, 100, 0)] + [datetime.time(17)]
    rows, catalog = pa.table({"id": range(4), "t": pa.array(times, pa.time64("us"))}), CATALOGS[0]
    lake.judges[catalog].create_table("d.clock", rows.schema).append(rows)
    lake.same(f"{catalog}.d.clock", rows)
    assert lake.sql(f"SELECT id FROM {catalog}.d.clock WHERE t < '9:05:00.3' ORDER BY t") == ((2,), (1,), (0,))
    assert lake.sql(f"SELECT t, time_to_sec(t) FROM {catalog}.d.clock WHERE t = '9:05:00.250'") == (
        (datetime.timedelta(seconds=32700.25), 32700),)


def test_position_and_equality_deletes(lake):
    lake.sql("CREATE TABLE rest.d.ours PARTITION BY bucket(k, 2), s AS SELECT range id, CAST(range % 3 AS INT) k, 'ä' s FROM range(9)")
    lake.sql("INSERT OVERWRITE rest.d.ours SELECT * FROM rest.d.ours WHERE id = 0")
    names = ["ours", *(f"deletes{i}" for i in range(40 if SOAK else 2))]
    told = subprocess.check_output(lake.java("Deletes", SEED, *names), text=True)
    for name, line in zip(names, (line for line in told.splitlines() if line.startswith("rows ")), strict=True):
        want = sorted(map(tuple, json.loads(line[5:])))
        assert list(lake.sql(f"SELECT * FROM rest.d.{name} ORDER BY 1")) == want and 0 < len(want) < 84
        assert lake.sql(f"SELECT count(*) FROM rest.d.{name} WHERE k = 1") == ((sum(row[1] == 1 for row in want),),)
        with lake.judges["rest"].load_table(f"d.{name}").transaction() as change:  # deletes must still apply after a merge
            change.set_properties({"commit.manifest.min-count-to-merge": "2"})
        lake.sql(f"INSERT INTO rest.d.{name} SELECT * FROM rest.d.{name}")
        assert lake.sql(f"SELECT count(*) FROM rest.d.{name}") == ((2 * len(want),),)


@pytest.mark.long("variants", cases="(?!folder)")
@pytest.mark.parametrize("catalog", ["rest", "hive", "folder"])
def test_no_commit_is_lost_among_many_writers(lake, catalog):
    lake.sql(f"CREATE TABLE {catalog}.d.race (id BIGINT NOT NULL, tags ARRAY<STRUCT<a TINYINT>>, m MAP<STRING, DECIMAL(5, 1)>)")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda i: lake.sql(f"INSERT INTO {catalog}.d.race (id) VALUES ({i})"), range(8)))
    table = (lake.judges[catalog].load_table("d.race") if catalog in lake.judges else
             StaticTable.from_metadata("s3://lake/folder/d/race/metadata/v9.metadata.json", lake.file_io))
    assert sorted(table.scan().to_arrow()["id"].to_pylist()) == list(range(8))
    assert table.current_snapshot().summary["total-records"] == "8"


@pytest.mark.long("variants", cases="rest")
@pytest.mark.parametrize("catalog", CATALOGS)
def test_a_databases_life(lake, catalog):
    lake.sql(f"CREATE DATABASE {catalog}.life PROPERTIES ('location' = 's3://lake/life/{catalog}')")
    lake.sql(f"CREATE DATABASE IF NOT EXISTS {catalog}.life")
    here = {"database": f"{catalog}.life"}
    lake.sql("CREATE TABLE t PARTITION BY (month(d)) AS SELECT 1 k, CAST('2024-02-29' AS DATE) d", **here)
    lake.same(f"{catalog}.life.t", lake.judges[catalog].load_table("life.t").scan().to_arrow())
    assert "PARTITION BY month(`d`)" in lake.sql("SHOW CREATE TABLE t", **here)[0][1]
    assert [row[:2] for row in lake.sql(f"DESC {catalog}.life.t")] == [("k", "int"), ("d", "date")]
    lake.refused("CREATE TABLE t (k INT)", 1050, **here)
    lake.refused("CREATE TABLE u AS SELECT assert_true(k = 2) a FROM t", 1064, **here)
    assert lake.sql("SHOW TABLES", **here) == (("t",),)
    lake.refused(f"DROP DATABASE {catalog}.life", "not empty")
    lake.sql("DROP TABLE t", **here)
    lake.sql("DROP TABLE IF EXISTS t", **here)
    lake.refused("SELECT * FROM t", 1146, f"{catalog}.life.t", **here)
    lake.sql(f"DROP DATABASE {catalog}.life")
    lake.refused(f"USE {catalog}.life", 1049)


def test_pruning_time_travel_and_metadata_tables(lake):
    lake.sql("CREATE TABLE rest.d.p (id BIGINT, ts DATETIME, k INT) PARTITION BY day(ts), bucket(k, 4)")
    for half in 0, 1:
        lake.sql(f"INSERT INTO rest.d.p SELECT range, hours_add('2024-01-01', range), range % 24 FROM range({half} * 72, {half} * 72 + 72)")
    for where, files, rows in (("true", 24, 144), ("k = 7", 6, 6), ("id = 30 AND k = 6", 1, 1), ("ts < '2024-01-02'", 4, 24),
                               ("date(ts) = date_add('2024-01-01', INTERVAL 2 DAY)", 4, 24), ("id IS NULL", 0, 0),
                               ("ts < DATE '2023-12-02' + INTERVAL 1 MONTH", 4, 24), ("year(ts) = 2024", 24, 144),
                               ("year(ts) < 2024", 0, 0),
                               ("year(ts) > 2023", 24, 144), ("2024 < year(ts)", 0, 0), ("year(ts) IN (2023, 2025)", 0, 0)):
        assert f"files={files}/24" in lake.explain(f"SELECT * FROM rest.d.p WHERE {where}"), where
        assert lake.sql(f"SELECT count(*) FROM rest.d.p WHERE {where}") == ((rows,),)
    assert lake.sql("SELECT a.id, b.id FROM rest.d.p a, rest.d.p b WHERE a.id = 1 AND b.id = 140") == ((1, 140),)
    table = lake.judges["rest"].load_table("d.p")
    first = table.snapshots()[0]
    table.manage_snapshots().create_tag(first.snapshot_id, "audited").commit()
    lake.sql("REFRESH EXTERNAL TABLE rest.d.p")
    then = datetime.datetime(1970, 1, 1, 9) + datetime.timedelta(milliseconds=first.timestamp_ms)
    tokyo = {"init_command": "SET time_zone = 'Asia/Tokyo'", "database": "rest.d"}
    for clause, rows in (("VERSION AS OF 'audited'", 72), (f"FOR TIMESTAMP AS OF TIMESTAMP '{then}'", 72),
                         ("FOR TIMESTAMP AS OF (now() + INTERVAL 1 DAY)", 144)):
        assert lake.sql(f"SELECT count(x.id) FROM p {clause} x JOIN p USING (id)", **tokyo) == ((rows,),)
    lake.refused("SELECT * FROM p FOR TIMESTAMP AS OF '2001-01-01'", "no snapshot", **tokyo)
    assert lake.sql("SELECT committed_at, snapshot_id, summary['added-records'] FROM p$snapshots WHERE parent_id IS NULL",
                    **tokyo) == ((then, first.snapshot_id, "72"),)
    for name in "history", "refs", "manifests", "files", "partitions", "metadata_log_entries":
        assert len(lake.sql(f"SELECT * FROM rest.d.p${name}")) == len(getattr(table.inspect, name)()), name


def test_files_without_field_ids_go_by_the_name_mapping(lake):
    rows = pa.table({"id": [1], "a": ["x"]})
    lake.put("added.parquet", parquet(rows))
    table = lake.judges["rest"].create_table("d.added", rows.schema)
    table.add_files(["s3://lake/added.parquet"])
    table.update_schema().rename_column("a", "b").commit()
    assert lake.sql("SELECT b FROM rest.d.added") == (("x",),)


def test_partitions_of_the_hive_metastore(lake):
    def storage(folder):
        return ttypes.StorageDescriptor([ttypes.FieldSchema("id", "bigint")], f"s3://lake/{folder}", "MapredParquetInputFormat",
                                        serdeInfo=ttypes.SerDeInfo(serializationLib="ParquetHiveSerDe", parameters={}))
    with lake.judges["hive"]._client as hive:
        hive.create_table(ttypes.Table("parts", "d", sd=storage("parts"), tableType="EXTERNAL_TABLE", parameters={"EXTERNAL": "TRUE"},
                                       partitionKeys=[ttypes.FieldSchema("s", "string"), ttypes.FieldSchema("n", "int")]))
        for i, values in enumerate((["a/b: ü", "01"], ["c", "10"], ["__HIVE_DEFAULT_PARTITION__"] * 2)):
            hive.add_partition(ttypes.Partition(values, "d", "parts", sd=storage(f"elsewhere{i}"), parameters={}))
            lake.put(f"elsewhere{i}/0", parquet({"ID": [i]}))
    assert lake.sql("SELECT * FROM hive.d.parts ORDER BY 1") == ((0, "a/b: ü", 1), (1, "c", 10), (2, None, None))
    for where, found in (("s = 'a/b: ü'", 0), ("n > 9", 1), ("n = 1", 0), ("s IN ('c', 'x') AND n BETWEEN -1 AND 10", 1),
                         ("s = 'x' OR n = 10", 1), ("n IS NULL", 2), ("concat(upper(s), n) LIKE 'C1%'", 1)):
        assert lake.sql(f"SELECT id FROM hive.d.parts WHERE {where}") == ((found,),)
        assert "partitions=1," in lake.explain(f"SELECT id FROM hive.d.parts WHERE {where}")


def test_create_table_as_has_room_for_large_totals(lake):
    lake.sql("CREATE TABLE rest.d.large_total AS SELECT coalesce(sum(CAST(n * 3e15 AS DECIMAL(18, 2))), CAST(0.5 AS DECIMAL(22, 22))) v "
             "FROM TABLE(generate_series(1, 3)) s(n)")
    assert lake.sql("SELECT v FROM rest.d.large_total") == ((18 * 10**15,),)


def rest_view(lake, name, **dialects):
    version = {"version-id": 1, "timestamp-ms": 1, "schema-id": 0, "summary": {}, "default-catalog": "theirs", "default-namespace": ["d"],
               "representations": [{"type": "sql", "dialect": dialect, "sql": sql} for dialect, sql in dialects.items()]}
    schema = {"type": "struct", "schema-id": 0, "fields": [{"id": 1, "name": "half", "type": "double", "required": False}]}
    requests.post(f"http://127.0.0.1:{lake.rest_port}/v1/namespaces/d/views", timeout=60,
                  json={"name": name, "schema": schema, "view-version": version, "properties": {}}).raise_for_status()


def test_views_of_a_rest_catalog(lake):
    lake.sql("CREATE TABLE rest.d.viewed AS SELECT 7 n")
    rest_view(lake, "by_trino", spark="SELECT 0", trino='SELECT "n" / 2 FROM theirs.d.viewed')
    rest_view(lake, "by_starrocks", trino="SELECT 0", starrocks="SELECT `n` / 2 FROM viewed")
    rest_view(lake, "by_spark", spark="SELECT 0")
    rest_view(lake, "of_files", starrocks=f"SELECT * FROM FILES('path' = 's3://lake/f', 'aws.s3.endpoint' = '{lake.endpoint}')")
    assert lake.sql("SELECT * FROM rest.d.by_trino, rest.d.by_starrocks") == ((3, 3.5),)
    lake.refused("SELECT * FROM rest.d.by_spark", 1235, "'spark'")
    lake.refused("SELECT * FROM rest.d.of_files", 1235, "FILES()")
    assert "SELECT 0" in lake.sql("SHOW CREATE VIEW rest.d.by_spark")[0][1]
    lake.refused("DROP TABLE rest.d.by_trino", 1347, "DROP VIEW")
    lake.sql("DROP TABLE IF EXISTS rest.d.by_trino")
    assert {("by_trino", "VIEW"), ("viewed", "BASE TABLE")} <= set(lake.sql("SHOW FULL TABLES FROM rest.d"))
    for name in ("by_trino", "by_starrocks", "by_spark", "of_files"):
        lake.sql(f"DROP VIEW rest.d.{name}")
        lake.refused(f"SELECT * FROM rest.d.{name}", 1146)


def test_spellings_that_only_the_hive_metastore_folds_keep_the_policies(lake):
    for statement in ("CREATE TABLE hive.d.bank AS SELECT 1 n UNION ALL SELECT 2", "CREATE DATABASE spelling", "CREATE USER speller",
                      "CREATE ROW ACCESS POLICY spelling.ones AS (n BIGINT) RETURNS BOOLEAN -> n = 1",
                      "ALTER TABLE hive.d.bank ADD ROW ACCESS POLICY spelling.ones ON (n)"):
        lake.sql(statement)
    lake.sql("GRANT SELECT ON ALL TABLES IN ALL DATABASES TO speller", database="hive.d")
    names = ["d.bank", "d.`bank `", "`d `.bank", "d.`ban\N{KELVIN SIGN}`"]
    assert [lake.scalar(f"SELECT sum(n) FROM hive.{name}", user="speller") for name in names] == [1] * len(names)


def test_spellings_that_only_a_rest_catalog_accepts_keep_the_policies(lake):
    lists = True

    def fold(request):
        """A server in front of Glue or a Hive metastore folds and trims names. One may also know names that resemble nothing."""
        parts = [urllib.parse.unquote(part).strip().lower() for part in request.path.split("/")]
        path = "/".join(urllib.parse.quote({"%76ault": "vault"}.get(part, part), safe="?=") for part in parts)
        answer = requests.get(f"http://127.0.0.1:{lake.rest_port}{path}", timeout=60)
        request.reply = lambda _: (answer.status_code, {}, answer.content) if lists or parts[-1] != "tables" else (403, {}, b"{}")

    for statement in ("CREATE DATABASE rest.`d.inner`", "CREATE DATABASE rest.desk", "CREATE DATABASE folding", "CREATE USER folder",
                      "CREATE ROW ACCESS POLICY folding.ones AS (n BIGINT) RETURNS BOOLEAN -> n = 1"):
        lake.sql(statement)
    with StoreProxy(0) as server:
        server.reset(fold)
        lake.catalog("folds", {"type": "iceberg", "iceberg.catalog.type": "rest", "iceberg.catalog.uri": server.url})
        for name in ("desk.vault", "desk.`münze`", "desk.`mänze`", "`d.inner`.vault"):
            lake.sql(f"CREATE TABLE rest.{name} AS SELECT 1 n UNION ALL SELECT 2")
        for name in ("desk.vault", "desk.`münze`", "`d.inner`.vault"):
            lake.sql(f"ALTER TABLE folds.{name} ADD ROW ACCESS POLICY folding.ones ON (n)")
        lake.sql("GRANT SELECT ON ALL TABLES IN ALL DATABASES TO folder", database="folds.d")
        sums = dict.fromkeys(["DESK.VAULT", "desk.`MÜNZE`", "desk.`vault `", "`des\N{KELVIN SIGN}`.vault", "`d\x1finner`.vault",
                              "desk.`%76ault`"], 1) | {"desk.`MÄNZE`": 3}
        assert {name: lake.scalar(f"SELECT sum(n) FROM folds.{name}", user="folder") for name in sums} == sums
        lists = False  # A login that may only load tables keeps working.
        assert lake.scalar("SELECT sum(n) FROM folds.desk.`mänze`", user="folder") == 3
        server.shutdown()
