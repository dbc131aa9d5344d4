"""JSON keeps all digits wherever an expression runs, and is parsed as Python parses it."""
import json

import pytest
from faults_fixture import Faulty, rng

N = "900719925474099.37"  # the nearest DOUBLE prints as .4
DOCUMENT = f'{{"a": {N}, "l": [{N}, "n1", null], "o": {{"x": {N}}}}}'
EXPRESSIONS = {
    "json_object('v', json_array(j -> 'a'))": f'{{"v": [{N}]}}',
    "json_remove(j, '$.l', 'o.x')": f'{{"a": {N}, "o": {{}}}}',
    "json_set(j -> 'l', '$[9]', [j -> 'a'], '[1]', 's')": f'[{N}, "s", null, [{N}]]',
    "parse_json(json_pretty(j))": DOCUMENT,
    "to_json(TRY_CAST(j -> 'l' AS ARRAY<DECIMAL(38, 2)>))": f"[{N}, null, null]",
    "to_json(CAST(j -> 'l' AS STRUCT<x DECIMAL(38, 2), y STRING>))": f'{{"x": {N}, "y": "n1"}}',
    "to_json(TRY_CAST(parse_json(j) AS STRUCT<a JSON, l ARRAY<JSON>, o MAP<STRING, JSON>>))": DOCUMENT,
    "to_json(named_struct('j', j -> 'a', 's', '7', 'e', CAST('[]' AS ARRAY<JSON>)))": f'{{"e": [], "j": {N}, "s": "7"}}',
}


@pytest.fixture(scope="module")
def e():
    with Faulty(be=1) as engine:
        engine.sql("CREATE DATABASE d")
        engine.sql("CREATE TABLE d.t (k INT, j JSON, f DOUBLE)")
        engine.sql(f"INSERT INTO d.t VALUES (1, parse_json('{DOCUMENT}'), 1e308)")
        yield engine


@pytest.mark.parametrize("seed", [0, 1])
def test_queries(e, seed):
    select = f"SELECT /*+ SET_VAR(roost_plan_seed = {seed}) */"
    for call, expected in EXPRESSIONS.items():
        assert e.sql(f"{select} {call} FROM d.t GROUP BY k, {call}") == ((expected,),), call
    assert e.sql(f"{select} value FROM d.t, json_each(j) ORDER BY `key`") == ((N,), (f'[{N}, "n1", null]',), (f'{{"x": {N}}}',))
    assert e.sql(f"{select} json_array('{N}') FROM information_schema.tables LIMIT 1") == ((f"[{N}]",),)


def test_generated_columns(e):
    columns = [f"g{i} JSON AS {call}" for i, call in enumerate(EXPRESSIONS)]
    e.sql(f"CREATE TABLE d.derived (k INT NOT NULL, j JSON, {', '.join(columns[:-1])}) PRIMARY KEY(k)")
    e.sql("INSERT INTO d.derived SELECT k, j FROM d.t")
    e.sql(f"ALTER TABLE d.derived ADD COLUMN {columns[-1]}")
    assert e.stream_load("d", "derived", f"2\t{DOCUMENT}\n3\t1\n")["Status"] == "Success"
    e.sql(f"UPDATE d.derived SET j = parse_json('{DOCUMENT}') WHERE k = 3")
    assert e.sql("SELECT * FROM d.derived ORDER BY k") == tuple((k, DOCUMENT, *EXPRESSIONS.values()) for k in (1, 2, 3))


def test_load_expressions(e):
    e.sql(f"CREATE TABLE d.loaded (k INT, {', '.join(f'c{i} JSON' for i in range(len(EXPRESSIONS)))})")
    columns = ", ".join(f"c{i} = {call}" for i, call in enumerate(EXPRESSIONS))
    answer = e.stream_load("d", "loaded", f"1\t{DOCUMENT}\n", columns=f"k, j, {columns}")
    assert e.sql("SELECT * FROM d.loaded") == ((1, *EXPRESSIONS.values()),), answer


