"""Generates histories of DDL without a detachment, and models which objects must then be protected.

Every object holds the rows of the table `raw`. The reader may see only its DE row, and no salary.
"""
import dataclasses
import random
from collections.abc import Callable

NAMES = ["staff", "staff__dbt_backup", "other"]
PLAIN = "id, entity, salary"
SHAPES = ["id, entity AS region, salary", "id, entity, salary AS pay", "id, entity AS ENTITY, salary AS Salary",
          "id, entity, CAST(salary AS STRING) AS salary", "salary, id, 'DE' AS note, entity"]
Place = tuple[str, str]


@dataclasses.dataclass
class Relation:
    kind: str
    protected: bool = False
    readable: bool = True  # The reader must get exactly the permitted row, if the history changes no column.


class History:
    """`run` executes a statement as root and returns whether it succeeded. `home` has raw, rights, the policies and a snapshot."""

    def __init__(self, seed: int, home: str, run: Callable[[str], bool], recreate_catalog: Callable[[], None]) -> None:
        self.random, self.home, self.run, self.recreate_catalog = random.Random(seed), home, run, recreate_catalog
        self.reshapes = seed % 2 == 1
        self.databases, self.lake = [f"{home}a", f"{home}b"], f"lake.{home}"
        self.present = {self.databases[0], self.lake}
        self.live: dict[Place, Relation] = {}
        self.names: set[Place] = set()
        self.bin: list[tuple[Place, Relation]] = []
        self.dropped_databases: dict[str, dict[Place, Relation]] = {}
        self.views = 0

    def begin(self) -> None:
        self.must(f"CREATE DATABASE {self.databases[0]}",
                  f"CREATE DATABASE {self.lake} PROPERTIES ('location' = 's3://lake/{self.home}')")
        for db in self.databases[0], self.lake:
            self.must(f"CREATE TABLE {db}.staff AS {self.query(PLAIN)}",
                      f"ALTER TABLE {db}.staff ADD ROW ACCESS POLICY {self.home}.p ON (entity, id), "
                      f"MODIFY COLUMN salary SET MASKING POLICY {self.home}.m")
            self.occupy((db, "staff"), Relation("TABLE", protected=True))

    def step(self) -> None:
        steps = [self.rebuild] * 4 + [self.create, self.drop, self.rename] * 2 + [
            self.swap, self.recover, self.restore, self.materialize, self.change_database, self.change_rights, self.recreate_catalog]
        self.random.choice(steps + [self.change_column] * 3 * self.reshapes)()

    def must(self, *statements: str) -> None:
        for statement in statements:
            assert self.run(statement), statement

    def query(self, shape: str | None = None) -> str:
        shape = shape or (self.random.choice(SHAPES) if self.reshapes and self.random.random() < 0.4 else PLAIN)
        return f"SELECT {shape} FROM default_catalog.{self.home}.raw"

    def occupy(self, place: Place, relation: Relation) -> None:
        relation.protected |= place in self.names
        self.live[place] = relation
        if relation.protected:
            self.names.add(place)

    def pick(self, *kinds: str, local: bool = False) -> Place | None:
        found = [place for place, r in self.live.items()
                 if place[1] in NAMES and (not kinds or r.kind in kinds) and not (local and place[0] == self.lake)]
        return self.random.choice(found) if found else None

    def vacant(self, db: str) -> Place | None:
        found = [(db, name) for name in NAMES if (db, name) not in self.live]
        return self.random.choice(found) if found else None

    def create(self, place: Place | None = None) -> None:
        place = place or self.vacant(self.random.choice(sorted(self.present)))
        if not place:
            return
        name = ".".join(place)
        kind = self.random.choice(["TABLE"] * 4 + ["VIEW", "MATERIALIZED VIEW"] * (place[0] != self.lake))
        if kind == "MATERIALIZED VIEW":
            self.create_materialized(name, self.query())
        elif kind == "TABLE" and self.random.random() < 0.3:
            self.must(f"CREATE TABLE {name} (id INT, entity STRING, salary INT)", f"INSERT INTO {name} {self.query(PLAIN)}")
        else:
            self.must(f"CREATE {kind} {name} AS {self.query()}")
        self.occupy(place, Relation(kind, readable=kind != "VIEW"))

    def create_materialized(self, name: str, query: str) -> None:
        self.must(f"CREATE MATERIALIZED VIEW {name} REFRESH DEFERRED MANUAL AS {query}", f"REFRESH MATERIALIZED VIEW {name} WITH SYNC MODE")

    def drop(self) -> Place | None:
        place = self.pick()
        if place:
            relation = self.live.pop(place)
            force = relation.kind == "TABLE" and self.random.random() < 0.5
            self.must(f"DROP {relation.kind} {'.'.join(place)}{' FORCE' * force}")
            if not force and relation.kind != "VIEW":
                self.bin.append((place, relation))
        return place

    def rebuild(self) -> None:
        self.create(self.drop())

    def rename(self) -> None:
        place = self.pick("TABLE", "MATERIALIZED VIEW", local=True)
        if place and (to := self.vacant(place[0])):
            self.must(f"ALTER {self.live[place].kind} {'.'.join(place)} RENAME {to[1]}")
            self.occupy(to, self.live.pop(place))

    def swap(self) -> None:
        one, other = self.pick("TABLE", local=True), self.pick("TABLE", local=True)
        if one and other and one != other and one[0] == other[0] and self.run(f"ALTER TABLE {'.'.join(one)} SWAP WITH {other[1]}"):
            first, second = self.live[one], self.live[other]
            self.occupy(one, second)
            self.occupy(other, first)

    def recover(self) -> None:
        """Only the latest drop is recovered, so the model need not know which of several tables returns."""
        if self.bin and self.bin[-1][0] not in self.live and self.run(f"RECOVER TABLE {'.'.join(self.bin[-1][0])}"):
            self.occupy(*self.bin[-1])
        self.bin.clear()

    def restore(self) -> None:
        db, name = self.random.choice(sorted(self.present - {self.lake}) or [""]), self.random.choice(NAMES)
        if db and self.run(f"RESTORE SNAPSHOT {self.home} FROM r DATABASE {self.home} AS {db} ON (raw AS {name})"):
            self.occupy((db, name), Relation("TABLE"))
            self.bin.clear()

    def materialize(self) -> None:
        place = self.pick("TABLE")
        if place and self.live[place].protected:
            self.views += 1
            self.create_materialized(f"{self.home}.copy{self.views}", f"SELECT * FROM {'.'.join(place)}")
            self.occupy((self.home, f"copy{self.views}"), Relation("COPY", protected=True, readable=False))

    def change_database(self) -> None:
        db, other = self.random.sample(self.databases, 2)
        inside = {place: relation for place, relation in self.live.items() if place[0] == db}
        self.bin.clear()
        if db not in self.present:
            recovered = self.dropped_databases.pop(db, {}) if self.random.random() < 0.5 else {}
            self.must(f"{'RECOVER' if recovered else 'CREATE'} DATABASE {db}")
            self.present.add(db)
            for place, relation in recovered.items():
                self.occupy(place, relation)
            return
        self.present.remove(db)
        for place in inside:
            del self.live[place]
        if other not in self.present and self.random.random() < 0.6:
            self.must(f"ALTER DATABASE {db} RENAME {other}")
            self.present.add(other)
            self.names |= {(other, name) for where, name in self.names if where == db}
            for (_, name), relation in inside.items():
                self.occupy((other, name), relation)
        else:
            force = self.random.random() < 0.5
            self.must(f"DROP DATABASE {db}{' FORCE' * force}")
            self.dropped_databases[db] = {} if force else inside

    def change_column(self) -> None:
        if place := self.pick("TABLE", local=True):
            self.run(f"ALTER TABLE {'.'.join(place)} " + self.random.choice([
                "RENAME COLUMN salary TO pay", "RENAME COLUMN pay TO salary", "RENAME COLUMN entity TO region", "DROP COLUMN entity",
                "RENAME COLUMN region TO entity", "MODIFY COLUMN salary STRING", "ADD COLUMN copied BIGINT AS salary + 0"]))

    def change_rights(self) -> None:
        """The policy's parameters are `entity`, which a column is named like, and `number`."""
        rights = f"{self.home}.rights"
        columns = self.random.choice(["'DE' AS entity", "'DE' AS entity, 1 AS number"] + ["'DE' AS code"] * self.reshapes)
        if self.reshapes and self.random.random() < 0.4:
            self.run(f"ALTER TABLE {rights} RENAME COLUMN entity TO code")
        else:
            self.must(f"DROP TABLE {rights}", f"CREATE TABLE {rights} AS SELECT {columns}")
