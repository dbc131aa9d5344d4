"""Schedules, expiry and refreshes over simulated days. ROOST_SOAK=1: every one of 60 days, instead of those around the clock changes."""

import datetime as dt
import os
from zoneinfo import ZoneInfo

import pymysql
import pytest
from clock_fixture import Simulated
from engine_fixture import Engine

FIRST, DAYS = dt.date(2031, 3, 1), 60  # Los Angeles changes its clocks on 9 March, Berlin on 30 March, and Auckland back on 6 April
ZONES = {"west": ZoneInfo("America/Los_Angeles"), "middle": ZoneInfo("Europe/Berlin"), "east": ZoneInfo("Pacific/Auckland")}
CHANGES = {"west": 8, "middle": 29, "east": 36}


class Site:
    """A table that expires, a nightly view and a nightly task in one zone. Both are due at 02:30, which the changes skip or repeat."""

    def __init__(self, engine, name):
        self.engine, self.name, self.zone = engine, name, ZONES[name]
        self.loaded, self.runs, self.seen = [], [], 0
        engine.sql(f"CREATE DATABASE {name}")
        nightly = f"START ('{FIRST} 02:30:00') EVERY (INTERVAL 1 DAY)"
        for statement in (
                "CREATE TABLE recent (at DATETIME, n INT) PARTITION BY date_trunc('hour', at) PROPERTIES ('partition_ttl' = '24 HOUR')",
                f"""CREATE TABLE daily (day DATE, n INT) PARTITION BY RANGE (day) () PROPERTIES ('dynamic_partition.time_unit' = 'DAY',
                    'dynamic_partition.start' = '-2', 'dynamic_partition.end' = '1', 'dynamic_partition.time_zone' = '{self.zone}')""",
                "CREATE TABLE loads (n INT)", "CREATE TABLE runs (at DATETIME)",
                f"CREATE MATERIALIZED VIEW total REFRESH DEFERRED ASYNC {nightly} AS SELECT count(*) AS n FROM loads",
                f"SUBMIT TASK {name} SCHEDULE {nightly} AS INSERT INTO runs SELECT now()"):
            self.sql(statement)

    def sql(self, statement):
        return self.engine.sql(statement, database=self.name, init_command=f"SET time_zone = '{self.zone}'")

    def column(self, query):
        return [row[0] for row in self.sql(query)]

    def check(self, now):
        local = now.astimezone(self.zone).replace(tzinfo=None)
        night = (local - dt.timedelta(hours=2.5)).date()
        if night >= FIRST and (not self.runs or night > self.runs[-1]):
            self.runs.append(night)
            self.seen = len(self.loaded)
        self.engine.wait(f"the task of {local}", lambda: len(self.sql("SELECT * FROM runs")) >= len(self.runs))
        assert [(at - dt.timedelta(hours=2.5)).date() for at in self.column("SELECT at FROM runs ORDER BY 1")] == self.runs
        self.engine.wait(f"the view at {local}", lambda: self.column("SELECT n FROM total") == [self.seen][:len(self.runs)])
        old = {n for n, at in enumerate(self.loaded) if now - at > dt.timedelta(hours=40)}
        self.engine.wait(f"expiry at {local}", lambda: not old & set(self.column("SELECT n FROM recent")))
        assert {n for n, at in enumerate(self.loaded) if now - at <= dt.timedelta(hours=24)} <= set(self.column("SELECT n FROM recent"))
        kept = [n for n, at in enumerate(self.loaded) if (local.date() - at.astimezone(self.zone).date()).days <= 2]
        self.engine.wait(f"dynamic partitions at {local}", lambda: self.column("SELECT n FROM daily ORDER BY 1") == kept and
                         f"p{local:%Y%m%d}" in str(self.sql("SHOW PARTITIONS FROM daily")))
        for table, value in ("recent", "now(), "), ("daily", "current_date(), "), ("loads", ""):
            self.sql(f"INSERT INTO {table} VALUES ({value}{len(self.loaded)})")
        self.loaded.append(now)


def moments():
    """Each with the sites to check. All are checked whenever a night has passed."""
    midnight = dt.datetime.combine(FIRST, dt.time(), dt.UTC)
    found = {midnight + dt.timedelta(days=day, hours=20) for day in (range(DAYS) if os.environ.get("ROOST_SOAK") else (0, DAYS - 1))}
    for name, day in CHANGES.items():
        before = dt.datetime.combine(FIRST + dt.timedelta(days=day), dt.time(1, 45), ZONES[name]).astimezone(dt.UTC)
        found |= {before + dt.timedelta(hours=hours) for hours in (-23.5, 0, 0.9, 1.4, 1.9)}
    return sorted(found)


