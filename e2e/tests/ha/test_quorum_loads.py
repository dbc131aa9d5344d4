"""Loads while another front end comes to lead: a client that connects again, and repeats what failed under its label, has its rows
there once."""

import collections
import itertools
import json
import os
import signal
import subprocess
import threading
import time

import pymysql

from quorum_fixture import Quorum

CHANGES = 40 if os.environ.get("ROOST_SOAK") else 4
PATIENCE = 60  # of a client with one row


class Loader(threading.Thread):
    """Loads one row after the other, each by its number, and each until somebody has said that it is there."""

    numbers = itertools.count(1)  # of all clients

    def __init__(self, quorum, fe):
        super().__init__(daemon=True)
        self.quorum, self.fe, self.connection = quorum, fe, None
        self.there, self.again, self.gave_up, self.ended = [], collections.Counter(), [], False

    def run(self):
        while not self.ended:
            number, end = next(self.numbers), time.monotonic() + PATIENCE
            while not self.try_once(number):
                if time.monotonic() > end:
                    self.gave_up.append((number, dict(self.again)))
                    return
                time.sleep(0.05)
            self.there.append(number)

    def try_once(self, number):
        """Whether the row is there; else the next front end is asked, as a driver or a Service does."""
        try:
            return self.load(number)
        except (OSError, ValueError, pymysql.MySQLError) as error:
            self.again[str(error)[:200]] += 1
            self.connection, self.fe = None, (self.fe + 1) % 3
            return False


class Inserter(Loader):
    def load(self, number):
        self.connection = self.connection or self.quorum.connect(fe=self.fe)
        try:
            with self.connection.cursor() as cursor:
                cursor.execute(f"INSERT INTO d.t WITH LABEL l{number} VALUES ({number})")
        except pymysql.MySQLError as error:
            if "has already been used" not in str(error):
                raise
        return True


class Streamer(Loader):
    def load(self, number):
        url = f"http://127.0.0.1:{self.quorum.fe_ports[self.fe][0]}/api/d/t/_stream_load"
        headers = ["-H", "Expect: 100-continue", "-H", f"label: l{number}"]
        answer = subprocess.run(["curl", "-sS", "--location-trusted", "-u", "root:", *headers, "-X", "PUT", "-d", str(number), url],
                                capture_output=True, text=True)
        if answer.returncode:
            raise OSError(answer.stderr)
        told = json.loads(answer.stdout)
        if told["Status"] != "Success" and told.get("ExistingJobStatus") != "FINISHED":
            raise ValueError(f"{told['Status']}: {told['Message']}")
        return True


def test_each_load_is_there_once():
    with Quorum(be=1, fe_conf="roost_election_timeout_ms = 400") as q:
        q.sql("CREATE DATABASE d")
        q.sql("CREATE TABLE d.t (k BIGINT NOT NULL) DISTRIBUTED BY HASH(k) BUCKETS 1")
        loaders = [kind(q, fe) for kind in (Inserter, Streamer) for fe in range(3)]
        for loader in loaders:
            loader.start()
        for change in range(CHANGES):
            q.wait_together()
            before = [len(loader.there) for loader in loaders]
            q.wait("all load", lambda before=before: all(len(loader.there) > n for loader, n in zip(loaders, before, strict=True)))
            leader = q.wait_together()
            if change % 2:
                q.kill_fe(leader)
                time.sleep(1)
                q.run_fe(leader)
            else:  # it wakes up with loads that began while it led
                process = q.processes[q.name(leader)].popen
                process.send_signal(signal.SIGSTOP)
                time.sleep(2)
                process.send_signal(signal.SIGCONT)
        for loader in loaders:
            loader.ended = True
        for loader in loaders:
            loader.join()
        again = sum((loader.again for loader in loaders), collections.Counter())
        there = [number for loader in loaders for number in loader.there]
        print(f"{CHANGES} leaders killed or asleep, {len(there)} loads, {again.total()} attempts repeated:")
        print(*again.most_common(20), sep="\n")
        assert not [row for loader in loaders for row in loader.gave_up]
        q.wait_together()
        assert sorted(k for (k,) in q.sql("SELECT k FROM d.t")) == sorted(there)
        # One whose answer was lost, though all of it was done.
        for fe in range(3):
            assert Inserter(q, fe).load(there[0]) and Streamer(q, fe).load(there[-1])
        assert q.sql("SELECT count(*) FROM d.t") == ((len(there),),)


def test_each_front_end_gives_numbers():
    with Quorum(be=1) as q:
        q.sql("CREATE DATABASE d")
        q.sql("CREATE TABLE d.t (k BIGINT AUTO_INCREMENT, v INT)")
        for row in q.frontends().values():
            q.sql("INSERT INTO d.t (v) VALUES (1)", port=int(row["QueryPort"]))
        assert q.sql("SELECT count(DISTINCT k) FROM d.t") == ((3,),)
