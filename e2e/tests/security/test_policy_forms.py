"""A policy whose subquery is replaced by the user's entitlements admits the same rows as the subquery.

The oracles are the subquery in WHERE, which runs as a join, and SQLite where no conversion is involved.
"""
import itertools
import os
import random
import sqlite3

import pytest
from faults_fixture import Faulty
from files_fixture import Store

VALUES = {
    "INT": [-3, 0, 1, 7, 10, 100, 127, 20240131],
    "STRING": ["", "*", "%", "A%", "A_", "A1", "a1", "A!%", "A!_", "A\\%", "A\\1", "it's", "Ö", "7", "07", "10", "7.5", "20240131",
               "2024-01-31", "2024-1-5", "2024-01-31 10:00:00"],
    "DATE": ["2023-12-31", "2024-01-05", "2024-01-31", "9999-12-31"],
    "DATETIME": ["2024-01-05 00:00:00", "2024-01-31 00:00:00", "2024-01-31 10:00:00", "2024-01-31 10:00:00.000001"],
    "DECIMAL(12, 2)": [-0.5, 0, 7, 7.5, 10],
    "BIGINT": [-2**63, 0, 7, 20240105, 2**63 - 1],
    "DOUBLE": [0.1, 7, 7.5],
    "BOOLEAN": [0, 1],
}
MINE = "FROM rights WHERE login = current_user()"
USERS = {"nobody": 0, "one": 1, "two": 2, "few": 5, "many": 300}


def exists(*conditions):
    return [f"{negation}EXISTS (SELECT 1 {MINE} AND ({condition}))" for condition in conditions for negation in ("", "NOT ")]


COMPARISONS = [*exists("x BETWEEN low AND high", "low = x", "(low IS NULL OR x >= low) AND (y < high OR high IS NULL)"),
               f"x BETWEEN (SELECT min(low) {MINE}) AND (SELECT max(high) {MINE})"]
SHAPES = [*exists("x NOT BETWEEN low AND high", "x = low AND y = high", "x IN (low, high)", "x = low OR y > high OR kind = 2", "x = y",
                  "x BETWEEN low AND coalesce(high, x)", "CASE kind WHEN 0 THEN x = low WHEN 1 THEN y <> high END", "low BETWEEN x AND y",
                  "x IS NOT DISTINCT FROM low", "x IN (SELECT child FROM tree WHERE parent = low)"),
          f"x IN (SELECT child FROM tree, (SELECT low {MINE}) r WHERE parent = low)", f"x NOT IN (SELECT low {MINE})",
          "EXISTS (SELECT r.kind FROM rights r LEFT JOIN tree t ON t.parent = r.low WHERE login = current_user() AND x <= t.child)"]
PATTERNS = exists("x LIKE low ESCAPE '!'", "x NOT LIKE low ESCAPE '!'", "substr(x, 1, length(low)) = low",
                  "(x = low OR low = '*') AND (y = high OR high = '*')")
NOT_IN_SQLITE = {
    "STRING": exists("x LIKE low", "x LIKE concat(low, '%')", "x LIKE (low)", "x ILIKE low", "low LIKE x", "find_in_set(x, low)",
                     "array_contains(list, x)", "any_match(v -> v = x, [low, high])", "json_length(document) = length(x)",
                     "bitmap_contains(bits, length(x))"),
    "INT": [*exists("x * low > high", "x - low", "bitnot(low) < x", "x LIKE low"), f"x > ANY (SELECT low {MINE})",
            f"x > ALL (SELECT low {MINE})", f"(x, y) IN (SELECT low, high {MINE})"],
    "DATE": exists("x + INTERVAL kind DAY > low", "x >= low AND current_date() <= high", "datediff(x, low) BETWEEN 0 AND 30"),
}
MIXED = [("INT", "STRING"), ("STRING", "INT"), ("DATE", "STRING"), ("DATETIME", "DATE"), ("DATE", "DATETIME"), ("INT", "DECIMAL(12, 2)")]


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1) as e:
        for user in USERS:
            e.sql(f"CREATE USER {user} DEFAULT ROLE db_admin")
        yield e


def load(s, argument, column):
    """Returns SQLite with the same tables."""
    chance, model = random.Random(argument + column), sqlite3.connect(":memory:")
    model.execute("PRAGMA case_sensitive_like = ON")
    values = [*VALUES[column], None]
    rights = [(f"'{user}'@'%'", chance.randrange(3), *chance.choices(values, k=2)) for user, n in USERS.items() for _ in range(n)]
    rights += [("'few'@'%'", 0, None, values[1]), ("'few'@'%'", 1, values[-2], None)] * 2
    rights += [("'two'@'%'", 0, "2024-1-5", "20240131"), ("'two'@'%'", 0, "A\\%", "*"), ("'two'@'%'", 0, "A!_", "")] * (column == "STRING")
    facts = [(i, *pair) for i, pair in enumerate(itertools.product([*VALUES[argument], None], repeat=2))]
    tables = {"facts": ({"id": "INT", "x": argument, "y": argument}, facts),
              "granted": ({"login": "STRING", "kind": "INT", "low": column, "high": column}, rights),
              "tree": ({"id": "INT", "parent": column, "child": column}, [(i, *chance.choices(values, k=2)) for i in range(12)])}
    with s.engine.connect(database=s.db, autocommit=True) as link, link.cursor() as root:
        for name, (columns, rows) in tables.items():
            root.execute(f"CREATE TABLE {name} ({', '.join(map(' '.join, columns.items()))})")
            root.executemany(f"INSERT INTO {name} VALUES ({', '.join(['%s'] * len(columns))})", rows)
            model.execute(f"CREATE TABLE {name} ({', '.join(columns)})")
            model.executemany(f"INSERT INTO {name} VALUES ({', '.join('?' * len(columns))})", rows)
    model.execute("CREATE VIEW rights AS SELECT * FROM granted")
    s.sql("CREATE VIEW rights AS SELECT *, [low, high] AS list, json_array(kind) AS document, to_bitmap(kind) AS bits FROM granted")
    s.sql("CREATE TABLE guarded AS SELECT * FROM facts")
    s.sql(f"CREATE ROW ACCESS POLICY p AS (x {argument}, y {argument}) RETURNS BOOLEAN -> FALSE")
    s.sql("ALTER TABLE guarded ADD ROW ACCESS POLICY p ON (x, y)")
    return model


