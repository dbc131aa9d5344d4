"""Partitions that are dropped by age or by a condition: never too early, and never for good."""

import pytest
from faults_fixture import Faulty, refused


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


def keys(engine, table):
    return [k for (k,) in engine.sql(f"SELECT k FROM d.{table} ORDER BY k")]


@pytest.mark.parametrize(("name", "rule", "relaxed"), [
    ("ttl", "'partition_ttl' = '3 HOUR'", "'partition_ttl' = '9 DAY'"),
    ("kept", "'partition_retention_condition' = 'at >= now() - INTERVAL 3 HOUR'", "'partition_retention_condition' = ''")])
def test_rows_of_a_western_session_outlive_the_global_zone_and_can_be_recovered(engine, name, rule, relaxed):
    west = {"init_command": "SET time_zone = 'Pacific/Honolulu'"}
    engine.sql(f"CREATE TABLE d.{name} (at DATETIME, k INT) PARTITION BY date_trunc('hour', at) PROPERTIES ({rule})", **west)
    ((old,),) = engine.sql("SELECT now() - INTERVAL 5 HOUR", **west)
    engine.sql(f"INSERT INTO d.{name} VALUES (now(), 1), (now() - INTERVAL 2 HOUR, 2), ('{old}', 3)", **west)
    engine.wait("the old row expires", lambda: 3 not in keys(engine, name))
    assert keys(engine, name) == [1, 2]
    engine.sql(f"ALTER TABLE d.{name} SET ({relaxed})")
    engine.sql(f"RECOVER PARTITION p{old:%Y%m%d%H} FROM d.{name}")
    assert keys(engine, name) == [1, 2, 3]


def test_dynamic_partitions_follow_their_own_zone(engine):
    create = """CREATE TABLE d.dynamic (at DATETIME, k INT) PARTITION BY RANGE (at) () PROPERTIES ('dynamic_partition.time_unit' = 'HOUR',
        'dynamic_partition.end' = '1', 'dynamic_partition.history_partition_num' = '2', 'dynamic_partition.time_zone' = '%s')"""
    refused(engine, create % "Mars/Olympus", 1298)
    engine.sql(create % "asia/tokyo")
    engine.sql("INSERT INTO d.dynamic VALUES (now(), 1), (now() - INTERVAL 1 HOUR, 2)", init_command="SET time_zone = '+09:00'")
    assert len(engine.sql("SHOW PARTITIONS FROM d.dynamic")) in (4, 5)


def test_conditions_are_evaluated_for_list_partitions(engine):
    engine.sql("CREATE TABLE d.lists (code VARCHAR(9), n INT, k INT) PARTITION BY (code, n)")
    engine.sql("INSERT INTO d.lists VALUES ('it''s', 1, 1), ('x-1', 2, 2), (NULL, 3, 3), ('b', 14, 4), ('c', 5, 5), ('d', NULL, 6)")
    for condition, left in (("upper(code) = 'IT''S'", [2, 3, 4, 5, 6]), ("code REGEXP '^x' OR code IS NULL", [4, 5, 6]),
                            ("n % 7 = 0", [5, 6])):
        engine.sql(f"ALTER TABLE d.lists DROP PARTITIONS WHERE {condition}")
        assert keys(engine, "lists") == left
    with engine.connect() as connection, connection.cursor() as cursor:
        cursor.execute("ALTER TABLE d.lists DROP PARTITIONS WHERE k = 5")
        assert "2 partitions" in connection.show_warnings()[0][2]
    engine.sql("ALTER TABLE d.lists SET ('partition_retention_condition' = 'n % 2 = 0')")
    engine.wait("only the partition with a false condition goes", lambda: keys(engine, "lists") == [6])


def test_bounds_are_converted_like_values(engine):
    engine.sql("CREATE TABLE d.bounds (day DATE, k INT) PARTITION BY RANGE (day) (PARTITION a VALUES LESS THAN (20230301))")
    engine.sql("ALTER TABLE d.bounds ADD PARTITION b VALUES LESS THAN ('2023/4/1')")
    refused(engine, "ALTER TABLE d.bounds ADD PARTITION c VALUES LESS THAN ('2023-04-31')", 1064)
    refused(engine, "ALTER TABLE d.bounds ADD PARTITION c VALUES LESS THAN ('2023-05-01 10:00:00')", 1064)
    engine.sql("INSERT INTO d.bounds VALUES ('2023-02-28', 1), ('2023-03-01', 2)")
    assert keys(engine, "bounds PARTITION (b)") == [2]


