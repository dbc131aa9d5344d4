"""Statements with many columns or many DISTINCT aggregates, which run without some of DuckDB's optimizers."""
import pytest
from lake_fixture import Lake
from scan_fixture import Both

VISITS = "SELECT n::INT AS k, (n % 70)::INT AS customer, (n % 23)::INT AS period, nullif(n % 4, 3)::INT AS region FROM range(900) r(n)"


@pytest.fixture(scope="module")
def both():
    with Lake(be=2, cn=1) as lake:
        b = Both(lake, "wide")
        b.create("on_one", VISITS, properties="'replication_num' = '1'")
        b.create("on_two", VISITS, buckets=4, properties="'replication_num' = '1'")
        b.cursor.execute("CREATE DATABASE folder.wide")
        b.cursor.execute("SET roost_scan_aggregation_rows = DEFAULT")  # DuckDB is to aggregate.
        yield b


@pytest.mark.long("variants", cases="30")
@pytest.mark.parametrize("table", ["on_one", "on_two"])
@pytest.mark.parametrize("counts", [16, 17, 30])
def test_many_distinct_counts_need_no_joins(both, table, counts):
    items = ", ".join(f"count(DISTINCT CASE WHEN period = {n} THEN customer END)" for n in range(counts))
    if counts > 16:
        profile = both.profile(f"SELECT region, {items} FROM {table} GROUP BY region")
        assert "HASH_GROUP_BY" in profile and "JOIN" not in profile, profile
    for grouping in ("GROUP BY region", "GROUP BY ROLLUP (region)", "WHERE k < 0"):
        assert not both.difference(f"SELECT count(*), {items} FROM {table} {grouping}")


@pytest.mark.parametrize("width", [3, 140])
@pytest.mark.parametrize(("prefix", "key"), [("", "PRIMARY KEY (k)"), ("folder.wide.", "")])
def test_a_wide_merge_changes_the_same_rows_as_a_narrow_one(both, prefix, key, width):
    name, columns = f"merged{width}{'_keyed' if key else ''}", [f"c{n}" for n in range(width)]

    def run(sql):
        both.run(sql.format(target=prefix + name, key=key), sql.format(target=name, key=""))

    rows = f"SELECT k, {', '.join(f'customer + {n} AS c{n}' for n in range(width))} FROM on_one"
    run(f"CREATE TABLE {{target}} {{key}} AS {rows} WHERE k < 20")
    run(f"MERGE INTO {{target}} t USING ({rows} WHERE k BETWEEN 10 AND 29) s ON t.k = s.k WHEN MATCHED AND s.k = 11 THEN DELETE "
        f"WHEN MATCHED THEN UPDATE SET {', '.join(f'{c} = s.{c} + t.c0' for c in columns)} "
        f"WHEN NOT MATCHED THEN INSERT VALUES (s.k, {', '.join(f's.{c}' for c in columns)})")
    assert not both.difference(f"SELECT * FROM {prefix}{name}", f"FROM {name}")
