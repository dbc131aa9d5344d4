"""Values mean what they mean in StarRocks: casts and comparisons of all types over border values, against a model of its
documented rules that is written here anew, and statements with answers worked out by hand."""
import datetime
import decimal
import json
import itertools
import math
import random
import re

import pymysql
import pytest

from engine_fixture import Engine
from faults_fixture import refused

pytestmark = pytest.mark.quick
D = decimal.Decimal
TYPES = {
    "b": "BOOLEAN", "t": "TINYINT", "s": "SMALLINT", "i": "INT", "l": "BIGINT", "h": "LARGEINT", "r": "DOUBLE", "c": "DECIMAL(12,2)",
    "d": "DATE", "m": "DATETIME", "x": "VARCHAR(40)",
}
BITS = {"t": 8, "s": 16, "i": 32, "l": 64, "h": 128}
TEXTS = ["", " ", "12", " 12 ", "-7", "12.4", "12.5", "abc", "1e3", "0", "true", "2024-01-31", "20240131", "2024-1-31 1:2:3", "2023-02-29",
         "99999999999999999999", "-128", "300", "+5", "0x10", "5.", "-0.5", "2024-01-31 10:11:12"]
SEED = 11


def border(kind):
    if kind in BITS:
        top = 2 ** (BITS[kind] - 1)
        return [0, 1, -1, 12, -7, top - 1, -top if kind != "h" else 1 - top] + ([20240131, 240131] if BITS[kind] > 16 else []) + (
            [20240131101112] if BITS[kind] > 32 else [])
    return {
        "b": [True, False], "r": [0.0, 0.5, -0.5, 12.0, 12.4, 2.5, -2.999, 127.5, 1e300, -1e20, 20240131.0],
        "c": [D("0.00"), D("12.00"), D("12.40"), D("-0.50"), D("2.99"), D("9999999999.99"), D("-7.00"), D("128.00")],
        "d": [datetime.date(2024, 1, 31), datetime.date(2000, 2, 29), datetime.date(1, 1, 1), datetime.date(9999, 12, 31)],
        "m": [datetime.datetime(2024, 1, 31), datetime.datetime(2024, 1, 31, 10, 11, 12), datetime.datetime(1969, 12, 31, 23, 59, 59)],
        "x": TEXTS,
    }[kind]


# == the model: what a value becomes, None when there is none ==================================================================
def moment_of_number(n):
    n = int(n)
    if not 0 < n:
        return None
    for low, high, add, timed in ((101, 691231, 20000000, 0), (700101, 991231, 19000000, 0), (10000101, 99991231, 0, 0),
                                  (101000000, 691231235959, 20000000000000, 1), (700101000000, 991231235959, 19000000000000, 1),
                                  (10000101000000, 99991231235959, 0, 1)):
        if low <= n <= high:
            digits = f"{(n + add) * (1 if timed else 1000000):014d}"
            try:
                return datetime.datetime.strptime(digits, "%Y%m%d%H%M%S")
            except ValueError:
                return None
    return None


def moment_of_text(text):
    text = text.strip()
    if re.fullmatch(r"\d+", text):
        return moment_of_number(text) if len(text) in (6, 8, 12, 14) else None
    m = re.match(r"(\d{1,4})-(\d+)-(\d+)(?: +(\d+):(\d+):(\d+))?", text)
    if not m:
        return None
    parts = [int(p or 0) for p in m.groups()]
    try:
        return datetime.datetime(*parts)
    except ValueError:
        return None


def real_of_text(text):
    return float(text) if re.fullmatch(r"\s*[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?\s*", text) else None


def number_of(v):
    """Dates count as the number of their digits."""
    if isinstance(v, datetime.datetime):
        return int(v.strftime("%Y").zfill(4) + v.strftime("%m%d%H%M%S"))
    if isinstance(v, datetime.date):
        return int(v.strftime("%Y").zfill(4) + v.strftime("%m%d"))
    return int(v) if isinstance(v, bool) else v


def fits(n, kind):
    return n if -2 ** (BITS[kind] - 1) <= n < 2 ** (BITS[kind] - 1) else None


def cast(v, to, precision=12, scale=2):
    if v is None or to == "x":
        return text(v)
    if isinstance(v, str):
        if to in "dm":
            v = moment_of_text(v)
        elif to in BITS:
            return fits(int(v), to) if re.fullmatch(r"\s*[+-]?\d+\s*", v) else None
        elif to == "b":
            if re.fullmatch(r"\s*[+-]?\d+\s*", v):
                return int(v) != 0 if -2 ** 31 <= int(v) < 2 ** 31 else None
            return {"true": True, "false": False}.get(v.strip().lower())
        elif to == "r":
            return real_of_text(v)
        else:
            v = D(v.strip()) if real_of_text(v) is not None else None
        if v is None:
            return None
    if to in "dm":
        if not isinstance(v, datetime.date):
            v = moment_of_number(v) if abs(v) < 1e18 else None
        if v is None:
            return None
        day = datetime.date(v.year, v.month, v.day)
        return day if to == "d" else v if isinstance(v, datetime.datetime) else datetime.datetime(v.year, v.month, v.day)
    v = number_of(v)
    if to == "b":
        return v != 0
    if to == "r":
        return float(v)
    if to in BITS:
        return fits(math.trunc(v), to)
    with decimal.localcontext() as cx:
        cx.prec = 400
        out = D(v).quantize(D(1).scaleb(-scale), rounding=decimal.ROUND_HALF_UP)
        return out if abs(out) < D(10) ** (precision - scale) else None


