"""BITMAP, HLL and PERCENTILE against Python's sets, in tables, loads and views, and in their array form."""
import base64
import itertools
import random
import struct

import pymysql
import pytest

from faults_fixture import KINDS, Faulty

COLUMNS = "(k INT, b BITMAP BITMAP_UNION NOT NULL, h HLL HLL_UNION) AGGREGATE KEY (k) DISTRIBUTED BY HASH (k) BUCKETS 2"
TOP = 2 ** 64 - 1


def series(first, last):
    return f"TABLE(generate_series({first}, {last})) g(x)"


def literal(members):
    return f"bitmap_from_string('{','.join(map(str, members))}')"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture
def sql(engine):
    return lambda statement, **options: engine.sql(statement, database="d", **options)


def test_set_operations(sql):
    dice = random.Random(1)
    for size in (0, 1, 5, 40, 3000):
        a, b = ({dice.choice((0, 2 ** 32 - 9, 2 ** 63 - 9, TOP - size)) + dice.randrange(size + 1) for _ in range(size)} for _ in "ab")
        order = sorted(a)
        wanted = {"bitmap_and(a, b)": a & b, "bitmap_or(a, b)": a | b, "bitmap_xor(a, b)": a ^ b, "bitmap_andnot(a, b)": a - b,
                  "base64_to_bitmap(bitmap_to_base64(a))": a, "bitmap_to_array(a)": a, "sub_bitmap(a, 2, 700)": order[2:702],
                  f"bitmap_subset_in_range(a, 3, {2 ** 63})": [x for x in a if 3 <= x < 2 ** 63],
                  f"bitmap_subset_limit(a, {TOP}, -3)": order[-3:]}
        row, = sql(f"SELECT {', '.join(f'bitmap_to_string({e})' for e in wanted)} FROM (SELECT {literal(a)} a, {literal(b)} b) t")
        assert [text or "" for text in row] == [",".join(map(str, sorted(members))) for members in wanted.values()]


PAIR = struct.pack("<IIHHIHH", 12346, 1, 0, 1, 16, 3, 7)  # the portable Roaring format of {3, 7}
LIST = struct.pack("<BIII", 1, 2, 3, 7)


@pytest.mark.parametrize(("encoded", "members"), [
    (b"\2" + PAIR, "3,7"), (b"\4\1\1\0\0\0" + PAIR, "4294967299,4294967303"), (struct.pack("<BIQQ", 10, 2, TOP, 3), f"3,{TOP}"),
    (b"\x0c" + LIST, "3,7"), (b"\x0d\2\0\0\0\0" + LIST + b"\1\0\0\0\2" + PAIR, "3,7,4294967299,4294967303"),
    (b"\2" + PAIR[:-1], None), (b"\2" + PAIR[:-2] + b"\1\0", None), (b"\x0a\xff\xff\xff\xff", None), (b"\0\0", None)], ids=range(9))
def test_binary_forms(sql, encoded, members):
    decoded = f"bitmap_from_binary(x'{encoded.hex()}')"
    (text, again), = sql(f"SELECT bitmap_to_string({decoded}), bitmap_to_binary({decoded})")
    assert text == members
    assert again == encoded or not members or encoded[0] > 4


@pytest.mark.parametrize(("table", "properties"), [("here", ""), ("lake", "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")])
def test_aggregate_table(sql, table, properties):
    sql(f"CREATE TABLE {table} {COLUMNS} {properties}")
    sql(f"ALTER TABLE {table} ADD COLUMN p PERCENTILE PERCENTILE_UNION")
    for first in (1, 10001):
        sql(f"INSERT INTO {table} SELECT x % 4, to_bitmap({TOP} - x), hll_hash(x), percentile_hash(x) FROM {series(first, first + 19999)}")
    sql(f"INSERT INTO {table} VALUES (0, to_bitmap(NULL), NULL, NULL), (1, bitmap_empty(), hll_empty(), percentile_empty())")
    sql(f"ALTER TABLE {table} MODIFY COLUMN h HLL HLL_UNION COMMENT 'visitors'")
    query = ("SELECT bitmap_union_count(b), max(bitmap_max(b)), hll_union_agg(h), percentile_approx_raw(percentile_union(p), 0.5), "
             f"md5(hll_serialize(hll_union(h))) FROM {table}")
    (sketch,), = sql(f"SELECT md5(hll_serialize(hll_union(hll_hash(x)))) FROM {series(1, 30000)}")
    for seed in (0, 1):
        assert sql(query, init_command=f"SET roost_plan_seed = {seed}") == (
            (30000, TOP - 1, pytest.approx(30000, rel=0.02), pytest.approx(15000, rel=0.002), sketch),)
        sql(f"ALTER TABLE {table} COMPACT")
    assert sql(f"SELECT bitmap_union_count(b) OVER (ORDER BY k), bitmap_union_count(b) OVER () FROM {table} ORDER BY k") == tuple(
        (7500 * i, 30000) for i in (1, 2, 3, 4))


