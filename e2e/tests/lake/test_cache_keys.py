"""A file is replaced by another of the same name and size, after every cache has seen it as a fact and as a dimension."""
import itertools

import pyarrow as pa
import pytest
from lake_fixture import Lake, parquet, properties
from upsert_table import ACCOUNT, Upserts

ROWS = 40000
CACHES = ["enable_query_cache = false, roost_scan_summaries = 'force', roost_scan_aggregation_rows = 1",
          "enable_query_cache = true, roost_query_cache_rows = 1"]


@pytest.fixture(scope="module")
def lake():
    with Lake(be=1, cn=1) as e:
        e.sql("CREATE DATABASE own")
        e.sql(f"CREATE TABLE glue.d.facts AS SELECT range AS k FROM range({3 * ROWS})")
        yield e


def rows(amount):
    return pa.table({"k": range(ROWS), "amount": [amount] * ROWS, "s": [{"name": f"n{amount}"}] * ROWS})


def publish(lake, kind, name, amount):
    """Returns the table."""
    key, iceberg = f"folder/d/{name}/0.parquet", lake.judges["glue"]
    lake.put(key, parquet(rows(amount), compression="none"))
    if kind == "files":
        return f"FILES({properties({'path': f's3://lake/{key}', 'format': 'parquet'} | lake.keys)})"
    exists = name in [t["Name"] for t in lake.glue.get_tables(DatabaseName="d")["TableList"]]
    if kind == "hive" and not exists:
        columns = [{"Name": n, "Type": t} for n, t in (("k", "bigint"), ("amount", "bigint"), ("s", "struct<name:string>"))]
        lake.glue.create_table(DatabaseName="d", TableInput={"Name": name, "StorageDescriptor": {
            "Columns": columns, "Location": f"s3://lake/folder/d/{name}", "SerdeInfo": {"SerializationLibrary": "ParquetHiveSerDe"}}})
    if kind == "recreated" and exists:
        iceberg.drop_table(f"d.{name}")
    if kind == "added_again" and exists:
        iceberg.load_table(f"d.{name}").delete()
    if kind in ("recreated", "added_again"):
        iceberg.create_table_if_not_exists(f"d.{name}", rows(amount).schema).add_files([f"s3://lake/{key}"])
    table = f"{'folder' if kind == 'folder' else 'glue'}.d.{name}"
    lake.sql(f"REFRESH EXTERNAL TABLE {table}")
    return table


def reports(table):
    return [f"SELECT s.name AS name, sum(amount) AS total FROM {table} GROUP BY 1",
            f"SELECT s.name AS name, sum(amount) AS total FROM glue.d.facts f JOIN {table} d ON f.k = d.k GROUP BY 1"]


@pytest.mark.parametrize("kind", ["added_again", "recreated", "hive", "folder", "files"])
def test_queries_read_the_new_file(lake, kind):
    for amount in 21, 12:
        for sql, caches, _ in itertools.product(reports(publish(lake, kind, kind, amount)), CACHES, range(3)):
            assert lake.sql(sql, init_command=f"SET {caches}") == ((f"n{amount}", ROWS * amount),), (sql, caches)


def test_materialized_views_read_the_new_file(lake):
    for amount in 21, 12:
        table = publish(lake, "added_again", "viewed", amount)
        for i, sql in enumerate(reports(table)):
            lake.sql(f"CREATE MATERIALIZED VIEW IF NOT EXISTS own.v{i} REFRESH DEFERRED MANUAL AS {sql}")
            lake.sql(f"REFRESH MATERIALIZED VIEW own.v{i} WITH SYNC MODE")
            assert lake.sql(f"SELECT * FROM own.v{i}") == ((f"n{amount}", ROWS * amount),), sql


@pytest.mark.parametrize("files", [1, 2])  # that the newer deletes name
def test_older_position_deletes_spare_a_file_that_was_added_again(lake, files):
    t = Upserts(lake.put, f"restored{files}")
    again, other = (t.append([{ACCOUNT: first + k} for k in range(3)], None) for first in (0, 10))
    entry = t.pending[0]
    t.delete_places([again[0], other[0]])
    t.commit()
    t.merge_manifests()
    t.pending.remove(entry)
    t.commit()
    t.pending.append(entry | {3: t.sequence})
    t.delete_places([again[1], other[1]][:files])
    t.commit()
    assert [k for (k,) in lake.sql(f"SELECT account FROM {t.name} ORDER BY 1")] == [0, 2, *range(10 + files, 13)]
