"""The scan aggregates the types of a lake, in Iceberg and native tables, and they get summaries."""
import collections
from decimal import Decimal

import pyarrow as pa
import pymysql
import pytest
from faults_fixture import rng, rounds
from lake_fixture import Lake, parquet, properties
from lake_tables import Hive, Iceberg
from scan_fixture import LOCAL, USED, Both
from star_types import TypedQuery, TypedStar

TABLES = ["folder.d.typed", "native"]
RATES = "JOIN rates r ON r.day = f.posted AND r.currency = f.currency"


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(be=1, cn=1) as lake:
        yield lake


@pytest.fixture(name="star", scope="module")
def typed_star():
    return TypedStar(rng("typed"))


@pytest.fixture(name="both", scope="module")
def loaded(lake, star):
    both = Both(lake, "typed")
    for name, select in star.small_tables().items():
        both.create(name, select, properties=LOCAL)
    table = Iceberg(lake, both.duck, star.chance, both.name, star.fact_rows(0))
    table.append(star.fact_rows(36000))
    table.append(star.fact_rows("36000, 45000"))
    table.delete_by_vector("k % 13 = 0")
    table.commit()
    both.run(f"CREATE TABLE native DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES ({LOCAL}) AS SELECT * FROM {table.name}",
             f"CREATE TABLE native AS FROM {table.name}")
    return both


def outcome(both, sql, summaries="off", least_rows=1):
    """The types and the rows as text, or the error's code."""
    both.cursor.execute(f"SET roost_scan_summaries = '{summaries}', roost_scan_aggregation_rows = {least_rows}")
    try:
        both.cursor.execute(sql)
    except pymysql.MySQLError as error:
        return error.args[0]
    return both.cursor.description, sorted(map(repr, both.cursor.fetchall()))


def check_against_rows(both, sql):
    """DuckDB has other rules for result types and overflows, so the reference is the plan that aggregates above the scan."""
    expected = outcome(both, sql, least_rows=10**12)
    assert outcome(both, sql) == expected, sql
    assert outcome(both, sql, "force") == expected, sql


@pytest.mark.long("variants", cases=r"\w+-native")
@pytest.mark.parametrize("table", TABLES)
@pytest.mark.parametrize("shape", ["doubles", "decimals", "maps"])
def test_generated_stars(both, star, shape, table):
    paths = collections.Counter()
    for _ in range(rounds(12, 300)):
        sql = TypedQuery(star, table, shape).sql
        for summaries in ("off", "force"):
            both.cursor.execute(f"SET roost_scan_summaries = '{summaries}'")
            assert not both.difference(sql)
        paths[both.path(sql)] += 1
    assert paths[USED] > paths.total() / 3, paths


@pytest.mark.parametrize("table", TABLES)
@pytest.mark.parametrize("measure", [
    "sum(weight * rate)", "avg(weight * rate)", "sum(-(rate * weight) / (r.n % 3))", "sum(units * CAST(rate AS DOUBLE))",
    "sum(spark), avg(spark), min(spark), max(spark), count(spark)", "sum(rare), min(rare), max(-rare)", "sum(spark * r.n)",
    "sum(rare * rate)", "sum(spark / 3), sum(spark * fee)", "sum(if(spark > 100, spark, 50))", "sum(CAST(weight AS DECIMAL(18, 1)))",
    "sum(if(tags['team'] = 'team 1', amount, 0))", "sum(if(tags['Team'] = 'team 1', amount, 0))", "sum(counts['cores'])",
    "sum(counts['key7'])",
])
def test_a_measure_gets_summaries(both, measure, table):
    sql = f"SELECT side, {measure} FROM {table} f {RATES} GROUP BY 1"
    check_against_rows(both, sql)
    assert "summaries answered" in both.profile(sql)


