"""The vectorized functions against Python's, over several vectors with NULLs."""
import datetime
import decimal
import itertools
import json
import operator
import random
import re

import pymysql
import pytest

from engine_fixture import Engine

EPOCH = datetime.datetime(1970, 1, 1)
UNITS = {"second": 1, "Hours": 3600, "milliseconds": 0.001, "day": 86400}


def row(rng):
    digits = str(rng.choice([2**31, 2**63, 10**rng.randrange(20)]) - rng.randrange(3))
    text = rng.choice(["".join(rng.choices(" aé.-1", k=rng.choice([0, 3, 12, 13, 300]))), digits, f"-{digits}", f" {digits} ",
                       f"{rng.uniform(-999, 999):.{rng.randrange(16)}f}"])
    values = (text, rng.choice(["", "a", "é.", "99", " "]), rng.choice([-1, 0, 253402243199, 253402243200, rng.randrange(2**33)]),
              EPOCH + datetime.timedelta(seconds=rng.randrange(-10**9, 10**10), milliseconds=rng.choice([0, 999])), rng.choice([*UNITS]))
    return [None if rng.random() < 0.01 else v for v in values]


ROWS = [dict(zip("spntu", row(random.Random(k)), strict=True), k=k) for k in range(2500)]


def integer(bits):
    return lambda s: int(s) if re.fullmatch(r" *-?\d+ *", s) and -2**bits <= int(s) < 2**bits else None