def text(v):
    if v is None or isinstance(v, str):
        return v
    if isinstance(v, float):
        return next(t for t in (f"{v:.{n}g}" for n in range(15, 18)) if float(t) == v)
    if isinstance(v, datetime.datetime):
        return f"{v.year:04d}-" + v.strftime("%m-%d %H:%M:%S")
    return f"{v.year:04d}-" + v.strftime("%m-%d") if isinstance(v, datetime.date) else str(int(v) if isinstance(v, bool) else v)


def compared(a, x, b, y, order):
    """x = y or x < y of the types a and b, by the type that both become."""
    kinds = {a, b}
    exact = set(BITS) | {"c"}
    if x is None or y is None:
        return None
    if a == b:
        pass
    elif kinds == {"b", "x"}:
        x, y = (cast({"true": True, "false": False}.get(text(v).strip().lower(), v), "r") for v in (x, y))
    elif "x" in kinds and kinds & exact:
        precision, scale = (12, 2) if "c" in kinds else (38, 9)
        x, y = (cast(v, "r") for v in (x, y)) if order else (cast(v, "c", precision, scale) for v in (x, y))
    elif kinds & {"d", "m"}:
        other = next(iter(kinds - {"d", "m"}), None)
        if other in BITS:
            day = "d" if "d" in kinds else "m"
            x, y = cast(x, day), cast(y, day)
        else:
            to = "m" if other in (None, "x") else "r"
            x, y = cast(x, to), cast(y, to)
    elif "r" in kinds or "x" in kinds:
        x, y = cast(x, "r"), cast(y, "r")
    else:
        x, y = number_of(x), number_of(y)
    if x is None or y is None:
        return None
    return int(x < y if order else x == y)


# == against the engine ========================================================================================================
@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE v")
        columns = ", ".join(f"`{k}` {t}" for k, t in TYPES.items())
        e.sql(f"CREATE TABLE border (k INT, {columns}) DISTRIBUTED BY HASH(k) BUCKETS 1", database="v")
        values = {k: border(k) for k in TYPES}
        rows = max(map(len, values.values()))
        literal = {k: [repr(text(v)) for v in vs] + ["NULL"] * (rows - len(vs)) for k, vs in values.items()}
        lines = ", ".join(f"({i}, {', '.join(literal[k][i] for k in TYPES)})" for i in range(rows))
        e.sql(f"INSERT INTO border VALUES {lines}", database="v")
        e.border = {k: vs + [None] * (rows - len(vs)) for k, vs in values.items()}
        yield e


def same(got, want):
    if isinstance(want, float) or isinstance(got, float):
        return got is not None and want is not None and math.isclose(float(got), float(want), rel_tol=1e-12)
    return got == want and (got is None) == (want is None)


@pytest.mark.parametrize("kind", TYPES)
def test_casts_of_border_values(engine, kind):
    to = [k for k in TYPES if k != kind]
    rows = engine.sql("SELECT " + ", ".join(f"CAST(`{kind}` AS {TYPES[k]})" for k in to) + " FROM border ORDER BY k", database="v")
    wrong = []
    for value, row in zip(engine.border[kind], rows, strict=True):
        for k, got in zip(to, row, strict=True):
            want = cast(value, k)
            if isinstance(got, str) and not isinstance(want, str | None):
                got = D(got) if k in "hc" else got
            if isinstance(want, datetime.date) and want.year < 1:
                continue
            if not same(got, want):
                wrong.append((value, TYPES[k], got, want))
    assert not wrong, wrong


@pytest.mark.parametrize("kind", TYPES)
def test_comparisons_of_border_values(engine, kind):
    items = ", ".join(f"a.`{kind}` = b.`{k}`, a.`{kind}` < b.`{k}`" for k in TYPES)
    rows = engine.sql(f"SELECT a.k, b.k, {items} FROM border a CROSS JOIN border b", database="v")
    wrong = []
    for a, b, *row in rows:
        for i, k in enumerate(TYPES):
            x, y = engine.border[kind][a], engine.border[k][b]
            want = tuple(compared(kind, x, k, y, order) for order in (False, True))
            if tuple(row[2 * i:2 * i + 2]) != want:
                wrong.append((x, TYPES[k], y, row[2 * i:2 * i + 2], want))
    assert not wrong, (len(wrong), wrong[:20])


# == arithmetic ================================================================================================================
WHOLE = {"b": 8} | BITS
WIDER = {8: 16, 16: 32, 32: 64, 64: 64, 128: 128}  # what + - * of two whole numbers gives: BIGINT and LARGEINT begin again from below


OVERFLOWS = object()


