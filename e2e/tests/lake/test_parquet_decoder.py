"""The scan's Parquet decoder on files that PyArrow writes with each of its options, compared with DuckDB."""
import collections
import pathlib
import re
import signal

import duckdb
import pyarrow as pa
import pytest

from faults_fixture import children_of
from lake_fixture import Lake, parquet

ROWS = 100_000
COLUMNS = {"id": "bigint", "code": "string", "vendor": "string", "amount": "decimal(28,4)", "ratio": "double", "day": "date",
           "paid": "boolean"}
DELTAS = {"id": "DELTA_BINARY_PACKED", "day": "DELTA_BINARY_PACKED", "code": "DELTA_LENGTH_BYTE_ARRAY", "vendor": "DELTA_BYTE_ARRAY",
          "amount": "DELTA_BYTE_ARRAY", "ratio": "BYTE_STREAM_SPLIT", "paid": "RLE"}
WRITERS = {
    "fallback": {"dictionary_pagesize_limit": 100_000, "compression": "zstd", "write_page_checksum": True},
    "deltas": {"use_dictionary": False, "column_encoding": DELTAS, "data_page_version": "2.0", "compression": "lz4"},
    "indexed": {"write_page_index": True, "max_rows_per_page": 7001,
                "bloom_filter_options": {c: {"ndv": ROWS} for c in ("vendor", "amount")}},
    "no_statistics": {"write_statistics": False, "row_group_size": 33_333},
}
QUERIES = [
    "SELECT * FROM {} WHERE id IN (6, 32768, 99999) ORDER BY 1",
    "SELECT min(amount), max(amount), count(amount), min(day), max(day), count(day), count(vendor), count(id), min(ratio) FROM {}",
    "SELECT code, sum(amount), count(DISTINCT vendor), count(paid) FROM {} WHERE id > 20000 GROUP BY 1 ORDER BY 1",
    "SELECT count(*) FROM {} WHERE ratio > 1000000",
    "SELECT count(*), sum(id) FROM {} WHERE day IS NULL OR vendor LIKE '%77'",
    "SELECT id FROM {} WHERE vendor IN ('Société 4', 'Société 40001') ORDER BY 1",
    "SELECT id FROM {} ORDER BY day NULLS FIRST, id LIMIT 3",
]


@pytest.fixture(scope="module")
def lake():
    with Lake(be=1) as e:
        e.sql("SET GLOBAL enable_query_cache = false")
        e.sql("SET GLOBAL roost_scan_aggregation_rows = 1000")
        yield e


@pytest.fixture(scope="module")
def duck():
    with duckdb.connect() as db:
        db.execute(f"""CREATE TABLE t AS SELECT i AS id, 'C' || hash(i) % 300 AS code, if(i % 4 = 3, NULL, 'Société ' || i // 2) AS vendor,
            if(i % 97 = 0, NULL, (hash(i) % 2000000)::INT - 900000)::DECIMAL(28, 4) AS amount, if(i = 5000, 'nan'::DOUBLE, i / 8) AS ratio,
            if(i // 40000 = 1, NULL, DATE '2024-01-01' + (i // 1000)::INT) AS day, nullif(i % 3, 0) = 1 AS paid FROM range({ROWS}) r(i)""")
        yield db


def table(lake, name, body):
    lake.put(f"{name}/f", body)
    lake.glue.create_table(DatabaseName="d", TableInput={"Name": name, "StorageDescriptor": {
        "Columns": [{"Name": n, "Type": t} for n, t in COLUMNS.items()], "Location": f"s3://lake/{name}",
        "SerdeInfo": {"SerializationLibrary": "ParquetHiveSerDe"}}})
    return f"glue.d.{name}"


def written(duck, writer):
    return parquet(duck.sql("FROM t").to_arrow_table(), **WRITERS[writer])


def skipped(lake, query, cause):
    return sum(map(int, re.findall(rf"(\d+) by {cause}", lake.explain("ANALYZE " + query))[:1]))


@pytest.mark.long("variants", cases="(?!indexed)")
@pytest.mark.parametrize("writer", WRITERS)
def test_first_and_later_answers_equal_duckdbs(lake, duck, writer):
    body = written(duck, writer)
    for i, query in enumerate(QUERIES):
        name, expected = table(lake, f"{writer}_{i}", body), tuple(duck.execute(query.format("t")).fetchall())
        for run in ("first", "second"):
            assert lake.sql(query.format(name)) == expected, (query, run)


