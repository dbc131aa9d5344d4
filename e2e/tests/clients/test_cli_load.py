"""`roost load`: files as people save them load like clean ones, or are rejected with the cause."""
import bz2
import csv
import gzip
import io
import itertools
import json
import random
import signal
import subprocess
from datetime import date, datetime
from decimal import Decimal

import duckdb
import pytest

from cli_fixture import command, roost
from engine_fixture import PATIENCE, Engine

CLEAN = "day,city,zip,amount\n2025-04-03,Köln,50667,1204.50\n2025-12-24,Dresden,01067,-3.00\n"
ROWS = [(date(2025, 4, 3), "Köln", "50667", Decimal("1204.50")), (date(2025, 12, 24), "Dresden", "01067", Decimal("-3.00"))]
OBJECTS = [f'{{"day": "{day}", "city": {json.dumps(city)}, "zip": "{code}", "amount": {amount}}}' for day, city, code, amount in ROWS]
VARIANTS = {
    "clean": CLEAN,
    "bom, crlf, no final newline": "\ufeff" + CLEAN.strip().replace("\n", "\r\n"),
    "cr": CLEAN.replace("\n", "\r"),
    "utf-16 tsv": CLEAN.replace(",", "\t").encode("utf-16"),
    "utf-16 without bom": CLEAN.encode("utf-16-be"),
    "german excel": "Umsatz, netto;;;\n;;;\nday;city;zip;amount\n03.04.2025;Köln;50667;1.204,50 €\n24.12.2025;Dresden;01067;-3,00 €\n;;;\n"
    .encode("cp1252"),
    "us excel": 'Sales\nCreated,1/5/2026\n\nday,city,zip,amount\n4/3/2025,Köln,50667,"$1,204.50"\n12/24/2025,Dresden,01067,($3.00)\n',
    "month names": CLEAN.replace("2025-04-03", '"April 3, 2025"').replace("2025-12-24", "24-Dec-25"),
    "sep line": "sep=|\n" + CLEAN.replace(",", "|"),
    "padded, trailing separator": CLEAN.replace(",", ", ").replace("\n", ",\n"),
    "gzip": gzip.compress(CLEAN.encode()),
    "bzip2": bz2.compress(CLEAN.encode()),
    "json lines": "\n".join(OBJECTS),
    "json strings": json.dumps(list(csv.DictReader(io.StringIO(CLEAN)))),
    "json array": "[\n" + ",\n".join(OBJECTS) + "\n]",
    "wrapped json": '{"count": 2, "items": [' + ",".join(OBJECTS) + "]}",
}
NAMES = (f"shop.t{n}" for n in itertools.count())
PAST_SAMPLE = 3000  # rows of 1 KB


@pytest.fixture(scope="module")
def engine():
    with Engine() as e:
        yield e


def load(engine, content, *options, table=None, status=0):
    table = table or next(NAMES)
    data = content.encode() if isinstance(content, str) else content
    return table, roost(engine, "load", *options, "-", table, stdin=data, status=status)


def rows(engine, table):
    return list(engine.sql(f"SELECT * FROM {table} ORDER BY 1"))


@pytest.mark.parametrize("variant", VARIANTS)
def test_variants_load_like_the_clean_file(engine, variant):
    table, output = load(engine, VARIANTS[variant])
    assert "(\n  `day` DATE,\n  `city` STRING,\n  `zip` STRING,\n  `amount` DECIMAL(18, 2)\n)" in output
    assert rows(engine, table) == ROWS


def test_types(engine):
    columns = [
        (("1", "N/A"), (1, None)),
        (("NA", "DE"), ("NA", "DE")),
        (("TRUE", "false"), (1, 0)),
        (("1.5e-3", "2"), (0.0015, 2.0)),
        (("12345678901234567890123", "1"), (Decimal("12345678901234567890123"), Decimal(1))),
        (("+4930123456", "+4940123456"),) * 2,
        (("1.2.10", "1.3.11"),) * 2,
        (("$5", "€5"),) * 2,
        (("2025-02-28", "2025-02-30"),) * 2,
        (("1/13/2025 9:05 PM", "2025-01-02T03:04:05.25+01:00"), (datetime(2025, 1, 13, 21, 5), datetime(2025, 1, 2, 2, 4, 5, 250000))),
    ]
    lines = [",".join([str(n), *(texts[n] for texts, _ in columns)]) for n in (0, 1)]
    table, _ = load(engine, "\n".join(lines))
    assert repr(list(zip(*rows(engine, table), strict=True))[1:]) == repr([values for _, values in columns])