@pytest.mark.long("variants")
def test_sixty_days_across_clock_changes():
    engine = Simulated(be=1)
    engine.jump(dt.datetime.combine(FIRST, dt.time(), dt.UTC) - dt.timedelta(days=1))
    with engine:
        sites = [Site(engine, name) for name in ZONES]
        for step, now in enumerate(moments()):
            engine.jump(now)
            for site in sites:
                site.check(now)
            if step == 3:
                engine.processes["fe"].stop()
                engine.start_fe()
                engine.wait_alive()


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


def test_deferred_and_excluded_tables_start_no_refresh_and_failures_show(engine):
    def state(view):
        return engine.sql("SELECT last_refresh_state, last_refresh_error_message FROM information_schema.materialized_views "
                          f"WHERE table_name = '{view}'")[0]

    for statement in ("CREATE TABLE a (k INT)", "CREATE TABLE b (k INT)", "INSERT INTO a VALUES (1)",
                      """CREATE MATERIALIZED VIEW late REFRESH DEFERRED ASYNC PROPERTIES ('excluded_trigger_tables' = 'b')
                         AS SELECT k FROM a UNION ALL SELECT k FROM b""",
                      "CREATE MATERIALIZED VIEW picky REFRESH ASYNC AS SELECT k, assert_true(k < 5) AS ok FROM b",
                      "INSERT INTO b VALUES (7)"):
        engine.sql(statement, database="d")
    engine.wait("the refresh fails", lambda: state("picky")[0] == "FAILED")
    assert "assert_true" in state("picky")[1]
    assert state("late") == (None, "")
    assert "REFRESH DEFERRED ASYNC" in engine.rows("SHOW MATERIALIZED VIEWS FROM d LIKE 'la%'")[0]["text"]
    engine.sql("INSERT INTO d.a VALUES (2)")
    engine.wait("a load triggers it", lambda: len(engine.sql("SELECT * FROM d.late")) == 3)
    engine.sql("TRUNCATE TABLE d.b")
    engine.sql("REFRESH MATERIALIZED VIEW d.picky")
    assert state("picky") == ("SUCCESS", "")


def test_refreshing_a_range_of_partitions(engine):
    for statement in ("CREATE TABLE sales (day DATE, n INT) PARTITION BY date_trunc('day', day)",
                      "INSERT INTO sales VALUES ('2025-01-31', 1), ('2025-02-01', 2), ('2025-02-20', 4), ('2025-03-01', 8)",
                      """CREATE MATERIALIZED VIEW by_day PARTITION BY date_trunc('month', day) REFRESH DEFERRED MANUAL
                         AS SELECT day, sum(n) AS n FROM sales GROUP BY day""",
                      "REFRESH MATERIALIZED VIEW by_day PARTITION START ('20250210') END ('2025-03-01')"):
        engine.sql(statement, database="d")
    assert engine.sql("SELECT sum(n) FROM d.by_day") == ((6,),)
    with pytest.raises(pymysql.MySQLError, match="Invalid partition value 'x'"):
        engine.sql("REFRESH MATERIALIZED VIEW d.by_day PARTITION START ('x') END ('y')")
    engine.sql("REFRESH MATERIALIZED VIEW d.by_day")
    assert engine.sql("SELECT sum(n) FROM d.by_day") == ((15,),)


def monthly_view(engine, name, clauses):
    """Returns a function that runs SQL in a new database with a table t of three months and its view v."""
    def sql(statement):
        return [row[0] for row in engine.sql(statement, database=name)]

    engine.sql(f"CREATE DATABASE {name}")
    sql("CREATE TABLE t (day DATE, n INT) PARTITION BY date_trunc('month', day)")
    sql("INSERT INTO t VALUES ('2025-01-05', 1), ('2025-02-05', 2), ('2025-03-05', 4)")
    sql(f"CREATE MATERIALIZED VIEW v PARTITION BY date_trunc('month', day) {clauses} AS SELECT day, sum(n) AS n FROM t GROUP BY day")
    return sql


def test_a_partial_refresh_keeps_a_replaced_partition(engine):
    sql = monthly_view(engine, "replaced", "REFRESH MANUAL")
    sql("ALTER TABLE t DROP PARTITION p202501")
    sql("INSERT INTO t VALUES ('2025-01-05', 1), ('2025-02-05', 20), ('2025-03-05', 40)")
    sql("REFRESH MATERIALIZED VIEW v PARTITION START ('2025-03-01') END ('2025-04-01')")
    assert sql("SELECT n FROM v ORDER BY day") == [1, 2, 44]


