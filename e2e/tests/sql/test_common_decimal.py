"""Decimals stay exact where their common type would need more than 38 digits."""
from decimal import Decimal, localcontext

import pymysql
import pytest
from faults_fixture import Faulty

AMOUNT, RATE = Decimal("900719925474099.37"), Decimal("0.1001")  # DOUBLE loses the amount's cents
MERGES = ["if(k > 0, {}, {})", "CASE WHEN k > 0 THEN {} ELSE {} END", "coalesce({}, {})", "ifnull({}, {})", "[{}, {}][1]",
          "array_append([{}], {})[1]", "if(k > 0, [{}], [{}])[1]", "map{{1: {}, 2: {}}}[1]", "coalesce(row({}), row({})).col1"]


@pytest.fixture(scope="module")
def e():
    with Faulty(be=2) as engine:
        engine.sql("CREATE DATABASE d")
        engine.sql("CREATE TABLE d.t (k INT, amount DECIMAL(38, 2), rate DECIMAL(18, 4)) DISTRIBUTED BY HASH(k) BUCKETS 4")
        engine.sql(f"INSERT INTO d.t VALUES (1, {AMOUNT}, {RATE}), (2, 0.1, 0.2), (3, 0.2, NULL)")
        engine.sql(f"CREATE TABLE d.huge AS SELECT 1 k, CAST('{'9' * 36}' AS DECIMAL(38, 2)) amount")
        yield engine


@pytest.mark.parametrize("merge", MERGES)
def test_expressions(e, merge):
    calls = [merge.format("sum(amount)", "0.000"), merge.format("sum(rate)", "sum(amount)")]
    assert e.sql(f"SELECT {', '.join(calls)} FROM d.t WHERE k = 1 GROUP BY k") == ((AMOUNT, RATE),)
    if merge.startswith("map"):  # maps hold at most 38 digits
        with pytest.raises(pymysql.MySQLError, match="overflows"):
            e.sql(f"SELECT {calls[0]} FROM d.huge GROUP BY k")
    else:
        assert e.sql(f"SELECT {calls[0]} FROM d.huge GROUP BY k") == ((10**36 - 1,),)


def test_union(e):
    e.sql("CREATE TABLE d.merged AS SELECT k, sum(amount) v FROM d.t GROUP BY k UNION ALL SELECT k, sum(rate) FROM d.t GROUP BY k")
    assert e.sql("SELECT v FROM d.merged WHERE k = 1 ORDER BY v") == ((RATE,), (AMOUNT,))
    assert e.sql("SELECT amount FROM d.huge UNION ALL SELECT 0.001 ORDER BY 1") == ((Decimal("0.001"),), (10**36 - 1,))


@pytest.mark.parametrize("seed", [0, 1, 2])
def test_comparisons(e, seed):
    for rest, keys in [("WHERE amount IN (SELECT rate FROM d.t)", [3]), ("WHERE rate IN (SELECT amount FROM d.t)", [2]),
                       ("WHERE round(amount, 1) IN (SELECT amount + 0.01 FROM d.t)", []),
                       (f"WHERE array_contains([amount], {RATE}) OR array_contains([{RATE}], amount) OR [amount] = [{RATE}]", []),
                       ("GROUP BY k HAVING sum(round(amount * 1.0000, 2)) < sum(amount * 1.0000) + 0.01", [1, 2, 3]),
                       (f"GROUP BY k HAVING sum(amount) IN ({AMOUNT}1, 0.200, 7)", [3])]:
        assert [k for k, in e.sql(f"SELECT /*+ SET_VAR(roost_plan_seed = {seed}) */ k FROM d.t {rest} ORDER BY k")] == keys, rest
    assert e.sql("SELECT k FROM d.huge WHERE amount > 0.001") == ((1,),)


