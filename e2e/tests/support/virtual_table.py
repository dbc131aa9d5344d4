"""An Iceberg ledger of any number, size and width of files, in a VirtualStore. It is partitioned by day, and ends with 2025.

All files have the same rows, apart from their day. A gap before the footer brings a file to its size, and stands for unread columns.
The manifests have true metrics for the first 100 columns, like Spark's. pyiceberg would take minutes to write them.
"""
import collections
import datetime
import decimal
import functools
import io
import json
import random
import struct
import uuid
import zlib
from typing import Any, NamedTuple

import pyarrow as pa
import pyarrow.parquet
from virtual_store import Object, VirtualStore

LAST_DAY, EPOCH = datetime.date(2025, 12, 31), datetime.date(1970, 1, 1)
ENTITIES, COUNTRIES, ACCOUNTS, LINES = 200, 40, 4000, 60
COLUMNS_WITH_METRICS = 100
PLACEHOLDER = datetime.date(9881, 7, 23)  # the day in the templates of files and manifest entries
MONEY = "decimal(18, 2)"
ARROW = {"date": pa.date32(), "int": pa.int32(), "long": pa.int64(), "string": pa.string(), MONEY: pa.decimal128(18, 2)}
# The types and values of further columns, in turn.
FILLERS = [("string", "free text 0042"), ("long", 7_000_000_042), ("string", "X1"), (MONEY, decimal.Decimal("99.95")), ("string", "open"),
           ("int", 42), ("string", "batch 2025/42"), (MONEY, decimal.Decimal("0.19")), ("string", "EUR"), ("date", LAST_DAY)]


class Report(NamedTuple):
    sql: str
    rows: tuple | None = None


def encoded(*values: Any) -> bytes:
    """In Avro: an integer, a string, bytes, a list as an array, or a tuple as a record. A union is its branch and then its value."""
    out = bytearray()
    for value in values:
        if isinstance(value, int):
            rest = 2 * value if value >= 0 else -2 * value - 1
            while rest >= 128:
                out.append(128 + rest % 128)
                rest //= 128
            out.append(rest)
        elif isinstance(value, list):
            out += encoded(len(value), *value, 0)
        elif isinstance(value, tuple):
            out += encoded(*value)
        else:
            data = value.encode() if isinstance(value, str) else value
            out += encoded(len(data)) + data
    return bytes(out)


def record(name: str, **fields: tuple[int, Any]) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": field, "field-id": i, "type": kind} for field, (i, kind) in fields.items()]}


def metric(key: int, kind: str) -> list[Any]:
    return ["null", {"type": "array", "logicalType": "map", "items": record(f"pair{key}", key=(key, "int"), value=(key + 1, kind))}]


DATA_FILE = record(
    "data_file", content=(134, "int"), file_path=(100, "string"), file_format=(101, "string"),
    partition=(102, record("partition", day=(1000, ["null", {"type": "int", "logicalType": "date"}]))), record_count=(103, "long"),
    file_size_in_bytes=(104, "long"), column_sizes=(108, metric(117, "long")), value_counts=(109, metric(119, "long")),
    null_value_counts=(110, metric(121, "long")), lower_bounds=(125, metric(126, "bytes")), upper_bounds=(128, metric(129, "bytes")))
MANIFEST_ENTRY = record("manifest_entry", status=(0, "int"), snapshot_id=(1, ["null", "long"]), sequence_number=(3, ["null", "long"]),
                        file_sequence_number=(4, ["null", "long"]), data_file=(2, DATA_FILE))
SUMMARY = record("field_summary", contains_null=(509, "boolean"), lower_bound=(510, ["null", "bytes"]),
                 upper_bound=(511, ["null", "bytes"]))
MANIFEST_FILE = record(
    "manifest_file", manifest_path=(500, "string"), manifest_length=(501, "long"), partition_spec_id=(502, "int"), content=(517, "int"),
    sequence_number=(515, "long"), min_sequence_number=(516, "long"), added_snapshot_id=(503, "long"), added_files_count=(504, "int"),
    existing_files_count=(505, "int"), deleted_files_count=(506, "int"), added_rows_count=(512, "long"), existing_rows_count=(513, "long"),
    deleted_rows_count=(514, "long"), partitions=(507, ["null", {"type": "array", "element-id": 508, "items": SUMMARY}]))


