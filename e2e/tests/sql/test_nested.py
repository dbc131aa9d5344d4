"""Arrays, maps, structs, JSON, bitmaps and sketches: in queries, in tables, between nodes, in files; answers worked out by hand."""
import datetime
import subprocess

import pymysql
import pytest

from engine_fixture import REPO
from faults_fixture import Faulty

COLUMNS = "id INT, a ARRAY<INT>, m MAP<STRING, INT>, s STRUCT<x INT, y ARRAY<VARCHAR(10)>>, j JSON"
ROWS = """(1, [1, 2], MAP{'k': 5}, ROW(7, ['a', 'b"c']), '{"z": 1, "a": [2, "x"]}'), (2, NULL, NULL, NULL, NULL),
          (3, [], MAP{}, NAMED_STRUCT('x', 1, 'y', NULL), 'plain'),
          (4, [NULL, 9], MAP{'k': NULL, 'a=b': 3}, ROW(NULL, []), '[1.50, null]')"""
STORED = (
    (1, "[1,2]", '{"k":5}', '{"x":7,"y":["a","b\\"c"]}', '{"a": [2, "x"], "z": 1}'), (2, None, None, None, None),
    (3, "[]", "{}", '{"x":1,"y":null}', '"plain"'), (4, "[null,9]", '{"k":null,"a=b":3}', '{"x":null,"y":[]}', "[1.50, null]"))


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=3, cn=2) as e:
        e.sql("CREATE DATABASE n")
        for name, where in (("here", "BUCKETS 6"), ("lake", "BUCKETS 6 PROPERTIES ('storage_volume' = 'builtin_storage_volume')")):
            e.sql(f"CREATE TABLE {name} ({COLUMNS}) DUPLICATE KEY(id) DISTRIBUTED BY HASH(id) {where}", database="n")
            e.sql(f"INSERT INTO {name} VALUES {ROWS}", database="n")
        yield e


