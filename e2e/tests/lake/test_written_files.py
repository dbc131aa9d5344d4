"""The Iceberg files and unloads that Roost encodes, as PyArrow and PyIceberg read them. An ARRAY column makes DuckDB write a twin."""
import datetime
import io
import random
import re
import urllib.parse

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from connector_fixture import IcebergSpark
from lake_fixture import Lake, parquet, properties
from pyiceberg.conversions import from_bytes
from store_proxy import StoreProxy

ROWS = 20000
# They are functions of a BIGINT n, which may be NULL.
COLUMNS = {
    "flag": "n % 3 = 0", "small": "(n % 7)::INT", "big": "n", "real": "(n % 1000 / 8)::FLOAT", "twice": "n / 3",
    "cents": "(n % 9999999 / 100)::DECIMAL(9, 2)", "long_cents": "(n // 1000)::DECIMAL(18, 2)", "least_wide": "n::DECIMAL(19, 0)",
    "amount": "n::DECIMAL(28, 4)", "widest": "n::DECIMAL(38, 18)", "day": "DATE '1970-01-01' + (n % 300)::INT",
    "moment": "make_timestamp(n % 20000000000)", "code": """['', 'é"', 'a\\b', 'a long code of a cost center'][abs(n % 4) + 1]""",
    "memo": "repeat('é' || n, abs(n % 3))", "bytes": "unhex(hex(n))", "nothing": "NULL::INT",
}
SPECS = ["", "month(day), flag", "bucket(amount, 3), code", "hour(moment)", "truncate(code, 2), truncate(small, 3), year(day)"]


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(be=0, cn=1) as lake, StoreProxy(urllib.parse.urlsplit(lake.endpoint).port) as lake.proxy:
        lake.catalog("proxied", lake.glue_keys | {"aws.s3.endpoint": lake.proxy.url})
        values = ", ".join(f'{value} AS "{name}"' for name, value in COLUMNS.items())
        number = "if(k % 50 = 0, NULL, hash(k // 2)::HUGEINT - 9223372036854775808)::BIGINT"
        lake.rows = duckdb.sql(f"SELECT k, {values} FROM (SELECT k, {number} AS n FROM range({ROWS}) r(k))").to_arrow_table()
        lake.put("source.parquet", parquet(lake.rows))
        lake.source = files(lake, "source.parquet")
        yield lake
        lake.proxy.shutdown()


def files(lake, key, **options):
    return f"FILES({properties({'path': f's3://lake/{key}', 'format': 'parquet'} | lake.keys | options)})"


def bodies(lake, prefix):
    listed = lake.s3.list_objects_v2(Bucket="lake", Prefix=prefix)["Contents"]
    return [lake.s3.get_object(Bucket="lake", Key=o["Key"])["Body"].read() for o in listed]


def open_portable(body):
    file = pq.ParquetFile(io.BytesIO(body))
    assert file.metadata.created_by.startswith("Roost")
    for group in map(file.metadata.row_group, range(file.num_row_groups)):
        assert {e for i in range(group.num_columns) for e in group.column(i).encodings} <= {"PLAIN", "RLE", "RLE_DICTIONARY"}
    return file


def metrics(table):
    """Returns the counts and bounds of the flat columns by partition."""
    fields = [f for f in table.schema().fields if f.field_type.is_primitive]

    def bounds(stored):
        return {f.name: from_bytes(f.field_type, stored[f.field_id]) for f in fields if f.field_id in stored}
    return {repr(t.file.partition): (t.file.record_count, [t.file.null_value_counts[f.field_id] for f in fields],
                                     bounds(t.file.lower_bounds), bounds(t.file.upper_bounds)) for t in table.scan().plan_files()}


