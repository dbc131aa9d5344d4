"""Random tables from real Parquet writers with their default options, compared with the rows that were written."""
import collections
import datetime
import functools
import itertools
import re
import shutil

import numpy as np
import parquet_generator as model
import pyarrow as pa
import pyarrow.ipc
import pyarrow.parquet
import pytest
from connector_fixture import Connector
from engine_fixture import REPO
from faults_fixture import SOAK, rng, rounds
from lake_fixture import Lake, properties
from parquet_writers import ENVIRONMENTS, write_all

WRITERS = pytest.mark.parametrize("writer", [*ENVIRONMENTS, pytest.param("spark", marks=pytest.mark.soak)])
DROPS_NAN = ("pandas", "fastparquet")  # they write it as NULL
FILLED = {"id": [1, 2], "paid": [True, False], "due": [datetime.datetime(2026, 1, 2), None], "amount": [10, 9], "tags": [["a"], None]}
BY_DUCKDB = "if(r IS NULL, 0, id)"  # a whole struct sends the file to DuckDB's reader
# The rows of one file each: members are reordered, missing and renamed.
VERSIONS = {"original": [{"a": 1, "b": 2, "t": {"x": "p", "y": "q"}}, None, {"a": None, "b": 3, "t": None}],
            "reordered": [{"t": {"y": "r", "x": "s"}, "b": 4, "a": 5}], "lacking": [{"b": 6}, None],
            "renamed": [{"c": 7, "b": 8, "t": {"y": "t"}}]}
catalogs = itertools.count()


@pytest.fixture(scope="module")
def lake():
    with Lake(be=1) as e:
        e.sql("SET GLOBAL enable_query_cache = false")
        e.sql("SET GLOBAL roost_scan_aggregation_rows = 1000")
        yield e


class Spark(Connector):
    program = "spark_iceberg"

    def rewrite(self, directory):
        """Spark reads no Arrow files."""
        for source in directory.glob("*.pyarrow"):
            out = source.with_suffix(".out")
            self.sql(f"INSERT OVERWRITE DIRECTORY '{out}' USING parquet SELECT /*+ COALESCE(1) */ * FROM parquet.`{source}`")
            [part] = out.glob("*.parquet")
            part.rename(source.with_suffix(".spark"))


def written(directory, **tables):
    for name, rows in tables.items():
        with pa.ipc.new_file(directory / f"{name}.arrow", rows.schema) as out:
            out.write_table(rows)
    write_all(REPO / "build", directory)


@pytest.fixture(scope="module", params=range(rounds(1, 12)))
def case(request, tmp_path_factory):
    """Large enough for several pages, and in the long form for several row groups."""
    r, directory = rng(f"writers/{request.param}"), tmp_path_factory.mktemp("writers")
    columns = model.columns(r, r.randint(80_000, rounds(90_000, 600_000)))
    empty = pa.table({name: pa.nulls(1) for name in FILLED} | {"id": [3]})
    written(directory, facts=model.table(columns), filled=pa.table(FILLED), empty=empty,
            **{name: pa.table({"id": range(len(rows)), "s": rows}) for name, rows in VERSIONS.items()})
    yield request.param, columns, directory
    shutil.rmtree(directory)