def reckoned(x, op, y, bits):
    """x op y; bits: of the larger type when both are whole, else 0. ANY: nobody promises a value."""
    if x is None or y is None or (op in "/%" and not y):
        return None
    if bits and op != "/":
        n = {"+": int(x) + int(y), "-": int(x) - int(y), "*": int(x) * int(y)}.get(op)
        if n is not None:
            return n if -2 ** (WIDER[bits] - 1) <= n < 2 ** (WIDER[bits] - 1) else OVERFLOWS
        return int(math.copysign(1, x)) * (abs(int(x)) % abs(int(y)))
    if isinstance(x, float) or isinstance(y, float) or bits:
        x, y = float(x), float(y)
        try:
            n = {"+": x + y, "-": x - y, "*": x * y}.get(op)
            n = n if n is not None else x / y if op == "/" else math.fmod(x, y)
        except OverflowError:
            return ANY
        return n if math.isfinite(n) else ANY
    x, y = D(x), D(y)
    with decimal.localcontext(prec=60):
        n = {"+": x + y, "-": x - y, "*": x * y}.get(op)
        return n if n is not None else x / y if op == "/" else x - y * (x / y).to_integral_value(decimal.ROUND_DOWN)


ANY = object()


def alike(got, want, op):
    if want is ANY or got is None or want is None:
        return want is ANY or got is want
    if op == "/" and isinstance(want, D):
        return abs(D(got) - want) <= D("0.000001") + abs(want) * D("1e-15")
    return same(float(got) if isinstance(want, float) else D(got) if isinstance(want, D) else got, want)


@pytest.mark.long("variants", cases=r"[tsh]\]")
@pytest.mark.parametrize("kind", [*WHOLE, "r", "c"])
def test_arithmetic_of_border_values(engine, kind):
    others = [k for k in (*WHOLE, "r", "c") if {kind, k} != {"h", "c"}]  # of a LARGEINT no decimal holds every value
    pairs = [(a, b) for a in range(len(engine.border[kind])) for b in range(len(engine.border[kind]))]
    wrong = []
    for k, op in itertools.product(others, "+-*/%"):
        bits = max(WHOLE[kind], WHOLE[k]) if kind in WHOLE and k in WHOLE else 0
        want = {(a, b): reckoned(engine.border[kind][a], op, engine.border[k][b], bits) for a, b in pairs}
        overflows = [f"a.k = {a} AND b.k = {b}" for (a, b), value in want.items() if value is OVERFLOWS]
        value, rows = f"a.`{kind}` {op} b.`{k}`", "FROM border a CROSS JOIN border b"
        for condition in overflows[:1] + overflows[-1:]:
            with pytest.raises(pymysql.MySQLError, match="Overflow"):
                engine.sql(f"SELECT {value} {rows} WHERE {condition}", database="v")
        value = f"if({' OR '.join(overflows)}, NULL, {value})" if overflows else value
        for a, b, got in engine.sql(f"SELECT a.k, b.k, {value} {rows}", database="v"):
            if want[a, b] is not OVERFLOWS and not alike(got, want[a, b], op):
                wrong.append((f"{TYPES[kind]} {engine.border[kind][a]} {op} {TYPES[k]} {engine.border[k][b]}", got, want[a, b]))
    assert not wrong, (len(wrong), wrong[:20])


def test_constants_are_compared_as_columns_are(engine):
    """What is converted while a query is planned is what a column becomes where it runs."""
    pick = random.Random(SEED)
    wrong = []
    for kind in TYPES:
        for value in pick.sample(TEXTS, 8):
            want = [tuple(compared(kind, v, "x", value, order) for order in (False, True)) for v in engine.border[kind]]
            try:
                rows = engine.sql(f"SELECT k, `{kind}` = '{value}', `{kind}` < '{value}' FROM border ORDER BY k", database="v")
            except pymysql.MySQLError as error:  # only a constant that would be NULL is rejected
                if error.args[0] != 1525 or set(want) != {(None, None)}:
                    wrong.append((TYPES[kind], value, error, want))
                continue
            found = engine.sql(f"SELECT k FROM border WHERE `{kind}` = '{value}' ORDER BY k", database="v")
            if kind == "h":  # compared as it is, where a column of texts would have to be a DECIMAL(38, 9)
                rows, want = ([tuple(v or 0 for v in r) for r in x] for x in (rows, want))
            if [tuple(r[1:]) for r in rows] != want or [r[0] for r in found] != [i for i, w in enumerate(want) if w[0]]:
                wrong.append((TYPES[kind], value, rows, want, found))
    assert not wrong, wrong[0]


