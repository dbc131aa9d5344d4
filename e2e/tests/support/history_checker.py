"""Decides whether snapshot isolation with one commit order explains a recorded history.

An operation takes its snapshot and commits at unknown moments between its call and its return. The checker keeps every state that
some choice of these moments leads to, and reports the first answer that none of them explains. A statement that the engine runs
again is one with a later snapshot.
"""

import dataclasses
import math
import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from history_model import Definition, Effect, Table, applied, has_x, is_void, may_conflict, rows_of_keys, surviving, with_schema

CONFLICT, READ_ONLY = 1213, 1792
FAILS = "an error"
Tables = dict[str, Table]


@dataclasses.dataclass(frozen=True)
class Operation:
    kind: str  # read, write, ddl, compact, begin, prepare, commit, rollback, fault, resume or wait
    name: str  # its class in reports
    text: str = ""  # SQL or a load's body; [[…]] applies only while the table has x
    table: str = ""  # the one that it writes
    # From a snapshot and the schema that the text was written for: each allowed pair of effect and answer. An answer of None is any.
    meaning: Callable[[Tables, int], list[tuple[Effect | None, Any]]] = lambda tables, schema: [(None, None)]
    headers: dict[str, str] | None = None  # of a load
    reads: tuple[str, ...] = ()
    read_only: bool = False  # begin

    @property
    def scans(self) -> list[str]:
        """The tables that it certainly reads, once for each reference."""
        return re.findall(r"(?:FROM|UPDATE|MERGE INTO) (t\d*)\b", self.text) + [self.table] * (self.name == "partial insert")


@dataclasses.dataclass(eq=False)
class Event:
    client: str
    operation: Operation
    call: float
    end: float = math.inf
    schema: int = 0
    answer: Any = None
    error: tuple[int, str] | None = None
    paused: bool = False


class Transaction(NamedTuple):
    view: tuple[Table, ...] | None = None  # its snapshot and its own writes
    effects: tuple[Effect, ...] = ()
    since: tuple[Effect, ...] | None = ()  # committed after its snapshot; None if that cannot matter
    read_only: bool = False


class State(NamedTuple):
    tables: tuple[Table, ...]
    open: frozenset[tuple[str, Transaction]] = frozenset()  # by client
    todo: frozenset[tuple[Event, str]] = frozenset()  # running operations and their next step: start or commit

    def transaction(self, client: str) -> Transaction | None:
        return next((transaction for owner, transaction in self.open if owner == client), None)

    def having(self, client: str, transaction: Transaction | None) -> State:
        others = {pair for pair in self.open if pair[0] != client}
        return self._replace(open=frozenset(others | {(client, transaction)} if transaction else others))


class Violation(NamedTuple):
    kind: str
    event: Event
    allowed: tuple = ()


def by_name(tables: tuple[Table, ...]) -> Tables:
    return {table.definition.name: table for table in tables}


def committed(state: State, client: str) -> Iterator[State]:
    transaction, state = state.transaction(client) or Transaction(), state.having(client, None)
    results = [(by_name(state.tables), ())]
    for effect in transaction.effects:
        since = tuple(other for other in transaction.since or () if other.table == effect.table)
        results = [({**tables, effect.table: after}, done if is_void(tables[effect.table], kept) else (*done, kept))
                   for tables, done in results
                   for kept in surviving(tables[effect.table], effect) if (after := applied(tables[effect.table], kept, since))]
    for tables, done in results:
        yield state._replace(tables=tuple(tables.values()), open=frozenset(
            (owner, other if other.since is None or other.view is None else other._replace(since=other.since + done))
            for owner, other in state.open))


