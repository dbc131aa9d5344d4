"""Upgrades from real builds of earlier releases, and rollbacks to them, under writes. With -s the tests print their figures."""

import contextlib
import itertools
import json
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import boto3
import pymysql
import pytest

from disk_fixture import s3_access
from engine_fixture import BUILD, PATIENCE
from faults_fixture import S3_PASSWORD, S3_USER, SOAK, call
from freezing import freeze
from ha_fixture import Replicated
from issuer_fixture import Issuer
from releases import release
from tools.tiers import PREVIOUS_LEVEL, PREVIOUS_RELEASE

LEVELS = {PREVIOUS_RELEASE: PREVIOUS_LEVEL, "1a3cc7bb": 17, "8a75aafb": 15, "375d6c57": 14, "a60edcb6": 12, "94ea88d": 11}
HOLD = "roost_feature_level_hold"
TABLES = {"log": "(k INT, v INT) DUPLICATE KEY (k)", "keyed": "(k INT NOT NULL, v INT) PRIMARY KEY (k)"}


class Mixed(Replicated):
    """Each process starts from the programs in `build`."""

    def __init__(self, build, **options):
        super().__init__(**options)
        self.build = build

    def start(self, name, *argv):
        return super().start(name, *(self.build / a.name if getattr(a, "parent", None) == BUILD else a for a in argv))

    def switch(self, name, build):
        self.build = build
        self.restart(name, how=signal.SIGINT)

    def level(self):
        row, = self.rows("SHOW PROC '/feature_level'")
        return row["Level"], row["State"]

    def files(self, name):
        folder = self.folder / ("meta" + name[2:] if name.startswith("fe") else name)
        return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in folder.rglob("*")}


class Writer(threading.Thread):
    """Inserts into each table in turn, and remembers the acknowledged keys."""

    def __init__(self, e):
        super().__init__(daemon=True)
        self.e, self.ended, self.acknowledged = e, threading.Event(), {table: set() for table in TABLES}
        e.sql("CREATE DATABASE d")
        for table, columns in TABLES.items():
            e.sql(f"CREATE TABLE d.{table} {columns} DISTRIBUTED BY HASH(k) BUCKETS 1")

    def run(self):
        for k, table in enumerate(itertools.cycle(TABLES)):
            if self.ended.wait(0.2):
                return
            with contextlib.suppress(pymysql.MySQLError, IndexError):  # the second: no FE runs
                self.e.sql(f"INSERT INTO d.{table} VALUES ({k}, {k})")
                self.acknowledged[table].add(k)

    def check(self):
        """Waits for a new row in each table, then reads all."""
        before = {table: len(keys) for table, keys in self.acknowledged.items()}
        self.e.wait("new rows", lambda: all(len(self.acknowledged[table]) > n for table, n in before.items()))
        for table in TABLES:
            wanted = set(self.acknowledged[table])
            found = [k for k, in self.e.sql(f"SELECT k FROM d.{table} WHERE k = v")]
            assert wanted <= set(found) and len(found) == len(set(found))


@contextlib.contextmanager
def writing(e):
    writer = Writer(e)
    writer.start()
    try:
        writer.check()
        yield writer
    finally:
        writer.ended.set()
        writer.join()
    print(f"\n{sum(map(len, writer.acknowledged.values()))} acknowledged rows, none lost")


def assert_refused(e, name, old, message="Is a directory"):
    e.kill(name, signal.SIGINT)
    before = e.files(name)
    e.build = old
    e.back(name)
    process = e.processes.pop(name)
    assert process.popen.wait(PATIENCE) != 0 and message in process.tail(3)
    assert e.files(name) == before
    e.build = BUILD
    e.back(name)
    e.wait_together()
    e.wait_alive()


@pytest.mark.parametrize(("commit", "nodes"), [
    (PREVIOUS_RELEASE, 1), *(pytest.param(commit, 1, marks=pytest.mark.long("faults")) for commit in ("8a75aafb", "a60edcb6")),
    *(pytest.param(commit, 3, marks=pytest.mark.soak) for commit in LEVELS)])
def test_each_step_can_be_rolled_back_until_the_level_rises(commit, nodes):
    old, level = release(commit), LEVELS[commit]
    with Mixed(old, fes=nodes, be=nodes, fe_conf=f"{HOLD} = {level}") as e, writing(e) as writer:
        order = [*(f"be{i}" for i in range(nodes)), *(e.name(i) for i in reversed(range(nodes)))]
        for name in order:
            for build in (BUILD, old, BUILD) if SOAK else (BUILD,):
                e.switch(name, build)
                writer.check()
        rises = level < 21
        assert e.level() == (level, "HELD" if rises else "CURRENT")
        assert f"roost_fe_feature_level_held {rises:d}" in call(e.http_port, "GET", "/metrics")[2]
        if level == 11:
            with pytest.raises(pymysql.MySQLError, match="feature level 12"):
                e.sql("ALTER DATABASE d RENAME other")
        for name, build in [*((name, old) for name in reversed(order)), *((name, BUILD) for name in order)]:
            e.switch(name, build)
            writer.check()
        e.sql(f"ADMIN SET FRONTEND CONFIG ('{HOLD}' = '0')")
        e.wait("the level rises", lambda: e.level() == (21, "CURRENT") and (e.folder / "be0/roost.lock").is_dir())
        for name in ("fe", "be0") if rises else ():
            assert_refused(e, name, old, "use a newer release" if level > 12 else "Is a directory")
            writer.check()


