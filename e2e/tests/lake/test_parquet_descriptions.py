"""Every reader of a Parquet file obeys one description of its columns: their types, conversions and trust in statistics."""
import datetime
import decimal
import json

import duckdb
import pyarrow as pa
import pytest
from cli_fixture import roost
from faults_fixture import rng
from lake_fixture import Lake, parquet, properties
from lake_tables import DATA, EQUALITIES, Iceberg, with_ids

NEW_YORK = {"init_command": "SET time_zone = 'America/New_York'"}
BY_DUCKDB = "if(s IS NULL, 0, 1)"  # a whole struct sends the file to DuckDB's reader


@pytest.fixture(scope="module")
def lake():
    with Lake(be=1) as e:
        e.sql("SET GLOBAL enable_query_cache = false")
        e.sql("CREATE DATABASE own")
        yield e


def folder(lake, name, *bodies):
    for i, body in enumerate(bodies):
        lake.put(f"folder/d/{name}/{i}.parquet", body)
    return f"folder.d.{name}"


def files(lake, name, **more):
    return f"FILES({properties({'path': f's3://lake/folder/d/{name}/*', 'format': 'parquet'} | lake.keys | more)})"


def in_footer(body, old, new):
    at = len(body) - 8 - int.from_bytes(body[-8:-4], "little")
    assert old in body[at:] and len(old) == len(new)
    return body[:at] + body[at:].replace(old, new)


def plain(number):
    return number.to_bytes(8, "little")


def test_statistics_that_were_seen_to_be_false_are_never_used_again(lake):
    body = parquet({"x": [1000, 5555, 2000], "s": [{"n": 1}] * 3})
    table = folder(lake, "refuted", in_footer(body, plain(5555), plain(2000)))
    assert lake.scalar(f"SELECT sum(x) FROM {table}") == 8555
    for restarts in (False, True):
        if restarts:
            lake.kill("be0")
            lake.back("be0")
        for total in ("count(*)", "count(s)"):
            assert lake.wait("an answer", lambda t=total: lake.sql(f"SELECT {t} FROM {table} WHERE x > 3000")) == ((1,),), (restarts, total)


@pytest.mark.parametrize("count", [8, 40], ids=["lookup", "scan"])
def test_equality_deletes_apply_to_many_files_with_false_statistics(lake, count):
    table = Iceberg(lake, duckdb.connect(), rng("false keys"), f"false_keys{count}", "SELECT 1::BIGINT AS k, 1::BIGINT AS v")
    body = parquet(with_ids(pa.table({"k": [1000, 5555, 2000], "v": [1, 10, 100]}), [1, 2]))
    for i in range(count):
        table.add_file(f"data{i}.parquet", in_footer(body, plain(5555), plain(2000)), 3, DATA)
    table.add_file("keys.parquet", parquet(with_ids(pa.table({"k": [1000, 5555]}), [1])), 2, EQUALITIES, {135: [1]})
    table.commit()
    assert lake.scalar(f"SELECT sum(v) FROM {table.name}") == 100 * count


def test_one_contradiction_discredits_every_row_group(lake):
    body = parquet({"x": [1111, 2222, 3333, 4444], "s": [{"n": 1}] * 4}, row_group_size=2)
    table = folder(lake, "reversed", in_footer(in_footer(body, plain(2222), plain(1000)), plain(4444), plain(3334)))
    for total in ("count(*)", "count(s)"):
        assert lake.scalar(f"SELECT {total} FROM {table} WHERE x > 4000") == 1


def test_a_null_count_that_contradicts_the_bounds_is_ignored(lake, tmp_path):
    values = {"x": -7, "b": True, "f": -0.1, "m": decimal.Decimal("-1.50"), "t": "é", "d": datetime.date(1969, 1, 2),
              "at": datetime.datetime(2026, 1, 2, 3, 4, 5)}
    rows = {name: [None] * 21 + [value] * 21 for name, value in values.items()}
    body = parquet({"k": range(42)} | rows | {"s": [{"n": 1}] * 42, "u": [{"n": n} for n in rows["x"]]})
    body = in_footer(body, b"\x16\x2a\x28", b"\x16\x54\x28")  # 21 NULLs become 42
    (tmp_path / "a.parquet").write_bytes(body)
    roost(lake, "load", tmp_path / "a.parquet", "own.miscounted")
    table, names = folder(lake, "miscounted", body), ", ".join(f"`{name}`" for name in values)
    for source, other in (table, "1"), (table, BY_DUCKDB), (table, "u.n + 8"), (table, f"u.n + 8 * {BY_DUCKDB}"), ("own.miscounted", "1"):
        assert lake.sql(f"SELECT {names}, {other} FROM {source} WHERE x IS NOT NULL") == ((*values.values(), 1),) * 21, (source, other)