def test_a_wide_column_compares_exactly(e):
    for condition, keys in [("amount = 900719925474099.380", []), (f"amount = {AMOUNT}0", [1]), (f"{AMOUNT}1 > amount", [1, 2, 3]),
                            (f"amount IN ({AMOUNT}1, 0.200, 7)", [3]), (f"amount IN ({AMOUNT}1, 0.101, 0.200)", [3]),
                            (f"amount BETWEEN 0.101 AND {AMOUNT}1", [1, 3]), (f"amount < {AMOUNT} + rate * 0.01", [1, 2])]:
        assert [k for k, in e.sql(f"SELECT k FROM d.t WHERE {condition} ORDER BY k")] == keys, condition
    e.sql("CREATE TABLE d.signs AS SELECT k, amount FROM d.huge UNION ALL SELECT 2, -amount FROM d.huge UNION ALL SELECT 3, NULL")
    assert e.sql("SELECT amount > 0.001, amount <=> 0.001 FROM d.signs ORDER BY k") == ((1, 0), (0, 0), (None, 0))


@pytest.mark.parametrize("merge", [*MERGES[:5], "greatest({}, {})"])
def test_arithmetic_stays_exact(e, merge):
    totals = f"SELECT {merge.format('sum(amount)', 'avg(rate)')} v, avg(rate) r FROM d.t WHERE k = 1 GROUP BY k"
    with localcontext(prec=100):
        assert e.sql(f"SELECT v * 1.19, (v + 0) * r * r, v + r * r * r, v / 4 FROM ({totals}) s") == (
            (AMOUNT * Decimal("1.19"), AMOUNT * RATE * RATE, AMOUNT + RATE**3, AMOUNT / 4),)


def test_a_case_of_rounded_amounts_is_summed_in_38_digits(e):
    total = "sum(CASE WHEN k = 1 THEN round(rate * 3, 0) WHEN k = 2 THEN round(rate * 3, 2) WHEN k = 3 THEN 0.001 END)"
    assert e.sql(f"SELECT {total}, typeof({total}) FROM d.t") == ((Decimal("0.601"), "decimal128(38, 3)"),)
    assert "roost_decimal_sum" not in str(e.sql(f"EXPLAIN SELECT /*+ SET_VAR(roost_plan_seed = 1) */ {total} FROM d.t"))
    assert "roost_decimal_sum" in str(e.sql("EXPLAIN SELECT sum(CAST(amount AS DECIMAL(40, 4))) FROM d.t"))


def test_columns_of_38_digits_merge_in_38_digits(e):
    assert e.scalar("SELECT typeof(sum(coalesce(amount, rate))) FROM d.t") == "decimal128(38, 4)"
    assert e.scalar("SELECT typeof(amount) FROM (SELECT amount FROM d.t UNION SELECT rate FROM d.t) u LIMIT 1") == "decimal128(38, 4)"
    e.sql("CREATE TABLE d.totals (k INT, amount DECIMAL(38, 2))")
    query = "SELECT sum(coalesce(coalesce(amount, 0.0001), 0)) v, k FROM d.totals GROUP BY k"
    e.sql(f"CREATE MATERIALIZED VIEW d.of_totals DISTRIBUTED BY RANDOM REFRESH MANUAL AS {query}")
    for n in 1, 2:
        e.sql(f"INSERT INTO d.totals VALUES (1, {6 * 10**33})")
        assert e.scalar(query) == n * 6 * 10**33
        e.sql("REFRESH MATERIALIZED VIEW d.of_totals WITH SYNC MODE")
        assert e.scalar("SELECT v FROM d.of_totals") == e.scalar(query) == n * 6 * 10**33


@pytest.mark.parametrize("function", ["abs", "floor"])
def test_a_materialized_view_holds_and_returns_large_values(e, function):
    table, view = f"d.{function}_rows", f"{function}_view"
    e.sql(f"CREATE TABLE {table} (k INT, amount DECIMAL(38, 2), rate DECIMAL(38, 18))")
    e.sql(f"INSERT INTO {table} VALUES (1, 7, 1), (2, {10**25}, 1), (2, 1, 1)")
    query = f"SELECT k, max({function}(coalesce(amount, rate))) v FROM {table} GROUP BY k"
    e.sql(f"CREATE MATERIALIZED VIEW d.{view} DISTRIBUTED BY RANDOM REFRESH MANUAL "
          f"PROPERTIES ('query_rewrite_consistency' = 'loose') AS {query}")
    assert f"MaterializedView: {view}" in str(e.sql(f"EXPLAIN {query}"))
    assert sorted(e.sql(query)) == sorted(e.sql(f"SELECT * FROM d.{view}")) == [(1, 7), (2, 10**25)]