@pytest.mark.long("variants", cases="(?!month|bucket)")
@pytest.mark.parametrize("spec", SPECS)
def test_an_iceberg_table_equals_its_twin(lake, spec):
    name, by = f"t{SPECS.index(spec)}", spec and f"PARTITION BY ({spec})"
    lake.sql(f"CREATE TABLE glue.d.{name} {by} AS SELECT * FROM {lake.source}")
    lake.sql(f"CREATE TABLE glue.d.{name}_twin {by} AS SELECT *, [1] AS list FROM {lake.source}")
    table = lake.iceberg_table("glue", name)
    assert table.scan().to_arrow().sort_by("k").cast(lake.rows.schema).equals(lake.rows)
    assert metrics(table) == metrics(lake.iceberg_table("glue", f"{name}_twin"))
    differences = f"SELECT * FROM glue.d.{name} EXCEPT SELECT * FROM {lake.source}"
    assert lake.sql(f"SELECT count(*), (SELECT count(*) FROM ({differences}) d) FROM glue.d.{name}") == ((ROWS, 0),)
    for task in table.scan().plan_files():
        (body,) = bodies(lake, task.file.file_path.split("/", 3)[3])
        file = open_portable(body)
        assert [int(c.metadata[b"PARQUET:field_id"]) for c in file.schema_arrow] == [f.field_id for f in table.schema().fields]
        assert [c.length for c in file.schema if c.physical_type == "FIXED_LEN_BYTE_ARRAY"] == [9, 12, 16]
        for at, field in enumerate(table.spec().fields):
            source = table.schema().find_field(field.source_id)
            transform = field.transform.transform(source.field_type)
            assert {transform(v) for v in file.read([source.name])[0].unique().to_pylist()} == {task.file.partition[at]}


@pytest.mark.parametrize(("column", "width", "least"), [("INT", 10, -2147483640), ("BIGINT", 10, -9223372036854775800),
                                                        ("DECIMAL(2, 0)", 70, -70)])
def test_a_truncated_partition_value_stays_in_its_type(lake, column, width, least):
    table = f"glue.d.truncated{-least}"
    lake.sql(f"CREATE TABLE {table} (v {column}) PARTITION BY (truncate(v, {width}))")
    lake.refused(f"INSERT INTO {table} VALUES (5), ({least - 1})", f"No partition can hold the value {least - width}")
    lake.sql(f"INSERT INTO {table} VALUES (5), ({least})")
    assert [lake.sql(f"SELECT v FROM {table} WHERE v = {v}") for v in (5, least)] == [((5,),), ((least,),)]


@pytest.mark.soak
def test_spark_reads_and_filters_every_type(lake):
    lake.sql(f"CREATE TABLE glue.d.for_spark PARTITION BY (flag) AS SELECT * FROM {lake.source}")
    lake.sql("DELETE FROM glue.d.for_spark WHERE k % 7 = 0")
    path = lake.folder / "source.parquet"
    path.write_bytes(parquet(lake.rows))
    catalog = {"type": "glue", "glue.endpoint": lake.moto_url, "warehouse": "s3://lake/glue"}
    with IcebergSpark(lake, "glue", catalog, {"master": "local[1]", "sql.shuffle.partitions": 1}) as spark:
        spark.sql(f"CREATE TEMPORARY VIEW expected AS SELECT * FROM parquet.`{path}` WHERE k % 7 <> 0")
        row = lake.rows.slice(3, 1).to_pylist()[0]
        equal = [f"{name} = {row[name]}" for name in ("small", "big", "cents", "long_cents", "amount")]
        times = [f"day = DATE '{row['day']}'", f"moment = TIMESTAMP_NTZ '{row['moment']}'"]
        for condition in "true", *equal, *times, "code > 'b'", "memo = ''", "twice < 0", "nothing IS NULL":
            ours, theirs = (spark.sql(f"SELECT count(*), bit_xor(xxhash64(*)) FROM {table} WHERE {condition}")
                            for table in ("glue.d.for_spark", "expected"))
            assert ours == theirs != "[[0,null]]", condition


def test_instants_are_stored_in_utc(lake):
    lake.judges["glue"].create_table("d.instants", pa.schema({"k": pa.int32(), "at": pa.timestamp("us", "UTC")}))
    lake.sql("INSERT INTO glue.d.instants VALUES (1, '2026-01-01 09:00:00'), (2, NULL)", init_command="SET time_zone = 'Asia/Tokyo'")
    (body,) = bodies(lake, "glue/d/instants/data")
    assert open_portable(body).read()["at"].to_pylist() == [datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC), None]


