"""Where rows lie decides what moves: tables that are distributed alike are joined in place, and groups can say so."""
import re
import statistics

import pymysql
import pytest

from engine_fixture import Engine
from manual_examples import example

ROWS = 300000


@pytest.fixture(scope="module")
def engine():
    with Engine(be=3) as e:
        e.sql("create database d")
        for name, columns, buckets, more in (
                ("orders", "ok bigint, ck int", 6, ""), ("one", "x int", 1, ""), ("lines", "ok bigint, qty int", 6, ""),
                ("a", "k bigint, v int", 4, ", 'colocate_with' = 'g'"), ("b", "k bigint, w int", 4, ", 'colocate_with' = 'g'")):
            e.sql(f"create table {name} ({columns}) distributed by hash({columns.split()[0]}) buckets {buckets} "
                  f"properties ('replication_num' = '1'{more})", database="d")
        # More than a node fetches from its peers.
        e.sql(f"insert into orders select x, x % 100 from table(generate_series(0, {ROWS - 1})) g(x)", database="d")
        e.sql("insert into lines select ok, ck from orders union all select ok, ck + 1 from orders", database="d")
        yield e


def explain(engine, sql):
    return engine.rows(f"explain {sql}".replace(" from ", " from d.", 1).replace(" join ", " join d."))


def test_tables_that_lie_alike_are_joined_in_place(engine):
    sql = "select count(*), sum(qty) from orders join lines on orders.ok = lines.ok"
    stages = explain(engine, sql)
    assert [s["Name"] for s in stages] == ["aggregate", "final"], stages
    assert stages[0]["Tasks"] == "3"
    count, total = engine.sql(sql, database="d")[0]
    assert (count, int(total)) == (2 * ROWS, 100 * ROWS)


def test_repeated_totals_are_aggregated_on_each_node(engine):
    sql = "select count(*), count(distinct ck) from orders group by grouping sets ((), ())"
    assert explain(engine, sql)[0]["Name"] == "aggregate"
    assert engine.sql(sql, database="d") == ((ROWS, 100),) * 2


def test_explain_names_the_tables(engine):
    inputs = explain(engine, "select count(*) from orders join lines using (ok)")[0]["Inputs"]
    assert "tablets of orders" in inputs and "tablets of lines" in inputs


def test_the_manuals_colocated_join(engine):
    (query,), phrases = example("query-tuning", "JOIN lines")
    join, _final = engine.rows(query.replace("FROM ", "FROM d.").replace("JOIN ", "JOIN d."))
    assert join["Tasks"] == "3" and all(phrase in join["Inputs"] for phrase in phrases), join


def test_variances_are_merged_from_partial_results(engine):
    def calls(x):
        return f"var_pop({x}), var_samp({x}), stddev({x}), stddev_samp({x})"

    sql = f"select {calls('ck + 1e9')} from orders where ok < 1000"
    assert [s["Name"] for s in explain(engine, sql)] == ["aggregate", "final"]
    want = [f(list(range(100)) * 10) for f in (statistics.pvariance, statistics.variance, statistics.pstdev, statistics.stdev)]
    assert engine.sql(sql, database="d")[0] == pytest.approx(want, rel=1e-7)
    equal_one_none = calls("if(ck = 0 or ok = 1, 1e-1, null)")
    assert engine.sql(f"select {equal_one_none} from d.orders where ck < 3 group by ck order by ck") == (
        (0, 0, 0, 0), (0, None, 0, None), (None,) * 4)
    assert engine.sql(f"select {calls('ck')} from d.orders where ck % 2 = 5") == ((None,) * 4,)
    assert engine.sql("select var_pop(ck) from d.orders where ck < 2 group by rollup(ck) order by 1") == (
        (0,), (0,), (pytest.approx(0.25),))


def test_rows_are_numbered_over_all_nodes(engine):
    numbered = "select row_number() over () as n from lines"
    assert engine.sql(f"select count(distinct n), min(n), max(n) from ({numbered}) t", database="d") == ((2 * ROWS, 1, 2 * ROWS),)


def test_by_another_column_rows_move(engine):
    stages = explain(engine, "select count(*) from orders join lines on orders.ck = lines.ok")
    assert len(stages) > 2, stages


def test_one_null_on_the_right_of_not_in_counts_on_every_node(engine):
    """The right side is the larger: hashing both would be cheapest, and bring its NULL to one node alone."""
    sql = f"select count(*) from orders where ok not in (select nullif(ok + {ROWS}, {{}}) from lines)"
    assert engine.sql(sql.format(-1), database="d") == ((ROWS,),)
    assert engine.sql(sql.format(ROWS + 7), database="d") == ((0,),)


def test_a_group_holds_its_tables_together(engine):
    where = [[r["Backends"] if "Backends" in r else r["BackendId"] for r in engine.rows(f"show tablet from d.{t}")] for t in "ab"]
    assert where[0] == where[1]
    with pytest.raises(pymysql.MySQLError, match="Colocate tables must have same bucket num"):
        engine.sql("create table c (k bigint) distributed by hash(k) buckets 5 properties ('colocate_with' = 'g', 'replication_num' = '1')",
                   database="d")


KEYED = {"i": ("i", "i = {i}", "1/8"), "s": ("s", "s = '{s}'", "1/8"), "d": ("d", "d = '{d}'", "1/8"),
         "i_s": ("i, s", "s = '{s}' and {i} = i", "1/8"), "s_in": ("s", "s in ('{s}', 'none')", "2/8"), "n": ("n", "n = {i}.5", None)}