@pytest.mark.parametrize("items,want", [
    ("[1, 2, 3], ['a', NULL, 'b\"c'], [[1], [2, 3]], []", ("[1,2,3]", '["a",null,"b\\"c"]', "[[1],[2,3]]", "[]")),
    ("[1, 2][2], [1, 2][3], MAP{'a': 1}['a'], ROW(1, 'b'), STRUCT(1, 2)", (2, None, 1, '{"col1":1,"col2":"b"}', '{"col1":1,"col2":2}')),
    ("ARRAY_LENGTH([1, 2]), ARRAY_SUM([1, 2]), ARRAY_CONTAINS([1, 2], 2), ARRAY_JOIN(['a', 'b'], '-')", (2, 3, 1, "a-b")),
    ("ARRAY_SORT([3, NULL, 1]), ARRAY_SLICE([1, 2, 3, 4], 2, 2), ARRAY_POSITION([5, 6], 6), ARRAY_POSITION([5, 6], 7)",
     ("[null,1,3]", "[2,3]", 2, 0)),
    ("ARRAY_MAP(x -> x + 1, [1, 2]), ARRAY_MAP((x, y) -> x * y, [1, 2], [3, 4]), TRANSFORM([1], x->x*2)", ("[2,3]", "[3,8]", "[2]")),
    ("ARRAY_FILTER([1, 2, 3], x -> x > 1 AND x < 3), ARRAY_FILTER([1, 2], [false, true]), ANY_MATCH([1, 2], x -> x = 2)",
     ("[2]", "[2]", 1)),
    ("ALL_MATCH([1, 2], x -> x = 2), ARRAY_SORTBY([1, 2, 3], [3, 1, 2]), ARRAY_SORTBY(x -> -x, [1, 2])", (0, "[2,3,1]", "[2,1]")),
    ("CAST('[1, 2]' AS ARRAY<BIGINT>), CAST(MAP{1: 2} AS MAP<STRING, INT>), CAST('{\"a\": 1}' AS STRUCT<a INT>)",
     ("[1,2]", '{"1":2}', '{"a":1}')),
    ("PARSE_JSON('{\"b\":1,\"a\":{\"c\":[1,\"x\"]}}')->'a.c', PARSE_JSON('{\"a\":1}')->'$.a' = 1", ('[1, "x"]', 1)),
    ("GET_JSON_STRING('{\"a\":\"x\"}', '$.a'), GET_JSON_INT('{\"a\":5}', 'a') + 1, GET_JSON_DOUBLE('{\"a\":1.5}', '$.a')", ("x", 6, 1.5)),
    ("JSON_EXISTS('{\"a\":1}', '$.b'), JSON_LENGTH('{\"a\":1,\"b\":2}'), JSON_KEYS('{\"b\":1,\"a\":2}')", (0, 2, '["b", "a"]')),
    ("JSON_OBJECT('b', 1, 'a', PARSE_JSON('[1]')), JSON_ARRAY(1, 'x', NULL), PARSE_JSON('{bad')",
     ('{"a": [1], "b": 1}', '[1, "x", null]', None)),
    ("BITMAP_TO_STRING(BITMAP_OR(TO_BITMAP(5), BITMAP_FROM_STRING('1,5,3'))), BITMAP_COUNT(BITMAP_EMPTY()), HLL_CARDINALITY(HLL_HASH(7))",
     ("1,3,5", 0, 1)),
    ("SPLIT('a,b', ','), STRPOS('abcabc', 'abc', 2), STRPOS('abcabc', 'abc', -2), HEX(TO_BINARY('0aff'))", ('["a","b"]', 4, 1, "0AFF")),
    ("URL_EXTRACT_PARAMETER('http://a/b?x=1&k=%21#k', 'k'), NGRAM_SEARCH('chinese', 'china', 4)", ("!", 0.5)),
    ("MAP_APPLY((k, v) -> ROW(k + 1, v * 2), MAP{1: 2}), MAP_FILTER(MAP{1: 2, 3: 4}, (k, v) -> v > 2)", ("{2:4}", "{3:4}")),
    ("TRANSFORM_KEYS(MAP{1: 2}, (k, v) -> k + v), TRANSFORM_VALUES(MAP{1: 2}, (k, v) -> CONCAT(k, 'x'))", ("{3:2}", '{1:"1x"}')),
    ("ARRAY_CUM_SUM([1, 2, 3]), ARRAY_DIFFERENCE([5, 7, 1]), ARRAY_REMOVE([1, 2, NULL, 1], 1), ARRAY_JOIN(['a', NULL], '-', '?')",
     ("[1,3,6]", "[0,2,-6]", "[2,null]", "a-?")),
    ("BITMAP_XOR(BITMAP_FROM_STRING('1,2'), TO_BITMAP(2)), BITMAP_ANDNOT(BITMAP_FROM_STRING('1,2,3'), TO_BITMAP(2))", ("[1]", "[1,3]")),
    ("TO_DAYS('2007-10-07'), TIME_TO_SEC('12:13:14'), LAST_DAY('2024-02-03', 'quarter'), INET_ATON('127.0.0.1'), INITCAP('hello wORLD')",
     (733321, 43994, datetime.date(2024, 3, 31), 2130706433, "Hello World")),
    ("AES_DECRYPT(AES_ENCRYPT('secret', 'key'), 'key'), SHA2('abc', 256) = SHA256('abc'), MONEY_FORMAT(1234.5), FORMAT_BYTES(1536)",
     ("secret", 1, "1,234.50", "1.50 KB")),
    ("PARSE_URL('http://u@h:80/a?x=1&y=2#r', 'HOST'), PARSE_URL('http://h/a?x=1&y=2#r', 'QUERY', 'y'), STR_TO_MAP('a=1;b=2', ';', '=')",
     ("h", "2", '{"a":"1","b":"2"}')),
    ("FROM_BINARY(TO_BINARY('ab', 'utf8'), 'utf8'), MURMUR_HASH3_32('test'), ELEMENT_AT([7, 8], 2)", ("ab", 271330425, 8)),
    ("ARRAY_FILTER([1, 2], [0, 0, 1]), ARRAY_FILTER([1, 2], NULL), ARRAY_FILTER([1, 2, 3], [true, NULL, true])", ("[]", "[]", "[1,3]")),
    ("ARRAY_MAP((x, y) -> x + y, [1, 2], NULL), MAP(1, 5.5), MAP(1, 'a', 2, 'b')", (None, "{1:5.5}", '{1:"a",2:"b"}')),
    ("CAST(PARSE_JSON('{\"z\": \"rocks\", \"a\": 1}') AS STRUCT<a INT, b VARCHAR>), CAST('[{\"a\": 1}]' AS ARRAY<STRUCT<a INT, b INT>>)",
     ('{"a":1,"b":null}', '[{"a":1,"b":null}]')),
    ("MAKEDATE(2023, 366), MAKEDATE(2024, 366), NEXT_DAY('9999-12-31', 'Sun'), DATE_ADD('2023-11-02', INTERVAL ABS(-1) DAY)",
     (None, datetime.date(2024, 12, 31), None, datetime.datetime(2023, 11, 3))),
    ("UNHEX('XY'), FROM_BASE64('1'), HEX(FROM_BASE64('qw==')), TO_ISO8601(DATE'2020-01-01'), "
     "TO_ISO8601('2020-01-01 01:02:03.1')",
     (b"", None, "AB", "2020-01-01", "2020-01-01T01:02:03.100000")),
    ("ARRAY_CONTAINS_SEQ([1, 2, 3, 4], [2, 3]), ARRAY_CONTAINS_SEQ([1, 2, 3], [1, 3]), ARRAY_CONTAINS_SEQ([1], []), "
     "RETENTION([1 = 1, 1 = 2])",
     (1, 0, 1, "[1,0]")),
    ("SM3('abcd'), IS_JSON_SCALAR('1'), IS_JSON_SCALAR('[1]'), FROM_UNIXTIME_MS(1700000000123), "
     "PERCENTILE_APPROX_RAW(PERCENTILE_HASH(5), 0.5)",
     ("82ec580fe6d36ae4f81cae3c73f4a5b3b5a09c943172dc9053c69fd8e18dca1e", 1, 0, datetime.datetime(2023, 11, 14, 22, 13, 20), 5.0)),
    ("CURTIME() = DATE_FORMAT(NOW(), '%H:%i:%s'), UTC_TIME() = DATE_FORMAT(UTC_TIMESTAMP(), '%H:%i:%s'), "
     "CURRENT_TIMEZONE()", (1, 1, "UTC")),
], ids=range(31))
def test_values(engine, items, want):
    assert engine.sql(f"SELECT {items}") == (want,)


