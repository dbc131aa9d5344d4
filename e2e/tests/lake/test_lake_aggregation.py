"""Generated stars on Iceberg and Hive tables agree with DuckDB, and the scan aggregates them whatever their files are like."""
import io
import re

import pyarrow.parquet
import pytest
from faults_fixture import rng, rounds
from lake_fixture import Lake, parquet
from lake_tables import DATA, Hive, Iceberg
from manual_examples import example
from scan_fixture import LOCAL, NOT_ONE_SCAN, USED, Both
from star_generator import Star

ROWS = 45000


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(be=1, cn=1) as lake:
        yield lake


def with_dimensions(lake, name):
    both, star = Both(lake, name), Star(rng(name))
    for table, select in star.small_tables().items():
        both.create(table, select, properties=LOCAL)
    return both, star


def narrow(select):
    """With the types that widen() starts from."""
    return f"SELECT * REPLACE (amount::DECIMAL(12, 4) AS amount, weight::FLOAT AS weight) FROM ({select})"


def widen(table):
    for change in ("amount TYPE DECIMAL(28, 4)", "weight TYPE DOUBLE", "units TYPE BIGINT"):
        table.alter("ALTER " + change)


def compare(both, star, table):
    table.commit()
    paths = both.compare(star, table.name, rounds(12, 300))
    assert paths[USED] and not paths[NOT_ONE_SCAN], paths
    assert both.check(f"SELECT side, currency, flag, count(*), sum(amount), sum(weight), min(units), max(posted) "
                      f"FROM {table.name} GROUP BY 1, 2, 3") == USED


@pytest.mark.parametrize("schema", range(rounds(1, 5)))
@pytest.mark.parametrize("summaries", ["auto", pytest.param("force", marks=pytest.mark.long("variants"))])
def test_generated_stars_on_iceberg(lake, summaries, schema):
    both, star = with_dimensions(lake, f"iceberg{schema}" + "_forced" * (summaries == "force"))
    both.cursor.execute(f"SET roost_scan_summaries = '{summaries}'")
    table = Iceberg(lake, both.duck, star.chance, both.name, narrow(star.fact_rows(0)))
    table.append(star.fact_rows(ROWS))
    widen(table)
    table.append(star.fact_rows(f"{ROWS}, {ROWS + 10}"))
    table.delete_by_position("units = 3 OR k BETWEEN 16000 AND 17000")
    compare(both, star, table)

    table.delete_by_equality(["k"], "k % 97 = 1")
    table.delete_by_equality(["side", "units"], "side IS NULL AND units < 2")
    table.append(star.fact_rows(f"1, {ROWS}, 97"))
    table.delete_by_vector("k % 13 = 0")
    compare(both, star, table)

    table.swap("side", "currency")
    table.add_again("side", "debit")
    table.add_again("flag")
    table.append(star.fact_rows(f"{ROWS + 10}, {ROWS + 2000}"), binary="currency")
    table.delete_by_vector("k % 17 = 0")
    compare(both, star, table)


@pytest.mark.long("variants")
@pytest.mark.parametrize("schema", range(rounds(1, 5)))
def test_generated_stars_on_hive(lake, schema):
    both, star = with_dimensions(lake, f"hive{schema}")
    table = Hive(lake, both.duck, star.chance, both.name, narrow(star.fact_rows(0)), by=["currency", "posted"])
    table.append(star.fact_rows(ROWS), ["USD", "2024-01-15"], without=["flag"])
    widen(table)
    table.alter("ALTER fee TYPE DECIMAL(20, 3)")
    table.append(star.fact_rows(f"{ROWS}, {ROWS + 3000}"), [None, "2023-12-30"])
    table.append(star.fact_rows(f"{ROWS + 3000}, {ROWS + 3010}"), ["EUR", None])
    table.append(star.fact_rows(f"{ROWS + 4000}, {ROWS + 4500}"), ["USD", "2023-12-30"], orc=True)
    compare(both, star, table)


@pytest.mark.parametrize("column", ["k", "file_row_number", "array_length(tags)"])
def test_each_snapshot_has_its_own_deletes(lake, column):
    both = Both(lake, "snapshots_" + column[0])
    rows = "SELECT k, k * 2 AS file_row_number, 7 AS file_index, [1, 2, 3][:k % 4] AS tags FROM range({}) r(k)"
    table, answers = Iceberg(lake, both.duck, rng(column), both.name, rows.format(0)), {}
    table.append(rows.format(40000))
    table.append(rows.format("40000, 40100"))
    sql = f"SELECT count(*), sum({column}) FROM {table.name}"
    for n, delete in enumerate([table.delete_by_position, lambda where: table.delete_by_equality(["k"], where)] * 2
                               + [table.delete_by_vector] * 2):
        delete(f"k % 11 = {n}")
        answers[table.commit()] = both.duck.execute(sql).fetchone()
    for snapshot in (1, 2, 4, 3, 5, 6, 5, 1, 6, 6):
        both.cursor.execute(f"{sql} FOR VERSION AS OF {snapshot}")
        assert both.cursor.fetchone() == answers[snapshot], snapshot


