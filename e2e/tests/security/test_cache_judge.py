"""After each step of a generated history, each account gets the same outcome with the FE's caches as without them."""
import collections
import contextlib
import datetime
import itertools
import os
import re
import urllib.request

import pymysql
import pytest
from cache_histories import LOCAL, MIDNIGHT, USERS, History
from clock_fixture import Simulated
from lake_fixture import Lake

HISTORIES = int(os.environ.get("ROOST_CACHE_HISTORIES", "60" if os.environ.get("ROOST_SOAK") else "2"))
UNCACHED = "roost_plan_seed = 1, enable_query_cache = false"
PLANS, RESULTS = (f"roost_plan_seed = 0, enable_query_cache = DEFAULT, roost_enable_result_cache = {on}" for on in ("false", "DEFAULT"))


class SimulatedLake(Simulated, Lake):
    pass


@pytest.fixture(scope="module")
def engine():
    with SimulatedLake(be=1) as e:
        yield e


def hits(engine):
    with urllib.request.urlopen(f"http://127.0.0.1:{engine.http_port}/metrics") as reply:
        found = re.findall(r"^roost_fe_(\w+)_hits_total (\d+)", reply.read().decode(), re.M)
    return collections.Counter({name: int(count) for name, count in found})


def outcome(cursor, sql):
    try:
        cursor.execute(sql)
    except pymysql.MySQLError as error:
        return error.args[0]
    return cursor.description, sorted(cursor.fetchall(), key=str)


def outcomes(cursor, settings, queries):
    cursor.execute(f"SET {settings}")
    return {sql: outcome(cursor, sql) for sql in queries}


def zone_at_midnight(now):
    """Object storage refuses a clock that is far off, so the date changes in a zone where it is midnight anyway."""
    east = (720 - now.hour * 60 - now.minute) % 1440 - 720
    return f"{'-' if east < 0 else '+'}{abs(east) // 60:02}:{abs(east) % 60:02}"


@pytest.mark.parametrize("seed", range(HISTORIES))
def test_histories(engine, seed):
    db, midnight, offset = f"h{seed}", datetime.datetime.now(datetime.UTC), datetime.timedelta(minutes=-3)
    history, before, answered = History(seed, zone_at_midnight(midnight)), hits(engine), []
    engine.sql(f"CREATE DATABASE {db}")
    engine.sql(f"SET GLOBAL time_zone = '{history.zone}'")
    for _, sql in history.setup():
        engine.sql(sql.replace("~", db), database=db)
    with contextlib.ExitStack() as stack:
        def login(user):
            return stack.enter_context(engine.connect(user=user.replace("~", db), database=db, autocommit=True)).cursor()

        sessions = {user: login(user) for user in ("root", *USERS)}
        for step in [[], *history.steps()]:
            for user, sql in step:
                if sql == MIDNIGHT:
                    offset = -offset
                print(user, sql, sql == MIDNIGHT or outcome(sessions[user], sql.replace("~", db)))
            engine.jump(midnight + offset)
            queries = [sql.replace("~", db).format(n=history.pick((1, 1, 1, 2))) for sql in history.queries]
            for user in history.chance.sample(USERS, len(USERS)):
                if ("root", f"DROP USER {user}") in step:
                    sessions[user] = login(user)
                # The uncached run comes last, because it refreshes the entitlements.
                cached = [outcomes(sessions[user], settings, queries) for settings in (RESULTS, PLANS)]
                expected = outcomes(sessions[user], UNCACHED, queries)
                for got, sql in itertools.product(cached, queries):
                    assert got[sql] == expected[sql], (user, sql)
                answered += [isinstance(one, tuple) for one in expected.values()]
    used = hits(engine) - before
    print(len(answered), sum(answered), used)
    assert sum(answered) > len(answered) / 2
    assert min(used["result_cache"], used["generic_plan"]) > len(answered) / 8


MINE = "FROM scopes WHERE login = current_user()"
FORMS = {"list": f"e IN (SELECT entity {MINE})", "numbers": f"n IN (SELECT low {MINE})", "numbers as text": f"n IN (SELECT digits {MINE})",
         "ranges": f"EXISTS (SELECT 1 {MINE} AND n BETWEEN low AND high AND e <> entity)", "date": f"d >= (SELECT min(since) {MINE})",
         "pattern": f"EXISTS (SELECT 1 {MINE} AND (e LIKE entity OR n = high))", "join": f"NOT EXISTS (SELECT 1 {MINE} AND entity = e)",
         "date on the left": f"EXISTS (SELECT 1 {MINE} AND (since < d AND entity <> e OR since >= d AND n < 33 OR since = d))"}
DAY = "current_date() - INTERVAL {n} DAY"
REPORTS = (f"SELECT entity, sum(k) FROM {{t}} WHERE day BETWEEN {DAY} AND current_date() GROUP BY 1",
           "SELECT k FROM {t} WHERE entity = 'E{n}'",
           "SELECT a.k, b.k FROM {t} a LEFT JOIN {t} b ON a.k = b.k + 1 WHERE a.k > {n}",
           "WITH c AS (SELECT * FROM {t} WHERE k <> {n}) SELECT k FROM c UNION ALL SELECT count(*) FROM c",
           "SELECT k FROM facts WHERE k > {n} AND k NOT IN (SELECT k + 1 FROM {t})",
           # With so many parameters of its own, only one of the scans has space for those of the policy.
           "SELECT count(*), sum(a.k * b.k) FROM {t} a, {t} b WHERE a.k NOT IN ({n}, " + ", ".join(map(str, range(100, 160))) + ")")


