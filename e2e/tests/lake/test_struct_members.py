"""The members of structs in external tables are columns of the scan. test_parquet_writers.py checks their values for each writer."""
import dataclasses
import decimal
import json

import pyarrow as pa
import pyiceberg.io.pyarrow
import pytest
from faults_fixture import rng
from lake_fixture import Lake, parquet, properties
from lake_tables import Hive, Iceberg
from pyiceberg.types import IntegerType, LongType
from scan_fixture import LOCAL, USED, Both

ROWS = "SELECT k, 1 AS p, if(k % 9 = 0, NULL, {{'a': nullif(k % 7, 3)::INT, 'z': ['x', 'k' || k]}}) AS s FROM range({}) r(k)"


@pytest.fixture(scope="module")
def lake():
    with Lake(be=1, cn=1) as e:
        yield e


def files(lake, name, **more):
    return f"FILES({properties({'path': f's3://lake/folder/d/{name}/*', 'format': 'parquet'} | lake.keys | more)})"


def test_reports_on_members_aggregate_in_the_scan(lake):
    both = Both(lake, "reports")
    t = Iceberg(lake, both.duck, rng("members"), both.name, ROWS.format(1))
    t.append(ROWS.format(110000))
    t.delete_by_position("k < 70")
    t.delete_by_equality(["k"], "k % 1000 = 1")
    t.commit()
    both.create("names", "SELECT k::INT AS k, 'n' || k % 2 AS name FROM range(6) r(k)", properties=LOCAL)
    both.run(f"CREATE VIEW bill AS SELECT k, p, s FROM {t.name}")
    for sql in (f"SELECT s.a, count(*), sum(k) FROM {t.name} GROUP BY 1", f"SELECT p, sum(s.a) FROM {t.name} WHERE s.a > 1 GROUP BY 1",
                f"SELECT name, sum(f.k) FROM {t.name} f JOIN names n ON f.s.a = n.k WHERE s.a < 5 AND f.k > 99 GROUP BY 1",
                "SELECT s.a, sum(k) FROM bill GROUP BY 1", f"WITH c AS (SELECT * FROM {t.name}) SELECT s.a, sum(k) FROM c GROUP BY 1"):
        assert both.check(sql) == USED, sql
    for seed in range(3):
        both.cursor.execute(f"SET roost_plan_seed = {seed}")
        for sql in ("SELECT k, s.a, s.z[2], s IS NULL FROM bill WHERE k < 99", "SELECT k, s.z[2] FROM bill ORDER BY s.a DESC, k LIMIT 3",
                    "SELECT n.k, count(f.s.a) FROM names n LEFT JOIN bill f ON f.s.a = n.k AND f.k < 200 GROUP BY 1"):
            assert not both.difference(sql)


def test_members_of_orc_files_absent_structs_and_no_files(lake):
    both = Both(lake, "mixed")
    t = Hive(lake, both.duck, rng("mixed"), both.name, ROWS.format(1), by=["p"])
    for p, options in enumerate([{}, {"orc": True}, {"without": ["s"]}]):
        t.append(ROWS.format(30), [p], **options)
    t.commit()
    for where in "true", "s.a IS NULL", "p = 9":
        assert not both.difference(f"SELECT k, p, s.a, s.z[2] FROM {t.name} WHERE {where}")


def test_iceberg_members_follow_their_field_ids(lake):
    kind = pa.struct({"a": pa.int32(), "b": pa.int32(), "t": pa.struct({"x": pa.int32(), "y": pa.string()})})
    t = lake.judges["glue"].create_table("d.evolved", pa.schema({"k": pa.int32(), "s": kind}))
    t.append(pa.table({"k": [1, 2], "s": [{"a": 10, "b": 20, "t": {"x": 30, "y": "old"}}, None]}, t.schema().as_arrow()))
    assert lake.sql("SELECT s.a, s.b, s.t.x FROM glue.d.evolved WHERE k = 1") == ((10, 20, 30),)
    for old, new in ("s.a", "swapped"), ("s.b", "a"), ("s.swapped", "b"), ("s.t", "u"):
        t.update_schema().rename_column(old, new).commit()
    t.update_schema().delete_column("s.u.x").move_first("s.u").update_column("s.a", LongType()).commit()
    t.update_schema().add_column(("s", "u", "x"), IntegerType()).commit()
    t.append(pa.table({"k": [3], "s": [{"a": 2**40, "b": 50, "u": {"x": 60, "y": "new"}}]}, t.schema().as_arrow()))
    lake.sql("REFRESH EXTERNAL TABLE glue.d.evolved")
    for more in "1", "s IS NULL":
        found = lake.sql(f"SELECT s.a, s.b, s.u.x, s.u.y, {more} FROM glue.d.evolved ORDER BY k")
        assert [row[:-1] for row in found] == [(20, 10, None, "old"), (None,) * 4, (2**40, 50, 60, "new")]
    for where, keys in ("s.a = 20", [1]), ("s.u.x IS NULL", [1, 2]), ("s.u.y < 'o'", [3]):
        assert [k for (k,) in lake.sql(f"SELECT k FROM glue.d.evolved WHERE {where} ORDER BY k")] == keys


