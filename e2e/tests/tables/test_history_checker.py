"""The checker of test_histories.py accepts what the rules allow and rejects the classic anomalies. No engine runs here."""

import itertools

import pytest
from history_checker import CONFLICT, Checker, Event, Operation
from history_generator import generate
from history_model import Definition, Row
from history_statements import changed, written

BEGIN, COMMIT = Operation("begin", "begin"), Operation("commit", "commit")
COMPACT, FAULT = Operation("compact", "compact", table="t"), Operation("fault", "restart FE")
SCAN = Operation("read", "scan", "SELECT k, a FROM t", meaning=lambda db, _: [(None, tuple((row.k, row.a) for row in db["t"].rows))])
LOST, LOSES = (2013, "lost connection"), (CONFLICT, "conflict")


def write(kind, values):
    rows = [Row(k, 0, a) for k, a in values.items()]
    return Operation("write", kind, table="t", meaning=lambda db, schema: written(db["t"], schema, kind, rows))


def add(k):
    def meaning(db, _):
        old = [row for row in db["t"].rows if row.k == k]
        return [changed(db["t"], old, [row._replace(a=row.a + 1) for row in old], None)]
    return Operation("write", "update", "UPDATE t SET a = a + 1", "t", meaning=meaning)


def verdict(*steps):
    """Steps are (client, operation[, error]), rows that a scan returns, or "…" and a client whose last operation lasts until then."""
    clock, events = itertools.count(), []
    for step in ("main", write("put", {1: 10, 2: 20})), *steps:
        if isinstance(step, dict):
            events.append(Event("main", SCAN, next(clock), next(clock), answer=tuple(step.items())))
        elif step[0] == "…":
            next(event for event in reversed(events) if event.client == step[1]).end = next(clock)
        else:
            events.append(Event(step[0], step[1], next(clock), next(clock), error=step[2] if len(step) > 2 else None))
    violation = Checker([Definition("t")], events).check()
    return violation and violation.kind


@pytest.mark.parametrize(("rows", "expected"), [({1: 12, 2: 20}, None), ({1: 11, 2: 20}, "wrong rows")])
def test_lost_update(rows, expected):
    assert verdict(("a", add(1)), ("b", add(1)), ("…", "a"), rows) == expected


def test_first_committer_wins():
    race = ("a", BEGIN), ("a", add(1)), ("b", write("put", {1: 50}))
    assert verdict(*race, ("a", COMMIT)) == "missed conflict"
    assert verdict(*race, ("a", COMMIT, LOSES), {1: 50, 2: 20}) is None
    assert verdict(("a", BEGIN), ("a", add(1)), ("b", add(2)), ("a", COMMIT), {1: 11, 2: 21}) is None


def test_conflicts_need_a_cause():
    assert verdict(("a", BEGIN), ("a", add(1)), ("b", COMPACT), ("a", COMMIT, LOSES)) == "conflict without cause"
    assert verdict(("a", add(1), LOSES), ("b", add(1)), ("…", "a")) == "conflict without cause"


def test_overlapping_writes_need_not_conflict():
    assert verdict(("a", BEGIN), ("a", add(1)), ("b", add(2)), ("a", COMMIT, LOSES)) == "conflict without cause"
    assert verdict(("a", BEGIN), ("a", write("put", {1: 11})), ("b", add(1)), ("a", COMMIT, LOSES)) == "conflict without cause"


def test_an_upsert_after_a_read_loses_no_update():
    read = Operation("read", "query", "SELECT a FROM t WHERE k = 1")
    race = ("b", add(1)), ("a", write("put", {1: 11}))
    assert verdict(("a", BEGIN), ("a", read), *race, ("a", COMMIT)) == "missed conflict"
    assert verdict(("a", BEGIN), ("a", read), *race, ("a", COMMIT, LOSES)) is None
    assert verdict(("a", BEGIN), *race, ("a", COMMIT), {1: 11, 2: 20}) is None


def test_uncommitted_rows_are_invisible():
    assert verdict(("a", BEGIN), ("a", add(1)), {1: 11, 2: 20}) == "wrong rows"


@pytest.mark.parametrize(("rows", "expected"), [({3: 3, 4: 4, 5: 5}, None), ({3: 3}, None), ({3: 3, 4: 4}, "wrong rows")])
def test_overwrite_beside_loads(rows, expected):
    assert verdict(("a", write("overwrite", {3: 3})), ("b", write("put", {4: 4})), ("b", write("put", {5: 5})),
                   {1: 10, 2: 20, 4: 4, 5: 5}, ("…", "a"), rows) == expected


@pytest.mark.parametrize(("rows", "expected"), [({1: 10, 2: 20}, None), ({1: 0, 2: 0}, None), ({1: 0, 2: 20}, "wrong rows")])
def test_unknown_outcome(rows, expected):
    assert verdict(("a", write("put", {1: 0, 2: 0}), LOST), ("fault", FAULT), ("…", "a"), rows) == expected


def test_a_seed_gives_one_history():
    def texts(seed):
        return [(step.client, step.operation.text, step.pause) for step in generate(seed).steps]
    assert texts(5) == texts(5) != texts(6)
