"""A table is stored in the order that it reports, whoever has written its files."""

import pytest
from faults_fixture import Faulty
from sorted_tables import ACCOUNT, BY_ID, FORMS, STORAGE, series, skipped

ROWS, GROUP = 100_000, 16384
ONE = "DISTRIBUTED BY HASH (id) BUCKETS 1"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


def reported(engine, table):
    return engine.scalar(f"SELECT sort_key FROM information_schema.tables_config WHERE concat('d.', table_name) = '{table}'")


def fill(engine, table, rows=ROWS):
    engine.sql(f"INSERT INTO {table} (account, id) SELECT {ACCOUNT}, x FROM {series(rows)}")


def compactions(engine, table):
    return sum(f"table={table} " in line and "pieces=" in line for line in engine.processes["fe"].tail(100000).splitlines())


@pytest.mark.long("variants", cases="(?!duplicate-local|primary_ordered-shared)")
@pytest.mark.parametrize("storage", STORAGE)
@pytest.mark.parametrize("form", FORMS)
def test_every_writer_sorts(engine, form, storage):
    t, (columns, keys) = f"d.{form}_{storage}", FORMS[form]
    engine.sql(f"CREATE TABLE {t} ({columns}, n INT) {keys} {ONE} {STORAGE[storage]}")
    assert reported(engine, t).startswith("`account`")
    body = "".join(f"A{1000 + x * 7919 % 1000}\t{x}\n" for x in range(1, ROWS + 1)).encode()
    assert engine.stream_load("d", t[2:], body, columns="account,id")["Status"] == "Success"
    for statement in ("SELECT 1", f"INSERT OVERWRITE {t} SELECT * FROM {t} ORDER BY id LIMIT {ROWS}", f"ALTER TABLE {t} COMPACT"):
        engine.sql(statement)
        assert skipped(engine, t) >= ROWS - 2 * GROUP, statement
    assert engine.sql(f"SELECT count(*), sum(x) FROM (SELECT *, id AS x FROM {t}) t WHERE account = {ACCOUNT}") == (
        (ROWS, ROWS * (ROWS + 1) // 2),)
    assert not compactions(engine, t)


@pytest.mark.long("limits")
@pytest.mark.parametrize(("layout", "files"), [(ONE, 1), ("PARTITION BY id % 2 DISTRIBUTED BY HASH (id) BUCKETS 2", 4)])
def test_objects_of_a_write_that_exceeds_the_memory(engine, layout, files):
    t, rows = f"d.large{files}", 2_000_000
    engine.sql(f"CREATE TABLE {t} ({BY_ID}) {layout} ORDER BY (account) {STORAGE['shared']}")
    fill(engine, t, rows)
    assert engine.sql(f"SELECT count(*), sum(x) FROM (SELECT *, id AS x FROM {t}) t WHERE account = {ACCOUNT}") == (
        (rows, rows * (rows + 1) // 2),)
    assert engine.scalar(f"SELECT count(*) FROM {t} WHERE id IN (1, {rows})") == 2
    engine.wait("zone maps skip most rows", lambda: skipped(engine, t) >= 0.9 * rows)


def test_sorted_objects_keep_values_of_every_type(engine):
    values = ["x > 9", "CAST(x AS SMALLINT)", "CAST(x AS LARGEINT) << 100", "CAST(x / 7 AS FLOAT)", "CAST(-x / 7 AS DECIMAL(30, 4))",
              "CAST(x AS DECIMAL(60, 2))", "days_add('2024-01-01', x)", "repeat('é', x % 40)", "unhex(md5(x))", "json_object('a', x)",
              "[x, NULL]", "map{x: ['a']}", "named_struct('a', x, 'b', [repeat('b', x % 20)])"]
    select = f"SELECT x, {', '.join(f'if(x % {i + 3} > 0, {v}, NULL) AS c{i}' for i, v in enumerate(values))} FROM {series(5000)}"
    engine.sql(f"CREATE TABLE d.types ORDER BY (c7, c4) {STORAGE['shared']} AS {select}")
    assert engine.sql("SELECT * FROM d.types ORDER BY x") == engine.sql(f"{select} ORDER BY x")


@pytest.mark.parametrize("storage", STORAGE)
def test_a_new_sort_key_is_applied_in_the_background(engine, storage):
    t = f"d.later_{storage}"
    engine.sql(f"CREATE TABLE {t} ({BY_ID}) {ONE} {STORAGE[storage]}")
    fill(engine, t)
    assert (reported(engine, t), skipped(engine, t)) == ("", 0)
    engine.sql(f"ALTER TABLE {t} ORDER BY (account)")
    engine.wait("the file is sorted", lambda: skipped(engine, t) >= ROWS - 2 * GROUP)
    engine.sql(f"ALTER TABLE {t} RENAME COLUMN account TO code")
    assert reported(engine, t) == "`code`"
    engine.sql(f"ALTER TABLE {t} DROP COLUMN code")
    assert reported(engine, t) == ""


@pytest.mark.parametrize("storage", STORAGE)
def test_keys_are_found_among_rows_in_another_order(engine, storage):
    t = f"d.keys_{storage}"
    engine.sql(f"CREATE TABLE {t} ({BY_ID}, n INT) PRIMARY KEY (id) {ONE} ORDER BY (account) {STORAGE[storage]}")
    fill(engine, t)
    assert storage == "shared" or skipped(engine, t, "id = 54321", "zone maps|indexes") >= ROWS - 2 * GROUP
    assert engine.stream_load("d", t[2:], b"1\t7\n", columns="id,n", partial_update="true")["Status"] == "Success"
    engine.sql(f"UPDATE {t} SET account = NULL WHERE id = 2")
    engine.sql(f"DELETE FROM {t} WHERE id = 3")
    assert engine.sql(f"SELECT * FROM {t} WHERE id < 4 ORDER BY id") == ((1, "A1919", 7), (2, None, None))