@pytest.mark.parametrize("function", ["lag", "lead"])
def test_the_default_for_a_float_keeps_its_cents(e, function):
    call = f"{function}(CAST(rate AS FLOAT), 1, %s) OVER (ORDER BY k)"
    assert e.sql(f"SELECT {call % 'k + 123456788.12'}, {call % 'CAST(1234567.89 AS DECIMAL(50, 2))'}, typeof({call % '0.1'}) "
                 "FROM d.t WHERE k = 1") == ((123456789.12, 1234567.89, "float"),)


@pytest.mark.parametrize("function", ["lag", "lead"])
def test_a_default_is_not_rounded_to_the_first_argument(e, function):
    cases = [("k", "CAST(k / 4 AS FLOAT)", 0.25), ("CAST(k AS TINYINT)", "CAST(0.5 AS FLOAT)", 0.5), ("k", "k / 4", 0.25), ("k", "0e0", 0),
             ("CAST(k AS FLOAT)", "k + 123456788", 123456789.0), ("CAST(k AS FLOAT)", "k / 3", 1 / 3), ("k", "k + 1", 2)]
    calls = ", ".join(f"{function}({value}, 1, {default}) OVER (ORDER BY k)" for value, default, _ in cases)
    assert repr(e.sql(f"SELECT {calls} FROM d.t WHERE k = 1")[0]) == repr(tuple(result for *_, result in cases))


def test_writes_merge_values_of_38_digits(e):
    merged = "coalesce(amount, 0.001)"
    with e.connect(database="d", autocommit=True) as link, link.cursor() as cursor:
        for sql in ("CREATE TABLE written (k INT, amount DECIMAL(38, 2)) PRIMARY KEY (k)",
                    f"INSERT OVERWRITE written SELECT k, {merged} FROM huge", "BEGIN",
                    f"UPDATE written SET amount = {merged} - 1 WHERE {merged} > 0", "COMMIT",
                    f"MERGE INTO written w USING (SELECT k, {merged} v FROM huge) s ON w.k = s.k AND w.amount < v "
                    "WHEN MATCHED THEN UPDATE SET amount = v - 2", f"DELETE FROM written WHERE {merged} < 0",
                    f"CREATE TABLE copied AS SELECT k, {merged} v FROM written",
                    f"DELETE FROM huge WHERE {merged} < 0", f"UPDATE huge SET k = 2 WHERE {merged} < 0"):
            cursor.execute(sql)
    assert e.scalar("SELECT v FROM d.copied") == 10**36 - 3


def test_extraordinary_values_get_more_digits(e):
    e.sql(f"CREATE TABLE d.large AS SELECT n k, CAST({9 * 10**15} AS DECIMAL(18, 2)) a, CAST(0.5 AS DECIMAL(22, 22)) r "
          "FROM TABLE(generate_series(1, 4)) s(n)")
    for formula, value in [("coalesce(sum(a), max(r))", 36 * 10**15), ("sum(coalesce(round(a, 0), r))", 36 * 10**15),
                           ("max(coalesce(round(a, 0), r) * 10)", 9 * 10**16), ("max(coalesce(round(a, 0), r) / 0.1)", 9 * 10**16),
                           ("max(round(a * 1.0000, 0) / 0.000000000001)", 9 * 10**27),
                           ("max(floor(CAST(a AS BIGINT)) * 10000 + 1)", 9 * 10**19 + 1),
                           ("coalesce(sum(a), max(r)) + sum(k) * 2", 36 * 10**15 + 20),
                           ("max(array_sum([round(a, 0), a]) + 1)", 18 * 10**15 + 1),
                           ("max(array_cum_sum([round(a, 0), a, r])[2])", 18 * 10**15),
                           ("max(1 - ceil(k) * 4000000000000000000)", 1 - 4 * 10**18)]:
        assert e.sql(f"SELECT {formula} FROM d.large") == ((value,),), formula
    files = "FILES('path' = 's3://roost/large/%s', 'format' = 'parquet')"
    e.sql(f"INSERT INTO {files % ''} SELECT sum(coalesce(round(a / 3, 0), r)) v FROM d.large")
    assert e.sql(f"SELECT v FROM {files % '*'}") == ((12 * 10**15,),)