def models(offset):
    return {
        "trim(s)": lambda s: s.strip(" "),
        "ltrim(s)": lambda s: s.lstrip(" "),
        "rtrim(s)": lambda s: s.rstrip(" "),
        "trim(s, '1')": lambda s: s.strip("1"),
        "replace(trim(s), p, u)": lambda s, p, u: s.strip(" ").replace(p, u) if p else s.strip(" "),
        "CAST(s AS INT)": integer(31),
        "CAST(s AS BIGINT)": integer(63),
        "CAST(s AS DOUBLE)": lambda s: float(s) if re.fullmatch(r" *-?(\d+\.?\d*|\.\d+) *", s) else None,
        "from_unixtime(n)": lambda n: EPOCH + datetime.timedelta(seconds=n + offset) if 0 <= n <= 253402243199 else None,
        "unix_timestamp(t)": lambda t: max(0, (t - EPOCH) // datetime.timedelta(seconds=1) - offset),
        "date_diff(u, t, '1970-01-01')": lambda u, t: int((t - EPOCH) / datetime.timedelta(seconds=UNITS[u])),
        "replace(s, p, '')": lambda s, p: s.replace(p, ""),
        "dayofweek(t)": lambda t: t.isoweekday() % 7 + 1,
        "datediff(t, '1970-01-01')": lambda t: (t - EPOCH).days,
        "abs(7 - n) * k + n": lambda n, k: abs(7 - n) * k + n,
        "if(k % 3 = 0, n - k, n * 2)": lambda n, k: n * 2 if k % 3 else n - k,
        "TRY(floor(n * -100000000e0))": lambda n: int(n * -1e8) if n * 1e8 <= 2**63 else None,
        "yearweek(t, 3)": lambda t: int(t.strftime("%G%V")),
        "date_format(t, concat(p, '%d.%m.%y %T %Y%H%i%s%'))": lambda t, p: p + t.strftime("%d.%m.%y %T %Y%H%M%S%%"),
        "date_format(t, '%Y-%m-%d %H:%i:%s.%f %x %v')": lambda t: t.strftime("%Y-%m-%d %H:%M:%S.%f %G %V"),
    }


@pytest.fixture(scope="module")
def cursor():
    with Engine() as e, e.connect() as connection, connection.cursor() as c:
        c.execute("CREATE DATABASE d")
        c.execute("CREATE TABLE d.r (k INT, s STRING, p STRING, n BIGINT, t DATETIME, u STRING) DISTRIBUTED BY HASH(k) BUCKETS 1")
        c.executemany("INSERT INTO d.r VALUES (%(k)s, %(s)s, %(p)s, %(n)s, %(t)s, %(u)s)", ROWS)
        yield c


@pytest.mark.long("variants", cases="(?!0-0)")
@pytest.mark.parametrize(("hours", "seed"), [(0, 0), (8, 1), (-5, 0)])
def test_results(cursor, hours, seed):
    cursor.execute(f"SET time_zone = '{hours:+03}:00', roost_plan_seed = {seed}")
    for call, model in models(hours * 3600).items():
        arguments = [[r[name] for name in model.__code__.co_varnames] for r in ROWS]
        cursor.execute(f"SELECT {call} FROM d.r GROUP BY k, {call} ORDER BY k")
        assert [v for v, in cursor.fetchall()] == [None if None in a else model(*a) for a in arguments], call


def test_the_patterns_match_what_the_binder_writes(cursor):
    cursor.execute("SET roost_plan_seed = 1")
    for call, kernel in [("CAST(s AS INT)", "bigint"),
                         ("CAST(s AS BIGINT)", "bigint"), ("trim(s)", "trim"), ("replace(s, p, u)", "replace"),
                         ("json_array(s)", "json_build")]:
        cursor.execute(f"EXPLAIN SELECT k FROM d.r WHERE {call} IS NULL")
        assert kernel in str(cursor.fetchall())


def test_json_constructors_sort_keys_that_change_between_rows(cursor):
    cursor.execute("SELECT json_object(concat('k', ifnull(p, ''), '.'), n, 'kb', json_array(u, k > 9), 'a', k) FROM d.r ORDER BY k")
    documents = [{f"k{r['p'] or ''}.": r["n"], "kb": [r["u"], r["k"] > 9], "a": r["k"]} for r in ROWS]
    assert [v for v, in cursor.fetchall()] == [json.dumps(d, sort_keys=True, ensure_ascii=False) for d in documents]


@pytest.mark.parametrize("rest", ["", "FROM d.r WHERE k = 1", "FROM d.r GROUP BY 1, 2"])
def test_json_constructors_keep_long_numbers(cursor, rest):
    long = "12345678901234567890123.45, 900719925474099.37"
    text = f"concat('[1.50, 1e2, -0, 1.20E-7, \"1.50\", {long}]', repeat(' ', {'k % 2' if rest else 0}))"
    cursor.execute(f"SELECT json_object('a', {text}), to_json(parse_json({text})) {rest}")
    expected = f'[1.5, 100.0, 0, 1.2e-7, "1.50", {long}]'
    assert cursor.fetchall() == ((f'{{"a": {expected}}}', expected),)


@pytest.mark.parametrize(("kind", "values"), [("BIGINT", [-2**63, 2**63 - 1]), ("TINYINT", [-1, None]), ("DOUBLE", [1.75, 2.25])])
def test_lambdas_that_compare_with_a_constant(cursor, kind, values):
    rng = random.Random(1)
    arrays = [rng.choices([1, 2, 3, *values], k=rng.randrange(9 if k < 2200 else 20)) if k % 50 else None for k in range(2500)]
    cursor.execute(f"CREATE TABLE d.of_{kind} (k INT, a ARRAY<{kind}>) DISTRIBUTED BY HASH(k) BUCKETS 1")
    cursor.executemany(f"INSERT INTO d.of_{kind} VALUES (%s, %s)",
                       [(k, None if a is None else json.dumps(a)) for k, a in enumerate(arrays)])
    for sign, name in {"=": "eq", "!=": "ne", "<": "lt", "<=": "le", ">": "gt", ">=": "ge"}.items():
        calls = ", ".join(f"{f}(x -> x {sign} 2, a)" for f in ("array_filter", "any_match", "all_match"))
        cursor.execute(f"SELECT {calls} FROM d.of_{kind} WHERE k % 3 = 0 ORDER BY k")
        for a, (kept, some, every) in zip(arrays[::3], cursor.fetchall(), strict=True):
            truths = [None] if a is None else [None if x is None else getattr(operator, name)(x, 2) for x in a]
            assert (kept and json.loads(kept)) == (a and [x for x, truth in zip(a, truths, strict=True) if truth])
            assert some == max([False, *truths], key=[False, None, True].index)
            assert every == min([True, *truths], key=[False, None, True].index)


def test_an_update_of_one_path_keeps_all_other_values(cursor):
    rest = r'"amount": -900719925474099.37, "n1": ["n1", "s", "", "a\": 1", 7, 1.5e-9, null, false, {}]'
    cursor.execute("CREATE TABLE d.edited (k INT NOT NULL, j JSON) PRIMARY KEY(k)")
    cursor.execute("INSERT INTO d.edited VALUES (1, parse_json(%s)), (2, NULL)", (f'{{{rest}, "old": 1}}',))
    cursor.execute("UPDATE d.edited SET j = json_set(json_remove(j, '$.old'), '$.p', 'nine', '$.q', j -> 'amount', "
                   "'$.r', 1234567890123456.78, '$.s', parse_json('null')) WHERE k > 0")
    cursor.execute("SELECT j FROM d.edited ORDER BY k")
    assert cursor.fetchall() == ((f'{{{rest}, "p": "nine", "q": -900719925474099.37, "r": 1234567890123456.78, "s": null}}',), (None,))


def evaluate(cursor, call, rows):
    """The call's result for each row of the columns a, b and c."""
    cursor.execute(f"SELECT {call} FROM (VALUES {', '.join(['%s'] * len(rows))}) v(k, a, b, c) ORDER BY k",
                   [(k, *r, 0, 0)[:4] for k, r in enumerate(rows)])
    return [v for v, in cursor.fetchall()]


def test_decimal_arithmetic_over_batches_of_mixed_sizes(cursor):
    """Rows 700 and 2,100 do not fit 64 bits, so their batches take another path."""
    big = "if(k IN (700, 2100), 1000000000000000, 1)"
    source = f"(SELECT k, CAST((k - 999) * {big} AS DECIMAL(28, 4)) a, CAST(n % 1000 / 8 AS DECIMAL(15, 3)) b FROM d.r) s"
    cursor.execute(f"SELECT a, b, a + b, 1 - b, a * b, b * -3, a / b, floor(a / 1000), round(b, 1), a % b FROM {source} WHERE k % 7 <> 1")
    with decimal.localcontext(prec=99):
        for a, b, *results in cursor.fetchall():
            whole = rounded(a / 1000, 0, decimal.ROUND_FLOOR)
            assert results == ([None] * 5 + [whole, None, None] if b is None else
                               [a + b, 1 - b, a * b, b * -3, rounded(a / b, 10) if b else None, whole, rounded(b, 1), a % b if b else None])


def test_arithmetic_detects_overflow_in_any_batch(cursor):
    least = "if(k = 2000, -9223372036854775808, k)"
    cursor.execute(f"SELECT max(abs({least})) FROM d.r")
    assert cursor.fetchall() == ((2**63,),)
    for call in f"{least} - k", f"{least} + -k":
        with pytest.raises(pymysql.MySQLError, match="Overflow"):
            cursor.execute(f"SELECT max({call}) FROM d.r")


@pytest.mark.parametrize("pattern", ["^a", "(?m)^a", r"\b", r"\Ba", "a*", "$", "", "(a)(é)?|b", "a.", "(?i)A+"])
def test_regexp_position_sees_the_text_before_its_start(cursor, pattern):
    rows = list(itertools.product(["aaa", "ba aéa\nab", "é\U0010ffffa b"], range(1, 4), range(1, 6)))
    starts = [[m.start() + 1 for m in re.compile(pattern, re.ASCII).finditer(s, start - 1)][n - 1:] for s, start, n in rows]
    assert evaluate(cursor, f"regexp_position(a, {cursor.connection.escape(pattern)}, b, c)", rows) == [[*s, -1][0] for s in starts]


def rounded(text, places, mode=decimal.ROUND_HALF_UP):
    return decimal.Decimal(text).quantize(decimal.Decimal(f"1e{-places}"), mode, decimal.Context(prec=200))


@pytest.mark.parametrize(("precision", "scale"), [(4, 2), (4, 4), (9, 0), (18, 6), (38, 10), (38, 38)])
def test_strings_cast_to_decimal(cursor, precision, scale):
    texts = [f"{sign}{digits}{exponent}" for sign in ("", "-", " +") for digits in ("0.00123", "12345", "99.995", ".5", "5.", "9" * 40)
             for exponent in ("", "e3", "E-2", "e-7 ", "e+20", "e-41")]
    invalid = [None, "", " ", ".", "-", "1e", "e1", "true", " False", "1_0", "1 2", "nan"]
    want = [v if v.copy_abs() < 10**(precision - scale) else None for v in (rounded(t, scale) for t in texts)]
    assert evaluate(cursor, f"CAST(a AS DECIMAL({precision}, {scale}))", [(t,) for t in texts + invalid]) == want + [None] * len(invalid)


@pytest.mark.parametrize(("precision", "scale"), [(4, 2), (9, 0), (18, 2), (28, 4), (38, 5)])
def test_casts_that_drop_places(cursor, precision, scale):
    texts = [f"{sign}{'9' * digits}.{rest}" for sign in "+-" for digits in (0, 2, 9, 16, 24, 32) for rest in ("994999", "995", "999995")]
    want = [v if v.copy_abs() < 10**(precision - scale) else None for v in (rounded(t, scale) for t in texts)]
    cast = f"CAST(CAST(a AS DECIMAL(38, 6)) AS DECIMAL({precision}, {scale}))"
    assert evaluate(cursor, cast, [(t,) for t in [*texts, None]]) == [*want, None]


@pytest.mark.parametrize(("precision", "scale"), [(38, 38), (38, 37), (38, 0), (37, 2), (36, 36)])
def test_rounding_to_places_from_a_column(cursor, precision, scale):
    rows = [(f"{sign}{('46' * 19)[:precision]}e-{scale}", places) for sign in "+-" for places in range(-40, 41)]
    for name, mode in [("round", decimal.ROUND_HALF_UP), ("truncate", decimal.ROUND_DOWN)]:
        assert evaluate(cursor, f"{name}(CAST(a AS DECIMAL({precision}, {scale})), b)", rows) == [rounded(*r, mode) for r in rows]