@pytest.mark.parametrize("seed", range(4), ids=lambda seed: f"plan {seed}" if seed else "the cheapest plan")
@pytest.mark.parametrize("table", ["here", "lake"])
def test_columns(engine, table, seed):
    """Whatever way a query is spread over the nodes."""
    with engine.connect(database="n") as c, c.cursor() as cursor:
        def rows(sql):
            cursor.execute(sql)
            return cursor.fetchall()

        rows(f"SET roost_plan_seed = {seed}")
        assert rows(f"SELECT * FROM {table} ORDER BY id") == STORED
        assert rows(f"SELECT id, a[2], m['k'], s.x, s.y[1], {table}.s.x, j->'a[1]' FROM {table} ORDER BY id") == (
            (1, 2, 5, 7, "a", 7, '"x"'), (2,) + (None,) * 6, (3, None, None, 1, None, 1, None), (4, 9, None, None, None, None, None))
        assert rows(f"SELECT id, x FROM {table}, UNNEST(a) AS u(x) ORDER BY id, x") == ((1, 1), (1, 2), (4, None), (4, 9))
        assert rows(f"SELECT l.id, r.m, r.s FROM {table} l JOIN {table} r ON l.id = r.id WHERE r.id <> 3 ORDER BY l.id") == tuple(
            (row[0], row[2], row[3]) for row in STORED if row[0] != 3)
        assert rows(f"SELECT a, COUNT(*) FROM {table} GROUP BY a ORDER BY a") == ((None, 1), ("[]", 1), ("[1,2]", 1), ("[null,9]", 1))
        assert rows(f"SELECT SUM(ARRAY_LENGTH(a)), COUNT(DISTINCT a), MAX(s.x), ARRAY_AGG(id ORDER BY id) FROM {table}") == (
            (4, 3, 7, "[1,2,3,4]"),)
        assert rows(f"SELECT id FROM {table} WHERE ARRAY_CONTAINS(a, 2) OR j->'[0]' = '1.50' ORDER BY id") == ((1,), (4,))
        assert rows(f"SELECT id, ARRAY_MAP(x -> x + id, a) FROM {table} WHERE id < 3 ORDER BY id") == ((1, "[2,3]"), (2, None))