@pytest.mark.long("faults")
def test_directory_features_wait_for_level_20():
    provider = ("CREATE GROUP PROVIDER {} PROPERTIES ('type' = 'ldap', 'ldap_bind_base_dn' = 'dc=example', "
                "'ldap_group_filter' = '(cn=*)', 'ldap_conn_url' = {})").format
    newer = ["GRANT IMPERSONATE ON EXTERNAL GROUP finance TO ann", provider("two", "'ldap://127.0.0.1,ldap://127.0.0.2'"),
             provider("nested", "'ldap://127.0.0.1', 'roost_nested_groups' = 'true'")]
    with Mixed(release(PREVIOUS_RELEASE), fes=3, be=0) as e, Issuer() as issuer:
        def admits(sub, fe):
            bearer = {"Authorization": "Bearer " + issuer.keys[0].token(sub, name="ann")}
            return call(e.fe_ports[fe][0], "GET", "/api/roost/ui", headers=bearer)[0] == 200

        e.sql(f"CREATE USER ann IDENTIFIED WITH authentication_jwt AS '{json.dumps({'jwks_url': issuer.url, 'principal_field': 'name'})}'")
        for fe in 2, 1:
            e.switch(e.name(fe), BUILD)
            assert all(admits(f"person {i}", i) for i in range(3))
            for statement in newer:
                with pytest.raises(pymysql.MySQLError, match="feature level 20"):
                    e.sql(statement, fe=fe)
        e.switch("fe", BUILD)
        e.wait("the level rises", lambda: e.level() == (21, "CURRENT"))
        for statement in newer:
            e.sql(statement, fe=0)
        assert [admits(sub, 0) for sub in ("first", "second", "first")] == [True, False, True]


@pytest.mark.long("faults")
def test_the_policies_of_level_18_are_migrated():
    with Mixed(release(PREVIOUS_RELEASE), fes=1, be=1, fe_conf=f"{HOLD} = 18") as e:
        for statement in ("CREATE DATABASE d", "CREATE USER mia DEFAULT ROLE db_admin", "CREATE TABLE d.rights AS SELECT 1 k",
                          "CREATE ROW ACCESS POLICY d.p AS (k INT) RETURNS BOOLEAN -> k IN (SELECT k FROM rights) AND k < 2",
                          *(f"CREATE TABLE d.{name} (k INT) WITH ROW ACCESS POLICY d.p" for name in ("kept", "dropped", "lost")),
                          "DROP TABLE d.dropped", "DROP TABLE d.lost", "CREATE TABLE d.lost (k INT)"):
            e.sql(statement)
        for name in "be0", "fe":
            e.switch(name, BUILD)
        e.sql(f"ADMIN SET FRONTEND CONFIG ('{HOLD}' = '0')")
        e.wait("the level rises", lambda: e.level() == (21, "CURRENT"))
        e.sql("CREATE TABLE d.dropped AS SELECT 1 k UNION ALL SELECT 2")
        e.restart("fe")
        assert e.sql("SELECT k FROM d.dropped", user="mia") == ((1,),)
        assert sorted(e.sql("SELECT ref_object_name, ref_object_type FROM information_schema.policy_references")) == [
            ("dropped", "RECYCLE BIN"), ("dropped", "TABLE"), ("kept", "TABLE"), ("lost", "RECYCLE BIN")]
        e.sql("ALTER TABLE d.rights RENAME COLUMN k TO renamed")
        with pytest.raises(pymysql.MySQLError, match="Unknown column"):
            e.sql("SELECT k FROM d.kept", user="mia")


@pytest.mark.long("faults")
def test_the_level_waits_for_every_worker_and_then_rejects_older_ones():
    with Mixed(release("a60edcb6"), fes=1, be=1) as e:
        e.switch("fe", BUILD)
        assert e.sql("SHOW PROC '/feature_level'") == ((12, 21, "WAITING", f"BE {e.addresses['be0']}"),)
        e.switch("be0", BUILD)
        e.wait("the level rises", lambda: e.level() == (21, "CURRENT"))
        e.build = release("a60edcb6")
        e.start_worker("cn", "cn0")
        e.wait("it is rejected", lambda: "feature level 12" in e.nodes("cn")[0]["ErrMsg"])
        assert e.alive("cn") == 0


@pytest.mark.long("faults")
def test_a_transaction_on_a_new_follower_loses_no_upsert_under_an_old_leader():
    def commit(connection):
        try:
            connection.query("COMMIT")
        except pymysql.MySQLError as error:
            return error.args[0]
        return 0

    with Mixed(release("a60edcb6"), fes=1, be=1) as e, ThreadPoolExecutor() as pool:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT NOT NULL, changed INT, loaded INT) PRIMARY KEY (k) DISTRIBUTED BY HASH(k) BUCKETS 1")
        e.sql("INSERT INTO d.t VALUES (1, 0, 0)")
        e.switch("be0", BUILD)
        e.add_fe(1, "OBSERVER")  # it never leads
        update, insert = "UPDATE d.t SET changed = changed + 1", "INSERT INTO d.t VALUES (2, 0, 0)"
        with e.connect(fe=0) as loader, e.connect(fe=1) as updater:
            for statement in "BEGIN", update, insert:
                updater.query(statement)
            for statement in "INSERT INTO d.t VALUES (3, 0, 0)", "BEGIN", "INSERT INTO d.t VALUES (1, 0, 1)":
                loader.query(statement)
            # The upsert commits while the follower waits for the BE to compare the transaction's keys with key 3.
            backend = e.processes["be0"].popen
            freeze(backend.pid)
            outcome = pool.submit(commit, updater)
            time.sleep(1)
            loaded = commit(loader)
            backend.send_signal(signal.SIGCONT)
            assert loaded == 0 and outcome.result() in (0, 1213)
            assert e.scalar("SELECT loaded FROM d.t WHERE k = 1") == 1
            for statement in "BEGIN", insert, update:
                updater.query(statement)
            assert commit(updater) == 1235


