"""Paths into JSON and nested columns, read from fields, agree with evaluation on whole values and with a model."""
import collections
import contextlib
import decimal
import json
import os
import pathlib

import pymysql
import pytest
from faults_fixture import SEED, Faulty, rng, rounds

LOCAL, SHARED = "'replication_num' = '1'", "'storage_volume' = 'builtin_storage_volume'"
TABLES = {"plain": ("DUPLICATE", LOCAL), "keyed": ("PRIMARY", LOCAL), "shared": ("PRIMARY", SHARED)}
STRUCT = "STRUCT<i INT, f DOUBLE, w DECIMAL(30, 2), d DATE, l ARRAY<STRING>, o STRUCT<b BOOLEAN, t STRING>>"
ODD = ["null", "true", "false", "-0", "-0.0", "1e3", "1E400", "2.50", "-7.9", "9223372036854775807", "9223372036854775808",
       "0.1234567890123456789", '""', '"12"', '" 1.5"', r'"a\"\\\né"', "[]", '[1, {"x": 2}]', "{}", '{"x": "y"}']
PATHS = ["$.n", "N", "price", "$.kind", "mixed", "$.mixed.x", "mixed[1].x", "o", "o.id", "$.o.deep.s", '$."a.b"', "it''s", "rare", "absent",
         "list[1]", "list[*]", "twice"]
READERS = ["get_json_string({}, '{}')", "get_json_int({}, '{}')", "get_json_double({}, '{}')", "json_string(json_query({}, '{}'))",
           "CAST(json_query({}, '{}') AS TINYINT)", "CAST(json_query({}, '{}') AS STRING)", "get_json_bool({}, '{}')",
           "CAST(json_query({}, '{}') AS DECIMAL(18, 2))", "get_json_int(json_query({}, '{}'), 'id')"]
NESTED = ["s.i", "s.f", "s.w", "s.d", "s.l[2]", "array_join(s.l, '')", "s.o.b", "s.o.t", "m['a']", "m['A']", "m['r7']",
          "a[1]", "a[3]", "a[-1]"]
QUERIES = ["SELECT k, {x}, {y} FROM {t} t",
           "SELECT {x}, count(*), count({y}), max({y}) FROM {t} t GROUP BY 1",
           "SELECT min({x}), max({x}), count({x}) FROM {t} t",
           "SELECT k, j FROM {t} t WHERE {x} = {v}",
           "SELECT count(*), count(DISTINCT {y}) FROM {t} t WHERE {x} >= {v}",
           "SELECT k FROM {t} t WHERE {x} IS NULL AND {y} IS NOT NULL",
           "SELECT k, {x} FROM {t} t ORDER BY 2 DESC, 1 LIMIT 5",
           "SELECT {x}, count(*) FROM (SELECT * FROM {t} t WHERE k > 9) v GROUP BY ROLLUP({x})",
           "SELECT g, {x} FROM TABLE(generate_series(-3, 40)) q(g) LEFT JOIN {t} t ON k = g AND {y} IS NOT NULL"]


class Number(str):
    """Keeps its spelling."""


def literal(value):
    return pymysql.converters.escape_item(value, "utf8mb4")


def parse(text):
    return text and json.loads(text, parse_int=Number, parse_float=Number,
                               object_pairs_hook=lambda pairs: sorted(pairs, key=lambda pair: pair[0]))


def document(chance, k, dirty):
    if chance.random() < 0.02:
        return chance.choice([None, "[1, 2]", "{}"])
    members = {"n": k, "N": -k, "price": f"{chance.uniform(-99, -1) + 100 * (k % 2):.{k % 4}f}", "kind": f'"kind {k % 5}"',
               "mixed": chance.choice(ODD), "o": f'{{"id": {k % 300}, "deep":{{"s":"s{k}"}}}}', "a.b": k % 2, "it's": 1,
               "list": f"[0, {k % 9}]", "twice": f'{k % 3}, "twice": 9', f"key{k}": 1} | ({"rare": k} if k % 97 == 0 else {})
    items = [f'"{key}":{chance.choice(ODD) if chance.random() < dirty else value}'
             for key, value in members.items() if chance.random() < 0.9]
    chance.shuffle(items)
    return "{" + " ,".join(items) + "}"


