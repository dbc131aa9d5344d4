"""Generated expressions against value_oracle.py, in value, type and error, in every place where types meet.

ROOST_SEED picks another sample. ROOST_SOAK=1 judges 200,000 expressions, and ROOST_EXPRESSIONS any other number.
"""
import os
import random

import pymysql
import pytest
from pymysql.constants import FIELD_TYPE

import value_oracle as model
from engine_fixture import Engine
from query_compare import SEED
from value_generator import DECIMALS, ROWS, Generator, random_table

EXPRESSIONS = int(os.environ.get("ROOST_EXPRESSIONS", "200000" if os.environ.get("ROOST_SOAK") else "2000"))
BATCH, PER_TABLE = 10, 1000
GROUPS = [range(i, ROWS, 3) for i in range(3)]
FIELDS = {"integer": {FIELD_TYPE.TINY, FIELD_TYPE.SHORT, FIELD_TYPE.LONG, FIELD_TYPE.LONGLONG}, "boolean": {FIELD_TYPE.TINY},
          "decimal": {FIELD_TYPE.NEWDECIMAL}, "date": {FIELD_TYPE.DATE}, "datetime": {FIELD_TYPE.DATETIME},
          "time": {FIELD_TYPE.TIME}, "varchar": {FIELD_TYPE.VAR_STRING}}


def type_name(t):
    if t.kind != "decimal":
        return t.sql.lower()
    bits = next(bits for bits, most in [(32, 9), (64, 18), (128, 38), (256, 999)] if t.precision <= most)
    return f"decimal{bits}({t.precision}, {t.scale})"


def is_storable(e):
    return e.type not in (model.TIME, model.NULL) and e.type.precision <= model.WIDE and all(map(e.type.holds, e.values))


def is_plain(t):
    """Whether a column of the type gives results of the same scale."""
    return t.places == t.scale and not (t.exponent or t.narrowed or t.extended)


def is_failed_cast(e):
    return e.form.startswith("CAST(") and len(e.operands) == 1 and e.values.count(None) > e.operands[0].values.count(None)


def has_failed_cast(e):
    return is_failed_cast(e) or any(map(has_failed_cast, e.operands))


def listed(expressions):
    return ", ".join(f"{e.sql} AS v{i}" for i, e in enumerate(expressions))


def known(t, values):
    return model.Expr("", (), t, tuple(values))