def test_a_page_with_few_nulls_is_no_null_page(lake):
    body = parquet({"x": [None, *range(39999)]}, write_page_index=True, max_rows_per_page=20000)
    flags = b"\x19\x21\x02\x02\x19\x28"  # the page index marks neither page as NULL
    assert body.count(flags) == 1
    table = folder(lake, "null_page", body.replace(flags, b"\x19\x21\x01\x02\x19\x28"))
    assert lake.scalar(f"SELECT count(*) FROM {table} WHERE x < 100") == 100


def test_the_end_of_time_in_int96_is_that_of_int64(lake):
    end = pa.array([253402300799 + 5 * 3600], pa.timestamp("s", "UTC"))
    tables = [folder(lake, f"end{old:d}", parquet({"t": end}, use_deprecated_int96_timestamps=old)) for old in (False, True)]
    lake.sql(f"CREATE TABLE own.ends AS SELECT 1 AS k, t FROM {files(lake, 'end1')}", **NEW_YORK)
    assert lake.sql("SELECT t FROM own.ends") == ((datetime.datetime(9999, 12, 31, 23, 59, 59),),)
    int64, int96 = (lake.sql(f"SELECT t, t > '9999-01-01' FROM {table}") for table in tables)
    assert int96 == int64 and int96[0][1] == 1


def test_field_ids_do_not_make_a_folder_an_iceberg_table(lake):
    row = pa.table({"debit": [100], "credit": [1], "posted": [datetime.datetime(2026, 2, 1, 3, tzinfo=datetime.UTC)]})
    bodies = [parquet(with_ids(row.select([1, 0, 2]) if i == 3 else row, [1, 2, 3])) for i in range(5)]
    assert lake.sql(f"SELECT sum(debit), sum(credit), max(posted) FROM {folder(lake, 'numbered', *bodies)}", **NEW_YORK) == (
        (500, 5, datetime.datetime(2026, 1, 31, 22)),)


def test_a_column_that_pandas_filled_with_nan_takes_the_type_of_other_files(lake, tmp_path):
    bodies = [parquet(pa.table({"k": [1], "paid": paid}, metadata={"pandas": "{}"}))
              for paid in (pa.nulls(1), pa.array([None], pa.float64()), [True])]
    paths = [tmp_path / f"{i}.parquet" for i in range(3)]
    for path, body in zip(paths, bodies):
        path.write_bytes(body)
    roost(lake, "load", *paths, "own.paid")
    for source in folder(lake, "guessed", *bodies), files(lake, "guessed"), "own.paid":
        assert lake.sql(f"SELECT count(*), sum(paid = true) FROM {source}") == ((3, 1),), source


def test_a_column_without_a_type_narrows_no_inferred_type(lake):
    small, none = pa.array([1], pa.int8()), pa.nulls(1)
    table = folder(lake, "narrow", *(parquet({"v": v}) for v in (none, small, small, pa.array([100000], pa.int32()), small)))
    assert lake.scalar(f"SELECT sum(v) FROM {table}") == 100003
    typed, untyped = (parquet({"v": v, "l": pa.ListArray.from_arrays([0, 1], v)}) for v in (small, none))
    table = folder(lake, "unsampled", typed, typed, typed, untyped, typed)
    assert lake.sql(f"SELECT sum(v), sum(l[1]) FROM {table}") == ((4, 4),)


def test_decimals_of_over_38_digits_are_exact(lake, tmp_path):
    r = rng("wide")
    numbers = [0, -1, 256, -256, -65536, 10**76 - 1, 1 - 10**76] + [r.randint(-10**n, 10**n) for n in r.choices(range(76), k=17000)]
    amounts = [decimal.Decimal(f"{n}e-38") for n in numbers] + [None]
    rows = pa.table({"k": range(len(amounts)), "amount": pa.array(amounts, pa.decimal256(76, 38)), "s": [{"n": 1}] * len(amounts)})
    (tmp_path / "a.parquet").write_bytes(parquet(rows))
    roost(lake, "load", tmp_path / "a.parquet", "own.wide")
    table = folder(lake, "wide", parquet(rows[:100]), parquet(rows[100:]))
    for source, other in ("own.wide", "1"), (table, "1"), (table, BY_DUCKDB), (files(lake, "wide"), "1"):
        assert [row[0] for row in lake.sql(f"SELECT amount, {other} FROM {source} ORDER BY k")] == amounts, (source, other)
        assert lake.scalar(f"SELECT sum({other}) FROM {source} WHERE amount < 0") == sum(n < 0 for n in numbers)