@pytest.mark.long("faults")
def test_a_held_cluster_stores_only_expressions_that_the_previous_release_runs():
    exact = {"months BIGINT": "date_diff('month', a, b)", "units BIGINT": "date_diff(unit, a, b)",
             "doc JSON": "json_object('a', s, 'b', json_array(s, date_diff('day', a, b)))", "padded STRING": "lpad(s, 3, '0')"}
    times = [None, "2023-02-28", "2023-11-30 12:00:00", "2024-01-31", "2024-01-31 12:00:00", "2024-02-28", "2024-02-29 06:00:00"]
    texts = itertools.cycle([None, "", "42", "null", '{"b": 1.50, "a": [1]}', 'é"\\\n\x01/', "{a", "007", "1e999"])
    units = [None, "YEAR", "quarters", "week", "hour", "millisecond"]
    rows = [(*row, next(texts)) for row in itertools.product(units, times, times)]
    with Mixed(BUILD, fes=1, be=1, fe_conf=f"{HOLD} = 12") as e:
        e.sql("CREATE DATABASE d")
        generated = ", ".join(f"{column} AS {expression}" for column, expression in exact.items())
        with e.connect() as connection, connection.cursor() as cursor:
            cursor.execute(f"CREATE TABLE d.t (unit VARCHAR(20), a DATETIME, b DATETIME, s STRING, {generated})")
            assert not connection.show_warnings()
            cursor.execute("CREATE TABLE d.u (k INT, s STRING) PARTITION BY (coalesce(cardinality(CAST(s AS MAP<INT, INT>)), 0))")
            for column in "m MAP<INT, INT>", "j ARRAY<JSON>":
                cursor.execute(f"ALTER TABLE d.u ADD COLUMN {column} AS s")
                assert "previous release's parsing" in connection.show_warnings()[0][2]
        e.sql("ALTER TABLE d.u ADD COLUMN day STRING AS jodatime_format(to_tera_date(concat('2024/03/0', k), 'yyyy/mm/dd'), "
              "'d ''week''')")
        with pytest.raises(pymysql.MySQLError, match="feature level 13"):
            e.sql("ALTER TABLE d.t ADD COLUMN weekday STRING AS jodatime_format(a, 'e')")
        for name in "fe", "be0":
            e.switch(name, release("a60edcb6"))
        with e.connect() as connection, connection.cursor() as cursor:
            cursor.executemany("INSERT INTO d.t VALUES (%s, %s, %s, %s)", rows)
        with pytest.raises(pymysql.MySQLError, match="does not know the unit"):
            e.sql("INSERT INTO d.t VALUES ('m', '2024-01-01', '2024-01-02', '')")
        e.sql("INSERT INTO d.u VALUES (1, '{1=2}'), (2, '{1:2}'), (3, '[1]')")
        assert e.sql("SELECT m[1], cardinality(j) FROM d.u ORDER BY k") == ((2, None), (None, None), (None, 1))
        assert e.scalar("SELECT day FROM d.u WHERE k = 2") == "2 week"
        for name in "be0", "fe":
            e.switch(name, BUILD)
        stored = e.sql("SELECT months, units, doc, padded FROM d.t ORDER BY unit, a, b")
        assert len(stored) == len(rows) and stored == e.sql(f"SELECT {', '.join(exact.values())} FROM d.t ORDER BY unit, a, b")
        assert e.scalar("SELECT count(*) FROM d.u WHERE coalesce(cardinality(CAST(s AS MAP<INT, INT>)), 0) = 1") == 2
        e.sql(f"ADMIN SET FRONTEND CONFIG ('{HOLD}' = '0')")
        e.wait("the level rises", lambda: e.level() == (21, "CURRENT"))
        e.sql("ALTER TABLE d.u ADD COLUMN corrected MAP<INT, INT> AS s")
        assert e.scalar("SELECT corrected[1] FROM d.u WHERE k = 2") == 2


