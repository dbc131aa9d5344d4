"""A long VALUES list is packed into templates and data. It gives what the same rows give in short lists."""
import pathlib
import random
import re

import pymysql
import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.long("limits")
SHORT = 8  # rows; such a list is not packed
CELLS = {
    "BIGINT": ["{i}", "-{i}000000000", "'{i}'", "{i}.5", "NULL", "TRUE", "{i} * {j}", "127 + {j}", "length('{s}')", "{i} % {j}"],
    "DECIMAL(30, 4)": ["{i}.{j}5", "0.{i}", "{i}", "'{i}.25'", "{i}e-2", "{i}.00 / 3", "round({i}.{i}, {j})", "NULL"],
    "DOUBLE": ["{i}.1", "{i}e{j}", "{i}", "pow({j}, 2)", "'{i}'"],
    "STRING": ["'{s}'", "{i}", "{i}.50", "-0.0", "md5(concat(trim(' {s}'), '|', {i}))", "substr('{s}abcdef', {j})", "NULL",
               "date_format('2024-03-0{k}', '%Y/%d')", "CASE WHEN {j} > 2 THEN '{s}' END", "hex({i})", "DATE '2024-01-0{k}'"],
    "DATETIME": ["'2024-01-0{k} 10:00:0{j}'", "2024010{k}", "'2024-1-{k}'", "date_add('2024-02-28', INTERVAL {j} DAY)",
                 "str_to_date('0{k}.05.2024', '%d.%m.%Y')", "date_trunc('month', '2024-0{k}-17')"],
    "VARBINARY": ["x'0{j}ff'", "x''", "'{s}'", "NULL"],
    "JSON": ["'{{\"a\": {i}}}'", "json_object('k', {i})", "parse_json('[{i}]')", "NULL"],
    "ARRAY<INT>": ["[{i}, {j}]", "[]", "[{i}, NULL]", "NULL"],
    "STRUCT<a INT, b STRING>": ["named_struct('a', {i}, 'b', '{s}')", "row({j}, '{s}')"],
}


@pytest.fixture(name="engine", scope="module")
def started():
    with Engine(be=1) as engine:
        engine.sql("CREATE DATABASE d")
        yield engine


def cell(chance, forms):
    return chance.choice(forms).format(i=chance.choice([1, 99, 200, 70000]) + chance.randrange(9), j=chance.randrange(5),
                                       k=chance.randint(1, 9), s=chance.choice(["", "é", "it''s", '\\\\ \\" \\n', "null"]))


@pytest.mark.parametrize("forms", [1, 3, 20])
def test_a_long_list_stores_what_short_ones_store(engine, forms):
    chance = random.Random(forms)
    chosen = [chance.sample(all_, min(forms, len(all_))) for all_ in CELLS.values()]
    rows = [f"({n}, {', '.join(cell(chance, one) for one in chosen)})" for n in range(64)]
    columns = ", ".join(f"c{n} {type_}" for n, type_ in enumerate(CELLS))
    for table, size in ((f"d.packed{forms}", len(rows)), (f"d.plain{forms}", SHORT)):
        engine.sql(f"CREATE TABLE {table} (k INT, {columns})")
        for at in range(0, len(rows), size):
            engine.sql(f"INSERT INTO {table} VALUES {', '.join(rows[at:at + size])}")
    assert engine.sql(f"SELECT * FROM d.packed{forms} ORDER BY k") == engine.sql(f"SELECT * FROM d.plain{forms} ORDER BY k")


@pytest.mark.parametrize(("form", "values"), [("negative({})", (-128, 1)), ("{} DIV -1", (-128, 1)), ("CAST([{}] AS STRING)", (0.5, 0.9)),
                                              ("'{}' > 9007199254740992", (9007199254740993, 1))])
def test_a_packed_literal_has_the_type_of_a_plain_one(engine, form, values):
    rows = [f"({form.format(value)})" for value in values]
    assert engine.sql("VALUES " + ", ".join(rows * SHORT)) == engine.sql("VALUES " + ", ".join(rows)) * SHORT


def test_the_last_row_of_a_key_wins_and_volatile_calls_differ(engine):
    engine.sql("CREATE TABLE d.keyed (k INT NOT NULL, n INT, u STRING) PRIMARY KEY (k)")
    engine.sql("INSERT INTO d.keyed VALUES " + ", ".join(f"({n % 50}, {n}{' + 0' * (n % 3)}, uuid())" for n in range(5000)))
    assert engine.sql("SELECT min(n), count(DISTINCT u) FROM d.keyed") == ((4950, 50),)


def test_a_list_in_a_query(engine):
    rows = [(n, None if n % 3 else f"s{n}") for n in range(40)]
    text = ", ".join(f"({n}, {f'{s!r}' if s else 'NULL'})" for n, s in rows)
    assert engine.sql(f"SELECT a, b FROM (VALUES {text}) t(a, b)") == tuple(rows)
    unlike = ", ".join(f"(date_format('2024-01-02', '%d {n}'))" for n in range(300))  # too many templates
    assert engine.sql(f"VALUES {unlike}") == tuple((f"02 {n}",) for n in range(300))


@pytest.mark.parametrize(("row", "message"), [("(300)", "Out of range"), ("('x')", "Incorrect value"), ("(1, 2)", "at row 21"),
                                              ("(count(1))", "aggregate"), ("(k)", "Unknown column")])
def test_one_bad_row_fails_the_statement(engine, row, message):
    engine.sql("CREATE TABLE IF NOT EXISTS d.tiny (k TINYINT)")
    with pytest.raises(pymysql.MySQLError, match=message):
        engine.sql("INSERT INTO d.tiny VALUES " + "".join(f"({n}), " for n in range(20)) + row)


def test_memory_is_a_small_multiple_of_the_text(engine):
    def peak():
        status = pathlib.Path(f"/proc/{engine.processes['fe'].popen.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) >> 10

    engine.sql("CREATE TABLE d.many (k INT, s STRING)")
    before = peak()
    engine.sql("INSERT INTO d.many VALUES " + ",".join(f"({n},'a')" for n in range(100000)))
    assert engine.sql("SELECT sum(k) FROM d.many") == ((sum(range(100000)),),)
    if "asan" not in pathlib.Path(f"/proc/{engine.processes['fe'].popen.pid}/maps").read_text():
        assert peak() - before < 100