def test_wide_decimals_in_other_types(lake):
    amount = decimal.Decimal("1234567890123456.78")
    wide = pa.array([amount], pa.decimal256(76, 38))
    table = folder(lake, "mixed", parquet({"a": wide, "l": pa.ListArray.from_arrays([0, 1], wide)}), parquet({"a": [amount]}))
    for source in table, files(lake, "mixed", schema="a DECIMAL(38,9)"):
        assert lake.sql(f"SELECT a FROM {source}") == ((amount,),) * 2
    assert lake.sql(f"SELECT l[1] FROM {table} WHERE l IS NOT NULL") == ((amount,),)


def nested_amounts(kind):
    """The same rows for each decimal type. A TIME leaves its whole column to DuckDB."""
    r = rng("nested amounts")

    def some(make):
        return None if r.random() < 0.1 else [None if r.random() < 0.1 else make() for _ in range(r.randrange(4))]

    def amount():
        return decimal.Decimal(r.randint(-10**24, 10**24)).scaleb(-r.randrange(10))

    def line():
        return {"t": datetime.time(9, 30), "w": r.choice([amount(), None]), "l": some(amount)}

    item = pa.struct({"t": pa.time64("us"), "w": kind, "l": pa.list_(kind)})
    schema = pa.schema({"k": pa.int32(), "a": pa.list_(kind), "s": item, "b": pa.list_(item), "m": pa.map_(kind, pa.list_(kind))})
    return pa.Table.from_pylist([{"k": k, "a": some(amount), "s": line() if k % 7 else None, "b": some(line),
                                  "m": [(amount(), some(amount)) for _ in range(k % 3)] if k % 5 else None} for k in range(5000)], schema)


@pytest.mark.parametrize("reader", ["load", "files"])
def test_nested_wide_decimals_equal_narrow_ones(lake, reader):
    item = "STRUCT<t STRING, w #, l ARRAY<#>>"
    schema = f"k INT, a ARRAY<#>, s {item}, b ARRAY<{item}>, m MAP<#, ARRAY<#>>".replace("#", "DECIMAL(38,9)")
    sources = []
    for name, kind in ("narrow_items", pa.decimal128(38, 9)), ("wide_items", pa.decimal256(76, 38)):
        rows = nested_amounts(kind)
        if reader == "load":
            lake.sql(f"CREATE TABLE own.{name} ({schema})")
            answer = lake.stream_load("own", name, parquet(rows, row_group_size=4500), format="parquet", strict_mode="true")
            assert answer["Status"] == "Success", answer
        else:
            folder(lake, name, parquet(rows[:100]), parquet(rows[100:], row_group_size=4500))
        sources.append(f"own.{name}" if reader == "load" else files(lake, name, schema=schema))
    for query in "SELECT * FROM {} ORDER BY k", "SELECT s.t, s.w, s.l FROM {} WHERE k % 3 = 1 ORDER BY k", "SELECT sum(s.w) FROM {}":
        narrow, wide = (lake.sql(query.format(source)) for source in sources)
        assert narrow and [pair for pair in zip(narrow, wide, strict=True) if pair[0] != pair[1]][:1] == []


def test_wide_decimals_load_into_integers_and_expressions_beside_a_row_number(lake):
    number = 2**53 + 1
    wide = pa.array([number], pa.decimal256(76, 38))
    items = pa.ListArray.from_arrays([0, 1], wide)
    lake.sql("CREATE TABLE own.numbered (file_row_number INT, w DECIMAL(38,9), a ARRAY<BIGINT>, x STRING)")
    answer = lake.stream_load("own", "numbered", parquet({"file_row_number": [7], "w": wide, "a": items, "b": items}),
                              format="parquet", columns="file_row_number, w, a, b, x = b")
    assert answer["Status"] == "Success", answer
    assert lake.sql("SELECT * FROM own.numbered") == ((7, number, f"[{number}]", f"[{number}.0]"),)


def test_a_wide_decimal_in_the_deepest_lists_loads_into_an_expression(lake):
    number, depth = decimal.Decimal("12.5"), 15
    items = pa.array([number], pa.decimal256(76, 38))
    for _ in range(depth):
        items = pa.ListArray.from_arrays([0, 1], items)
    lake.sql("CREATE TABLE own.deepest (k INT, x STRING)")
    answer = lake.stream_load("own", "deepest", parquet({"k": [1], "b": items}), format="parquet", columns="k, b, x = b")
    assert answer["Status"] == "Success", answer
    assert lake.scalar("SELECT x FROM own.deepest") == "[" * depth + str(number) + "]" * depth