def container(schema: dict[str, Any], rows: list[bytes]) -> bytes:
    """Blocks of 16 wide entries have about the 64 KB of Java's writer."""
    marker, header = b"virtual manifest", [("avro.schema", json.dumps(schema)), ("avro.codec", "deflate"), ("format-version", "2")]
    blocks = [rows[at:at + 16] for at in range(0, len(rows), 16)]
    return marker.join([b"Obj\1" + encoded(header), *(encoded(len(b), zlib.compress(b"".join(b), 1, -15)) for b in blocks), b""])


def bound(value: Any, kind: str = "date") -> bytes:
    if kind == MONEY:
        return int(value * 100).to_bytes(int(value * 100).bit_length() // 8 + 1, signed=True)
    if kind == "string":
        return str(value).encode()
    return struct.pack("<q" if kind == "long" else "<i", (value - EPOCH).days if kind == "date" else value)


class VirtualTable:
    def __init__(self, store: VirtualStore, name: str, files: int, columns: int = 12, rows: int = 200, file_mb: int = 0,
                 days: int = 1096, manifest_files: int = 1000) -> None:
        self.store, self.name, self.key, self.rows = store, f"lake.d.{name}", f"lake/d/{name}", rows
        self.files: collections.Counter[datetime.date] = collections.Counter()
        self.manifests: list[bytes] = []
        self.snapshots: list[dict[str, Any]] = []
        chance = random.Random(rows)
        self.postings = [(i % ENTITIES, chance.randrange(ACCOUNTS), decimal.Decimal(chance.randrange(60000)).scaleb(-2))
                         for i in range(rows)]
        self.columns: list[tuple[str, str, list[Any]]] = [
            ("posting_date", "date", [PLACEHOLDER]), ("entity_code", "string", [f"E{p[0]:03}" for p in self.postings]),
            ("account_code", "string", [f"A{p[1]:06}" for p in self.postings]), ("amount", MONEY, [p[2] for p in self.postings])]
        self.columns += [(f"extra_{i}", FILLERS[i % 10][0], [FILLERS[i % 10][1]]) for i in range(4, columns)]
        self.write_template(file_mb << 20)
        self.append([LAST_DAY - datetime.timedelta(i * days // files) for i in reversed(range(files))], manifest_files)

    def write_template(self, size: int) -> None:
        schema = pa.schema(pa.field(name, ARROW[kind], metadata={"PARQUET:field_id": str(i)})
                           for i, (name, kind, _) in enumerate(self.columns, 1))
        arrays = [pa.array(values * (self.rows // len(values)), ARROW[kind]) for _, kind, values in self.columns]
        pyarrow.parquet.write_table(pa.table(arrays, schema=schema), out := io.BytesIO(), compression="none", store_schema=False,
                                    store_decimal_as_integer=True, use_dictionary=[name for name in schema.names if name != "amount"])
        body, group = out.getvalue(), pyarrow.parquet.read_metadata(out).row_group(0)
        chunks = [group.column(i).total_compressed_size for i in range(len(self.columns))]
        dates, footer = 4 + chunks[0], len(body) - 8 - int.from_bytes(body[-8:-4], "little")
        self.size = max(size, len(body))
        # Each part has its offset, its bytes, and whether it contains the day.
        self.parts = [(0, body[:dates], True), (dates, body[dates:footer], False), (self.size - len(body) + footer, body[footer:], True)]
        measured = [(chunk, self.rows, 0, bound(min(values), kind), bound(max(values), kind))
                    for chunk, (_, kind, values) in zip(chunks, self.columns[:COLUMNS_WITH_METRICS])]
        self.metrics = encoded(*((1, list(enumerate(values, 1))) for values in zip(*measured)))

    def read(self, day: bytes, first: int, end: int) -> bytes:
        out = bytearray(end - first)
        for offset, part, dated in self.parts:
            low, high = max(first, offset), min(end, offset + len(part))
            if low < high:
                out[low - first:high - first] = (part.replace(bound(PLACEHOLDER), day) if dated else part)[low - offset:high - offset]
        return bytes(out)

    def add_manifest(self, days: list[datetime.date], snapshot: int) -> None:
        chance, entries = random.Random(len(self.manifests)), []
        for day in days:
            key = f"{self.key}/data/day={day}/{uuid.UUID(int=chance.getrandbits(128))}.parquet"
            self.store.objects[key] = Object(self.size, functools.partial(self.read, bound(day)))
            added = 1, (1, snapshot), 0, 0  # it inherits both sequence numbers
            entries.append(encoded(added, 0, f"s3://{key}", "PARQUET", (1, (day - EPOCH).days), self.rows, self.size) +
                           self.metrics.replace(bound(PLACEHOLDER), bound(day)))
        body = container(MANIFEST_ENTRY, entries)
        url = self.store.put(f"{self.key}/metadata/manifest-{len(self.manifests)}.avro", body)
        counts, summary = (len(days), 0, 0, len(days) * self.rows, 0, 0), (0, (1, bound(min(days))), (1, bound(max(days))))
        self.manifests.insert(0, encoded(url, len(body), 0, 0, snapshot, snapshot, snapshot, counts, (1, [summary])))
        self.files.update(days)

    def append(self, days: list[datetime.date], manifest_files: int = 1000) -> None:
        """Commits a file for each of these days. Roost sees them after REFRESH EXTERNAL TABLE."""
        number = len(self.snapshots) + 1
        for at in range(0, len(days), manifest_files):
            self.add_manifest(days[at:at + manifest_files], number)
        files, now = self.files.total(), 1_767_225_600_000 + 60_000 * number
        size = len(days) * self.size + sum(int(last["summary"]["total-files-size"]) for last in self.snapshots[-1:])
        totals = {"data-files": files, "records": files * self.rows, "files-size": size, "delete-files": 0,
                  "position-deletes": 0, "equality-deletes": 0}
        self.snapshots.append({
            "snapshot-id": number, "sequence-number": number, "timestamp-ms": now, "schema-id": 0,
            "summary": {"operation": "append"} | {f"total-{name}": str(value) for name, value in totals.items()},
            "manifest-list": self.store.put(f"{self.key}/metadata/snap-{number}.avro", container(MANIFEST_FILE, self.manifests))})
        fields = [{"id": i, "name": name, "required": False, "type": kind} for i, (name, kind, _) in enumerate(self.columns, 1)]
        self.store.put(f"{self.key}/metadata/v{number}.metadata.json", json.dumps({
            "format-version": 2, "table-uuid": str(uuid.uuid5(uuid.NAMESPACE_URL, self.key)), "location": f"s3://{self.key}",
            "last-sequence-number": number, "last-updated-ms": now, "last-column-id": len(fields), "last-partition-id": 1000,
            "schemas": [{"type": "struct", "schema-id": 0, "fields": fields}], "current-schema-id": 0, "default-spec-id": 0,
            "partition-specs": [{"spec-id": 0, "fields": [{"source-id": 1, "field-id": 1000, "name": "day", "transform": "day"}]}],
            "sort-orders": [{"order-id": 0, "fields": []}], "default-sort-order-id": 0,
            "snapshots": self.snapshots, "current-snapshot-id": number}).encode())
        self.store.put(f"{self.key}/metadata/version-hint.text", str(number).encode())

    def report(self, kind: str, number: int, days: int = 365) -> Report:
        """An `income` statement with two joins, or a `trial` balance without any, of about the last `days`. `number` picks the literals."""
        first, country = LAST_DAY - datetime.timedelta(days - 1 - number % 7), number * 7 % COUNTRIES
        files = sum(count for day, count in self.files.items() if day >= first)
        sums: dict[str, decimal.Decimal] = collections.defaultdict(decimal.Decimal)
        for _, account, amount in self.postings[country::COUNTRIES]:
            sums[f"Line {account % LINES}" if kind == "income" else f"A{account:06}"] += amount * files
        entities = ", ".join(f"'E{entity:03}'" for entity in range(country, ENTITIES, COUNTRIES))
        sql = {"income": f"SELECT report_line, sum(amount) FROM {self.name} JOIN d.account USING (account_code) "
                         f"JOIN d.entity USING (entity_code) WHERE country = 'Country {country}'",
               "trial": f"SELECT account_code, sum(amount) FROM {self.name} WHERE entity_code IN ({entities})"}[kind]
        return Report(f"{sql} AND posting_date >= '{first}' GROUP BY 1 ORDER BY 1", tuple(sorted(sums.items())))
