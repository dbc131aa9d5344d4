"""Random histories of DDL and writes over tables of every type. Each step runs statements, changes the model, and scans the table."""

import copy
import dataclasses
from collections import Counter

from history_alters import Alters
from history_session import Violation, require

STEPS = 25
REPOSITORY = "histories"


class History(Alters):
    def create_as(self) -> None:
        with self.meanwhile("CREATE TABLE copied AS SELECT * FROM t"):
            if not self.attempt("SELECT * FROM copied"):
                self.check(self.t, "copied")
        self.check(self.t, "copied")
        self.sql("DROP TABLE copied FORCE")

    def temporary_copy(self) -> None:
        self.sql("CREATE TEMPORARY TABLE t AS SELECT * FROM t")
        self.check(self.t)
        self.sql("DELETE FROM t WHERE k < 3")
        self.sql("DROP TEMPORARY TABLE t")

    def materialized_view(self) -> None:
        self.sql("CREATE MATERIALIZED VIEW m REFRESH MANUAL AS SELECT * FROM t")
        self.check(self.t, "m")
        self.insert()
        self.check(self.t)
        self.sql("REFRESH MATERIALIZED VIEW m")
        self.check(self.t, "m")
        self.sql("DROP MATERIALIZED VIEW m")

    def view(self) -> None:
        """It keeps the columns that * had."""
        self.sql("CREATE VIEW w AS SELECT * FROM t")
        columns = list(self.t.columns)
        self.chance.choice((self.insert, self.add_column, self.reorganize, self.swap))()
        self.check(self.t)
        self.check(dataclasses.replace(self.t, columns=columns), "w")
        self.sql("ALTER VIEW w AS SELECT * FROM t WHERE p = 1")
        self.check(dataclasses.replace(self.t, rows=[row for row in self.t.rows if row["p"] == "1"]), "w")
        self.sql("DROP VIEW w")

    def check_totals(self, query: str) -> None:
        totals = Counter()
        for row in self.t.rows:
            totals[row["p"]] += int(row["n"])
        got = self.sql(query)
        require(Counter(got) == Counter((p, str(n)) for p, n in totals.items()), "wrong totals", f"{got}, expected {totals}")

    def aggregating_view(self) -> None:
        """A stale one answers no query, and a refresh finds each changed partition."""
        query = "SELECT p, sum(n) AS total FROM t GROUP BY p"
        by = "PARTITION BY p " * (self.t.partitioning != "none" and self.some(0.7))
        self.sql(f"CREATE MATERIALIZED VIEW totals {by}REFRESH MANUAL AS {query}")
        self.chance.choice((self.insert, self.overwrite, self.update, self.delete, self.drop_partitions, self.change_partition,
                            self.replace_partition, self.modify_column, self.reorganize, self.stream_load))()
        self.check(self.t)
        self.check_totals(query)
        self.sql("REFRESH MATERIALIZED VIEW totals")
        self.check_totals("SELECT * FROM totals")
        self.sql("DROP MATERIALIZED VIEW totals")

    def restore(self) -> None:
        db, snapshot = self.database, f"{self.database}_{next(self.serial)}"
        self.sql(f"CREATE OR REPLACE VIEW v AS SELECT * FROM {self.chance.choice(('', f'{db}.', f'default_catalog.`{db}`.'))}t")
        self.sql(f"BACKUP SNAPSHOT {db}.{snapshot} TO {REPOSITORY}")
        then = copy.deepcopy(self.t)
        self.insert()
        self.sql(f"RESTORE SNAPSHOT {snapshot} FROM {REPOSITORY} DATABASE {db} AS {db}_copy")
        self.check(then, f"{db}_copy.t")
        self.check(then, f"{db}_copy.v")

    def run(self) -> Violation | None:
        steps = {self.insert: 8, self.overwrite: 1.5, self.miscounted_insert: 0.3, self.racing_inserts: 2, self.update: 2, self.delete: 1.5,
                 self.asof_update: 1, self.merge: 2, self.transaction: 0.7, self.global_setting: 0.2, self.add_column: 2.5,
                 self.modify_column: 4, self.correct_and_convert: 0.7, self.drop_column: 0.7, self.rename_column: 0.7, self.reorganize: 1.5,
                 self.compact: 1.5, self.drop_partitions: 1, self.replace_partition: 0.8, self.create_as: 0.3, self.temporary_copy: 0.3,
                 self.materialized_view: 0.3, self.restore: 0.3, self.trino: 1, self.stream_load: 1.5, self.racing_ids: 1.5,
                 self.add_computed_column: 1, self.modify_attribute: 1.5, self.several_changes: 0.7, self.replace_field: 0.4,
                 self.change_partition: 1.5, self.rename_table: 0.4, self.swap: 0.3, self.view: 0.4, self.aggregating_view: 0.6}
        step = self.insert
        try:
            self.sql(self.t.create())
            for step in [self.insert, *self.chance.choices(list(steps), list(steps.values()), k=STEPS)]:
                before = len(self.log)
                step()
                if len(self.log) > before:  # some steps do not apply to every table
                    self.check(self.t)
        except Violation as violation:
            return Violation(f"{step.__name__}: {violation.args[0]}", violation.args[1])
        finally:
            self.close()
        return None
