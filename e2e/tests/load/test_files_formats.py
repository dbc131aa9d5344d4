"""FILES() over CSV, Parquet and ORC that pyarrow and Python wrote, and unloaded files as they read them."""
import csv
import gzip
import io
from decimal import Decimal

import pyarrow.parquet
import pymysql
import pytest
from faults_fixture import Faulty
from files_fixture import Store, columnar


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2) as e:
        yield e


@pytest.fixture
def store(engine):
    return Store(engine)


@pytest.mark.parametrize("kind", ["parquet", "orc"])
def test_schemas_are_merged(store, kind):
    store.put({"day=1/a": columnar(kind, k=[1], n=[2], d=[Decimal("123456789012345678")], s=[{"x": 1}]),
               "day=a%20b/b": columnar(kind, d=[Decimal("0.125")], k=[2], n=[2.5], s=[{"y": ["z"], "x": 2}], more=["m"])})
    files = store.files("*/*", format=kind, columns_from_path="day", fill_mismatch_column_with="null")
    assert store.sql(f"SELECT n, d, s.x, s.y[1], more, day FROM {files} ORDER BY k") == (
        (2, 123456789012345678, 1, None, None, "1"), (2.5, Decimal("0.125"), 2, "z", "m", "a b"))
    assert store.sql(f"DESC {files}")[:2] == (("k", "bigint", "YES"), ("n", "double", "YES"))
    with pytest.raises(pymysql.MySQLError, match="day=1/a has no column more"):
        store.sql(f"SELECT more FROM {store.files('*/*', format=kind)}")
    with pytest.raises(pymysql.MySQLError, match="column n is DOUBLE in .*/b"):
        store.sql(f"SELECT n FROM {store.files('*/*', format=kind, auto_detect_sample_files=1)}")
    store.put({"day=1/a": columnar(kind, k=[1], n=[2**53 + 1])})
    with pytest.raises(pymysql.MySQLError, match="integers too large"):
        store.sql(f"SELECT n FROM {files}")


def test_csv_types_keep_digits(store):
    store.put({"p=1/a.csv": b'h\n1,0.5,007,12345678901234567.89,true,"a,b"\n', "p=2/b.csv.gz": gzip.compress(b"h\n2,3,8,1,,\\N\n")})
    options = {"format": "csv", "csv.column_separator": ",", "csv.enclose": '"', "csv.skip_header": 1}
    files = store.files("*/*", columns_from_path="p", **options)
    assert store.sql(f"SELECT * FROM {files} ORDER BY 1") == ((1, 0.5, "007", "12345678901234567.89", 1, "a,b", "1"),
                                                               (2, 3, "8", "1", None, None, "2"))
    assert store.sql(f"WITH f AS (SELECT $1 AS k FROM {files}) SELECT count(*) FROM f a, f b WHERE a.k <= b.k") == ((3,),)
    store.put({"late": b"h\n1\n2.5\n"})
    with pytest.raises(pymysql.MySQLError, match=r"late: column \$1.* 2.5 \(row 2\)"):
        store.sql(f"SELECT * FROM {store.files('late', auto_detect_sample_rows=1, **options)}")
    assert store.sql(f"SELECT sum(x) FROM {store.files('late', schema='x DECIMAL(3,1)', **options)}") == ((Decimal("3.5"),),)
    assert store.sql(f"SELECT PATH, SIZE, IS_DIR FROM {store.files('*', list_files_only='true')} ORDER BY 1") == (
        (f"{store.url}late", 8, 0), (f"{store.url}p=1", 0, 1), (f"{store.url}p=2", 0, 1))


def test_binary_and_json_survive_csv(store):
    store.sql(f"""INSERT INTO {store.files('out/', format='csv')} SELECT x'6162' b, parse_json('"5"') j""")
    assert list(store.read("out/").values()) == [b'6162\t"5"\n']
    assert store.sql(f"SELECT * FROM {store.files('out/*', format='csv', schema='b VARBINARY, j STRING')}") == ((b"ab", '"5"'),)


def test_unloading(store):
    store.sql("CREATE TABLE t DISTRIBUTED BY HASH(k) BUCKETS 4 AS SELECT generate_series AS k, generate_series % 2 AS p, "
              "concat('a,\"\n', md5(generate_series)) AS v FROM TABLE(generate_series(1, 20000))")
    want = list(store.sql("SELECT * FROM t ORDER BY k"))
    store.sql(f"INSERT INTO {store.files('parts/', partition_by='P', compression='gzip', target_max_file_size=50000)} SELECT * FROM t")
    parts = [pyarrow.parquet.ParquetFile(io.BytesIO(body)) for body in store.read("parts/p=1/").values()]
    assert len(parts) > 2
    assert parts[0].metadata.row_group(0).column(0).compression == "GZIP"
    assert sorted(tuple(row.values()) for part in parts for row in part.read().to_pylist()) == want[::2]
    options = {"format": "csv", "csv.column_separator": ",", "csv.enclose": '"', "csv.include_header": "true", "compression": "gzip"}
    store.sql(f"INSERT INTO {store.files('one/', single='true', **options)} SELECT * FROM t ORDER BY k")
    (body,) = store.read("one/").values()
    assert list(csv.reader(io.StringIO(gzip.decompress(body).decode()))) == [["k", "p", "v"], *([str(x) for x in row] for row in want)]
    store.sql(f"SELECT k, nullif(p, 1), [1.50] FROM t WHERE k = 1 INTO OUTFILE '{store.url}out/x_' PROPERTIES ('column_separator' = '|')")
    assert list(store.read("out/x_").values()) == [b"1|\\N|[1.5]\n"]
    store.sql("SELECT k FROM t INTO OUTFILE 's3://roost/top_'")
    assert store.s3.list_objects_v2(Bucket="roost", Prefix="top_")["KeyCount"]
    with pytest.raises(pymysql.MySQLError, match="column v contains"):
        store.sql(f"INSERT INTO {store.files('bad/', format='csv')} SELECT * FROM t")
    assert not store.read("bad/")


@pytest.mark.parametrize("options", [{}, {"csv.enclose": '"'}])
def test_the_string_for_null_is_escaped_or_refused(store, options):
    query = "SELECT 1 AS k, concat(char(92), 'N') AS v"
    with pytest.raises(pymysql.MySQLError, match="would be read as NULL"):
        store.sql(f"INSERT INTO {store.files('marker/', format='csv', **options)} {query}")
    options = options | {"format": "csv", "csv.escape": "^"}
    store.sql(f"INSERT INTO {store.files('marker/', **options)} {query}")
    assert store.sql(f"SELECT * FROM {store.files('marker/*', **options)}") == ((1, "\\N"),)


def test_another_endpoint_never_gets_the_clusters_store(store):
    with pytest.raises(pymysql.MySQLError, match="access_key"):
        store.sql(f"INSERT INTO {store.files('x/', **{'aws.s3.endpoint': f'http://127.0.0.1:{store.engine.http_port}'})} SELECT 1 AS k")