# == by hand ===================================================================================================================
ANSWERS = [
    ("CAST(11 / 3 AS INT), CAST(-2.9 AS BIGINT), CAST('A7' AS INT), CAST('soon' AS DATE)", (3, -2, None, None)),
    ("1000000 * 1000000, CAST(100 AS TINYINT) + CAST(100 AS TINYINT)", (10 ** 12, 200)),
    ("10.50 / 3, 7.00 / 0, 1 / 4, 5.5 % 0, 7 DIV 2", (D("3.50000000"), None, 0.25, None, 3)),
    ("CASE WHEN 1 = 1 THEN '6.5' ELSE 0 END, IF(1 = 2, 'x', 0), COALESCE(NULL, 4, '-')", ("6.5", "0", "4")),
    ("'12.4' = 12, '2.4' > 2, 12 IN ('12', '1.5'), '2024-01-31' = DATE '2024-01-31'", (0, 1, 1, 1)),
    ("CAST(TRUE AS STRING), CAST(0.5E0 AS STRING), CONCAT(1.50, '-', TRUE)", ("1", "0.5", "1.50-1")),
    ("YEAR('20240131'), MONTH('2024-5-6'), DATE('2024-01-31 10:00:00')", (2024, 5, datetime.date(2024, 1, 31))),
    ("TIMESTAMPDIFF(MONTH, '2024-01-31', '2024-02-29'), TIMESTAMPDIFF(YEAR, '2024-02-29', '2025-03-01')", (0, 1)),
    ("DATE_DIFF('hour', '2024-01-02 01:59:00', '2024-01-01'), MONTHS_DIFF('2024-03-31', '2024-01-31')", (25, 2)),
    ("WEEK('2025-01-01'), WEEK('2025-01-01', 3), YEARWEEK('2024-12-31', 1)", (0, 1, 202501)),
    ("DATE_FORMAT('2024-03-02', 'yyyyMMdd'), DATE_FORMAT('2024-03-02', '%D %b %x')", ("20240302", "2nd Mar 2024")),
    ("STR_TO_DATE('21 Dec 14', '%d %b %y'), STR_TO_DATE('10:11', '%H:%i')", (datetime.date(2014, 12, 21), None)),
    ("NEXT_DAY('2023-04-05', 'Wed'), TIME_SLICE('2024-02-03 14:07:00', INTERVAL 5 MINUTE)",
     (datetime.date(2023, 4, 12), datetime.datetime(2024, 2, 3, 14, 5))),
    ("MONTHS_ADD('2024-01-31', 1), TIMESTAMPADD(HOUR, 2, '2024-01-31'), TIMEDIFF('2024-01-02', '2024-01-01 23:00:00')",
     (datetime.datetime(2024, 2, 29), datetime.datetime(2024, 1, 31, 2), datetime.timedelta(hours=1))),
    ("REGEXP_REPLACE('a-b-c', '-', '+'), SPLIT_PART('a-b-c', '-', -1), SUBSTRING_INDEX('a.b.c', '.', 2)", ("a+b+c", "c", "a.b")),
    ("LPAD('7', 3, '0'), RPAD('ab', 4), LOCATE('b', 'abcb', 3), FIND_IN_SET('b', 'a,b'), FIELD(2, '1', 2)", ("007", "ab  ", 4, 2, 2)),
    ("CONV('ff', 16, 10), BIN(5), CRC32('roost'), STRCMP('a', 'b')", ("255", "101", 0x3684B0EA, -1)),
    ("FIELD('01.0', 001.0, 1), FIELD(NULL, NULL), EQUIWIDTH_BUCKET(7, 0, 10, 20), ASSERT_TRUE(TRUE)", (1, 0, 7, 1)),
    ("JODATIME_FORMAT('2024-01-31 10:11:12', 'yyyy/MM/dd HH:mm:ss'), TIME_FORMAT('2024-01-31 10:11:12', '%H-%i')",
     ("2024/01/31 10:11:12", "10-11")),
    ("STR_TO_JODATIME('21/12/2014', 'dd/MM/yyyy'), TO_TERA_DATE('1988/04/08', 'yyyy/mm/dd')",
     (datetime.datetime(2014, 12, 21), datetime.date(1988, 4, 8))),
    ("ST_ASTEXT(ST_POINT(24.7, 56.7)), ST_X(ST_POINT(24.7, 56.7)), ST_Y(ST_POINT(24.7, 56.7)), ST_POINT(200, 1)",
     ("POINT (24.7 56.7)", 24.7, 56.7, None)),
    ("ROUND(ST_DISTANCE_SPHERE(0, 0, 90, 0) / 1000), ROUND(ST_DISTANCE_SPHERE(10, 80, 10, 81))", (10008.0, 111195.0)),
    ("ST_GEOMETRYFROMTEXT('LINESTRING (1 1, 2 2)'), ST_LINEFROMTEXT('POINT (1 1)'), TO_DATETIME(0)",
     ("LINESTRING (1 1, 2 2)", None, datetime.datetime(1970, 1, 1))),
    ("CURRENT_ROLE(), IS_ROLE_IN_SESSION('root'), IS_ROLE_IN_SESSION('other'), HOST_NAME() = ''", ("root", 1, 0, 0)),
    ("JSON_SET('{\"a\":1}', '$.b', 2), XX_HASH3_64('hello'), BITMAP_COUNT(BITMAP_HASH64('x'))",
     ('{"a": 1, "b": 2}', -7685981735718036227, 1)),
    ("CAST(PARSE_JSON('[1.5, [2, 3]]') AS STRUCT<a DOUBLE, n STRUCT<b INT, c INT>>)", ('{"a":1.5,"n":{"b":2,"c":3}}',)),
    ("BAR(3, 0, 10, 20), BAR(0, 0, 10, 20)", ("▓▓▓▓▓▓", "")),
    ("TYPEOF([300, 1]), TYPEOF(MAP{'a': 1.5}), TYPEOF(ROW(1, 'x')), TYPEOF([[TRUE]]), TYPEOF([1, 2][1])",
     ("array<smallint>", "map<varchar,decimal32(2, 1)>", "struct<col1 tinyint, col2 varchar>", "array<array<boolean>>", "tinyint")),
    ("ARRAY_AVG([TRUE, FALSE]), ARRAY_AVG([1.50, 2]), ARRAY_AVG([]), CARDINALITY(MAP{1: 2}), CARDINALITY([5, 6])",
     (0.5, D("1.75000000"), None, 1, 2)),
    ("ARRAYS_OVERLAP([[1, 2]], [['1', '2']]), ARRAYS_OVERLAP([1e0, 7e0], ['7']), ARRAY_INTERSECT([0.5], CAST(['0.5'] AS ARRAY<DOUBLE>))",
     (1, 1, "[0.5]")),
    ("UPPER('Straße'), LOWER('İzmir'), TO_BINARY('1', 'encode64'), FROM_BASE64('1')", ("STRASSE", "i̇zmir", b"", None)),
    ("STR_TO_DATE('07:05:09 PM 2024-05-06', '%r %Y-%m-%d'), STR_TO_DATE('07:05:09 2024-05-06', '%r %Y-%m-%d')",
     (datetime.datetime(2024, 5, 6, 19, 5, 9), datetime.datetime(2024, 5, 6, 7, 5, 9))),
    ("TO_JSON(ROW(1, ROW('a', 2))), XX_HASH3_128('ab', 'c') = XX_HASH3_128('abc'), BITNOT(CAST(-POWER(2, 127) AS LARGEINT))",
     ('{"col1": 1, "col2": {"col1": "a", "col2": 2}}', 1, D(2 ** 127 - 1))),
    ("CAST('20240131T101112' AS DATETIME), TO_BINARY('', 'encode64')", (datetime.datetime(2024, 1, 31, 10, 11, 12), None)),
    ("PERCENTILE_APPROX(k, CAST(NULL AS DOUBLE)) FROM border", (None,)),
    ("SPLIT(1020, '0'), CAST(2.5 AS DECIMALV2)", ('["1","2",""]', D("2.500000000"))),
    ("TYPEOF(1), TYPEOF(1.50), TYPEOF('a'), TYPEOF(300 * 2)", ("tinyint", "decimal32(3, 2)", "varchar", "int")),
]


