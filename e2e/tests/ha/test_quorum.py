"""Several front ends, one catalog."""

import contextlib
import itertools
import json
import os
import signal
import socket
import statistics
import struct
import subprocess
import threading
import time

import pymysql
import pytest

from quorum_fixture import Quorum

KILLS = 200 if os.environ.get("ROOST_SOAK") else 6
CHANGES = 300 if os.environ.get("ROOST_SOAK") else 100
RESTARTS, ANSWERS = (30, 10000) if os.environ.get("ROOST_SOAK") else (3, 1)


@pytest.fixture(scope="module")
def quorum():
    with Quorum(be=1) as q:
        yield q


def test_any_of_them_serves(quorum):
    rows = quorum.frontends()
    assert [row["Role"] for row in rows.values()].count("LEADER") == 1
    assert all(row["Alive"] == "true" and row["Join"] == "true" for row in rows.values())
    quorum.sql("CREATE DATABASE d", fe=1)
    quorum.sql("CREATE TABLE d.t (a INT) DISTRIBUTED BY HASH(a)", fe=2)
    quorum.sql("INSERT INTO d.t VALUES (1), (2)", fe=1)
    for fe in range(3):
        assert quorum.sql("SELECT sum(a) FROM d.t", fe=fe) == ((3,),)
        assert quorum.frontends(fe=fe).keys() == rows.keys()


@pytest.mark.long("faults")
def test_a_number_names_one_connection():
    """Also at front ends that have just joined: KILL has nothing else to go by."""
    with Quorum(fes=1, be=0) as q, contextlib.ExitStack() as stack:
        # Several, and a log to fetch: in about every second run one of them listens before it has all of it.
        for i in range(300):
            q.sql(f"CREATE DATABASE d{i}")
        for fe in range(1, 5):
            q.add_fe(fe)
        # Numbers that begin at 1 would reach those that the first one gives now.
        n = 1 + q.sql("SELECT connection_id()")[0][0]
        here = [stack.enter_context(q.connect(fe=0)) for _ in range(2)]
        for fe in range(1, 5):
            for _ in range(n):
                with q.connect(fe=fe) as connection:
                    assert connection.thread_id() not in [other.thread_id() for other in here]
        there = stack.enter_context(q.connect(fe=1))
        q.sql(f"KILL {there.thread_id()}", fe=2)
        with pytest.raises(pymysql.OperationalError):
            there.query("SELECT 1")
        for connection in here:
            connection.query("SELECT 1")


def test_http_of_any_of_them(quorum):
    """A Stream Load finds its way through each."""
    def curl(fe, path, *more):
        url = f"http://127.0.0.1:{quorum.fe_ports[fe][0]}{path}"
        command = ["curl", "-s", "--location-trusted", "-u", "root:", *more, url]
        return json.loads(subprocess.run(command, capture_output=True, check=True).stdout)

    quorum.sql("CREATE DATABASE IF NOT EXISTS h")
    quorum.sql("CREATE TABLE h.t (a INT)")
    for fe in range(3):
        answer = curl(fe, "/api/h/t/_stream_load", "-H", "Expect: 100-continue", "-H", f"label: l{fe}", "-X", "PUT", "-d", "1")
        assert answer["Status"] == "Success", answer
    assert quorum.sql("SELECT sum(a) FROM h.t") == ((3,),)


def test_nobody_reads_along(quorum):
    """Of what front ends send each other no word is seen on the way, nor the token."""
    token = (quorum.folder / "meta/token").read_text().strip().encode()
    ports = {fe_ports[3] for fe_ports in quorum.fe_ports.values()}
    seen = b""
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.ntohs(0x0800)) as wire:
        wire.bind(("lo", 0))
        wire.settimeout(0.2)
        for i in range(3):
            quorum.sql(f"CREATE DATABASE whispered{i}", fe=i)
        end = time.monotonic() + 2
        while time.monotonic() < end:
            with contextlib.suppress(TimeoutError):
                packet = wire.recv(65536)[14:]
                header = 4 * (packet[0] & 15)
                if packet[9] == 6 and ports & set(struct.unpack("!HH", packet[header:header + 4])):
                    seen += packet[header + 4 * (packet[header + 12] >> 4):]
    assert len(seen) > 10000
    assert b"whispered" not in seen and token not in seen and b"Bearer" not in seen


ROWS = 400


@pytest.fixture(scope="module")
def busy():
    """Three front ends, and one backend that runs one query at a time."""
    with Quorum(be=1, worker_conf="roost_slots = 1") as q:
        q.sql("CREATE DATABASE d")
        q.sql("CREATE TABLE d.n (k INT NOT NULL) DISTRIBUTED BY HASH(k) BUCKETS 1")
        q.sql("INSERT INTO d.n VALUES " + ",".join(f"({i})" for i in range(ROWS)))
        yield q