def test_a_bitmap_serves_as_an_array(sql):
    sql("CREATE TABLE keyed (k INT NOT NULL, b BITMAP, n BIGINT AS bitmap_count(b)) PRIMARY KEY (k)")
    sql("INSERT INTO keyed VALUES (1, [2, 1]), (2, '[1]'), (3, to_bitmap(9)), (4, NULL)")
    sql("UPDATE keyed SET b = bitmap_or(b, to_bitmap(2)) WHERE k = 2")
    assert sql("SELECT *, b[2], array_sum(b), b = [1, 2], CAST(b AS STRING), [b], b IN (SELECT b FROM keyed) FROM keyed WHERE k = 2") == (
        (2, "[1,2]", 2, 2, 3, 1, "[1, 2]", "[[1,2]]", 1),)
    assert sql("SELECT b, count(*) FROM keyed GROUP BY b ORDER BY b") == ((None, 1), ("[1,2]", 2), ("[9]", 1))
    assert sql("SELECT b FROM keyed UNION SELECT [9] UNION SELECT NULL ORDER BY 1") == ((None,), ("[1,2]",), ("[9]",))
    assert sql("SELECT b FROM keyed WHERE k = 3 UNION ALL SELECT NULL ORDER BY 1") == ((None,), ("[9]",))
    assert sql("SELECT coalesce(b, [0]), if(k = 3, b, bitmap_empty()), lag(b) OVER (ORDER BY k) FROM keyed WHERE k > 2 ORDER BY k") == (
        ("[9]", "[9]", None), ("[0]", "[]", "[9]"))
    assert sql("SELECT sum(x) FROM keyed, unnest(b) u(x)") == ((15,),)
    assert sql("SELECT (SELECT bitmap_union_count(b) FROM keyed i WHERE i.k < o.k) FROM keyed o ORDER BY k") == ((0,), (2,), (2,), (3,))
    sql("CREATE TABLE copied AS SELECT k, b FROM keyed")
    assert sql("SELECT typeof(b), b FROM copied WHERE k = 3") == (("bitmap", "[9]"),)
    sql("ALTER TABLE copied ADD COLUMN e BITMAP NOT NULL")
    sql("INSERT INTO copied VALUES (5, NULL, bitmap_empty())")
    assert sql("SELECT e, count(*) FROM copied GROUP BY e") == (("[]", 5),)
    with pytest.raises(pymysql.MySQLError, match="Incorrect value for column b, which is bitmap"):
        sql("INSERT INTO keyed VALUES (5, x'0201')")
    with pytest.raises(pymysql.MySQLError, match="argument 1 of bitmap_count must be bitmap, not hll"):
        sql("SELECT bitmap_count(hll_hash(1))")


def test_an_imported_hll_merges_with_new_values(sql):
    imported = f"SELECT hll_deserialize(hll_serialize(hll_union(hll_hash(x)))) h FROM {series(1, 100)}"
    assert sql(f"SELECT hll_union_agg(h) FROM ({imported} UNION ALL SELECT hll_hash(x) FROM {series(50, 160)}) t") == ((160,),)


@pytest.mark.parametrize("sketch", ["hll_union(hll_hash(x))", "bitmap_union(to_bitmap(x))"])
def test_ndv_counts_the_members_of_sketches(sql, sketch):
    sketches = f"SELECT {sketch} s FROM {series(1, 100)} GROUP BY x % 3"
    assert sql(f"SELECT ndv(s), approx_count_distinct(s) FROM ({sketches}) t") == ((100, 100),)
    assert sql(f"SELECT DISTINCT ndv(s) OVER () FROM ({sketches}) t") == ((100,),)


def test_hlls_of_different_hash_functions_do_not_merge(sql):
    imported, array = "hll_deserialize(hll_serialize(hll_hash(1)))", "hll_union(CAST(hll_hash(2) AS STRING))"
    with pytest.raises(pymysql.MySQLError, match="hash functions differ"):
        sql(f"SELECT hll_union_agg(h) FROM (SELECT {imported} h UNION ALL SELECT {array}) t")
    sql("CREATE TABLE origins (k INT, h HLL HLL_UNION) AGGREGATE KEY (k)")
    for first, second in (imported, array), (array, imported), ("hll_hash(3)", "hll_hash(4)"):
        sql(f"INSERT INTO origins SELECT 1, {first} UNION ALL SELECT 2, {second} UNION ALL SELECT 3, hll_hash(1)")
    for key, count in itertools.product((1, 2), ("hll_cardinality(h)", "hll_union_agg(h)", "count(DISTINCT h)")):
        with pytest.raises(pymysql.MySQLError, match="hash functions differ"):
            sql(f"SELECT {count} FROM origins WHERE k = {key}")
    assert sql("SELECT hll_cardinality(h) FROM origins WHERE k = 3") == ((1,),)
    assert sql("SELECT count(hll_serialize(h)), count(CAST(h AS STRING)) FROM origins") == ((3, 3),)
    sql("DELETE FROM origins WHERE k < 3")
    sql(f"INSERT INTO origins SELECT 1, {imported}")
    assert sql("SELECT k, hll_cardinality(h) FROM origins ORDER BY k") == ((1, 1), (3, 1))


