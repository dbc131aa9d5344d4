"""Hive's formats, rights and sessions in external catalogs, and lakes that are not well. Backends read: there is no compute node."""
import bz2
import datetime
import decimal
import gzip
import io
import itertools
import json
import random
import threading

import pyarrow as pa
import pyarrow.orc
import pyroaring
import pytest
import requests

from lake_fixture import Lake, parquet, properties
from lake_tables import avro, deletion_vector
from store_proxy import StoreProxy

SERDES = {"parquet": "ParquetHiveSerDe", "orc": "OrcSerde", "text": "LazySimpleSerDe", "csv": "OpenCSVSerde", "json": "JsonSerDe",
          "openx": "org.openx.data.jsonserde.JsonSerDe"}
NAMES = (f"t{i}" for i in itertools.count())
NESTED = "id:int l:array<string> m:map<string,int> s:struct<a:int,b:array<int>>"


@pytest.fixture(scope="module")
def lake():
    with Lake(be=2) as e:
        e.sql("CREATE DATABASE d")
        yield e


def hive(lake, kind, columns, files, parts="", **more):
    """A table in Glue; files: {path: bytes}, each folder a partition."""
    def listed(text):
        return [dict(zip(("Name", "Type"), c.split(":", 1), strict=True)) for c in text.split()]
    name = next(NAMES)
    storage = {"Columns": listed(columns), "Location": f"s3://lake/{name}", "SerdeInfo": {"SerializationLibrary": SERDES.get(kind, kind)}}
    lake.glue.create_table(DatabaseName="d", TableInput={"Name": name, "StorageDescriptor": storage, "PartitionKeys": listed(parts)} | more)
    for path, body in files.items():
        lake.put(f"{name}/{path}", body)
    for folder in {path.split("/")[0] for path in files if parts and not more}:
        lake.glue.create_partition(DatabaseName="d", TableName=name, PartitionInput={
            "Values": [folder.split("=")[1]], "StorageDescriptor": storage | {"Location": f"s3://lake/{name}/{folder}"}})
    return f"glue.d.{name}"


def orc(rows, **options):
    out = io.BytesIO()
    pyarrow.orc.write_table(pa.table(rows), out, **options)
    return out.getvalue()


