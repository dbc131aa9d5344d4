"""Seeded tables and queries for the scan, in SQL that Roost and plain DuckDB read alike."""
import dataclasses
import random


@dataclasses.dataclass(frozen=True)
class Column:
    name: str
    type: str
    duck: str
    usual: str  # a DuckDB expression over the key k and a hash h
    extremes: tuple[str, ...] = ()

    def value(self, salt: int) -> str:
        """Runs of keys take turns, so that row groups differ in encoding, width and NULLs."""
        h = f"(hash(k, '{self.name}', {salt}) >> 1)::BIGINT"
        extreme = f"{list(self.extremes)}[1 + {h} % {len(self.extremes)}]" if self.extremes else "NULL"
        run = f"hash(k // 17000, '{self.name}', {salt}) % 8"
        return (f"CASE WHEN {run} = 0 OR ({run} < 4 AND {h} // 64 % 9 = 0) THEN NULL WHEN {run} IN (3, 4) AND {h} // 64 % 50 = 1 "
                f"THEN CAST({extreme} AS {self.duck}) ELSE CAST({self.usual.format(h=h)} AS {self.duck}) END")


def limits(bits: int) -> tuple[str, ...]:
    return str(1 - 2 ** (bits - 1)), str(2 ** (bits - 1) - 1), str(-(2 ** (min(bits, 64) - 1))), "0", "-1"


SCALARS = (
    Column("b", "BOOLEAN", "BOOLEAN", "{h} % 2"),
    Column("i1", "TINYINT", "TINYINT", "{h} % 20 - 5", limits(8)),
    Column("i2", "SMALLINT", "SMALLINT", "{h} % 700 - 100", limits(16)),
    Column("i4", "INT", "INT", "k + {h} % 100", limits(32)),
    Column("i8", "BIGINT", "BIGINT", "{h} % 5000 * 1000003000", limits(64)),
    Column("i16", "LARGEINT", "HUGEINT", "{h} % 3000 - 1000", limits(128)),
    Column("n4", "DECIMAL(9,2)", "DECIMAL(9,2)", "({h} % 9000 - 2000) * 0.01", ("9999999.99", "-9999999.99")),
    Column("n16", "DECIMAL(38,4)", "DECIMAL(38,4)", "{h} % 9000 * 0.01", ("9" * 34 + ".9999", "-" + "9" * 34 + ".9999")),
    Column("f4", "FLOAT", "FLOAT", "({h} % 900 - 300) / 4"),
    Column("f8", "DOUBLE", "DOUBLE", "({h} % 9000 - 3000) / 7", ("1.7e308", "-1.7e308", "-0.0", "1e-300")),
    Column("d", "DATE", "DATE", "DATE '2024-01-01' + (k // 500)::INT", ("0001-01-01", "9999-12-31", "1969-12-31")),
    Column("ts", "DATETIME", "TIMESTAMP", "TIMESTAMP '2024-01-01' + to_hours({h} % 3000)", ("0001-01-01", "9999-12-31 23:59:59.999999")),
    Column("few", "VARCHAR(40)", "VARCHAR", "['a', 'ab', 'B', 'a long enough string', 'é'][1 + {h} % 5]", ("", " ", "a%", "a_")),
    Column("many", "STRING", "VARCHAR", "'same-prefix-' || {h} % 2000", ("", "same-pre", "\U0001f600", "z" * 300)),
    Column("uniq", "STRING", "VARCHAR", "left(md5({h}::VARCHAR), 4 + {h} % 25)", ("", "ÿÿÿÿÿÿÿÿÿ")),
)
NESTED = (
    Column("arr", "ARRAY<INT>", "INT[]", "[{h} % 9, NULL, k][1:{h} % 4]"),
    Column("mp", "MAP<STRING,INT>", "MAP(VARCHAR, INT)", "map(['x', 'y'], [nullif({h} % 3, 0), k])"),
    Column("st", "STRUCT<a INT, z ARRAY<STRING>>", "STRUCT(a INT, z VARCHAR[])", "struct_pack(a := nullif({h} % 3, 0), z := ['v' || {h}])"),
)
COMPARABLE = (("k", "i1", "i2", "i4", "i8", "i16"), ("n4", "n16", "i2"), ("d", "ts"), ("few", "many", "uniq"), ("f4", "f8"))
OPERATORS = ("=", "<>", "<", "<=", ">", ">=")


