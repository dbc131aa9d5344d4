"""Runs each file of cases/ in a database of its own, on local and on shared-data tables."""

import os
import pathlib
import re

import pytest

import sqllogic
from engine_fixture import Engine

pytestmark = pytest.mark.quick
CASES = pathlib.Path(__file__).with_name("cases")
# Not the files with corr(), which summaries do not answer, and whose last digit differs in the scan.
AGGREGATES = re.compile(r"\A(?!.*\bcorr\().*(\b(sum|avg|min|max)\(|GROUP BY)", re.I | re.S)


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("buckets")
    (buckets / "roost").mkdir()
    where = f"roost_bucket_path = {buckets}"
    with Engine(be=2, cn=1, fe_conf=f"{where}\naws_s3_path = roost", worker_conf=where) as e:
        e.buckets = buckets
        yield e


@pytest.fixture
def cursor(engine):
    engine.sql("DROP DATABASE IF EXISTS test FORCE")
    engine.sql("CREATE DATABASE test")
    with engine.connect(database="test", conv={}, autocommit=None) as connection, connection.cursor() as c:
        yield c


@pytest.mark.long("variants", cases=".*shared-data")
@pytest.mark.parametrize("storage", sqllogic.STORAGES)
@pytest.mark.parametrize("name", sorted(str(path.relative_to(CASES)) for path in CASES.rglob("*.test")))
def test_case(cursor, name, storage):
    sqllogic.run(name, (CASES / name).read_text(), cursor, storage)


@pytest.mark.long("variants")
@pytest.mark.parametrize("name", sorted(str(p.relative_to(CASES)) for p in CASES.rglob("*.test") if AGGREGATES.search(p.read_text())))
def test_case_with_summaries(cursor, name):
    cursor.execute("SET roost_scan_aggregation_rows = 1, roost_scan_summaries = 'force'")
    sqllogic.run(name, (CASES / name).read_text(), cursor, "local")


@pytest.mark.parametrize("text, message", [
    ("query I\nSELECT 1\n----\n2", "got:\n1"),
    ("query I\nSELECT 1\n----", "got:\n1"),
    ("query I\nSELECT 1, 2\n----\n1\n2", "2 columns"),
    ("# comment\n\nstatement ok\nSELECT * FROM missing", "(?s)case:3: .*failed: 1146"),
    ("statement error 1049\nSELECT * FROM missing", "failed: 1146"),
    ("statement error 1146\nSELECT 1", "succeeded"),
    ("statement count 2\nSELECT 1", "1 rows affected"),
    ("onlyif locl\nstatement ok\nSELECT 1", "unknown record"),
])
def test_runner_reports_a_mismatch(cursor, text, message):
    with pytest.raises((AssertionError, ValueError), match=message):
        sqllogic.run("case", text, cursor, "local")


@pytest.mark.parametrize("storage", sqllogic.STORAGES)
@pytest.mark.parametrize("definition", ["(k INT)", "(k INT) PROPERTIES ('replication_num' = '1')", "AS SELECT 1 AS k"])
def test_runner_chooses_the_storage(engine, cursor, definition, storage):
    def objects():
        """The directories of dropped tables are removed meanwhile, which fails Path.rglob()."""
        return {name for _, _, names in os.walk(engine.buckets) for name in names if name.endswith(".parquet")}
    before = objects()
    sqllogic.run("case", f"statement ok\nCREATE TABLE t {definition}\n\nstatement ok\nINSERT INTO t VALUES (1)", cursor, storage)
    assert bool(objects() - before) == (storage == "shared-data")
