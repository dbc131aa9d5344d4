"""The steps of a schema history (history_schema.py) that write rows."""

import copy
import itertools
import random
import threading

from history_cluster import PausingCluster
from history_session import Session, execute, require
from history_tables import GENERATED, NULL, SKETCHES, Column, Row, Value, bare, random_table

GLOBAL_SETTING = threading.Lock()


class Writes(Session):
    def __init__(self, cluster: PausingCluster, seed: int) -> None:
        super().__init__(cluster)
        self.chance, self.serial = random.Random(seed), itertools.count(3)  # c0 to c2 may exist
        self.t = random_table(self.chance, "t")

    def some(self, share: float) -> bool:
        return self.chance.random() < share

    def cell(self, c: Column, blanks: bool) -> Value:
        if c.name == "n":
            return bare(str(next(self.serial) * 10))[0]
        if c.counted and blanks and self.some(0.5):
            return Value(self.chance.choice(("DEFAULT", "NULL")), GENERATED)
        if c.name in ("k", "p", "id"):
            number = -next(self.serial) if c.name == "id" else self.chance.randrange(3 if c.name == "p" else 5)
            return NULL if c.nullable and self.some(0.15) else bare(str(number))[0]
        return Value("DEFAULT", c.default.text) if blanks and (c.nullable or c.default != NULL) and self.some(0.2) else c.value(self.chance)

    def source(self, omit: str = "") -> tuple[str, list[Row]]:
        """The columns and the query of an INSERT, and its rows. Only a VALUES list has an order, so others have distinct keys."""
        form = self.chance.choice(("values", "values", "select", "union", "by name"))
        columns = self.t.stored()
        if omit or self.some(0.6):
            columns = [c for c in columns if c.name != omit and (c.name in "pn" or self.some(0.5) or not (
                c.counted or c.default != NULL or (c.nullable and c.name != "k")))]
            self.chance.shuffle(columns)
        count = self.chance.choice((1, 2, 4, 18 if form == "values" else 3))
        rows = [{c.name: self.cell(c, form == "values") for c in columns} for _ in range(count)]
        if form != "values":
            rows = list({(row.get("k", i) if self.t.column("k").counted else row["k"], row["p"]): row
                         for i, row in enumerate(rows)}.values())
        lists = [", ".join(v.sql if form == "values" or "<" not in c.type else f"CAST({v.sql} AS {c.type})"
                           for c, v in zip(columns, row.values())) for row in rows]
        names = f"({', '.join(c.name for c in columns)})" * (columns != self.t.stored())
        given = [{name: v.text for name, v in row.items()} for row in rows]
        if form == "values":
            return f"{names} VALUES ({'), ('.join(lists)})", given
        if any(c.type in ("JSON", "BITMAP", "DECIMAL(50,2)", *SKETCHES) for c in columns):  # a UNION would convert their literals
            lists, given = lists[:1], given[:1]
        if form == "by name":
            aliases = ", ".join(c.name for c in columns)
            return f"BY NAME SELECT * FROM (SELECT {' UNION ALL SELECT '.join(lists)}) AS s ({aliases})", given
        first = f"VALUES ({lists[0]})" if form == "union" else f"SELECT {lists[0]}"
        return f"{names} {' UNION ALL SELECT '.join([first, *lists[1:]])}", given

    def insert(self) -> None:
        text, rows = self.source()
        self.sql(f"INSERT INTO t {text}")
        self.t.put(rows)

    def overwrite(self) -> None:
        (text, rows), dynamic = self.source(), self.some(0.7)
        with self.setting("dynamic_overwrite", str(dynamic)):
            self.sql(f"INSERT OVERWRITE t {text}")
        written = {row["p"] for row in rows}
        self.t.rows = [row for row in self.t.rows if dynamic and self.t.partitioning != "none" and row["p"] not in written]
        self.t.put(rows, partial=False)

    def miscounted_insert(self) -> None:
        names = [c.name for c in self.t.columns if c.key and not c.counted]
        error = self.attempt(f"INSERT INTO t ({', '.join(names)}) VALUES ({'1, ' * len(names)}1)")
        require(error and f"{len(names)} columns, {len(names) + 1} values" in str(error), "misleading error", error)

    def racing_inserts(self) -> None:
        """A row that commits first survives, also if its explicit value is one that the waiting statement has generated."""
        if not (counter := self.t.counter()):
            return
        slow, slow_rows = self.source(omit=counter.name)
        with self.meanwhile(f"INSERT INTO t {slow}"):
            for _ in range(2):
                text, rows = self.source(omit=counter.name)
                self.sql(f"INSERT INTO t {text}")
                self.t.put(rows)
            self.check(self.t)
            if self.some(0.5) and counter.name == "k":
                names = [c for c in self.t.stored() if c.name != "k"]
                row = {c.name: self.cell(c, False) for c in names} | {"p": bare(slow_rows[0]["p"] or "0")[0]}
                guess = str(max(1, min(int(r["k"]) for r in self.t.rows[-len(rows):]) - self.chance.randrange(1, 6)))
                self.sql(f"INSERT INTO t (k, {', '.join(row)}) VALUES ({guess}, {', '.join(v.sql for v in row.values())})")
                self.t.put([{"k": guess} | {name: v.text for name, v in row.items()}])
        self.t.put(slow_rows)

    def update(self) -> None:
        """Without spaces, as a driver writes a negative parameter. That may be refused."""
        k, step = str(self.chance.randrange(5)), self.chance.choice((1, -1)) * next(self.serial) * 10**6
        changed = {c.name: c.value(self.chance) for c in self.t.extras() if self.some(0.3)}
        assignments = "".join(f"{name} = {v.sql}, " for name, v in changed.items())
        error = self.attempt(f"UPDATE t SET {assignments}n = n-{step} WHERE k = {k}")
        require(not error or step < 0, "unexpected error", error)
        for row in self.t.rows:
            if row["k"] == k and not error:
                row.update({name: v.text for name, v in changed.items()}, n=str(int(row["n"]) - step))

    def delete(self) -> None:
        k = str(self.chance.randrange(5))
        self.sql(f"DELETE FROM t WHERE k = {k}")
        self.t.rows = [row for row in self.t.rows if row["k"] != k]

    def asof_update(self) -> None:
        """Of the rows of one partition, the join selects the one with the greatest n."""
        step, odd = next(self.serial) * 10**6, self.chance.randrange(2)
        self.sql(f"UPDATE (SELECT generate_series AS p, {10**15} AS n FROM TABLE(generate_series(0, 2))) s ASOF JOIN t "
                 f"ON s.p = t.p AND s.n >= t.n SET t.n = t.n + {step} WHERE t.k % 2 = {odd}")
        for p in "012":
            row = max((row for row in self.t.rows if row["p"] == p), key=lambda row: int(row["n"]), default=None)
            if row and int(row["k"]) % 2 == odd:
                row["n"] = str(int(row["n"]) + step)

    def merge(self) -> None:
        """Deletes or updates matches by a quoted or plain flag, and inserts the rest. Two changes of one key must fail."""
        if not self.t.takes_short_rows():
            return
        source = [(str(self.chance.randrange(5)), str(self.chance.randrange(2)), str(next(self.serial) * 10), self.chance.choice("DU"))
                  for _ in range(3)]
        trino = self.some(0.4)
        flag = '"op"' if trino else "op"
        rows = " UNION ALL ".join("SELECT {} AS k, {} AS p, {} AS n, '{}' AS op".format(*s) for s in source)
        with self.setting("sql_dialect", "'trino'" if trino else "'starrocks'"):
            error = self.attempt(f"MERGE INTO t USING ({rows}) s ON t.k = s.k AND t.p = s.p WHEN MATCHED AND {flag} <> 'U' THEN DELETE "
                                 "WHEN MATCHED THEN UPDATE SET n = t.n + s.n * 100000 "
                                 "WHEN NOT MATCHED THEN INSERT (k, p, n) VALUES (s.k, s.p, s.n)")
        keys, stored = [s[:2] for s in source], {self.t.key(row) for row in self.t.rows}
        twice = any(keys.count(key) > 1 and (key in stored or self.t.kind in ("PRIMARY", "UNIQUE")) for key in keys)
        require(bool(error) == twice, "missing error" if twice else "unexpected error", error)
        if self.t.kind == "AGGREGATE" and len(set(keys)) < len(keys) and not error:  # either row may come last
            self.sql("TRUNCATE TABLE t")
            self.t.rows, source = [], []
        for k, p, n, op in () if error else source:
            if (k, p) not in stored:
                self.t.put([{"k": k, "p": p, "n": n}], partial=False)
                continue
            self.t.rows = [row | {"n": str(int(row["n"]) + int(n) * 100000)} if self.t.key(row) == (k, p) else row
                           for row in self.t.rows if self.t.key(row) != (k, p) or op == "U"]

    def transaction(self) -> None:
        self.sql("BEGIN")
        saved = {"": copy.deepcopy(self.t.rows)}
        for _ in range(4):
            self.chance.choice((self.insert, self.update, self.delete))()
            self.check(self.t)
            if self.some(0.3):
                self.sql("SAVEPOINT here")
                saved["here"] = copy.deepcopy(self.t.rows)
            elif "here" in saved and self.some(0.5):
                self.sql("ROLLBACK TO here")
                self.t.rows = copy.deepcopy(saved["here"])
                if self.some(0.3):
                    self.sql("RELEASE SAVEPOINT here")
                    require(self.attempt("ROLLBACK TO here"), "missing error")
                    del saved["here"]
            elif self.some(0.3):
                self.sql("CREATE TEMPORARY TABLE staged AS SELECT * FROM t")
                self.check(self.t, "staged")
                self.sql("DROP TEMPORARY TABLE staged")
        commits = self.some(0.5)
        self.sql("COMMIT" if commits else "ROLLBACK")
        self.t.rows = self.t.rows if commits else saved[""]

    def global_setting(self) -> None:
        """A connected driver that never commits is not affected."""
        text, rows = self.source()
        with GLOBAL_SETTING:
            self.sql("SET GLOBAL roost_driver_transactions = false")
            try:
                driver = self.connect(autocommit=False)
            finally:
                self.sql("SET GLOBAL roost_driver_transactions = true")
            with driver:
                self.log.append(f"driver: INSERT INTO t {text}")
                execute(driver, f"INSERT INTO t {text}")
        self.t.put(rows)

    def trino(self) -> None:
        """Quotes delimit names, and integers divide to integers. A statement that is not translated must be rejected."""
        k, step, rows = str(self.chance.randrange(5)), next(self.serial) * 10**6, self.t.rows
        names = ", ".join(f'"{c.name}"' for c in self.t.stored())
        text, after = self.chance.choice((
            (f'UPDATE "t" SET "n" = "n" + 3 / 2 * {step} WHERE "k" = {k}',
             [row | {"n": str(int(row["n"]) + step)} if row["k"] == k else row for row in rows]),
            (f"""DELETE FROM "t" WHERE CAST("k" AS varchar) || 'x' <> '{k}x' AND "k" < 3""",
             [row for row in rows if row["k"] == k or int(row["k"]) >= 3]),
            (f'INSERT OVERWRITE "t" ({names}) SELECT {names} FROM "t" WHERE "k" / 2 <> 1',
             [row for row in rows if row["k"] not in ("2", "3")]),
            ('ALTER TABLE "t" DROP PARTITIONS WHERE "p" / 2 = 0', [row for row in rows if row["p"] not in ("0", "1")]
             if self.t.partitioning == "automatic" else None),
            ('TRUNCATE TABLE "t"', [])))
        if after is not None:
            with self.setting("sql_dialect", "'trino'"):
                error = self.attempt(text)
            require(not error or text.startswith(("ALTER", "TRUNCATE")), "unexpected error", error)
            self.t.rows = rows if error else after

    def new_row(self, k: str, p: str) -> Row:
        return {"k": k, "p": p, "n": str(next(self.serial) * 10)}

    def stream_load(self) -> None:
        if self.t.takes_short_rows():
            rows = [self.new_row(str(k), str(self.chance.randrange(3))) for k in self.chance.sample(range(5), 3)]
            partial = self.t.kind == "PRIMARY" and self.some(0.5)
            error = self.load(rows, partial_update=str(partial).lower())
            require(not error, "unexpected error", error)
            self.t.put(rows, partial)

    def numbered_row(self, value: str) -> Row:
        return self.new_row(str(100 + next(self.serial)), "1") | {self.t.counter().name: value}

    def write_numbered(self, rows: list[Row]) -> object:
        """The error, if any."""
        if self.some(0.6):
            return self.load(rows)
        lists = "), (".join(", ".join("NULL" if v == GENERATED else v for v in row.values()) for row in rows)
        return self.attempt(f"INSERT INTO t ({', '.join(rows[0])}) VALUES ({lists})")

    def racing_ids(self) -> None:
        """One write has generated a value, and another specifies that value or those around it. Only the first case is a conflict."""
        if not (counter := self.t.counter()) or not self.t.takes_short_rows():
            return
        probe, held = self.numbered_row(GENERATED), self.numbered_row(GENERATED)
        insert = f"INSERT INTO t ({', '.join(probe)}) VALUES ({{}})"
        self.sql(insert.format(", ".join(probe.values()).replace(GENERATED, "NULL")))
        self.t.put([probe])
        self.check(self.t)
        last = int(self.t.rows[-1][counter.name])
        holder, hits = self.chance.choice(("transaction", "load", "prepared load")), self.some(0.5)
        values = [str(last), *[str(last + 1)] * hits, *[str(last + 5000)] * self.some(0.7), *[GENERATED] * self.some(0.6)]
        rivals, label = [self.numbered_row(value) for value in values], f"held{last}"
        with self.connect() as other:
            if holder == "transaction":
                for text in "BEGIN", insert.format(", ".join(held.values()).replace(GENERATED, "NULL")):
                    require(not (error := self.attempt(text, other)), "unexpected error", error)
            for step in {"load": ("begin", "load"), "prepared load": ("begin", "load", "prepare")}.get(holder, ()):
                require(not (error := self.load_step(step, label, held)), "unexpected error", error)
            refused = self.write_numbered(rivals)
            lost = self.attempt("COMMIT", other) if holder == "transaction" else self.load_step("commit", label, held)
        self.t.put(rivals * (not refused), partial=False)
        self.t.put([held] * (not lost), partial=False)
        self.check(self.t)
        require(not refused or (hits and holder == "prepared load"), "conflict without cause", refused)
        require(not lost or (hits and holder != "prepared load"), "conflict without cause", lost)