def test_create_table_as_widens_after_an_overflow(e):
    e.sql("CREATE TABLE d.widened AS SELECT 1 k, coalesce(sum(CAST(n * 3e15 AS DECIMAL(18, 2))), CAST(0.5 AS DECIMAL(22, 22))) v "
          "FROM TABLE(generate_series(1, 3)) s(n)")
    assert e.sql("SELECT v FROM d.widened") == ((18 * 10**15,),)


def test_a_materialized_view_has_room_for_large_totals(e):
    e.sql("CREATE TABLE d.growing (k INT, a DECIMAL(18, 2), r DECIMAL(22, 22))")
    e.sql("CREATE MATERIALIZED VIEW d.grown REFRESH MANUAL AS SELECT k, sum(coalesce(round(a, 0), r)) s, "
          "coalesce(sum(a), max(r)) v FROM d.growing GROUP BY k")
    for n in 1, 2:
        e.sql("INSERT INTO d.growing VALUES (1, 9e15, 0.5)")
        e.sql("REFRESH MATERIALIZED VIEW d.grown WITH SYNC MODE")
        assert e.sql("SELECT s, v FROM d.grown") == ((n * 9 * 10**15,) * 2,)


@pytest.mark.long("limits")
def test_the_last_row_of_a_large_result_overflows(e):
    e.sql("CREATE TABLE d.late DISTRIBUTED BY HASH(k) BUCKETS 1 AS SELECT k, CAST(if(k = 400000, 6e14, 0) AS DECIMAL(18, 2)) a, "
          "CAST(1 AS DECIMAL(18, 8)) r FROM TABLE(generate_series(1, 400000)) g(k)")
    rows = e.sql("SELECT round(a * r, 2) / 3 * r * 1.000000, repeat('x', 60) FROM d.late")
    assert (len(rows), max(rows)[0]) == (400000, 2 * 10**14)
    rows = e.sql("SELECT coalesce(round(a * 10000000, 0), CAST(r AS DECIMAL(20, 18))), repeat('x', 60) FROM d.late")
    assert (len(rows), max(rows)[0]) == (400000, 6 * 10**21)


TAXED = "a * (round(p, 2) / 100) * (1 + p / 100)"


def test_a_product_of_two_percentages_has_room_for_large_amounts(e):
    e.sql("CREATE TABLE d.taxed AS SELECT 1 k, CAST(200 AS DECIMAL(18, 4)) a, CAST(10 AS DECIMAL(9, 6)) p")
    assert e.sql(f"SELECT {TAXED}, typeof({TAXED}) FROM d.taxed") == ((22, "decimal256(76, 28)"),)
    assert e.sql(f"SELECT {TAXED} <> '30000000000', {TAXED} = '22', {TAXED} NOT IN ('1', '30000000000') FROM d.taxed") == ((1, 1, 1),)
    e.sql(f"CREATE TABLE d.taxes AS SELECT k, {TAXED} v FROM d.taxed")
    e.sql("INSERT INTO d.taxed VALUES (2, 2e13, 10)")
    e.sql(f"INSERT INTO d.taxes SELECT k, {TAXED} FROM d.taxed WHERE k = 2")
    assert e.scalar("SELECT sum(v) FROM d.taxes") == e.scalar(f"SELECT sum({TAXED}) FROM d.taxed") == 22 * 10**11 + 22