@pytest.mark.parametrize(("exponent", "path"), [(900, USED), (1023, "a sum may exceed the range of DOUBLE")])
def test_factors_and_amounts_that_are_not_finite(lake, both, exponent, path):
    """Each pair of amounts meets each factor."""
    values = f"(['0', '-0.0', '2', '-2', '8', 'inf', '-inf', 'nan', NULL, (2 ** {exponent})::VARCHAR])[1 + {{}}]::DOUBLE"
    selects = {"pairs": f"SELECT k, k // 2 % 100 AS pair, k // 200 AS id, {values.format('k // (2 + k % 2 * 18) % 10')} AS amount "
                        "FROM range(2000) r(k)",
               "factors": f"SELECT k, {values.format('k')} AS factor FROM range(10) r(k)"}
    for name, select in selects.items():
        table = Iceberg(lake, both.duck, rng(name), f"{name}{exponent}", select)
        table.append(select)
        table.commit()
    for value in ("amount * factor", "amount / factor", "-(factor * amount) * factor"):
        for groups in ("pair, id", "pair, id, factor"):
            sql = (f"SELECT {groups}, CAST(sum({value}) AS STRING), sum({value}) > 0, count({value}) "
                   f"FROM folder.d.pairs{exponent} JOIN folder.d.factors{exponent} d ON d.k = id GROUP BY {groups}")
            check_against_rows(both, sql)
            assert both.path(sql) == path


def test_a_sum_does_not_overflow_between_two_factors(both):
    """Each amount times the rate is finite, but their sum is not."""
    both.create("huge", "SELECT k::INT AS k, 'a' AS code, 2 ** 900 AS amount FROM range(4096) r(k)", properties=LOCAL)
    both.create("scales", "SELECT 1 AS n, 'a' AS code, 2 ** 120 AS rate", properties=LOCAL)
    sql = "SELECT n, sum(amount * rate / rate), sum(amount * rate * rate) > 0 FROM huge JOIN scales USING (code) GROUP BY 1"
    check_against_rows(both, sql)
    assert both.check(sql) == USED


@pytest.mark.parametrize("value", [
    "CAST(spark AS DOUBLE)", "CAST(rare AS DOUBLE)", "CAST(spark * fee AS DOUBLE)", "CAST(CAST(spark AS DECIMAL(18, 13)) AS DOUBLE)",
    "CAST(round(spark * 1000000000000000, 0) AS DOUBLE)", "CAST(weight / 50 AS DECIMAL(18, 2))", "CAST(weight / 7 AS DECIMAL(38, 15))",
])
def test_conversions_round_as_those_of_rows_do(both, value):
    sql = f"SELECT posted, units, min({value}), max({value}) FROM native GROUP BY 1, 2"
    check_against_rows(both, sql)
    assert both.path(sql) == USED