def test_tables_made_and_changed(engine):
    engine.sql("CREATE TABLE made DISTRIBUTED BY HASH(id) BUCKETS 3 AS SELECT id, a, s, m, ARRAY_APPEND(a, 9) AS b FROM here", database="n")
    assert [(row[0], row[1]) for row in engine.sql("DESC made", database="n")] == [
        ("id", "int"), ("a", "array<int>"), ("s", "struct<x int, y array<varchar(65533)>>"), ("m", "map<varchar(65533),int>"),
        ("b", "array<int>")]
    engine.sql("UPDATE made SET a = [5, id] WHERE id > 1", database="n")
    engine.sql("ALTER TABLE made ADD COLUMN late ARRAY<DATE>", database="n")
    engine.sql("INSERT INTO made (id, late) VALUES (5, ['2024-02-29'])", database="n")
    assert engine.sql("SELECT id, a, late FROM made ORDER BY id", database="n") == (
        (1, "[1,2]", None), (2, "[5,2]", None), (3, "[5,3]", None), (4, "[5,4]", None), (5, None, '["2024-02-29"]'))


def test_rows_become_columns(engine):
    engine.sql("CREATE TABLE sold (region VARCHAR(9), q VARCHAR(2), y INT, x INT) DISTRIBUTED BY HASH(region) BUCKETS 4", database="n")
    engine.sql("INSERT INTO sold BY NAME SELECT 10 AS x, 'n' AS region, 1 AS y, 'q1' AS q", database="n")
    engine.sql("INSERT INTO sold VALUES ('n', 'q2', 1, 20), ('s', 'q1', 1, 5), ('s', 'q1', 2, 6), ('n', 'q3', 1, 7)", database="n")
    assert engine.sql("SELECT * FROM sold PIVOT (SUM(x) FOR q IN ('q1', 'q2')) ORDER BY region, y", database="n") == (
        ("n", 1, 10, 20), ("s", 1, 5, None), ("s", 2, 6, None))
    assert engine.sql("SELECT region, first_s, q2_n FROM (SELECT region, q, x FROM sold) t PIVOT (SUM(x) AS s, COUNT(*) AS n FOR q IN "
                      "('q1' AS first, 'q2')) p ORDER BY 1", database="n") == (("n", 10, 1), ("s", 11, 0))
    assert engine.sql("SELECT b FROM (SELECT q, y, x FROM sold) t PIVOT (MAX(x) FOR (q, y) IN (('q1', 1) AS a, ('q1', 2) AS b))",
                      database="n") == ((6,),)


def test_files(engine):
    engine.sql("CREATE TABLE files (id INT, a ARRAY<INT>, j JSON) DISTRIBUTED BY HASH(id) BUCKETS 1", database="n")
    assert engine.stream_load("n", "files", '1\t[1,null]\t{"b": 1,"a":2}\n2\t\\N\tword\n')["Status"] == "Success"
    assert engine.stream_load("n", "files", '{"id": 3, "a": [3], "j": {"x": [1]}}', format="json")["Status"] == "Success"
    assert engine.sql("SELECT * FROM files ORDER BY id", database="n") == (
        (1, "[1,null]", '{"a": 2, "b": 1}'), (2, None, '"word"'), (3, "[3]", '{"x": [1]}'))


def test_sets_of_a_key_become_one(engine):
    engine.sql("CREATE TABLE seen (d DATE, b BITMAP BITMAP_UNION, h HLL HLL_UNION) AGGREGATE KEY(d) DISTRIBUTED BY HASH(d) BUCKETS 3",
               database="n")
    for first, last in ((1, 1000), (501, 2000)):
        engine.sql(f"INSERT INTO seen SELECT '2024-01-01', TO_BITMAP(x), HLL_HASH(x) FROM TABLE(GENERATE_SERIES({first}, {last})) t(x)",
                   database="n")
    engine.sql("INSERT INTO seen VALUES ('2024-01-02', TO_BITMAP(7777), HLL_EMPTY())", database="n")
    rows = engine.sql("SELECT BITMAP_COUNT(b), HLL_CARDINALITY(h) FROM seen ORDER BY d", database="n")
    assert [row[0] for row in rows] == [2000, 1] and rows[0][1] == pytest.approx(2000, rel=0.04) and rows[1][1] == 0
    assert engine.sql("SELECT BITMAP_UNION_COUNT(b), BITMAP_CONTAINS(BITMAP_UNION(b), 7777) FROM seen", database="n") == ((2001, 1),)
    assert engine.sql("SELECT BITMAP_UNION_COUNT(TO_BITMAP(id)), HLL_UNION_AGG(HLL_HASH(id)) FROM here", database="n") == ((4, 4),)