@pytest.mark.parametrize(("content", "option", "expected"), [
    ("a\n03/04/2025\n", "--date-order dmy", [(date(2025, 4, 3),)]),
    ("a;b\n1.234;x\n", "--decimal comma", [(1234, "x")]),
    ("a\n1,5\n2,5\n", "--separator ;", [(Decimal("1.5"),), (Decimal("2.5"),)]),
    ("a,b\nx,1\nTotal,1\n", "--totals skip", [("x", 1)]),
    ("Report,Sales\nAuthor,Ann\n\ncity,n\nx,1\n", "--skip 3", [("x", 1)]),
    ("name\nDoe; K\nRoe; J\n", "--separator ,", [("Doe; K",), ("Roe; J",)]),
    ("a,b,\nx,y,z\n", "--skip 0", [("x", "y", "z")]),
    ("city,2024,2025\nx,1,2\n", "--header 1", [("x", 1, 2)]),
    ("id,weight\n,kg\n1,2\n3,4\n", "--header 2", [(1, 2), (3, 4)]),
    ('a\tb\n"Big" Al\t1\n', "--quote none", [('"Big" Al', 1)]),
    ("a\nМосква\n".encode("cp1251"), "--encoding windows-1251", [("Москва",)]),
])
def test_an_ambiguity_names_the_option_that_resolves_it(engine, content, option, expected):
    table, output = load(engine, content, status=1)
    assert option.split()[0] in output
    load(engine, content, *option.split(), table=table)
    assert rows(engine, table) == expected


@pytest.mark.parametrize(("cause", "content"), {
    "is empty": "",
    "no data rows": "a,b\n",
    "save the sheet as CSV": b"PK\x03\x04...",
    "could not decompress": gzip.compress(CLEAN.encode(), mtime=0)[:-12],
    "line 4: a quote": 'a,b\n"x\ny",1\n"open,2\n',
    "object 2: invalid": '{"a": 1}\n{"a": }\n',
    "may be truncated": '[{"a": 1},',
    "duplicate key 'A'": '{"a": 1, "A": 2}',
    f"line {PAST_SAMPLE + 2}: expected 2 fields": "a,b\n" + f"1,{'x' * 1000}\n" * PAST_SAMPLE + "1,2,3\n",
    "could not load into fresh.t": "a,b\n1," + "x" * 1100000,
}.items(), ids=lambda value: str(value[:20]))
def test_a_failure_names_its_cause_and_leaves_nothing(engine, cause, content):
    assert cause in load(engine, content, table="fresh.t", status=1)[1]
    assert ("fresh",) not in engine.sql("SHOW DATABASES")


@pytest.mark.parametrize(("early", "late", "expected"), [
    ("1", "1.25", Decimal("1.25")), ("1", "007", "007"), ("", "5", 5), ("x", "é", "é"),
    ("03/04/2025", "03/14/2025", date(2025, 3, 14)), ("01/01/2025", "01/02/2025\n2,,01/13/2025", date(2025, 1, 2)),
])
def test_values_beyond_the_sample_decide_the_type(engine, early, late, expected):
    row = f"0,{'x' * 1000},{early}\n"
    table, _ = load(engine, f"k,pad,v\n{row * PAST_SAMPLE}1,x,{late}\n{row * 300}".encode("cp1252"))
    assert engine.sql(f"SELECT count(*), max(if(k = 1, v, NULL)) FROM {table} WHERE k < 2") == ((PAST_SAMPLE + 301, expected),)