class Asker(threading.Thread):
    """One query at one front end; when it has ended it stands in `ended`."""

    def __init__(self, quorum, fe, statement, ended=None):
        super().__init__(daemon=True)
        self.quorum, self.fe, self.statement, self.ended = quorum, fe, statement, ended if ended is not None else []
        self.rows = self.error = self.connection = None
        self.start()

    def run(self):
        try:
            self.connection = self.quorum.connect(fe=self.fe)
            with self.connection.cursor() as cursor:
                cursor.execute(self.statement)
                self.rows = cursor.fetchall()
        except (OSError, pymysql.MySQLError) as error:
            self.error = error
        self.ended.append(self)


def long_query(times):
    """Seconds of work, as often as asked."""
    return " UNION ALL ".join([f"SELECT sum((a.k * b.k + c.k) % {i + 7} < {i + 9}) + {i} FROM d.n a, d.n b, d.n c" for i in range(times)])


def slow_query(seconds, plus):
    """Holds a slot for so long on any machine. No front end has seen its like: one that had would know its cost, and put it later."""
    return f"SELECT count(*) + {plus} AS new{time.time_ns()} FROM d.n WHERE k = 0 AND sleep(CASE WHEN k = 0 THEN {seconds} ELSE 0 END)"


def states(quorum, fe):
    return [row[5] for row in quorum.sql("SHOW RUNNING QUERIES", fe=fe)]


@pytest.mark.long("faults")
def test_queries_elsewhere_outlive_their_leader(busy):
    """One runs at a follower and five wait at both while the leader dies: all end well, first come first served."""
    leader, ended = busy.wait_together(), []
    others = [fe for fe in range(3) if fe != leader]
    runs = Asker(busy, others[0], slow_query(35, 100), ended)
    busy.wait("it runs", lambda: states(busy, others[1]) == ["RUNNING"])
    waiting = []
    for i in range(5):
        # A new leader is told ages, so it can order only what came further apart than a message takes: 2 s at most.
        time.sleep(2 if i else 0)
        # A slot is free before its client has the rows: a query of no work could overtake them.
        waiting.append(Asker(busy, others[i % 2], slow_query(1, i), ended))
        busy.wait("it waits", lambda i=i: states(busy, leader) == ["RUNNING"] + ["PENDING"] * (i + 1))
    busy.kill_fe(leader)
    busy.wait("another leads", lambda: busy.leader(fe=others[0]) in others)
    assert not runs.rows, "the query was too short"
    for asker in [runs, *waiting]:
        asker.join()
        assert asker.error is None
    assert [asker.rows for asker in [runs, *waiting]] == [((1 + i,),) for i in [100, *range(5)]]
    assert ended == [runs, *waiting]
    busy.run_fe(leader)
    busy.wait_together()


@pytest.mark.long("faults")
def test_the_scaler_hears_the_same_from_each(busy):
    """And a statement is ended through any of them, whoever has it."""
    def document(fe):
        url = f"http://127.0.0.1:{busy.fe_ports[fe][0]}/api/roost/load"
        j = json.loads(subprocess.run(["curl", "-s", url], capture_output=True, check=True).stdout)
        return j["epoch"], j["be"]["running"], j["be"]["pending"], j["be"]["required_slots"]

    askers = [Asker(busy, fe, long_query(40)) for fe in range(3)]
    busy.wait("one runs, two wait", lambda: document(0)[1:] == (1, 2, 3))
    assert document(1) == document(0) == document(2)
    for i, asker in enumerate(askers):
        busy.sql(f"KILL QUERY {asker.connection.thread_id()}", fe=(i + 1) % 3)
        asker.join()
        assert asker.error and asker.error.args[0] == 1317
    with pytest.raises(pymysql.MySQLError, match="Unknown thread id"):
        busy.sql("KILL 4000000000", fe=1)


class Writer(threading.Thread):
    """Makes tables and rows through one front end, connecting again whenever it must; remembers what was acknowledged."""

    def __init__(self, quorum, fe):
        super().__init__(daemon=True)
        self.quorum, self.fe = quorum, fe
        self.tables, self.rows, self.ended = [], [], False

    def run(self):
        number, connection = 0, None
        while not self.ended:
            number += 1
            try:
                connection = connection or self.quorum.connect(fe=self.fe)
                with connection.cursor() as cursor:
                    cursor.execute(f"CREATE TABLE d.w{self.fe}_{number} (a INT)")
                    self.tables.append(f"w{self.fe}_{number}")
                    cursor.execute(f"INSERT INTO d.w{self.fe}_{number} VALUES (1), (2)")
                    self.rows.append(f"w{self.fe}_{number}")
            except (OSError, pymysql.MySQLError):
                connection = None
                time.sleep(0.01)


def time_to_change(quorum, name, fes):
    """Seconds until a new table is made through one of these."""
    began = time.monotonic()
    for attempt in range(100000):
        try:
            quorum.sql(f"CREATE TABLE IF NOT EXISTS d.{name} (a INT)", fe=fes[attempt % len(fes)])
            return time.monotonic() - began
        except (OSError, pymysql.MySQLError):
            time.sleep(0.01)
    raise AssertionError("nobody leads")