def test_bounds_of_members_prune_iceberg_files(lake, monkeypatch):
    # Unlike Iceberg's Java library, PyIceberg stores only counts for members.
    planned = pyiceberg.io.pyarrow.compute_statistics_plan
    monkeypatch.setattr(pyiceberg.io.pyarrow, "compute_statistics_plan", lambda *arguments: {
        i: dataclasses.replace(c, mode=pyiceberg.io.pyarrow.match_metrics_mode("full")) for i, c in planned(*arguments).items()})
    parts = [pa.table({"s": [{"a": n, "t": {"a": -n}}, None]}) for n in (1, 2)]
    t = lake.judges["glue"].create_table("d.bounded", parts[0].schema)
    for part in parts:
        t.append(part)
    for where, n in ("s.a > 1", 1), ("s.t.a IN (-1, 2)", 1), ("s.a = 1 OR s.t.a = -2", 2), ("s.a IS NULL", 2):
        sql = f"SELECT count(*) FROM glue.d.bounded WHERE {where}"
        assert lake.scalar(sql) == n and f"files={n}/2" in lake.explain(sql), where


def test_a_default_applies_only_where_the_struct_is_not_null(lake):
    both = Both(lake, "filled")
    t = Iceberg(lake, both.duck, rng("filled"), both.name, ROWS.format(1))
    t.append(ROWS.format(2))
    t.commit()
    metadata = json.load(lake.s3.get_object(Bucket="lake", Key=f"{t.key}/metadata/v1.metadata.json")["Body"])
    metadata["schemas"][0]["fields"][2]["type"]["fields"].append({"id": 99, "name": "n", "type": "int", "initial-default": 5})
    t.put("metadata/v2.metadata.json", json.dumps(metadata).encode())
    lake.sql(f"REFRESH EXTERNAL TABLE {t.name}")
    assert lake.sql(f"SELECT s.n, s.a FROM {t.name} ORDER BY k") == ((None, None), (5, 1))


@pytest.mark.parametrize("codec", ["snappy", "brotli"])
def test_a_decimal_of_over_38_digits_hinders_no_other_member(lake, codec):
    amount = decimal.Decimal("1234567890123456.78")
    kind = pa.struct({"n": pa.int32(), "w": pa.decimal256(76, 38)})
    lake.put(f"folder/d/{codec}/0.parquet", parquet({"s": pa.array([{"n": 7, "w": amount}, None], kind)}, compression=codec))
    for source in files(lake, codec, schema="s STRUCT<n INT, w DECIMAL(38,9)>"), f"folder.d.{codec}":
        assert lake.sql(f"SELECT s.n FROM {source}") == lake.sql(f"SELECT s.n FROM (SELECT * FROM {source}) v") == ((7,), (None,))
        assert lake.sql(f"SELECT s.w FROM {source} WHERE s.n = 7") == ((amount,),)
        assert lake.sql(f"SELECT s.n, s.w FROM (SELECT DISTINCT s FROM {source}) v WHERE s IS NOT NULL") == ((7, amount),)


def test_decimals_of_over_38_digits_in_arrays_and_maps(lake):
    amount = decimal.Decimal("-1234567890123456.78")
    kind, item = pa.struct({"n": pa.int32(), "w": pa.decimal256(76, 38)}), {"n": 7, "w": amount}
    lake.put("folder/d/credits/0.parquet", parquet({"a": pa.array([[item, None], [{}], None], pa.list_(kind)), "s": [{"n": 1}] * 3,
                                                    "m": pa.array([[("x", item)], [], None], pa.map_(pa.string(), kind))}))
    schema = "a ARRAY<{0}>, m MAP<STRING, {0}>, s STRUCT<n INT>".format("STRUCT<n INT, w DECIMAL(38,9)>")
    for source in files(lake, "credits", schema=schema), "folder.d.credits":
        for where in "true", "s IS NOT NULL":
            assert lake.sql(f"SELECT a[1].n, a[1].w, m['x'].w, array_length(a) FROM {source} WHERE {where}") == (
                (7, amount, amount, 2), (None, None, None, 1), (None,) * 4)
    assert "-1234567890123456." in lake.sql(f"SELECT a[1] FROM {files(lake, 'credits', schema='a ARRAY<STRING>')}")[0][0]


def test_names_that_resemble_paths(lake):
    lake.put("folder/d/named/0.parquet", parquet({"s": [{"a": 1, "b": {"c": 2}, "b.c": 3, "b'.'c": 4}], "s.a": [5], "s'.'a": [6]}))
    for value, name in enumerate(["s.a", "s.b.c", "s.`b.c`", "s.`b'.'c`", "`s.a`", "`s'.'a`"], 1):
        assert lake.scalar(f"SELECT {name} FROM folder.d.named") == value, name