class Checker:
    def __init__(self, definitions: list[Definition], events: list[Event]) -> None:
        self.definitions, self.events = definitions, events
        self.begins = {event.client: event for event in events if event.operation.kind == "begin" and not event.error}
        self.prepares = {event.client: event for event in events if event.operation.kind == "prepare"}
        self.ends = {event.client: event for event in events if event.operation.kind in ("commit", "rollback")}
        self.allowed: set = set()  # answers that the model had for the event that returns next
        self.returning: Event | None = None

    def overlapping(self, event: Event, *kinds: str) -> list[Event]:
        """Other clients' operations that overlap the event's transaction so far. Their writes last until their transaction ends."""
        def end(other: Event) -> float:
            unfinished = other.client in self.begins or other.client in self.prepares
            return self.ends[other.client].end if other.client in self.ends else math.inf if unfinished else other.end

        call = self.begins.get(event.client, event).call
        return [other for other in self.events
                if other.operation.kind in kinds and other.client != event.client and other.call < event.end and end(other) > call]

    def unknown(self, event: Event) -> bool:
        """It failed beside a fault, and so happened wholly or not at all."""
        return bool(event.error) and event.error[0] != CONFLICT and bool(self.overlapping(event, "fault"))

    def excused(self, event: Event) -> bool:
        """It may fail without effect, whatever the rows are."""
        operation = event.operation
        if self.overlapping(event, "fault"):
            return True
        if operation.kind == "commit":
            return False
        if operation.name == "column" and event.error[0] == CONFLICT:  # of the loads that read the table, only this kind names x
            return any((other.operation.name, other.operation.table, other.schema) ==
                       ("prepared conditional load", operation.table, event.schema) and has_x(event.schema)
                       for other in self.overlapping(event, "prepare"))
        ddl = [other.operation for other in self.overlapping(event, "ddl") if other.operation.table in (operation.table, *operation.reads)]
        if event.client in self.begins:
            return bool(ddl)
        return "[[" in operation.text and event.error[0] != CONFLICT and any(other.name == "column" for other in ddl)

    def has_lost(self, state: State, event: Event) -> bool:
        """Whether a commit since the transaction's snapshot explains that its COMMIT fails."""
        transaction, tables = state.transaction(event.client), by_name(state.tables)
        scans = [e.operation.scans for e in self.events if e.client == event.client]
        return event.client in self.begins and event.error[0] == CONFLICT and any(
            may_conflict(tables[own.table].definition, own, other, any(own.table in names for names in scans),
                         any(names.count(own.table) > 1 for names in scans))
            for own in transaction.effects for other in transaction.since if other.table == own.table)

    def informed(self, event: Event, table: Table, effect: Effect) -> Effect:
        """An upsert may hold values that its transaction has read, at any time, from the same table."""
        statements = [e for e in self.events if e.client == event.client and not e.error] if event.client in self.begins else [event]
        read = any(effect.table in e.operation.scans for e in statements) and (event.client in self.begins or effect.kind == "put")
        if not read or effect.kind not in ("put", "patch") or table.definition.kind == "DUPLICATE":
            return effect
        return effect._replace(informed=True, displaced=rows_of_keys(with_schema(table, effect.schema), effect.rows))

    def explained(self, event: Event, tables: Tables) -> Iterator[Effect | None]:
        """The effects that agree with the event's answer."""
        for effect, answer in event.operation.meaning(tables, event.schema):
            if event is self.returning:
                self.allowed.add(answer)
            if answer is FAILS:
                if event.error and event.error[0] != CONFLICT:
                    yield None
            elif self.unknown(event) if event.error else answer is None or answer == event.answer:
                yield effect and self.informed(event, tables[effect.table], effect)

    def in_transaction(self, state: State, event: Event, before: Transaction) -> Iterator[State]:
        transaction = before._replace(view=before.view or state.tables)
        rejected = transaction.read_only and event.operation.kind == "write"
        view = by_name(transaction.view)
        if name := event.operation.table:  # a write is bound to the current columns, and may use new partitions
            view[name] = with_schema(view[name], event.schema)._replace(missing=view[name].missing & by_name(state.tables)[name].missing)
        if event.error:
            if self.excused(event) or (event.error[0] == READ_ONLY if rejected else list(self.explained(event, view))):
                yield state
                yield state.having(event.client, transaction)
        elif rejected:
            self.allowed.add(FAILS)
        else:
            for effect in self.explained(event, view):
                after = {**view, name: applied(view[name], effect)} if effect else view
                effects = (*transaction.effects, effect) if effect else transaction.effects
                yield state.having(event.client, transaction._replace(view=tuple(after.values()), effects=effects))

    def successors(self, state: State, event: Event, step: str) -> Iterator[State]:
        state = state._replace(todo=state.todo - {(event, step)})
        kind, client = event.operation.kind, event.client
        if event.error and self.excused(event) and (kind not in ("read", "write") or client not in self.begins):
            yield state.having(client, None)
        if step == "commit" or kind == "commit":
            if not event.error or self.unknown(event):
                yield from committed(state, client)
            elif kind == "commit" and self.has_lost(state, event):
                yield state.having(client, None)
        elif kind in ("begin", "rollback"):
            if not event.error:
                yield state.having(client, Transaction(read_only=event.operation.read_only) if kind == "begin" else None)
        elif client in self.begins:
            yield from self.in_transaction(state, event, state.transaction(client))
        else:
            for effect in self.explained(event, by_name(state.tables)):
                if not effect:
                    yield state
                    continue
                staged = state.having(client, Transaction((), (effect,), () if effect.kind == "overwrite" else None))
                yield staged if kind == "prepare" else staged._replace(todo=state.todo | {(event, "commit")})

    def after(self, states: set[State], event: Event) -> set[State]:
        """The states in which the event has finished. Other operations take only the steps that precede its last."""
        self.returning, self.allowed = event, set()
        finished, seen, queue = set(), set(states), list(states)
        while queue:
            state = queue.pop()
            if all(running is not event for running, _ in state.todo):
                finished.add(state)
                continue
            new = {successor for running, step in state.todo for successor in self.successors(state, running, step)} - seen
            seen |= new
            queue += new
        return finished

    def classified(self, event: Event) -> Violation:
        if event.error:
            kind = "conflict without cause" if event.error[0] == CONFLICT else "unexpected error"
        elif self.allowed == {FAILS}:
            kind = "missing error"
        else:
            kind = {"read": "wrong rows", "commit": "missed conflict"}.get(event.operation.kind, "wrong row count")
        return Violation(kind, event, tuple(sorted(self.allowed - {None}, key=repr)))

    def check(self) -> Violation | None:
        def end(event: Event) -> float:
            """An unknown outcome is settled only when the cluster has recovered."""
            late = self.unknown(event) and event.operation.kind in ("write", "commit")
            return max([event.end, *(fault.end for fault in self.overlapping(event, "fault") if late)])

        moments = [(event.call, False, event) for event in self.events] + [(end(event), True, event) for event in self.events]
        states = {State(tuple(Table(definition) for definition in self.definitions))}
        for moment, returns, event in sorted(moments, key=lambda m: m[:2]):
            if not returns:
                states = {state._replace(todo=state.todo | {(event, "start")}) for state in states}
            elif moment == math.inf:
                return Violation("no answer", event)
            elif not (states := self.after(states, event)):
                return self.classified(event)
        return None