def test_stored_time_functions_keep_their_values_when_the_level_rises():
    exact = ["from_unixtime(k * 9000000, '%Y%m%d %T', 'CST')", "to_datetime(k, 3)", "unix_timestamp(t)",
             "convert_tz(t, '-03:30', 'Europe/Paris')"]
    corrected = ["convert_tz(t, 'Europe/Paris', 'UTC')", "str2date(s, '%Y-%m-%d')", "time_format(concat(-k, ':00:00'), '%H')"]
    with Mixed(BUILD, fes=1, be=1, fe_conf=f"{HOLD} = 14") as e, e.connect(init_command="SET time_zone = '+05:30'") as connection:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT, t DATETIME, s STRING) PARTITION BY str2date(s, '%Y-%m-%d')")
        e.sql("CREATE TABLE d.ranges (s STRING) PARTITION BY RANGE (str2date(s, '%Y-%m-%d')) "
              "(PARTITION old VALUES LESS THAN ('2020-01-01'), PARTITION recent VALUES LESS THAN ('2024-01-01'), "
              "PARTITION new VALUES LESS THAN ('2030-01-01'))")
        for i, expression in enumerate(exact + corrected):
            connection.query(f"ALTER TABLE d.t ADD COLUMN c{i} STRING AS {expression}")
            assert bool(connection.show_warnings()) == (expression in corrected), expression
        e.sql(f"ADMIN SET FRONTEND CONFIG ('{HOLD}' = '0')")
        e.wait("the level rises", lambda: e.level() == (21, "CURRENT"))
        e.sql("INSERT INTO d.t VALUES (1, '2024-07-01', '2024-01-02'), (2, '2024-12-01', '2024-01-03')")
        count = f"SELECT count(*) FROM d.t WHERE {corrected[1]} = '2024-01-02'"
        assert "1/2" in str(e.sql(f"EXPLAIN {count}"))
        e.sql("INSERT INTO d.t VALUES (3, '2023-10-29 02:30:00', '24-01-02')")
        assert e.scalar(count) == 2
        e.sql("INSERT INTO d.ranges VALUES ('24-01-02'), ('2024-01-02'), ('2021-01-02')")
        count = f"SELECT count(*) FROM d.ranges WHERE {corrected[1]} >= '2024-01-02'"
        assert e.scalar(count) == 2 and "2/3" in str(e.sql(f"EXPLAIN {count}"))
        assert e.scalar(f"SELECT count(*) FROM d.ranges WHERE {corrected[1]} < '2020-01-01'") == 0
        assert e.sql("SELECT c4, c5 FROM d.t WHERE k = 3") == (("2023-10-29 01:30:00", "0024-01-02"),)
        same = " AND ".join(f"c{i} = CAST({expression} AS STRING)" for i, expression in enumerate(exact))
        assert e.sql(f"SELECT count(*) FROM d.t WHERE {same}", init_command="SET time_zone = '+05:30'") == ((3,),)


def test_an_expression_without_an_older_form_is_rejected():
    with Mixed(BUILD, fes=1, be=1, fe_conf=f"{HOLD} = 11") as e:
        e.sql("CREATE DATABASE d")
        with pytest.raises(pymysql.MySQLError, match="cannot store this expression"):
            e.sql("CREATE TABLE d.t (k INT, s STRING, g BOOLEAN AS s LIKE s)")