def judge(s, bodies, model=None):
    for body in bodies:
        s.sql(f"ALTER ROW ACCESS POLICY p SET BODY -> {body}")
        written = f"SELECT id FROM facts WHERE {body} ORDER BY id"
        for user in USERS:
            expected = (tuple(model.execute(written.replace("current_user()", ":user"), {"user": f"'{user}'@'%'"})) if model
                        else s.sql(written, user=user, ssl_disabled=True))
            assert s.sql("SELECT id FROM guarded ORDER BY id", user=user, ssl_disabled=True) == expected, (user, body)


@pytest.mark.long("variants", cases="(?!INT)")
@pytest.mark.parametrize("kind", NOT_IN_SQLITE)
def test_forms(engine, kind):
    s = Store(engine)
    judge(s, COMPARISONS + SHAPES + PATTERNS * (kind == "STRING"), load(s, kind, kind))
    judge(s, NOT_IN_SQLITE[kind])


@pytest.mark.long("variants", cases="(?!DATE-STRING)")
@pytest.mark.parametrize(("argument", "column"), list(itertools.product(VALUES, repeat=2)) if os.environ.get("ROOST_SOAK") else MIXED)
def test_conversions(engine, argument, column):
    s = Store(engine)
    load(s, argument, column)
    judge(s, COMPARISONS)


@pytest.mark.parametrize(("condition", "written"), [
    ("n BETWEEN low AND high", "n BETWEEN 10 AND 19 OR n BETWEEN 40 AND 49"),
    ("code LIKE concat(prefix, '%')", "code LIKE 'C1%' OR code LIKE 'C4%'"),
    ("day >= since AND (until IS NULL OR day < until)",
     "day >= DATE '2024-01-05' AND day < DATE '2024-01-09' OR day >= DATE '2024-03-01'")])
def test_the_plan_is_that_of_the_literals(engine, condition, written):
    s = Store(engine)
    s.sql("CREATE TABLE t PARTITION BY date_trunc('month', day) AS "
          "SELECT n, concat('C', n) AS code, date(days_add('2024-01-01', n)) AS day FROM TABLE(generate_series(0, 80)) g(n)")
    s.sql("CREATE TABLE rights (login STRING, low INT, high INT, prefix STRING, since DATE, until DATE)")
    s.sql("INSERT INTO rights VALUES (current_user(), 40, 49, 'C4', '2024-03-01', NULL), (current_user(), 1, NULL, NULL, NULL, NULL), "
          "(current_user(), 10, 19, 'C1', '2024-01-05', '2024-01-09')", user="two")
    s.sql("CREATE ROW ACCESS POLICY p AS (n BIGINT, code STRING, day DATE) RETURNS BOOLEAN -> "
          f"current_role() = 'root' OR {exists(condition)[0]}")
    s.sql("ALTER TABLE t ADD ROW ACCESS POLICY p ON (n, code, day)")
    assert s.sql("EXPLAIN SELECT sum(n) FROM t", user="two") == s.sql(f"EXPLAIN SELECT sum(n) FROM t WHERE {written}")


def test_explain_lists_nothing_that_a_policy_excludes(engine):
    s = Store(engine)
    s.sql("CREATE TABLE t AS SELECT 'clerk' AS name UNION ALL SELECT 'chairman'")
    s.sql("CREATE TABLE hidden AS SELECT 'chairman' AS person")
    s.sql("CREATE ROW ACCESS POLICY p AS (n STRING) RETURNS BOOLEAN -> NOT EXISTS (SELECT 1 FROM hidden WHERE person = n)")
    s.sql("ALTER TABLE t ADD ROW ACCESS POLICY p ON (name)")
    assert s.sql("SELECT * FROM t", user="two") == (("clerk",),)
    assert "chairman" not in str(s.sql("EXPLAIN SELECT * FROM t", user="two"))


@pytest.mark.parametrize("condition", ["if(login = current_user(), person = n, FALSE)",
                                       "person = n AND (login = current_user() OR n = 'clerk')"])
def test_explain_lists_no_entitlement_of_another_user(engine, condition):
    s = Store(engine)
    s.sql("CREATE TABLE t AS SELECT 'clerk' AS name UNION ALL SELECT 'chairman'")
    s.sql("""CREATE TABLE rights AS SELECT "'two'@'%'" AS login, 'clerk' AS person UNION ALL SELECT 'other', 'chairman'""")
    s.sql(f"CREATE ROW ACCESS POLICY p AS (n STRING) RETURNS BOOLEAN -> EXISTS (SELECT 1 FROM rights WHERE {condition})")
    s.sql("ALTER TABLE t ADD ROW ACCESS POLICY p ON (name)")
    assert s.sql("SELECT * FROM t", user="two") == (("clerk",),)
    assert "chairman" not in str(s.sql("EXPLAIN SELECT * FROM t", user="two"))
