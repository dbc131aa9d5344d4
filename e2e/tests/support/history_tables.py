"""The tables of schema histories (history_schema.py): columns of every type, and what writes do to their rows.

A value is the text that a client receives. Every table has the key columns k and p and a column n, which is unique for each row.
"""

import dataclasses
import random
from typing import NamedTuple


class Value(NamedTuple):
    sql: str
    text: str | None


def quoted(*texts: str) -> list[Value]:
    return [Value(f"'{text}'", text) for text in texts]


def bare(*texts: str) -> list[Value]:
    return [Value(text, text) for text in texts]


NULL = Value("NULL", None)
GENERATED = "an AUTO_INCREMENT value"  # until the next scan shows it
COMPUTED = "a computed default"  # likewise
STRUCT = "STRUCT<city STRING, net INT>"
VALUES = {
    "BOOLEAN": bare("0", "1"), "TINYINT": bare("-128", "7"), "SMALLINT": bare("300", "-1"), "INT": bare("70000", "0", "-5"),
    "BIGINT": bare("9007199254740993", "12"), "LARGEINT": bare("12345678901234567890123", "3"),
    "FLOAT": bare("1.5", "-0.25"), "DOUBLE": bare("0.1", "1234567.125"),
    "DECIMAL(9,2)": bare("19.99", "-0.50"), "DECIMAL(38,4)": bare("12345678901234567890.0001", "2.5000"),
    "DECIMAL(50,2)": bare("1" + "0" * 40 + ".25", "7.00"),
    "DATE": quoted("2024-02-29", "1999-12-31"), "DATETIME": quoted("2024-02-29 23:59:59", "2001-01-01 00:00:00"),
    "CHAR(2)": quoted("CH", "42"), "VARCHAR(3)": quoted("EUR", "007", ""), "VARCHAR(60)": quoted("15", "-8", "2024-01-31", "n/a"),
    "STRING": [*quoted("5", "64", "100000", "Zürich", '{"b":1,"a":[2]}', "{"), Value("'it''s'", "it's")],
    "VARBINARY": quoted("abc"), "BINARY(4)": [Value("x'4142'", "AB")],
    "JSON": [Value("""parse_json('{"a":1}')""", '{"a": 1}'), Value("""parse_json('"5"')""", '"5"'), *bare("7")],
    "ARRAY<INT>": bare("[1,2]", "[]"), "ARRAY<STRING>": [Value("['a', 'b c']", '["a","b c"]')],
    "MAP<INT,INT>": [Value("map{1: 2}", "{1:2}")], STRUCT: [Value("row('Bern', 9)", '{"city":"Bern","net":9}')],
    "MAP<STRING,ARRAY<DATE>>": [Value("map{'a': ['2024-02-29', NULL]}", '{"a":["2024-02-29",null]}')],
    "BITMAP": [Value("bitmap_from_string('3,1')", "[1,3]")],
}
# A client cannot read these, so a scan applies a function. One value keeps the union of sketches exact.
SKETCHES = {"HLL": (Value("hll_hash('a')", "1"), "nullif(hll_cardinality({}), 0)"),
            "PERCENTILE": (Value("percentile_hash(5)", "5"), "CAST(percentile_approx_raw({}, 0.5) AS INT)")}
FUNCTIONS = {"SUM": lambda a, b: str(int(a) + int(b)), "MIN": lambda a, b: min(a, b, key=int), "MAX": lambda a, b: max(a, b, key=int)}
UNIONS = {"BITMAP": "BITMAP_UNION", "HLL": "HLL_UNION", "PERCENTILE": "PERCENTILE_UNION"}
COMPUTED_DEFAULTS = [("DATETIME", Value("CURRENT_TIMESTAMP", COMPUTED)), ("STRING", Value("(uuid())", COMPUTED)),
                     ("LARGEINT", Value("(uuid_numeric())", COMPUTED))]
KEY_TYPES = ("TINYINT", "INT", "DATE", "VARCHAR(3)", "DOUBLE")
INVALID_DEFAULTS = {"TINYINT": "300", "INT": "1.5", "BIGINT": "x", "DECIMAL(9,2)": "123456789", "DATE": "2023-02-29", "CHAR(2)": "CHF",
                    "VARCHAR(3)": "EURO"}


def defaults(type_: str) -> list[Value]:
    """A DEFAULT is a string literal."""
    return [] if "<" in type_ or type_ == "BITMAP" else quoted(*(v.text for v in VALUES[type_] if "'" not in v.text))


@dataclasses.dataclass
class Column:
    name: str
    type: str
    nullable: bool = True
    default: Value = NULL
    key: bool = False
    counted: bool = False  # AUTO_INCREMENT
    generated: bool = False  # AS n + 1
    function: str = "REPLACE"  # in an Aggregate table

    def sql(self, aggregates: bool) -> str:
        return (f"{self.name} {self.type}" + f" {self.function}" * (aggregates and not self.key) + " NOT NULL" * (not self.nullable)
                + f" DEFAULT {self.default.sql}" * (self.default != NULL) + " AUTO_INCREMENT" * self.counted + " AS n + 1" * self.generated)

    def value(self, chance: random.Random) -> Value:
        values = SKETCHES[self.type][:1] if self.type in SKETCHES else VALUES[self.type]
        return NULL if self.nullable and chance.random() < 0.15 else chance.choice(values)

    def read(self) -> str:
        return SKETCHES[self.type][1].format(self.name) if self.type in SKETCHES else self.name

    def combined(self, old: str | None, new: str | None) -> str | None:
        if self.function == "REPLACE" or old is None:
            return new
        return old if new is None else FUNCTIONS.get(self.function, lambda _, last: last)(old, new)

    def fallback(self) -> str | None:
        return GENERATED if self.counted else self.default.text