def test_what_came_back_later(engine):
    rows = "(VALUES (1, 1), (1, 2), (2, 2)) t(who, what)"
    assert engine.sql(f"SELECT who, RETENTION([what = 1, what = 2]) FROM {rows} GROUP BY who ORDER BY who") == ((1, "[1,1]"), (2, "[0,0]"))
    assert engine.sql(f"SELECT PERCENTILE_APPROX_RAW(PERCENTILE_UNION(PERCENTILE_HASH(what)), 1) FROM {rows}") == ((2.0,),)


def test_weighted_percentiles(engine):
    rows = "TABLE(GENERATE_SERIES(1, 200000)) t(x)"
    assert engine.sql(f"SELECT PERCENTILE_APPROX_WEIGHTED(x, 1, 0.9), PERCENTILE_APPROX_WEIGHTED(x, x, 0.5, 2048) FROM {rows}") == (
        (pytest.approx(180000, rel=1e-4), pytest.approx(200000 / 2**0.5, rel=1e-4)),)
    assert engine.sql("SELECT id % 2 AS odd, PERCENTILE_APPROX_WEIGHTED(id, IF(id = 3, 100, 1), 0.5), "
                      "PERCENTILE_APPROX_WEIGHTED(id, 0, 0.5) FROM here GROUP BY 1 ORDER BY 1", database="n") == (
        (0, pytest.approx(3, abs=1), None), (1, pytest.approx(3, abs=0.1), None))
    assert engine.sql("SELECT PERCENTILE_CONT(d, 0.5) FROM (SELECT DATE'2024-01-01' AS d UNION ALL SELECT DATE'2024-01-03') t") == (
        (datetime.date(2024, 1, 2),),)


@pytest.mark.parametrize("sql,words", [
    ("SELECT NEXT_DAY('2023-04-05', 'F')", "F not supported in next_day"), ("SELECT MAP(1, 2, 3)", "pairs"),
    ("SELECT PERCENTILE_APPROX_WEIGHTED(1, 1, 2)", "between 0 and 1"),
    ("SELECT ARRAY_MAP([1], [2])", "x -> x + 1"), ("SELECT ABS(x -> 1)", "function of items"), ("SELECT NAMED_STRUCT('a')", "takes"),
    ("SELECT a->b FROM here", "a path in quotes"), ("SELECT s.nothing FROM here", "nothing"),
    ("SELECT CAST(a AS ARRAY<INT) FROM here", ">"),
    ("CREATE TABLE bad (a ARRAY<INT>) DUPLICATE KEY(a) DISTRIBUTED BY HASH(a)", "key column"),
    ("SELECT * FROM here PIVOT (SUM(id) FOR id IN ('a', ('b', 1)))", "constant"), ("INSERT INTO here BY NAME SELECT 1 AS no", "no"),
    ("CREATE TABLE bad (k INT, a ARRAY<DECIMAL(76, 2)>)", "38 digits"),
])
def test_refusals_name_the_cause(engine, sql, words):
    with pytest.raises(pymysql.MySQLError) as e:
        engine.sql(sql, database="n")
    assert words in e.value.args[1]


def test_the_page_of_functions_tells_the_table():
    """After a change of either: e2e/tools/functions."""
    assert subprocess.run([REPO / "e2e/tools/functions", "--check"]).returncode == 0


@pytest.fixture(scope="module")
def event(engine):
    engine.sql("CREATE TABLE event (k INT, j JSON)", database="n")
    engine.sql("""INSERT INTO event VALUES (1, '{"s": "x", "n": "12", "f": 2.7, "t": true, "d": "2024-01-05",
                  "l": [{"a": 1}, {"b": 2}, {"a": [3]}]}')""", database="n")
    return engine


