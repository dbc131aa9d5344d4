"""PyArrow, DuckDB and the scan read the same values from the objects that Roost encodes, and their statistics hold."""
import math
import re

import duckdb
import pyarrow.compute as pc
import pyarrow.fs
import pyarrow.parquet as pq
import pytest
from faults_fixture import S3_PASSWORD, S3_USER, Faulty
from scan_fixture import SHARED

# Of a BIGINT n, which may be NULL.
COLUMNS = {
    "BOOLEAN": "n % 3 = 0", "TINYINT": "n % 128", "SMALLINT": "n % 32768", "INT": "n % 2147483648", "BIGINT": "n",
    "FLOAT": "n % 100000 / 8", "DOUBLE": "n / 3", "DECIMAL(4, 1)": "n % 999", "DECIMAL(9, 2)": "n % 9999999",
    "DECIMAL(18, 0)": "n // 10", "DECIMAL(38, 18)": "n", "DATE": "DATE '1970-01-01' + (n % 40000)::INT",
    "DATETIME": "make_timestamp(n // 10000)", "STRING": "repeat('é' || n, n % 3)", "VARBINARY": "unhex(hex(n))",
    "VARCHAR(2000)": "if(n % 97 = 0, 'z' || repeat('€a', 99) || n, if(n % 89 = 0, repeat('0€', 99), left('m' || n, 3)))",
}
RANDOM = "(hash(k)::HUGEINT - 9223372036854775808)"
CASES = {
    "one_null": (1, "NULL"), "few": (33, "k - 3"), "whole_blocks": (4097, RANDOM), "whole_miniblock": (257, "k * k"),
    "only_nulls": (100, "NULL"), "extremes": (300, "if(k % 2 = 0, 9223372036854775807 - k, k - 9223372036854775807)"),
    "runs": (16385, f"if(k // 50 % 5 = 0 OR k % 211 = 0, NULL, if(k // 700 % 2 = 0, k // 23, {RANDOM} % 300))"),
    "outgrown": (36000, f"if(k < 16384, k % 9, {RANDOM})"), "late_values": (21000, f"if(k < 16384, NULL, {RANDOM})"),
}


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=0, cn=1, worker_conf="num_cores = 3") as e:
        e.endpoint = re.search(r"aws_s3_endpoint = (\S+)", e.fe_conf)[1]
        e.store = pyarrow.fs.S3FileSystem(access_key=S3_USER, secret_key=S3_PASSWORD, region="us-east-1", endpoint_override=e.endpoint)
        e.sql("CREATE DATABASE d")
        yield e


def files(engine, key):
    return (f"FILES('path' = 's3://roost/{key}', 'format' = 'parquet', 'aws.s3.endpoint' = '{engine.endpoint}', "
            f"'aws.s3.access_key' = '{S3_USER}', 'aws.s3.secret_key' = '{S3_PASSWORD}', 'aws.s3.enable_path_style_access' = 'true')")


def written(engine, write):
    """A local copy of the one object that the function adds."""
    def keys():
        return {f.path for f in engine.store.get_file_info(pyarrow.fs.FileSelector("roost", recursive=True)) if f.extension == "parquet"}
    before = keys()
    write()
    (key,) = keys() - before
    path = engine.folder / key.rpartition("/")[2]
    path.write_bytes(engine.store.open_input_stream(key).read())
    return path


def check_statistics(file):
    for group in range(file.num_row_groups):
        for i, values in enumerate(file.read_row_group(group).columns):
            stored, real = file.metadata.row_group(group).column(i).statistics, pc.min_max(values).as_py()
            assert stored.null_count == values.null_count
            if i == len(COLUMNS) and real["min"] is not None:  # long bounds are cut
                assert stored.min <= real["min"] <= real["max"] <= stored.max
            else:
                assert {"min": stored.min, "max": stored.max} == real


@pytest.mark.long("variants", cases="(?!extremes|runs)")
@pytest.mark.parametrize(("case", "key", "codec"), [*((case, "", "zstd") for case in CASES), ("runs", "ORDER BY (c3)", "lz4"),
                                                    ("only_nulls", "ORDER BY (k)", "lz4")])
def test_all_readers_agree(engine, case, key, codec):
    (rows, number), table = CASES[case], f"d.{case}_{codec}"
    values = ", ".join(f"({value})::{kind} AS c{i}" for i, (kind, value) in enumerate(COLUMNS.items()))
    with duckdb.connect() as duck:
        duck.execute(f"CREATE TABLE t AS SELECT k, {values} FROM (SELECT k, ({number})::BIGINT AS n FROM range({rows}) r(k))")
        want = duck.sql("FROM t").to_arrow_table()
        pq.write_table(want, f"roost/{table}", filesystem=engine.store)
        engine.sql(f"CREATE TABLE {table} (k BIGINT, {', '.join(f'c{i} {kind}' for i, kind in enumerate(COLUMNS))}) {key} "
                   f"PROPERTIES ({SHARED}, 'compression' = '{codec}')")
        path = written(engine, lambda: engine.sql(f"INSERT INTO {table} SELECT * FROM {files(engine, table)}"))
        assert pq.read_metadata(path).created_by.startswith("Roost")
        assert pq.read_table(path).sort_by("k").equals(want)
        check_statistics(pq.ParquetFile(path))
        assert duck.sql(f"FROM '{path}' ORDER BY k").to_arrow_table().equals(want)
        for name in want.column_names:  # through the Bloom filters
            count, value = f"SELECT count(*) FROM {{}} WHERE {name} = ?", [want[name][rows // 3].as_py()]
            assert duck.execute(count.format(f"'{path}'"), value).fetchall() == duck.execute(count.format("t"), value).fetchall()
    unloaded = written(engine, lambda: engine.sql(f"INSERT INTO {files(engine, 'out/')} SELECT * FROM {table}"))
    assert pq.read_table(unloaded).sort_by("k").equals(want)


def test_a_nan_leaves_no_bounds(engine):
    pq.write_table(pyarrow.table({"x": [1.0, math.nan, -math.inf]}), "roost/nan", filesystem=engine.store)
    path = written(engine, lambda: engine.sql(f"CREATE TABLE d.nans PROPERTIES ({SHARED}) AS SELECT * FROM {files(engine, 'nan')}"))
    assert str(pq.read_table(path)["x"].to_pylist()) == "[1.0, nan, -inf]"
    assert not pq.read_metadata(path).row_group(0).column(0).statistics.has_min_max


def test_the_remainders_of_threads_are_joined(engine):
    parts = " UNION ALL ".join(f"SELECT range k FROM range({i}, 300000, 3)" for i in range(3))
    file = pq.ParquetFile(written(engine, lambda: engine.sql(f"CREATE TABLE d.joined PROPERTIES ({SHARED}) AS {parts}")))
    assert [file.metadata.row_group(i).num_rows for i in range(file.num_row_groups)] == [131072, 131072, 37856]
    assert sorted(file.read()["k"].to_pylist()) == list(range(300000))


def test_a_query_may_order_a_table_without_a_sort_key(engine):
    create = f"CREATE TABLE d.ordered PROPERTIES ({SHARED}) AS SELECT range * 7919 % 2000 k FROM range(2000) ORDER BY 1"
    assert pq.read_table(written(engine, lambda: engine.sql(create)))["k"].to_pylist() == list(range(2000))