@pytest.mark.parametrize("n", [20, 9000])
@pytest.mark.parametrize("copy", ["CAST(hll_deserialize(hll_serialize(h)) AS STRING)",
                                  "hll_deserialize(hll_serialize(CAST(h AS STRING)))"], ids=range(2))
def test_an_hll_keeps_its_hash_function_in_exports(sql, copy, n):
    fresh = f"(SELECT hll_union(hll_hash(x)) h FROM {series(1, n)}) f"
    assert sql(f"SELECT hll_union_agg(h) FROM (SELECT hll_union({copy}) h FROM {fresh} UNION ALL SELECT h FROM {fresh}) t") == (
        (pytest.approx(n, rel=0.03),),)


@pytest.mark.parametrize(("query", "value"), [
    ("SELECT b FROM (SELECT b FROM t ORDER BY b LIMIT 1) s", "[1,2]"),
    ("SELECT b FROM (SELECT b FROM t UNION SELECT b FROM t ORDER BY 1 DESC LIMIT 1) s", "[256]"),
    ("SELECT count(*) FROM t GROUP BY ROLLUP (b) HAVING grouping(b) = 1", 2),
    ("SELECT count(*) FROM t, generate_series(bitmap_min(b), bitmap_max(b)) g(x)", 3),
    ("SELECT min(array_generate(bitmap_max(b))) FROM t", "[1,2]"),
    ("SELECT sum(b[bitmap_max(b)] + element_at(b, bitmap_min(b))) FROM t", 3)], ids=range(6))
def test_queries_that_were_written_for_arrays(sql, query, value):
    assert sql(f"WITH t AS (SELECT to_bitmap(256) b UNION ALL SELECT {literal([1, 2])}) {query}") == ((value,),)


def test_writes_between_arrays_and_bitmaps(engine, sql):
    sql("CREATE TABLE mixed (k INT, b BITMAP, a ARRAY<INT>)")
    for values in ("['1', 'x'], NULL", "NULL, to_bitmap(99999999999)"):
        with pytest.raises(pymysql.MySQLError, match="Incorrect value for column"):
            sql(f"INSERT INTO mixed SELECT 0, {values}")
    sql("INSERT INTO mixed VALUES (1, ' [1, null]', to_bitmap(1)), (2, ['2', NULL], NULL)")
    assert engine.stream_load("d", "mixed", b"3\t8,7\n", columns="k, x, b = split(x, ',')")["Message"] == "OK"
    assert sql("SELECT b, a FROM mixed ORDER BY k") == (("[1]", "[1]"), ("[2]", None), ("[7,8]", None))


def test_a_malformed_value_rejects_its_row(engine, sql):
    sql("CREATE TABLE loaded (k INT, b BITMAP)")
    body = b"1\t" + base64.b64encode(b"\2" + PAIR) + b"\n2\tAgE=\n3\t\\N\n"
    columns = "k, x, b = base64_to_bitmap(x)"
    assert "not a valid bitmap" in engine.stream_load("d", "loaded", body, columns=columns)["Message"]
    assert engine.stream_load("d", "loaded", body, columns=columns, max_filter_ratio="0.5")["NumberFilteredRows"] == 1
    assert engine.stream_load("d", "loaded", b"4\t[8, 5]\n5\t0109000000\n6\t[x]\n", max_filter_ratio="0.5")["NumberFilteredRows"] == 1
    assert sql("SELECT * FROM loaded ORDER BY k") == ((1, "[3,7]"), (3, None), (4, "[5,8]"), (5, "[9]"))


@pytest.mark.parametrize("kind", KINDS)
def test_modify_column_converts_the_array_form(sql, kind):
    sql("DROP TABLE IF EXISTS retyped")
    sql(f"CREATE TABLE retyped (k INT NOT NULL, a BITMAP, s BITMAP, h HLL) PRIMARY KEY (k) {KINDS[kind]}")
    sql(f"INSERT INTO retyped VALUES (1, {literal([3, 7])}, {literal([4, 8])}, hll_hash(1)), (2, NULL, NULL, NULL)")
    for refused in ("VARCHAR(2)", "INT", "VARBINARY"):
        with pytest.raises(pymysql.MySQLError, match="not change"):
            sql(f"ALTER TABLE retyped MODIFY COLUMN s {refused}")
    wanted = sql("SELECT k, a, CAST(s AS STRING), h FROM retyped ORDER BY k")
    sql("ALTER TABLE retyped RENAME COLUMN a TO b")
    sql("ALTER TABLE retyped MODIFY COLUMN b ARRAY<BIGINT>, MODIFY COLUMN s STRING, MODIFY COLUMN h ARRAY<BIGINT>")
    sql("INSERT INTO retyped VALUES (3, [9, 9], 'text', [])")
    for _ in range(2):
        assert sql("SELECT * FROM retyped ORDER BY k") == (*wanted, (3, "[9,9]", "text", "[]"))
        assert sql("SELECT k FROM retyped WHERE b[2] = 7 AND s LIKE '[4%'") == ((1,),)
        sql("ALTER TABLE retyped COMPACT")
