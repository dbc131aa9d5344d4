"""A report for a few entities, a department or a document reads only its own rows."""
import re

import pytest
from faults_fixture import Faulty
from scan_fixture import LOCAL, USED, Both

ROWS = 70_001


@pytest.fixture(name="both", scope="module")
def loaded():
    with Faulty(be=1, s3=False) as engine:
        both = Both(engine, "d")
        both.create("facts", f"""SELECT i::INT AS k, CASE WHEN i % 89 > 0 THEN 'e' || hash(i // 4) % 200 END AS entity,
            CASE WHEN i % 97 > 0 THEN 'c' || hash(i, 1) % 3000 END AS center, 's' || i % 5 AS source,
            CASE WHEN i % 101 > 0 THEN md5((i // 4)::VARCHAR) END AS document, (hash(i // 4, 2) >> 2)::BIGINT AS reference,
            CASE WHEN i % 7 > 0 THEN TIMESTAMP '2025-01-01' + to_seconds(i * 97) END AS ts, (hash(i, 3) % 1000)::INT AS amount,
            CASE WHEN i <> 69000 THEN DATE '2025-01-29' + (i // 20000)::INT END AS day
            FROM range({ROWS}) r(i)""", keys="PRIMARY KEY (k)", properties=LOCAL)
        both.create("entities", "SELECT 'e' || i AS id, i::INT % 40 AS country FROM range(200) r(i)", properties=LOCAL)
        both.create("centers", "SELECT 'c' || i AS id, i::INT % 90 AS department FROM range(3000) r(i)", properties=LOCAL)
        both.run("DELETE FROM facts WHERE k % 1000 = 3")
        both.cursor.execute("ANALYZE TABLE facts")
        both.cursor.execute("SET enable_query_cache = false, roost_scan_aggregation_rows = 400")
        yield both


def skipped(both, sql, by):
    found = re.search(rf"(\d+) by {by}", both.profile(sql))
    return int(found[1]) if found else 0


@pytest.mark.parametrize("rest", [
    "JOIN entities ON id = entity WHERE country = 7", "JOIN centers ON id = center WHERE department = 7",
    "JOIN entities e ON e.id = entity JOIN centers c ON c.id = center WHERE country < 10 AND department < 3",
    "WHERE coalesce(entity, 'e1') = 'e1'", "WHERE upper(center) = 'NONE'"])
def test_a_lookup_that_keeps_few_codes_filters_first(both, rest):
    sql = f"SELECT source, CAST(ts AS DATE), count(*), sum(amount) FROM facts {rest} GROUP BY 1, 2"
    assert both.check(sql) == USED
    assert "NONE" in rest or skipped(both, sql, "runtime filters") > ROWS * 0.9


@pytest.mark.parametrize("select", ["source, sum(amount)", "center, sum(amount)", "source, count(DISTINCT document)",
                                    "document, sum(amount)", "center, count(DISTINCT reference), count(DISTINCT document)",
                                    "month(ts), sum(amount)"])
def test_few_rows_stay_in_the_scan(both, select):
    for entities in ("'e1', 'e50', 'e199'", "'e7'"):
        assert both.check(f"SELECT {select} FROM facts WHERE entity IN ({entities}) GROUP BY 1") == USED


def test_a_lookup_of_many_values_is_not_worth_few_rows(both):
    assert both.check("SELECT upper(document), sum(amount) FROM facts WHERE entity = 'e1' GROUP BY 1") == "few rows pass its conditions"


@pytest.mark.parametrize("key", ["day", "month(day)", "year(day), source", "source, count(DISTINCT day)"])
def test_zone_maps_stand_in_for_pages_of_one_period(both, key):
    by = "1, 2" if key.startswith("year") else "1"
    assert both.check(f"SELECT {key}, sum(amount), sum(amount * dayofyear(day)) FROM facts GROUP BY {by}") == USED
    assert both.check(f"SELECT {key}, sum(amount) FROM facts GROUP BY {by}") == USED


@pytest.mark.parametrize("column", ["document", "reference"])
def test_repeated_lookups_skip_the_pages_without_their_key(both, column):
    keys = [repr(key) for (key,) in both.duck.execute(f"SELECT {column} FROM facts WHERE k % 3500 = 1 ORDER BY hash(k)").fetchall() if key]
    for where in [*(f"= {key}" for key in keys), f"IN ({keys[0]}, {keys[1]})", f"<> {keys[0]} AND k % 500 = 1", "IS NULL"]:
        assert not both.difference(f"SELECT k, amount FROM facts WHERE {column} {where}")
    assert skipped(both, f"SELECT k FROM facts WHERE {column} = {keys[0]}", "indexes") > ROWS / 2


@pytest.mark.parametrize("where", ["k >= 0", "entity IN ('e1', 'e50', 'e199', 'e7')"])
@pytest.mark.parametrize(("keys", "order"), [("center", "sum(amount) DESC"), ("center", "count(*)"), ("source, center", "max(amount) DESC"),
                                             ("amount", "min(k)"), ("center", "count(DISTINCT document) DESC")])
def test_only_the_first_groups_count_distinct_values(both, keys, order, where):
    ties = ", ".join(f"{key} NULLS FIRST" for key in keys.split(", "))
    sql = (f"SELECT {keys}, count(DISTINCT document), sum(amount), count(DISTINCT CASE WHEN amount > 500 THEN reference END) "
           f"FROM facts WHERE {where} GROUP BY {keys} ORDER BY {order}, {ties} LIMIT 3")
    assert both.check(sql) == USED
    assert bool(skipped(both, sql, "top-N")) == ("DISTINCT" not in order)