@pytest.mark.parametrize(("digits", "places"), [(18, 0), (18, 17), (38, 0), (38, 1), (38, 18), (38, 27), (38, 30), (38, 38)])
def test_decimals_of_each_size_convert_to_doubles_as_rows_do(both, digits, places):
    """Each value is a group. Some are halfway between two DOUBLEs."""
    chance, table = rng("doubles"), f"sizes_{digits}_{places}"
    sizes = [chance.randrange(10**length // 2) for length in range(1, digits + 1) for _ in range(20)]
    sizes += [(2**53 + odd) * 5**places + near for odd in (1, 3) for near in (-1, 0, 1)]
    values = [format(Decimal(f"{sign * size}e-{places}"), "f") for size in sizes for sign in (1, -1) if size < 10**digits]
    both.create(table, f"SELECT k // 16 AS k, ({values})[1 + k // 16]::DECIMAL({digits}, {places}) AS amount "
                       f"FROM range({16 * len(values)}) r(k)", properties=LOCAL)
    sql = f"SELECT k, max(CAST(amount AS DOUBLE)), max(CAST(CAST(amount AS DECIMAL(38, {places})) AS DOUBLE)) FROM {table} GROUP BY 1"
    check_against_rows(both, sql)
    assert both.path(sql) == USED


@pytest.mark.parametrize("join", [RATES, "LEFT JOIN rates r ON r.n = f.units"])
def test_rates_beyond_64_bits(both, join):
    rate = "CAST(nullif(r.n - 20, 3) * rate AS DECIMAL(38, 18))"
    sql = f"SELECT side, sum(amount * {rate}), sum(round(fee * {rate}, 2)), sum(spark * rate) FROM native f {join} GROUP BY 1"
    check_against_rows(both, sql)
    assert both.path(sql) == USED


@pytest.mark.parametrize("signs", [(1, 0, 0, 0), (1, -1, 0, 0), (1, 1, 0, 0), (-1, 0, 0, -1), (1, 1, 1, 1)])
def test_decimals_overflow_as_rows_do(both, signs):
    """Large amounts in two files cancel, exceed 38 digits, or would wrap around to a small sum."""
    both.cursor.execute("DROP TABLE IF EXISTS large")
    both.cursor.execute(f"CREATE TABLE large (k INT, amount DECIMAL(38, 18)) DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES ({LOCAL})")
    for some in (signs[:2], signs[2:]):
        large = "".join(f" UNION ALL SELECT 2, CAST({sign * 8 * 10**19} AS DECIMAL(38, 18))" for sign in some)
        both.cursor.execute(f"INSERT INTO large SELECT n % 3, n FROM TABLE(generate_series(1, 500)) g(n){large}")
    sql = "SELECT tier, {} FROM large JOIN bands ON n = k GROUP BY 1 ORDER BY 2 LIMIT 2"
    for measure in ("sum(amount)", "avg(amount)", "min(amount), max(amount)", "sum(amount * n)", "sum(amount * k)", "count(amount * k)",
                    "sum(amount + amount)", "sum(CAST(amount AS DECIMAL(30, 18)))", "count(CAST(amount AS DECIMAL(18, 2)))",
                    "sum(CAST(CAST(amount AS DOUBLE) AS DECIMAL(18, 2)))"):
        check_against_rows(both, sql.format(measure))
    assert abs(sum(signs)) > 1 or both.path(sql.format("sum(amount)")) == USED


def test_elements_of_maps_in_files_of_each_kind(lake, both):
    """The map is a column or a member, is missing, or is in a file that SQL reads."""
    tags = "CASE WHEN k % 7 > 0 THEN MAP {'a': nullif(k % 3, 0), '': 5, 'it''s \"a\".b': k % 2, '1': 9} END::MAP(VARCHAR, INTEGER)"
    rows = f"SELECT k::INT AS k, 0 AS p, {tags} AS m, CASE WHEN k % 5 > 0 THEN {{'n': 1, 'm': {tags}}} END AS s FROM range"
    table = Hive(lake, both.duck, rng("tagged"), "tagged", f"{rows}(0) r(k)", by=["p"])
    table.append(f"{rows}(20000) r(k)", [1])
    table.append(f"{rows}(300) r(k)", [2], without=["m", "s"])
    table.append(f"{rows}(200) r(k)", [3], orc=True)
    table.commit()
    for key in ("'a'", "''", "'it''s \"a\".b'", "'1'", "'A'"):
        for element in (f"m[{key}]", f"s.m[{key}]"):
            assert both.check(f"SELECT {element}, sum(k) FROM {table.name} GROUP BY 1") == USED
            assert not both.difference(f"SELECT k, {element}, s IS NULL, cardinality(m) FROM {table.name} WHERE k < 40")
            assert not both.difference(f"SELECT count(*) FROM {table.name} WHERE {element} > 1")


@pytest.mark.parametrize("copies", [1, 300])
def test_a_repeated_key_has_its_first_value_even_if_that_is_null(lake, both, copies):
    """With many rows, the cache stores the element apart from its map."""
    maps = [[("a", "x"), ("a", "y")], [("a", None), ("b", "y"), ("a", "z")], [("b", None), ("a", "x")]] * copies
    name = f"repeated{copies}"
    lake.put(name, parquet({"k": range(len(maps)), "m": pa.array(maps, pa.map_(pa.string(), pa.string()))}))
    files = f"FILES({properties(lake.keys | {'path': f's3://lake/{name}', 'format': 'parquet'})})"
    for _ in range(2):
        both.cursor.execute(f"SELECT m['a'], m['b'], count(*) FROM {files} GROUP BY 1, 2 ORDER BY 1")
        assert both.cursor.fetchall() == ((None, "y", copies), ("x", None, 2 * copies))


@pytest.mark.parametrize("table", TABLES)
def test_duckdb_groups_a_cached_element_by_codes(both, table):
    """A Hive table's rows are estimated from its bytes, so the scan of a well compressed one may not aggregate."""
    both.cursor.execute("SET roost_scan_aggregation_rows = 0")
    try:
        for key in ("absent", "key3", "team"):
            sql = f"SELECT tags['{key}'], sum(fee) FROM {table} GROUP BY 1"
            for _ in range(2):
                assert not both.difference(sql)
        assert "PERFECT_HASH_GROUP_BY" in both.profile(sql)
    finally:
        both.cursor.execute("SET roost_scan_aggregation_rows = 1")


def test_each_json_path_gets_its_own_summary(both):
    """The paths differ only in case, nesting or result. The reference has a column for each."""
    both.create("flat", "SELECT k::INT AS k, nullif(k % 7, 0) AS a, k % 5 AS b, k % 3 AS c FROM range(40000) r(k)", properties=LOCAL)
    both.cursor.execute(f"CREATE TABLE documents DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES ({LOCAL}) AS "
                        "SELECT k, json_object('n', a, 'N', b, 'o', json_object('n', c + 0.5)) AS j FROM flat")
    both.cursor.execute("SET roost_scan_summaries = 'force', roost_scan_aggregation_rows = 1")
    for path, column in [("get_json_int(j, '$.n')", "a"), ("get_json_int(j, '$.N')", "b"), ("get_json_int(j, '$.o.n')", "c"),
                         ("get_json_double(j, '$.o.n')", "c + 0.5")]:
        for form in ("SELECT sum({0}), count({0}) FROM {1}", "SELECT sum(if({0} > 1, k, 0)) FROM {1}"):
            assert "summaries answered" in both.profile(form.format(path, "documents"))
            assert not both.difference(form.format(path, "documents"), form.format(column, "flat"))
    for key, column in ("n", "a"), ("N", "b"):
        sql = f"SELECT get_json_string(j, '$.{key}'), sum(k) FROM documents GROUP BY 1"
        assert "summaries answered" in both.profile(sql)
        assert not both.difference(sql, f"SELECT {column}, sum(k) FROM flat GROUP BY 1")


def test_long_operands_count_in_full_toward_the_memory_of_a_lookup(lake):
    """A lookup gets a sixteenth of the limit. The operands take 4.5 MB with 12 digits, and 8.5 MB with 38."""
    both = Both(lake, "operands")
    keys = "SELECT (k % 130)::INT AS a, (k // 130 % 130)::INT AS b, k::INT AS n FROM range({}) r(k)"
    both.create("f", keys.format(140000), properties=LOCAL)
    both.cursor.execute(f"SET query_mem_limit = {128 << 20}")
    measures = ", ".join(f"max(f.n + r{i})" for i in range(16))
    for digits in 12, 38:
        rates = ", ".join(f"(n + {i})::DECIMAL({digits}, 2) AS r{i}" for i in range(16))
        both.create(f"d{digits}", f"SELECT a, b, {rates} FROM ({keys.format(16900)})", properties=LOCAL)
    sql = f"SELECT {measures} FROM f JOIN {{}} d ON d.a = f.a AND d.b = f.b"
    lake.wait("the loads leave the query its whole limit", lambda: both.check(sql.format("d12")) == USED)
    assert both.check(sql.format("d38")) == "the attributes of 'a' exceed their memory"
