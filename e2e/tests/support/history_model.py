"""What writes do to a table, according to docs/transactions.md.

All values are immutable, so that the checker can keep sets of them.
Every table has the key columns k and p, the values a and b, and a column x that DDL adds and drops. p is the partition column.
A row counts as changed if its values differ, so a write that restores them need not cause a conflict.
"""

import itertools
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import NamedTuple

KEYS, PARTITIONS = range(6), range(3)
X_DEFAULT = 7
TOMBSTONE = -1  # as the value of a: the row deletes its key


class Row(NamedTuple):
    k: int | None  # NULL fails the statement
    p: int
    a: int | None = None
    b: int = 0
    x: int | None = None


class Definition(NamedTuple):
    name: str
    kind: str = "PRIMARY"  # DUPLICATE, UNIQUE or AGGREGATE
    shared: bool = False
    partitioning: str = "none"  # automatic, range or list
    buckets: int = 1
    b_function: str = "MAX"  # or REPLACE; in an Aggregate table a is a SUM and x a MAX
    b_default: bool = True  # or NOT NULL without one, so that a partial write of a new key must set it


class Table(NamedTuple):
    definition: Definition
    rows: tuple[Row, ...] = ()
    schema: int = 0  # the number of times that x was added or dropped
    missing: frozenset[int] = frozenset()  # partitions that reject rows
    drops: tuple[int, ...] = (0,) * len(PARTITIONS)  # how often each partition was dropped


class Effect(NamedTuple):
    """What a statement has computed from its snapshot, and applies at its commit."""

    table: str
    kind: str  # put, patch (partial or conditional), change, overwrite; DDL: truncate, drop, add, column
    rows: tuple[Row, ...] = ()
    removed: tuple[Row, ...] = ()  # change: the rows that it matched
    displaced: tuple[Row, ...] = ()  # change, or informed: the rows that the keys of `rows` had in the snapshot
    informed: bool = False  # put, patch: its transaction has read the table, so it conflicts like a change
    columns: tuple[str, ...] = ()  # patch: the columns that it sets; none means all
    conditional: bool = False  # patch: only where b does not decrease
    scope: frozenset[int] = frozenset(PARTITIONS)  # overwrite and DDL
    schema: int = 0
    drops: tuple[int, ...] = ()


def has_x(schema: int) -> bool:
    return schema % 2 == 1


def ordered(rows: Iterable[tuple]) -> tuple:
    return tuple(sorted(rows, key=lambda row: [-1 if value is None else value for value in row]))


def converted(rows: tuple[Row, ...], old: int, new: int) -> tuple[Row, ...]:
    return rows if old == new else tuple(row._replace(x=X_DEFAULT if has_x(new) else None) for row in rows)


def with_schema(table: Table, schema: int) -> Table:
    return table._replace(rows=ordered(converted(table.rows, table.schema, schema)), schema=schema)


def map_rows(effect: Effect, function) -> Effect:
    return effect._replace(rows=function(effect.rows), removed=function(effect.removed), displaced=function(effect.displaced))


def within(effect: Effect, partitions) -> Effect:
    return map_rows(effect, lambda rows: tuple(row for row in rows if row.p in partitions))


def total(values: Iterable[int | None]) -> int | None:
    """SQL's sum()."""
    present = [value for value in values if value is not None]
    return sum(present) if present else None


def aggregated(definition: Definition, old: Row, new: Row) -> Row:
    return new._replace(a=total((old.a, new.a)), b=new.b if definition.b_function == "REPLACE" else max(old.b, new.b),
                        x=None if new.x is None else max(old.x, new.x))


def put(table: Table, rows: Iterable[Row]) -> Table:
    if table.definition.kind == "DUPLICATE":
        return table._replace(rows=ordered((*table.rows, *rows)))
    by_key = {row[:2]: row for row in table.rows}
    for row in rows:
        old = by_key.pop(row[:2], None)
        if row.a != TOMBSTONE:
            by_key[row[:2]] = aggregated(table.definition, old, row) if old and table.definition.kind == "AGGREGATE" else row
    return table._replace(rows=ordered(by_key.values()))


