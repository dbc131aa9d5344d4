"""Buckets that are folders on the disk: tables in them, FILES() over what people put there, and nothing beside them."""

import shutil

import duckdb
import pymysql
import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("my data") / "buckets"
    (buckets / "roost").mkdir(parents=True)
    where = f"roost_bucket_path = {buckets}"
    with Engine(be=1, cn=1, fe_conf=f"{where}\naws_s3_path = roost/tables", worker_conf=where) as e:
        e.buckets = buckets
        e.sql("CREATE DATABASE d")
        yield e


def test_a_table(engine):
    engine.sql("CREATE TABLE d.facts (k INT, v STRING) DUPLICATE KEY(k) DISTRIBUTED BY HASH(k) "
               "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
    engine.sql("INSERT INTO d.facts SELECT generate_series, concat('v', generate_series) FROM TABLE(generate_series(1, 1000))")
    assert engine.sql("SELECT count(*), sum(k), max(v) FROM d.facts") == ((1000, 500500, "v999"),)
    objects = [p for p in (engine.buckets / "roost/tables").rglob("*") if p.is_file()]
    assert objects and duckdb.sql(f"SELECT count(*) FROM read_parquet('{objects[0]}')").fetchall() == [(1000,)]
    # Put back from a backup it is the same table, also for a node that has read nothing of it yet.
    shutil.copytree(engine.buckets, f"{engine.buckets}.backup")
    shutil.rmtree(engine.buckets / "roost")
    shutil.copytree(f"{engine.buckets}.backup/roost", engine.buckets / "roost")
    engine.processes.pop("cn0").stop()
    shutil.rmtree(engine.folder / "cn0")
    engine.start_worker("cn", "cn1")
    engine.sql(f'ALTER SYSTEM DROP COMPUTE NODE "{engine.addresses["cn0"]}"')
    engine.wait_alive()
    assert engine.sql("SELECT count(*), sum(k), min(v) FROM d.facts") == ((1000, 500500, "v1"),)


def test_files(engine):
    lake = engine.buckets / "lake"
    lake.mkdir()
    for month in 1, 2:
        duckdb.sql(f"COPY (SELECT {month} AS month, i FROM range(10) t(i)) TO '{lake}/m {month}.parquet' (FORMAT parquet)")
    files = "FILES('path' = 's3://lake/*.parquet', 'format' = 'parquet')"
    assert engine.sql(f"SELECT month, sum(i) FROM {files} GROUP BY 1 ORDER BY 1") == ((1, 45), (2, 45))
    duckdb.sql(f"COPY (SELECT 2 AS month, 100 + i AS i FROM range(10) t(i)) TO '{lake}/m 2.parquet' (FORMAT parquet)")
    assert engine.sql(f"SELECT month, sum(i) FROM {files} GROUP BY 1 ORDER BY 1") == ((1, 45), (2, 1045))
    engine.sql("INSERT INTO FILES('path' = 's3://lake/made/', 'format' = 'parquet') SELECT 1 AS a")
    assert engine.sql("SELECT a FROM FILES('path' = 's3://lake/made/*', 'format' = 'parquet')") == ((1,),)


@pytest.mark.parametrize("path, options, words", [
    ("s3://lake/../../be0/*", "", "no name that a file can have"),
    ("s3://.aside/*", "", "begins with a dot"),
    ("s3://misspelt/*", "", "there is no such bucket"),
    # With keys of one's own nobody gets to the folder.
    ("s3://roost/*", ", 'aws.s3.access_key' = '', 'aws.s3.secret_key' = '', 'aws.s3.endpoint' = 'file:'", "s3."),
    ("s3://roost/*", ", 'aws.s3.access_key' = 'a', 'aws.s3.secret_key' = 'b', 'aws.s3.endpoint' = 'file://'", "s3.endpoint"),
])
def test_nothing_else_is_reached(engine, path, options, words):
    with pytest.raises(pymysql.MySQLError) as error:
        engine.sql(f"SELECT * FROM FILES('path' = '{path}', 'format' = 'parquet'{options})")
    assert words in error.value.args[1], error.value
