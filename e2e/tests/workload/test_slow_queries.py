"""Without enable_profile, a slow query's profile has its operators and a likely cause, and a running query reports its scanned rows."""
import concurrent.futures
import re

import pytest

from engine_fixture import Engine

ROWS = 400000


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE s")
        e.sql("CREATE TABLE s.lines (k BIGINT, voucher BIGINT, amount BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 2 "
              "PROPERTIES ('replication_num' = '1')")
        e.sql(f"INSERT INTO s.lines SELECT range, range % 10000, range * 7919 % 100003 FROM range({ROWS})")
        yield e


def profile(engine, sql, *settings, **options):
    with engine.connect(**options) as connection, connection.cursor() as cursor:
        cursor.execute(", ".join(["SET big_query_profile_threshold = '1ms'", *settings]))
        cursor.execute(sql)
        cursor.execute("SELECT get_query_profile(last_query_id())")
        return cursor.fetchone()[0]


def explained(engine, sql, *settings):
    """A first run may spend most of its time on statistics."""
    return engine.wait("a cause", lambda: "LikelyCause: In stage" in (text := profile(engine, sql, *settings)) and text, timeout=120)


def test_a_join_that_multiplies_rows(engine):
    text = explained(engine, "SELECT sum(a.k % (b.k + 1)) FROM s.lines a JOIN s.lines b ON a.voucher = b.voucher")
    assert sum(map(int, re.findall(r"HASH_JOIN INNER \(rows=(\d+), time=", text))) == 40 * ROWS, text
    assert "a join multiplied" in text and "SCAN lines (rows=" in text, text


def test_a_scan_that_nothing_prunes(engine):
    text = explained(engine, "SELECT k FROM s.lines WHERE amount BETWEEN 50000 AND 50002")
    assert re.search(rf"discarded 3999\d\d of {ROWS} rows", text), text


def test_a_spill(engine):
    text = explained(engine, "SELECT count(*) FROM (SELECT DISTINCT range * 7, range % 11 FROM range(6000000)) x",
                     "query_mem_limit = 100000000")
    assert "were spilled to disk" in text and "SpillBytes: " in text, text


def test_operators_have_no_constants(engine):
    engine.sql("CREATE VIEW s.some_lines AS SELECT k FROM s.lines WHERE md5(amount) <> concat('confidential', k)")
    text = profile(engine, "SELECT sum(k) FROM s.some_lines")
    assert "SCAN lines" in text and "confidential" not in text, text
    assert "confidential" in profile(engine, "SELECT sum(k) FROM s.some_lines", "enable_profile = 1, runtime_profile_report_interval = 1")


def test_rows_are_counted_before_any_task_ends(engine):
    def scanned(least):
        return [r for r in engine.rows("SHOW QUERY PROGRESS") if (r["RowsScanned"] or 0) > least and r["RowsToScan"] == ROWS]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        query = pool.submit(engine.sql, "SELECT max(md5(repeat(concat(k, 'x'), 3000))) FROM s.lines")
        (first,) = engine.wait("some rows", lambda: scanned(0))
        (later,) = engine.wait("more rows", lambda: scanned(first["RowsScanned"]), timeout=120)
        engine.sql(f"KILL QUERY {first['ConnectionId']}")
        assert later["TasksDone"] == 0 and later["RowsScanned"] < ROWS and query.exception().args[0] == 1317