@pytest.mark.parametrize(("name", "by"), [("made", "(ok)"),
                                          ("listed", "LIST (ok) (PARTITION p1 VALUES IN (TRUE), PARTITION p0 VALUES IN ('false'))")])
def test_boolean_partitions(engine, name, by):
    engine.sql(f"CREATE TABLE d.{name} (k INT, ok BOOLEAN NOT NULL) PARTITION BY {by}")
    engine.sql(f"INSERT INTO d.{name} VALUES (1, TRUE), (2, FALSE), (3, TRUE)")
    for rows in "PARTITION (p1)", "WHERE ok = TRUE", "WHERE ok = CAST(2 AS BOOLEAN)", "WHERE ok > 0":
        assert keys(engine, f"{name} {rows}") == [1, 3]
    engine.sql(f"ALTER TABLE d.{name} DROP PARTITIONS WHERE NOT ok")
    assert keys(engine, name) == [1, 3]


@pytest.mark.parametrize("statement", ["DROP DATABASE `d\0x`", "TRUNCATE TABLE d.`named\0`", "DROP USER 'root\\0x'", "SET @'a\\0b' = 1",
                                       "CREATE TABLE d.z (s STRING DEFAULT 'a\\0b')"])
def test_names_with_a_zero_byte_are_rejected(engine, statement):
    with pytest.raises(Exception, match="zero byte"):
        engine.sql(statement)


@pytest.mark.parametrize("way", ["inserted", "streamed", "altered"])
def test_expiry_waits_for_the_zone_of_each_writer(engine, way):
    west = {"init_command": "SET time_zone = '-10:00'"}
    ttl = "9 DAY" if way == "altered" else "3 HOUR"
    engine.sql(f"CREATE TABLE d.{way} (at DATETIME, k INT) PARTITION BY date_trunc('hour', at) PROPERTIES ('partition_ttl' = '{ttl}')",
               **(west if way == "altered" else {}))
    ((now, old),) = engine.sql("SELECT now(), now() - INTERVAL 5 HOUR", **west)
    if way == "streamed":
        assert engine.stream_load("d", way, f"{now}\t1\n{old}\t2\n", timezone="-10:00")["Status"] == "Success"
    else:
        engine.sql(f"INSERT INTO d.{way} VALUES (now(), 1), ('{old}', 2)", **west)
    engine.sql(f"ALTER TABLE d.{way} SET ('partition_ttl' = '3 HOUR')")
    engine.wait("the old row expires", lambda: 2 not in keys(engine, way))
    assert keys(engine, way) == [1]


def test_expiry_can_be_switched_off_and_warns_where_it_cannot_apply(engine):
    for table in "off", "witness":
        engine.sql(f"CREATE TABLE d.{table} (day DATE, k INT) PARTITION BY (day) PROPERTIES ('partition_ttl' = '1 DAY')")
    engine.sql("ALTER TABLE d.off SET ('partition_ttl' = '', 'partition_live_number' = '-1', 'dynamic_partition.start' = '-2147483648')")
    for table in "off", "witness":
        engine.sql(f"INSERT INTO d.{table} VALUES ('2020-01-01', 1)")
    engine.wait("expiry has run", lambda: not keys(engine, "witness"))
    assert keys(engine, "off") == [1]
    with engine.connect() as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE d.ageless (day INT, k INT) PARTITION BY (day) PROPERTIES ('partition_ttl' = '1 DAY')")
        assert "not partitioned by DATE" in str(connection.show_warnings())


def test_a_zero_byte_ends_no_name_outside_sql(engine):
    engine.sql("CREATE TABLE d.target (k INT)")
    assert engine.stream_load("d", "target\0x", "1\n").get("Status") != "Success"
    with engine.connect() as connection, pytest.raises(Exception, match="zero byte"):
        connection.select_db("d\0x")