def upload(lake, case, writer, table, *files):
    """Returns the table, and the names of the columns that the writer supports."""
    number, _, directory = case
    if writer == "spark" and not (directory / "facts.spark").exists():
        # Without these settings Spark refuses times before 1900.
        calendar = (f"-Dspark.sql.parquet.{kind}RebaseModeIn{way}=CORRECTED" for kind in ("datetime", "int96") for way in ("Read", "Write"))
        with Spark(lake, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", *calendar) as spark:
            spark.rewrite(directory)
    for i, name in enumerate(files):
        lake.put(f"folder/d/{table}_{writer}_{number}/{i}.parquet", (directory / f"{name}.{writer}").read_bytes())
    return f"d.{table}_{writer}_{number}", pa.parquet.read_schema(directory / f"{files[0]}.{writer}").names


def cold(lake, table):
    """Cached columns have exact zone maps, which would hide false statistics. Catalogs share none."""
    name = f"cold{next(catalogs)}"
    lake.catalog(name, {"type": "iceberg", "iceberg.catalog.type": "hadoop", "iceberg.catalog.warehouse": "s3://lake/folder"})
    return f"{name}.{table}"


def differences(sql, table, conditions, total):
    """conditions: {SQL: mask of the rows that pass}"""
    selects = (f"SELECT {i}, count(*), coalesce(sum({total}), 0) FROM {table} WHERE {where}" for i, where in enumerate(conditions))
    found = sorted(sql(" UNION ALL ".join(selects)))
    expected = [(int(mask.sum()), int(np.flatnonzero(mask).sum())) for mask in conditions.values()]
    return [f"sum({total}) WHERE {where}: {got[1:]}, not {want}"
            for where, got, want in zip(conditions, found, expected, strict=True) if got[1:] != want]


@pytest.mark.long("variants", cases=r"\d+-(pyarrow|pandas|duckdb|polars1)")
@WRITERS
def test_filters_find_the_rows_that_were_written(lake, case, writer):
    number, columns, _ = case
    table, stored = upload(lake, case, writer, "facts", "facts")
    r, wrong = rng(f"filters/{number}/{writer}"), []
    names = [name for name in columns if name in stored]
    members = [name for name in columns if "." in name and "s" in stored]
    # One contradiction discredits a file's statistics, which would hide other faults in the same statement.
    alone = names + members if SOAK else ["double_rare", "wide_late"]
    for turn in range(rounds(4, 10)):
        zone, conditions = model.ZONES[(number + turn) % len(model.ZONES)], {}
        for name in names + members:
            c = columns[name]
            where, passes = model.filters(r, c.kind, c.seen(zone, writer in DROPS_NAN and name in names))[turn]
            conditions[name] = where.format(name), np.array(passes)[c.rows]
        sql = functools.partial(lake.sql, init_command=f"SET time_zone = '{zone}'")
        for some in [names + members, *([name] for name in alone if name in conditions)]:
            source, flat = cold(lake, table), dict(map(conditions.get, some))
            for _ in range(rounds(1, 2)):  # the second run reads cached columns
                wrong += differences(sql, source, flat, "id")
            if members:
                chosen = some if len(some) == 1 else r.sample(names + members, rounds(5, len(conditions)))
                wrong += differences(sql, source, dict(map(conditions.get, chosen)), BY_DUCKDB)
    assert not wrong, "\n".join(wrong)


@WRITERS
def test_a_page_index_hides_no_rows(lake, case, writer):
    """Polars 1 marks a page with a NaN as NULL. Each filter runs alone, since decoding such a page would discredit the index."""
    table, _ = upload(lake, case, writer, "facts", "facts")
    c = case[1]["double_rare"]
    filters = model.filters(rng("index"), c.kind, c.seen("UTC", writer in DROPS_NAN))[:4]
    for (where, passes), rows in itertools.product(filters, [1000, 10**9]):
        sql = f"SELECT count(*), sum(id) FROM {cold(lake, table)} WHERE {where.format('double_rare')}"
        ids = np.flatnonzero(np.array(passes)[c.rows])
        found = lake.sql(sql, init_command=f"SET roost_scan_aggregation_rows = {rows}")
        assert found == ((len(ids), int(ids.sum()) if len(ids) else None),), (sql, rows)


@WRITERS
def test_values_are_those_that_were_written(lake, case, writer):
    _, columns, _ = case
    table, stored = upload(lake, case, writer, "facts", "facts")
    names = [name for name in columns if name.partition(".")[0] in stored and (name.endswith("_rare") or "." in name)]
    ids = sorted({int(i) for name in names for i in np.unique(columns[name].rows, return_index=True)[1]})
    for zone, more in itertools.product(model.ZONES[:rounds(1, 3)], ["id", BY_DUCKDB][:1 + ("s" in stored)]):
        found = lake.sql(f"SELECT {', '.join(names)}, {more} FROM folder.{table} WHERE id IN {tuple(ids)} ORDER BY id",
                         init_command=f"SET time_zone = '{zone}'")
        for at, name in enumerate(names):
            c = columns[name]
            seen = c.seen(zone, writer in DROPS_NAN and name in stored)
            pairs = [(row[at], seen[c.rows[i]]) for i, row in zip(ids, found, strict=True)]
            pairs = [(got, model.returned(c.kind, want)) for got, want in pairs if want is None or model.has_literal(c.kind, want)]
            assert [(got, want) for got, want in pairs if (int(got) if c.kind == "unsigned" and got else got) != want] == [], (name, more)


@pytest.mark.parametrize("writer", ENVIRONMENTS)  # Spark writes no column without a type
def test_an_empty_column_takes_the_type_of_other_files(lake, case, writer):
    for name, files in ("first", ["empty", "filled"]), ("unsampled", ["filled", "filled", "filled", "empty", "filled"]):
        table, _ = upload(lake, case, writer, name, *files)
        path = {"path": f"s3://lake/folder/{table.replace('.', '/')}/*", "format": "parquet", "fill_mismatch_column_with": "null"}
        n = len(files) - 1
        for source in f"folder.{table}", f"FILES({', '.join(f'{k!r} = {v!r}' for k, v in (path | lake.keys).items())})":
            assert lake.sql(f"SELECT count(*), sum(paid = true), max(due), max(amount) FROM {source}") == (
                (2 * n + 1, n, FILLED["due"][0], 10),), source
            assert writer == "fastparquet" or lake.scalar(f"SELECT sum(array_length(tags)) FROM {source}") == n


@pytest.mark.parametrize("writer", [writer for writer in WRITERS.args[1] if writer != "fastparquet"])
def test_members_are_matched_by_name_in_each_file(lake, case, writer):
    table, _ = upload(lake, case, writer, "versions", *VERSIONS)
    paths = ["a", "b", "c", "t.x", "t.y"]
    expected = [tuple(functools.reduce(lambda value, name: (value or {}).get(name), path.split("."), row) for path in paths)
                for rows in VERSIONS.values() for row in rows]
    source = f"FILES({properties({'path': 's3://lake/folder/' + table.replace('.', '/') + '/*', 'format': 'parquet'} | lake.keys)})"
    for more in "1", "s IS NULL":
        found = lake.sql(f"SELECT {', '.join(f's.{path}' for path in paths)}, {more} FROM {source}")
        assert collections.Counter(row[:-1] for row in found) == collections.Counter(expected), more


@pytest.mark.parametrize("writer", ["pyarrow", "duckdb", "polars2"])
def test_correct_writers_keep_their_pruning(lake, case, writer):
    table, _ = upload(lake, case, writer, "facts", "facts")
    for where in "wide_rare > 1", "narrow_rare > 1", "unsigned_rare < 1", "int_late IS NULL", "double_rare < -3", "s.t.narrow_rare > 1":
        if (writer, where[0]) != ("duckdb", "d"):  # it writes no bounds for floats with a NaN
            plan = lake.explain(f"ANALYZE SELECT text_rare FROM {cold(lake, table)} WHERE {where}")
            assert re.findall(r"(\d+) by zone maps", plan)[:1] == [str(len(case[1]["int_late"].rows))], (where, plan)