def row(chance, k, dirty):
    def maybe(value):
        return None if chance.random() < 0.1 else value
    text = document(chance, k, dirty)
    fields = {"i": k - 50, "f": k / 4 - 1000 * dirty, "w": k * 10 ** (20 if dirty else 1), "d": f"2025-01-{k % 28 + 1:02}",
              "l": [maybe(f"e{i}") for i in range(k % (20 if dirty else 4))], "o": {"b": maybe(k % 2), "t": maybe("t" * (k % 15))}}
    return {"k": k, "j": text, "text": text[:40] if text and chance.random() < dirty / 20 else text, "u": 0,
            "s": maybe({name: maybe(value) for name, value in fields.items()}),
            "m": maybe({key: maybe(k % 7 + i) for i, key in enumerate(["a", "A", f"r{k % 90}"]) if maybe(1)}),
            "a": maybe([maybe(k * i) for i in range(k % 5)])}


@pytest.fixture(name="e", scope="module")
def cluster():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture(name="run")
def session(e):
    with e.connect(database="d", autocommit=True) as connection, connection.cursor() as cursor:
        def run(sql):
            cursor.execute(sql)
            return cursor.fetchall()
        run("SET roost_scan_aggregation_rows = 1")
        yield run


def load(e, table, rows, **headers):
    answer = e.stream_load("d", table, "\n".join(map(json.dumps, rows)), format="json", strict_mode="true", **headers)
    assert answer["Status"] == "Success", answer


def has_field(e, node, path):
    """Whether the footer of a segment names it."""
    stored = (len(path) + 1).to_bytes(2, "little") + f"{path}.".replace(".", "\0").encode()
    for folder, _, names in os.walk(e.folder / node):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                if stored in pathlib.Path(folder, name).read_bytes():
                    return True
    return False


def compare(run, chance, table, model):
    stored = {k: [parse(j), text, *(value and json.loads(value, parse_float=decimal.Decimal) for value in nested)]
              for k, j, text, *nested in run(f"SELECT k, j, text, s, m, a FROM {table}")}
    assert stored == {k: [parse(r["j"]), r["text"], r["s"], r["m"], r["a"]] for k, r in model.items()}
    whole = f"(SELECT * FROM {table} LIMIT 999999)"  # paths are not pushed below a LIMIT
    for _ in range(rounds(10, 150)):
        x, y = (chance.choice(NESTED) if chance.random() < 0.3 else
                chance.choice(READERS).format(chance.choice(["j", "j", "text"]), chance.choice(PATHS)) for _ in "xy")
        query = chance.choice(QUERIES)
        value = "{v}" in query and literal(run(f"SELECT {x} FROM {whole} t WHERE k = {chance.choice(list(model))}")[0][0])
        want = run(query.format(x=x, y=y, v=value, t=whole))
        sql, seed = query.format(x=x, y=y, v=value, t=table), chance.choice([0, chance.randrange(999)])
        run(f"SET roost_plan_seed = {seed}")
        assert collections.Counter(run(sql)) == collections.Counter(want), (SEED, seed, sql)
        run("SET roost_plan_seed = 0")