@pytest.mark.long("faults")
def test_conditions_match_the_partition_expressions_of_the_previous_release():
    unchanged = {"date_diff('day', t, '2024-01-31')": 29, "date_format(t, '%Y%m')": "'202402'", "year(t)": 2024,
                 "substr(s, 1, 4)": "'2024'", "str2date(s, '%Y-%m-%d')": "'2024-02-29'",
                 "to_tera_date(s, 'yyyy-mm-dd')": "'2024-02-29'", "greatest(k, 0)": 1}
    corrected = "date_diff('MONTH', t, '2024-01-31')"
    with Mixed(release("a60edcb6"), fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        for i, expression in enumerate([corrected, *unchanged]):
            e.sql(f"CREATE TABLE d.t{i} (k INT, s VARCHAR(20), t DATETIME) PARTITION BY ({expression})")
            e.sql(f"INSERT INTO d.t{i} VALUES (1, '2024-02-29', '2024-02-29'), (2, '2025-01-01', '2025-01-01')")
        was_null = "to_tera_date(s, 'yyyy-mm')"
        e.sql(f"CREATE TABLE d.nulls (k INT, s VARCHAR(20)) PARTITION BY ({was_null})")
        e.sql("INSERT INTO d.nulls VALUES (1, '2024-02')")
        for name in "be0", "fe":
            e.switch(name, BUILD)
        assert e.sql(f"SELECT k FROM d.t0 WHERE {corrected} = 1") == ((1,),)
        assert e.sql(f"SELECT k FROM d.nulls WHERE {was_null} IS NULL") == ()
        e.sql(f"ALTER TABLE d.nulls DROP PARTITIONS WHERE {was_null} IS NULL")
        assert e.sql("SELECT k FROM d.nulls") == ((1,),)
        with e.connect() as connection:
            connection.query(f"ALTER TABLE d.t0 DROP PARTITIONS WHERE {corrected} < 6")
            assert "earlier release" in connection.show_warnings()[0][2]
        assert e.sql("SELECT k FROM d.t0") == ((2,),)
        for i, (expression, value) in enumerate(unchanged.items(), 1):
            e.sql(f"ALTER TABLE d.t{i} DROP PARTITIONS WHERE {expression} = {value}")
            assert e.sql(f"SELECT k FROM d.t{i}") == ((2,),), expression


@pytest.mark.long("faults")
def test_partition_expressions_with_date_arithmetic_prune_after_an_upgrade():
    expressions = ["if(day < DATE '2025-03-01' + INTERVAL 1 MONTH, 1, NULL)",
                   "CASE WHEN day BETWEEN '2025-03-01' AND last_day(DATE '2025-03-01') THEN 1 END",
                   "nullif(if(year(day) IN (year(DATE '2025-03-01'), 1999) AND k > 0, 1, 0), 0)",
                   "length(if(date_sub(date_trunc('month', DATE '2025-03-09'), -40) > day, 'a', NULL))"]

    def create(prefix):
        for i, expression in enumerate(expressions):
            e.sql(f"CREATE TABLE d.{prefix}{i} (k INT, day DATE) PARTITION BY ({expression})")
            e.sql(f"INSERT INTO d.{prefix}{i} VALUES (1, '2025-03-31'), (2, '2026-04-01')")

    with Mixed(release("1a3cc7bb"), fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        create("old")
        for name in "be0", "fe":
            e.switch(name, BUILD)
        create("new")
        for prefix, (i, expression) in itertools.product(("old", "new"), enumerate(expressions)):
            query = f"SELECT k FROM d.{prefix}{i} WHERE {expression} = 1"
            assert "1/2" in str(e.sql(f"EXPLAIN {query}")), query
            for _ in range(3):  # also from a cached plan
                assert e.sql(query) == ((1,),)
                assert (2,) in e.sql(query.replace("2025-03", "2026-04"))
            with e.connect() as connection:
                connection.query(f"ALTER TABLE d.{prefix}{i} DROP PARTITIONS WHERE {expression} IS NULL")
                assert not connection.show_warnings()
            assert e.sql(f"SELECT k FROM d.{prefix}{i}") == ((1,),)


@pytest.mark.long("faults")
def test_definitions_with_corrected_expressions_work_after_an_upgrade():
    fields = ["hour(s)", "extract(HOUR FROM s)", "minute(s) DIV 2"]
    gross = "gross DECIMAL(22, 2) AS a * r * (1 + round(p, 2) / 100)"
    with Mixed(release("1a3cc7bb"), fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        for i, field in enumerate(fields):
            e.sql(f"CREATE TABLE d.t{i} (k INT, s VARCHAR(30)) PARTITION BY ({field})")
            e.sql(f"INSERT INTO d.t{i} VALUES (1, '08:16:12'), (2, '2026-01-01 08:16:00'), (3, '2026-01-01 09:30:00')")
        e.sql(f"CREATE TABLE d.g (a DECIMAL(19, 4), r DECIMAL(20, 10), p DECIMAL(9, 6), {gross})")
        e.sql("CREATE MATERIALIZED VIEW d.due REFRESH MANUAL AS WITH RECURSIVE r (n, day) AS (SELECT 1, DATE '2026-01-31' FROM d.g "
              "UNION ALL SELECT n + 1, date_format(day + INTERVAL 1 MONTH, '%Y-%m-01') FROM r WHERE n < 2) SELECT n, day FROM r")
        for name in "be0", "fe":
            e.switch(name, BUILD)
        for i, field in enumerate(fields):
            query = f"SELECT k FROM d.t{i} WHERE {field} = 8 ORDER BY k"
            assert "partitions=2/3" in str(e.sql(f"EXPLAIN {query}")), query
            assert e.sql(query) == ((1,), (2,))
        e.sql("INSERT INTO d.g VALUES (100, 2, 10)")
        e.sql("REFRESH MATERIALIZED VIEW d.due WITH SYNC MODE")
        assert e.sql("SELECT day FROM d.due WHERE n = 2") == (("2026-02-01",),)
        e.sql(f"ALTER TABLE d.g MODIFY COLUMN {gross}")
        e.sql("INSERT INTO d.g VALUES (2e9, 90000, 10)")
        assert e.sql("SELECT gross FROM d.g ORDER BY 1") == ((220,), (198 * 10**12,))


@pytest.mark.long("faults")
def test_a_generated_column_with_date_arithmetic_is_checked_after_an_upgrade():
    with Mixed(release("1a3cc7bb"), fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT, day DATE, g DECIMAL(4, 0) AS if(day < last_day(DATE '2025-03-01'), CAST(k || '0' AS INT), 0))",
              init_command="SET sql_mode = 'PIPES_AS_CONCAT'")
        for build in e.build, BUILD:
            for name in "be0", "fe":
                e.switch(name, build)
            with pytest.raises(pymysql.MySQLError, match="(?i)overflow|out of range"):
                e.sql("INSERT INTO d.t VALUES (5000, '2025-01-01')", init_command="SET sql_mode = 'ERROR_IF_OVERFLOW'")


@pytest.mark.long("faults")
def test_materialized_views_with_float_and_wide_columns():
    total, part = "SELECT coalesce(sum(a), max(r)) v, b FROM d.t GROUP BY b", "SELECT max(b * f) v FROM d.t"
    with Mixed(release("8a75aafb"), fes=1, be=1) as e:
        for text in ("CREATE DATABASE d", "CREATE TABLE d.t (a DECIMAL(18, 2), r DECIMAL(22, 22), b BIGINT, f FLOAT)",
                     "INSERT INTO d.t SELECT 9e15, 0.5, 123456789, 1 FROM TABLE(generate_series(1, 4))",
                     "CREATE VIEW d.v AS SELECT a FROM d.t"):
            e.sql(text)
        for name, query in ("total", total), ("part", part), ("of_view", "SELECT coalesce(round(a, 0), a) v FROM d.v"):
            e.sql(f"CREATE MATERIALIZED VIEW d.{name} DISTRIBUTED BY RANDOM REFRESH MANUAL AS {query}")
            e.sql(f"REFRESH MATERIALIZED VIEW d.{name} WITH SYNC MODE")
        for name in "fe", "be0":
            e.switch(name, BUILD)
            assert e.scalar("SELECT coalesce(sum(a), min(r)) FROM d.t") == 36 * 10**15
        e.sql("REFRESH MATERIALIZED VIEW d.total WITH SYNC MODE")
        assert (e.scalar(total), e.scalar(part)) == (36 * 10**15, 123456789)
        e.sql("CREATE OR REPLACE VIEW d.v AS SELECT a FROM d.t WHERE a < 0")
        e.sql("REFRESH MATERIALIZED VIEW d.of_view WITH SYNC MODE")
        assert e.scalar("SELECT count(*) FROM d.of_view") == 0


@pytest.mark.long("faults")
@pytest.mark.parametrize("commit", [PREVIOUS_RELEASE, "8a75aafb"])
def test_materialized_views_still_answer_queries_after_an_upgrade(commit):
    measures = "sum(a)", "sum(a * r)", "sum(a * r * r)", "sum(round(a * r, 2))", "sum(a / r)", "count(*)"
    views = {f"m{i}": f"SELECT k, {measure} v FROM d.t GROUP BY k" for i, measure in enumerate(measures)}

    def unused():
        return [query for name, query in views.items() if f"MaterializedView: {name}" not in str(e.sql(f"EXPLAIN {query}"))]

    with Mixed(release(commit), fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT, a DECIMAL(12, 2), r DECIMAL(12, 10))")
        e.sql("INSERT INTO d.t SELECT g % 3, g, 1.0123456789 FROM TABLE(generate_series(1, 1000)) s(g)")
        for name, query in views.items():
            e.sql(f"CREATE MATERIALIZED VIEW d.{name} DISTRIBUTED BY RANDOM REFRESH MANUAL AS {query}")
            e.sql(f"REFRESH MATERIALIZED VIEW d.{name} WITH SYNC MODE")
        assert not unused()
        for name in "be0", "fe":
            e.switch(name, BUILD)
        assert not unused()


def check_views_across_releases(e, table, conditions):
    """Views of `table` (day, k) stay fresh, or lack only the new row, through an upgrade and a rollback."""
    views = {f"m{i}": f"SELECT k, count(*) n FROM {table} WHERE {condition} GROUP BY k" for i, condition in enumerate(conditions)}

    def check(state):
        for name, query in views.items():
            assert re.findall(r"MaterializedView: ([\w ]+)", str(e.sql(f"EXPLAIN {query}"))) == [name + state], query
            assert sorted(e.sql(query)) == sorted(e.sql(query, init_command="SET enable_materialized_view_rewrite = false"))

    def refresh():
        for name in views:
            e.sql(f"REFRESH MATERIALIZED VIEW d.{name} WITH SYNC MODE")
        check("")

    e.sql(f"INSERT INTO {table} SELECT if(g % 2, '2025-03-31', '2026-04-01'), g % 3 FROM TABLE(generate_series(1, 1000)) s(g)")
    for name, query in views.items():
        e.sql(f"CREATE MATERIALIZED VIEW d.{name} DISTRIBUTED BY RANDOM REFRESH DEFERRED MANUAL AS {query}")
    refresh()
    for build in BUILD, e.build, BUILD:
        for name in "be0", "fe":
            e.switch(name, build)
        check("")
        e.sql(f"INSERT INTO {table} VALUES ('2025-03-30', 1)")
        check(" and 1 newer rows")
        refresh()


@pytest.mark.long("faults")
@pytest.mark.parametrize("commit", [PREVIOUS_RELEASE, "1a3cc7bb"])
def test_materialized_views_with_date_arithmetic_stay_fresh_after_an_upgrade(commit):
    with Mixed(release(commit), fes=1, be=1, fe_conf=f"{HOLD} = {LEVELS[commit]}") as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (day DATE, k INT) PARTITION BY date_trunc('month', day)")
        check_views_across_releases(e, "d.t", ["day < DATE '2025-03-01' + INTERVAL 1 MONTH",
                                               "day BETWEEN '2025-03-01' AND last_day(DATE '2026-04-01')"])
        e.sql("CREATE MATERIALIZED VIEW d.mixed REFRESH DEFERRED MANUAL AS "
              "SELECT count(*) n FROM d.t WHERE day BETWEEN DATE '2025-02-28' + INTERVAL 1 MONTH AND 20250401")
        e.sql("REFRESH MATERIALIZED VIEW d.mixed WITH SYNC MODE")
        assert e.scalar("SELECT n FROM d.mixed") == 503


@pytest.mark.long("faults")
@pytest.mark.parametrize("commit", [PREVIOUS_RELEASE, "1a3cc7bb"])
def test_materialized_views_over_iceberg_stay_fresh_after_an_upgrade(commit):
    e = Mixed(release(commit), fes=1, be=1, fe_conf=f"{HOLD} = {LEVELS[commit]}")
    e.start_s3()
    endpoint = e.fe_conf.split("aws_s3_endpoint = ")[1].split()[0]
    with e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
              f"'iceberg.catalog.warehouse' = 's3://roost/lake', {s3_access(endpoint)})")
        e.sql("CREATE DATABASE lake.d")
        e.sql("CREATE TABLE lake.d.t (day DATE, k INT) PARTITION BY month(day)")
        check_views_across_releases(e, "lake.d.t", ["k > 0", "year(day) = 2025", "day < DATE '2025-03-01' + INTERVAL 1 MONTH"])

        # A recreated table with the same file names differs only in its UUID.
        s3 = boto3.client("s3", endpoint_url=endpoint, region_name="us-east-1", aws_access_key_id=S3_USER,
                          aws_secret_access_key=S3_PASSWORD)
        for key in (o["Key"] for o in s3.list_objects(Bucket="roost", Prefix="lake/")["Contents"] if o["Key"].endswith(".json")):
            metadata = json.load(s3.get_object(Bucket="roost", Key=key)["Body"])
            s3.put_object(Bucket="roost", Key=key, Body=json.dumps(metadata | {"table-uuid": "another"}))
        e.sql("REFRESH EXTERNAL TABLE lake.d.t")
        assert "m0: it is stale" in str(e.sql("EXPLAIN SELECT k, count(*) n FROM lake.d.t WHERE k > 0 GROUP BY k"))


@pytest.mark.long("faults")
def test_a_materialized_view_outlives_a_corrected_result_type():
    with Mixed(release("a60edcb6"), fes=1, be=1) as e:
        for text in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT, x DECIMAL(18, 6))", "CREATE VIEW d.v AS SELECT round(x, 1) x FROM d.t",
                     "CREATE MATERIALIZED VIEW d.of_view REFRESH MANUAL AS SELECT x FROM d.v",
                     "CREATE VIEW d.totals AS SELECT k, greatest(sum(x), avg(x)) a, coalesce(sum(x), avg(x)) b, [sum(x), avg(x)] c "
                     "FROM d.t GROUP BY k",
                     "CREATE MATERIALIZED VIEW d.of_totals REFRESH MANUAL AS SELECT * FROM d.totals",
                     "CREATE MATERIALIZED VIEW d.whole REFRESH MANUAL AS SELECT max(floor(k * 1e3)) a FROM d.t",
                     "CREATE VIEW d.billions AS SELECT k / 1e9 a FROM d.t",
                     "CREATE MATERIALIZED VIEW d.least REFRESH MANUAL AS SELECT min(k / 1e9) a FROM d.t",
                     "CREATE MATERIALIZED VIEW d.m REFRESH MANUAL AS "
                     "SELECT k, avg(round(x, 2)) a, if(k = 0, sum(x), avg(x)) b FROM d.t GROUP BY k"):
            e.sql(text)
        for name in "be0", "fe":
            e.switch(name, BUILD)
        e.sql("INSERT INTO d.t VALUES (1, 1.234)")
        e.sql("REFRESH MATERIALIZED VIEW d.m")
        assert e.sql("SELECT k FROM d.m WHERE a = 1.23 AND b = 1.234") == ((1,),)
        e.sql("INSERT INTO d.t VALUES (2, 1), (2, 0), (2, 0)")
        for name in "m", "of_totals", "of_view", "whole", "least":
            e.sql(f"REFRESH MATERIALIZED VIEW d.{name}")
        assert e.scalar("SELECT a FROM d.whole") == 2000
        assert e.scalar("SELECT min(a) FROM d.billions") == e.scalar("SELECT a FROM d.least") == 1e-9
        e.sql("CREATE OR REPLACE VIEW d.billions AS SELECT k / 1e6 a FROM d.t")
        assert str(e.scalar("SELECT min(a) FROM d.billions")) == "0.000001"
        assert e.sql("SELECT k FROM d.of_totals WHERE a = 1.234 AND b = 1.234 AND c[2] = 1.234") == ((1,),)
        assert str(dict(e.sql("SELECT k, if(k = 0, sum(x), avg(x)) FROM d.t GROUP BY k"))[2]) == "0.333333333333"
        e.sql("CREATE OR REPLACE VIEW d.v AS SELECT x FROM d.t")
        with pytest.raises(pymysql.MySQLError, match="inactive"):
            e.sql("REFRESH MATERIALIZED VIEW d.of_view")


