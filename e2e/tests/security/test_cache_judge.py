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
from cache_histories import MIDNIGHT, USERS, History
from clock_fixture import Simulated
from lake_fixture import Lake

HISTORIES = int(os.environ.get("ROOST_CACHE_HISTORIES", "60" if os.environ.get("ROOST_SOAK") else "2"))
UNCACHED = "roost_plan_seed = 1, enable_query_cache = false"
PLANS, RESULTS = (f"roost_plan_seed = 0, enable_query_cache = true, roost_enable_result_cache = {on}" for on in ("false", "true"))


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
