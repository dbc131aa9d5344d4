"""Random statements and loads, each with its SQL and its meaning side by side."""

import itertools
import random
from collections.abc import Callable

from history_checker import FAILS, Operation, Tables
from history_model import (KEYS, PARTITIONS, TOMBSTONE, X_DEFAULT, Definition, Effect, Row, Table, has_x, ordered, rows_of_keys, total,
                           with_schema)

COIN = f"CREATE VIEW coin AS SELECT i FROM TABLE(generate_series(0, {KEYS[-1]})) g(i) WHERE rand() < 0.5"


def create_table(d: Definition) -> str:
    a, b = (" SUM", f" {d.b_function}") if d.kind == "AGGREGATE" else ("", "")
    b += " DEFAULT '0'" if d.b_default else " NOT NULL"
    partitions = ", ".join(partition(d, p) for p in PARTITIONS)
    by = {"none": "", "automatic": " PARTITION BY (p)"}.get(d.partitioning, f" PARTITION BY {d.partitioning.upper()} (p) ({partitions})")
    return (f"CREATE TABLE {d.name} (k INT NOT NULL, p INT NOT NULL, a BIGINT{a}, b INT{b}) {d.kind} KEY (k, p){by} "
            f"DISTRIBUTED BY HASH (k) BUCKETS {d.buckets}" + d.shared * " PROPERTIES ('storage_volume' = 'builtin_storage_volume')")


def partition(d: Definition, p: int) -> str:
    return f"PARTITION p{p} VALUES " + (f"IN ('{p}')" if d.partitioning == "list" else f"[('{p}'), ('{p + 1}'))")


def outcome(table: Table, kind: str, rows, answer=None, **fields) -> tuple:
    if any(row.k is None or row.p in table.missing for row in rows):
        return None, FAILS
    return Effect(table.definition.name, kind, tuple(rows), schema=table.schema, drops=table.drops, **fields), answer


def written(table: Table, schema: int, kind: str, rows, **fields) -> list[tuple]:
    """The outcome of a write whose text has the columns of `schema`."""
    if has_x(table.schema) != has_x(schema):
        table = table._replace(schema=schema)
    return [outcome(table, kind, [row if has_x(schema) else row._replace(x=None) for row in rows], **fields)]


def changed(table: Table, removed, rows, answer) -> tuple:
    return outcome(table, "change", rows, answer, removed=tuple(removed), displaced=rows_of_keys(table, rows))


def greatest_b(rows) -> dict[int, int]:
    return {k: max(row.b for row in rows if row.k == k) for k in {row.k for row in rows}}