@pytest.mark.parametrize("others", [{}, {"file_row_number": [1], "": [2]}])
def test_a_loaded_wide_decimal_is_a_number_in_json(lake, others):
    wide, name = pa.decimal256(76, 38), f"members{len(others)}"
    s = pa.array([{"j": [decimal.Decimal("12.5")], "t": 1, "n": 2**53 + 1}], pa.struct({"j": pa.list_(wide), "t": wide, "n": wide}))
    lake.sql(f"CREATE TABLE own.{name} (k INT, s STRUCT<N BIGINT, j JSON, t STRING>)")
    answer = lake.stream_load("own", name, parquet({"k": [1], "s": s} | others), format="parquet")
    assert answer["Status"] == "Success", answer
    assert lake.sql(f"SELECT s.n, s.j, s.t FROM own.{name}") == ((2**53 + 1, "[12.5]", "1"),)


def test_a_nested_wide_decimal_loads_as_the_nearest_double(lake):
    wide = pa.array([decimal.Decimal("0.1")], pa.decimal256(76, 38))
    columns = {"k": [1], "s": pa.StructArray.from_arrays([wide, wide], ["n", "f"]), "a": pa.ListArray.from_arrays([0, 1], wide)}
    lake.sql("CREATE TABLE own.nearest (k INT, s STRUCT<n DECIMAL(9,2), f DOUBLE>, a ARRAY<DOUBLE>)")
    answer = lake.stream_load("own", "nearest", parquet(columns), format="parquet")
    assert answer["Status"] == "Success", answer
    assert lake.sql("SELECT s.f, a[1] FROM own.nearest") == ((0.1, 0.1),)


@pytest.mark.parametrize("codec", ["snappy", "brotli"])
def test_wide_decimals_in_inexact_types(lake, tmp_path, codec):
    body = parquet({"k": [1], "a": pa.array([decimal.Decimal("12.5")], pa.decimal256(76, 38))}, compression=codec)
    folder(lake, codec, body)
    for kind, value in ("DOUBLE", 12.5), ("BOOLEAN", 1):
        assert lake.scalar(f"SELECT a FROM {files(lake, codec, schema=f'a {kind}')}") == value
    (tmp_path / "a.parquet").write_bytes(body)
    lake.sql(f"CREATE TABLE own.{codec} (k INT, a DOUBLE)")
    roost(lake, "load", tmp_path / "a.parquet", f"own.{codec}")
    assert lake.scalar(f"SELECT a FROM own.{codec}") == 12.5


def test_equality_deletes_compare_nanoseconds(lake):
    for name, zone in ("timestamp_ns", None), ("timestamptz_ns", "UTC"):
        with duckdb.connect() as duck:
            t = Iceberg(lake, duck, rng(name), name, "SELECT 1 AS k, NULL::TIMESTAMP_NS AS traded")
            t.type_of = lambda kind, _, name=name: "int" if kind == "INTEGER" else name
            times = pa.array([1767225600 * 10**9 + n for n in (1001, 1002, 2600, 3000)], pa.timestamp("ns", zone))
            rows = pa.table({"k": pa.array(range(4), pa.int32()), "traded": times})
            t.add_file("data.parquet", parquet(with_ids(rows, [1, 2])), 4, DATA)
            t.add_file("deletes.parquet", parquet(with_ids(rows.take([0, 2]).select([1]), [2])), 2, EQUALITIES, {135: [2]})
            t.commit()
            assert lake.sql(f"SELECT k FROM {t.name} ORDER BY 1", **NEW_YORK) == ((1,), (3,))


def test_a_recreated_table_shares_no_cache_with_its_predecessor(lake):
    for amount in 210, 120:
        with duckdb.connect() as duck:
            t = Iceberg(lake, duck, rng("recreated"), "recreated", "SELECT 1::BIGINT AS k")
            t.add_file("data.parquet", parquet(with_ids(pa.table({"k": [100, amount, 300]}), [1]), compression="none"), 3, DATA)
            t.commit()
        metadata = json.load(lake.s3.get_object(Bucket="lake", Key=f"{t.key}/metadata/v1.metadata.json")["Body"])
        t.put("metadata/v1.metadata.json", json.dumps(metadata | {"table-uuid": f"uuid-{amount}"}).encode())
        lake.sql(f"REFRESH EXTERNAL TABLE {t.name}")
        for _ in range(3):
            assert lake.scalar(f"SELECT /*+ SET_VAR(enable_query_cache = true, roost_enable_result_cache = true) */ sum(k) "
                               f"FROM {t.name}") == 400 + amount