class Queries:
    def __init__(self, chance: random.Random, values: dict[str, list[str]]) -> None:
        """values: by column, some that occur in it."""
        self.chance, self.values = chance, values

    def literal(self, c: Column) -> str:
        text = self.chance.choice(c.extremes if c.extremes and self.chance.random() < 0.15 else self.values[c.name])
        if c.duck in ("VARCHAR", "DATE", "TIMESTAMP"):
            return f"'{text}'"
        if c.duck in ("FLOAT", "DOUBLE"):
            return f"CAST('{text}' AS DOUBLE)"
        if c.name in ("i1", "i2", "i4", "n4") and self.chance.random() < 0.2:  # between two values, or beyond the type
            return text + ("5" if "." in text else self.chance.choice((".5", "00")))
        return text

    def leaf(self, t: str) -> str:
        pick = self.chance.choice
        c, negation, group = pick(SCALARS), pick(("", "", "NOT ")), pick(COMPARABLE)
        string = pick(("few", "many", "uniq"))
        word = pick(self.values[string])
        pattern = pick((word[:2] + "%", "%" + word[-2:], f"%{word[-3:-1]}%", f"{word[:1]}%{word[2:3]}%{word[-1:]}", "_" + word[1:], "%"))
        return pick((
            *[f"{t}.{c.name} {pick(OPERATORS)} {self.literal(c)}"] * 3,
            f"{self.literal(c)} {pick(OPERATORS)} {t}.{c.name}",
            f"{t}.{c.name} {negation}BETWEEN {self.literal(c)} AND {self.literal(c)}",
            f"{t}.{c.name} {negation}IN ({', '.join(self.literal(c) for _ in range(pick((1, 3, 12))))}{pick(('', '', ', NULL'))})",
            f"{t}.{pick(SCALARS + NESTED).name} IS {negation}NULL",
            f"{t}.{pick(group)} {pick(OPERATORS)} {t}.{pick(group)}",
            f"{t}.{string} {negation}LIKE '{pattern}'",
            f"{t}.k {pick(OPERATORS)} {self.chance.randrange(70000)}",
            f"{t}.k % 7 = 3",
        ))

    def predicate(self, t: str, depth: int = 2) -> str:
        if not depth or self.chance.random() < 0.45:
            return self.leaf(t)
        form = self.chance.choice(("({} AND {})", "({} AND {})", "({} OR {})", "(NOT ({} OR {}))", "(NOT ({} AND {}))"))
        return form.format(self.predicate(t, depth - 1), self.predicate(t, depth - 1))

    def join(self, table: str) -> str:
        pick = self.chance.choice
        key = pick(("k", "i2", "i4", "i8", "i16", "n4", "n16", "f8", "ts", "many", "uniq"))
        other = pick((key, pick(COMPARABLE[0]))) if key in COMPARABLE[0] else key
        on, left, right = f"x.{key} = y.{other}", self.predicate("x", 1), self.predicate("y", 1)
        kind, negation = pick(("", "", "LEFT", "RIGHT", "FULL")), pick(("", "NOT"))
        pairs, rows = f"SELECT count(*), sum(x.k), sum(y.k) FROM {table} x", f"SELECT count(*), sum(x.k) FROM {table} x WHERE {left}"
        return pick((
            f"{pairs} {kind} JOIN dim y ON {on} WHERE {left} AND {right}",
            f"{pairs} {kind} JOIN dim y ON {on} AND {right} WHERE {left}",
            f"{pairs} {kind} JOIN (SELECT * FROM dim y WHERE {right} ORDER BY k LIMIT 50) y ON {on} WHERE {left}",
            f"{rows} AND x.{key} {negation} IN (SELECT y.{other} FROM dim y WHERE {right})",
            f"{rows} AND {negation} EXISTS (SELECT 1 FROM dim y WHERE {on} AND {right})",
        ))

    def query(self, table: str) -> str:
        pick = self.chance.choice
        rest = f"FROM {table} x WHERE {self.predicate('x')}"
        columns = ", ".join(c.name for c in self.chance.sample(SCALARS + NESTED, 4))
        order = f"{pick(SCALARS).name} {pick(('ASC', 'DESC'))} NULLS {pick(('FIRST', 'LAST'))}"
        return pick((
            *[f"SELECT count(*), sum(k), count({pick(SCALARS).name}) {rest}"] * 2,
            f"SELECT k, {columns} {rest} ORDER BY {order}, k LIMIT {pick((1, 7, 100))} OFFSET {pick((0, 0, 30))}",
            f"SELECT few, count(*), max(few), min({pick(SCALARS).name}) {rest} GROUP BY few ORDER BY few NULLS FIRST",
            self.join(table),
        ))