def test_a_cn_keeps_what_it_writes(lake):
    for statement in (f"CREATE TABLE proxied.d.kept PARTITION BY (flag) AS SELECT * FROM {lake.source}",
                      "UPDATE proxied.d.kept SET small = 9 WHERE k % 2 = 0",
                      "INSERT OVERWRITE proxied.d.kept SELECT * FROM proxied.d.kept"):
        lake.sql(statement)
        assert lake.sql("SELECT count(*), sum(k) FROM proxied.d.kept WHERE k >= 0") == ((ROWS, sum(range(ROWS))),)
    methods = {r.method for r in lake.proxy.seen if "/kept/data/" in r.path and r.path.endswith(".parquet")}
    assert "PUT" in methods
    assert "GET" not in methods


@pytest.mark.parametrize("codec", ["zstd", "snappy", "lz4", "uncompressed"])
def test_a_parquet_unload_keeps_its_order(lake, codec):
    lake.sql(f"INSERT INTO {files(lake, f'{codec}/', compression=codec)} SELECT * FROM {lake.source} ORDER BY k DESC")
    (file,) = map(open_portable, bodies(lake, f"{codec}/"))
    assert file.metadata.row_group(0).column(0).compression.lower().startswith(codec)
    assert file.read().equals(lake.rows.sort_by([("k", "descending")]))


def test_a_parquet_unload_is_cut_by_size(lake):
    size = 300_000
    lake.sql(f"INSERT INTO {files(lake, 'cut/', target_max_file_size=size)} SELECT * FROM {lake.source}")
    parts = bodies(lake, "cut/")
    assert len(parts) > 2
    assert max(map(len, parts)) < 1.5 * size
    assert pa.concat_tables(open_portable(body).read() for body in parts).sort_by("k").equals(lake.rows)


def csv_field(value, separator, quote, escape):
    if value is None:
        return "\\N"
    text = re.sub(r"(\.\d*?)0+$", r"\1", str(value)) if isinstance(value, datetime.datetime) else str(value)
    escape = escape or quote
    marks = [mark for mark in ([escape, quote] if quote else [escape, separator, "\n"]) if mark]
    return quote + re.sub("|".join(map(re.escape, marks)), lambda found: escape + found[0], text) + quote


@pytest.mark.parametrize(("separator", "quote", "escape"),
                         [(",", '"', ""), (",", "'", "^"), ("||", "", "^"), ("-", "", "^"), (";", "", "")])
def test_csv_rows_follow_the_dialect(lake, separator, quote, escape):
    rng, name = random.Random(1), f"csv{(separator + quote + escape).encode().hex()}"
    letters = "ab é\\" + ("\"'^,|-\n" if quote or escape else "")
    rows = lake.rows.select(["k", "small", "cents", "amount", "day", "moment"]).slice(0, 3000)
    rows = rows.append_column("memo", [["".join(rng.choices(letters, k=rng.choice([0, 1, 5, 12, 13, 40]))) for _ in range(len(rows))]])
    lake.put(f"{name}.parquet", parquet(rows))
    given = {"column_separator": separator, "enclose": quote.replace("'", "''"), "escape": escape, "include_header": "true"}
    target = files(lake, f"{name}/", format="csv", **{f"csv.{key}": value for key, value in given.items() if value})
    lake.sql(f"INSERT INTO {target} SELECT * FROM {files(lake, f'{name}.parquet')} ORDER BY k")
    lines = [rows.column_names, *(row.values() for row in rows.to_pylist())]
    expected = "".join(separator.join(csv_field(v, separator, quote, escape) for v in line) + "\n" for line in lines)
    assert bodies(lake, f"{name}/") == [expected.encode()]


def test_csv_values_that_could_not_be_read_back_are_refused(lake):
    target = files(lake, "refused/", format="csv", **{"csv.column_separator": "."})
    lake.refused(f"INSERT INTO {target} SELECT 1.5 AS price", "column price contains the column separator")
    lake.refused(f"INSERT INTO {target} SELECT concat(char(92), 'N') AS memo", "column memo is \\N")