def test_refreshing_listed_partitions(engine):
    sql = monthly_view(engine, "listed", "REFRESH DEFERRED MANUAL")
    sql("REFRESH MATERIALIZED VIEW v PARTITION ('2025-01-01', '2025-03-01') WITH SYNC MODE")
    assert sql("SELECT n FROM v ORDER BY day") == [1, 4]


@pytest.mark.parametrize("rule", ["partition_live_number", "partition_ttl_number"])
def test_expired_partitions_of_a_view_stay_expired(engine, rule):
    sql = monthly_view(engine, rule, f"REFRESH MANUAL PROPERTIES ('{rule}' = '2', 'query_rewrite_consistency' = 'loose')")
    engine.wait("January expires", lambda: sql("SELECT n FROM v ORDER BY day") == [2, 4])
    assert sql("SELECT sum(n) FROM t") == [7]
    sql("INSERT INTO t VALUES ('2025-02-05', 20)")
    sql("REFRESH MATERIALIZED VIEW v")
    assert sql("SELECT n FROM v ORDER BY day") == [22, 4]
    sql(f"ALTER MATERIALIZED VIEW v SET ('{rule}' = '-1')")
    sql("REFRESH MATERIALIZED VIEW v")
    assert sql("SELECT n FROM v ORDER BY day") == [1, 22, 4]


def test_automatic_refreshes_cover_only_the_newest_partitions(engine):
    sql = monthly_view(engine, "limited", "REFRESH ASYNC PROPERTIES ('auto_refresh_partitions_limit' = '1')")
    engine.wait("the first refresh covers all", lambda: sql("SELECT n FROM v ORDER BY day") == [1, 2, 4])
    sql("INSERT INTO t VALUES ('2025-01-05', 10), ('2025-03-05', 40)")
    engine.wait("March is refreshed", lambda: 44 in sql("SELECT n FROM v"))
    assert sql("SELECT n FROM v ORDER BY day") == [1, 2, 44]
    sql("REFRESH MATERIALIZED VIEW v")
    assert sql("SELECT n FROM v ORDER BY day") == [11, 2, 44]
    assert "MaterializedView: v" in str(engine.sql("EXPLAIN SELECT sum(n) FROM limited.t"))
    sql("ALTER MATERIALIZED VIEW v SET ('enable_query_rewrite' = 'false')")
    assert "switched off" in str(engine.sql("EXPLAIN SELECT sum(n) FROM limited.t"))


def test_a_task_shows_its_schedule_and_takes_variables(engine):
    engine.sql("CREATE TABLE d.zoned (at STRING)")
    with engine.connect() as connection, connection.cursor() as cursor:
        cursor.execute("""SUBMIT TASK zoned SCHEDULE EVERY (INTERVAL 1 DAY) PROPERTIES ('session.time_zone' = '+09:00')
                          AS INSERT INTO d.zoned SELECT from_unixtime(0)""")
        cursor.execute("SELECT @@time_zone")
        assert cursor.fetchone() == ("UTC",)
    engine.wait("the task runs", lambda: engine.sql("SELECT * FROM d.zoned") == (("1970-01-01 09:00:00",),))
    assert "EVERY(86400 SECONDS)" in engine.sql("SELECT schedule FROM information_schema.tasks WHERE task_name = 'zoned'")[0][0]


def test_renaming_a_database_warns_of_its_scheduled_tasks():
    with Engine(be=1) as engine, engine.connect() as link, link.cursor() as cursor:
        for db, schedule in ("nightly", "SCHEDULE EVERY (INTERVAL 1 DAY)"), ("once", ""):
            engine.sql(f"CREATE DATABASE {db}")
            engine.sql("CREATE TABLE t (k INT)", database=db)
            engine.sql(f"SUBMIT TASK {db} {schedule} AS INSERT INTO t VALUES (1)", database=db)
        engine.wait("both runs", lambda: len(engine.sql("SELECT 1 FROM information_schema.task_runs WHERE state = 'SUCCESS'")) == 2)
        cursor.execute("ALTER DATABASE once RENAME a")
        assert not link.show_warnings()
        cursor.execute("ALTER DATABASE nightly RENAME b")
        assert "Scheduled tasks still use the database name 'nightly'" in str(link.show_warnings())
