"""Statements that are large in one or two ways, and whose result is known whatever their size.

A relation has the columns (k, code, amount). A wrapper returns its relation's rows; a report's last column adds up to their amounts.
"""
import dataclasses
from collections.abc import Callable, Iterator


@dataclasses.dataclass(frozen=True)
class Shape:
    write: Callable[[int, str], str]
    limit: int  # the largest size to try: the documented limit, or beyond it


def each(n: int, pattern: str, between: str = ", ") -> str:
    return between.join(pattern.format(i=i, before=i - 1) for i in range(1, n + 1))


def nested(n: int, pattern: str, inner: str) -> str:
    before, after = pattern.split("@")
    return before * n + inner + after * n


def chain(n: int, rows: str, columns: str) -> str:
    steps = each(n, "s{i} AS (SELECT " + columns + " FROM s{before})")
    return f"(WITH s0 AS (SELECT * FROM {rows} r), {steps} SELECT * FROM s{n})"


def select(rows: str, amount: str = "amount", rest: str = "") -> str:
    return f"(SELECT r.k, r.code, {amount} AS amount FROM {rows} r {rest})"


WRAPPERS = {
    "derived tables": Shape(lambda n, r: nested(n, "(SELECT k, code, amount + 0 AS amount FROM @ r)", r), 200),
    "ctes": Shape(lambda n, r: chain(n, r, "k, code, amount"), 256),
    "corrected codes": Shape(lambda n, r: chain(n, r, "k, CASE WHEN code = 'x{i}' THEN 'y' ELSE code END AS code, amount"), 256),
    "corrected amounts": Shape(lambda n, r: chain(n, r, "k, code, CASE WHEN amount < -{i} THEN 0 ELSE amount END AS amount"), 256),
    "joins": Shape(lambda n, r: select(r, rest=each(n, "JOIN codes d{i} ON d{i}.id = r.code", " ")), 100),
    "outer joins": Shape(lambda n, r: select(r, rest=each(n, "LEFT JOIN codes d{i} ON d{i}.id = r.code", " ")), 100),
    "subqueries": Shape(lambda n, r: select(r, rest="WHERE " + each(n, "code IN (SELECT id FROM codes WHERE n > -{i})", " AND ")), 255),
    "union arms": Shape(
        lambda n, r: f"(SELECT * FROM {r} r {each(n, 'UNION ALL SELECT k, code, {i} FROM facts WHERE k < -{i}', ' ')})", 255),
    "list items": Shape(lambda n, r: select(r, rest=f"WHERE code NOT IN ({each(n, chr(39) + 'x{i}' + chr(39))})"), 100_000),
    "conjuncts": Shape(lambda n, r: select(r, rest="WHERE " + each(n, "concat(code, {i}) IS NOT NULL", " AND ")), 10_000),
    "disjuncts": Shape(lambda n, r: select(r, rest="WHERE k >= 0 OR " + each(n, "amount = {i}", " OR ")), 10_000),
    "terms": Shape(lambda n, r: select(r, "amount + 0 * (" + each(n, "k", " + ") + ")"), 10_000),
    "arguments": Shape(lambda n, r: select(r, f"coalesce(amount, {each(n, 'k + {i}')})"), 10_000),
    "branches": Shape(lambda n, r: select(r, f"CASE code {each(n, 'WHEN {i} || code THEN amount * {i}', ' ')} ELSE amount END"), 10_000),
    "mixed branches": Shape(
        lambda n, r: select(r, f"CASE {each(n, 'WHEN length(code) > {i} AND amount < -{i} THEN k', ' ')} ELSE amount END"), 5_000),
    "calls": Shape(lambda n, r: select(r, nested(n, "abs(@)", "amount")), 300),
    "cases": Shape(lambda n, r: select(r, nested(n, "CASE WHEN code <> 'x' THEN @ END", "amount")), 300),
}
REPORTS = {
    "constants": Shape(lambda n, r: f"SELECT {each(n, '{i} AS c{i}')}, sum(amount) FROM {r} r", 9_999),
    "columns": Shape(lambda n, r: f"SELECT {each(n, 'k + {i}')}, amount FROM {r} r", 9_999),
    "measures": Shape(lambda n, r: f"SELECT {each(n, 'sum(k + {i})')}, sum(amount) FROM {r} r", 9_999),
    "distinct counts": Shape(lambda n, r: f"SELECT {each(n, 'count(DISTINCT k % {i})')}, sum(amount) FROM {r} r", 1_000),
    "pivot": Shape(lambda n, r: f"SELECT {each(n, 'sum(if(length(code) = {i}, amount, 0))')}, sum(amount) FROM {r} r", 9_999),
    "groups": Shape(lambda n, r: f"SELECT sum(amount) FROM {r} r GROUP BY {each(n, 'concat(code, {i})')}", 9_999),
    "orders": Shape(lambda n, r: f"SELECT amount FROM {r} r ORDER BY {each(n, 'k % {i}')}", 9_999),
    "windows": Shape(lambda n, r: f"SELECT {each(n, 'max(k) OVER (PARTITION BY k % {i})')}, amount FROM {r} r", 1_000),
}
TOTAL = Shape(lambda _, r: f"SELECT code, sum(amount) FROM {r} r GROUP BY 1", 1)


def statement(sizes: dict[str, int], rows: str = "facts") -> str:
    """At most one of the names is a report's."""
    for name, n in sizes.items():
        rows = WRAPPERS[name].write(n, rows) if name in WRAPPERS else rows
    report = next((name for name in sizes if name in REPORTS), "")
    return REPORTS.get(report, TOTAL).write(sizes.get(report, 1), rows)


def ladder(limit: int, factor: int) -> Iterator[int]:
    n = 1
    while n < limit:
        yield n
        n *= factor
    yield limit