def test_the_first_query_aggregates_on_codes(lake, duck):
    name = table(lake, "first", written(duck, "fallback"))
    assert "SCAN_AGGREGATE" in lake.explain(f"ANALYZE SELECT code, sum(amount) FROM {name} GROUP BY 1")


def test_page_indexes_and_bloom_filters_skip_rows(lake, duck):
    name = table(lake, "skipping", written(duck, "indexed"))
    assert skipped(lake, f"SELECT code FROM {name} WHERE id = 40000", "zone maps") == ROWS - 16384
    assert skipped(lake, f"SELECT code FROM {name} WHERE vendor = 'Société 4x'", "indexes") == ROWS
    assert skipped(lake, f"SELECT code FROM {name} WHERE amount = 0.5", "indexes") == ROWS


def test_a_search_through_a_subquery_runs_in_the_scan(lake, duck):
    name = table(lake, "search", written(duck, "fallback"))
    query = f"SELECT id FROM (SELECT * FROM {name} WHERE id <> 3) j WHERE lower(code) LIKE '%c%x%' ORDER BY 1 LIMIT 5"
    assert skipped(lake, query, "predicates") == ROWS


@pytest.mark.parametrize("dictionary", [False, True])
def test_a_search_ends_with_its_first_rows(lake, dictionary):
    """The scan cannot judge text that is not ASCII, so such rows must neither be lost nor count toward the limit."""
    vendors = [{0: "RENT", 500: "Café Rent"}.get(i % 1000, "Café" if i % 2 else "tax") for i in range(ROWS)]
    columns = {"id": range(ROWS), "vendor": vendors, "ratio": [i / 8 for i in range(ROWS)]}  # the planner estimates rows from bytes
    body = parquet(columns, row_group_size=2000, use_dictionary=dictionary, compression="none")
    name = table(lake, f"newest_{dictionary:d}", body)
    for condition in ("lower(vendor) LIKE '%rent%'", "upper(vendor) LIKE '%RENT' OR (id > 99998 AND id < 99999)"):
        query = f"SELECT id FROM {name} WHERE {condition} ORDER BY id DESC LIMIT 20"
        assert lake.sql(query) == tuple((ROWS - 500 * i,) for i in range(1, 21))
        assert skipped(lake, query, "top-N") > 0


def test_small_row_groups_share_a_cached_column(lake, duck):
    def cached():
        return set(lake.folder.glob("be0/datacache/*.column")) - before
    name = table(lake, "small_groups", parquet(duck.sql("FROM t").to_arrow_table(), row_group_size=2500))
    before, query = set(lake.folder.glob("be0/datacache/*.column")), "SELECT max(vendor), count(vendor) FROM {} WHERE id >= {}"
    for first in (25_000, 0):  # the pruned rows are cached too, and then read from there
        assert lake.sql(query.format(name, first)) == tuple(duck.execute(query.format("t", first)).fetchall())
        lake.wait("the cached column", cached)
    assert len(cached()) <= 3


def test_a_few_rows_of_a_large_table_are_read_without_their_pages(lake, duck):
    def cached():
        return len(list(lake.folder.glob("be0/datacache/*.column")))

    def drill(first):
        """Returns the bytes that each executor has read. The memory limit makes the table large, and its executor is not warmed."""
        ids = ", ".join(map(str, range(first, 1_000_000, 97 * 201)))
        query = (f"SELECT /*+ SET_VAR(query_mem_limit = {200 << 20}) */ id, code, vendor, amount, ratio FROM {{}} "
                 f"WHERE id IN ({ids}) ORDER BY id")
        assert lake.sql(query.format(name)) == tuple(rows.query("r", query.format("r")).fetchall())
        executors = children_of(lake.processes["be0"].popen.pid, "roost-duck")
        return collections.Counter({pid: int(pathlib.Path(f"/proc/{pid}/io").read_text().split()[1]) for pid in executors})
    rows = duck.sql("SELECT id + 100000 * i AS id, code, vendor || i AS vendor, amount, ratio FROM t, range(10) r(i)")
    name, before = table(lake, "drill", parquet(rows.to_arrow_table(), use_dictionary=["code"], compression="lz4")), cached()
    drill(97)
    lake.wait("the cached columns", lambda: cached() == before + 5)
    lake.kill("be0", signal.SIGINT)  # This empties the block cache.
    lake.back("be0")
    lake.wait_alive()
    read = drill(98)
    # The pages have 20 MB. With fewer bytes than a block for each of the 52 rows, they would have come from the block cache.
    assert [n for n in (drill(99) - read).values() if 52 * 4096 < n < 4 << 20]
    ids = ", ".join(str(first + i) for first in range(7, 1_000_000, 9001) for i in range(3))
    query = (f"SELECT /*+ SET_VAR(query_mem_limit = {200 << 20}) */ count(DISTINCT vendor), count(DISTINCT amount), count(DISTINCT code) "
             f"FROM {{}} WHERE id IN ({ids})")
    assert lake.sql(query.format(name)) == tuple(rows.query("r", query.format("r")).fetchall())
    assert "SCAN_AGGREGATE" in lake.explain(f"ANALYZE {query.format(name)}")


