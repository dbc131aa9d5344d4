"""Roost's half of the steps in docs/adoption.md: a table survives the way through Parquet, and Arrow reads the files."""

import re

import pyarrow.parquet

from engine_fixture import REPO, Engine


def test_a_table_is_exported_and_imported_as_documented(tmp_path):
    (tmp_path / "my-bucket").mkdir()
    page = (REPO / "docs/adoption.md").read_text().split("## Migrating data")[1]
    export, load, compare = re.findall(r"```sql\n(.*?);", page, re.S)[:3]
    conf = f"roost_bucket_path = {tmp_path}\n"
    with Engine(fe_conf=conf + "aws_s3_path = tables", worker_conf=conf) as e:
        e.sql("CREATE DATABASE shop")
        e.sql("CREATE TABLE shop.orders (id BIGINT NOT NULL, amount DECIMAL(12, 2), placed DATETIME, note STRING, tags ARRAY<INT>) "
              "PRIMARY KEY (id) DISTRIBUTED BY HASH (id)")
        e.sql("INSERT INTO shop.orders VALUES (1, 9.95, '2024-02-29 23:59:59', 'café', [1, NULL]), (2, NULL, NULL, '', [])")
        rows, totals = e.sql("SELECT * FROM shop.orders ORDER BY id"), e.sql(compare)
        e.sql(export)
        assert pyarrow.parquet.read_table(tmp_path / "my-bucket/export/orders").sort_by("id")["note"].to_pylist() == ["café", ""]
        e.sql("TRUNCATE TABLE shop.orders")
        e.sql(load)
        assert (e.sql("SELECT * FROM shop.orders ORDER BY id"), e.sql(compare)) == (rows, totals)