@pytest.fixture(scope="module")
def many():
    """Runs of each kind: equal, rising, scattered, small with a few large ones."""
    rng, n = random.Random(1), 5000
    start = datetime.datetime(1965, 1, 1)
    makers = {"boolean": (pa.bool_(), lambda i: i % 3 == 0), "tinyint": (pa.int8(), lambda i: i // 7 % 256 - 128),
              "smallint": (pa.int16(), lambda i: -(i // 5)), "int": (pa.int32(), lambda i: rng.randrange(-9, 9) if i % 97 else 2**30),
              "bigint": (pa.int64(), lambda i: rng.getrandbits(64) - 2**63 if i < 2000 else -i * i),
              "float": (pa.float32(), lambda i: i / 4), "double": (pa.float64(), lambda _: rng.random()),
              "string": (pa.string(), lambda i: "é" * (i % 20)), "binary": (pa.binary(), lambda i: rng.randbytes(i % 3)),
              "date": (pa.date32(), lambda i: start.date() + datetime.timedelta(i)),
              "timestamp": (pa.timestamp("us"), lambda i: start + datetime.timedelta(i, 9, 10 ** (i % 7))),
              "decimal(4,1)": (pa.decimal128(4, 1), lambda i: decimal.Decimal(i - 99) / 10),
              "decimal(28,3)": (pa.decimal128(28, 3), lambda i: decimal.Decimal(-i**7) / 1000),
              "array<struct<a:bigint,b:array<string>>>": (None, lambda i: [{"a": i, "b": ["x", None]}, None][:i % 3]),
              "map<string,bigint>": (pa.map_(pa.string(), pa.int64()), lambda i: [("k", i), ("l", None)][:i % 3])}
    columns = {f"c{k}": pa.array([None if rng.random() < 0.1 else make(i) for i in range(n)], kind)
               for k, (kind, make) in enumerate(makers.values())}
    return "id:bigint " + " ".join(f"c{k}:{kind}" for k, kind in enumerate(makers)), pa.table({"id": range(n)} | columns)


@pytest.mark.long("variants", cases="(?!0.12-zlib)")
@pytest.mark.parametrize(("version", "codec", "dictionary"), [("0.12", "zlib", 1), ("0.12", "snappy", 0), ("0.12", "zstd", 0),
                                                              ("0.11", "lz4", 1), ("0.11", "uncompressed", 0)])
def test_orc(lake, many, version, codec, dictionary):
    columns, rows = many
    options = {"file_version": version, "compression": codec, "dictionary_key_size_threshold": dictionary, "stripe_size": 1 << 16,
               "compression_strategy": "compression" if dictionary else "speed"}
    table = hive(lake, "orc", columns, {"0": orc(rows[:4500], **options), "1": orc(rows[4500:], **options), "_SUCCESS": b"x"})
    lake.same(table, rows)
    assert lake.sql(f"SELECT count(*) FROM {table}") == ((len(rows),),)


def test_parquet_of_older_writers(lake, many):
    columns, rows = many
    old = rows.set_column(8, "C7", rows["c7"].cast(pa.binary()))
    files = {"0": parquet(old, use_deprecated_int96_timestamps=True, use_compliant_nested_type=False, store_schema=False)}
    lake.same(hive(lake, "parquet", columns, files), rows)


@pytest.mark.parametrize(("kind", "columns", "files", "options", "want"), [
    ("text", "a:int b:string c:date", {"0": b"1\x01\"x\x012024-02-29\x01more\n2\x01\\N\nx\x01\x01y"}, {},
     [(None, "", None), (1, '"x', datetime.date(2024, 2, 29)), (2, None, None)]),
    ("text", "a:int b:string", {"0.gz": gzip.compress(b"a\tb\r\n1\tx\r\n"), "1": "\ufeffa\tb\n2\tü\n".encode(), "2": b"a\tb\n"},
     {"field.delim": "\t", "skip.header.line.count": "1"}, [(1, "x"), (2, "ü")]),
    ("text", NESTED, {"0": b"1\x01x\x02\\N\x01k\x031\x02l\x032\x017\x028\x039\n2\x01\x01\\N\x01\\N\n"}, {},
     [(1, '["x",null]', '{"k":1,"l":2}', '{"a":7,"b":[8,9]}'), (2, "[]", None, None)]),
    ("csv", "a:int b:string", {"0": b'1,"x, ""y"""\n2,\n3,"open\n4,"7\\" \\\\"\n'}, {}, [(1, 'x, "y"'), (2, ""), (3, None), (4, '7" \\')]),
    ("json", NESTED, {"0": b'{"ID":1,"l":["x",null,2],"m":{"K":1},"s":{"A":"7","b":[8]},"z":0}\n\n{"id":2,"l":null,"m":null,"s":null}'}, {},
     [(1, '["x",null,"2"]', '{"K":1}', '{"a":7,"b":[8]}'), (2, None, None, None)]),
    ("orc", "a:bigint b:string", {"0": orc({"_col0": [1], "_col1": ["x"]}), "1": orc({"z": [0], "A": [2]})}, {}, [(1, "x"), (2, None)]),
])
def test_files_as_people_have_them(lake, kind, columns, files, options, want):
    assert list(lake.sql(f"SELECT * FROM {hive(lake, kind, columns, files, Parameters=options)} ORDER BY 1")) == want


@pytest.mark.parametrize(("kind", "body"), [("parquet", lambda i: parquet({"id": [i]})), ("orc", lambda i: orc({"id": [i]})),
                                            ("parquet", lambda i: parquet({"id": [i], "file_index": [0]})),
                                            ("text", lambda i: b"%d" % i), ("json", lambda i: b'{"id":%d}' % i)])
def test_partitions(lake, kind, body):
    files = {f"dt=2024-01-0{i}/f": body(i) for i in range(1, 8)}
    for more in {}, {"Parameters": projected(dt="type=date;format=yyyy-MM-dd;range=2024-01-01,2024-01-31")}:
        query = f"SELECT * FROM {hive(lake, kind, 'id:int', files, 'dt:string', **more)} WHERE dt >= '2024-01-02' AND day(dt) < 6"
        assert sorted(lake.sql(query)) == [(i, f"2024-01-0{i}") for i in range(2, 6)] and "files=4," in lake.explain(query)


@pytest.mark.parametrize(("kind", "beyond"), [("tinyint", 300), ("smallint", 202601), ("int", 202601010000), ("decimal(3,1)", 100)])
def test_a_partition_value_beyond_its_type_is_null(lake, kind, beyond):
    table = hive(lake, "parquet", "id:int", {f"p={p}/f": parquet({"id": [1]}) for p in (1, 2, beyond)}, f"p:{kind}")
    cached = "SET enable_query_cache = true, roost_query_cache_rows = 1"
    for condition, want in ("", (3, 2)), ("WHERE p >= 1", (2, 2)), ("WHERE p >= 2", (1, 1)), ("", (3, 2)), ("WHERE p IS NULL", (1, 0)):
        assert lake.sql(f"SELECT sum(id), count(p) FROM {table} {condition}", init_command=cached) == (want,), condition


@pytest.mark.parametrize(("kind", "odd"), [("date", "2026-02-03_v2"), ("timestamp", "2026-02-03-10"), ("timestamp", "2026-02-03_10")])
def test_a_partition_value_that_only_begins_with_a_date_is_null(lake, kind, odd):
    table = hive(lake, "parquet", "id:int", {"p=2026-01-01/f": parquet({"id": [1]}), f"p={odd}/f": parquet({"id": [2]})}, f"p:{kind}")
    assert lake.sql(f"SELECT p FROM {table} WHERE id = 2") == ((None,),)
    assert lake.sql(f"SELECT id FROM {table} WHERE p IS NULL") == ((2,),)


def projected(**columns):
    settings = ((column, *one.split("=")) for column, text in columns.items() for one in text.split(";"))
    return {"projection.enabled": "true"} | {f"projection.{column}.{name}": value for column, name, value in settings}


def shown(lake, query, **options):
    return ["|".join(map(str, row)) for row in lake.sql(query, **options)]


def hadoop_blocks(codec, *blocks):
    return b"".join(len(b).to_bytes(4) + len(z := pa.compress(b, codec, asbytes=True)).to_bytes(4) + z for b in blocks)


def spark(rows, metadata, **options):
    return parquet(pa.table(rows, metadata={f"org.apache.spark.{k}": v for k, v in metadata.items()}), **options)


def without_column_orders(body, old, new):
    """Changes a Parquet file's statistics, and removes the footer's last field, which vouches for them."""
    at = len(body) - 8 - int.from_bytes(body[-8:-4], "little")
    assert old in body[at:]
    footer = body[at:-14].replace(old, new) + b"\0"
    return body[:at] + footer + len(footer).to_bytes(4, "little") + b"PAR1"


def test_statistics_of_old_parquet_writers_are_not_trusted(lake):
    body = parquet({"s": pa.array([0x5570, 0x5590], pa.decimal128(6))}, store_schema=False)
    table = hive(lake, "parquet", "s:decimal(6,0)", {"0": without_column_orders(body, b"\x55\x70", b"\x55\x90")})
    assert lake.scalar(f"SELECT count(*) FROM {table} WHERE s = {0x5570}") == 1


OLD_DAYS = pa.array([-719164, -141428, -141427], pa.date32())
SUMMER = datetime.datetime(2021, 7, 1, 20)


@pytest.mark.parametrize(("kind", "columns", "body", "options", "want"), [
    ("text", "a:tinyint b:boolean c:varchar(2) d:binary", b"-1.9,TRUE,abc,eA==\r300,1,\xff,!\n\n", {"field.delim": ","},
     ["-1|1|ab|b'x'", "None|None|\ufffd|b'!'", "None|None|None|None"]),
    ("text", "a:string b:string", b"head\n\x80\xe9\xfeb\xfec\nfoot\n", {
        "field.delim": "-2", "serialization.encoding": "cp1252", "serialization.last.column.takes.rest": "true",
        "skip.header.line.count": "1", "skip.footer.line.count": "1"}, ["€é|bþc"]),
    ("text", "m:map<int,string> s:string", b"1:a:b,1:c,x:d,2:-,3:e\\,f\0g\\\0h;", {
        "field.delim": "\0", "collection.delim": ",", "mapkey.delim": ":", "escape.delim": "\\", "serialization.null.format": "-",
        "line.delim": ";"}, ['{1:"a:b",2:null,3:"e,f"}|g\0h']),
    ("text", "t:timestamp", b"7 Feb 21 12:05 AM\n1500\n2021-02-07 01:02:03.9999999\n07/02/21\n",
     {"timestamp.formats": "d MMM yy hh:mm a,millis"},
     ["2021-02-07 00:05:00", "1970-01-01 00:00:01.500000", "2021-02-07 01:02:03.999999", "None"]),
    ("MultiDelimitSerDe", "a:string b:int", b"x~y~~2", {"field.delim": "~~"}, ["x~y|2"]),
    ("csv", "d:date t:timestamp s:string", "31¦'86400500'¦'a¦''b'".encode(), {"separatorChar": "¦", "quoteChar": "'"},
     ["1970-02-01|1970-01-02 00:00:00.500000|a¦'b"]),
    ("openx", "d:decimal(38,2) m:map<string,decimal(38,2)> s:string l:array<string>",
     b'{"d":900719925474099.37,"m":{"n":900719925474099.37},"s":{"b":"n","a":900719925474099.37},"l":""}', {},
     ['900719925474099.37|{"n":900719925474099.37}|{"b":"n","a":900719925474099.37}|None']),
    ("openx", "t:timestamp", b'{"t":60.5}\n{"t":1000000000000},\n{"t":"2021-01-01T00:00:00-01:30"}\n{"t\n',
     {"ignore.malformed.json": "true"}, ["1970-01-01 00:01:00.500000", "2001-09-09 01:46:40", "2021-01-01 01:30:00", "None"]),
    *((kind, "a:int s:string", b'{"a":1,"s":"}{"}{"a":2,"s":"\\"\'"} , {"a":3}\x1e{"a":4} end\n{"a":5}', {},
       ["1|}{", "2|\"'", "3|None", "4|None", "5|None"]) for kind in ("json", "openx")),
    ("openx", "a:int s:string", b"""{'a':1,'s':'"}\\'\\\\'}{"a":2,"s":"x\ty"}{"a":3,"s":1.10}{"a":""", {"ignore.malformed.json": "true"},
     ["1|\"}'\\", "2|x\ty", "3|1.10", "None|None"]),
    ("openx", "x_y:int ts:int l:array<int> k:int", b'{"x.y":1.9e1,"Time":2,"time":3,"l":4,"k":5,"k":6,"K":7}',
     {"dots.in.keys": "true", "case.insensitive": "false", "mapping.ts": "Time"}, ["19|2|[4]|6"]),
    ("parquet", "b:int a:char(4)", parquet({"a": [1], "b": ["x   "]}), {"parquet.column.index.access": "true"}, ["1|x"]),
    ("orc", "a:int renamed:int", orc({"a": [1], "b": [2]}), {}, ["1|2"]),
    ("orc", "a:int renamed:int", orc({"a": [1], "b": [2]}), {"orc.column.index.access": "false"}, ["1|None"]),
    ("orc", "t:timestamp", orc({"t": [SUMMER]}).replace(b"GMT", b"EET"), {}, ["2021-07-01 21:00:00"]),
    ("orc", "d:date", orc({"d": OLD_DAYS[:1]}).replace(b"\x48\x01", b"\x48\x00").replace(b"\x58\x02", b"\x58\x01"), {},  # as Java's writer
     ["0001-01-01"]),
    ("parquet", "t:timestamp", parquet({"t": pa.array([0, 10**12], pa.timestamp("s"))}, use_deprecated_int96_timestamps=True), {},
     ["1970-01-01 09:00:00", "None"]),
    ("parquet", "d:date", spark({"d": OLD_DAYS}, {"legacyDateTime": ""}), {}, ["0001-01-01", "1582-10-04", "1582-10-15"]),
    ("parquet", "d:date", spark({"d": OLD_DAYS[1:]}, {"version": "3.5.0"}), {}, ["1582-10-14", "1582-10-15"]),
    ("parquet", "a:timestamp b:array<timestamp>", parquet({"a": [SUMMER], "b": [[SUMMER.replace(tzinfo=datetime.UTC)]]}), {},
     ['2021-07-01 20:00:00|["2021-07-02 05:00:00"]']),
    ("parquet", "a:timestamp b:timestamp",
     parquet({"a": pa.array([-1], pa.timestamp("ns")), "b": pa.array([999], pa.timestamp("ns", "UTC"))}),
     {}, ["1969-12-31 23:59:59.999999|1970-01-01 09:00:00"]),
], ids=lambda value: value if isinstance(value, str) else "")
def test_serde_and_writer_settings(lake, kind, columns, body, options, want):
    table = hive(lake, kind, columns, {"0": body}, Parameters=options)
    assert sorted(shown(lake, f"SELECT * FROM {table}", init_command="SET time_zone = 'Asia/Tokyo'")) == sorted(want)


@pytest.mark.parametrize(("kind", "body"), [("text", b"1\x012.5\n2\x01\n3\x011,5\n"),
                                            ("openx", b'{"k":1,"v":2.5}\n{"k":2}\n{"k":3,"v":"1,5"}')], ids=["text", "json"])
def test_unparsable_text_fails_a_write(lake, kind, body):
    table, copy = hive(lake, kind, "k:int v:double", {"0": body}), f"copies.{kind}_rows"
    lake.sql("CREATE DATABASE IF NOT EXISTS copies")
    assert lake.sql(f"SELECT count(v) FROM {table}") == ((1,),)
    lake.sql(f"CREATE TABLE {copy} AS SELECT * FROM {table} WHERE k < 3")
    for query in f"SELECT * FROM {table}", f"SELECT k, sum(v) FROM {table} GROUP BY k ORDER BY k":
        lake.refused(f"INSERT INTO {copy} {query}", "for column v: '1,5'")
    lake.sql(f"INSERT INTO {copy} SELECT k, max(abs(h.v)) FROM {table} h JOIN {copy} USING (k) GROUP BY k")
    lake.sql(f"INSERT INTO {copy} SELECT k, TRY(v) FROM {table}")
    lake.sql(f"INSERT /*+ SET_VAR(enable_insert_strict = false) */ INTO {copy} SELECT * FROM {table}")
    assert lake.sql(f"SELECT count(*), count(v), sum(v) FROM {copy}") == ((10, 4, 10),)


@pytest.mark.parametrize(("kind", "body"), [("text", b"1\x012.00\n2\x019007199254740993\n3\x011.7\n"),
                                            ("openx", b'{"k":1,"v":2.00}\n{"k":2,"v":9007199254740993}\n{"k":3,"v":1.7}')],
                         ids=["text", "json"])
def test_a_fraction_in_an_integer_column_fails_a_write(lake, kind, body):
    table, copy = hive(lake, kind, "k:int v:bigint", {"0": body}), f"d.{kind}_integers"
    assert lake.sql(f"SELECT v FROM {table} WHERE k = 3") == ((1,),)
    lake.sql(f"CREATE TABLE {copy} AS SELECT * FROM {table} WHERE k < 3")
    for query in f"SELECT * FROM {table}", f"SELECT k, sum(v) FROM {table} GROUP BY k", f"SELECT k, 0 FROM {table} WHERE v = 1":
        lake.refused(f"INSERT INTO {copy} {query}", "column v: '1.7'")
    lake.sql(f"INSERT INTO {copy} SELECT k, TRY(v) FROM {table} WHERE k = 3")
    assert lake.sql(f"SELECT v FROM {copy} ORDER BY k") == ((2,), (9007199254740993,), (1,))


NESTED_TEXT = {
    "text": [b"1\x011\x02\\N\x02\x01x\x022.5\x011\x032026-01-31", b"2\x01\\N\x01\\N\x01", b"3\x011\x021,5\x01\x01",
             b"4\x01\x01x\x022,5\x01", b"5\x01\x01\x011\x03soon", b"6\x01\x01\x01one\x032026-01-31"],
    "openx": [b'{"k":1,"a":[1,null,""],"s":{"t":"x","d":2.5},"m":{"1":"2026-01-31"}}', b'{"k":2,"a":null,"s":""}', b'{"k":3,"a":[1,"1,5"]}',
              b'{"k":4,"s":{"d":"2,5"}}', b'{"k":5,"m":{"1":"soon"}}', b'{"k":6,"m":{"one":"2026-01-31"}}', b'{"k":7,"s":[7]}']}


@pytest.mark.parametrize("kind", NESTED_TEXT)
def test_unparsable_nested_text_fails_a_write(lake, kind):
    table = hive(lake, kind, "k:int a:array<int> s:struct<t:string,d:double> m:map<int,date>", {"0": b"\n".join(NESTED_TEXT[kind])})
    copy = f"d.{kind}_nested"
    lake.sql(f"CREATE TABLE {copy} AS SELECT * FROM {table} WHERE k < 3")
    assert lake.sql(f"SELECT * FROM {copy} ORDER BY k") == lake.sql(f"SELECT * FROM {table} WHERE k < 3 ORDER BY k")
    for k, text in zip(range(3, len(NESTED_TEXT[kind]) + 1), ["a: '1,5'", "s: '2,5'", "m: 'soon'", "m: 'one'", "s: '"], strict=False):
        lake.refused(f"INSERT INTO {copy} SELECT * FROM {table} WHERE k = {k}", f"column {text}")
    lake.refused(f"INSERT INTO {copy} (k) SELECT sum(x) FROM {table}, unnest(a) u(x)", "'1,5'")
    lake.refused(f"INSERT INTO {copy} (k) SELECT s.d FROM {table} WHERE k = 4", "'2,5'")
    lake.sql(f"INSERT INTO {copy} (k) SELECT sum(x) + s.d FROM {table}, unnest(a) u(x) WHERE k = 1 GROUP BY s.d")
    lake.sql(f"INSERT INTO {copy} SELECT k, TRY(a), TRY(s), TRY(m) FROM {table} WHERE k > 2")
    assert lake.sql(f"SELECT count(*) FROM {copy}") == ((len(NESTED_TEXT[kind]) + 1,),)


def test_a_subquery_of_a_write_reads_a_grouped_text_column(lake):
    table = hive(lake, "text", "k:int v:int", {"0": b"1\x011\n1\x012\n2\x013\n\x014\n\\N\x015\nx\x019\n"})
    lake.sql("CREATE TABLE d.grouped_keys AS SELECT 1 k")
    lake.sql("CREATE TABLE d.grouped (k INT, total INT, n INT)")
    count = "(SELECT count(*) FROM d.grouped_keys o WHERE o.k = h.k)"
    for item, group in (count, "k"), ("(SELECT h.k + 1)", "1"), (count, "ROLLUP (k)"), ("0", f"k HAVING {count} = 0"):
        query = f"SELECT k, sum(v), {item} FROM {table} h WHERE v < %d GROUP BY {group}"
        lake.sql(f"INSERT OVERWRITE d.grouped {query % 9}")
        assert lake.sql("SELECT * FROM d.grouped ORDER BY 1, 2") == lake.sql(f"{query % 9} ORDER BY 1, 2")
        lake.refused(f"INSERT INTO d.grouped {query % 10}", "column k: 'x'")


def test_some_columns_by_position(lake):
    for names, options in ("xyz", {"parquet.column.index.access": "true"}), (("_col0", "_col1", "_col2"), {}):
        table = hive(lake, "parquet", "a:int b:int c:int", {"0": parquet({n: [i] for i, n in enumerate(names)})}, Parameters=options)
        assert lake.sql(f"SELECT c, b FROM {table}") == ((2, 1),)


def test_long_lines_and_compressed_text(lake):
    text = b"".join(b"%d\x01x\r\n" % i for i in range(70000)) + b"n/a\x01" + b"y" * 3000000
    files = {"a": text, "b.bz2": bz2.compress(text), "c.gz": gzip.compress(text[:9]) + gzip.compress(text[9:]),
             "d.snappy": hadoop_blocks("snappy", text[:4], text[4:]), "e.lz4": hadoop_blocks("lz4_raw", text)}
    assert lake.sql(f"SELECT count(*), sum(a), sum(length(b)) FROM {hive(lake, 'text', 'a:int b:string', files)}") == (
        (5 * 70001, 5 * sum(range(70000)), 5 * 3070000),)


def test_a_json_line_of_many_objects(lake):
    line = b"".join(b'{"a":%d}' % i for i in range(7000))
    table = hive(lake, "openx", "a:int", {"a": line + b"\n" + line, "b.gz": gzip.compress(line)})
    assert lake.sql(f"SELECT count(*), sum(a) FROM {table}") == ((3 * 7000, 3 * sum(range(7000))),)
    lake.refused(f"SELECT a FROM {hive(lake, 'openx', 'a:int', {'cut': line[:-1]})}", "/cut: line 1")


@pytest.mark.long("variants")
def test_wide_binary_and_unsupported_columns(lake):
    wide = {f"a_rather_long_name_{i}": i for i in range(400)}
    columns = f"u:uniontype<int,string> w:struct<{','.join(name + ':int' for name in wide)}> s:struct<b:binary>"
    table = hive(lake, "parquet", columns, {str(i): parquet({"w": [wide], "s": [{"b": b'x"\\\xff'}]}) for i in range(4)})
    assert lake.sql(f"SELECT count(*) FROM {table}") == ((4,),)
    (w, n, s, b), = lake.sql(f"SELECT w, w.a_rather_long_name_399, s, hex(s.b) FROM (SELECT DISTINCT w, s FROM {table}) x")
    assert (json.loads(w), n, json.loads(s), b) == (wide, 399, {"b": r"x\x22\x5C\xFF"}, "78225CFF")
    lake.refused(f"SELECT * FROM {table}", table, "column u has the type uniontype")


def test_partition_projection(lake):
    how = projected(d="type=date;format=yyyy/MM/dd;range=2023/12/31, NOW - 1 DAY", h="type=integer;range=0,23;digits=2;interval=6",
                    r="type=enum;values=eu, us", who="type=injected")
    how["storage.location.template"] = "s3://lake/logs/${who}/${d}/${r}-${h}"
    for i, path in enumerate(("a/2024/01/01/eu-06", "b/2023/12/31/us-18", "a/2023/12/30/eu-06", "a/2024/01/01/eu-07", "a/2024/01/01/ap-06",
                              "c/2024/01/01/eu-06", "a/2024/01/01/eu-06-copy")):
        lake.put(f"logs/{path}/f", b"%d" % i)

    def query(changes):
        return f"SELECT * FROM {hive(lake, 'text', 'id:int', {}, 'd:date h:int r:string who:string', Parameters=how | changes)} WHERE "
    assert shown(lake, query({}) + "who IN ('a', 'b') AND d < '2024-01-02' ORDER BY 1") == ["0|2024-01-01|6|eu|a", "1|2023-12-31|18|us|b"]
    assert "partitions=2," in lake.explain(query({"projection.h.range": f"0,{2**31}"}) + "who = 'a' AND d = '2024-01-01' AND h = 6")
    lake.refused(query({}) + "who = 'a' OR h = 6", "injected partition column who")
    for name in "projection.d.range", "projection.d.format", "projection.h.digits", "projection.r.type", "storage.location.template":
        lake.refused(query({name: "wrong"}) + "who = 'a'", name)


def test_a_crawled_delta_table_is_rejected(lake):
    table = hive(lake, "parquet", "id:int", {"k=1/f": parquet({"id": [1]})}, "k:int")
    lake.put(table.split(".")[-1] + "/_delta_log/0.json", b"{}")
    lake.refused(f"SELECT * FROM {table}", "Delta Lake")


def test_a_folder_of_parquet_files_joined_with_a_local_table(lake):
    for i in 0, 1:
        lake.put(f"folder/plain/sales/shop=s%2F{i}/0.parquet", parquet({"k": range(300000), "s": [{"a": [i]}] * 300000}))
    lake.sql("CREATE TABLE d.keys_ DISTRIBUTED BY HASH(k) PROPERTIES ('replication_num' = '1') AS SELECT range * 2 k FROM range(300000)")
    assert lake.sql("SHOW TABLES FROM folder.plain") == (("sales",),)
    for seed in range(4):
        assert lake.sql("SELECT shop, count(*), sum(s.a[1]) FROM folder.plain.sales JOIN d.keys_ ON folder.plain.sales.k = keys_.k "
                        "GROUP BY 1 ORDER BY 1", init_command=f"SET roost_plan_seed = {seed}") == (
            ("s/0", 150000, 0), ("s/1", 150000, 150000))


def test_metadata_is_kept_until_it_is_refreshed_or_found_wrong(lake):
    table = hive(lake, "parquet", "id:int", {"0": parquet({"id": [1]})})
    query, folder = f"SELECT sum(id) FROM {table}", table.split(".")[-1]
    cached = {"init_command": "SET enable_query_cache = true, roost_enable_result_cache = true, roost_query_cache_rows = 1"}
    lake.catalog("fresh", lake.glue_keys | {"enable_metastore_cache": "false"})
    lake.sql("ALTER CATALOG glue SET ('metastore_cache_refresh_interval_sec' = '3600')")
    assert " s old" in lake.explain(query)
    lake.put(f"{folder}/0", parquet({"id": [2]}))
    assert lake.sql(query, **cached) == ((2,),)
    lake.put(f"{folder}/0", parquet({"id": [3]}))
    assert lake.sql(query, **cached) == ((2,),) and lake.sql(query.replace("glue", "fresh")) == ((3,),)
    lake.sql(f"REFRESH EXTERNAL TABLE {table}")
    assert lake.sql(query, **cached) == ((3,),)


def daily(lake, days):
    """The name of a table with one file of ten rows for each day."""
    files = {f"day={day}/0": parquet({"id": range(10 * day, 10 * day + 10)}) for day in range(days)}
    table = hive(lake, "parquet", "id:int", files, "day:int", Parameters=projected(day=f"type=integer;range=0,{days - 1}"))
    return table.split(".")[-1]


def test_limit_reads_files_in_batches(lake, proxy):
    name = daily(lake, 40)
    proxied = {"aws.s3.endpoint": proxy.url}
    lake.catalog("batches", lake.glue_keys | proxied)
    table = f"batches.d.{name}"
    options = {"path": f"s3://lake/{name}/*/*", "format": "parquet", "auto_detect_sample_files": "1"}
    files = f"FILES({properties(lake.keys | proxied | options)})"
    for source in table, f"(SELECT id + 1 AS id FROM {table}) t", files:
        proxy.reset()
        assert len(lake.sql(f"SELECT id FROM {source} WHERE id % 2 = 0 LIMIT 7")) == 7
        assert len({r.path for r in proxy.seen if r.if_match}) <= 6
        assert sum("list-type" in r.path for r in proxy.seen) <= 8
    for query, rows in [("id FROM {} LIMIT 399", 399), ("id FROM {} LIMIT 395, 10", 5), ("id FROM {} WHERE id % 100 = 99 LIMIT 9", 4)]:
        for _ in range(2):  # a batch's plan is not cached
            assert len(set(lake.sql("SELECT " + query.format(table)))) == rows
    for query in ["max(id) FROM {}", "id FROM {} ORDER BY 1 DESC", "max(id) OVER () FROM {}", "* FROM (SELECT max(id) FROM {}) t",
                  "max(id) FROM {} GROUP BY id % 1", "* FROM (SELECT id FROM {} ORDER BY 1 DESC LIMIT 1) t"]:
        assert lake.scalar(f"SELECT {query.format(table)} LIMIT 1") == 399


def test_many_listings_are_refreshed_in_the_background(lake, proxy):
    name = daily(lake, 40)
    lake.catalog("stale", lake.glue_keys | {"aws.s3.endpoint": proxy.url, "metastore_cache_refresh_interval_sec": "1",
                                            "remote_file_cache_ttl_sec": "3600"})
    query, released = f"SELECT count(*) FROM stale.d.{name}", threading.Event()
    assert lake.scalar(query) == 400

    def hold_listings(request):
        if "list-type" in request.path:
            request.hold = released.wait
    proxy.reset(hold_listings)
    lake.put(f"{name}/day=39/1", parquet({"id": [400]}))
    try:
        lake.wait("a refresh begins", lambda: lake.scalar(query) == 400 and any("list-type" in r.path for r in proxy.seen))
        assert lake.scalar(query) == 400
    finally:
        released.set()
    lake.wait("the new file is read", lambda: lake.scalar(query) == 401)


def test_hot_files_keep_their_partition_values(lake):
    files = {f"day={day}/0": parquet({"id": [day] * 9, "pad": [random.Random(day).randbytes(1 << 20)] + [b""] * 8}) for day in range(6)}
    table = hive(lake, "parquet", "id:int pad:binary", files, "day:int")

    def is_cached():
        assert lake.sql(f"SELECT day, sum(id) FROM {table} GROUP BY 1 ORDER BY 1") == tuple((day, 9 * day) for day in range(6))
        return len(set(lake.folder.glob("be?/datacache/*.column")) - before) >= 6
    before = set(lake.folder.glob("be?/datacache/*.column"))
    lake.wait("all files are hot", is_cached)
    is_cached()


def test_views_follow_an_external_table(lake):
    lake.sql("CREATE TABLE glue.d.base AS SELECT 1 k")
    lake.sql("CREATE VIEW default_catalog.d.plain AS SELECT k FROM base", database="glue.d")
    lake.sql("CREATE MATERIALIZED VIEW d.kept REFRESH ASYNC EVERY(INTERVAL 1 SECOND) AS SELECT sum(k) s FROM glue.d.base")
    for total in 3, 5:
        lake.sql("INSERT INTO glue.d.base VALUES (2)")
        lake.wait("a refresh", lambda total=total: lake.sql("SELECT s FROM d.kept") == ((total,),))
    assert lake.scalar("SELECT sum(k) FROM d.plain") == 5
    lake.sql("DROP MATERIALIZED VIEW d.kept")


@pytest.mark.long("variants", cases="(?!day.ts.-date)")
@pytest.mark.parametrize(("spec", "group", "units"), [("day(ts)", "date(ts)", 4), ("hour(ts)", "date_trunc('month', ts)", 2),
                                                      ("month(ts)", "date_trunc('day', ts)", 2), ("k", "k", 4), ("day(ts)", "k", 1)])
def test_views_refresh_by_iceberg_partition(lake, spec, group, units):
    name = next(NAMES)
    query = f"SELECT {group} g, count(DISTINCT v) n FROM glue.d.{name} GROUP BY 1"
    lake.sql(f"CREATE TABLE glue.d.{name} (ts DATETIME, k INT, v INT) PARTITION BY {spec}")
    lake.sql(f"CREATE MATERIALIZED VIEW d.{name} PARTITION BY g REFRESH DEFERRED MANUAL AS {query}")
    lake.sql(f"REFRESH MATERIALIZED VIEW d.{name} WITH SYNC MODE")
    for change, steps in (("INTO {} SELECT days_add('2024-01-30', range % 4), range % 4, range FROM range(12)", units),
                          ("OVERWRITE {} VALUES ('2024-02-01', 2, 3)", 1)):
        lake.sql("INSERT " + change.format(f"glue.d.{name}"))
        runs = "SELECT query_id, extra_message FROM information_schema.task_runs"
        before = set(lake.sql(runs))
        lake.sql(f"REFRESH MATERIALIZED VIEW d.{name} WITH SYNC MODE")
        assert [json.loads(told)["done"] for _, told in set(lake.sql(runs)) - before] == [steps]
        direct = lake.sql(query, init_command="SET enable_materialized_view_rewrite = false")
        assert sorted(lake.sql(f"SELECT * FROM d.{name}")) == sorted(direct)
    lake.sql(f"DROP MATERIALIZED VIEW d.{name}")


@pytest.mark.long("variants")
def test_a_view_refreshes_many_iceberg_partitions_at_once(lake):
    name = next(NAMES)
    query = f"SELECT date(ts) g, sum(v) n FROM glue.d.{name} GROUP BY 1"
    lake.sql(f"CREATE TABLE glue.d.{name} (ts DATETIME, v INT) PARTITION BY day(ts)")
    lake.sql(f"CREATE MATERIALIZED VIEW d.{name} PARTITION BY g REFRESH DEFERRED MANUAL AS {query}")
    commits = "SELECT value FROM information_schema.fe_metrics WHERE name LIKE '%txn_success'"
    for change in "INTO {} SELECT days_add('2024-01-30', range), range FROM range(130)", "OVERWRITE {} VALUES ('2024-02-01', 3)":
        lake.sql("INSERT " + change.format(f"glue.d.{name}"))
        before = lake.sql(commits)[0][0]
        lake.sql(f"REFRESH MATERIALIZED VIEW d.{name}")
        assert 0 < lake.sql(commits)[0][0] - before < 65
        direct = lake.sql(query, init_command="SET enable_materialized_view_rewrite = false")
        assert sorted(lake.sql(f"SELECT * FROM d.{name}")) == sorted(direct)
    lake.sql(f"DROP MATERIALIZED VIEW d.{name}")


def test_iceberg_version_3(lake):
    def put(name, body):
        lake.put(f"folder/d/v3/{name}", body)
        return f"s3://lake/folder/d/v3/{name}"

    def entry(name, body, content, more):
        return {0: 1, 2: {134: content, 100: put(name, body), 101: name, 102: {1000: 0.1, 1001: b"\0\xff"}, 103: n, 104: len(body)} | more}
    n, puffin, offsets = 300000, b"PFA1", []
    deleted = [pyroaring.BitMap64([0, 9, *range(70000, 130000, 3), *range(140000, 280000)]), pyroaring.BitMap64([1, n - 1])]
    for positions in deleted:
        offsets.append(len(puffin))
        puffin += deletion_vector(positions)
    rows = {"id": range(n), "t": pa.array([1999] * n, pa.timestamp("ns"))}
    bodies = {"parquet": parquet(rows), "orc": orc(rows)}
    data = [entry(name, body, 0, {}) for name, body in bodies.items()]
    vectors = [entry("puffin", puffin, 1, {143: of[2][100], 144: at}) for of, at in zip(data, offsets, strict=True)]
    listed = avro(*({500: put(f"m{i}", avro(*entries)), 515: 1, 517: i} for i, entries in enumerate((data, vectors))))
    columns = [("id", "long", None), ("t", "timestamp_ns", None), ("p", "double", None), ("b", "binary", None), ("v", "variant", None),
               ("z", "timestamptz", "2020-01-01T00:00:00+00:00"), ("l", {"type": "list", "element-id": 9, "element": "int"}, [1, 2])]
    put("metadata/v1.metadata.json", json.dumps({
        "format-version": 3, "current-schema-id": 0, "current-snapshot-id": 1,
        "schemas": [{"schema-id": 0, "fields": [{"id": i, "name": name, "type": kind, "initial-default": default}
                                                for i, (name, kind, default) in enumerate(columns, 1)]}],
        "partition-specs": [{"spec-id": 0, "fields": [{"source-id": i, "name": f"p{i}", "transform": "identity"} for i in (3, 4)]}],
        "snapshots": [{"snapshot-id": 1, "manifest-list": put("list", listed)}]}).encode())
    left = [i for positions in deleted for i in range(n) if i not in positions]
    assert shown(lake, "SELECT t, p, hex(b), z, l, count(*), sum(id) FROM folder.d.v3 GROUP BY 1, 2, 3, 4, 5",
                 init_command="SET time_zone = '+01:00'") == [
        f"1970-01-01 00:00:00.000001|0.1|00FF|2020-01-01 01:00:00|[1,2]|{len(left)}|{sum(left)}"]
    lake.refused("SELECT v FROM folder.d.v3", "variant")


def test_iceberg_write_properties(lake):
    how = {"write.metadata.path": "s3://lake/apart", "write.metadata.metrics.default": "none",
           "write.metadata.metrics.column.b": "truncate(2)", "write.metadata.previous-versions-max": 1,
           "write.metadata.delete-after-commit.enabled": "true"}
    lake.sql(f"CREATE TABLE glue.d.tuned (a STRING, b STRING) PROPERTIES ({properties(how)})")
    for _ in range(3):
        lake.sql("INSERT OVERWRITE glue.d.tuned VALUES ('private', 'xyz')")
    task, = lake.judges["glue"].load_table("d.tuned").scan().plan_files()
    assert (dict(task.file.lower_bounds), dict(task.file.upper_bounds)) == ({2: b"xy"}, {})
    assert sum(o["Key"].endswith(".json") for o in lake.s3.list_objects(Bucket="lake", Prefix="apart/")["Contents"]) == 2
    lake.sql("INSERT OVERWRITE glue.d.tuned SELECT * FROM glue.d.tuned WHERE a = ''")
    assert lake.sql("SELECT * FROM glue.d.tuned") == () and not lake.judges["glue"].load_table("d.tuned").scan().plan_files()


def test_events_start_the_views_of_their_prefix(lake):
    def post(event, user="root"):
        return requests.post(f"http://127.0.0.1:{lake.http_port}/api/mv/event", json=event, auth=(user, ""), timeout=60)
    table = hive(lake, "parquet", "id:int", {"0": parquet({"id": [1] * 9})})
    folder, query = table.split(".")[-1], f"SELECT sum(id) s FROM {table}"
    lake.sql(f"CREATE MATERIALIZED VIEW d.told REFRESH ASYNC EVERY(INTERVAL 1 DAY) AS {query}")
    lake.wait("its row", lambda: lake.sql("SELECT s FROM d.told"))
    lake.put(f"{folder}/a b", parquet({"id": [2]}))
    lake.sql(f"REFRESH EXTERNAL TABLE {table}")
    assert "told and " in lake.explain(query) and lake.scalar(query) == 11
    lake.put(f"{folder}/c", parquet({"id": [4]}))
    what = {"bucket": {"name": "lake"}, "object": {"key": f"{folder}%2Fc"}}
    assert post({"Records": [{"s3": what}]}).json()["views"] == post({"detail": what}).json()["views"] == ["d.told"]
    lake.wait("the new rows", lambda: lake.scalar("SELECT s FROM d.told") == 15)
    other = {"detail": what | {"object": {"key": f"{folder}x/c"}}}
    assert [r.status_code for r in (post(other), post([]), post(other, "nobody"))] == [404, 400, 401]
    lake.sql("DROP MATERIALIZED VIEW d.told")


def test_a_session_in_a_catalog_leaves_tables_of_the_same_name_alone(lake):
    lake.sql("CREATE TABLE d.twin AS SELECT 1 k, 1 v")
    lake.sql("CREATE TABLE folder.d.twin AS SELECT 2 k, 2 v")
    with lake.connect(database="d") as connection, connection.cursor() as c:
        for statement, want in (("SELECT v FROM twin", [(1,)]), ("SET CATALOG folder", []),
                                ("SELECT catalog(), database()", [("folder", None)]), ("USE d", []),
                                ("SELECT v FROM twin", [(2,)]), ("SELECT @@catalog, database() FROM twin", [("folder", "d")]),
                                ("UPDATE default_catalog.d.twin SET v = v + 10", []), ("INSERT INTO twin VALUES (3, 3)", []),
                                ("SELECT column_name FROM information_schema.columns WHERE table_name = 'twin'", [("k",), ("v",)]),
                                ("CREATE VIEW default_catalog.d.far AS SELECT sum(v) FROM twin", []),
                                ("USE default_catalog.d", []), ("SELECT * FROM twin, far", [(1, 11, 5)])):
            c.execute(statement)
            assert list(c.fetchall()) == want, statement
    lake.sql("DELETE FROM twin WHERE k < 3", database="folder.d")
    assert lake.sql("SELECT * FROM d.twin, d.far") == ((1, 11, 3),)
    lake.refused("DROP TABLE twin", 1235, database="folder.d")
    answer = requests.post(f"http://127.0.0.1:{lake.http_port}/api/v1/catalogs/folder/databases/d/sql", auth=("root", ""),
                           json={"query": "SELECT max(v) FROM twin"}, timeout=120)
    assert {"data": [3]} in map(json.loads, answer.text.splitlines())
    lake.sql("TRUNCATE TABLE d.twin", database="folder.d")
    assert lake.sql("SELECT * FROM d.twin, d.far") == ((1, 11, None),)


def test_rights_and_secrets(lake):
    ann, where = {"user": "ann"}, {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/guarded"}
    lake.catalog("guarded", where)
    for statement in ("CREATE TABLE guarded.a.t AS SELECT 1 k", "CREATE TABLE guarded.a.t2 AS SELECT 2 k", "CREATE DATABASE guarded.ab",
                      "CREATE USER ann", "GRANT ALL ON ALL TABLES IN ALL DATABASES TO ann", "GRANT ALL ON ALL DATABASES TO ann"):
        lake.sql(statement)
    assert len(lake.sql("SHOW CATALOGS", **ann)) == 1
    lake.refused("SELECT * FROM guarded.a.t", 5203, **ann)
    lake.refused("SHOW CREATE CATALOG guarded", "Unknown catalog", **ann)
    lake.sql("GRANT SELECT ON TABLE t TO ann", database="guarded.a")
    lake.kill("fe")
    lake.back("fe")
    lake.wait_alive()
    assert ("guarded", "GRANT SELECT ON TABLE a.t TO USER 'ann'@'%'") in [row[1:] for row in lake.sql("SHOW GRANTS", **ann)]
    for statement, want in (("SHOW DATABASES FROM guarded", "a"), ("SHOW TABLES FROM guarded.a", "t"), ("SELECT * FROM guarded.a.t", 1),
                            ("SELECT count(*) FROM guarded.a.t$files", 1)):
        assert lake.sql(statement, **ann) == ((want,),)
    for statement in ("SELECT * FROM guarded.a.t2", "SELECT * FROM guarded.a.t2$files", "SELECT * FROM guarded.a.t2 VERSION AS OF 'main'",
                      "INSERT INTO guarded.a.t VALUES (1)", "DROP TABLE guarded.a.t", "CREATE TABLE guarded.a.u (k INT)",
                      "CREATE DATABASE guarded.c", "DROP DATABASE guarded.ab", "DROP CATALOG guarded", "REFRESH EXTERNAL TABLE guarded.a.t",
                      "ALTER CATALOG guarded SET ('a' = 'b')", f"CREATE EXTERNAL CATALOG own PROPERTIES ({properties(where)})"):
        lake.refused(statement, 5203, **ann)
    lake.refused("DESC guarded.a.t2", 1146, **ann)
    lake.sql("GRANT SELECT ON ALL TABLES IN DATABASE a TO ann", init_command="SET CATALOG guarded")
    lake.refused("SELECT * FROM guarded.a.`../ab/t`", "cannot contain /", **ann)
    assert lake.sql("SELECT * FROM guarded.a.t2", **ann) == ((2,),)
    assert lake.keys["aws.s3.secret_key"] not in str(lake.sql("SHOW CREATE CATALOG guarded"))
    lake.sql("DROP CATALOG guarded")
    lake.catalog("guarded", where)
    lake.refused("SELECT * FROM guarded.a.t2", 5203, **ann)


@pytest.mark.parametrize(("kind", "files", "more", "words"), [
    ("parquet", {"f": parquet({"id": [1]})[:-9]}, {}, "/f: it is not a Parquet file"),
    ("orc", {"f": orc({"id": [1]})[:-9]}, {}, "/f: it is not an ORC file"), ("json", {"f": b'{"id": 1}\n\n{"id'}, {}, "/f: line 3"),
    ("text", {"f.gz": gzip.compress(b"1\n")[:-5]}, {}, "/f.gz: line 1"), ("text", {"f": "1\n".encode("utf-16")}, {}, "/f: UTF-16"),
    *(("text", {"f": b"1"}, {"Parameters": {name: "Big5"}}, name)
      for name in ("serialization.encoding", "timestamp.formats", "skip.footer.line.count")),
    ("parquet", {"_delta_log/0.json": b"{}"}, {}, "Delta"), ("parquet", {".hoodie/hoodie.properties": b"x"}, {}, "Hudi"),
    ("parquet", {}, {"Parameters": {"spark.sql.sources.provider": "hudi"}}, "Hudi"),
    ("parquet", {"e": parquet({"id": [1]}), "f": parquet({"id": [1, 2, 2**40]}, row_group_size=2)}, {}, "/f: row group 2: "),
    ("parquet", {"f": b"PAR1" + b"\xff" * 8 + parquet({"id": [1, 2]})[12:]}, {}, "/f: row group 1: "),
    ("text", {"f.lzo": b"x"}, {}, ".lzo compression"), ("AvroSerDe", {"f": b"x"}, {}, "AvroSerDe is not supported"),
    ("orc", {}, {"Parameters": {"transactional": "true"}}, "ACID"), ("parquet", {}, {"Parameters": {"table_type": "DELTA"}}, "Delta"),
    ("parquet", {}, {"TableType": "VIRTUAL_VIEW"}, "a view"),
    ("parquet", {}, {"Parameters": {"table_type": "ICEBERG", "metadata_location": "hdfs://nn/m.json"}}, "points to 'hdfs://nn/m.json'"),
])
def test_what_cannot_be_read_is_named(lake, kind, files, more, words):
    table = hive(lake, kind, "id:int", files, **more)
    lake.refused(f"SELECT * FROM {table}", f"External table {table}: ", words)


@pytest.mark.parametrize(("end", "change", "words"), [
    (".parquet", None, "NoSuchKey"), (".parquet", lambda b: b[:-20], "is smaller"), (".avro", None, "NoSuchKey"),
    (".avro", lambda b: b[:-20], "cut"), ("v2.metadata.json", lambda b: b[:-20], "line 1"),
    ("v2.metadata.json", lambda b: b.replace(b'"format-version":2', b'"format-version":4'), "version 4")])
def test_an_iceberg_table_with_a_bad_file(lake, end, change, words):
    name = next(NAMES)
    # A catalog keeps the manifests that it writes, so another one writes these.
    lake.catalog(f"writer_{name}", {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/folder"})
    lake.sql(f"CREATE TABLE writer_{name}.bad.{name} AS SELECT 1 k")
    key = next(o["Key"] for o in lake.s3.list_objects(Bucket="lake", Prefix=f"folder/bad/{name}/")["Contents"] if o["Key"].endswith(end))
    whole = lake.s3.get_object(Bucket="lake", Key=key)["Body"].read()
    lake.s3.delete_object(Bucket="lake", Key=key)
    if change:
        lake.put(key, change(whole))
    lake.refused(f"SELECT * FROM folder.bad.{name}", f"folder.bad.{name}: ", words, "" if "version" in words else key)
    lake.put(key, whole)
    assert lake.sql(f"SELECT * FROM folder.bad.{name}") == ((1,),)


@pytest.fixture(scope="module")
def proxy(lake):
    with StoreProxy(int(lake.endpoint.rpartition(":")[2])) as p:
        lake.catalog("far", {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/far",
                             "aws.s3.endpoint": f"http://127.0.0.1:{p.server_port}"})
        yield p
        p.shutdown()


@pytest.mark.parametrize("answer", [(503, "SlowDown"), (400, "RequestTimeout"), (409, "ConditionalRequestConflict")])
def test_what_passes_is_tried_again(lake, proxy, answer):
    def first_of_each(request):
        request.answer = answer if sum((r.method, r.path) == (request.method, request.path) for r in proxy.seen) == 1 else None
    proxy.reset(first_of_each)
    lake.sql(f"CREATE TABLE far.d.{answer[1]} AS SELECT 7 k")
    assert lake.sql(f"SELECT * FROM far.d.{answer[1]}") == ((7,),)


@pytest.mark.parametrize(("answer", "words"), [((403, "AccessDenied"), ""), ((403, "RequestTimeTooSkewed"), ""),
                                               ((301, "PermanentRedirect"), "not in the region us-east-1")])
def test_what_stays_is_told_at_once(lake, proxy, answer, words):
    proxy.reset()
    lake.sql(f"CREATE TABLE far.d.{answer[1]} AS SELECT 7 k")
    proxy.reset(lambda request: setattr(request, "answer", answer if ".parquet" in request.path else None))
    lake.refused(f"SELECT * FROM far.d.{answer[1]}", f"far.d.{answer[1]}: s3://lake/far/", ".parquet", f"HTTP {answer[0]}", words)
    assert sum(r.answer is not None for r in proxy.seen) == 1


def test_a_commit_whose_answer_is_lost_counts_once(lake, proxy):
    def lose(_):
        raise ConnectionResetError

    def rule(request):
        if request.method == "PUT" and "v2.metadata" in request.path:
            request.body = lose
    proxy.reset(rule)
    lake.sql("CREATE TABLE far.d.once AS SELECT 7 k")
    assert lake.sql("SELECT * FROM far.d.once") == ((7,),)


def test_a_commit_in_doubt_is_not_audited_as_failed(lake, proxy):
    def lose(_):
        proxy.reset(lambda request: setattr(request, "answer", (400, "InvalidRequest")))
        raise ConnectionResetError

    def rule(request):
        if request.method == "PUT" and "v2.metadata" in request.path:
            request.body = lose
    proxy.reset(rule)
    lake.sql("CREATE DATABASE IF NOT EXISTS far.d")
    lake.sql("CREATE TABLE far.d.doubt (k INT)")
    lake.refused("INSERT INTO far.d.doubt VALUES (7)", "not known whether")
    proxy.reset()
    assert lake.sql("SELECT * FROM far.d.doubt") == ((7,),)
    assert lake.scalar("SELECT state FROM information_schema.audit_log WHERE stmt LIKE 'INSERT INTO far.d.doubt%'") == "UNKNOWN"


def test_an_overwrite_conflicts_only_with_changes_of_its_partitions(lake, proxy):
    def meanwhile(k):
        def rule(request):
            if request.method == "PUT" and "metadata.json" in request.path:
                proxy.reset()
                lake.sql(f"INSERT INTO far.d.raced VALUES ({k}, 0)")
        proxy.reset(rule)
    proxy.reset()
    lake.sql("CREATE TABLE far.d.raced PARTITION BY k AS SELECT 1 k, 1 v")
    meanwhile(2)
    lake.sql("INSERT OVERWRITE far.d.raced VALUES (1, 2)")
    meanwhile(1)
    lake.refused("INSERT OVERWRITE far.d.raced VALUES (1, 3)", "another commit")
    assert sorted(lake.sql("SELECT * FROM far.d.raced")) == [(1, 0), (1, 2), (2, 0)]


@pytest.mark.long("variants")
def test_a_bitmap_is_copied_as_an_array(lake):
    lake.sql("CREATE TABLE folder.d.members AS SELECT 1 k, to_bitmap(7) b")
    assert lake.sql("SELECT b FROM folder.d.members")[0][0] == "[7]"