@pytest.mark.parametrize(("name", "formula"), [("summed", f"sum({TAXED})"), ("mean", f"avg({TAXED})"), ("item", f"sum([{TAXED}][1])")])
def test_a_total_of_two_percentages_keeps_its_places(e, name, formula):
    e.sql(f"CREATE TABLE d.{name} AS SELECT 1 k, CAST(1 AS DECIMAL(18, 4)) a, CAST(10 AS DECIMAL(9, 6)) p")
    query = f"SELECT {formula.replace('/ 100', '/ 300')} v FROM d.{name}"
    e.sql(f"CREATE VIEW d.{name}_view AS {query}")
    assert e.scalar(query) == e.scalar(f"SELECT v FROM d.{name}_view") == Decimal("0.033333333333") * Decimal("1.033333333333")


def test_a_stored_array_of_two_percentages_has_room_for_later_values(e):
    e.sql("CREATE TABLE d.fees AS SELECT 1 k, CAST(200 AS DECIMAL(18, 4)) a, CAST(10 AS DECIMAL(9, 6)) p")
    query = f"SELECT k, array_agg({TAXED}) v FROM d.fees GROUP BY k"
    e.sql(f"CREATE TABLE d.fees_copy AS {query}")
    e.sql(f"CREATE MATERIALIZED VIEW d.fees_view REFRESH DEFERRED MANUAL AS {query}")
    e.sql("INSERT INTO d.fees VALUES (2, 2e13, 10)")
    e.sql(f"INSERT INTO d.fees_copy {query}")
    e.sql("REFRESH MATERIALIZED VIEW d.fees_view WITH SYNC MODE")
    for table in "fees_copy", "fees_view":
        assert e.scalar(f"SELECT v[1] FROM d.{table} WHERE k = 2") == 22 * 10**11


@pytest.mark.parametrize(("name", "formula"), [("whole", f"max(round({TAXED}))"), ("converted", f"sum({TAXED}) * 1.0000000000")])
def test_a_view_of_two_percentages_has_room_for_later_values(e, name, formula):
    e.sql(f"CREATE TABLE d.{name} AS SELECT 1 k, CAST(2e13 AS DECIMAL(18, 4)) a, CAST(10 AS DECIMAL(9, 6)) p")
    e.sql(f"CREATE MATERIALIZED VIEW d.{name}_view REFRESH DEFERRED MANUAL AS SELECT k, {formula} v FROM d.{name} GROUP BY k")
    e.sql(f"REFRESH MATERIALIZED VIEW d.{name}_view WITH SYNC MODE")
    assert e.scalar(f"SELECT v FROM d.{name}_view") == 22 * 10**11


def test_a_recursion_adds_two_percentages_to_a_large_balance(e):
    assert e.scalar("WITH RECURSIVE fee AS (SELECT CAST(200 AS DECIMAL(18, 4)) a, CAST(10 AS DECIMAL(9, 6)) p), "
                    "r AS (SELECT 1 n, CAST(2e13 AS DECIMAL(18, 4)) v "
                    f"UNION ALL SELECT n + 1, v + {TAXED} FROM r, fee WHERE n < 3) SELECT max(v) FROM r") == 2 * 10**13 + 44


def test_quotients_keep_their_digits(e):
    assert e.sql("SELECT k / 1e9, k / -4e9, k / nullif(1e12, 0), round(round(3.25 * 1.0000, 2) / 36500 * 50000000, 2) "
                 "FROM d.t WHERE k = 1") == (tuple(map(Decimal, ["1e-9", "-25e-11", "1e-12", "4452.05"])),)


@pytest.mark.parametrize(("name", "query", "row", "warnings"), [
    ("ordinary", "coalesce(amount, 0.001) v FROM d.t", (AMOUNT,), 0),
    ("huge", "coalesce(amount, 0.001) v FROM d.huge", (10**36 - 1,), 1),
    ("declared", "CAST(amount AS DECIMAL(50, 20)) v FROM d.t", (AMOUNT,), 0),
    ("recursive", "v FROM (WITH RECURSIVE r (k, v) AS (SELECT 0, CAST(1 AS DECIMAL(3, 1)) UNION ALL "
     "SELECT k + 1, v + 500 FROM r WHERE k < 1) SELECT * FROM r) x", (501,), 0),
    ("places", "k, CAST(-amount AS DECIMAL(76, 40)) v, CAST(NULL AS DECIMAL(50, 2)) w FROM d.t", (1, -AMOUNT, None), 1),
    ("beyond", "CAST(amount AS DECIMAL(50, 2)) v, CAST(amount AS DECIMAL(50, 2)) + 0.001 w FROM d.huge",
     (10**36 - 1, f"{'9' * 36}.001"), 1)])
