"""Random tables that expire, under a clock that jumps. A row may go only once it is too old, and must go once its period is."""

import datetime as dt
import random
from collections.abc import Callable
from typing import NamedTuple

from clock_fixture import Simulated
from history_session import Violation, require

DAY = dt.timedelta(days=1)
KEPT_DAYS = 100  # by a retention condition
EPOCH, TEXT = "unix_timestamp('{}')", "date_format('{}', '%Y-%m-%d')"


class Scheme(NamedTuple):
    type: str
    value: str  # of a time
    by: str
    period: Callable[[dt.datetime], object]
    days: int | None  # of its longest period; None: it need not expire


def day(at: dt.datetime) -> object:
    return at.date()


def month(at: dt.datetime) -> object:
    return at.year, at.month


def year(at: dt.datetime) -> object:
    return at.year


SCHEMES = [Scheme("DATE", "date('{}')", "(at)", day, 1), Scheme("DATETIME", "'{}'", "date_trunc('month', at)", month, 31),
           Scheme("DATETIME", "'{}'", "time_slice(at, INTERVAL 1 YEAR)", year, 366), Scheme("DATETIME", "'{}'", "date(at)", day, 1),
           Scheme("DATE", "date('{}')", "RANGE (at) (START ('2020-01-01') END ('2045-01-01') EVERY (INTERVAL 1 YEAR))", year, 366),
           Scheme("BIGINT", EPOCH, "from_unixtime(at, '%Y-%m-%d')", day, 1),
           Scheme("BIGINT", EPOCH, "from_unixtime(at, '%Y-%m-01')", month, 31),
           Scheme("BIGINT", EPOCH, "date_trunc('year', from_unixtime(at))", year, 366),
           Scheme("BIGINT", EPOCH + " * 1000", "time_slice(from_unixtime(at DIV 1000), INTERVAL 1 MONTH)", month, 31),
           Scheme("BIGINT", EPOCH, "makedate(year(from_unixtime(at)), 1)", year, None),
           Scheme("VARCHAR(10)", TEXT, "str2date(at, '%Y-%m-%d')", day, 1),
           Scheme("VARCHAR(10)", TEXT, "CAST(concat(left(at, 4), '-01-01') AS DATE)", year, None)]


class Expiring:
    def __init__(self, engine: Simulated, chance: random.Random, name: str) -> None:
        self.engine, self.chance, self.name, self.scheme = engine, chance, name, chance.choice(SCHEMES)
        self.ttl, self.live = chance.choice(((30, 0), (30, 0), (200, 0), (200, 1), (0, 2))[:4 if "RANGE" in self.scheme.by else 5])
        self.times: list[dt.datetime] = []
        self.left: set[int] = set()
        self.condition = self.scheme.by in ("(at)", "date_trunc('month', at)") and chance.random() < 0.6
        rules = [f"'partition_ttl' = '{self.ttl} DAY'"] * bool(self.ttl) + [f"'partition_live_number' = '{self.live}'"] * bool(self.live)
        rules += [f"'partition_retention_condition' = 'at >= current_date() - INTERVAL {KEPT_DAYS} DAY'"] * self.condition
        self.text = f"CREATE TABLE {name} (at {self.scheme.type}, i INT) PARTITION BY {self.scheme.by} PROPERTIES ({', '.join(rules)})"
        engine.sql(self.text)

    def load(self, now: dt.datetime) -> None:
        ages = (0, 3, 20) if "RANGE" in self.scheme.by else (0, 3, 20, 45, 190, 500, 900)  # an expired range is not created again
        new = dict(enumerate((now - self.chance.choice(ages) * DAY for _ in range(4)), len(self.times)))
        self.engine.sql(f"INSERT INTO {self.name} VALUES " + ", ".join(f"({self.scheme.value.format(at)}, {i})" for i, at in new.items()))
        self.times += new.values()
        self.left |= set(new)

    def rows(self, name: str = "") -> set[int]:
        return {i for (i,) in self.engine.sql(f"SELECT i FROM {name or self.name}")}

    def check(self, now: dt.datetime) -> None:
        if days := KEPT_DAYS if self.condition else self.ttl:  # only the first of the three rules applies
            young = {i for i in self.left if self.times[i] > now - days * DAY}
            old = {i for i in self.left if self.scheme.days and self.times[i] < now - (days + self.scheme.days + 1) * DAY}
        else:
            newest = sorted({self.scheme.period(self.times[i]) for i in self.left})[-self.live:]
            young = {i for i in self.left if self.scheme.period(self.times[i]) in newest}
            old = self.left - young
        self.left = self.rows()
        rule = " with two rules" * (bool(self.ttl) + bool(self.live) + self.condition > 1)
        require(young <= self.left, f"expiry{rule}: lost rows", f"{self.text} at {now}: {[str(self.times[i]) for i in young - self.left]}")
        require(not old & self.left, f"expiry{rule}: kept rows", f"{self.text} at {now}: {[str(self.times[i]) for i in old & self.left]}")


def wait_for_expiry(engine: Simulated) -> None:
    """The second round has begun after the caller's last statement."""
    for _ in range(2):
        engine.sql("INSERT INTO witness.t VALUES ('2001-01-01')")
        engine.wait("expiry", lambda: not engine.sql("SELECT * FROM witness.t"))


def run_expiry(engine: Simulated, seed: int, tables: int, jumps: int) -> list[Violation]:
    chance, now, violations = random.Random(seed), dt.datetime(2031, 3, 20, 12), []
    engine.jump(now.replace(tzinfo=dt.UTC))
    for statement in ("CREATE DATABASE d", "CREATE DATABASE witness", "CREATE REPOSITORY saved ON LOCATION 's3://roost/saved'",
                      "CREATE TABLE witness.t (day DATE) PARTITION BY (day) PROPERTIES ('partition_ttl' = '1 DAY')"):
        engine.sql(statement)
    models = [Expiring(engine, chance, f"d.t{i}") for i in range(tables)]
    saved: dict[str, set[int]] = {}
    for jump in range(jumps):
        for model in models:
            model.load(now)
        wait_for_expiry(engine)
        for model in models:
            try:
                model.check(now)
                name = model.name.replace("d.", "restored.")
                require(not saved or model.rows(name) == saved[model.name], "restore: lost rows", model.text)
            except Violation as violation:
                violations.append(violation)
        engine.sql(f"BACKUP SNAPSHOT d.s{jump} TO saved")
        saved = {model.name: set(model.left) for model in models}
        now += chance.choice((9, 40, 170)) * DAY
        engine.jump(now.replace(tzinfo=dt.UTC))
        engine.wait_alive()
        engine.sql(f"RESTORE SNAPSHOT s{jump} FROM saved DATABASE d AS restored")
    return violations
