"""Iceberg and Hive tables that are written file by file, each beside a model of the same name in DuckDB."""
import itertools
import json
import struct
import zlib

import pyarrow as pa
import pyarrow.orc
import pyroaring
from lake_fixture import parquet

ICEBERG_TYPES = {"INTEGER": "int", "TINYINT": "int", "SMALLINT": "int", "BIGINT": "long", "VARCHAR": "string"}
HIVE_TYPES = {"INTEGER": "int", "VARCHAR": "string", "INTEGER[]": "array<int>", "MAP(VARCHAR, INTEGER)": "map<string,int>",
              "STRUCT(a INTEGER, z VARCHAR[])": "struct<a:int,z:array<string>>",
              "STRUCT(n INTEGER, m MAP(VARCHAR, INTEGER))": "struct<n:int,m:map<string,int>>"}
DATA, POSITIONS, EQUALITIES = range(3)


def avro(*rows):
    """A container file of records given as {field id: value}."""
    def schema(v, name):
        if isinstance(v, dict):
            return {"type": "record", "name": name,
                    "fields": [{"name": f"f{i}", "field-id": i, "type": schema(x, f"r{i}")} for i, x in v.items()]}
        if isinstance(v, list):
            return {"type": "array", "items": "int"}
        return {int: "long", str: "string", float: "double", bytes: "bytes"}[type(v)]

    def encode(v):
        if isinstance(v, int):
            groups = [2 * v >> shift & 127 for shift in range(0, v.bit_length() + 1, 7)]
            return bytes([g | 128 for g in groups[:-1]] + groups[-1:])
        if isinstance(v, dict):
            return b"".join(map(encode, v.values()))
        if isinstance(v, list):
            return b"".join(map(encode, (len(v), *v, 0)))
        return struct.pack("<d", v) if isinstance(v, float) else encode(len(v)) + (v.encode() if isinstance(v, str) else v)
    head = b"".join(map(encode, (1, "avro.schema", json.dumps(schema(rows[0], "row")), 0)))
    return b"Obj\1" + head + bytes(16) + encode(len(rows)) + encode(b"".join(map(encode, rows))) + bytes(16)


def deletion_vector(positions):
    positions.run_optimize()
    blob = bytes.fromhex("d1d33964") + positions.serialize()
    return len(blob).to_bytes(4) + blob + zlib.crc32(blob).to_bytes(4)


def with_ids(rows, ids):
    return rows.cast(pa.schema(f.with_metadata({"PARQUET:field_id": str(i)}) for f, i in zip(rows.schema, ids, strict=True)))


class Table:
    """The model also has the _file and _pos of each row."""
    catalog = ""

    def __init__(self, lake, duck, chance, name, select):
        self.lake, self.duck, self.chance, self.numbers = lake, duck, chance, itertools.count(1)
        self.short, self.name, self.key = name, f"{self.catalog}.d.{name}", f"{self.catalog}/d/{name}"
        duck.execute(f"ATTACH IF NOT EXISTS ':memory:' AS {self.catalog}; CREATE SCHEMA IF NOT EXISTS {self.catalog}.d; "
                     f"CREATE TABLE {self.name} AS SELECT *, '' AS _file, 0::BIGINT AS _pos FROM ({select}) LIMIT 0")

    def columns(self):
        return {name: kind for name, kind, *_ in self.duck.execute(f"DESCRIBE {self.name}").fetchall() if name[0] != "_"}

    def uri(self, path):
        return f"s3://lake/{self.key}/{path}"

    def put(self, path, body):
        self.lake.put(f"{self.key}/{path}", body)
        return self.uri(path)

    def insert(self, select, path):
        """Returns the rows of that file."""
        self.duck.execute(f"INSERT INTO {self.name} BY NAME SELECT *, '{self.uri(path)}' AS _file, "
                          f"row_number() OVER (ORDER BY k) - 1 AS _pos FROM ({select})")
        rows = self.duck.sql(f"SELECT * EXCLUDE (_file, _pos) FROM {self.name} WHERE _file = '{self.uri(path)}' ORDER BY k")
        return rows.to_arrow_table()

    def parquet(self, rows):
        pick = self.chance.choice
        return parquet(rows, compression=pick(["zstd", "snappy", "none"]), data_page_version=pick(["1.0", "2.0"]),
                       row_group_size=pick([7001, 20000, 10**6]), dictionary_pagesize_limit=pick([2000, 2**20, 2**20]),
                       data_page_size=pick([3000, 2**20]), write_page_index=pick([False, True]),
                       store_decimal_as_integer=pick([False, True]))

    def alter(self, change):
        self.duck.execute(f"ALTER TABLE {self.name} {change}")