class Judge:
    """Each place returns the number of expressions that it has judged."""

    def __init__(self, cursor, seed):
        self.cursor, self.rng, self.faults = cursor, random.Random(seed), []
        self.table = random_table(self.rng)
        self.make = Generator(self.rng, self.table)
        self.run("DROP TABLE IF EXISTS t FORCE")
        self.run(f"CREATE TABLE t (id INT, {', '.join(f'{e.sql} {e.type.sql}' for e in self.table)}) DISTRIBUTED BY HASH(id) BUCKETS 2")
        self.run("INSERT INTO t VALUES " + ", ".join(f"({i}, {', '.join(e.constant(i) for e in self.table)})" for i in range(ROWS)))

    def run(self, sql):
        self.cursor.execute(sql)
        return self.cursor.fetchall()

    def write(self, sql, may_fail):
        """A cast that fails in a write fails it. Without strict mode, the write stores what the query returns."""
        try:
            self.run(sql)
        except pymysql.MySQLError as error:
            if not may_fail or "Incorrect" not in str(error):
                raise
            self.run("SET enable_insert_strict = false")
            self.run(sql)
            self.run("SET enable_insert_strict = true")

    def check(self, sql, expected, before=()):
        try:
            for statement in before:
                self.write(statement, any(map(has_failed_cast, expected)))
            rows = self.run(sql)
        except pymysql.MySQLError as error:
            if not any(e.fails for e in expected) or "out of range" not in str(error):
                self.faults.append(f"{error}\n  in {'; '.join([*before, sql])}")
            return len(expected)
        for i, (e, field) in enumerate(zip(expected, self.cursor.description, strict=True)):
            got, want = [row[i] for row in rows], [v if v is model.FAILS else model.text(v, e.type) for v in e.values]
            kind = "decimal" if e.type.sql == "LARGEINT" else e.type.kind
            if got != want or field[1] not in FIELDS[kind] or kind == "decimal" and field[5] != e.type.scale:
                self.faults.append(f"{e.sql}: {got} (field type {field[1]}) instead of {want} ({e.type.sql})\n"
                                   f"  in column {i} of {'; '.join([*before, sql])[:600]}")
        return len(expected)

    def batch(self, keep=lambda _: True):
        found = []
        while len(found) < BATCH:
            found += filter(keep, [self.make.expression()])
        return found

    def hint(self):
        """Mostly one task; else several stages."""
        return f"/*+ SET_VAR(roost_plan_seed = {self.rng.choice([0, 0, self.rng.randrange(1, 99)])}) */"

    def columns(self):
        batch = self.batch()
        return self.check(f"SELECT {self.hint()} {listed(batch)} FROM t ORDER BY id", batch)

    def types(self):
        batch = self.batch()
        return self.check(f"SELECT {', '.join(f'typeof({e.sql})' for e in batch)} FROM t WHERE id = 0",
                          [known(model.VARCHAR, [type_name(e.type)]) for e in batch])

    def constants(self):
        batch, row = self.batch(), self.rng.randrange(ROWS)
        return self.check(f"SELECT {', '.join(e.constant(row) for e in batch)}", [known(e.type, [e.values[row]]) for e in batch])

    def errors(self):
        while not (e := self.make.expression(may_fail=True, make=self.make.number)).fails:
            pass
        return self.check(f"SELECT {self.hint()} {e.sql} FROM t ORDER BY id", [e])

    def failed_casts(self):
        while not (is_failed_cast(e := self.make.expression()) and is_storable(e)):
            pass
        with pytest.raises(pymysql.MySQLError, match="Incorrect .* for column v"):
            self.run(f"CREATE TABLE failed AS SELECT id, {e.sql} AS v FROM t")
        return 1

    def operands_from(self, source, keep):
        """The outermost operations read their operands from a derived table, a view or a stored copy."""
        batch = self.batch(lambda e: all(map(keep, e.operands)))
        names = iter(range(BATCH * 3))
        outer = ", ".join(e.form.format(*(f"v{next(names)}" for _ in e.operands)) for e in batch)
        inner = f"SELECT id, {listed([x for e in batch for x in e.operands])} FROM t"
        before = [f"DROP {source} IF EXISTS copy_{source}", f"CREATE {source} copy_{source} AS {inner}"] if source else []
        return self.check(f"SELECT {self.hint()} {outer} FROM {f'copy_{source}' if source else f'({inner}) d'} ORDER BY id", batch, before)

    def derived(self):
        return self.operands_from("", lambda _: True)

    def view(self):
        return self.operands_from("VIEW", lambda e: is_storable(e) or e.type == model.TIME)

    def stored(self):
        return self.operands_from("TABLE", lambda e: is_storable(e) and (e.column or e.type.kind != "integer") and is_plain(e.type))

    def insert(self):
        batch = self.batch(lambda e: e.type.kind == "decimal")
        targets = [self.rng.choice([t for t in DECIMALS if model.cast(e, t).values.count(None) == e.values.count(None)] or [None])
                   for e in batch]
        kept = [(e, t) for e, t in zip(batch, targets, strict=True) if t]
        return self.check(f"SELECT {', '.join(f'v{i}' for i in range(len(kept)))} FROM sink ORDER BY id",
                          [model.cast(e, t) for e, t in kept],
                          ["DROP TABLE IF EXISTS sink FORCE",
                           f"CREATE TABLE sink (id INT, {', '.join(f'v{i} {t.sql}' for i, (_, t) in enumerate(kept))})",
                           f"INSERT INTO sink SELECT id, {listed([e for e, _ in kept])} FROM t"])

    def aggregates(self):
        names = ["sum", "sum", "avg", "min", "max"]
        batch = [self.make.retry(lambda: model.aggregate(self.rng.choice(names), self.make.family()(self.rng.randrange(3)), GROUPS))
                 for _ in range(BATCH)]
        if self.rng.random() < 0.3:
            windows = ", ".join(f"{e.sql} OVER (PARTITION BY id % 3)" for e in batch)
            return self.check(f"SELECT {self.hint()} {windows} FROM t ORDER BY id LIMIT 3", batch)
        return self.check(f"SELECT {self.hint()} {listed(batch)} FROM t GROUP BY id % 3 ORDER BY id % 3", batch)

    def scan(self):
        """The scan aggregates only if it can compute every measure."""
        small = Generator(self.rng, [e for e in self.table if e.type.precision < 20])
        e = small.retry(lambda: model.aggregate(self.rng.choice(["sum", "max"]), small.number(self.rng.randint(1, 2)), GROUPS))
        return self.check(f"SELECT /*+ SET_VAR(roost_scan_aggregation_rows = 1) */ {e.sql} FROM t GROUP BY id % 3 ORDER BY id % 3", [e])

    def filters(self):
        """Three statements of one shape, so that the later ones take their constant as a parameter of the cached plan."""
        e, op = self.make.expression(make=lambda depth: self.make.number(depth - 1)), self.rng.choice([*model.COMPARISONS])
        for written in self.rng.sample(["0.5", "1.0", "1.005", "2.000000", "999999999999999.5"], 3):
            passes = [i for i, v in enumerate(e.values) if model.compared(op, v, model.number(written, 1).values[0])]
            self.check(f"SELECT id FROM t WHERE {e.sql} {op} {written} ORDER BY id", [known(model.BIGINT, passes)])
        return 1

    def pair(self):
        make = self.make.family()
        return [self.make.expression(make=lambda depth: make(depth - 1)) for _ in range(2)]

    def sets(self):
        (a, b), op = self.pair(), self.rng.choice(["UNION ALL", "UNION", "INTERSECT", "EXCEPT"])
        x, y = set(a.values), set(b.values)
        rows = {"UNION ALL": a.values + b.values, "UNION": x | y, "INTERSECT": x & y, "EXCEPT": x - y}[op]
        return 2 * self.check(f"SELECT {self.hint()} {a.sql} FROM t {op} SELECT {b.sql} FROM t ORDER BY 1",
                              [known(model.common(a.type, b.type), sorted(rows, key=lambda v: (v is not None, v)))])

    def joins(self):
        a, b = self.pair()
        pairs = [(i, k) for i in range(ROWS) for k in range(ROWS) if model.compared("=", a.values[i], b.values[k])]
        if self.rng.random() < 0.5:
            return 2 * self.check(f"SELECT {self.hint()} id FROM t WHERE {a.sql} IN (SELECT {b.sql} FROM t) ORDER BY id",
                                  [known(model.BIGINT, sorted({i for i, _ in pairs}))])
        return 2 * self.check(f"SELECT {self.hint()} x.id * 10 + y.id FROM (SELECT id, {a.sql} v FROM t) x "
                              f"JOIN (SELECT id, {b.sql} v FROM t) y ON x.v = y.v ORDER BY 1",
                              [known(model.BIGINT, [i * 10 + k for i, k in pairs])])


PLACES = {Judge.columns: 30, Judge.types: 10, Judge.constants: 12, Judge.derived: 10, Judge.aggregates: 10, Judge.view: 1, Judge.stored: 1,
          Judge.insert: 1, Judge.failed_casts: 1, Judge.errors: 5, Judge.scan: 6, Judge.filters: 3, Judge.sets: 5, Judge.joins: 5}


@pytest.mark.timeout(3600)
def test_expressions():
    faults, judged = [], 0
    with Engine(be=2) as engine:
        engine.sql("CREATE DATABASE d")
        with engine.connect(database="d", conv={}, autocommit=True) as connection, connection.cursor() as cursor:
            while judged < EXPRESSIONS and len(faults) < 100:
                judge, end = Judge(cursor, f"{SEED}-{judged}"), min(judged + PER_TABLE, EXPRESSIONS)
                while judged < end:
                    judged += judge.rng.choices([*PLACES], [*PLACES.values()])[0](judge)
                faults += judge.faults
        faults += [line for line in (engine.folder / "fe.log").read_text().splitlines() if "event=type_mismatch" in line]
    assert not faults, f"{len(faults)} faults in {judged} expressions; the shortest:\n" + "\n".join(sorted(faults, key=len)[:12])
