"""Writes to object storage that are larger than the CN's disk."""
import re
import subprocess

import pyarrow.compute as pc
import pyarrow.dataset
import pyarrow.fs
import pytest
from conftest import privileged
from faults_fixture import S3_PASSWORD, S3_USER, Faulty

pytestmark = [pytest.mark.skipif(not privileged(), reason="it mounts a file system"), pytest.mark.long("variants")]
ROWS = 1_200_000
SOURCE = f"SELECT range k, {', '.join(f'rand() x{i}' for i in range(10))}, concat('a ', range % 6) p FROM range({ROWS})"  # 90 MB


@pytest.fixture(scope="module")
def engine():
    e = Faulty(be=0, cn=1, worker_conf="datacache_disk_size = 1M\nmem_limit = 500M\nnum_cores = 2")
    disk = e.folder / "cn0"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=60m", "none", disk], check=True)
    try:
        with e:
            endpoint = re.search(r"aws_s3_endpoint = (\S+)", e.fe_conf)[1]
            e.access = (f"'aws.s3.endpoint' = '{endpoint}', 'aws.s3.access_key' = '{S3_USER}', 'aws.s3.secret_key' = '{S3_PASSWORD}', "
                        "'aws.s3.region' = 'us-east-1', 'aws.s3.enable_path_style_access' = 'true'")
            e.store = pyarrow.fs.S3FileSystem(access_key=S3_USER, secret_key=S3_PASSWORD, region="us-east-1", endpoint_override=endpoint)
            yield e
    finally:
        subprocess.run(["umount", "-l", disk], check=True)


def check(engine, directory):
    """Each row is there once, and each file has one partition. Returns those by path."""
    files = pyarrow.dataset.dataset(f"roost/{directory}", filesystem=engine.store).get_fragments()
    tables = {file.path: file.to_table(columns=["k", "p"]) for file in files}
    assert sum(pc.sum(t["k"]).as_py() for t in tables.values()) == ROWS * (ROWS - 1) // 2
    assert all(len(pc.unique(t["p"])) == 1 for t in tables.values())
    return {path: t["p"][0].as_py() for path, t in tables.items()}


def test_a_partitioned_iceberg_table(engine):
    engine.sql("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
               f"'iceberg.catalog.warehouse' = 's3://roost/lake', {engine.access})")
    engine.sql("CREATE DATABASE lake.d")
    engine.sql(f"CREATE TABLE lake.d.t PARTITION BY (p) AS {SOURCE}")
    check(engine, "lake/d/t/data")
    assert engine.scalar("SELECT count(*) FROM lake.d.t WHERE p = 'a 1'") == ROWS // 6


def test_a_partitioned_unload(engine):
    files = f"FILES('format' = 'parquet', {engine.access}, 'path' = 's3://roost/parquet/"
    engine.sql(f"INSERT INTO {files}', 'partition_by' = 'p', 'target_max_file_size' = '2000000') {SOURCE}")
    assert all(path.split("/")[2] == f"p={p.replace(' ', '%20')}" for path, p in check(engine, "parquet").items())


def test_a_csv_unload(engine):
    files = f"FILES('format' = 'csv', {engine.access}, 'path' = 's3://roost/csv/"
    engine.sql(f"INSERT INTO {files}', 'target_max_file_size' = '4000000') SELECT repeat('x', 900) FROM range(100000)")
    assert sum(f.size for f in engine.store.get_file_info(pyarrow.fs.FileSelector("roost/csv"))) == 901 * 100000