REFUSED = [
    ("TIME_SLICE('0000-01-01', INTERVAL 5 YEAR)", "can't before 0001-01-01"),
    ("NGRAM_SEARCH('abc', 'abc', 0)", "must be a positive number"),
    ("ARRAY_MAP((x, y) -> x + y, [1, 2], [3])", "size is not equal in array_map"),
    ("ARRAY_SORTBY([1, 2], [3])", "size are not equal in array_sortby"),
    ("PERCENTILE_CONT(k, -0.5) FROM border", "between 0 and 1"),
    ("PERCENTILE_APPROX_WEIGHTED(x, 1, 0.5) FROM border", "first parameter's type is numeric"),
    ("ASSERT_TRUE(1 = 2)", "false value"),
    ("PERCENTILE_APPROX(k, NULL) FROM border", "second parameter's type is numeric"),
    ("NGRAM_SEARCH(DATE('2024-01-31'), '2024', 4)", "must be string type"),
    ("SESSION_NUMBER(k, k) OVER (ORDER BY k) FROM border", "a constant number"),
    ("n FROM border, GENERATE_SERIES(k, k + 1, k - k) AS s(n)", "step size cannot equal zero"),
    ("n FROM border LEFT JOIN UNNEST([k]) AS u(n) ON k = 1", "only support on true"),
    ("n FROM border LEFT JOIN GENERATE_SERIES(1, 2) AS s(n) ON TRUE", "except inner or cross"),
]


@pytest.mark.parametrize("items,why", REFUSED, ids=range(len(REFUSED)))
def test_what_has_no_meaning_is_refused(engine, items, why):
    with pytest.raises(pymysql.MySQLError, match=re.escape(why)):
        engine.sql(f"SELECT {items}", database="v")


def test_whole_numbers_do_not_wrap_around(engine):
    top = 2 ** 63 - 1
    engine.sql("CREATE TABLE tops (k INT, n BIGINT, h LARGEINT) DISTRIBUTED BY HASH(k) BUCKETS 1", database="v")
    engine.sql(f"INSERT INTO tops VALUES (1, {top}, {2 ** 127 - 1}), (2, 5, 5)", database="v")
    for value, small in ("n + 1", 6), ("n * 3", 15), ("-n - 5", -10), ("h + 1", 6):
        assert engine.sql(f"SELECT {value} FROM tops WHERE k = 2", database="v") == ((small,),)
        with pytest.raises(pymysql.MySQLError, match="Overflow"):
            engine.sql(f"SELECT {value} FROM tops", database="v")


def test_arrays_of_two_types_meet(engine):
    engine.sql("CREATE TABLE lists (k INT, n ARRAY<INT>, x ARRAY<VARCHAR(9)>, d ARRAY<DATE>) DISTRIBUTED BY HASH(k) BUCKETS 1",
               database="v")
    engine.sql("INSERT INTO lists VALUES (1, [1, 2], ['2', NULL], ['2024-01-31']), (2, [NULL], ['b'], NULL)", database="v")
    sql = ("SELECT ARRAYS_OVERLAP(n, x), ARRAYS_OVERLAP(x, [NULL]), ARRAY_INTERSECT(d, ['2024-01-31', '2024-02-01']), "
           "ARRAY_CONTAINS_ALL(n, x) FROM lists ORDER BY k")
    assert engine.sql(sql, database="v") == ((1, 1, '["2024-01-31"]', 0), (0, 0, None, 0))  # n lacks x's NULL