def read(engine, where):
    """Which part of the tablets a condition reads; None: all."""
    plan = " ".join(str(cell) for row in engine.sql(f"explain select v from d.keyed where {where}") for cell in row)
    return plan.split("tabletRatio=")[1].split(")")[0] if "tabletRatio" in plan else None


@pytest.fixture(params=KEYED)
def keyed(engine, request):
    columns, where, ratio = KEYED[request.param]
    engine.sql(f"create table keyed (i int, s varchar(30), d date, n decimal(9, 2), v int) distributed by hash({columns}) buckets 8 "
               f"properties ('replication_num' = '1')", database="d")
    rows = [{"i": 7 * k + 1, "s": f"{k} of them" * (k % 3), "d": f"2024-{k % 12 + 1:02}-{k % 28 + 1:02}", "v": k} for k in range(36)]
    engine.sql("insert into keyed values " + ", ".join("({i}, '{s}', '{d}', {i}.5, {v})".format(**row) for row in rows), database="d")
    yield where, ratio, rows
    engine.sql("drop table keyed", database="d")


def test_a_key_is_looked_for_where_it_lies(engine, keyed):
    """Each with another value, so that plans which are kept go to other tablets as well."""
    where, ratio, rows = keyed
    for row in rows:
        condition = where.format(**row)
        want = {r["v"] for r in rows if where.format(**r) == condition}
        assert {v for v, in engine.sql(f"select v from keyed where {condition}", database="d")} == want, condition
    assert read(engine, where.format(**rows[1])) == ratio


@pytest.mark.parametrize("keyed", ["i", "d", "s"], indirect=True)
def test_a_key_may_be_spelled_otherwise(engine, keyed):
    _, _, rows = keyed
    for condition, v in (("i = 008", 1), ("i = '8'", 1), ("i = 8.0", 1), ("i = cast('8' as bigint)", 1), ("i = 5 + 3", 1),
                         ("d = '20240202'", 1), ("d = '2024-2-2'", 1), ("d = '2024-02-02 00:00:00'", 1), ("d = date '2024-02-02'", 1),
                         ("s = concat('1 of', ' them')", 1), ("i = cast(8 as boolean)", 0), ("s is null", None)):
        for _ in range(2):
            got = engine.sql(f"select v from keyed where {condition} and v < 12", database="d")
            assert got == (((v,),) if v is not None else ()), condition


def test_a_joined_table_is_read_where_its_key_lies(engine):
    sql = "select count(*), sum(qty) from orders join lines on orders.ok = lines.ok where orders.ok = {}"
    for key in (7, 12345, ROWS - 1, ROWS, 40):
        count, total = engine.sql(sql.format(key), database="d")[0]
        assert (count, total and int(total)) == ((2, 2 * (key % 100) + 1) if key < ROWS else (0, None))
    assert [s["Inputs"].count("tabletRatio=1/6") for s in explain(engine, sql.format(7))] == [2]
    # Rows without a match are there, whichever key is asked for.
    outer = "select count(*), count(lines.ok) from orders left join lines on orders.ok = lines.ok and lines.ok = {} where orders.ok < 10"
    assert engine.sql(outer.format(7), database="d") == ((11, 2),)


def test_rows_change_where_their_key_lies(engine):
    engine.sql("create table stock (k bigint, v int) primary key (k) distributed by hash(k) buckets 8 properties ('replication_num' = '1')",
               database="d")
    engine.sql("insert into stock select ok, ck from orders where ok < 500", database="d")
    for k in (3, 4, 5, 499):
        engine.sql(f"update stock set v = 1000 + v where k = {k}", database="d")
    engine.sql("delete from stock where k in (5, 6)", database="d")
    assert engine.sql("select k, v from stock where v > 999 order by k", database="d") == ((3, 1003), (4, 1004), (499, 1099))
    for k, want in ((3, 1003), (5, None), (6, None), (7, 7)):
        assert engine.sql(f"select v from stock where k = {k}", database="d") == (((want,),) if want is not None else ()), k


def test_exists_with_a_star_reads_only_the_columns_of_its_conditions(engine):
    engine.sql("CREATE TABLE d.memos (k INT, memo STRING) DISTRIBUTED BY HASH(k) BUCKETS 1")
    engine.sql("INSERT INTO d.memos VALUES (1, 'a'), (2, 'b')")
    sql = "SELECT a.k FROM d.memos a WHERE EXISTS (SELECT * FROM d.memos b WHERE b.k > a.k)"
    assert engine.sql(sql) == ((1,),)
    assert "memo]" not in str(engine.sql(f"EXPLAIN {sql}"))


def test_partial_aggregates_are_merged_before_they_are_read(engine):
    groups = 20000
    with engine.connect(database="d", autocommit=True) as connection, connection.cursor() as cursor:
        cursor.execute("create table sales (ok bigint, ck int) distributed by hash(ok) buckets 6 properties ('replication_num' = '1')")
        cursor.execute(f"insert into sales select ok, ok % {groups} from orders")
        cursor.execute("analyze table sales")
        cursor.execute("set enable_profile = true, enable_query_cache = false")
        cursor.execute("select ck, count(*), sum(ok), min(ok), max(nullif(ck, 7)) from sales group by 1 order by 1")
        assert list(cursor) == [(k, ROWS // groups, sum(range(k, ROWS, groups)), k, None if k == 7 else k) for k in range(groups)]
        cursor.execute("select get_query_profile(last_query_id())")
        assert re.findall(r"EXCHANGE stage 0 .*\(rows=(\d+)", cursor.fetchone()[0]) == [str(groups)]