def test_a_cached_column_supplies_missing_statistics(lake, duck):
    name = table(lake, "learning", written(duck, "no_statistics"))
    lake.sql(f"SELECT code, sum(amount), sum(id) FROM {name} GROUP BY 1")
    assert skipped(lake, f"SELECT code FROM {name} WHERE id = 7", "zone maps") == ROWS - 16384
    assert "SCAN_AGGREGATE" in lake.explain(f"ANALYZE SELECT code, sum(amount) FROM {name} GROUP BY 1")


def test_a_page_checksum_is_verified(lake):
    body = parquet({"id": range(2000)}, compression="none", write_page_checksum=True)
    name = table(lake, "flipped", body.replace((1234).to_bytes(8, "little"), (1235).to_bytes(8, "little")))
    lake.refused(f"SELECT sum(id) FROM {name}", "flipped/f", "column 'id'", "checksum")


def test_a_declined_file_costs_only_itself(lake):
    body = parquet({"id": range(2000), "code": ["a"] * 2000}, compression="none")
    wrong = body.replace((1234).to_bytes(8, "little"), (9999).to_bytes(8, "little"))
    one, every = table(lake, "one_wrong", wrong), table(lake, "all_wrong", wrong)
    for i in range(19):
        lake.put(f"one_wrong/{i}", body)
        lake.put(f"all_wrong/{i}", wrong)
    for aggregate in ("sum(id)", "array_sum(array_agg(id))"):  # in the scan, and above it
        assert lake.sql(f"SELECT {aggregate} FROM {every}") == ((20 * (sum(range(2000)) - 1234 + 9999),),)
    query = f"SELECT code, sum(id) FROM {one} GROUP BY 1"
    assert "SCAN_AGGREGATE" in lake.explain(f"ANALYZE {query}")
    assert lake.sql(query) == (("a", 20 * sum(range(2000)) - 1234 + 9999),)


def test_duckdb_reads_what_the_decoder_gives_up(lake):
    body = parquet({"id": range(2000), "paid": [True] * 2000}, compression="none")
    name = table(lake, "beyond_statistics", body.replace((1234).to_bytes(8, "little"), (9999).to_bytes(8, "little")))
    assert lake.sql(f"SELECT sum(id) FROM {name}") == ((sum(range(2000)) - 1234 + 9999,),)
    body = parquet({"id": range(3), "code": ["a", "broken", "c"]}, compression="none", use_dictionary=False)
    name = table(lake, "latin", body.replace(b"broken", "bröken".encode("latin1")))
    assert lake.sql(f"SELECT code FROM {name} WHERE id = 2") == (("c",),)
    body = parquet({"vendor": pa.repeat("x" * 10_000, 6000)}, use_dictionary=False, column_encoding="DELTA_BYTE_ARRAY")
    assert lake.sql(f"SELECT sum(length(vendor)) FROM {table(lake, 'expanding', body)}") == ((60_000_000,),)


def test_long_values_after_many_rows_of_a_large_result(lake):
    short, long = 16384 * 20, 2000
    vendors = pa.chunked_array([pa.repeat("v", short), pa.repeat("w" * 30_000, long)])
    name = table(lake, "documents", parquet({"id": range(short + long), "vendor": vendors}, use_dictionary=False, write_batch_size=100))
    # The pause lets the FE ask for the first rows.
    rows = lake.sql(f"SELECT length(vendor), md5(id) FROM {name} WHERE sleep(if(id = 200000, 2, 0)) IS NOT NULL")
    assert (len(set(rows)), sum(n for n, _ in rows)) == (short + long, short + long * 30_000)