def test_rows_belong_to_sessions_and_lists_to_rows(engine):
    engine.sql("CREATE TABLE clicks (k INT, who INT, at BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 1", database="v")
    engine.sql("INSERT INTO clicks VALUES (1, 1, 1), (2, 1, 3), (3, 1, 10), (4, 1, 11), (5, 2, 7), (6, 2, NULL), (7, 2, 20)", database="v")
    assert engine.sql("SELECT SESSION_NUMBER(at, 4) OVER (PARTITION BY who ORDER BY at) FROM clicks ORDER BY k", database="v") == (
        (1,), (1,), (2,), (2,), (1,), (None,), (2,))
    assert engine.sql("SELECT k, n FROM clicks, LATERAL GENERATE_SERIES(k, k + 1) AS s(n) WHERE k < 3 ORDER BY 1, 2", database="v") == (
        (1, 1), (1, 2), (2, 2), (2, 3))


def test_members_of_json_are_rows(engine):
    engine.sql("CREATE TABLE docs (k INT, j JSON)", database="v")
    engine.sql("""INSERT INTO docs VALUES (1, '{"b":{"c":[1,2]},"a":"x"}'), (2, '[7,null]'), (3, '5'), (4, NULL)""", database="v")
    assert engine.sql("SELECT k, `key`, value FROM docs, LATERAL JSON_EACH(j) ORDER BY 1, 2", database="v") == (
        (1, "a", '"x"'), (1, "b", '{"c": [1, 2]}'), (2, "0", "7"), (2, "1", "null"))


@pytest.mark.parametrize("rows", ["TABLE(GENERATE_SERIES(12, 12))", "TABLE(UNNEST([12]))", "(SELECT 12 k) t, GENERATE_SERIES(k, k)"])
def test_columns_of_table_functions_have_types(engine, rows):
    assert engine.sql(f"SELECT x = '12.4', CAST(x / 7 AS INT) FROM {rows} AS s(x)") == ((0, 1),)


def test_arrays_side_by_side_have_types(engine):
    assert engine.sql("SELECT x = y FROM TABLE(UNNEST([12], ['12.4'])) AS s(x, y)") == ((0,),)


def test_arrays_side_by_side_are_rows(engine):
    engine.sql("CREATE TABLE pairs (k INT, a ARRAY<INT>, x ARRAY<VARCHAR(9)>) DISTRIBUTED BY HASH(k) BUCKETS 1", database="v")
    engine.sql("INSERT INTO pairs VALUES (1, [1, 2], ['a']), (2, NULL, []), (3, [7], ['b', 'c'])", database="v")
    assert engine.sql("SELECT k, n, s FROM pairs, UNNEST(a, x) AS u(n, s) ORDER BY k, n IS NULL, n", database="v") == (
        (1, 1, "a"), (1, 2, None), (3, 7, "b"), (3, None, "c"))
    assert engine.sql("SELECT k, n, s FROM pairs LEFT JOIN UNNEST(a, x) AS u(n, s) ON TRUE WHERE k = 2", database="v") == ((2, None, None),)


def test_types_of_columns_have_starrocks_names(engine):
    engine.sql("CREATE TABLE typed (k INT, m MAP<INT, VARCHAR(9)>, s STRUCT<a BIGINT, b ARRAY<DATE>>, j JSON, b BITMAP, "
               "d ARRAY<DECIMALV2>) "
               "DISTRIBUTED BY HASH(k) BUCKETS 1", database="v")
    engine.sql("INSERT INTO typed VALUES (1, MAP{1: 'x'}, ROW(5, ['2024-01-31']), PARSE_JSON('1'), TO_BITMAP(1), [1.25, 2.5])",
               database="v")
    assert engine.sql("SELECT TYPEOF(m), TYPEOF(s), TYPEOF(s.b), TYPEOF(s.b[1]), TYPEOF(j), TYPEOF(b) FROM typed", database="v") == (
        ("map<int,varchar>", "struct<a bigint, b array<date>>", "array<date>", "date", "json", "bitmap"),)
    assert engine.sql("SELECT ARRAY_SUM(d), ARRAY_AVG(d), ARRAY_INTERSECT(d, [2.50]) FROM typed", database="v") == (
        (D("3.750000000"), D("1.875000000000"), "[2.500000000]"),)


def test_modes_of_starrocks_own(engine):
    with engine.connect(database="v") as c, c.cursor() as cursor:
        def one(sql):
            cursor.execute(sql)
            return cursor.fetchall()[0]
        assert one("SELECT CAST(k * 100 AS DECIMAL(3,1)) FROM border WHERE k = 2") == (None,)
        cursor.execute("SET sql_mode = 'ERROR_IF_OVERFLOW'")
        with pytest.raises(pymysql.MySQLError, match="to decimal overflows"):
            one("SELECT CAST(k * 100 AS DECIMAL(3,1)) FROM border WHERE k = 2")
        sql = ("SELECT /*+ SET_VAR(sql_mode = 'GROUP_CONCAT_LEGACY') */ GROUP_CONCAT(k), GROUP_CONCAT(k, '/') "
               "FROM border WHERE k = 2 OR k = 2")
        assert one(sql) == ("2", "2")
        assert one("SELECT /*+ SET_VAR(sql_mode = 'GROUP_CONCAT_LEGACY') */ GROUP_CONCAT(7) FROM border WHERE k < 2") == ("7, 7",)


def test_an_array_may_be_long(engine):
    items = ", ".join(map(str, range(1000)))
    assert engine.sql(f"SELECT ARRAY_LENGTH([{items}]), ARRAY_SUM([{items}])", database="v") == ((1000, 499500),)