def test_canonical_and_converted_rows_mix(engine):
    rng = random.Random(48)
    amounts = {"-12,5": Decimal("-12.5"), "7": 7, "1.000": 1000, "": None}
    days = {"2024-01-31": date(2024, 1, 31), "2024-02-29": date(2024, 2, 29), "13.1.2024": date(2024, 1, 13), "": None}
    notes = {"a, b ": "a, b ", "^": "^", '"x;y"': "x;y", "": None}
    picked = [(n, *(rng.choices(list(texts), [20, 1, 1, 1])[0] for texts in (amounts, days, notes))) for n in range(15000)]
    table, _ = load(engine, "k;amount;day;note\r\n" + "".join(";".join(map(str, row)) + "\r\n" for row in picked))
    assert rows(engine, table) == [(n, amounts[amount], days[day], notes[note]) for n, amount, day, note in picked]


def test_random_strings_arrive_unchanged(engine):
    """The files span several read windows, so rows and characters are cut at their borders."""
    rng = random.Random(48)
    expected = [(n, "a" + "".join(rng.choices('x ,;"\\^N\n\r\t\x01é😀', k=rng.randrange(300)))) for n in range(3000)]
    text = io.StringIO()
    csv.writer(text).writerows([("k", "a`b"), *expected])
    for encoding in ("utf-8", "utf-16"):
        assert rows(engine, load(engine, text.getvalue().encode(encoding))[0]) == expected
    expected += [(3000, ""), (3001, "\\N"), (3002, None)]
    assert rows(engine, load(engine, json.dumps([{"k": k, "v": v} for k, v in expected], indent=1))[0]) == expected


def test_appending_is_by_name_and_atomic(engine, tmp_path):
    engine.sql("CREATE DATABASE own")
    engine.sql("CREATE TABLE own.t (k INT, `a, b` STRING, d INT DEFAULT '7')")
    files = {"one": "a, b;K\n1,50;1\n", "two": 'k,"a, b"\n2,x\n', "bad": 'k,"a, b"\nthree,y\n', "other": "k,z\n1,2\n"}
    for name, content in files.items():
        (tmp_path / name).write_text(content)
    assert "three" in roost(engine, "load", tmp_path / "one", tmp_path / "bad", "own.t", status=1)
    assert "has no column 'z'" in roost(engine, "load", tmp_path / "other", "own.t", status=1)
    assert "not in all files" in roost(engine, "load", tmp_path / "one", tmp_path / "other", "own.t", status=1)
    roost(engine, "load", tmp_path / "one", tmp_path / "two", "own.t")
    assert "rounded or truncated" in load(engine, "3,z,1.5\n", table="own.t")[1]
    assert rows(engine, "own.t") == [(1, "1,50", 7), (2, "x", 7), (3, "z", 1)]


def test_parquet_keeps_its_types(engine, tmp_path):
    path = tmp_path / "a.parquet"
    duckdb.execute(f"COPY (SELECT 1 k, 2.50::DECIMAL(9, 2) d, DATE '2025-01-02' a, [{{'x': 'y'}}] n, MAP {{'k': 3}} m) TO '{path}'")
    roost(engine, "load", path, path, "shop.parquet")
    load(engine, gzip.compress(path.read_bytes()), table="shop.parquet")
    assert engine.sql("SELECT k, d, a, n[1].x, m['k'] FROM shop.parquet") == ((1, Decimal("2.50"), date(2025, 1, 2), "y", 3),) * 3


def test_an_interrupt_drops_the_new_table(engine, tmp_path):
    (tmp_path / "big.csv").write_text("a\n" + "1 Jan 25\n" * 5000000)
    with subprocess.Popen(command(engine, "load", tmp_path / "big.csv", "interrupted.t"), stdout=subprocess.PIPE) as process:
        assert b");\n" in process.stdout
        process.send_signal(signal.SIGINT)
        assert process.wait(PATIENCE) == 130
    assert ("interrupted",) not in engine.sql("SHOW DATABASES")


def test_arguments(engine):
    assert "expected point|comma" in roost(engine, "load", "--decimal", "dot", "-", "a.b", status=2)
    assert "DB.TABLE" in roost(engine, "load", "-", "table", status=2)
    assert "Access denied" in roost(engine, "load", "-", "a.b", status=3, MYSQL_PWD="wrong")
    assert "no column 'town'" in load(engine, CLEAN, "--strings", "town", status=1)[1]
    assert "`amount` STRING" in load(engine, CLEAN, "--dry-run", "--strings", "amount", table="dry.t")[1]
    assert ("dry",) not in engine.sql("SHOW DATABASES")