class Iceberg(Table):
    """Format version 3, without partitions. Each file has a sequence number of its own."""
    catalog = "folder"

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.ids = {name: next(self.numbers) for name in self.columns()}
        self.defaults, self.manifests, self.snapshots, self.schemas, self.hidden = {}, {}, [], [], {}

    def add_file(self, path, body, rows, content, more=None):
        entry = {134: content, 100: self.put(path, body), 101: path.split(".")[1], 102: {}, 103: rows, 104: len(body)} | (more or {})
        manifest = self.put(f"metadata/{path}.avro", avro({0: 1, 2: entry}))
        # A deletion vector replaces the previous one of its data file.
        self.manifests[entry.get(143, path)] = {500: manifest, 515: next(self.numbers), 517: int(content != DATA)}

    def append(self, select, binary=None):
        """binary: a string column that is written without its annotation, as Impala does."""
        path = f"{next(self.numbers)}.parquet"
        rows = self.insert(select, path)
        rows = rows.cast(pa.schema(f.with_type(pa.binary()) if f.name == binary else f for f in rows.schema))
        self.add_file(path, self.parquet(with_ids(rows, map(self.ids.get, rows.column_names))), len(rows), DATA)

    def remove(self, where):
        places = self.duck.sql(f"SELECT _file AS file_path, _pos AS pos FROM {self.name} WHERE {where} ORDER BY ALL").to_arrow_table()
        self.duck.execute(f"DELETE FROM {self.name} WHERE {where}")
        for place in places.to_pylist():
            self.hidden.setdefault(place["file_path"], pyroaring.BitMap64()).add(place["pos"])
        assert len(places), where
        return places

    def delete_by_position(self, where):
        places = with_ids(self.remove(where), [2147483546, 2147483545])
        self.add_file(f"{next(self.numbers)}.parquet", self.parquet(places), len(places), POSITIONS)

    def delete_by_vector(self, where):
        for uri in self.remove(where)["file_path"].unique().to_pylist():
            self.add_file(f"{next(self.numbers)}.puffin", b"PFA1" + deletion_vector(self.hidden[uri]), len(self.hidden[uri]), POSITIONS,
                          {143: uri, 144: 4})

    def delete_by_equality(self, columns, where):
        """The condition names only those columns."""
        keys = self.duck.sql(f"SELECT DISTINCT {', '.join(columns)} FROM {self.name} WHERE {where}").to_arrow_table()
        self.duck.execute(f"DELETE FROM {self.name} WHERE {where}")
        ids = [self.ids[name] for name in columns]
        self.add_file(f"{next(self.numbers)}.parquet", self.parquet(with_ids(keys, ids)), len(keys), EQUALITIES, {135: ids})

    def swap(self, a, b):
        for old, new in ((a, "swapped"), (b, a), ("swapped", b)):
            self.alter(f"RENAME {old} TO {new}")
            self.ids[new] = self.ids.pop(old)

    def add_again(self, name, default=None):
        kind = self.columns()[name]
        self.alter(f"DROP {name}")
        self.alter(f"ADD {name} {kind} DEFAULT {'NULL' if default is None else repr(default)}")
        self.ids[name], self.defaults[name] = next(self.numbers), default

    def type_of(self, kind, inner):
        """inner: the first id for its parts."""
        if kind.endswith("[]"):
            return {"type": "list", "element-id": inner, "element": self.type_of(kind[:-2], 0)}
        if kind.startswith("MAP"):
            return {"type": "map", "key-id": inner, "key": "string", "value-id": inner + 1,
                    "value": self.type_of(kind.removeprefix("MAP(VARCHAR, ")[:-1], 0)}
        if kind.startswith("STRUCT"):
            return {"type": "struct", "fields": [{"id": inner, "name": "a", "type": "int"},
                                                 {"id": inner + 1, "name": "z", "type": self.type_of("VARCHAR[]", inner + 2)}]}
        return "timestamptz" if kind.endswith("ZONE") else ICEBERG_TYPES.get(kind, kind.lower())

    def commit(self):
        """Returns the snapshot's id."""
        n = len(self.snapshots) + 1
        self.schemas.append({"schema-id": n, "fields": [
            {"id": self.ids[name], "name": name, "type": self.type_of(kind, 1000 * self.ids[name]),
             "initial-default": self.defaults.get(name)} for name, kind in self.columns().items()]})
        listed = self.put(f"metadata/list{n}.avro", avro(*reversed(self.manifests.values())))
        self.snapshots.append({"snapshot-id": n, "schema-id": n, "manifest-list": listed})
        self.put(f"metadata/v{n}.metadata.json", json.dumps({
            "format-version": 3, "current-schema-id": n, "current-snapshot-id": n, "schemas": self.schemas, "snapshots": self.snapshots,
            "partition-specs": [{"spec-id": 0, "fields": []}]}).encode())
        self.lake.sql(f"REFRESH EXTERNAL TABLE {self.name}")
        return n


