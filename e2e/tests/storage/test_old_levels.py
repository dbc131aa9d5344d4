"""Definitions and files that only feature levels below 20 wrote (testdata/levels) work beside today's."""

import functools
import itertools
import json
import pathlib

import pymysql
import pytest

import level_samples as samples
from formats_fixture import Kept, in_own_network
from sorted_tables import series, skipped

FOLDER = pathlib.Path(__file__).parents[1] / "testdata/levels"
TOP, GROUP = 2 ** 64 - 1, 16384


def on_sample(level):
    """The test gets an engine that has opened the sample, and a function that runs SQL in its database."""
    def decorate(test):
        def open_and_run():
            with Kept(FOLDER / f"{level}.tar.xz") as e:
                test(e, functools.partial(e.sql, database="d"))

        return lambda: in_own_network(open_and_run)
    return decorate


@on_sample(14)
def test_old_and_new_sketches_count_a_value_once(e, sql):
    sql(f"CREATE TABLE new {samples.SKETCHES}")
    sql("INSERT INTO new SELECT * FROM old")
    for table in ("old", "new"):
        reply = e.stream_load("d", table, f"1\t50\n1\t{TOP}\n1\t\\N\n".encode(), password=e.password,
                              columns="k, x, b = to_bitmap(x), h = hll_hash(x)")
        assert reply["NumberLoadedRows"] == 3, reply
    both = "(SELECT * FROM old UNION ALL SELECT * FROM new) t"
    assert sql(f"SELECT bitmap_union_count(b), hll_union_agg(h), min(bitmap_max(b)) FROM {both}") == ((51, 51, TOP),)
    assert json.loads(sql("SELECT hll_hash('a')")[0][0]) == [535041]  # as release a60edcb6 stored it


@on_sample(14)
def test_a_partial_update_keeps_old_and_new_sketches(e, sql):
    sql(f"CREATE TABLE new_partial {samples.PARTIAL}")
    for table in "old_partial", "new_partial":
        sql(f"INSERT INTO {table} VALUES (1, 0, to_bitmap(1), DEFAULT, hll_hash(1))")
        query = f"SELECT v, b, d, hll_serialize(h) FROM {table} ORDER BY k"
        sketch = sql(query)[0][3]
        lenient = {"columns": "k, v", "partial_update": "true", "strict_mode": "false"}  # the new key lacks a NOT NULL bitmap
        assert e.stream_load("d", table, b"1\t1\n2\t2\n", password=e.password, **lenient)["Message"] == "OK"
        sql(f"INSERT INTO {table} (k, v) VALUES (1, 5)")
        assert sql(query) == ((5, "[1]", "[7]", sketch), (2, "[]", "[7]", None))


@on_sample(14)
def test_old_and_new_views_answer_distinct_counts(_, sql):
    for statement in samples.visits("new"):
        sql(statement)
    # A bitmap cannot hold the last batch's negative value.
    batches = ("x % 50", 50, True), ("x % 70", 70, True), ("-1", 71, False)
    for age, (who, distinct, exact_uses_view) in itertools.product(("old", "new"), batches):
        sql(f"INSERT INTO {age}_visits SELECT 1, x % 3, {who} FROM {series(500)}")
        sql(f"REFRESH MATERIALIZED VIEW {age}_view WITH SYNC MODE")
        sql(f"ANALYZE TABLE {age}_visits")
        for call, uses_view in (("count(DISTINCT who)", exact_uses_view), ("ndv(who)", True)):
            query = f"SELECT {call} FROM {age}_visits GROUP BY site"
            assert sql(query) == ((distinct,),)
            assert (f"MaterializedView: {age}_view" in str(sql("EXPLAIN " + query))) == uses_view


@on_sample(14)
def test_generated_columns_of_level_12_keep_their_values(e, sql):
    times = [None, "2023-02-28", "2023-11-30 12:00:00", "2024-01-31", "2024-01-31 12:00:00", "2024-02-28", "2024-02-29 06:00:00"]
    texts = itertools.cycle([None, "", "42", "null", '{"b": 1.50, "a": [1]}', 'é"\\\n\x01/', "{a", "007", "1e999"])
    units = [None, "YEAR", "quarters", "week", "hour", "millisecond"]
    rows = [(*row, next(texts)) for row in itertools.product(units, times, times)]
    with e.connect(autocommit=True) as connection, connection.cursor() as cursor:
        cursor.executemany("INSERT INTO d.exact VALUES (%s, %s, %s, %s)", rows)
    with pytest.raises(pymysql.MySQLError, match="does not know the unit"):
        sql("INSERT INTO exact VALUES ('m', '2024-01-01', '2024-01-02', '')")
    stored = sql("SELECT months, units, doc, padded FROM exact ORDER BY unit, a, b")
    assert len(stored) == len(rows) and stored == sql(f"SELECT {', '.join(samples.GENERATED.values())} FROM exact ORDER BY unit, a, b")

    sql("INSERT INTO parsed VALUES (1, '{1=2}'), (2, '{1:2}'), (3, '[1]')", init_command="SET enable_insert_strict = false")
    assert sql("SELECT m[1], cardinality(j) FROM parsed ORDER BY k") == ((2, None), (None, None), (None, 1))
    assert sql("SELECT day FROM parsed WHERE k = 2") == (("2 week",),)
    assert sql("SELECT count(*) FROM parsed WHERE coalesce(cardinality(CAST(s AS MAP<INT, INT>)), 0) = 1") == ((2,),)
    sql("DELETE FROM parsed WHERE k <> 2")
    sql("ALTER TABLE parsed ADD COLUMN corrected MAP<INT, INT> AS s")
    assert sql("SELECT corrected[1] FROM parsed WHERE k = 2") == ((2,),)

    sql("INSERT INTO any_above VALUES (1, [2]), (2, [0]), (3, [NULL])")
    assert sql("SELECT g FROM any_above ORDER BY k") == ((1,), (0,), (None,))
    sql("INSERT INTO sums SELECT 1, array_generate(100)")
    assert sql("SELECT g[100] FROM sums") == ((5050,),)