class Statements:
    def __init__(self, chance: random.Random, definitions: list[Definition], on: Callable[[str], bool]) -> None:
        self.chance, self.definitions, self.on = chance, definitions, on
        self.serial = itertools.count(100)  # values of a, which tell who wrote a row
        self.readable = [d.name for d in definitions]

    def pick(self, *choices: tuple):
        """One of (weight, feature, …) whose feature is on, without its weight."""
        enabled = [choice for choice in choices if choice[0] and self.on(choice[1])]
        return self.chance.choices(enabled, [choice[0] for choice in enabled])[0][1:]

    def rows(self, distinct: bool = False, may_fail: bool = True) -> list[Row]:
        chance, keys = self.chance, list(itertools.product(KEYS, PARTITIONS))
        weights = [1 / (1 + k) for k, _ in keys]  # skewed, so that writers meet
        chosen = chance.choices(keys, weights, k=chance.choice((1, 2, 3, 5, 8)))
        rows = [Row(k, p, None if chance.random() < 0.05 else next(self.serial), chance.randrange(100), chance.randrange(20))
                for k, p in (dict.fromkeys(chosen) if distinct else chosen)]
        return rows + [Row(None, 0, 0, 0, 0)] * (may_fail and self.on("failures") and chance.random() < 0.04)

    @staticmethod
    def values(rows: list[Row], columns: tuple[str, ...] = ()) -> str:
        def text(row: Row) -> str:
            fields = ", ".join(str(getattr(row, column)) for column in ("k", "p", *(columns or "ab"))).replace("None", "NULL")
            return f"({fields})" if columns else f"({fields}[[, {row.x}]])"
        return "VALUES " + ", ".join(map(text, rows))

    def condition(self, t: str) -> tuple[str, str, Callable]:
        """Its feature, its SQL, and whether it holds for (row, snapshot)."""
        k, p, b = min(self.chance.choices(KEYS, k=2)), self.chance.choice(PARTITIONS), self.chance.randrange(100)
        s = self.chance.choice(self.readable)
        return self.pick(
            (3, "", f"{t}.k = {k}", lambda r, _: r.k == k),
            (2, "", f"{t}.k = {k} AND {t}.p = {p}", lambda r, _: r[:2] == (k, p)),
            (3, "", f"{t}.p = {p}", lambda r, _: r.p == p),
            (2, "", f"{t}.k >= {k}", lambda r, _: r.k >= k),
            (2, "", f"{t}.b < {b}", lambda r, _: r.b < b),
            (1, "", f"({t}.a % 2 = 0 OR {t}.k = {k})", lambda r, _: (r.a is not None and r.a % 2 == 0) or r.k == k),
            (1, "", f"NOT ({t}.a % 3 = 0)", lambda r, _: r.a is not None and r.a % 3 != 0),
            (1, "subqueries", f"{t}.b = (SELECT max(b) FROM {s})", lambda r, db: r.b == max((o.b for o in db[s].rows), default=None)),
            (1, "subqueries", f"{t}.k IN (SELECT k FROM {s} WHERE p = {p})", lambda r, db: any(o[:2] == (r.k, p) for o in db[s].rows)),
            (1, "subqueries", f"NOT EXISTS (SELECT 1 FROM {s} o WHERE o.k = {t}.k AND o.b > {t}.b)",
             lambda r, db: not any(o.k == r.k and o.b > r.b for o in db[s].rows)))

    def assignment(self, d: Definition) -> tuple[str, str, Callable]:
        """Its feature, its SQL, and the new values for (row, snapshot, matching rows). No two rows move to one key."""
        t, s, n, step = d.name, self.chance.choice(self.readable), next(self.serial), self.chance.choice((1, 2))
        moves = 0 if d.kind == "PRIMARY" else 1
        return self.pick(
            (3, "", f"a = a + {n}", lambda r, *_: {"a": None if r.a is None else r.a + n}),
            (2, "", f"a = {n}, b = b + 1", lambda r, *_: {"a": n, "b": r.b + 1}),
            (1, "", "a = b, b = coalesce(a, 0) % 100", lambda r, *_: {"a": r.b, "b": (r.a or 0) % 100}),
            (1, "", f"a = {n}[[, x = {n}]]", lambda *_: {"a": n, "x": n}),
            (2 * moves, "moves", f"k = (k + {step}) % {len(KEYS)}", lambda r, *_: {"k": (r.k + step) % len(KEYS)}),
            (3 * moves, "moves", f"p = (p + {step}) % {len(PARTITIONS)}", lambda r, *_: {"p": (r.p + step) % len(PARTITIONS)}),
            (0.3 * moves, "failures", "k = nullif(k, 1)", lambda r, *_: {"k": None if r.k == 1 else r.k}),
            (1, "subqueries", f"a = (SELECT sum(b) FROM {s})", lambda r, db, _: {"a": total(o.b for o in db[s].rows)}),
            (1, "subqueries", f"a = (SELECT sum(o.b) FROM {s} o WHERE o.k = {t}.k + 1)",
             lambda r, db, _: {"a": total(o.b for o in db[s].rows if o.k == r.k + 1)}),
            (0.7, "windows", "a = rank() OVER (ORDER BY k, p)", lambda r, _, rows: {"a": 1 + sum(o[:2] < r[:2] for o in rows)}),
            (0.7, "windows", "a = sum(b) OVER (PARTITION BY p)", lambda r, _, rows: {"a": total(o.b for o in rows if o.p == r.p)}))

    def update(self, d: Definition) -> Operation:
        (_, where, holds), (feature, assignments, new) = self.condition(d.name), self.assignment(d)

        def meaning(db: Tables, schema: int) -> list[tuple]:
            table = db[d.name]
            old = [row for row in table.rows if holds(row, db)]
            rows = [row._replace(**new(row, db, old)) for row in old]
            if not (has_x(schema) and has_x(table.schema)):
                rows = [row._replace(x=before.x) for row, before in zip(rows, old)]
            replaces = d.kind == "UNIQUE" or (d.kind == "AGGREGATE" and d.b_function.startswith("REPLACE"))
            if replaces and {row[:2] for row in rows} & {row[:2] for row in table.rows if row not in old}:
                return [(None, FAILS)]
            return [changed(table, old, rows, len(old))]
        return self.write(d, f"update {feature}".strip(), f"UPDATE {d.name} SET {assignments} WHERE {where}", meaning)

    def random_update(self, d: Definition) -> Operation:
        """Any set of keys may match, but a row gets all assignments or none."""
        n = next(self.serial)

        def meaning(db: Tables, _: int) -> list[tuple]:
            matches = {tuple(row for row in db[d.name].rows if mask >> row.k & 1) for mask in range(1 << len(KEYS))}
            return [changed(db[d.name], old, [row._replace(a=n, b=n) for row in old], len(old)) for old in matches]
        return self.write(d, "update random", f"UPDATE {d.name} SET a = {n}, b = {n} WHERE k IN (SELECT i FROM coin)", meaning)

    def delete(self, d: Definition) -> Operation:
        _, where, holds = self.condition(d.name)

        def meaning(db: Tables, _: int) -> list[tuple]:
            old = [row for row in db[d.name].rows if holds(row, db)]
            return [changed(db[d.name], old, [], len(old))]
        return self.write(d, "delete", f"DELETE FROM {d.name} WHERE {where}", meaning)

    def join(self, d: Definition) -> Operation:
        """At most one source row matches a row of the target."""
        t, s, (_, where, holds) = d.name, self.chance.choice(self.readable), self.condition(d.name)
        source, on, value = f"(SELECT k, max(b) AS b FROM {s} GROUP BY k) s", f"{t}.k = s.k", f"s.b + {t}.b"
        name, text = self.chance.choice((
            ("update from", f"UPDATE {t} SET a = {value} FROM {source} WHERE {on} AND {where}"),
            ("update join", f"UPDATE {t}, {source} SET {t}.a = {value} WHERE {on} AND {where}"),
            ("update join", f"UPDATE {t} JOIN {source} ON {on} SET {t}.a = {value} WHERE {where}"),
            ("delete using", f"DELETE FROM {t} USING {source} WHERE {on} AND {where}")))

        def meaning(db: Tables, _: int) -> list[tuple]:
            b = greatest_b(db[s].rows)
            old = [row for row in db[t].rows if row.k in b and holds(row, db)]
            return [changed(db[t], old, [] if name == "delete using" else [row._replace(a=b[row.k] + row.b) for row in old], len(old))]
        return self.write(d, name, text, meaning)

    def merge(self, d: Definition) -> Operation:
        t, s, n = d.name, self.chance.choice(self.readable), next(self.serial)
        shift, limit, inserts = self.chance.randrange(2), self.chance.choice((0, 30, 60)), self.chance.random() < 0.8
        text = (f"MERGE INTO {t} USING (SELECT (k + {shift}) % {len(KEYS)} AS k, p, max(b) AS b FROM {s} GROUP BY 1, 2) s "
                f"ON {t}.k = s.k AND {t}.p = s.p " + bool(limit) * f"WHEN MATCHED AND s.b < {limit} THEN DELETE "
                + f"WHEN MATCHED THEN UPDATE SET a = s.b + {t}.b"
                + inserts * f" WHEN NOT MATCHED THEN INSERT (k, p, a, b[[, x]]) VALUES (s.k, s.p, {n}, s.b[[, 1]])")

        def meaning(db: Tables, schema: int) -> list[tuple]:
            table = db[t]
            b = {((k + shift) % len(KEYS), p): v for p in PARTITIONS for k, v in greatest_b([r for r in db[s].rows if r.p == p]).items()}
            old = [row for row in table.rows if row[:2] in b]
            rows = [row._replace(a=b[row[:2]] + row.b) for row in old if b[row[:2]] >= limit]
            x = (1 if has_x(schema) else X_DEFAULT) if has_x(table.schema) else None
            rows += [Row(*key, n, v, x) for key, v in b.items() if inserts and all(row[:2] != key for row in old)]
            return [changed(table, old, rows, None)]
        return self.write(d, "merge", text, meaning)

    def source(self, scope: frozenset[int]) -> tuple[str, Callable[[Tables], list[Row]]]:
        """VALUES, or a query with one row for each key."""
        if self.chance.random() < 0.5:
            rows = [row._replace(p=row.p if row.p in scope else min(scope)) for row in self.rows()]
            return self.values(rows), lambda _: rows
        s, n, k = self.chance.choice(self.readable), next(self.serial), self.chance.choice(KEYS[2:])
        text = f"SELECT k, p, {n} + count(*), max(b)[[, 1]] FROM {s} WHERE k <= {k} AND p IN ({', '.join(map(str, scope))}) GROUP BY k, p"

        def query(db: Tables) -> list[Row]:
            groups = itertools.groupby((row for row in db[s].rows if row.k <= k and row.p in scope), lambda row: row[:2])
            return [Row(*key, n + len(b), max(b), 1) for key, group in groups if (b := [row.b for row in group])]
        return text, query

    def insert(self, d: Definition) -> Operation:
        text, rows = self.source(frozenset(PARTITIONS))
        return self.write(d, "insert", f"INSERT INTO {d.name} {text}", lambda db, schema: written(db[d.name], schema, "put", rows(db)))

    def plain_insert(self, d: Definition) -> Operation:
        rows = self.rows(may_fail=False)
        return self.write(d, "insert", f"INSERT INTO {d.name} {self.values(rows)}",
                          lambda db, schema: written(db[d.name], schema, "put", rows))

    def patched_column(self, d: Definition) -> str:
        return self.chance.choice("ab" if d.b_default else "b")

    def partial_insert(self, d: Definition) -> Operation:
        rows, columns = self.rows(distinct=True), (self.patched_column(d),)
        return self.write(d, "partial insert", f"INSERT INTO {d.name} (k, p, {columns[0]}) {self.values(rows, columns)}",
                          lambda db, schema: written(db[d.name], schema, "patch", rows, columns=columns))

    def overwrite(self, d: Definition) -> Operation:
        one = d.partitioning in ("range", "list") and self.chance.random() < 0.5
        scope = frozenset([self.chance.choice(PARTITIONS)] if one else PARTITIONS)
        text, rows = self.source(scope)

        def meaning(db: Tables, schema: int) -> list[tuple]:
            if one and scope & db[d.name].missing:
                return [(None, FAILS)]
            return written(db[d.name], schema, "overwrite", rows(db), scope=scope)
        return self.write(d, "overwrite", f"INSERT OVERWRITE {d.name} {one * f'PARTITION (p{min(scope)}) '}{text}", meaning)

    def load(self, d: Definition, kind: str = "write") -> Operation:
        primary = d.kind == "PRIMARY"
        _, name = self.pick((3, "", "load"), (2 * primary, "", "load with deletes"), (2 * primary, "partial", "partial load"),
                            (primary, "partial", "conditional load"), (primary, "partial", "partial conditional load"))
        partial, conditional, deletes = "partial" in name, "conditional" in name, "deletes" in name
        columns = ("b" if conditional else self.patched_column(d),) if partial else ()
        rows = self.rows(distinct=partial or conditional)
        ops = [deletes and self.chance.random() < 0.5 for _ in rows]
        body = "".join(",".join(str(getattr(row, c)) for c in ("k", "p", *(columns or "ab"))).replace("None", "\\N")
                       + (not partial) * f"[[,{row.x}]]" + deletes * f",{op:d}" + "\n" for row, op in zip(rows, ops))
        headers = {"columns": "k,p," + (columns[0] if partial else "a,b[[,x]]") + deletes * ",__op"}
        headers |= ({"partial_update": "true"} if partial else {}) | ({"merge_condition": "b"} if conditional else {})
        rows = [row._replace(a=TOMBSTONE) if op else row for row, op in zip(rows, ops)]
        effect = "patch" if partial or conditional else "put"
        return Operation(kind, name if kind == "write" else f"prepared {name}", body, d.name, headers=headers,
                         meaning=lambda db, schema: written(db[d.name], schema, effect, rows, columns=columns, conditional=conditional))

    def write(self, d: Definition, name: str, text: str, meaning: Callable) -> Operation:
        return Operation("write", name, text, d.name, meaning, reads=tuple(self.readable))

    def any_write(self, d: Definition, loads: bool = True) -> Operation:
        return self.pick((4, "", self.insert), (4 * loads, "loads", self.load), (7, "updates", self.update), (2.5, "deletes", self.delete),
                         (2 * (d.kind == "PRIMARY"), "partial", self.partial_insert), (1.5, "overwrites", self.overwrite),
                         (2, "joins", self.join), (1.5, "merge", self.merge))[1](d)

    def scan(self, d: Definition, with_x: bool = True) -> Operation:
        def meaning(db: Tables, schema: int) -> list[tuple]:
            width = 5 if with_x and has_x(schema) else 4
            return [(None, ordered(row[:width] for row in with_schema(db[d.name], schema).rows))]
        return Operation("read", "scan", f"SELECT k, p, a, b{with_x * '[[, x]]'} FROM {d.name}", d.name, meaning)

    def query(self, d: Definition) -> Operation:
        """Reads that take other paths than a scan: pruning, lookups, counts and several tables at once."""
        t, names, (_, where, holds) = d.name, tuple(self.readable), self.condition(d.name)
        text, rows = self.chance.choice((
            (f"SELECT k, p, a, b FROM {t} WHERE {where}", lambda db: [row[:4] for row in db[t].rows if holds(row, db)]),
            (f"SELECT count(*) FROM {t}", lambda db: [(len(db[t].rows),)]),
            (f"SELECT count(*), sum(a) FROM {t} WHERE {where}",
             lambda db: [(len(a := [row.a for row in db[t].rows if holds(row, db)]), total(a))]),
            (" UNION ALL ".join(f"SELECT {i}, k, p, a, b FROM {name}" for i, name in enumerate(names)),
             lambda db: [(i, *row[:4]) for i, name in enumerate(names) for row in db[name].rows])))
        return Operation("read", "query", text, "", lambda db, _: [(None, ordered(rows(db)))], reads=names)

    def ddl(self, d: Definition) -> Operation:
        t, p, named = d.name, self.chance.choice(PARTITIONS), d.partitioning in ("range", "list")
        _, kind, scope, text = self.pick(
            (3, "columns", "column", PARTITIONS, f"ALTER TABLE {t} [[DROP COLUMN x||ADD COLUMN x INT{' MAX' * (d.kind == 'AGGREGATE')} "
                                                 f"DEFAULT '{X_DEFAULT}']]"),
            (0.5, "", "truncate", PARTITIONS, f"TRUNCATE TABLE {t}"),
            (named, "partitions", "truncate", [p], f"TRUNCATE TABLE {t} PARTITION (p{p})"),
            (4 * named, "partitions", "drop", [p], f"ALTER TABLE {t} DROP PARTITION IF EXISTS p{p} FORCE"),
            (3 * (d.partitioning == "automatic"), "partitions", "drop", [p], f"ALTER TABLE {t} DROP PARTITIONS WHERE p = {p}"))
        return self.alter(d, kind, frozenset(scope), text)

    def add_partition(self, d: Definition, p: int) -> Operation:
        return self.alter(d, "add", frozenset([p]), f"ALTER TABLE {d.name} ADD {partition(d, p).replace(' ', ' IF NOT EXISTS ', 1)}")

    @staticmethod
    def alter(d: Definition, kind: str, scope: frozenset[int], text: str) -> Operation:
        def meaning(db: Tables, _: int) -> list[tuple]:
            absent = kind == "truncate" and scope <= db[d.name].missing and len(scope) == 1
            return [(None, FAILS) if absent else outcome(db[d.name], kind, [], scope=scope)]
        return Operation("ddl", kind, text, d.name, meaning)
