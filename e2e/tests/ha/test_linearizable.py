"""What clients read and write through any front end, while leaders are killed, paused and cut off, is as if there were one: an outside
judge (Porcupine) looks for an order of all operations that explains each answer."""

import itertools
import json
import os
import random
import signal
import subprocess
import threading
import time

import pymysql

import pytest
from conftest import TOOLS, run
from partition_fixture import CutQuorum
from quorum_fixture import Quorum

FAULTS = 100 if os.environ.get("ROOST_SOAK") else 8
CUTS = 50 if os.environ.get("ROOST_SOAK") else 4
READ = "SHOW GLOBAL VARIABLES LIKE 'query_timeout'"


class Client(threading.Thread):
    """Sets and reads one number, each time over one of its connections, some of which are older than the last leader."""

    values = iter(range(1001, 259200))  # of all clients, so that each write has its own

    def __init__(self, quorum, number):
        super().__init__()
        self.quorum, self.number, self.done, self.ended = quorum, number, [], False

    def run(self):
        connections, choose = {}, random.Random(self.number)
        while not self.ended:
            write = choose.random() < 0.4
            value = next(self.values) if write else None
            fe = choose.randrange(3)
            called = time.monotonic_ns()
            try:
                connections[fe] = connections.get(fe) or self.quorum.connect(fe=fe)
                called = time.monotonic_ns()
                with connections[fe].cursor() as cursor:
                    cursor.execute(f"SET GLOBAL query_timeout = {value}" if write else READ)
                    value = value or int(cursor.fetchall()[0][1])
                self.note(write, value, called, time.monotonic_ns())
            except (OSError, pymysql.MySQLError) as error:
                if write and connections.get(fe) and "is not made" not in str(error):
                    self.note(write, value, called, None)
                connections[fe] = None
            time.sleep(0.005)

    def note(self, write, value, called, returned):
        self.done.append({"client": self.number, "write": write, "value": value, "call": called, "return": returned})


def judge(history):
    """A write without an answer is made at any time later, or never when nobody has read it."""
    read = {op["value"] for op in history if not op["write"]}
    last = max(op["return"] or 0 for op in history) + 1
    history = [{**op, "return": op["return"] or last} for op in history if op["return"] or op["value"] in read]
    checker = run(TOOLS / "build-bin", "linearizable").stdout.splitlines()[-1]
    return subprocess.run([checker], input="\n".join(map(json.dumps, history)), capture_output=True, text=True, timeout=600)


def kill_or_pause(q, fault, choose):
    leader = q.wait_together()
    process = q.processes[q.name(leader)]
    if fault % 2:
        q.kill_fe(leader)
        time.sleep(1)
        q.run_fe(leader)
    else:  # it wakes up as one that leads, and others have gone on
        process.popen.send_signal(signal.SIGSTOP)
        time.sleep(2)
        process.popen.send_signal(signal.SIGCONT)


def cut_off(q, fault, choose):
    """The leader alone, or any one, or any set of ways between two, each of which may be lost in one direction only."""
    ways = list(itertools.permutations(range(3), 2))
    one = q.wait_together() if fault % 3 == 0 else choose.randrange(3)
    lost = [way for way in ways if one in way] if fault % 3 < 2 else choose.sample(ways, choose.randint(1, 4))
    for way in lost:
        q.cut(*way)
    time.sleep(choose.uniform(0.5, 3))
    q.heal()


def history_of(q, faults, strike, seed):
    """All operations of six clients while that befalls the front ends."""
    q.sql("SET GLOBAL query_timeout = 1000")
    clients, choose = [Client(q, number) for number in range(6)], random.Random(seed)
    for client in clients:
        client.start()
    for fault in range(faults):
        q.wait_together()
        time.sleep(0.5)
        strike(q, fault, choose)
    q.wait_together()
    for client in clients:
        client.ended = True
    for client in clients:
        client.join()
    first = {"client": 6, "write": True, "value": 1000, "call": 0, "return": 1}
    return [first] + [op for client in clients for op in client.done]


def check(history, what):
    verdict = judge(history)
    print(f"{what}, {len(history)} operations, {sum(op['return'] is None for op in history)} without an answer: {verdict.stdout.strip()}")
    assert verdict.stdout.strip() == "Ok", verdict.stderr


def test_who_slept_long_asks_first():
    """That it has heard no leader while it did not run is no sign that there is none: the others may have gone on."""
    with Quorum(be=0, fe_conf="roost_election_timeout_ms = 400") as q:
        leader, woken = q.wait_together(), threading.Event()

        def tell(fes, number):
            for fe in fes:
                q.processes[q.name(fe)].popen.send_signal(number)

        def wake_others():
            woken.set()
            tell({0, 1, 2} - {leader}, signal.SIGCONT)

        others = threading.Timer(0.5, wake_others)
        with q.connect(fe=leader) as connection, connection.cursor() as cursor:
            tell(range(3), signal.SIGSTOP)
            time.sleep(3.5)  # more than the patience of one that is without a leader
            tell([leader], signal.SIGCONT)
            others.start()
            cursor.execute(READ)
            alone = not woken.is_set()
        others.join()
        assert not alone


def test_as_if_there_were_one():
    # Else one that a slow machine leaves without a leader for seconds answers from what it has, as it is meant to.
    with Quorum(be=0, fe_conf="roost_election_timeout_ms = 400\nmeta_delay_toleration_second = 0") as q:
        history = history_of(q, FAULTS, kill_or_pause, 0)
    check(history, f"{FAULTS} leaders killed or paused")
    # And it does see what is wrong.
    late = max(op["return"] or 0 for op in history) + 10
    assert judge([*history, {"client": 7, "write": False, "value": 1000, "call": late, "return": late + 1}]).returncode == 1


@pytest.mark.long("faults")
def test_cut_off():
    """Whoever is cut off may refuse, but says nothing that is old."""
    seed = int(os.environ.get("ROOST_SEED", random.SystemRandom().randrange(10**6)))
    print(f"ROOST_SEED={seed}")
    with CutQuorum(fe_conf="roost_election_timeout_ms = 400\nmeta_delay_toleration_second = 0") as q:
        history = history_of(q, CUTS, cut_off, seed)
    check(history, f"{CUTS} partitions")