@pytest.mark.long("variants", cases="(?!keyed)")
@pytest.mark.parametrize("table", TABLES)
def test_paths_agree_with_whole_values(e, run, table):
    chance, model, (keys, properties) = rng(table), {}, TABLES[table]

    def add(ks, dirty):
        rows = {k: row(chance, k, dirty) for k in ks if keys == "PRIMARY" or k not in model}
        load(e, table, rows.values())
        model.update(rows)

    run(f"CREATE TABLE {table} (k INT NOT NULL, u INT, j JSON, text STRING, s {STRUCT}, m MAP<STRING, INT>, a ARRAY<BIGINT>) "
        f"{keys} KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 2 PROPERTIES ({properties})")
    add(range(700), 0)
    plan = str(run(f"EXPLAIN VERBOSE SELECT get_json_int(j, 'n'), s.o.t, m['a'], a[1] FROM (SELECT * FROM {table}) v"))
    assert all(name in plan for name in ("j/n:bigint", "s/#6/#2", "m/a", "a/#1")), plan
    compare(run, chance, table, model)

    e.wait("segments with fields", lambda: has_field(e, "cn0" if table == "shared" else "be0", "o.id"))
    add(range(300, 1500, 2), 0.1)
    add(range(1490, 1510), 0.1)  # too few for fields
    run(f"DELETE FROM {table} WHERE k < 20")
    model = {k: r for k, r in model.items() if k >= 20}
    if keys == "PRIMARY":
        load(e, table, [{"k": k, "u": 1} for k in range(100, 500)], partial_update="true", columns="k,u")
    compare(run, chance, table, model)

    run(f"ALTER TABLE {table} DROP COLUMN text")
    run(f"ALTER TABLE {table} ADD COLUMN text STRING")
    model = {k: r | {"text": None} for k, r in model.items()}
    add(range(1400, 2000), 0)
    compare(run, chance, table, model)
    run(f"ALTER TABLE {table} COMPACT")
    compare(run, chance, table, model)


def series(run, table, n):
    run(f"CREATE TABLE {table} DISTRIBUTED BY HASH(k) BUCKETS 1 ORDER BY (k) PROPERTIES ({LOCAL}) AS SELECT k, "
        f"parse_json(concat('{{\"n\": ', k, ', \"o\": {{\"g\": ', k % 2, '}}, \"p\": ', k, '.25}}')) j, named_struct('n', k) s "
        f"FROM TABLE(generate_series(1, {n})) g(k)")


def test_zone_maps_skip_row_groups(run):
    series(run, "zoned", 20000)
    for condition in ("get_json_int(j, 'n') > 19990", "get_json_double(j, 'p') > 19991", "s.n > 19990"):
        assert run(f"SELECT count(*) FROM zoned WHERE {condition}") == ((10,),)
        profile = str(run(f"EXPLAIN ANALYZE SELECT k FROM zoned WHERE {condition}"))
        assert "16384 by zone maps" in profile, profile


def test_paths_into_grouping_keys(run):
    series(run, "grouped", 200)
    assert run("SELECT get_json_int(j->'o', 'g'), count(*) FROM grouped GROUP BY j->'o' ORDER BY 1") == ((0, 100), (1, 100))
    assert run("SELECT get_json_int(j, 'n'), s.n FROM grouped GROUP BY j, s ORDER BY 1 LIMIT 1") == ((1, 1),)


def test_documents_with_10000_keys(e, run):
    run(f"CREATE TABLE wide (k INT, j JSON) DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES ({LOCAL})")
    rows = [{"k": k, "j": {f"key{i}": i + k for i in range(10000 if k % 100 == 0 else 300)} | {f"own{k}_{i}": i for i in range(40)}}
            for k in range(300)]
    load(e, "wide", rows)
    assert [json.loads(j) for j, in run("SELECT j FROM wide ORDER BY k")] == [r["j"] for r in rows]
    for key in ("key0", "key99", "key9999", "own7_39"):
        assert run(f"SELECT sum(get_json_int(j, '{key}')) FROM wide") == ((sum(r["j"].get(key, 0) for r in rows),),)


def test_csv_rows_may_omit_the_auto_increment_column(e, run):
    run("CREATE TABLE events (id BIGINT AUTO_INCREMENT, doc JSON NOT NULL, "
        f"o VARBINARY AS encode_sort_key(get_json_string(doc, 'a'))) ORDER BY (o) PROPERTIES ({LOCAL})")
    for body, status in (('{"a": "x"}\n{"a": "y"}\n', "Success"), ('-5\t{"a": "z"}\n', "Success"), ('-6\n-7\t{"a": "z"}\n', "Fail")):
        assert e.stream_load("d", "events", body, strict_mode="true")["Status"] == status
    assert run("SELECT id > 0, get_json_string(doc, 'a') FROM events ORDER BY o") == ((1, "x"), (1, "y"), (0, "z"))