def test_a_restored_dump_keeps_the_rows_of_any_zone(engine):
    dump = {"init_command": "SET time_zone = '+00:00', sql_mode = 'NO_AUTO_VALUE_ON_ZERO'"}
    engine.sql("CREATE TABLE d.restored (at DATETIME, k INT) PARTITION BY date_trunc('hour', at) PROPERTIES ('partition_ttl' = '3 HOUR')",
               **dump)
    engine.sql("INSERT INTO d.restored VALUES (now() - INTERVAL 10 HOUR, 1), (now() - INTERVAL 20 HOUR, 2)", **dump)
    engine.wait("the old row expires", lambda: 2 not in keys(engine, "restored"))
    assert keys(engine, "restored") == [1]


@pytest.mark.parametrize(("name", "by", "first", "second"), [
    ("modulo", "k % 7", "= 1", "NOT IN (1, 3)"), ("product", "k * 2 + 1", "< 2 * 2", "LIKE '2%'"),
    ("epoch", "from_unixtime(k, '%Y%m%d')", "= '19700101'", "< 19700103")])
def test_conditions_on_a_partition_expression(engine, name, by, first, second):
    engine.sql(f"CREATE TABLE d.{name} (k BIGINT) PARTITION BY ({by})")
    engine.sql(f"INSERT INTO d.{name} VALUES (1), (100000), (200000), (NULL)")
    for condition, left in ((f"{first} AND k % 2 = 0", [None, 1, 100000, 200000]), (first, [None, 100000, 200000]),
                            (second, [None, 200000]), ("IS NULL", [200000])):
        engine.sql(f"ALTER TABLE d.{name} DROP PARTITIONS WHERE {by} {condition}")
        assert keys(engine, name) == left
    engine.sql(f"INSERT INTO d.{name} VALUES (1)")
    engine.sql(f"""ALTER TABLE d.{name} SET ('partition_retention_condition' = "{by} {first}")""")
    engine.wait("the other partition expires", lambda: keys(engine, name) == [1])


def test_a_partition_expression_matches_only_in_its_zone(engine):
    day, east = "from_unixtime(k, '%Y%m%d')", {"init_command": "SET time_zone = '+08:00'"}
    drop = f"ALTER TABLE d.zoned DROP PARTITIONS WHERE {day} = '19700102'"
    engine.sql(f"CREATE TABLE d.zoned (k BIGINT) PARTITION BY {day}", **east)
    engine.sql("INSERT INTO d.zoned VALUES (1), (80000)")
    with engine.connect() as connection, connection.cursor() as cursor:
        cursor.execute(drop)
        assert "SET time_zone = '+08:00'" in connection.show_warnings()[1][2]
    assert keys(engine, "zoned") == [1, 80000]
    engine.sql(drop, **east)
    assert keys(engine, "zoned") == [1]


def test_a_null_date_does_not_expire_by_a_later_column(engine):
    engine.sql("CREATE TABLE d.invoices (region VARCHAR(9), paid DATE, issued DATE, k INT) PARTITION BY (region, paid, issued)")
    engine.sql("INSERT INTO d.invoices VALUES ('a', NULL, '2020-01-01', 1), (NULL, '2020-02-01', '2020-01-01', 2)")
    engine.sql("ALTER TABLE d.invoices SET ('partition_ttl' = '3 DAY')")
    engine.wait("the paid invoice expires", lambda: 2 not in keys(engine, "invoices"))
    assert keys(engine, "invoices") == [1]


def test_a_retention_condition_keeps_the_null_partition(engine):
    engine.sql("CREATE TABLE d.undated (day DATE, k INT) PARTITION BY (day)")
    engine.sql("INSERT INTO d.undated VALUES (NULL, 1), ('2020-01-01', 2)")
    engine.sql("ALTER TABLE d.undated SET ('partition_retention_condition' = 'day >= current_date()')")
    engine.wait("the old row expires", lambda: 2 not in keys(engine, "undated"))
    assert keys(engine, "undated") == [1]


@pytest.mark.parametrize(("name", "by", "unit", "enable", "warning"), [
    ("by_list", "LIST (day) (PARTITION p VALUES IN ('2020-01-01'))", "DAY", "true", "not partitioned by RANGE"),
    ("hourly", "RANGE (day) ()", "HOUR", "true", "needs a DATETIME column"),
    ("misspelt", "RANGE (day) ()", "DAY", "yes", "counts as 'false'"),
    ("disabled", "RANGE (day) ()", "HOUR", "FALSE", None),
    ("daily", "RANGE (day) ()", "DAY", "TRUE", None)])
