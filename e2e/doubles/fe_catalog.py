"""The tables of the FE double, and the information_schema views over them. SQLite runs the queries."""

import contextlib
import sqlite3
from typing import Any

Partition = tuple[str, str, str]  # database, table, partition
BUCKETS, VERSION = 2, 9


class Catalog:
    """Table d.t with the FE's `replication`, the FE's own statistics, and the partitions in `more`."""

    def __init__(self, fe: Any) -> None:
        self.fe = fe
        self.more: dict[Partition, int] = {}
        self.public: set[str] = set()  # the tables that users other than root can see
        self.recycle_bin: list[str] = []

    def partitions(self) -> dict[Partition, int]:
        """With their replication_num. The FE adjusts that of its own tables to the number of BEs."""
        staying = sum(not b.decommissioned for b in self.fe.backends.values())
        return {("_statistics_", "column_statistics", "column_statistics"): max(1, min(3, staying)),
                ("d", "t", "t"): self.fe.replication, **self.more}

    def unhealthy(self) -> int:
        """Tablets that need more replicas than there are BEs."""
        return BUCKETS * sum(0 < len(self.fe.backends) < replicas for replicas in self.partitions().values())

    def holders(self, table: str, replicas: int) -> list[Any]:
        """d.t is the last table to leave a draining BE."""
        backends = self.fe.backends.values()
        draining = [b for b in backends if b.decommissioned and b.tablets > b.recycled and table == "t"]
        return (draining + [b for b in backends if not b.decommissioned])[:replicas]

    def fill(self, db: sqlite3.Connection, user: str) -> None:
        """As in StarRocks, be_tablets omits dropped tables."""
        db.executescript("""
            ATTACH ':memory:' AS information_schema;
            CREATE TABLE information_schema.partitions_meta
                (DB_NAME, TABLE_NAME, PARTITION_NAME, PARTITION_ID, VISIBLE_VERSION, REPLICATION_NUM);
            CREATE TABLE information_schema.be_tablets (BE_ID, PARTITION_ID, TABLET_ID, MAX_VERSION, STATE)""")
        for number, (name, replicas) in enumerate(self.partitions().items()):
            if user != "root" and name[1] not in self.public:
                continue
            db.execute("INSERT INTO partitions_meta VALUES (?, ?, ?, ?, ?, ?)", (*name, number, VERSION, replicas))
            db.executemany("INSERT INTO be_tablets VALUES (?, ?, ?, ?, 'RUNNING')",
                           [(b.id, number, number * BUCKETS + i, VERSION - b.lagging)
                            for b in self.holders(name[1], replicas) if b.alive for i in range(BUCKETS)])
        if not self.fe.partitions_meta:
            db.execute("DROP TABLE partitions_meta")
        if self.fe.release >= (4, 0):
            db.execute("CREATE TABLE information_schema.recyclebin_catalogs (TYPE, NAME)")
            db.executemany("INSERT INTO recyclebin_catalogs VALUES ('Table', ?)", [(name,) for name in self.recycle_bin])

    def query(self, sql: str, user: str) -> tuple[list[str], list[list[str | None]]]:
        with contextlib.closing(sqlite3.connect(":memory:")) as db:
            self.fill(db, user)
            cursor = db.execute(sql)
            return [column[0] for column in cursor.description], [[None if v is None else str(v) for v in row] for row in cursor]