def test_a_cluster_restore_keeps_the_hold(tmp_path):
    (tmp_path / "roost").mkdir()
    bucket = f"roost_bucket_path = {tmp_path}\n"
    conf = bucket + "aws_s3_path = roost\n"
    options = {"fes": 1, "be": 1, "fe_conf": f"{conf}{HOLD} = 12", "worker_conf": bucket}
    repository = "CREATE REPOSITORY r WITH BROKER ON LOCATION 's3://roost/saved'"
    with Mixed(BUILD, **options) as e:
        for statement in "CREATE DATABASE d", repository, "BACKUP CLUSTER SNAPSHOT s TO r":
            e.sql(statement)
    with Mixed(BUILD, **options) as e:
        e.sql(f"ADMIN SET FRONTEND CONFIG ('{HOLD}' = '12')")
        e.fe_conf = conf
        e.kill("fe", signal.SIGINT)
        e.start_fe()
        e.wait_alive()
        for statement in repository, "RESTORE CLUSTER SNAPSHOT s FROM r", "USE d":
            e.sql(statement)
        assert e.level() == (12, "HELD")


@pytest.mark.soak
def test_segments_return_from_the_quarantine_of_format_11():
    with Mixed(release("a60edcb6"), fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t AS SELECT r.range k FROM range(1000) r")
        e.switch("be0", release("94ea88d"))
        assert list(e.folder.glob("be0/quarantine/*.segment"))
        for name in ("be0", "fe"):
            e.switch(name, BUILD)
        e.wait("all are back", lambda: not list(e.folder.glob("be0/quarantine/*")))
        assert e.scalar("SELECT sum(k) FROM d.t") == 499500


@pytest.mark.long("faults")
def test_bitmaps_and_sketches_survive_upgrade_and_rollback():
    old, columns = release("a60edcb6"), "(k INT, b BITMAP BITMAP_UNION, h HLL HLL_UNION) AGGREGATE KEY (k)"
    with Mixed(old, fes=1, be=1, fe_conf=f"{HOLD} = 12") as e:
        e.sql("CREATE DATABASE d")
        for step, (build, nodes) in enumerate([(old, ()), (BUILD, ("be0", "fe")), (old, ("fe", "be0"))]):
            for node in nodes:
                e.switch(node, build)
            e.wait_alive()
            e.sql(f"CREATE TABLE d.t{step} {columns}")
            n = 10 * (step + 1)
            for table in range(step + 1):
                e.sql(f"INSERT INTO d.t{table} SELECT 1, to_bitmap(x), hll_hash(x) "
                      f"FROM TABLE(generate_series({n - 14}, {n})) g(x) WHERE x > 0")
                members = n - max(10 * table - 5, 0)
                assert e.sql(f"SELECT bitmap_count(b), hll_cardinality(h) FROM d.t{table}") == ((members, members),)


@pytest.mark.long("faults")
def test_definitions_with_calls_that_standard_sql_now_rejects_keep_working():
    query = "SELECT split_part(s, '', 1) AS initial FROM t"
    with Mixed(release("1a3cc7bb"), be=1, fes=1) as e:
        def run(statement):
            return e.sql(statement, database="d", sql_mode="STANDARD_SQL")

        e.sql("CREATE DATABASE d")
        for statement in ("CREATE TABLE t (s TEXT)", "CREATE TABLE copied (initial TEXT)", f"CREATE VIEW v AS {query}",
                          f"CREATE MATERIALIZED VIEW m REFRESH DEFERRED MANUAL AS {query}",
                          "CREATE FUNCTION initial_of(s TEXT) RETURNS split_part(s, '', 1)",
                          f"SUBMIT TASK copying SCHEDULE EVERY (INTERVAL 10 SECOND) AS INSERT INTO copied {query}"):
            run(statement)
        e.switch("fe", BUILD)
        run("INSERT INTO t VALUES ('ledger')")
        run("REFRESH MATERIALIZED VIEW m WITH SYNC MODE")
        assert run("SELECT v.initial, m.initial, initial_of(s) FROM v, m, t") == (("l", "l", "l"),)
        outcome = ("SELECT initial FROM copied UNION "
                   "SELECT error_message FROM information_schema.task_runs WHERE error_message LIKE '%split_part%'")
        assert e.wait("the task runs", lambda: run(outcome)) == (("l",),)
        with pytest.raises(pymysql.MySQLError, match="empty delimiter"):
            run(query)


@pytest.mark.long("faults")
def test_materialized_views_on_views_stay_fresh_after_an_upgrade():
    definitions = {"whole": "AS SELECT k, sum(y) AS total FROM d.staged GROUP BY 1",
                   "monthly": "PARTITION BY month AS SELECT date_trunc('month', day) AS month, max(y) AS top FROM d.staged GROUP BY 1",
                   "nested": "AS SELECT min(n) AS fewest FROM (SELECT k, count(*) AS n FROM d.staged WHERE k > 0 GROUP BY k) c"}
    queries = {"whole": "SELECT sum(y) FROM d.staged", "monthly": "SELECT max(y) FROM d.staged"}

    def refresh():
        """Returns the views whose refresh wrote rows."""
        def versions():
            return {name: [(p["PartitionId"], p["VisibleVersion"]) for p in e.rows(f"SHOW PARTITIONS FROM d.{name}")]
                    for name in definitions}
        before = versions()
        for name in definitions:
            e.sql(f"REFRESH MATERIALIZED VIEW d.{name} WITH SYNC MODE")
        return {name for name, now in versions().items() if now != before[name]}

    with Mixed(release(PREVIOUS_RELEASE), fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (day DATE NOT NULL, k INT, x INT, unread STRING) PARTITION BY date_trunc('month', day)")
        e.sql("INSERT INTO d.t SELECT days_add('2025-01-01', n), n % 3, n, '' FROM TABLE(generate_series(1, 80)) g(n)")
        e.sql("CREATE VIEW d.staged AS WITH s AS (SELECT * FROM d.t) SELECT day, k, x + 1 AS y, unread FROM s WHERE x > 1")
        for name, definition in definitions.items():
            e.sql(f"CREATE MATERIALIZED VIEW d.{name} REFRESH DEFERRED MANUAL {definition}")
        assert refresh() == set(definitions)
        for name in "be0", "fe":
            e.switch(name, BUILD)
        for total, top in (3318, 81), (3419, 101):
            assert refresh() == set()
            for (name, sql), expected in zip(queries.items(), (total, top), strict=True):
                assert f"MaterializedView: {name}" in str(e.sql("EXPLAIN " + sql))
                assert e.sql(sql) == ((expected,),)
            e.sql("INSERT INTO d.t VALUES ('2025-02-02', 1, 100, '')")
            assert e.sql(queries["whole"]) == ((total + 101,),)
            assert refresh() == set(definitions)
            assert e.sql("SELECT sum(total) FROM d.whole") == ((total + 101,),)
            assert e.sql("SELECT count(*), max(top) FROM d.monthly") == ((3, 101),)
