"""The expressions of testdata/trino_expressions.txt. In a line, <<a | b>> stands for each of its choices in turn.

A choice that is a value, or a list of values, is also read from columns, where no constant is folded."""
import dataclasses
import datetime
import decimal
import itertools
import json
import math
import pathlib
import re

EXPRESSIONS = pathlib.Path(__file__).parents[1] / "testdata" / "trino_expressions.txt"
VALUE = re.compile(r"-?\d|'|(true|false)$|(X|DATE |TIMESTAMP |JSON |REAL |BIGINT |TINYINT )'|(ARRAY\[|CAST\(|map\(|chr\()")


@dataclasses.dataclass(frozen=True)
class Case:
    line: int
    text: str
    parts: list[str]  # the text around the values
    values: list[str]

    @property
    def has_table(self) -> bool:
        return " FROM (" in self.text


def values_of(choice: str) -> list[str]:
    """Splits at the commas outside quotes and brackets."""
    values, depth = [""], 0
    for token in re.findall(r"'[^']*'|.", choice):
        depth += (token in "([") - (token in ")]")
        if token == "," and not depth:
            values.append("")
        else:
            values[-1] += token
    return [value.strip() for value in values]


def case_of(line: int, between: list[str], choices: tuple[str, ...]) -> Case:
    text, parts, values = between[0], [between[0]], list[str]()
    for choice, after in zip(choices, between[1:], strict=True):
        own = values_of(choice)
        if text.count("'") % 2 or text.endswith("INTERVAL ") or not all(map(VALUE.match, own)):
            parts[-1] += choice + after
        else:
            parts += [", "] * (len(own) - 1) + [after]
            values += own
        text += choice + after
    return Case(line, text, parts, values)


def on_constants(group: list[Case]) -> str:
    return "SELECT " + ", ".join(case.text for case in group)


def on_columns(group: list[Case]) -> str:
    names = {value: f"c{i}" for i, value in enumerate(value for case in group for value in case.values)}
    items = ["".join(part + names.get(value, "") for part, value in zip(case.parts, [*case.values, ""], strict=True)) for case in group]
    row = ", ".join(names)
    return f"SELECT {', '.join(items)} FROM (VALUES (1, {row}), (2, {row})) t(n, {', '.join(names.values())}) ORDER BY n LIMIT 1"


def cases() -> list[Case]:
    found = []
    for number, line in enumerate(EXPRESSIONS.read_text().splitlines(), 1):
        if line.startswith("#"):
            continue
        parts = re.split(r"<<(.*?)>>(?!>)", line)
        found += [case_of(number, parts[::2], choices) for choices in itertools.product(*(part.split(" | ") for part in parts[1::2]))]
    return found


def is_same_time(got: object, want: str) -> bool:
    try:
        wanted = datetime.datetime.fromisoformat(want.removesuffix(" UTC"))
        return (":" in want) == (":" in str(got)) and datetime.datetime.fromisoformat(str(got)) == wanted
    except ValueError:
        return False


def is_same_container(got: object, want: list[object] | dict[str, object]) -> bool:
    if isinstance(got, str):  # a map's keys may lack their quotes
        got = json.loads(re.sub(r"([{,])(-?[\d.]+):", r'\1"\2":', got), parse_float=decimal.Decimal, strict=False)
    if isinstance(want, dict):
        return isinstance(got, dict) and got.keys() == want.keys() and all(is_same(got[key], want[key], nested=True) for key in want)
    items = list(got.values()) if isinstance(got, dict) else got  # a row
    return isinstance(items, list) and len(items) == len(want) and all(is_same(a, b, nested=True) for a, b in zip(items, want, strict=True))


def is_same(got: object, want: object, *, nested: bool = False) -> bool:
    """Compares a value of PyMySQL with one of Judge.java, whose fractions are Decimals."""
    if got is None or want is None:
        return got is want
    if isinstance(want, list | dict):
        return is_same_container(got, want)
    if isinstance(want, str) and (nested or isinstance(got, datetime.date)):
        return got == want or is_same_time(got, want)
    if isinstance(got, float) and not isinstance(want, str):
        return math.isclose(got, float(str(want)), rel_tol=1e-12)
    if isinstance(got, float):
        return str(got) == str(float(str(want)))
    return bool((got.hex() if isinstance(got, bytes) else got) == want)
