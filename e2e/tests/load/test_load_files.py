"""Stream Load of files as they lie about: packed, and with more around the rows."""
import bz2
import gzip
import json
import subprocess
import urllib.request
import zlib

import duckdb
import pytest
from faults_fixture import Faulty

ROWS = [(k, f"row {k}") for k in range(5000)]
CSV = "".join(f"{k},{v}\n" for k, v in ROWS).encode()


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE t (k INT, v VARCHAR(30)) DISTRIBUTED BY HASH(k) BUCKETS 2", database="d")
        yield e


@pytest.fixture(autouse=True)
def emptied(engine):
    engine.sql("TRUNCATE TABLE t", database="d")


def filtered(program):
    def run(data):
        return subprocess.run([program, "-c", "-q"], input=data, capture_output=True, check=True).stdout
    return run


PACKED = {"gzip": gzip.compress, "GZIP": lambda data: gzip.compress(data[:100]) + gzip.compress(data[100:]), "bzip2": bz2.compress,
          "deflate": zlib.compress, "zstd": filtered("zstd"), "lz4_frame": filtered("lz4")}


@pytest.mark.parametrize("name", PACKED)
def test_packed(engine, name):
    answer = engine.stream_load("d", "t", PACKED[name](CSV), column_separator=",", compression=name)
    assert (answer["Status"], answer["NumberLoadedRows"]) == ("Success", len(ROWS)), answer
    assert engine.sql("SELECT k, v FROM t ORDER BY k", database="d") == tuple(ROWS)


def test_what_is_packed_otherwise_is_said(engine):
    for body, says in ((CSV, "not packed as gzip"), (gzip.compress(CSV)[:-5], "end is missing")):
        answer = engine.stream_load("d", "t", body, column_separator=",", compression="gzip")
        assert answer["Status"] == "Fail"
        assert says in answer["Message"]


def test_rows_below_a_root(engine):
    rows = [{"k": k, "v": v} for k, v in ROWS[:3]]
    body = json.dumps({"page": 1, "data": {"rows": rows}})
    answer = engine.stream_load("d", "t", body, format="json", json_root="$.data.rows", strip_outer_array="true")
    assert (answer["Status"], answer["NumberLoadedRows"]) == ("Success", 3), answer
    answer = engine.stream_load("d", "t", json.dumps({"one": rows[0]}), format="json", json_root="$.one")
    assert (answer["Status"], answer["NumberLoadedRows"]) == ("Success", 1), answer
    assert engine.sql("SELECT k, v FROM t ORDER BY k", database="d") == (ROWS[0], *ROWS[:3])
    answer = engine.stream_load("d", "t", body, format="json", json_root="$.rows", strip_outer_array="true")
    assert (answer["Status"], "there is no $.rows in the file" in answer["Message"]) == ("Fail", True), answer


@pytest.mark.parametrize(("body", "headers"), [
    ('1\x01a\n"b\x022\x01\\N\x02\n', {"column_separator": r"\x01", "row_delimiter": r"\x02"}),
    ('1,a\n"b\x01\x022,\\N', {"column_separator": ",", "row_delimiter": r"\x0102"}),
    ('1<sep>"a\n""b"\r\n2<sep>\\N\n', {"column_separator": "<sep>", "enclose": '"'})])
def test_any_separators(engine, body, headers):
    assert engine.stream_load("d", "t", body, **headers)["Message"] == "OK"
    assert engine.sql("SELECT * FROM d.t ORDER BY k") == ((1, 'a\n"b'), (2, None))


def test_parquet(engine, tmp_path):
    duckdb.execute(f"COPY (SELECT 'row ' || range AS V, 1 AS more, range AS k FROM range(5000)) TO '{tmp_path}/f.parquet'")
    assert engine.stream_load("d", "t", (tmp_path / "f.parquet").read_bytes(), format="parquet")["Message"] == "OK"
    assert list(engine.sql("SELECT * FROM d.t ORDER BY k")) == ROWS
    assert "not a Parquet file" in engine.stream_load("d", "t", CSV, format="parquet")["Message"]


def test_what_is_not_read_is_told(engine):
    body = "1\ta\n1.234,5\tb\n\tc\nn/a\td\n5\t" + "x" * 31 + "\n6\te\tf\n"
    answer = engine.stream_load("d", "t", body, max_filter_ratio="1", strict_mode="false")
    assert answer["UnreadValues"] == [{"Column": "k", "Count": 2, "FirstValue": "1.234,5", "FirstRow": 2}]
    answer = engine.stream_load("d", "t", body, strict_mode="true")
    with urllib.request.urlopen(answer["ErrorURL"]) as log:
        lines = log.read().decode().splitlines()
    for line, words in zip(lines, ["'1.234,5'", "(row 3)", "column k: a value", "column v: the text is", "line 6: "], strict=True):
        assert words in line
    assert engine.stream_load("d", "t", '{"k": 1, "V": "a"}', format="json")["NullColumns"] == ["v"]


def test_fields_are_converted_as_in_a_query(engine):
    answer = engine.stream_load("d", "t", "20240105\t2.9\n", columns="day, n, k = n * 2 + 1, v = year(day)", where="v > 300")
    assert answer["Message"] == "OK"
    assert engine.sql("SELECT * FROM d.t") == ((7, "2024"),)