def test_a_summary_belongs_to_its_deletes_columns_and_time_zone(lake):
    both = Both(lake, "summarized")
    rows = ("SELECT k, 'a' || k % 3 AS a, 'a' || k % 5 AS b, k % 7 AS n, TIMESTAMPTZ '2024-10-26 20:00:00+00' + to_seconds(k) AS t "
            "FROM range(19000) r(k)")
    table = Iceberg(lake, both.duck, rng("summarized"), both.name, rows)
    table.append(rows)
    both.cursor.execute("SET roost_scan_summaries = 'force', enable_query_cache = false")
    sql = f"SELECT a, hour({{}}), sum(n), count(*) FROM {table.name} GROUP BY 1, 2"
    for change in (lambda: None, lambda: table.delete_by_position("k % 11 = 0"), lambda: table.delete_by_equality(["k"], "k % 13 = 0"),
                   lambda: table.swap("a", "b")):
        change()
        table.commit()
        for zone, minutes in ("UTC", 0), ("+05:00", 300), ("+02:00", 120):
            both.cursor.execute(f"SET time_zone = '{zone}'")
            assert not both.difference(sql.format("t"), sql.format(f"make_timestamp(epoch_us(t)) + INTERVAL {minutes} MINUTE"))
            assert "summaries answered" in both.profile(sql.format("t"))


@pytest.mark.parametrize("zone", ["UTC", "+05:30", "Europe/Berlin"])
def test_instants_are_aggregated_in_the_zone_of_the_session(lake, zone):
    """The clocks of Berlin are set back during these rows, so the last instant is not the greatest time."""
    both = Both(lake, f"zone{len(zone)}")
    rows = "SELECT k, TIMESTAMPTZ '2024-10-26 20:00:00+00' + to_seconds(k) AS t FROM range(19000) r(k)"
    table = Iceberg(lake, both.duck, rng(zone), both.name, rows)
    table.append(rows)
    table.commit()
    both.cursor.execute(f"SET time_zone = '{zone}'")
    minutes = {"UTC": "0", "+05:30": "330", "Europe/Berlin": "if(k < 18000, 120, 60)"}[zone]
    model = f"(SELECT k, make_timestamp(epoch_us(t)) + to_minutes({minutes}) AS t FROM {table.name})"
    hours, ends = "SELECT hour(t), sum(k) FROM {} GROUP BY 1", "SELECT min(t), max(t) FROM {}"
    for sql, expected in [(hours, hours.format(model)), (ends, f"SELECT arg_min(t, k), arg_max(t, k) FROM {model}")] * 2:
        assert both.check(sql.format(table.name), expected) == USED
    # A literal of the repeated hour means its first occurrence.
    count, later = "SELECT count(*) FROM {} WHERE {}", "t > '2024-10-27 02:30:00'"
    both.check(count.format(table.name, later), count.format(model, "k > 16200" if zone == "Europe/Berlin" else later))


def test_the_example_of_the_manual(lake):
    statements, (phrase,) = example("query-tuning", "lake.sales.")
    results = [lake.sql(statement.replace("lake.sales.", "glue.d.")) for statement in statements]
    assert phrase in str(results[-1])


def test_the_manuals_example_of_deletes(lake):
    both = Both(lake, "corrected")
    rows = "SELECT k, k AS cents FROM range(40000) r(k)"
    table = Iceberg(lake, both.duck, rng("corrected"), both.name, rows)
    table.append(rows)
    table.delete_by_position("k % 400 = 1")
    table.commit()
    (query,), (phrase,) = example("query-tuning", "FROM corrected")
    both.cursor.execute(query.replace("corrected", table.name))
    plan = str(both.cursor.fetchall())
    assert phrase in plan, plan


def test_a_count_reads_no_column_and_a_member_no_other(lake):
    """The first pages of k and of s.a are destroyed."""
    both = Both(lake, "counted")
    rows = "SELECT k, {'a': k::INT, 'z': ['x']} AS s FROM range(40000) r(k)"
    table = Iceberg(lake, both.duck, rng("counted"), both.name, rows)
    body = bytearray(parquet(table.insert(rows, "zeroed.parquet")))
    for leaf in (0, 1):
        at = pyarrow.parquet.read_metadata(io.BytesIO(body)).row_group(0).column(leaf).dictionary_page_offset
        body[at:at + 1000] = bytes(1000)
    table.add_file("zeroed.parquet", body, 40000, DATA)
    table.delete_by_position("k < 7")
    table.commit()
    for seed in (0, 1):
        assert lake.sql(f"SELECT count(*) FROM {table.name}", init_command=f"SET roost_plan_seed = {seed}") == ((39993,),)
    both.check(f"SELECT sum(array_length(s.z)) FROM {table.name}")
    lake.refused(f"SELECT sum(k) FROM {table.name}", "zeroed.parquet")


@pytest.mark.parametrize(("by", "kind", "shared"), [("month(d)", "DATE", 2), ("month(d), bucket(k, 2)", "DATETIME", 4), ("d", "DATE", 4),
                                                    ("year(d)", "DATE", 0)])
def test_ranges_share_the_query_cache(lake, by, kind, shared):
    name = f"glue.d.ranges{shared}{kind}"
    lake.sql(f"CREATE TABLE {name} PARTITION BY {by} AS SELECT range AS k, "
             f"TRY_CAST(concat('2025-0', range % 5, '-', 1 + range // 5 % 2 * 14) AS {kind}) AS d FROM range(2000)")  # month 0 is NULL

    def hits(where):
        sql = f"SELECT count(*), sum(k) FROM {name} WHERE {where}"
        on = {"init_command": "SET enable_query_cache = true, roost_enable_result_cache = false, roost_query_cache_rows = 1"}
        found = int(re.search(r"query cache: (\d+) of", str(lake.sql(f"EXPLAIN {sql}", **on)))[1])
        assert lake.sql(sql, **on) == lake.sql(sql), where
        return found
    assert hits("d >= '2025-02-01'") == 0
    assert hits("d >= '2025-03-01' AND d < DATE '2025-03-01' + INTERVAL 2 MONTH") == shared
    assert hits("date_trunc('month', d) IN ('2025-03-01', '2025-04-01')") == shared
    assert hits("d >= '2025-03-10'") == (3 if by == "d" else shared // 2)
    assert hits("true") == 0