def test_trino_functions(e):
    with e.connect() as connection, connection.cursor() as cursor:
        cursor.execute("SET sql_dialect = 'trino'")
        cursor.execute("SELECT json_extract_scalar(j, '$.a'), json_array_get(json_extract(j, '$.l'), 0), "
                       "CAST(json_extract(j, '$.a') AS VARCHAR), json_extract_scalar(j, '$.l[1]'), json_format(j) FROM d.t")
        assert cursor.fetchall() == ((N, N, N, "n1", DOCUMENT.replace(" ", "")),)


@pytest.mark.parametrize(("call", "expected"), [
    ("json_array(1, f * 10, [-f * 10], f * 10 - f * 10)", '[1, "Infinity", ["-Infinity"], "NaN"]'),
    ("json_set('{}', '$.a', f * 10)", '{"a": "Infinity"}'),
    ("json_remove(j, '$', '')", DOCUMENT),
    (r"""json_set('{}', 'a\\.b.c', 1, concat('$."x.', k, '"'), 2)""", '{"a.b": {"c": 1}, "x.1": 2}'),
    ("json_set('[null]', '$[0]', 1, '$[5]', 2)", "[1, 2]"),
    ("get_json_int('[-900719925474099.99]', '$[0]')", -900719925474099),
    ("CAST(parse_json('9007199254740993.0') AS BIGINT)", 9007199254740993)])
def test_results(e, call, expected):
    assert e.sql(f"SELECT {call} FROM d.t") == ((expected,),)


def generate(chance, depth):
    scalars = [N, "-0", "12", "1E+400", "2.50e-3", "9" * 30, "true", "false", "null", '""', '"n1"', r'"\u00e9\"\\\/\n: 1"', '"long é text"']
    if not depth or chance.random() < 0.3:
        return chance.choice(scalars)
    keys = chance.sample(["a", "b", r"\u0063", "", "é"], chance.randrange(4))
    if chance.random() < 0.3:
        return "[" + " ,".join(generate(chance, depth - 1) for _ in keys) + "]"
    return "{" + ",\n".join(f'"{key}" :{generate(chance, depth - 1)}' for key in keys) + "}"


def parse(text):
    """Roost allows control characters in strings, and finds the first of equal keys."""
    return json.loads(text or "null", parse_float=str, strict=False, object_pairs_hook=lambda pairs: dict(reversed(pairs)))


def test_the_tokenizer_agrees_with_python(e):
    chance, texts, expected = rng("tokenizer"), [], []
    for k in range(2000):
        text = f'{{"a": {generate(chance, 3)}, "b": {generate(chance, 1)}}}'
        at = chance.randrange(1, len(text))
        texts.append(text if k % 2 else text[:at] + chance.choice(["", *'{}[]",:\\0-.e ']) + text[at + chance.randrange(2):])
        try:
            expected.append(parse(texts[-1]))
        except json.JSONDecodeError:
            expected.append(None)
    assert 300 < expected.count(None) < 1000
    e.sql("CREATE TABLE d.parsed (k INT, j JSON) DISTRIBUTED BY HASH(k) BUCKETS 1")
    body = "\n".join(json.dumps({"k": k, "s": s}) for k, s in enumerate(texts))
    assert e.stream_load("d", "parsed", body, format="json", columns="k, s, j = TRY(parse_json(s))")["Status"] == "Success"
    assert [parse(j) for j, in e.sql("SELECT j FROM d.parsed ORDER BY k")] == expected
    for path in "a", "b", "a.c", "a.b.a":
        values = expected
        for key in path.split("."):
            values = [v.get(key) if isinstance(v, dict) else None for v in values]
        assert [parse(j) for j, in e.sql(f"SELECT j -> '{path}' FROM d.parsed ORDER BY k")] == values, path
