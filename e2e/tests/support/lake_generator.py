"""Iceberg tables of every type and transform, which pyiceberg writes and changes at random."""
import datetime
import decimal
import uuid

import pyarrow as pa
from pyiceberg import types
from pyiceberg.schema import Schema
from pyiceberg.transforms import parse_transform

EPOCH = datetime.datetime(1970, 1, 1)
TIMES = ["identity", "year", "month", "day", "bucket[3]"]
ORDERED = ["identity", "bucket[5]", "truncate[2]"]
MOMENTS = [EPOCH + datetime.timedelta(seconds=s) for s in (-86400 * 400, -1e-6, 0, 3599.999999, 3600, 1709251199.5, 1709251200)]
KINDS = {  # values, transforms
    types.BooleanType(): ([True, False], ["identity"]),
    types.IntegerType(): ([-2**31 + 2, -3, -1, 0, 1, 2, 128, 2**31 - 1], ORDERED),
    types.LongType(): ([-2**62, -1, 0, 1, 2**32, 2**63 - 1], ORDERED),
    types.FloatType(): ([-1.5, 0, 0.25], []),
    types.DoubleType(): ([-1e300, 0.1, 7], []),
    types.DecimalType(9, 2): ([decimal.Decimal(t) for t in ("-1.29", "-0.01", "0.00", "1.27", "1.28", "9999999.98")], ORDERED),
    types.DecimalType(30, 4): ([decimal.Decimal(t) for t in ("-12345678901234567890.0001", "0.5000")], ["identity", "bucket[4]"]),
    types.DateType(): ([m.date() for m in MOMENTS], TIMES),
    types.TimeType(): ([datetime.time(0), datetime.time(23, 59, 59, 999999)], []),
    types.TimestampType(): (MOMENTS, [*TIMES, "hour"]),
    types.TimestamptzType(): ([m.replace(tzinfo=datetime.UTC) for m in MOMENTS], [*TIMES, "hour"]),
    types.StringType(): (["", "a", "ab", "abc", "a/b=c %", "éüö", "日本語", "z" * 40], ORDERED),
    types.UUIDType(): ([uuid.UUID(int=n).bytes for n in (1, 2**127 + 5)], []),
    types.BinaryType(): ([b"", b"\x00\xff"], []),
    types.FixedType(2): ([b"ab", b"\xfe\x00"], []),
}
COMPARISONS = ["=", "<", "<=", ">", ">="]


class Generated:
    def __init__(self, rng, catalog, name, writable=False):
        self.rng, self.ids, self.rows = rng, iter(range(2, 10000)), 0
        self.kinds = [k for k in KINDS if not (writable and isinstance(k, types.FixedType))]
        columns = [*rng.sample(self.kinds, 7), self.nested(2), self.nested(2)]
        schema = Schema(types.NestedField(1, "id", types.LongType(), required=True), *map(self.field, columns))
        self.table = catalog.create_table(name, schema, properties={
            "format-version": 2 if writable else rng.choice([1, 2, 2]),
            "write.avro.compression-codec": rng.choice(["gzip", "zstd", "null"]), "commit.manifest-merge.enabled": "true",
            "commit.manifest.min-count-to-merge": rng.choice(["2", "100"])})
        self.partition()
        self.append()

    def field(self, kind):
        n = next(self.ids)
        return types.NestedField(n, f"c{n}", kind)

    def nested(self, depth):
        if not depth:
            return self.rng.choice([types.IntegerType(), types.StringType()])
        inner = self.nested(self.rng.randrange(depth))
        return self.rng.choice([types.ListType(next(self.ids), inner, element_required=False),
                                types.MapType(next(self.ids), types.StringType(), next(self.ids), inner, value_required=False),
                                types.StructType(self.field(inner), self.field(types.IntegerType()), self.field(types.IntegerType()))])

    def value(self, kind):
        if self.rng.random() < 0.15:
            return None
        if isinstance(kind, types.StructType):
            return {f.name: self.value(f.field_type) for f in kind.fields}
        if isinstance(kind, types.ListType):
            return [self.value(kind.element_type) for _ in range(self.rng.randrange(3))]
        if isinstance(kind, types.MapType):
            return {f"k{i}": self.value(kind.value_type) for i in range(self.rng.randrange(3))}
        return self.rng.choice(KINDS[kind][0])

    def ordered(self):
        return [f for f in self.table.schema().fields[1:] if f.field_type.is_primitive and KINDS[f.field_type][1]]

    def append(self):
        schema = self.table.schema()
        rows = [{f.name: self.value(f.field_type) for f in schema.fields} | {"id": self.rows + i} for i in range(8)]
        self.rows += len(rows)
        self.table.append(pa.Table.from_pylist(rows, schema.as_arrow()))

    def sources(self):
        return {f.source_id for spec in self.table.specs().values() for f in spec.fields}

    def partition(self):
        free = [f for f in self.ordered() if f.field_id not in self.sources()]
        with self.table.update_spec() as spec:
            for f in self.rng.sample(free, min(len(free), 1)):
                spec.add_field(f.name, parse_transform(self.rng.choice(KINDS[f.field_type][1])), f"p{f.field_id}")

    def evolve(self):
        """A column or a field inside one gets a wider type, or another name while a new one takes its old one."""
        schema = self.table.schema()
        paths = sorted(p for p in schema.column_names if p.split(".")[-1][0] == "c" and schema.find_field(p).field_id not in self.sources())
        path = self.rng.choice(paths)
        wider = {"int": types.LongType(), "float": types.DoubleType()}.get(str(schema.find_type(path)))
        with self.table.update_schema() as change:
            if wider and self.rng.random() < 0.5:
                change.update_column(path, wider)
                return
            if "." not in path and self.rng.random() < 0.3:
                change.delete_column(path)
                change.add_column(f"c {next(self.ids)}", types.LongType())  # the REST server refuses to lose the highest id
            else:
                change.rename_column(path, f"c {next(self.ids)}")
        with self.table.update_schema() as change:
            change.add_column(tuple(path.split(".")), types.IntegerType())

    def delete(self):
        self.table.delete(f"id = {self.rng.randrange(self.rows)}")

    def condition(self):
        """As SQL, which DuckDB reads too."""
        f = self.rng.choice(self.ordered())
        a, b = (literal(self.rng.choice(KINDS[f.field_type][0])) for _ in range(2))
        name = f"`{f.name}`"
        return self.rng.choice([f"{name} IS NULL", f"{name} IS NOT NULL", f"{name} IN ({a}, {b})", f"{name} BETWEEN {a} AND {b}",
                                f"{name} <> {a}", f"NOT {name} = {a}", f"{a} < {name}", *(f"{name} {op} {a}" for op in COMPARISONS)])


def literal(value):
    if isinstance(value, datetime.datetime):
        value = value.replace(tzinfo=None)
    return f"'{value}'" if isinstance(value, str | datetime.date) else str(value)
