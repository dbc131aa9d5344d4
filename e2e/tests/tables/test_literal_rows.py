"""INSERT … VALUES sends literals straight to the writer. Its rows, errors and warnings are those of the same list as a query."""
import itertools

import pymysql
import pytest
from faults_fixture import call, rng, rounds
from lake_fixture import Lake

NUMBERS = itertools.count()
WHOLE = ["0", "1", "-1", "007", "127", "-128", "3.0", "3.0e0", "1e2", "'12'", "'-7'", "TRUE", "false", "-0.0e0"]
REAL = [*WHOLE, "1.5", "-0.25", "0.1", "12.34e0", "1.0000000000000001e-01", "1e-02", "'99.99'", "1.50000"]
DAYS = ["'2026-01-31'", "'1969-12-31'", "'0000-01-01'", "'9999-12-31'", "'2024-02-29 00:00:00'", "DATE '2026-03-01'"]
TEXTS = ["''", "'a'", '"b"', "'it''s'", r"'\\\n\%'", "'Köln'", "' x '", "12", "-5", "TRUE", "'NULL'"]
# The values that each type stores exactly.
EXACT = {
    "BOOLEAN": ["0", "1", "TRUE", "FALSE", "'1'", "'False'"],
    "TINYINT": WHOLE,
    "INT": [*WHOLE, "2147483647", "-2147483648"],
    "BIGINT": [*WHOLE, "9223372036854775807", "-9223372036854775808", "123456789012345e0"],
    "LARGEINT": [*WHOLE, "9" * 38, "'-" + "9" * 37 + "'"],
    "DECIMAL(5, 2)": [*REAL, "999.99"],
    "DECIMAL(28, 4)": [*REAL, "123456789012345678901234.5678", "12345678901.2345e0"],
    "FLOAT": ["0", "-1", "0.1", "1234.56", "'0.3'", "2.5e0", "-0.0e0"],
    "DOUBLE": [*REAL, "123456789.012345", "0.30000000000000004e0", "1.7e308", "1.23456789012345e18", "-1.23456789012345e18", "7e-18"],
    "DATE": DAYS,
    "DATETIME": [*DAYS, "'2026-01-31 23:59:59'", "'1960-05-01 01:02:03.5'", "TIMESTAMP '2026-01-31 01:02:03.000456'"],
    "VARCHAR(6)": TEXTS,
    "CHAR(6)": TEXTS,
    "STRING": [*TEXTS, f"'{'long ' * 40}'"],
    "JSON": ["NULL"],
    "ARRAY<INT>": ["NULL"],
    "VARBINARY": ["NULL"],
    "DECIMAL(50, 2)": ["NULL"],
}
ODD = ["NULL", "DEFAULT", "128", "-0", "-0.0", "-0e0", "-1e-400", "1e-400", "5e-324", "1e400", "1e39", "2.5", "1.005", "1.005e0", "1000",
       ".5", "5.", "- 5", "+5", "0x41", "x'ff'", "'1.0'", "'1e2'", "' 1'", "'1_0'", "'+1'", "'yes'", "'abc'", "'seven..'", "'a' 'b'",
       r"'a\0b'", "9007199254740993", "9007199254740993e0", "0.12345678901234567", "16777217", "1234567.89", "9" * 39, "20260131",
       "'20260131'", "'2026-02-30'", "'2026-1-5'", "'15/03/24'", "'2026-01-31 24:00:00'", "'2026-01-31T10:00:00Z'", "'2026-01-31 10:00'",
       "'2026-01-31 10:00:00.1234567'", "DATE '2026-01-31 10:00:00'", "DATE '2026-02-30'", "'{\"a\": 1}'", "'[1]'"]
SHARED = "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
COLUMNS = "k INT NOT NULL, day DATE NOT NULL, s VARCHAR(6) DEFAULT 'it''s', m DECIMAL(5, 2) DEFAULT '1.5'"
TYPES = {"k": "TINYINT", "day": "DATE", "s": "VARCHAR(6)", "m": "DECIMAL(5, 2)"}
TABLES = {
    "duplicate": f"({COLUMNS}) DUPLICATE KEY (k) DISTRIBUTED BY HASH(k, day) BUCKETS 3 PROPERTIES ('replication_num' = '2')",
    "primary": f"({COLUMNS}) PRIMARY KEY (k, day) DISTRIBUTED BY HASH(k) BUCKETS 3 PROPERTIES ('replication_num' = '2')",
    "unique": f"({COLUMNS}) UNIQUE KEY (k, day)",
    "aggregate": "(k INT NOT NULL, day DATE NOT NULL, s VARCHAR(6) REPLACE_IF_NOT_NULL, m DECIMAL(9, 2) SUM) AGGREGATE KEY (k, day)",
    "shared": f"({COLUMNS}) {SHARED}",
    "shared_primary": f"({COLUMNS}) PRIMARY KEY (k, day) {SHARED}",
    "automatic": f"({COLUMNS}) PRIMARY KEY (k, day) PARTITION BY date_trunc('year', day)",
    "ranges": f"({COLUMNS}) PARTITION BY RANGE (k) (PARTITION low VALUES LESS THAN ('1'), PARTITION high VALUES LESS THAN ('101'))",
    "generated": f"({COLUMNS}, g DECIMAL(5, 2) AS m * 2)",
    "iceberg": "(k INT NOT NULL, day DATE, s STRING, m DECIMAL(5, 2)) PARTITION BY (k)",
}