def test_an_export_loses_no_digits(e, name, query, row, warnings):
    files = f"FILES('path' = 's3://roost/{name}/%s', 'format' = 'parquet')"
    with e.connect(autocommit=True) as link, link.cursor() as cursor:
        cursor.execute(f"INSERT INTO {files % ''} SELECT {query} WHERE k = 1")
        assert cursor.execute("SHOW WARNINGS") == warnings
    assert e.sql(f"SELECT * FROM {files % '*'}") == (row,)


def test_a_full_width_value_compares_outside_its_table(e):
    e.sql("CREATE VIEW d.of_huge AS SELECT * FROM d.huge")
    for source in "d.of_huge", "(SELECT * FROM d.huge LIMIT 5) s":
        assert e.sql(f"SELECT k FROM {source} WHERE amount > 0.005 AND amount NOT BETWEEN 0 AND 0.195") == ((1,),)
    e.sql("CREATE TABLE d.target (k INT, amount DECIMAL(38, 2)) PRIMARY KEY (k)")
    e.sql("INSERT INTO d.target SELECT * FROM d.huge UNION ALL SELECT 2, 0.2")
    e.sql("MERGE INTO d.target USING d.t ON target.amount = t.rate WHEN MATCHED THEN DELETE")
    assert e.sql("SELECT k FROM d.target") == ((1,),)


@pytest.mark.parametrize(("name", "formula", "value"), [
    ("product", "a * r * (round(p, 2) / 100)", 18 * 10**12), ("added", "round(a * r * (round(p, 2) / 100) + a, 2)", 18002 * 10**9),
    ("divided", "a * r * (round(p, 2) / 100) / 4", 45 * 10**11)])
def test_the_places_of_a_quotient_cost_a_row_expression_no_range(e, name, formula, value):
    e.sql(f"CREATE TABLE d.{name} (k INT, a DECIMAL(19, 4), r DECIMAL(20, 10), p DECIMAL(9, 6), loaded DECIMAL(22, 2), "
          f"computed DECIMAL(22, 2) AS {formula})")
    e.sql(f"INSERT INTO d.{name} (k, a, r, p, loaded) VALUES (1, 2e9, 90000, 10, {value})")
    answer = e.stream_load("d", name, b"2\t2000000000\t90000\t10\n", columns=f"k, a, r, p, loaded = {formula}")
    assert answer["Status"] == "Success", answer
    assert e.sql(f"SELECT loaded, computed FROM d.{name}") == ((value, value),) * 2


@pytest.mark.parametrize("call", ["json_object('v', {})", "json_array({})", "to_json({})", "json_set(json_object(), '$.v', {})"])
def test_json_keeps_the_places_of_a_widened_row_expression(e, call):
    table, formula = "d.of_" + call.split("(")[0], call.format("a * r * (1 + round(p, 2) / 100)")
    e.sql(f"CREATE TABLE {table} (k INT, a DECIMAL(19, 4), r DECIMAL(20, 10), p DECIMAL(9, 6), j JSON AS {formula})")
    e.sql(f"INSERT INTO {table} VALUES (1, -1.2347, 1.2345678901, 7.77), (2, 2, 3, 0), (3, NULL, 1, 1), (4, 0, 1, 1), (5, 2e9, 90000, 10)")
    assert e.sql(f"SELECT j FROM {table} WHERE k < 5 ORDER BY k") == e.sql(f"SELECT {formula} FROM {table} WHERE k < 5 ORDER BY k")
    assert "198000000000000" in e.scalar(f"SELECT j FROM {table} WHERE k = 5")