@on_sample(14)
def test_json_of_level_13_is_redefined_and_survives_a_backup(_, sql):
    assert sql("SELECT g FROM rounded") == ((f"[{float(samples.AMOUNT)}]",),)
    sql(f"ALTER TABLE rounded MODIFY COLUMN {samples.JSON_COLUMN}")
    assert sql("SELECT g FROM rounded") == ((f"[{samples.AMOUNT}]",),)

    sql("INSERT INTO documents SELECT * FROM documents")  # a file with fields, beside the one without
    sql("CREATE REPOSITORY saved WITH BROKER ON LOCATION 's3://roost/saved'")
    sql("BACKUP SNAPSHOT d.kept TO saved ON (documents)")
    sql("RESTORE SNAPSHOT again.kept FROM saved")
    query = "SELECT sum(get_json_int(j, 'o.g')) * 2 = count(*), count(DISTINCT json_string(j)) FROM {}.documents"
    assert sql(query.format("again")) == sql(query.format("d")) == ((1, 200),)


@on_sample(14)
def test_stored_time_functions_keep_their_values(_, sql):
    day = samples.CORRECTED_TIMES[1]
    sql("INSERT INTO times VALUES (1, '2024-07-01', '2024-01-02'), (2, '2024-12-01', '2024-01-03')")
    count = f"SELECT count(*) FROM times WHERE {day} = '2024-01-02'"
    assert "1/2" in str(sql(f"EXPLAIN {count}"))
    sql("INSERT INTO times VALUES (3, '2023-10-29 02:30:00', '24-01-02')")
    assert sql(count) == ((2,),)
    sql("INSERT INTO ranges VALUES ('24-01-02'), ('2024-01-02'), ('2021-01-02')")
    count = f"SELECT count(*) FROM ranges WHERE {day} >= '2024-01-02'"
    assert sql(count) == ((2,),) and "2/3" in str(sql(f"EXPLAIN {count}"))
    assert sql(f"SELECT count(*) FROM ranges WHERE {day} < '2020-01-01'") == ((0,),)
    assert sql("SELECT c4, c5 FROM times WHERE k = 3") == (("2023-10-29 01:30:00", "0024-01-02"),)
    same = " AND ".join(f"c{i} = CAST({expression} AS STRING)" for i, expression in enumerate(samples.EXACT_TIMES))
    assert sql(f"SELECT count(*) FROM times WHERE {same}", init_command=samples.ZONE) == ((3,),)


@on_sample(14)
def test_files_without_an_order_are_sorted_once(e, sql):
    def compactions(table):
        return sum(f"table={table} " in line and "pieces=" in line for line in e.processes["fe"].tail(100000).splitlines())

    e.wait("the file is sorted", lambda: skipped(e, "d.primary_ordered") >= samples.SORTED_ROWS - 2 * GROUP)
    sql("ALTER TABLE primary_ordered RENAME COLUMN account TO code")
    assert not compactions("d.primary")
    sql("ALTER TABLE d.primary ORDER BY (id)")
    e.wait("a later compaction", lambda: compactions("d.primary"))
    assert compactions("d.primary_ordered") == 1


@on_sample(18)
def test_groups_that_a_password_left_at_level_16_give_no_rights(_, sql):
    assert "group:admins" in str(sql("SHOW GRANTS FOR max"))
    with pytest.raises(pymysql.MySQLError, match="Access denied"):
        sql("CREATE DATABASE denied", user="max", password="plum", database=None)


@on_sample(18)
def test_a_standard_sql_view_of_level_17_keeps_its_meaning(_, sql):
    sql("INSERT INTO variance (g, n) VALUES (1, 1), (1, 3)")
    sql("SET GLOBAL enable_query_cache = TRUE, GLOBAL roost_enable_result_cache = true")
    sql("REFRESH MATERIALIZED VIEW older WITH SYNC MODE", sql_mode="STANDARD_SQL")
    assert sql("SELECT * FROM older") == sql(samples.VARIANCE) == ((1, 1),)
    assert sql(samples.VARIANCE, sql_mode="STANDARD_SQL") == ((1, 2),)


@on_sample(18)
def test_the_policies_of_level_18_are_migrated(e, sql):
    sql("CREATE TABLE filled AS SELECT 1 k UNION ALL SELECT 2")
    with pytest.raises(pymysql.MySQLError, match="restricts you"):  # The policy restricts root too.
        sql("ALTER TABLE filled RENAME dropped")
    sql("DELETE FROM filled WHERE k = 2")
    sql("ALTER TABLE filled RENAME dropped")
    e.kill("fe")
    e.back("fe")
    e.wait_alive()
    assert sql("SELECT k FROM dropped", user="mia", password="") == ((1,),)
    assert sorted(sql("SELECT ref_object_name, ref_object_type FROM information_schema.policy_references")) == [
        ("dropped", "RECYCLE BIN"), ("dropped", "TABLE"), ("kept", "TABLE"), ("lost", "RECYCLE BIN")]
    sql("ALTER TABLE rights RENAME COLUMN k TO renamed")
    with pytest.raises(pymysql.MySQLError, match="Unknown column"):
        sql("SELECT k FROM kept", user="mia", password="")