@pytest.fixture(scope="module")
def engine():
    with Lake(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE USER mia DEFAULT ROLE db_admin")
        yield e


class Twins:
    """Two equal tables. The second gets each list in parentheses, which make it a query."""

    def __init__(self, engine, definition, db="d", **options):
        self.engine, self.names = engine, [f"{db}.t{next(NUMBERS)}" for _ in range(2)]
        self.cursors = [engine.connect(database="d", **options).cursor() for _ in self.names]
        for name in self.names:
            engine.sql(f"CREATE TABLE {name} {definition}")

    def both(self, statement, lists=("", "")):
        outcomes = []
        for name, cursor, rows in zip(self.names, self.cursors, lists, strict=True):
            try:
                count = cursor.execute(statement.format(t=name) + rows)
                outcome = count, cursor.lastrowid, sorted(map(repr, cursor.fetchall())), sorted(cursor.connection.show_warnings())
            except pymysql.MySQLError as error:
                outcome = error.args[0], error.args[1].replace(name.rpartition(".")[2], "t")
            outcomes.append(outcome)
        assert outcomes[0] == outcomes[1], (statement, lists[0][:2000])
        return outcomes[0]

    def insert(self, rows, columns=(), verb="INTO"):
        listed = "VALUES " + ", ".join(f"({', '.join(row)})" for row in rows)
        return self.both(f"INSERT {verb} {{t}} {f'({chr(44).join(columns)})' if columns else ''}", (f" {listed}", f"({listed})"))

    def input_bytes(self):
        """A task that writes converted rows has them as its input. One that evaluates a list has none."""
        pages = (call(int(self.engine.conf(name)["be_http_port"]), "GET", "/metrics")[2] for name in ("be0", "be1", "cn0"))
        return sum(float(page.partition("\nstarrocks_be_query_scan_bytes ")[2].split()[0]) for page in pages)

    def insert_converted(self, rows, columns=()):
        before = self.input_bytes()
        outcome = self.insert(rows, columns)
        assert outcome[0] > 0 and self.input_bytes() > before, (outcome, rows[:3])
        return outcome


@pytest.mark.parametrize("column", EXACT)
def test_each_value_is_stored_or_rejected_as_by_a_query(engine, column):
    twins, chance = Twins(engine, f"(n INT, v {column}) DISTRIBUTED BY HASH(n) BUCKETS 1"), rng(column)
    twins.insert_converted([(str(n), value) for n, value in enumerate([*EXACT[column], "NULL"])])
    for n, value in enumerate(chance.sample(ODD, rounds(12, len(ODD))), 100):
        twins.insert([(str(n), value), *([(str(-n), chance.choice(EXACT[column]))] if n % 2 else [])])
    twins.both("SELECT * FROM {t}")


def test_random_numbers_are_stored_as_by_a_query(engine):
    twins, chance = Twins(engine, "(n INT, f FLOAT, d DOUBLE, e DOUBLE, m DECIMAL(18, 4))"), rng("numbers")

    def number(digits, places):
        return f"{chance.choice(('', '-'))}{chance.randrange(1, 10 ** digits) / 10 ** places:.{places}f}"
    twins.insert_converted([(str(n), number(6, chance.randrange(6)), number(15, chance.randrange(15)),
                             f"{chance.uniform(-9, 9):.{chance.randrange(17)}f}e{chance.randrange(-25, 25)}".replace("-0e", "1e")
                             .replace("-0.0e", "1e").replace("-0.00e", "1e"), number(14, 4) + "e0") for n in range(2500)])
    assert twins.both("SELECT * FROM {t}")[0] == 2500


@pytest.mark.parametrize("db", ["d", "glue.d"])
def test_numbers_are_rounded_and_counted_as_by_a_query(engine, db):
    twins, chance = Twins(engine, "(n INT, i BIGINT, m DECIMAL(18, 2), wide DECIMAL(38, 4))", db), rng("rounding")

    def number(places, forms):
        """A third of the numbers are halfway between two values of the column."""
        whole = chance.choice(("", "-")) + str(chance.randrange(1, 10 ** chance.randrange(1, 9)))
        digits = "".join(chance.choices("0123456789", k=places)) + chance.choice(("5", "0", str(chance.randrange(10 ** 12))))
        return chance.choice(forms).format(f"{whole}.{digits}")
    forms = "{}", "{}e0", "'{}'"
    outcome = twins.insert_converted([(str(n), number(0, forms[:2]), number(2, forms), number(4, forms)) for n in range(2000)])
    assert len(outcome[3]) == 3
    assert twins.both("SELECT * FROM {t}")[0] == 2000


@pytest.mark.long("variants", cases="(?!duplicate|primary|aggregate)")
@pytest.mark.parametrize("kind", TABLES)
def test_each_kind_of_table_ends_with_the_same_rows(engine, kind):
    twins, chance = Twins(engine, TABLES[kind], "glue.d" if kind == "iceberg" else "d"), rng(kind)
    for k in range(3):  # The later ones reuse the writer's plan.
        twins.insert_converted([(str(k), "'2026-01-31'", f"'{k}'", "1.25"), ("9", f"'202{k}-01-31'", "NULL", str(k))])
    twins.insert_converted([(str(n % 7), "'2026-01-31'", f"'{n}'", "0.01") for n in range(5000)])
    for _ in range(rounds(10, 200)):
        named = chance.sample(list(TYPES), chance.choice((0, 0, 3, 4)))
        rows = [[chance.choice(ODD if chance.random() < 0.02 else EXACT[TYPES[c]][:6] if c == "day" else EXACT[TYPES[c]])
                 for c in named or TYPES] for _ in range(chance.choice((1, 4, 4, 20)))]
        in_transaction = kind != "iceberg" and chance.random() < 0.3
        twins.both("BEGIN" if in_transaction else "SELECT 1")
        twins.insert(rows, named, "OVERWRITE" if not in_transaction and chance.random() < 0.1 else "INTO")
        twins.both("SELECT * FROM {t}")
        twins.both(chance.choice(("COMMIT", "ROLLBACK")))
    for k in range(3):  # A lookup reads only the tablet that the key belongs in.
        twins.both(f"SELECT * FROM {{t}} WHERE k = {k} AND day = '2026-01-31'")
    twins.both("SELECT * FROM {t}")


def test_wrong_column_lists_fail_as_for_a_query(engine):
    twins = Twins(engine, "(k INT NOT NULL, v INT, g INT AS k + 1)")
    for columns, width in [((), 1), ((), 3), ((), 4), (("k",), 2), (("k", "v"), 1), (("k", "K"), 2), (("k", "g"), 2), (("k", "x"), 2),
                           (("v",), 1)]:
        assert twins.insert([["1"] * width], columns)[0] > 1000
    assert twins.insert([["1", "2"], ["3"]])[0] > 1000


def test_omitted_columns_get_the_same_numbers_and_the_sessions_time(engine):
    twins = Twins(engine, "(id BIGINT AUTO_INCREMENT, v INT, at DATETIME DEFAULT CURRENT_TIMESTAMP) PRIMARY KEY (id)",
                  init_command="SET time_zone = 'Asia/Tokyo'")
    assert twins.insert_converted([("1",), ("2",)], ("v",))[:2] == (2, 1)
    twins.insert([("2.5",)], ("v",))
    twins.insert_converted([("NULL", "4", "DEFAULT"), ("DEFAULT", "5", "DEFAULT")])
    twins.insert_converted([("50", "6", "DEFAULT")])
    twins.insert([("NULL", "7", "DEFAULT"), ("70", "8", "DEFAULT")])
    twins.insert_converted([("9",)], ("v",))
    assert twins.both("SELECT id, v FROM {t} WHERE abs(timestampdiff(MINUTE, at, now())) < 60")[0] == 9


def test_a_policy_checks_converted_rows(engine):
    twins = Twins(engine, "(id INT, entity STRING)", user="mia")
    engine.sql("CREATE ROW ACCESS POLICY german AS (e STRING) RETURNS BOOLEAN -> e = 'DE'", database="d")
    for name in twins.names:
        engine.sql(f"ALTER TABLE {name} ADD ROW ACCESS POLICY german ON (entity)", database="d")
    for _ in range(2):
        twins.insert_converted([("1", "'DE'")])
        assert twins.insert([("2", "'DE'"), ("3", "'FR'")])[0] == 1142
    assert twins.both("SELECT * FROM {t}")[0] == 2


def test_each_replica_has_the_rows(engine):
    twins = Twins(engine, TABLES["primary"])
    twins.insert_converted([(str(k), "'2026-01-31'", "'a'", "1") for k in range(20)])
    for name in ("be0", "be1"):
        engine.kill(name)
        assert twins.both("SELECT * FROM {t}")[0] == 20
        engine.back(name)
        engine.wait_alive()