@pytest.fixture(scope="module")
def department(engine):
    """Four accounts have as many entitlements as each other, all different, so they can share plans. The last has fewer."""
    users = [f"clerk{i}" for i in range(5)]
    scopes = [(f"'{user}'@'%'", f"E{n % 7}", str(n), 3 * n, 3 * n + 4, str(datetime.date.today() - datetime.timedelta(30 - 2 * n)))
              for i, user in enumerate(users) for n in (2 * i, 2 * i + 1)][:-1]
    rows = ("SELECT CAST(n AS INT) AS k, concat('E', n % 7) AS entity, CAST(current_date() - INTERVAL n DAY AS DATE) AS day "
            "FROM TABLE(generate_series(0, 39)) g(n)")
    engine.sql("CREATE DATABASE department")
    for sql in (f"CREATE TABLE scopes (login STRING, entity STRING, digits STRING, low INT, high INT, since DATE) {LOCAL}",
                f"INSERT INTO scopes VALUES {str(scopes)[1:-1]}", f"CREATE TABLE glue.d.facts AS {rows}",
                "CREATE TABLE facts (k INT NOT NULL, entity STRING, day DATE NOT NULL) DUPLICATE KEY (k) "
                f"PARTITION BY date_trunc('month', day) DISTRIBUTED BY HASH(k) BUCKETS 2 {LOCAL}", f"INSERT INTO facts {rows}",
                *(f"CREATE USER {user} DEFAULT ROLE db_admin" for user in users)):
        engine.sql(sql, database="department")
    noon = f"SET time_zone = '{12 - datetime.datetime.now(datetime.UTC).hour:+03}:00'"
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(engine.connect(user=user, database="department", autocommit=True, init_command=noon)).cursor()
               for user in users]


@pytest.mark.parametrize("form", FORMS)
def test_accounts_share_plans_but_not_their_values(engine, department, form):
    name, tables = f"`{form}`", ("facts", "glue.d.facts")
    engine.sql(f"CREATE ROW ACCESS POLICY {name} AS (e STRING, n INT, d DATE) RETURNS BOOLEAN -> {FORMS[form]}", database="department")
    for table in tables:
        engine.sql(f"ALTER TABLE {table} DROP ALL ROW ACCESS POLICIES", database="department")
        engine.sql(f"ALTER TABLE {table} ADD ROW ACCESS POLICY department.{name} ON (entity, k, day)", database="department")
    for turn, cursor in enumerate(department):
        # The fourth account repeats the texts of the third, whose results come from the plans of the first two.
        queries = [report.format(t=table, n=(5, 6, 30, 30, 2)[turn]) for report in REPORTS for table in tables]
        before = hits(engine)
        got = outcomes(cursor, RESULTS, queries)
        used = hits(engine) - before
        assert got == outcomes(cursor, UNCACHED, queries)
        assert all(isinstance(one, tuple) for one in got.values())
        print(turn, used)
        if turn == 3 and form in ("list", "numbers", "ranges", "date", "date on the left"):
            assert used["generic_plan"] >= 2 * (len(REPORTS) - 2)


BOUNDS = ("day >= current_date() - INTERVAL {n} DAY", "day BETWEEN DATE '2025-01-{n:02}' + INTERVAL 1 MONTH AND current_date()",
          "day BETWEEN date_trunc('month', current_date()) - INTERVAL {n} MONTH AND last_day(current_date() - INTERVAL {n} WEEK)",
          "day < current_date() + INTERVAL -{n} DAY")
# These change their type with the amount, are not folded, or leave the range of dates.
OTHER_BOUNDS = ("CAST(day AS DATETIME) >= current_date() - INTERVAL {n}0 HOUR", "day >= current_date() - INTERVAL {n}0 HOUR",
                "CAST(day AS STRING) >= current_date() - INTERVAL {n} DAY", "current_date() - INTERVAL {n} DAY <= day",
                "day + INTERVAL {n} DAY > current_date()", "day < current_date() + INTERVAL {n}000 YEAR")


@pytest.mark.parametrize("table", ["facts", "glue.d.facts"])
def test_intervals_are_parameters(engine, department, table):
    engine.sql(f"ALTER TABLE {table} DROP ALL ROW ACCESS POLICIES", database="department")
    for condition in BOUNDS + OTHER_BOUNDS:
        queries = [f"SELECT k, day + INTERVAL 2 DAY FROM {table} WHERE {condition.format(n=n)}" for n in (1, 2, 3, 12, 24, 12, 5)]
        before = hits(engine)
        got = [outcomes(department[0], PLANS, [sql])[sql] for sql in queries]
        used = hits(engine) - before
        assert got == [outcomes(department[0], UNCACHED, [sql])[sql] for sql in queries], condition
        assert condition in OTHER_BOUNDS or used["generic_plan"] >= len(queries) - 2, condition
