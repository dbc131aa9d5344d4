"""kill -9 of the FE, a BE or a CN at random moments of loads, updates, compaction, schema changes and partition drops: nothing that
was acknowledged is lost, nothing is there twice, nothing is half there. ROOST_SEED picks the moments; ROOST_SOAK=1: 300 of them."""
import json
import threading
import time

import pymysql
import pytest
from faults_fixture import Faulty, rng, rounds

pytestmark = pytest.mark.long("faults")
KILLS = rounds(6, 300)
ROWS = 40


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


class Actor(threading.Thread):
    """Changes a table of its own and knows what must be in it. What a broken connection leaves open is looked up."""

    def __init__(self, engine, bucket):
        super().__init__(name=f"{type(self).__name__.lower()}{'_bucket' if bucket else ''}")
        self.engine, self.table, self.ends = engine, f"d.{self.name}", threading.Event()
        self.steps = self.unsure = 0
        self.problem = None
        self.place = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')" if bucket else "DISTRIBUTED BY HASH(k) BUCKETS 2"
        engine.sql(f"CREATE TABLE {self.table} {self.columns} {self.place}")
        self.begin()

    def begin(self):
        """The rows that are there from the first."""

    def run(self):
        try:
            while not self.ends.is_set():
                self.step(self.steps)
                self.steps += 1
        except BaseException as error:  # told by the thread that joins this one
            self.problem = error

    def ask(self, query):
        """Asked until somebody answers."""
        while True:
            try:
                return self.engine.sql(query)
            except (OSError, pymysql.MySQLError):
                time.sleep(0.1)

    def change(self, statement):
        """Whether it was acknowledged; else nobody knows."""
        try:
            self.engine.sql(statement)
        except (OSError, pymysql.MySQLError):
            self.unsure += 1
            return False
        return True

    def load(self, label, body, **headers):
        """Under one label until it is there: it counts once, however often it is sent. A worker that was killed leaves its label in
        use until the timeout."""
        while True:
            try:
                answer = self.engine.stream_load("d", self.name, body, label=label, column_separator=",", _http_timeout=20, **headers)
                if answer["Status"] == "Success" or answer.get("ExistingJobStatus") == "FINISHED":
                    return
            except (OSError, json.JSONDecodeError, KeyError):
                pass
            self.unsure += 1
            time.sleep(0.1)


class Loads(Actor):
    """Small ones, which are put together meanwhile."""

    columns = "(k BIGINT, v BIGINT)"

    def step(self, n):
        self.load(f"{self.name}-{n}", "".join(f"{n},{k}\n" for k in range(ROWS)))
        if n % 10 == 0:
            self.check()

    def check(self):
        rows = self.ask(f"SELECT k, count(*), count(DISTINCT v) FROM {self.table} GROUP BY k ORDER BY k")
        assert rows == tuple((k, ROWS, ROWS) for k in range(len(rows))), rows
        assert len(rows) >= self.steps


class Updates(Actor):
    """Of all rows at once, by statements and by loads of one column."""

    columns = "(k BIGINT NOT NULL, a BIGINT, b BIGINT) PRIMARY KEY (k)"
    a = b = 0

    def begin(self):
        self.load(f"{self.name}-begin", "".join(f"{k},0,0\n" for k in range(ROWS)))

    def step(self, n):
        if n % 2:
            self.load(f"{self.name}-{n}", "".join(f"{k},{n}\n" for k in range(ROWS)), partial_update="true", columns="k,b")
            self.b = n
        elif self.change(f"UPDATE {self.table} SET a = a + 1 WHERE k >= 0"):
            self.a += 1
        else:
            now = self.ask(f"SELECT a FROM {self.table} WHERE k = 0")[0][0]
            assert now in (self.a, self.a + 1)
            self.a = now
        self.check()

    def check(self):
        assert self.ask(f"SELECT a, b, count(*) FROM {self.table} GROUP BY a, b") == ((self.a, self.b, ROWS),)


class Shapes(Actor):
    """A column comes with a value for the rows that are there, and goes."""

    columns = "(k BIGINT, v BIGINT)"

    def begin(self):
        self.load(f"{self.name}-begin", "".join(f"{k},{k}\n" for k in range(ROWS)))

    def names(self):
        return [row[0] for row in self.ask(f"DESC {self.table}")]

    def step(self, n):
        while f"c{n}" not in self.names():
            self.change(f"ALTER TABLE {self.table} ADD COLUMN c{n} BIGINT DEFAULT '{n}'")
        assert self.ask(f"SELECT sum(v), sum(c{n}), count(*) FROM {self.table}") == ((sum(range(ROWS)), n * ROWS, ROWS),)
        while f"c{n}" in self.names():
            self.change(f"ALTER TABLE {self.table} DROP COLUMN c{n}")

    def check(self):
        assert self.ask(f"SELECT sum(v), count(*) FROM {self.table}") == ((sum(range(ROWS)), ROWS),)


class Partitions(Actor):
    """Each is filled and dropped; its neighbour stays."""

    columns = "(k BIGINT, p BIGINT) PARTITION BY (p)"

    def begin(self):
        self.load(f"{self.name}-begin", "".join(f"{k},0\n" for k in range(ROWS)))

    def step(self, n):
        self.load(f"{self.name}-{n}", "".join(f"{k},{n + 1}\n" for k in range(ROWS)))
        while rows := self.ask(f"SELECT p, count(*) FROM {self.table} WHERE p > 0 GROUP BY p"):
            assert rows == ((n + 1, ROWS),)
            self.change(f"ALTER TABLE {self.table} DROP PARTITION IF EXISTS p{n + 1}")

    def check(self):
        assert self.ask(f"SELECT count(*) FROM {self.table} WHERE p = 0") == ((ROWS,),)


def test_nothing_is_lost_doubled_or_torn(engine):
    chance = rng("changes")
    actors = [kind(engine, bucket) for kind in (Loads, Updates, Shapes, Partitions) for bucket in (False, True)]
    for actor in actors:
        actor.start()
    for _ in range(KILLS):
        time.sleep(chance.uniform(0.2, 2))
        name = chance.choice(["fe", "fe", "be0", "be1", "cn0"])
        engine.kill(name)
        time.sleep(chance.uniform(0, 0.3))
        engine.back(name)
        engine.wait_alive()
    for actor in actors:
        actor.ends.set()
    for actor in actors:
        actor.join()
        if actor.problem:
            raise AssertionError(f"{actor.name}, step {actor.steps}") from actor.problem
        actor.check()
    print(f"{KILLS} kills, {sum(a.steps for a in actors)} changes, {sum(a.unsure for a in actors)} of unknown end, nothing lost")
    assert all(actor.steps for actor in actors)