def test_means_of_decimals_are_exact(engine):
    engine.sql("CREATE TABLE exact (k INT, d DECIMAL(30,2), f DECIMAL(38,20)) DISTRIBUTED BY HASH(k) BUCKETS 2", database="v")
    engine.sql("INSERT INTO exact VALUES (1, 1234567890123456789012.34, 0.12345678901234567890), (2, 1234567890123456789012.35, 1), "
               "(3, NULL, NULL)", database="v")
    assert engine.sql("SELECT AVG(d), AVG(DISTINCT d), AVG(f), SUM(f) FROM exact", database="v") == (
        (D("1234567890123456789012.34500000"), D("1234567890123456789012.34500000"), D("0.561728394506172840"), D("1.123456789012345679")),)
    assert engine.sql("SELECT AVG(d) OVER (ORDER BY k) FROM exact ORDER BY k LIMIT 2", database="v") == (
        (D("1234567890123456789012.34000000"),), (D("1234567890123456789012.34500000"),))


def test_a_window_may_be_in_an_order_of_chance(engine):
    sql = ("SELECT k, n FROM (SELECT k, ROW_NUMBER() OVER (PARTITION BY k % 2 ORDER BY RAND()) AS n FROM border) x "
           "WHERE n = 1 ORDER BY k % 2")
    found = {engine.sql(sql, database="v") for _ in range(20)}
    assert len(found) > 1 and all([k % 2 for k, _ in rows] == [0, 1] for rows in found)


def test_a_variable_keeps_an_array(engine):
    with engine.connect(database="v") as c, c.cursor() as cursor:
        cursor.execute("""SET @a = ['a"b', 'it''s', NULL, 'x,y']""")
        cursor.execute("SELECT ARRAY_LENGTH(@a), @a[1], @a[2], @a[4], @a")
        assert cursor.fetchall() == ((4, 'a"b', "it's", "x,y", """["a\\"b","it's",null,"x,y"]"""),)


def test_names_may_begin_with_the_catalog(engine):
    full = "default_catalog.v.border"
    assert engine.sql(f"SELECT MAX({full}.k) FROM {full} WHERE k < 3") == ((2,),)
    with pytest.raises(pymysql.MySQLError, match="Unknown catalog 'other'"):
        engine.sql("SELECT k FROM other.v.border")


def test_a_hint_sets_variables_for_one_statement(engine):
    with engine.connect(database="v") as c, c.cursor() as cursor:
        def one(sql):
            cursor.execute(sql)
            return cursor.fetchall()[0]
        assert one("SELECT /*+ SET_USER_VARIABLE(@a = (SELECT MAX(k) FROM border), @b = @a + 1) */ @b - @a") == (1,)
        assert one("SELECT @a, '/*+ SET_VAR(query_timeout = 9) */', @@query_timeout")[::2] == (None, 300)
        assert one("SELECT /*+ SET_VAR(query_timeout = 7, of_another_version = 1) */ @@query_timeout") == (7,)
        assert one("SELECT @@query_timeout") == (300,)
        one("SELECT 1 WHERE 1 = 1")
        cursor.execute("SET @a = 5")
        with pytest.raises(pymysql.MySQLError, match="must not match any existing"):
            one("SELECT /*+ SET_USER_VARIABLE(@a = 1) */ @a")


@pytest.mark.parametrize("items,want", ANSWERS, ids=range(len(ANSWERS)))
def test_answers(engine, items, want):
    assert engine.sql(f"SELECT {items}", database="v") == (want,)


def test_what_is_most_frequent_and_in_all(engine):
    engine.sql("CREATE TABLE tops_of (k INT, x VARCHAR(9), b BITMAP) DISTRIBUTED BY HASH(k) BUCKETS 1", database="v")
    engine.sql("INSERT INTO tops_of VALUES (1, 'a', BITMAP_FROM_STRING('1,2')), (2, 'b', BITMAP_FROM_STRING('2,3')), "
               "(3, 'a', TO_BITMAP(2))", database="v")
    sql = "SELECT APPROX_TOP_K(x, 1), APPROX_TOP_K(k), BITMAP_TO_STRING(BITMAP_INTERSECT(b)), PERCENTILE_DISC_LC(k, 0.9) FROM tops_of"
    assert engine.sql(sql, database="v") == (
        ('[{"item":"a","count":2}]', '[{"item":3,"count":1},{"item":2,"count":1},{"item":1,"count":1}]', "2", 3),)


def test_maps_are_summed_and_bitmaps_become_rows(engine):
    engine.sql("CREATE TABLE kinds_of (k INT, m MAP<VARCHAR(9), INT>, b BITMAP) DISTRIBUTED BY HASH(k) BUCKETS 1", database="v")
    engine.sql("INSERT INTO kinds_of VALUES (1, MAP{'a': 1, 'b': 2}, BITMAP_FROM_STRING('3,4')), (2, MAP{'a': 5}, TO_BITMAP(4))",
               database="v")
    assert json.loads(engine.sql("SELECT SUM_MAP(m) FROM kinds_of", database="v")[0][0]) == {"a": 6, "b": 2}
    assert engine.sql("SELECT k, x FROM kinds_of, UNNEST_BITMAP(b) AS u(x) ORDER BY 1, 2", database="v") == ((1, 3), (1, 4), (2, 4))


