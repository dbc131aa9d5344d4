"""The steps of a schema history (history_schema.py) that alter its table.

A schema change may be refused, unless it only widens; it must then change nothing. The oracle of an accepted conversion is CAST.
"""

import dataclasses
import re

import pymysql
from history_session import require
from history_tables import (COMPUTED_DEFAULTS, INVALID_DEFAULTS, KEY_TYPES, NULL, STRUCT, VALUES, Column, Value, defaults, random_column)
from history_writes import Writes

WIDER = {"TINYINT": "INT", "SMALLINT": "BIGINT", "INT": "BIGINT", "BIGINT": "LARGEINT", "FLOAT": "DOUBLE", "DECIMAL(9,2)": "DECIMAL(38,4)",
         "DATE": "DATETIME", "CHAR(2)": "VARCHAR(3)", "VARCHAR(3)": "VARCHAR(60)", "VARCHAR(60)": "STRING"}


class Alters(Writes):
    refusal: pymysql.MySQLError | None = None  # of the last ALTER

    def alter(self, change: str, must: bool = False) -> bool:
        error = self.refusal = self.attempt(f"ALTER TABLE t {change}")
        require(not (error and must), "unexpected error", error)
        if not error:  # CREATE TABLE accepts the result, and makes the same of it
            self.sql(re.sub("`t`", "`twin`", self.sql("SHOW CREATE TABLE t")[0][1], count=1))
            require(self.sql("DESC twin") == self.sql("DESC t"), "CREATE differs")
            self.sql("DROP TABLE twin FORCE")
        return not error

    def add_column(self) -> None:
        key = self.some(0.15)
        c = random_column(self.chance, f"c{next(self.serial)}", self.chance.choice(KEY_TYPES) if key else "")
        invalid = c.type in INVALID_DEFAULTS and self.some(0.3)
        c.key, c.default = key, Value(f"'{INVALID_DEFAULTS[c.type]}'", None) if invalid else c.default
        after = self.chance.choice([other for other in self.t.stored() if other.key] if key else self.t.stored()[-1:])
        if self.alter(f"ADD COLUMN {c.sql(self.t.kind == 'AGGREGATE')}{' KEY' * key} AFTER {after.name}", must=not key and not invalid):
            require(not invalid, "missing error")
            c.nullable &= not (key and self.t.kind == "PRIMARY")
            self.t.columns.insert(self.t.columns.index(after) + 1, c)
            self.t.rows = [row | {c.name: c.default.text} for row in self.t.rows]

    def modify_column(self) -> None:
        """It names only the type, or also a default."""
        c = self.chance.choice(self.t.extras())
        widens = c.type in WIDER and self.some(0.4)
        to = WIDER[c.type] if widens else self.chance.choice(("JSON", "INT", "INT", "STRING", self.chance.choice(list(VALUES))))
        default = self.chance.choice([*defaults(to), NULL][:1]) if self.some(0.3) else None
        text = c.type == to or (c.type == "JSON" and to == "STRING")  # as in StarRocks, a JSON string keeps its quotes
        cast = f"SELECT n, {c.name if text else f'CAST({c.name} AS {to})'} FROM t"
        converted = None if self.attempt(cast) else dict(self.sql(cast))
        function = " REPLACE" * (self.t.kind == "AGGREGATE" and self.some(0.8))
        if not self.alter(f"MODIFY COLUMN {c.name} {to}{function}" + (f" DEFAULT {default.sql}" if default else ""), must=widens):
            require(c.name in str(self.refusal), "refusal without the column", self.refusal)
            if c.type in ("STRING", "VARCHAR(60)") and to == "INT" and default:  # only a value can be the reason
                require(re.search("'.*'.*'.*'", str(self.refusal.args[1])), "refusal without a value", self.refusal)
            return
        require(converted is not None and all((row[c.name] is None) == (converted[row["n"]] is None) for row in self.t.rows), "lost value")
        self.t.rows = [row | {c.name: converted[row["n"]]} for row in self.t.rows]
        if default or c.default != NULL:
            c.default = default or Value(c.default.sql, self.sql(f"SELECT CAST({c.default.sql} AS {to})")[0][0])
        c.type, c.nullable = to, c.nullable or default == NULL

    def correct_and_convert(self) -> None:
        """The rows that have been overwritten still hold the old strings."""
        for c in [c for c in self.t.extras() if c.type in ("STRING", "VARCHAR(60)")][:1]:
            self.insert()
            self.check(self.t)
            columns = ", ".join(other.name for other in self.t.stored())
            values = ", ".join("'1'" if other is c else other.name for other in self.t.stored())
            self.sql(f"INSERT {'OVERWRITE' if self.t.kind == 'DUPLICATE' else 'INTO'} t ({columns}) SELECT {values} FROM t")
            self.alter(f"MODIFY COLUMN {c.name} INT{' REPLACE' * (self.t.kind == 'AGGREGATE')} NULL DEFAULT NULL", must=True)
            self.t.rows = [row | {c.name: "1"} for row in self.t.rows]
            self.t.put(self.t.rows * (self.t.kind == "AGGREGATE"))
            c.type, c.default, c.nullable = "INT", NULL, True

    def drop_column(self) -> None:
        if len(self.t.extras()) > 1:
            c = self.chance.choice(self.t.extras())
            self.alter(f"DROP COLUMN {c.name}", must=True)
            self.t.columns.remove(c)

    def rename_column(self) -> None:
        c, name = self.chance.choice(self.t.extras()), f"c{next(self.serial)}"
        self.alter(f"RENAME COLUMN {c.name} TO {name}", must=True)
        self.t.rows = [row | {name: row[c.name]} for row in self.t.rows]
        c.name = name

    def reorganize(self) -> None:
        """Changes that leave the rows as they are."""
        c, index = self.chance.choice(self.t.extras()).name, f"i{next(self.serial)}"
        change = self.chance.choice((f"ORDER BY ({c}, k)", f"ADD INDEX {index} ({c}) USING BITMAP", "COMMENT = 'x'",
                                     f"DISTRIBUTED BY HASH (k) BUCKETS {self.chance.choice((1, 3))}", "DISTRIBUTED BY RANDOM",
                                     "SET ('partition_live_number' = '9')", f"SET ('bloom_filter_columns' = '{c}')",
                                     f"MODIFY COLUMN k BIGINT{' AUTO_INCREMENT' * self.t.column('k').counted}"))
        if self.alter(change) and change.startswith("ADD INDEX") and self.some(0.4):
            self.alter(f"DROP INDEX {index}", must=True)

    def compact(self) -> None:
        self.sql("ALTER TABLE t COMPACT")

    def drop_partitions(self) -> None:
        if self.t.partitioning == "automatic":
            text, dropped = self.chance.choice((("p = 1", ["1"]), ("p <> 1", ["0", "2"]), ("p IS NULL", [None]), ("NOT (p < 2)", ["2"]),
                                                ("coalesce(p, 0) = 0", [None, "0"]), ("p NOT IN (0, NULL)", [])))
            self.sql(f"ALTER TABLE t DROP PARTITIONS WHERE {text}")
            self.t.rows = [row for row in self.t.rows if row["p"] not in dropped]

    def replace_partition(self) -> None:
        """A load that was prepared before still commits, with its row."""
        if self.t.partitioning == "none" or self.t.counter() or not self.t.takes_short_rows():
            return
        values = "IN ('1')" if self.t.partitioning == "automatic" else "[('1'), ('2'))"
        self.sql(f"ALTER TABLE t ADD TEMPORARY PARTITION new VALUES {values}")
        self.sql("INSERT INTO t (k, p, n) VALUES (0, 1, 0)")  # the partition must exist; this row is not copied
        names = ", ".join(c.name for c in self.t.stored())
        self.sql(f"INSERT INTO t TEMPORARY PARTITION (new) ({names}) SELECT {names} FROM t WHERE p = 1 AND k > 1")
        if self.some(0.2):
            self.sql("ALTER TABLE t DROP TEMPORARY PARTITION new")
            self.sql("DELETE FROM t WHERE k = 0 AND p = 1")
            self.t.rows = [old for old in self.t.rows if (old["k"], old["p"]) != ("0", "1")]
            return
        row = self.new_row("7", "1")
        for step in "begin", "load", "prepare", "commit":
            if step == "commit":
                self.sql("ALTER TABLE t REPLACE PARTITION (p1) WITH TEMPORARY PARTITION (new)")
            require(not (error := self.load_step(step, f"load{row['n']}", row)), "unexpected error", error)
        self.t.rows = [old for old in self.t.rows if old["p"] != "1" or int(old["k"]) > 1]
        self.t.put([row], partial=False)

    def add_computed_column(self) -> None:
        """Existing rows get values of it, which never change again."""
        type_, default = self.chance.choice(COMPUTED_DEFAULTS)
        if self.some(0.5):
            c = Column(f"d{next(self.serial)}", type_, default=default)
            if self.alter(f"ADD COLUMN {c.sql(self.t.kind == 'AGGREGATE')} AFTER {self.t.stored()[-1].name}"):
                self.t.columns.insert(len(self.t.stored()), c)
                self.t.rows = [row | {c.name: default.text} for row in self.t.rows]
        elif self.t.columns[-1].generated:
            self.alter(f"DROP COLUMN {self.t.columns.pop().name}", must=True)
        elif self.t.kind != "AGGREGATE":
            self.t.columns.append(Column(f"g{next(self.serial)}", "BIGINT", generated=True))
            self.alter(f"ADD COLUMN {self.t.columns[-1].sql(False)}", must=True)

    def modify_attribute(self) -> None:
        c = self.chance.choice(self.t.extras())
        change = self.chance.choice(("NULL", "NOT NULL", "AFTER n", "FIRST", "COMMENT 'it''s'"))
        if not self.alter(f"MODIFY COLUMN {c.name} {c.type * (change[0] != 'C' or self.some(0.5))} {change}",
                          must=change[0] == "C" or change == "NULL"):
            return
        require(change != "FIRST" and (change != "NOT NULL" or all(row[c.name] is not None for row in self.t.rows)), "missing error")
        c.nullable = {"NULL": True, "NOT NULL": False}.get(change, c.nullable)
        if change == "AFTER n":
            self.t.columns.remove(c)
            self.t.columns.insert(self.t.columns.index(self.t.column("n")) + 1, c)

    def several_changes(self) -> None:
        """All take effect or none. A new column with the name of a dropped one does not have its values."""
        old = self.chance.choice(self.t.extras())
        new, fails = random_column(self.chance, self.chance.choice((old.name, f"c{next(self.serial)}"))), self.some(0.3)
        if self.alter(f"DROP COLUMN {old.name}, ADD COLUMN {new.sql(self.t.kind == 'AGGREGATE')} AFTER n" + ", DROP COLUMN absent" * fails):
            require(not fails, "missing error")
            self.t.columns.remove(old)
            self.t.columns.insert(self.t.columns.index(self.t.column("n")) + 1, new)
            self.t.rows = [row | {new.name: new.default.text} for row in self.t.rows]

    def replace_field(self) -> None:
        c = next((c for c in self.t.extras() if c.type == STRUCT), None)
        if not c:
            c = Column(f"c{next(self.serial)}", STRUCT)
            self.alter(f"ADD COLUMN {c.sql(self.t.kind == 'AGGREGATE')} AFTER {self.t.stored()[-1].name}", must=True)
            self.t.columns.insert(len(self.t.stored()), c)
            self.t.rows = [row | {c.name: None} for row in self.t.rows]
            self.insert()
            self.check(self.t)
        rows = self.t.rows
        for change, field in ("DROP FIELD net", ""), ("ADD FIELD net INT", ',"net":null'):
            self.alter(f"MODIFY COLUMN {c.name} {change}", must=True)
            self.t.rows = [row | {c.name: row[c.name] and re.sub(r',"net":\w+', field, row[c.name])} for row in rows]
            self.check(self.t)

    def change_partition(self) -> None:
        if self.t.partitioning == "none" or not (p := self.chance.choice([None, *(row["p"] for row in self.t.rows)])):
            return
        name, others = f"p{p}", dataclasses.replace(self.t, rows=[row for row in self.t.rows if row["p"] != p])
        form = self.chance.choice(("truncate", "recover", "drop", "rename"))
        if form == "rename":
            if self.alter(f"RENAME PARTITION {name} renamed", must=self.t.partitioning == "range"):
                self.check(dataclasses.replace(self.t, rows=[row for row in self.t.rows if row["p"] == p]), "t PARTITION (renamed)")
                self.sql(f"ALTER TABLE t RENAME PARTITION renamed {name}")
            return
        self.sql({"truncate": f"TRUNCATE TABLE t PARTITION ({name})", "recover": f"ALTER TABLE t DROP PARTITION {name}",
                  "drop": f"ALTER TABLE t DROP PARTITIONS ({name}) FORCE"}[form])
        if form == "recover":
            self.check(others)
            self.sql(f"RECOVER PARTITION {name} FROM t")
            return
        self.t.rows = others.rows
        if form == "drop" and self.t.partitioning == "range":
            self.sql(self.chance.choice((f"ALTER TABLE t ADD PARTITION {name} VALUES [('{p}'), ('{int(p) + 1}'))",
                                         f"ALTER TABLE t ADD PARTITIONS START ('{p}') END ('{int(p) + 1}') EVERY (1)")))

    def rename_table(self) -> None:
        away, back = self.chance.choice((("ALTER TABLE t RENAME moved", "ALTER TABLE moved RENAME TO t"),
                                         ("DROP TABLE t", "RECOVER TABLE t")))
        self.sql(away)
        require(self.attempt("SELECT * FROM t"), "missing error")
        self.sql(back)

    def swap(self) -> None:
        """The history continues with the copy."""
        names = ", ".join(c.name for c in self.t.stored())
        self.sql("CREATE TABLE other LIKE t")
        self.sql(f"INSERT INTO other ({names}) SELECT {names} FROM t WHERE k <> 1")
        self.sql("ALTER TABLE t SWAP WITH other")
        self.check(self.t, "other")
        self.sql("DROP TABLE other FORCE")
        self.t.rows = [row for row in self.t.rows if row["k"] != "1"]
