"""FILES(): Parquet files in a bucket as a table, on compute nodes and, without any, on backends; next to what DuckDB reads."""

import datetime
import tempfile
from decimal import Decimal

import boto3
import botocore.exceptions
import duckdb
import pymysql
import pytest
from faults_fixture import S3_PASSWORD, S3_USER, Faulty

DAY = datetime.date(2024, 2, 29)


def parquet(select):
    """The bytes of a file with these rows, as another program writes it."""
    with tempfile.TemporaryDirectory() as folder:
        duckdb.sql(f"COPY ({select}) TO '{folder}/f.parquet' (FORMAT parquet)")
        with open(f"{folder}/f.parquet", "rb") as file:
            return file.read()


@pytest.fixture(scope="module", params=[1, 0], ids=["compute-node", "backends"])
def engine(request):
    with Faulty(be=2, cn=request.param) as e:
        endpoint = e.conf("fe")["aws_s3_endpoint"]
        bucket = boto3.client("s3", endpoint_url=endpoint, region_name="us-east-1", aws_access_key_id=S3_USER,
                              aws_secret_access_key=S3_PASSWORD)

        def made():
            try:
                return bucket.create_bucket(Bucket="lake")
            except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
                return None

        e.wait("the object store answers", made)
        for month in 1, 2, 3:
            rows = (f"SELECT {month} AS month, i AS id, 'v' || i AS name, (i / 4)::DECIMAL(10,2) AS price, DATE '2024-02-29' AS day, "
                    f"TIMESTAMP '2024-02-29 01:02:03' AS at, i::UINTEGER AS small, [i, NULL] AS list FROM range(1000) t(i)")
            bucket.put_object(Bucket="lake", Key=f"sales/m={month}/part 0.parquet", Body=parquet(rows))
        bucket.put_object(Bucket="lake", Key="sales/readme.txt", Body=b"no parquet")
        e.sql("CREATE DATABASE d")
        e.keys = (f"'aws.s3.access_key' = '{S3_USER}', \"aws.s3.secret_key\" = \"{S3_PASSWORD}\", "
                  f"'aws.s3.endpoint' = '{endpoint}'")
        yield e


def refused(engine, statement, words, **who):
    with pytest.raises(pymysql.MySQLError) as error:
        engine.sql(statement, **who)
    assert words in error.value.args[1], error.value


def test_rows(engine):
    files = f"FILES('path' = 's3://lake/sales/*/*.parquet', 'format' = 'parquet', {engine.keys})"
    assert engine.sql(f"SELECT count(*), sum(id), min(name), max(price) FROM {files}") == ((3000, 1498500, "v0", Decimal("249.75")),)
    assert engine.sql(f"SELECT f.month, f.day, f.at, f.small, f.list FROM {files} f WHERE id = 7 ORDER BY 1 LIMIT 1") == (
        (1, DAY, datetime.datetime(2024, 2, 29, 1, 2, 3), 7, "[7,null]"),)
    one = files.replace("*/*", "m=2/part 0")
    assert engine.sql(f"SELECT DISTINCT month FROM {one}") == ((2,),)
    assert engine.sql(f"SELECT a.id FROM {one} a JOIN {files} b ON a.id = b.id AND b.month = 3 WHERE a.id < 2 ORDER BY 1") == ((0,), (1,))


def test_a_table_is_filled(engine):
    files = f"FILES('path' = 's3://lake/sales/*/*.parquet', {engine.keys})"
    engine.sql(f"CREATE TABLE d.made AS SELECT month, id, name, price, day FROM {files}")
    engine.sql(f"INSERT INTO d.made SELECT 4, id, name, price, day FROM {files} WHERE month = 1")
    assert engine.sql("SELECT month, count(*) FROM d.made GROUP BY 1 ORDER BY 1") == ((1, 1000), (2, 1000), (3, 1000), (4, 1000))
    engine.sql("DROP TABLE d.made")


def test_rows_go_into_files(engine):
    engine.sql("CREATE TABLE d.source (k INT, price DECIMAL(10,2), day DATE, name STRING) DUPLICATE KEY(k) "
               "DISTRIBUTED BY HASH(k) BUCKETS 2")
    engine.sql("INSERT INTO d.source SELECT generate_series, generate_series / 4, '2024-02-29', NULL "
               "FROM TABLE(generate_series(1, 1000))")
    engine.sql(f"INSERT INTO FILES('path' = 's3://lake/made/', 'format' = 'parquet', {engine.keys}) "
               "SELECT k, price, day, name FROM d.source")
    back = f"FILES('path' = 's3://lake/made/*', {engine.keys})"
    assert engine.sql(f"SELECT count(*), sum(price), min(day), count(name) FROM {back}") == ((1000, Decimal("125125.00"), DAY, 0),)
    refused(engine, f"INSERT INTO FILES('path' = 's3://lake/*', {engine.keys}) SELECT 1 AS x", "must be a directory")
    refused(engine, f"INSERT OVERWRITE FILES('path' = 's3://lake/made/', 'format' = 'parquet', {engine.keys}) SELECT 1 AS x",
            "INSERT OVERWRITE FILES() is not supported")
    engine.sql("DROP TABLE d.source")


def test_keys(engine):
    """Those of the cluster are root's; nobody sees those of others."""
    own = "SELECT count(*) FROM FILES('path' = 's3://lake/sales/m=1/*.parquet')"
    assert engine.sql(own) == ((1000,),)
    engine.sql("CREATE USER ann")
    refused(engine, own, "the cluster's credentials", user="ann")
    assert engine.sql(own.replace("')", f"', {engine.keys})"), user="ann") == ((1000,),)
    shown = " ".join(str(row) for row in engine.sql("SHOW PROFILELIST"))
    assert S3_PASSWORD not in shown
    engine.sql("DROP USER ann")


@pytest.mark.parametrize("options,words", [
    ("'path' = 's3://lake/none/*'", "nothing in bucket lake matches none/*"),
    ("'path' = 's3://lake/sales/readme.txt'", "cannot read s3://lake/sales/readme.txt"),
    ("'path' = '/tmp/x'", "s3://bucket/folder/file"), ("'format' = 'parquet'", "needs a \"path\""),
    ("'path' = 's3://lake/x', 'format' = 'avro'", "parquet, orc, csv"),
    ("'path' = 's3://lake/x', 'color' = 'red'", "\"color\" is not supported"),
    ("'path' = 's3://nowhere/x'", "nowhere"), ("path = 'x'", "requires properties"),
])
def test_what_is_wrong_is_named(engine, options, words):
    refused(engine, f"SELECT * FROM FILES({options})", words)