def test_dynamic_partitioning_warns_if_it_creates_nothing(engine, name, by, unit, enable, warning):
    switch = f"'dynamic_partition.enable' = '{enable}'"
    create = f"""CREATE TABLE d.{name} (day DATE NOT NULL) PARTITION BY {by}
        PROPERTIES ({switch}, 'dynamic_partition.time_unit' = '{unit}', 'dynamic_partition.end' = '2')"""
    with engine.connect() as connection, connection.cursor() as cursor:
        for statement in create, f"ALTER TABLE d.{name} SET ({switch})":
            cursor.execute(statement)
            texts = [text for _, _, text in connection.show_warnings()]
            assert len(texts) == bool(warning) and all(warning in text for text in texts), texts


MONTH = "date_trunc('month', day)"
DERIVED = {  # the query of a view, and the rows that it keeps
    "direct": (f"SELECT {MONTH} AS period, k FROM journal", [3]),
    "nested": (f"WITH m (p, k) AS (SELECT {MONTH}, k FROM journal) SELECT date(s.p) AS period, k FROM (SELECT * FROM m) s", [3]),
    "viewed": ("SELECT m.day AS period, j.k FROM journal j JOIN months m USING (k)", [3]),
    "stacked": ("SELECT * FROM direct", [3]),
    "of_generated": ("SELECT period, k FROM computed_source", [3]),
    "united": (f"SELECT day AS period, k FROM journal WHERE k = 1 UNION ALL SELECT {MONTH}, k FROM journal WHERE k = 3", [3]),
    "by_day": ("SELECT day AS period, k FROM journal", [3]),
    "shifted": ("SELECT date(days_sub(day, 400)) AS period, k FROM journal", [1, 2, 3]),
    "earliest": ("SELECT min(day) AS period, max(k) AS k FROM journal", [3]),
}


def test_a_derived_partition_column_expires_with_its_period(engine):
    with engine.connect(database="d", autocommit=True) as c, c.cursor() as cursor:
        run = cursor.execute
        days = engine.scalar("SELECT datediff(now(), '2021-03-20')")
        tables = {"computed": (MONTH, "(period)", [3]), "computed_twice": (MONTH, "date_trunc('month', period)", [3]),
                  "computed_daily": (MONTH, "date_trunc('day', period)", [3]), "computed_source": (MONTH, "(k)", None),
                  "computed_unknown": ("date(days_sub(day, 400))", "(period)", [1, 2, 3])}
        run("CREATE TABLE journal (day DATE, k INT) PARTITION BY (day)")
        run("INSERT INTO journal VALUES ('2001-01-01', 1), ('2021-02-28', 2), ('2021-03-31', 3)")
        run(f"CREATE VIEW months (day, k) AS SELECT {MONTH}, k FROM journal")
        for name, (expression, by, _) in tables.items():
            run(f"CREATE TABLE {name} (day DATE, k INT, period DATE AS {expression}) PARTITION BY {by}")
            run(f"INSERT INTO {name} SELECT * FROM journal")
        for name, (query, _) in DERIVED.items():
            run(f"CREATE MATERIALIZED VIEW {name} PARTITION BY period REFRESH DEFERRED MANUAL AS {query}")
            run(f"REFRESH MATERIALIZED VIEW {name}")
        kept = {name: case[-1] for name, case in (tables | DERIVED).items() if case[-1]}
        for name in kept:
            run(f"ALTER {'MATERIALIZED VIEW' if name in DERIVED else 'TABLE'} {name} SET ('partition_ttl' = '{days} DAY')")
            assert bool(c.show_warnings()) == (name in ("computed_unknown", "shifted", "earliest")), name
        run("CREATE TABLE last PARTITION BY (day) AS SELECT * FROM journal")
        run("ALTER TABLE last SET ('partition_ttl' = '1 DAY')")
    engine.wait("a round of expiry has ended", lambda: not keys(engine, "last"))
    assert {name: keys(engine, name) for name in kept} == kept
