"""Clients that write and check a ledger on a Replicated engine. None of them repeats a write that the engine has rejected."""

import collections
import itertools
import random
import threading
from collections.abc import Callable
from typing import Any

import pymysql

from ha_fixture import Replicated

CONNECTION_LOST = (2003, 2006, 2013)


class Ledger:
    """`avoided`: the process under a fault, which gets no new clients. `rejected`: errors of the engine. `dropped`: lost connections."""

    def __init__(self, engine: Replicated) -> None:
        self.engine, self.avoided, self.numbers, self.ended = engine, "", itertools.count(1), threading.Event()
        self.booked: set[int] = set()
        self.done: collections.Counter[str] = collections.Counter()
        self.dropped: collections.Counter[str] = collections.Counter()
        self.rejected: list[str] = []
        self.kinds: list[Callable[[int], None]] = [self.insert, self.load, self.update, self.read]
        self.threads = [threading.Thread(target=self.run, args=(kind,), daemon=True) for kind in self.kinds]

    def __enter__(self) -> Ledger:
        spread = "DISTRIBUTED BY HASH(side) BUCKETS 2 PROPERTIES ('replication_num' = '3')"
        for statement in ("CREATE DATABASE l", f"CREATE TABLE l.postings (side INT, number INT) {spread}",
                          f"CREATE TABLE l.balance (side INT NOT NULL, amount INT) PRIMARY KEY (side) {spread}",
                          "INSERT INTO l.balance VALUES (-1, 0), (1, 0)"):
            self.engine.sql(statement)
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: Any) -> None:
        self.ended.set()
        for thread in self.threads:
            thread.join()

    def run(self, kind: Callable[[int], None]) -> None:
        chance = random.Random(kind.__name__)
        while not self.ended.wait(0.2):
            try:
                kind(chance.choice([fe for fe in range(3) if self.engine.name(fe) != self.avoided]))
                self.done[kind.__name__] += 1
            except (OSError, AssertionError, pymysql.MySQLError) as error:
                if isinstance(error, OSError) or error.args[0] in CONNECTION_LOST:
                    self.dropped[kind.__name__] += 1
                else:
                    self.rejected.append(f"{kind.__name__} without {self.avoided}: {error!r}")

    def insert(self, fe: int) -> None:
        number = next(self.numbers)
        self.engine.sql(f"INSERT INTO l.postings VALUES (-1, {number}), (1, {number})", fe=fe)
        self.booked.add(number)

    def load(self, fe: int) -> None:
        number = next(self.numbers)
        answer = self.engine.http("PUT", "/api/l/postings/_stream_load", f"-1\t{number}\n1\t{number}\n", fe)
        assert answer["Status"] == "Success", answer
        self.booked.add(number)

    def update(self, fe: int) -> None:
        self.engine.sql("UPDATE l.balance SET amount = amount + side WHERE side <> 0", fe=fe)

    def read(self, fe: int) -> None:
        booked, least = set(self.booked), self.done["update"]
        found = dict(self.engine.sql("SELECT number, count(*) FROM l.postings GROUP BY number", fe=fe))
        assert booked <= found.keys() and set(found.values()) <= {2}, f"lost {booked - found.keys()}, counts {set(found.values())}"
        ((total, amount),) = self.engine.sql("SELECT sum(amount), max(amount) FROM l.balance", fe=fe)
        most = self.done["update"] + self.dropped["update"] + self.threads[self.kinds.index(self.update)].is_alive()
        assert total == 0 and least <= amount <= most, f"balance {total}, {amount} after {least} to {most} updates"

    def progress(self) -> None:
        """Waits until each client has finished an operation that began after this call."""
        goal = {kind.__name__: self.done[kind.__name__] + 2 for kind in self.kinds}
        self.engine.wait("all clients go on", lambda: self.rejected or all(self.done[name] >= n for name, n in goal.items()))
        assert not self.rejected, self.rejected
