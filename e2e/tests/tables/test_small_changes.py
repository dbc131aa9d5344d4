"""Small changes and loads take shorter paths than others. Their rows are those of a model."""
import decimal

import pytest
from faults_fixture import rng, rounds
from lake_fixture import Lake

TABLES = {
    "d.keyed": "(k INT NOT NULL, s VARCHAR(20), m DECIMAL(9, 2)) PRIMARY KEY (k)",
    "d.plain": "(k INT NOT NULL, s VARCHAR(20), m DECIMAL(9, 2))",
    "d.nested": "(k INT NOT NULL, s VARCHAR(20), m DECIMAL(9, 2), a ARRAY<INT>) PROPERTIES ('storage_volume' = 'builtin_storage_volume')",
    "glue.d.t": "(k INT NOT NULL, s STRING, m DECIMAL(9, 2))",
}


@pytest.fixture(scope="module")
def engine():
    with Lake(be=1, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


def changes(table, k, s, m):
    """Statements, each with its effect on the row of that key. None is a missing row."""
    merge = f"MERGE INTO {table} t USING (SELECT {k} AS k, '{s}' AS s, {m} AS m) n ON t.k = n.k "
    insert = "WHEN NOT MATCHED THEN INSERT (k, s, m) VALUES (n.k, n.s, n.m)"
    return [
        (f"UPDATE {table} SET s = '{s}', m = m + {m} WHERE k = {k}", lambda old: old and (s, old[1] + m)),
        (f"DELETE FROM {table} WHERE k = {k} AND m <> {m}", lambda old: old if old and old[1] == m else None),
        (merge + "WHEN MATCHED THEN UPDATE SET s = n.s", lambda old: old and (s, old[1])),
        (merge + insert, lambda old: old or (s, m)),
        (merge + f"WHEN MATCHED THEN UPDATE SET s = n.s, m = t.m - n.m {insert}", lambda old: (s, old[1] - m if old else m)),
        (merge + f"WHEN MATCHED AND t.m > 2 THEN UPDATE SET m = n.m {insert}",
         lambda old: (old[0], m if old[1] > 2 else old[1]) if old else (s, m)),
        (merge + f"WHEN MATCHED AND t.m > 2 THEN DELETE WHEN MATCHED THEN UPDATE SET s = n.s, m = n.m {insert}",
         lambda old: None if old and old[1] > 2 else (s, m)),
    ]


@pytest.mark.parametrize("table", TABLES)
def test_repeated_changes_use_their_own_literals(engine, table):
    draws = rng(table)
    engine.sql(f"CREATE TABLE {table} {TABLES[table]}")
    engine.sql(f"INSERT INTO {table} (k, s, m) VALUES (0, 'a', 1), (1, 'a', 1), (2, 'a', 1)")
    model = dict.fromkeys(range(3), ("a", decimal.Decimal(1)))
    for step in range(rounds(21, 400)):
        k, s, m = draws.randrange(4), draws.choice(["", "1", "$1", "Köln"]), decimal.Decimal(draws.choice(["1", "2", "0.25", "3.5"]))
        choices = changes(table, k, s, m)
        statement, effect = choices[step % len(choices)]
        engine.sql(statement)
        model[k] = effect(model.get(k))
        assert sorted(engine.sql(f"SELECT k, s, m FROM {table}")) == sorted((key, *row) for key, row in model.items() if row), statement


@pytest.mark.parametrize("rows", [3, 3000])
def test_the_last_row_of_a_key_wins_in_a_small_load(engine, rows):
    table = f"loaded{rows}"
    engine.sql(f"CREATE TABLE d.{table} (k INT, s VARCHAR(40), v INT) UNIQUE KEY (k, s) DISTRIBUTED BY HASH(k) BUCKETS 2")
    model = {}
    distinct = [(None, None), *((i, f"a key that is not inlined {i}") for i in range(1, rows))]
    for load, keys in enumerate([distinct, [*distinct, distinct[0]], [*distinct, distinct[1]]]):
        lines = [(*key, load * 10000 + i) for i, key in enumerate(keys)]
        body = "".join("\t".join(r"\N" if value is None else str(value) for value in line) + "\n" for line in lines)
        answer = engine.stream_load("d", table, body)
        assert (answer["Status"], answer["NumberTotalRows"], answer["NumberLoadedRows"]) == ("Success", len(lines), len(lines))
        model |= {line[:2]: line for line in lines}
        assert sorted(engine.sql(f"SELECT * FROM d.{table}"), key=repr) == sorted(model.values(), key=repr)
