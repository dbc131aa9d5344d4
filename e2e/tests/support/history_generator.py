"""Random histories: tables, and the steps of several clients in the order in which the runner issues them.

A history depends only on its seed and the features that are switched off. Any subsequence of its steps is a history too.
"""

import random
from collections.abc import Iterator
from typing import NamedTuple

from history_checker import Operation
from history_model import PARTITIONS, Definition
from history_statements import Statements

FEATURES = frozenset("""primary unique aggregate duplicate local shared none automatic range list
    updates deletes overwrites loads partial moves subqueries windows random joins merge failures not_null
    pauses prepared transactions snapshots own_writes column_lists read_only driver ddl columns partitions compaction faults""".split())
MAIN = "main"  # the client of statements that overlap nothing of their own accord
ROUNDS = 30


class Step(NamedTuple):
    client: str
    operation: Operation
    pause: str = ""  # until the client's resume step: at its first task, at its writing task, or before a load's body


class History(NamedTuple):
    seed: int
    definitions: list[Definition]
    steps: list[Step]


def is_replicated(seed: int) -> bool:
    """Whether the history needs three FEs and two BEs."""
    return seed % 10 == 9


class Generator:
    def __init__(self, seed: int, without: frozenset[str]) -> None:
        assert without <= FEATURES, f"unknown features {sorted(without - FEATURES)}; there are {sorted(FEATURES)}"
        self.seed, self.chance, self.without = seed, random.Random(seed), without
        self.definitions = [self.definition(f"t{i}") for i in range(self.chance.choice((1, 1, 2)))]
        self.statements = Statements(self.chance, self.definitions, self.on)
        self.dropped: list[tuple[Definition, int]] = []
        self.clients = 0

    def on(self, feature: str) -> bool:
        return feature not in self.without

    def definition(self, name: str) -> Definition:
        def one(*features: str) -> str:
            return self.chance.choice([feature for feature in features if self.on(feature)])
        return Definition(name, one("primary", "primary", "unique", "aggregate", "duplicate").upper(), one("local", "shared") == "shared",
                          one("none", "none", "automatic", "automatic", "range", "list"), self.chance.choice((1, 1, 2)),
                          self.chance.choice(("MAX", "REPLACE")), self.chance.random() < 0.7 or not self.on("not_null"))

    def table(self) -> Definition:
        return self.chance.choice(self.definitions[:1] + self.definitions)

    def checked(self, step: Step, *tables: Definition) -> list[Step]:
        """Usually a scan follows a write. Without it the files of several writes meet unread."""
        return [step] + [Step(MAIN, self.statements.scan(d)) for d in tables if self.chance.random() < 0.85]

    def paused(self, client: str) -> Iterator[list[Step]]:
        d = self.table()
        operation = self.statements.query(d) if self.chance.random() < 0.1 else self.statements.any_write(d)
        pause = "body" if operation.headers else "first" if operation.kind == "read" else self.chance.choice(("first", "write"))
        yield [Step(client, operation, pause)]
        yield self.checked(Step(client, Operation("resume", "resume")), d)

    def prepared(self, client: str) -> Iterator[list[Step]]:
        d = self.table()
        yield [Step(client, self.statements.load(d, "prepare"))]
        end = "commit" if self.chance.random() < 0.9 else "rollback"
        yield self.checked(Step(client, Operation(end, f"{end} load", table=d.name, headers={})), d)

    def transaction(self, client: str) -> Iterator[list[Step]]:
        how, text = self.statements.pick((8, "", "BEGIN"), (1, "read_only", "START TRANSACTION READ ONLY"),
                                         (1, "driver", "SET roost_driver_transactions = true, autocommit = 0"))
        steps = [Step(client, Operation("begin", "begin", text, read_only=how == "read_only"))]
        touched: set[str] = set()
        for _ in range(self.chance.choice((1, 2, 2, 3, 5))):
            d = self.table()
            if touched and not (self.on("own_writes") and self.on("snapshots")):
                operation = self.statements.pick((2, "", self.statements.plain_insert),
                                                 (d.kind == "PRIMARY", "column_lists", self.statements.partial_insert))[1](d)
            elif how == "driver" and not touched:  # Reads and failed writes do not start its transaction.
                operation = self.statements.plain_insert(d)
            elif self.on("snapshots") and self.chance.random() < 0.3:
                operation = self.statements.scan(d, with_x=False) if self.chance.random() < 0.6 else self.statements.query(d)
            else:
                operation = self.statements.any_write(d, loads=False)
            steps.append(Step(client, operation))
            touched.add(d.name)
            if self.on("own_writes") and self.on("snapshots") and operation.kind == "write" and self.chance.random() < 0.5:
                steps.append(Step(client, self.statements.scan(d, with_x=False)))
            if self.chance.random() < 0.5:
                yield steps
                steps = []
        end = "commit" if self.chance.random() < 0.88 else "rollback"
        yield steps + self.checked(Step(client, Operation(end, end, end.upper())), *self.definitions)

    def ddl(self, d: Definition) -> list[Step]:
        operation = self.statements.ddl(d)
        if operation.name == "drop" and d.partitioning != "automatic":
            self.dropped += [(d, p) for p in PARTITIONS if f" p{p} " in operation.text]
        return self.checked(Step(MAIN, operation), d)

    def compact(self, d: Definition) -> list[Step]:
        return self.checked(Step(MAIN, Operation("compact", "compact", f"ALTER TABLE {d.name} COMPACT", d.name)), d)

    def burst(self, d: Definition) -> list[Step]:
        """Enough files for a background compaction, and time for it to start."""
        inserts = [Step(MAIN, self.statements.plain_insert(d)) for _ in range(14)]
        return inserts + self.checked(Step(MAIN, Operation("wait", "background compaction")), d)

    def alone(self) -> list[Step]:
        """Steps of the main client."""
        if self.dropped and self.chance.random() < 0.3:
            return [Step(MAIN, self.statements.add_partition(*self.dropped.pop()))]
        return self.statements.pick(
            (20, "", lambda d: self.checked(Step(MAIN, self.statements.any_write(d)), d)),
            (2, "", lambda d: [Step(MAIN, self.statements.query(d))]),
            (0.6, "random", lambda d: [Step(MAIN, self.statements.random_update(d)), Step(MAIN, self.statements.scan(d))]),
            (2.5, "ddl", self.ddl), (1.5, "compaction", self.compact), (0.15, "compaction", self.burst))[1](self.table())

    def faults(self) -> dict[int, str]:
        """By round. They take seconds, so few histories have them."""
        first, second = sorted(self.chance.sample(range(3, ROUNDS), 2))
        if not self.on("faults"):
            return {}
        if is_replicated(self.seed):
            return {first: self.chance.choice(("kill leader", "kill follower", "lose majority", "restart BE")), second: "start FEs"}
        return {first: self.chance.choice(("restart FE", "restart FE", "restart BE"))} if self.seed % 10 == 4 else {}

    def actor(self) -> Iterator[list[Step]] | None:
        _, actor = self.statements.pick((1e-9, "", None), (4, "pauses", self.paused), (2, "prepared", self.prepared),
                                        (4, "transactions", self.transaction))
        self.clients += 1
        return actor and actor(f"c{self.clients}")

    def history(self) -> History:
        steps = [Step(MAIN, self.statements.plain_insert(d)) for d in self.definitions for _ in range(self.chance.choice((0, 2, 3)))]
        faults, actors = self.faults(), []
        for number in range(ROUNDS):
            draw = self.chance.random()
            if number in faults:
                if self.on("pauses"):
                    actors.append(self.paused(f"f{number}"))
                    steps += next(actors[-1])
                steps += self.checked(Step("fault", Operation("fault", faults[number])), *self.definitions)
            elif draw < 0.27 and len(actors) < 3 and (actor := self.actor()):
                actors.append(actor)
                steps += next(actor)
            elif draw < 0.55 and actors:
                actor = self.chance.choice(actors)
                steps += (more := next(actor, []))
                if not more or any(step.operation.kind in ("resume", "commit", "rollback") for step in more):
                    actors.remove(actor)
            else:
                steps += self.alone()
        steps += [step for actor in actors for more in actor for step in more]
        return History(self.seed, self.definitions, steps + [Step(MAIN, self.statements.scan(d)) for d in self.definitions])


def generate(seed: int, without: frozenset[str] = frozenset()) -> History:
    return Generator(seed, without).history()
