"""Formulas of finance reports over a ledger, each with its ideal values: only round() and its like drop digits."""

import dataclasses
import math
import operator
import random
from collections.abc import Callable, Sequence
from fractions import Fraction
from typing import Any

from value_oracle import rounded

ROWS, GROUPS = 12, 3
# The type, the number of distinct values, and their unit.
COLUMNS = {"net": ("DECIMAL(18, 2)", 999999937, "0.01"), "amount": ("DECIMAL(18, 4)", 999999929, "0.0001"),
           "booked": ("DECIMAL(19, 4)", 99999989, "0.001"), "total": ("DECIMAL(38, 2)", 999999893, "0.01"),
           "rate": ("DECIMAL(12, 6)", 1999993, "0.000001"), "percent": ("DECIMAL(9, 6)", 19999999, "0.000001"),
           "qty": ("INT", 251, "1"), "cents": ("BIGINT", 999999883, "1"), "weight": ("FLOAT", 13, "0.25")}
STEP = 2654435761
# The statement for a list of formulas, by their shape.
SHAPES = {"rows": "SELECT id, {0} FROM ledger", "groups": "SELECT g AS id, {0} FROM ledger GROUP BY g",
          "union": f"SELECT g AS id, {{0}} FROM ledger GROUP BY g UNION ALL SELECT g + {GROUPS}, {{1}} FROM ledger GROUP BY g"}


def ledger(rows: int) -> str:
    columns = [f"CAST((n * {STEP} % {count} + 1) * {unit} AS {kind}) AS {name}" for name, (kind, count, unit) in COLUMNS.items()]
    return (f"CREATE TABLE ledger AS SELECT n AS id, n % {GROUPS} AS g, if(n % 2 = 0, 'EUR', 'USD') AS currency, {', '.join(columns)} "
            f"FROM TABLE(generate_series(1, {rows})) s(n)")


@dataclasses.dataclass(frozen=True)
class Formula:
    sql: str
    values: tuple[Any, ...]
    traits: frozenset[str] = frozenset()  # by which a correction names the formulas that it applies to
    second: str = ""  # of a UNION


def statement(shape: str, formulas: Sequence[Formula]) -> str:
    return SHAPES[shape].format(", ".join(f"{f.sql} AS v{i}" for i, f in enumerate(formulas)), ", ".join(f.second for f in formulas))


def apply(form: str, compute: Callable[..., Any], *operands: Formula, trait: str = "") -> Formula:
    values = tuple(compute(*row) for row in zip(*(f.values for f in operands), strict=False))
    return Formula(form.format(*(f.sql for f in operands)), values, frozenset(trait.split()).union(*(f.traits for f in operands)))


def leaf(text: str) -> Formula:
    if text not in COLUMNS:
        return Formula(text, (Fraction(text),) * ROWS, frozenset(["exponent"] * ("e" in text)))
    _, count, unit = COLUMNS[text]
    return Formula(text, tuple((n * STEP % count + 1) * Fraction(unit) for n in range(1, ROWS + 1)), frozenset([text]))


def quotient_trait(a: Formula) -> str:
    return "quotient quotient-of-rounded" if "round" in a.traits else "quotient"


def binary(op: str, a: Formula, b: Formula) -> Formula:
    compute = {"+": operator.add, "-": operator.sub, "*": operator.mul, "/": operator.truediv}[op]
    return apply(f"({{}} {op} {{}})", compute, a, b, trait=quotient_trait(a) if op == "/" else "")


class Generator:
    def __init__(self, rng: random.Random) -> None:
        self.rng = rng

    def pick(self, texts: str) -> Formula:
        return leaf(self.rng.choice(texts.split()))

    def round(self, a: Formula) -> Formula:
        name, places = self.rng.choice(["round"] * 5 + ["truncate"]), self.rng.choice([2, 2, 2, 0, 4])
        return apply(f"{name}({{}}, {places})", lambda x: rounded(x, places, name), a, trait="round")

    def merge(self, a: Formula, b: Formula, condition: Formula) -> Formula:
        forms: list[tuple[str, Callable[..., Any]]] = [
            ("CASE WHEN {2} THEN {0} ELSE {1} END", lambda x, y, c: x if c else y), ("if({2}, {0}, {1})", lambda x, y, c: x if c else y),
            ("coalesce({0}, {1})", lambda x, _y, _c: x), ("greatest({0}, {1})", lambda x, y, _c: max(x, y))]
        return apply(*self.rng.choice(forms), a, b, condition, trait="merge")

    def factor(self) -> Formula:
        how = self.rng.randrange(8)
        if how == 0:
            return binary("+", leaf("1"), binary("/", leaf("percent"), leaf("100")))
        if how == 1:
            return binary("/", self.round(leaf("percent")), self.pick("100 36500"))
        return self.pick("rate rate rate qty 1.19 0.075")

    def amount(self, depth: int) -> Formula:
        if depth <= 0:
            return self.pick("net amount booked " * 3 + "total")
        a, how = self.amount(depth - 1), self.rng.choice(["+", "-", "*", "*", "/", "round", "convert", "merge", "merge"])
        if how in "+-":
            return binary(how, a, self.amount(self.rng.randrange(depth)))
        if how in "*/":
            return binary(how, a, self.factor() if how == "*" else self.pick("rate qty 12 365 1.19 1e3 1e6"))
        if how == "merge":
            return self.merge(a, self.amount(self.rng.randrange(depth)),
                              Formula("currency = 'EUR'", tuple(n % 2 == 0 for n in range(1, ROWS + 1))))
        return self.round(a if how == "round" else binary("*", a, leaf("rate")))

    def rows(self) -> Formula:
        how = self.rng.randrange(20)
        if how == 0:
            return binary("/", self.pick("qty cents net"), self.pick("1e9 1e12 3.6e6"))
        if how == 1:
            whole = apply(self.rng.choice(["floor({})", "ceil({})"]), math.floor, self.pick("qty cents"), trait="floor")
            return binary(self.rng.choice("*/"), whole, self.pick("10000000 36500.0 rate"))
        if how == 2:
            return binary("*", self.amount(0), leaf("weight"))
        if how == 3:
            a = growth = binary("+", leaf("1"), binary("/", leaf("percent"), leaf("100")))
            for _ in range(self.rng.randint(3, 6)):
                a = binary("*", a, growth)
            a = apply("({} * {})", operator.mul, a, leaf("net"), trait="compounded")
            return self.round(a) if self.rng.random() < 0.5 else a
        return self.amount(self.rng.randint(1, 3))

    def aggregate(self) -> Formula:
        a, name = self.amount(self.rng.randrange(3)), self.rng.choice(["sum", "sum", "avg", "max"])
        groups = [a.values[(g - 1) % GROUPS::GROUPS] for g in range(GROUPS)]
        values = tuple(max(group) if name == "max" else sum(group) / (len(group) if name == "avg" else 1) for group in groups)
        return Formula(f"{name}({a.sql})", values, a.traits.union(quotient_trait(a).split() if name == "avg" else []))

    def groups(self) -> Formula:
        a, how = self.aggregate(), self.rng.randrange(4)
        if how < 2:
            return self.merge(a, self.aggregate(), Formula("g = 0", tuple(g == 0 for g in range(GROUPS))))
        return a if how == 2 else self.round(binary("/", a, self.pick("12 1e6")))

    def union(self) -> Formula:
        a, b = self.aggregate(), self.aggregate()
        return Formula(a.sql, a.values + b.values, a.traits | b.traits | {"merge"}, b.sql)