def test_group_concat_puts_all_texts_together(engine):
    sql = "SELECT GROUP_CONCAT(k, '/' ORDER BY k), GROUP_CONCAT(k ORDER BY k SEPARATOR '/') FROM border WHERE k < 3"
    assert engine.sql(sql, database="v") == (("0/,1/,2/", "0/1/2"),)


def test_what_is_put_into_a_column_is_converted(engine):
    engine.sql("CREATE TABLE into_it (k INT, n INT, c DECIMAL(5,1), d DATE, x VARCHAR(19)) DISTRIBUTED BY HASH(k) BUCKETS 1",
               database="v")
    for row in ("1, '6', '6.55', '20240131', 7", "2, 2.9, 'x', '2024-1-31', TRUE", "'3', '6.5', 6.25, NULL, 1.50"):
        engine.sql(f"INSERT INTO into_it PROPERTIES ('strict_mode' = 'false') VALUES ({row})", database="v")
    engine.sql("INSERT INTO into_it (k, x) SELECT '4', d FROM into_it WHERE k = 1", database="v")
    day = datetime.date(2024, 1, 31)
    assert engine.sql("SELECT * FROM into_it ORDER BY k", database="v") == (
        (1, 6, D("6.6"), day, "7"), (2, 3, None, day, "1"), (3, None, D("6.3"), None, "1.50"), (4, None, None, None, "2024-01-31"))
    engine.sql("UPDATE into_it SET n = '8' WHERE k = '4'", database="v")
    engine.sql("DELETE FROM into_it WHERE d = '20240131'", database="v")
    assert engine.sql("SELECT k, n FROM into_it ORDER BY k", database="v") == ((3, None), (4, 8))


@pytest.mark.parametrize("zone,from_unix,to_unix", [
    ("America/New_York", "2024-05-31 20:00:00", 1717214400), ("+05:30", "2024-06-01 05:30:00", 1717180200),
    ("UTC", "2024-06-01 00:00:00", 1717200000),
    ("-3:00", "2024-05-31 21:00:00", 1717210800), ("asia/tokyo", "2024-06-01 09:00:00", 1717167600),
])
def test_the_session_has_a_time_zone(engine, zone, from_unix, to_unix):
    with engine.connect(database="v") as c, c.cursor() as cursor:
        cursor.execute(f"SET time_zone = '{zone}'")
        for _ in range(3):  # what is kept of a plan is nobody else's
            cursor.execute("SELECT FROM_UNIXTIME(1717200000), UNIX_TIMESTAMP('2024-06-01'), FROM_UNIXTIME(1717200000, '%Y-%m-%d %H:%i:%s') "
                           "FROM border WHERE k = 1")
            assert cursor.fetchall() == ((datetime.datetime.fromisoformat(from_unix), to_unix, from_unix),)
        cursor.execute("SELECT TIMESTAMPDIFF(SECOND, FROM_UNIXTIME(UNIX_TIMESTAMP()), NOW()), CURDATE() = DATE(NOW())")
        assert cursor.fetchall() == ((0, 1),)


def test_zones_are_converted_or_refused(engine):
    assert engine.sql("SELECT CONVERT_TZ('2024-07-01 12:00:00', 'Europe/Berlin', 'America/Santiago'), "
                      "CONVERT_TZ('2024-07-01', '+08:00', 'UTC'), CONVERT_TZ('2024-07-01', 'UTC', 'Moon/Tranquility')") == (
        (datetime.datetime(2024, 7, 1, 6), datetime.datetime(2024, 6, 30, 16), None),)
    engine.sql("CREATE TABLE zoned (k INT, z VARCHAR(40)) DISTRIBUTED BY HASH(k) BUCKETS 1", database="v")
    engine.sql("INSERT INTO zoned VALUES (1, '+08:00'), (2, 'Asia/Tokyo'), (3, '-03:30')", database="v")
    assert engine.sql("SELECT HOUR(CONVERT_TZ('2024-07-01 12:00:00', z, 'UTC')) FROM zoned ORDER BY k", database="v") == ((4,), (3,), (15,))
    for zone in ("Moon/Tranquility", "+25:00", "", "x'y"):
        with pytest.raises(pymysql.MySQLError) as e:
            engine.sql(f'SET time_zone = "{zone}"')
        assert e.value.args[0] == 1298 and zone in e.value.args[1]


def test_a_kept_plan_is_for_literals_of_its_kind(engine):
    """The same statement with another text: what is a day, and what says one in another way or none."""
    want = {"2024-01-31": 1, "2024-1-31": 1, "20240131": 1, "2024-01-30": 0, "2024-01-31 00:00:00": 1, "2024-01-31 10:00:00": 0}
    for _ in range(3):
        for text_, rows in want.items():
            assert len(engine.sql(f"SELECT k FROM v.border WHERE d = '{text_}'")) == rows, text_
        for text_ in ("soon", "2024-02-30"):
            refused(engine, f"SELECT k FROM v.border WHERE d = '{text_}'", 1525)
    for _ in range(3):
        for text_, rows in {"12": 1, "12.0": 1, "12.4": 0, " 12": 1}.items():
            assert len(engine.sql(f"SELECT k FROM v.border WHERE i = '{text_}'")) == rows, text_
        refused(engine, "SELECT k FROM v.border WHERE i = 'soon'", 1525)
