"""An Iceberg table as streaming writers leave it, and a model of its live rows that knows nothing of sequence numbers."""
import itertools
import json
from collections.abc import Callable
from typing import Any

import pyarrow as pa
from lake_fixture import parquet
from lake_tables import DATA, EQUALITIES, POSITIONS, avro, with_ids

Row = dict[int, Any]  # by field id; also a manifest's record
Place = tuple[str, int]  # a data file, and a position in it
ACCOUNT, BOOK, REGION, CENTS = 1, 2, 3, 4
TYPES = {"int": pa.int32(), "long": pa.int64(), "string": pa.string()}
SPECS = [{"spec-id": 0, "fields": []},
         {"spec-id": 1, "fields": [{"source-id": REGION, "field-id": 1000, "name": "region", "transform": "identity"}]}]
MERGE_AT = 100  # manifests, as Iceberg's default


class Upserts:
    """A file's partition is a region, or None for the spec without fields."""

    def __init__(self, put: Callable[[str, bytes], object], name: str) -> None:
        self.store, self.key, self.name, self.numbers = put, f"folder/d/{name}", f"folder.d.{name}", itertools.count(1)
        self.fields = {ACCOUNT: ("account", "int"), BOOK: ("book", "string"), REGION: ("region", "long"), CENTS: ("cents", "long")}
        self.live: dict[Place, Row] = {}
        self.partitions: dict[str, int | None] = {}
        self.pending: list[Row] = []
        self.manifests: list[tuple[Row, list[Row]]] = []
        self.schemas: list[dict[str, Any]] = []
        self.snapshots: list[dict[str, Any]] = []
        self.sequence, self.version = 1, 0

    def put(self, path: str, body: bytes) -> str:
        self.store(f"{self.key}/{path}", body)
        return f"s3://lake/{self.key}/{path}"

    def add_file(self, rows: pa.Table, partition: int | None, about: Row) -> str:
        body = parquet(rows)
        uri = self.put(f"data/{next(self.numbers)}.parquet", body)
        self.partitions[uri] = partition
        self.pending.append({0: 1, 3: self.sequence, 2: {134: DATA, 100: uri, 101: "PARQUET", 103: len(rows), 104: len(body), 135: [0],
                                                         102: {} if partition is None else {1000: partition}, 143: ""} | about})
        return uri

    def arrow(self, rows: list[Row], ids: list[int]) -> pa.Table:
        return with_ids(pa.table({self.fields[i][0]: pa.array([row.get(i) for row in rows], TYPES[self.fields[i][1]]) for i in ids}), ids)

    def append(self, rows: list[Row], partition: int | None) -> list[Place]:
        uri = self.add_file(self.arrow(rows, list(self.fields)), partition, {})
        added = {(uri, position): row for position, row in enumerate(rows)}
        self.live |= added
        return list(added)

    def write_keys(self, rows: list[Row], ids: list[int], partition: int | None) -> None:
        self.add_file(self.arrow(rows, ids), partition, {134: EQUALITIES, 135: ids})

    def delete_keys(self, rows: list[Row], ids: list[int], partition: int | None) -> None:
        """Comes before the appends of its commit."""
        self.write_keys(rows, ids, partition)
        keys = {tuple(map(row.get, ids)) for row in rows}
        self.live = {place: row for place, row in self.live.items()
                     if tuple(map(row.get, ids)) not in keys or partition not in (None, self.partitions[place[0]])}

    def delete_places(self, places: list[Place]) -> None:
        """Of one partition."""
        uris, positions = zip(*sorted(places), strict=True)
        self.add_file(with_ids(pa.table({"file_path": uris, "pos": positions}), [2147483546, 2147483545]), self.partitions[uris[0]],
                      {134: POSITIONS, 143: uris[0] if uris[0] == uris[-1] else ""})
        for place in places:
            del self.live[place]

    def merge_manifests(self) -> None:
        self.pending += [entry for _, entries in self.manifests for entry in entries]
        self.manifests = []

    def compact(self, uris: list[str]) -> None:
        """Rewrites data files of one partition. As in Spark, the result has the sequence number of the snapshot that was read."""
        if rows := [self.live.pop(place) for place in list(self.live) if place[0] in uris]:
            self.append(rows, self.partitions[uris[0]])
            self.pending[-1][3] -= 1
        self.merge_manifests()
        kept = [entry for entry in self.pending if entry[2][100] not in uris]
        oldest = min((entry[3] for entry in kept if entry[2][134] == DATA), default=0)
        self.pending = [entry for entry in kept if entry[3] >= oldest]

    def commit(self) -> int:
        """Returns the snapshot's id."""
        if len(self.manifests) >= MERGE_AT:
            self.merge_manifests()
        for deletes, spec in itertools.product((0, 1), (0, 1)):
            if entries := [entry for entry in self.pending if (entry[2][134] != DATA, len(entry[2][102])) == (deletes, spec)]:
                uri = self.put(f"metadata/{next(self.numbers)}.avro", avro(*entries))
                self.manifests = [({500: uri, 502: spec, 504: len(entries), 515: self.sequence, 517: deletes}, entries), *self.manifests]
        fields = [{"id": i, "name": name, "type": kind} for i, (name, kind) in self.fields.items()]
        if not self.schemas or fields != self.schemas[-1]["fields"]:
            self.schemas.append({"schema-id": len(self.schemas), "fields": fields})
        snapshot, schema = self.sequence, len(self.schemas) - 1
        listed = self.put(f"metadata/list{snapshot}.avro", avro(*(about for about, _ in self.manifests)))
        self.snapshots.append({"snapshot-id": snapshot, "schema-id": schema, "manifest-list": listed})
        self.pending, self.sequence, self.version = [], snapshot + 1, self.version + 1
        self.put(f"metadata/v{self.version}.metadata.json", json.dumps({
            "format-version": 2, "location": f"s3://lake/{self.key}",
            "current-schema-id": schema, "current-snapshot-id": snapshot, "schemas": self.schemas,
            "snapshots": self.snapshots, "partition-specs": SPECS}).encode())
        return snapshot