Row = dict[str, str | None]


@dataclasses.dataclass
class Table:
    name: str
    kind: str  # DUPLICATE, PRIMARY, UNIQUE or AGGREGATE
    columns: list[Column]
    partitioning: str = "none"  # automatic or range, by p
    shared: bool = False
    rows: list[Row] = dataclasses.field(default_factory=list)

    def create(self, temporary: bool = False) -> str:
        by = {"none": "", "automatic": " PARTITION BY (p)", "range": " PARTITION BY RANGE (p) (START ('0') END ('3') EVERY (1))"}
        return (f"CREATE {'TEMPORARY ' * temporary}TABLE {self.name} ({', '.join(c.sql(self.kind == 'AGGREGATE') for c in self.columns)}) "
                f"{self.kind} KEY ({', '.join(c.name for c in self.columns if c.key)}){by[self.partitioning]} "
                "DISTRIBUTED BY HASH (k) BUCKETS 2" + " PROPERTIES ('storage_volume' = 'builtin_storage_volume')" * self.shared)

    def column(self, name: str) -> Column:
        return next(c for c in self.columns if c.name == name)

    def stored(self) -> list[Column]:
        return [c for c in self.columns if not c.generated]

    def extras(self) -> list[Column]:
        """The columns that a history may change."""
        return [c for c in self.columns if c.name.startswith("c") and not c.key]

    def counter(self) -> Column | None:
        return next((c for c in self.columns if c.counted), None)

    def takes_short_rows(self) -> bool:
        """Whether k, p and n make a row."""
        return all(c.name in ("k", "p") or (not c.key and (c.nullable or c.counted or c.default != NULL)) for c in self.columns)

    def key(self, row: Row) -> tuple:
        return tuple(row[c.name] for c in self.columns if c.key)

    def find(self, row: Row) -> Row | None:
        """The row that one with this key replaces."""
        if self.kind == "DUPLICATE" or GENERATED in self.key(row):
            return None
        return next((old for old in self.rows if self.key(old) == self.key(row)), None)

    def put(self, given: list[Row], partial: bool = True) -> None:
        """Omitted columns take their defaults or, in a Primary Key table, keep their values."""
        before = dataclasses.replace(self, rows=list(self.rows))
        for values in given:
            row = {c.name: values.get(c.name, c.fallback()) for c in self.stored()}
            if partial and self.kind == "PRIMARY" and (old := before.find(row)):
                row = old | values
            if self.kind == "AGGREGATE" and (old := self.find(row)):
                row = {c.name: c.combined(old[c.name], row[c.name]) for c in self.stored()}
            self.rows = [other for other in self.rows if other is not self.find(row)] + [row]

    def shown(self) -> list[tuple]:
        return [tuple(str(int(row["n"]) + 1) if c.generated else row[c.name] for c in self.columns) for row in self.rows]


def random_column(chance: random.Random, name: str, type_: str = "") -> Column:
    type_ = type_ or chance.choice(list(VALUES))
    default = chance.choice(defaults(type_)) if defaults(type_) and chance.random() < 0.5 else NULL
    return Column(name, type_, default == NULL or chance.random() < 0.6, default)


def random_table(chance: random.Random, name: str) -> Table:
    kind = chance.choice(("PRIMARY", "PRIMARY", "DUPLICATE", "DUPLICATE", "UNIQUE", "AGGREGATE"))
    partitioning = chance.choice(("none", "automatic", "range"))
    counted = chance.choice(("", "", "k", "id")) if kind != "AGGREGATE" else ""
    columns = [Column("k", "BIGINT", False, key=True, counted=counted == "k"),
               Column("p", "INT", kind != "PRIMARY" and partitioning != "range", key=True), Column("n", "BIGINT")]
    columns += [Column("id", "BIGINT", False, counted=True)] * (counted == "id")
    columns += [random_column(chance, f"c{i}", chance.choice(("", "", "STRING", "VARCHAR(60)"))) for i in range(chance.choice((1, 2, 3)))]
    if chance.random() < 0.3:
        type_, default = chance.choice(COMPUTED_DEFAULTS)
        columns.append(Column("d", type_, default=default))
    if kind == "AGGREGATE":
        type_ = chance.choice(("INT", "INT", "INT", *UNIONS))
        columns.append(Column("a", type_, function=UNIONS.get(type_) or chance.choice((*FUNCTIONS, "REPLACE_IF_NOT_NULL"))))
    elif chance.random() < 0.15:
        columns.append(Column("a", chance.choice(list(SKETCHES))))
    columns += [Column("g", "BIGINT", generated=True)] * (kind != "AGGREGATE" and chance.random() < 0.3)
    return Table(name, kind, columns, partitioning, chance.random() < 0.3)