@pytest.mark.parametrize("items,want", [
    ("j->'s', CAST(j->'s' AS VARCHAR), UPPER(j->'s'), CONCAT(j->'s', '!'), JSON_STRING(j->'s')", ('"x"', "x", "X", "x!", '"x"')),
    ("j->'s' = 'x', j->'s' = '\"x\"', j->'s' IN ('y', 'x'), j->'s' <> 'x', j->'s' LIKE 'x%', j->'f' > 2", (1, 1, 1, 0, 1, 1)),
    ("CAST(j->'n' AS INT), CAST(j->'f' AS INT), CAST(j->'t' AS INT), CAST(j->'s' AS INT), CAST(j->'f' AS DOUBLE)", (12, 2, 1, None, 2.7)),
    ("CAST(j->'d' AS DATE), CAST(j->'t' AS BOOLEAN), TYPEOF(j->'s'), COALESCE(j->'s', 'none')",
     (datetime.date(2024, 1, 5), 1, "json", "x")),
    ("JSON_OBJECT('all', j)->'all.s', JSON_ARRAY(j)->'[0].n', JSON_OBJECT(j->'s', 1)", ('"x"', '"12"', '{"x": 1}')),
    ("j->'l[*].a', j->'l[*].a[*]', j->'s[*]', JSON_LENGTH(j, '$.l[*].b')", ("[1, [3]]", "[[3]]", None, 1)),
    ("ARRAY_CONTAINS([1, NULL], NULL), ARRAY_CONTAINS([2], NULLIF(k, 1)), ARRAY_CONTAINS([1], k), ARRAY_CONTAINS(NULL, k)",
     (1, 0, 1, None)),
    ("ARRAY_DISTINCT([k, NULL, 1, NULL]), ARRAY_DISTINCT(NULL), REVERSE([k, 2]), ARRAY_INTERSECT([1, 2], [2, 1], [2])",
     ("[1,null]", None, "[2,1]", "[2]")),
])
def test_json_and_arrays_meet_other_values(event, items, want):
    assert event.sql(f"SELECT {items} FROM event", database="n") == (want,)


def test_json_stays_json_in_tables_and_views_made_of_it(event):
    event.sql("CREATE VIEW member AS SELECT j->'n' AS v FROM event", database="n")
    event.sql("CREATE TABLE copied AS SELECT v FROM member", database="n")
    event.sql("INSERT INTO copied SELECT v FROM copied", database="n")
    assert event.sql("SELECT v, CAST(v AS INT), TYPEOF(v) FROM copied", database="n") == (('"12"', 12, "json"),) * 2


@pytest.mark.parametrize("where", ["", "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"], ids=["here", "lake"])
def test_fields_come_and_go_and_may_be_json(engine, where):
    def sql(statement):
        return engine.sql(statement, database="n")

    sql("DROP TABLE IF EXISTS shaped")
    sql(f"CREATE TABLE shaped (k INT, s STRUCT<a INT, b STRUCT<c INT>>, l ARRAY<STRUCT<x INT, y INT>>) {where}")
    sql("INSERT INTO shaped VALUES (1, ROW(1.9, ROW(2)), [ROW(3, 4)])")
    for change in ("s ADD FIELD b.j JSON FIRST", "l DROP FIELD [*].x", "l ADD FIELD [*].x DATE AFTER y"):
        sql(f"ALTER TABLE shaped MODIFY COLUMN {change}")
    sql("""INSERT INTO shaped VALUES (2, ROW(5, ROW('{"z":1,"a":"x"}', 6)), [ROW(7, 20240229)])""")
    assert sql("SELECT s, l, s.b.j->'z' FROM shaped ORDER BY k") == (
        ('{"a":2,"b":{"j":null,"c":2}}', '[{"y":4,"x":null}]', None),  # not the 3 of the x that was dropped
        ("""{"a":5,"b":{"j":'{"a": "x", "z": 1}',"c":6}}""", '[{"y":7,"x":"2024-02-29"}]', "1"))
    assert sql("SELECT TO_JSON(s.b) FROM shaped WHERE k = 2") == (('{"c": 6, "j": {"a": "x", "z": 1}}',),)
    for change, words in (("s ADD FIELD a INT", "exists already"), ("s DROP FIELD b.no", "does not exist: no"),
                          ("l DROP FIELD x", "has no field x"), ("k ADD FIELD a INT", "has no field a")):
        with pytest.raises(pymysql.MySQLError, match=words):
            sql(f"ALTER TABLE shaped MODIFY COLUMN {change}")