@pytest.mark.long("faults")
def test_no_acknowledged_change_is_lost():
    with Quorum(be=1) as q:
        q.sql("CREATE DATABASE d")
        writers = [Writer(q, fe) for fe in range(3)]
        for writer in writers:
            writer.start()
        took = []
        for i in range(KILLS):
            leader = q.wait_together()
            q.kill_fe(leader)
            took.append(time_to_change(q, f"kill{i}", [fe for fe in range(3) if fe != leader]))
            q.run_fe(leader)
        for writer in writers:
            writer.ended = True
        for writer in writers:
            writer.join()
        tables = {name for w in writers for name in w.tables} | {f"kill{i}" for i in range(KILLS)}
        rows = {row for w in writers for row in w.rows}
        print(f"{KILLS} leaders killed, {len(tables)} tables and {len(rows)} loads acknowledged; next change after "
              f"{statistics.median(took):.2f} s (median), {max(took):.2f} s (worst)")
        assert len(rows) > KILLS
        q.wait_together()
        assert all(q.sql(f"SELECT sum(a) FROM d.{name}") == ((3,),) for name in sorted(rows)[:50])
        journal = q.frontends()[0]["ReplayedJournalId"]
        q.wait("all have it", lambda: all(int(f["ReplayedJournalId"]) >= int(journal) for f in q.frontends().values()))
        # Each one's own copy: alone it answers from that, and changes nothing.
        for fe in range(3):
            others = [o for o in range(3) if o != fe]
            for other in others:
                q.kill_fe(other)
            q.wait("it reads alone", lambda fe=fe: q.leader(fe=fe) is None)
            seen = dict(q.sql("SELECT table_name, table_rows FROM information_schema.tables WHERE table_schema = 'd'", fe=fe))
            assert tables <= seen.keys() and {name for name in rows if seen[name] != 2} == set()
            with pytest.raises(pymysql.MySQLError, match="no front end leads"):
                q.sql("CREATE TABLE d.never (a INT)", fe=fe)
            for other in others:
                q.run_fe(other)
            q.wait_together()


@pytest.mark.long("faults")
def test_what_others_cost_a_change():
    """The same table is made with three front ends and with one, in turns, so that both have the same machine."""
    on_disk = bool(os.environ.get("ROOST_SOAK"))  # a figure needs real syncs
    with Quorum(be=1, on_disk=on_disk) as three, Quorum(fes=1, be=1, on_disk=on_disk) as one:
        took = {three: [], one: []}
        for q in took:
            q.sql("CREATE DATABASE d")
        connections = {q: q.connect(fe=q.wait_together()) for q in took}
        for number in range(CHANGES):
            for q, connection in connections.items():
                began = time.monotonic()
                with connection.cursor() as cursor:
                    cursor.execute(f"CREATE TABLE d.t{number} (a INT)")
                took[q].append(1000 * (time.monotonic() - began))
        for what, nth in (("median", 4), ("quickest tenth", 0)):  # a busy machine is in the first, hardly in the second
            alone, more = (statistics.quantiles(took[q], n=10)[nth] for q in (one, three))
            more -= alone
            print(f"{CHANGES} changes, {what}: {alone:.1f} ms with one front end, {more:.1f} ms more with three")
        assert more < 50  # far from what an election or a lost message costs, however busy the machine


class Reader(threading.Thread):
    """A driver that connects again, once, when its connection is gone."""

    def __init__(self, quorum, fe):
        super().__init__(daemon=True)
        self.quorum, self.fe, self.connection = quorum, fe, None
        self.answers, self.failed, self.ended = 0, [], False

    def ask(self):
        # The next one that listens, as a Service picks it.
        for fe in [self.fe, *range(3)] * 20:
            try:
                self.connection = self.connection or self.quorum.connect(fe=fe)
                break
            except pymysql.MySQLError:
                time.sleep(0.05)
        with self.connection.cursor() as cursor:
            cursor.execute("SELECT sum(a) FROM d.t")
            assert cursor.fetchall() == ((3,),)

    def run(self):
        while not self.ended:
            for last in (False, True):
                try:
                    self.ask()
                    self.answers += 1
                    break
                except (AssertionError, OSError, pymysql.MySQLError) as error:
                    self.connection = None
                    if last:
                        self.failed.append(error)


@pytest.mark.long("faults")
def test_restarts_one_by_one_are_not_noticed():
    with Quorum(be=1, fe_conf="min_graceful_exit_time_second = 1\nmax_graceful_exit_time_second = 10") as q:
        q.sql("CREATE DATABASE d")
        q.sql("CREATE TABLE d.t (a INT)")
        q.sql("INSERT INTO d.t VALUES (1), (2)")
        readers = [Reader(q, i % 3) for i in range(6)]
        for reader in readers:
            reader.start()
        for restarts, fe in enumerate(itertools.cycle([2, 1, 0])):
            if restarts >= RESTARTS and sum(reader.answers for reader in readers) >= ANSWERS:
                break
            assert q.kill_fe(fe, signal.SIGUSR1) == 0
            q.run_fe(fe)
            q.wait_together()
        for reader in readers:
            reader.ended = True
        for reader in readers:
            reader.join()
        failed = [error for reader in readers for error in reader.failed]
        print(f"{restarts} restarts, {sum(reader.answers for reader in readers)} answers, {len(failed)} failed")
        assert not failed