def patch(table: Table, effect: Effect) -> Table:
    for row in effect.rows:
        old = next((old for old in table.rows if old[:2] == row[:2]), None)
        if old and effect.conditional and row.b < old.b:
            continue
        if effect.columns:
            base = old or Row(row.k, row.p, x=X_DEFAULT if has_x(table.schema) else None)
            row = base._replace(**{column: getattr(row, column) for column in effect.columns})
        table = put(table, [row])
    return table


def rows_of_keys(table: Table, rows: Iterable[Row]) -> tuple[Row, ...]:
    keys = {row[:2] for row in rows}
    return tuple(row for row in table.rows if row[:2] in keys)


def change(table: Table, effect: Effect) -> Table | None:
    """First committer wins. An Aggregate table merges a moved row with whatever its new key has by then."""
    if Counter(effect.removed) - Counter(table.rows):
        return None
    if table.definition.kind in ("PRIMARY", "UNIQUE") and set(rows_of_keys(table, effect.rows)) != set(effect.displaced):
        return None
    return put(table._replace(rows=tuple((Counter(table.rows) - Counter(effect.removed)).elements())), effect.rows)


def overwrite(table: Table, effect: Effect, since: tuple[Effect, ...]) -> Table | None:
    """The writes since its snapshot are applied again after it. If one cannot be, only a later snapshot will do."""
    later: list[Effect] = []
    for other in since:
        if other.kind in ("truncate", "drop"):
            later = [within(earlier, set(PARTITIONS) - other.scope) for earlier in later]
        elif other.kind == "overwrite" and other.scope & effect.scope:
            return None
        elif other.kind in ("put", "patch", "change"):
            later.append(within(other, effect.scope))
    result = put(table._replace(rows=tuple(row for row in table.rows if row.p not in effect.scope)), effect.rows)
    for other in later:
        result = result and applied(result, other)
    return result


def is_void(table: Table, effect: Effect) -> bool:
    """An overwrite that neither removes nor writes a row conflicts with nothing."""
    return effect.kind == "overwrite" and not effect.rows and not any(row.p in effect.scope for row in table.rows)


def altered(table: Table, effect: Effect) -> Table:
    if effect.kind == "column":
        return with_schema(table, table.schema + 1)
    if effect.kind == "add":
        return table._replace(missing=table.missing - effect.scope)
    table = table._replace(rows=tuple(row for row in table.rows if row.p not in effect.scope))
    if effect.kind == "truncate":
        return table
    return table._replace(drops=tuple(n + (p in effect.scope) for p, n in enumerate(table.drops)),
                          missing=table.missing if table.definition.partitioning == "automatic" else table.missing | effect.scope)


def applied(table: Table, effect: Effect, since: tuple[Effect, ...] = ()) -> Table | None:
    """The table after the effect, or None for a conflict. `since` was committed to the table after the effect's snapshot."""
    if effect.schema != table.schema:
        effect = map_rows(effect, lambda rows: converted(rows, effect.schema, table.schema))
    if effect.informed and set(rows_of_keys(table, effect.rows)) != set(effect.displaced):
        return None
    match effect.kind:
        case "put":
            return put(table, effect.rows)
        case "patch":
            return patch(table, effect)
        case "change":
            return change(table, effect)
        case "overwrite":
            return overwrite(table, effect, since)
    return altered(table, effect)


def may_conflict(definition: Definition, own: Effect, other: Effect, read: bool, broad: bool) -> bool:
    """Whether `other`, committed after the snapshot, is a reason for error 1213. broad: a statement has read the table twice."""
    if other.kind not in ("put", "patch", "change", "overwrite"):
        return True
    if own.kind == "put" and not (read and definition.kind != "DUPLICATE"):
        return False
    if definition.kind not in ("PRIMARY", "UNIQUE") or broad or "overwrite" in (own.kind, other.kind):
        return True  # these conflict by file or partition, which the model does not track
    return bool({row[:2] for row in own.rows + own.removed} & {row[:2] for row in other.rows + other.removed})


def surviving(table: Table, effect: Effect) -> Iterator[Effect]:
    """Rows for a partition that was dropped meanwhile are dropped with it. If it exists again, they may go there."""
    doubtful = {row.p for row in effect.rows if effect.drops[row.p] != table.drops[row.p]} - table.missing
    for n in range(len(doubtful) + 1):
        for lost in itertools.combinations(doubtful, n):
            kept = within(effect, set(PARTITIONS) - table.missing - set(lost))
            yield kept._replace(removed=effect.removed)