class Hive(Table):
    """In Glue, with one file in each partition."""
    catalog = "glue"

    def __init__(self, *arguments, by):
        super().__init__(*arguments)
        self.by = by
        self.lake.glue.create_table(DatabaseName="d", TableInput=self.definition())

    def listed(self, names):
        kinds = self.columns()
        return [{"Name": name, "Type": HIVE_TYPES.get(kinds[name], kinds[name].lower())} for name in names]

    def storage(self, folder, serde):
        return {"Columns": self.listed(name for name in self.columns() if name not in self.by), "Location": self.uri(folder),
                "SerdeInfo": {"SerializationLibrary": serde}}

    def definition(self):
        return {"Name": self.short, "StorageDescriptor": self.storage("", "ParquetHiveSerDe"), "PartitionKeys": self.listed(self.by)}

    def append(self, select, values, orc=False, without=()):
        """values: of a new partition. without: columns that the file lacks."""
        texts = ["__HIVE_DEFAULT_PARTITION__" if v is None else str(v) for v in values]
        folder = "/".join(map("=".join, zip(self.by, texts, strict=True)))
        constants = dict(zip(self.by, values, strict=True)) | dict.fromkeys(without)
        replaced = ", ".join(f"{'NULL' if v is None else repr(v)} AS {name}" for name, v in constants.items())
        rows = self.insert(f"SELECT * REPLACE ({replaced}) FROM ({select})", f"{folder}/0").drop_columns(list(constants))
        if orc:
            pyarrow.orc.write_table(rows, out := pa.BufferOutputStream())
        self.put(f"{folder}/0", out.getvalue().to_pybytes() if orc else self.parquet(rows))
        self.lake.glue.create_partition(DatabaseName="d", TableName=self.short, PartitionInput={
            "Values": texts, "StorageDescriptor": self.storage(folder, "OrcSerde" if orc else "ParquetHiveSerDe")})

    def commit(self):
        self.lake.glue.update_table(DatabaseName="d", TableInput=self.definition())
        self.lake.sql(f"REFRESH EXTERNAL TABLE {self.name}")
