"""A model of the type rules in docs/decimals.md, which uses exact fractions and shares no code with the engine.

An expression has its SQL, its type, and its value in each row of a table. An operation that overflows gives FAILS.
"""

import dataclasses
import datetime
import functools
import math
import operator
from collections.abc import Callable, Sequence
from fractions import Fraction
from typing import Any

FAILS = "an error"
NARROW, WIDE, WIDE_PLACES, WIDE_DIGITS, SUMMED_PLACES = 38, 76, 152, 300, 18
ORDINARY_DIGITS, AMPLE_DIGITS, EXTENDED_DIGITS, PRODUCT_PLACES = 16, 20, 12, 56
INTEGERS = {3: "TINYINT", 5: "SMALLINT", 10: "INT", 19: "BIGINT", 39: "LARGEINT"}
INTEGER_BITS = {3: 7, 5: 15, 10: 31, 19: 63, 39: 127}
COMPARISONS = {"=": operator.eq, "<>": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


class UndefinedError(Exception):
    """The rules do not fix one answer, so the generator tries another expression."""


@dataclasses.dataclass(frozen=True)
class Type:
    kind: str  # integer, decimal, boolean, varchar, date, datetime, time, json or null
    precision: int = 0  # of an integer: its digits
    scale: int = 0
    # Of a computed decimal:
    needed: int = dataclasses.field(default=0, compare=False)  # integer digits of ordinary values
    unrounded: int = dataclasses.field(default=0, compare=False)  # the scale before round()
    exponent: int = dataclasses.field(default=0, compare=False)  # places that it adds as a divisor
    narrowed: bool = dataclasses.field(default=False, compare=False)  # from over 38 digits
    extended: bool = dataclasses.field(default=False, compare=False)  # by the further places of a quotient

    @property
    def needs(self) -> int:
        return self.needed or self.digits

    @property
    def places(self) -> int:
        return max(self.scale, self.unrounded)

    @property
    def digits(self) -> int:
        return self.precision - self.scale

    @property
    def wide(self) -> bool:
        return self.kind == "decimal" and self.precision > NARROW

    @property
    def sql(self) -> str:
        if self.kind == "integer":
            return INTEGERS[self.precision]
        return f"DECIMAL({self.precision}, {self.scale})" if self.kind == "decimal" else self.kind.upper()

    def holds(self, value: Any) -> bool:
        return self.kind != "decimal" or value is None or abs(value) < 10**self.digits


BOOLEAN, VARCHAR, DATE, DATETIME, TIME, JSON, NULL = map(Type, ["boolean", "varchar", "date", "datetime", "time", "json", "null"])
BIGINT = Type("integer", 19)


@dataclasses.dataclass(frozen=True)
class Expr:
    form: str  # with {0}, {1}… for the operands
    operands: tuple[Expr, ...]
    type: Type
    values: tuple[Any, ...]
    column: bool = False
    exact: tuple[Any, ...] = ()  # of a quotient or an average: its values before rounding
    passed: tuple[Any, ...] = ()  # The same, for a choice or a sign that passes a quotient on.

    @functools.cached_property
    def fails(self) -> bool:
        return any(v is FAILS for v in self.values)

    @functools.cached_property
    def sql(self) -> str:
        return self.form.format(*(e.sql for e in self.operands))

    def constant(self, row: int) -> str:
        """The SQL with that row's values in place of the columns."""
        return typed_literal(self.values[row], self.type) if self.column else self.form.format(*(e.constant(row) for e in self.operands))


def decimal(precision: int, scale: int) -> Type:
    return Type("decimal", precision, scale)


def text(value: Any, t: Type) -> str | None:
    """As a client receives the value."""
    if value is None:
        return None
    if t.kind in ("integer", "decimal", "boolean"):
        digits = str(abs(int(value * 10**t.scale))).rjust(t.scale + 1, "0")
        return "-" * (value < 0) + (f"{digits[:-t.scale]}.{digits[-t.scale:]}" if t.scale else digits)
    if t == TIME:
        return f"{'-' * (value < 0)}{abs(value) // 3600:02}:{abs(value) // 60 % 60:02}:{abs(value) % 60:02}"
    if t == JSON:
        return repr(float(value)) if value.denominator > 1 else str(value)
    return str(value.date() if t == DATE else value)


def typed_literal(value: Any, t: Type) -> str:
    quoted = "NULL" if value is None else f"'{text(value, t)}'"
    return f"parse_json({quoted})" if t == JSON else f"CAST({quoted} AS {t.sql})"


def number(written: str, rows: int) -> Expr:
    value = Fraction(written)
    mantissa, _, exponent = written.partition("e")
    if written.lstrip("-").isdigit():
        t = Type("integer", next(digits for digits, bits in INTEGER_BITS.items() if -2**bits <= value < 2**bits))
    else:
        scale = max(len(mantissa.partition(".")[2]) - int(exponent or 0), 0)
        t = decimal(max(len(str(abs(int(value))).lstrip("0")) + scale, 1), scale)
        if exponent and t.digits > 1:
            t = dataclasses.replace(t, exponent=t.digits - 1 + 6 * (abs(value) != 10**(t.digits - 1)))
    return Expr(written, (), t, (value,) * rows)


def apply(form: str, t: Type, compute: Callable[..., Any], *operands: Expr, strict: bool = True) -> Expr:
    """Whether a failing operand is evaluated depends on the plan, so only the outermost operation may fail."""
    if any(e.fails for e in operands):
        raise UndefinedError
    rows = zip(*(e.values for e in operands), strict=True)
    return Expr(form, operands, t, tuple(None if strict and any(v is None for v in row) else compute(*row) for row in rows))


def rounded(value: Fraction, places: int, how: str = "round") -> Fraction:
    scaled = value * Fraction(10)**places
    whole = {"round": math.trunc(scaled + Fraction(1 if scaled > 0 else -1, 2)), "truncate": math.trunc(scaled),
             "floor": math.floor(scaled), "ceil": math.ceil(scaled)}[how]
    return whole / Fraction(10)**places


def checked(value: Fraction, t: Type, otherwise: str | None = FAILS) -> Any:
    if t.wide and abs(value) * 10**t.scale >= 10**WIDE_DIGITS:
        raise UndefinedError
    if (t.narrowed or t.extended) and not t.wide and not t.holds(value):
        raise UndefinedError  # the whole statement runs again with other types
    return value if t.wide or t.holds(value) else otherwise


def derived(t: Type, most: int, *operands: Type) -> Type:
    """A result of at most `most` integer digits has 38 digits if ordinary values fit."""
    if any(a.wide and not a.needed for a in operands):
        return t
    inherited = any(a.narrowed for a in operands)
    needed = max(min(most, max(ORDINARY_DIGITS, *(a.needs for a in operands)), most if inherited else t.digits), 1)
    narrowed = max(needed, min(needed, AMPLE_DIGITS) + t.scale) <= NARROW if t.wide else inherited
    return Type("decimal", min(t.precision, NARROW) if narrowed else t.precision, t.scale, needed,
                min(max(a.places for a in operands), SUMMED_PLACES), 0, narrowed, any(a.extended for a in operands))


def computed(precision: int, scale: int, most: int, *operands: Type) -> Type:
    if scale > WIDE_PLACES:
        raise UndefinedError
    t = derived(decimal(max(WIDE, scale), scale), most, *operands)
    if scale > NARROW or any(a.wide or a.narrowed for a in operands) or t.extended and min(t.needs, EXTENDED_DIGITS) + scale > NARROW:
        return t
    return derived(decimal(min(precision, NARROW), scale), most, *operands)


def product_type(a: Type, b: Type) -> Type:
    most = a.needs + b.needs
    kept = max(a.scale, b.scale) if any(t.wide and not t.needed for t in (a, b)) else 0
    t = computed(a.precision + b.precision, min(a.scale + b.scale, max(PRODUCT_PLACES, WIDE - most, kept)), most, a, b)
    return dataclasses.replace(t, unrounded=min(a.places + b.places, SUMMED_PLACES) if t.needed else 0,
                               exponent=min(a.exponent + b.exponent + 6, SUMMED_PLACES) if a.exponent or b.exponent else 0)


def quotient_type(a: Type, b: Type) -> Type:
    usual, unrounded = (s + 6 if s <= 6 else max(s, 12) for s in (a.scale, a.places))
    t = computed(NARROW, max(unrounded, min(a.scale + b.exponent, SUMMED_PLACES)), a.needs + b.scale, a, b)
    return dataclasses.replace(t, unrounded=0, extended=t.extended or t.scale > usual)


def arithmetic(op: str, left: Expr, right: Expr) -> Expr:
    if "decimal" not in (left.type.kind, right.type.kind) or NULL in (left.type, right.type):
        raise UndefinedError
    a, b = (Type("integer", max(e.type.precision, 9), needed=e.type.digits) if e.type.kind == "integer" else e.type
            for e in (left, right))
    scale, most = max(a.scale, b.scale), max(a.needs, b.needs)
    t = {"*": lambda: product_type(a, b), "/": lambda: quotient_type(a, b),
         "%": lambda: computed(NARROW if max(a.precision, b.precision) > 18 else 18, scale, most, a, b), "DIV": lambda: BIGINT,
         }.get(op, lambda: computed(max(a.digits, b.digits) + scale + 1, scale, most + 1, a, b))()

    def compute(x: Fraction, y: Fraction) -> Any:
        if op in "+-*":
            return checked({"+": x + y, "-": x - y, "*": rounded(x * y, t.scale)}[op], t)
        if y == 0:
            return None
        whole = math.trunc(x / y)
        if op == "DIV":
            if abs(whole) >= 10**(WIDE if a.wide or b.wide else NARROW):
                raise UndefinedError
            return Fraction(whole) if abs(whole) < 2**63 else FAILS
        return checked(x - whole * y, t) if op == "%" else checked(rounded(x / y, t.scale), t)

    e = apply(f"({{0}} {op} {{1}})", t, compute, left, right)
    exact = apply("", t, lambda x, y: x / y if y else None, left, right).values if op == "/" else ()
    for factor, other in ((left, right), (right, left)) if op == "*" and not t.wide else ():
        if is_power_of_ten(factor) and (source := other.exact or other.passed) and not other.type.wide:
            passed = tuple(None if v is None else v * factor.values[0] for v in source)
            return dataclasses.replace(e, passed=passed)
    return dataclasses.replace(e, exact=exact)


def is_power_of_ten(e: Expr) -> bool:
    return e.form in ("1", "100", "1e6")


def zeros(e: Expr) -> int:
    """An upper limit of the places by which factors move a quotient."""
    return round(math.log10(e.values[0])) if is_power_of_ten(e) else sum(map(zeros, e.operands))


def rounding(name: str, e: Expr, places: int | None) -> Expr:
    a = e.type
    if a.kind != "decimal":
        raise UndefinedError
    t = computed(NARROW, max(places or 0, 0), a.needs + 1, a)
    if places is None:
        t = dataclasses.replace(t, precision=t.precision if a.wide or t.wide else a.digits + (a.scale > 0), unrounded=0)
    form = f"{name}({{0}}{'' if places is None else f', {places}'})"
    result = apply(form, t, lambda x: checked(rounded(x, places or 0, name), t), e)
    if e.passed and name == "round" and (places or 0) == t.scale < a.scale:
        if t.scale + zeros(e) > a.scale:  # The quotient gets no further places.
            raise UndefinedError
        return dataclasses.replace(result, values=tuple(None if v is None else checked(rounded(v, t.scale), t) for v in e.passed))
    if not e.exact or (name == "round" and (places or 0) != t.scale):
        return result
    if [v is None for v in e.values] != [v is None for v in e.exact]:  # the quotient overflows only with its usual places
        raise UndefinedError
    return dataclasses.replace(result, values=tuple(None if v is None else checked(rounded(v, places or 0, name), t) for v in e.exact))


def convert(value: Any, source: Type, target: Type) -> Any:
    """As CAST does."""
    if value is None or source == target and target.holds(value):
        return value
    if target == VARCHAR:
        return text(value, source)
    if target == DATE:
        return datetime.datetime.combine(value.date(), datetime.time())
    if target.kind == "decimal":
        value = rounded(Fraction(value), target.scale)
    return value if target.holds(value) else None


def cast(e: Expr, t: Type) -> Expr:
    return apply(f"CAST({{0}} AS {t.sql})", t, lambda x: convert(x, e.type, t), e)


def common(*types: Type) -> Type:
    known = [t for t in types if t != NULL]
    kinds = {t.kind for t in known}
    if not known:
        raise UndefinedError
    if kinds <= {"integer", "decimal"} and "decimal" in kinds:
        scale = max(t.scale for t in known)
        full = decimal(max(min(max(t.digits for t in known) + scale, WIDE), scale), scale)
        return dataclasses.replace(derived(full, max(t.needs for t in known), *known), exponent=max(t.exponent for t in known))
    if len(kinds) == 1:
        return max(known, key=lambda t: t.precision)
    return DATETIME if kinds == {"date", "datetime"} else VARCHAR


def merged(value: Any, source: Type, target: Type) -> Any:
    return text(value, source) if target == VARCHAR else value


def choice(form: str, pick: Callable[..., int | None], branches: Sequence[Expr], *others: Expr) -> Expr:
    """pick returns the number of a branch, from the values of the branches and the other operands."""
    t = common(*(e.type for e in branches))
    if t.narrowed and not all(e.fails or all(map(t.holds, e.values)) for e in branches):
        raise UndefinedError

    def compute(*row: Any) -> Any:
        i = pick(*row)
        return None if i is None else merged(row[i], branches[i].type, t)

    result = apply(form, t, compute, *branches, *others, strict=False)
    if t.kind != "decimal" or t.wide or not form.startswith(("CASE", "if", "coalesce")):
        return result
    picked = (pick(*row) for row in zip(*(e.values for e in (*branches, *others)), strict=True))
    sources = [(e.exact or e.passed or e.values) if e.type.scale == t.scale else e.values for e in branches]
    return dataclasses.replace(result, passed=tuple(None if i is None else sources[i][row] for row, i in enumerate(picked)))


def signed(form: str, change: Callable[[Any], Any], e: Expr) -> Expr:
    passed = () if e.type.wide else tuple(None if v is None else change(v) for v in e.exact or e.passed)
    return dataclasses.replace(apply(form, e.type, change, e), passed=passed)


def any_of(*truths: bool | None) -> bool | None:
    return True if any(truths) else None if None in truths else False


def all_of(*truths: bool | None) -> bool | None:
    return False if False in truths else None if None in truths else True


def compared(op: str, x: Any, y: Any) -> bool | None:
    if op == "<=>":
        return bool(x == y)
    return None if x is None or y is None else COMPARISONS[op](x, y)


def aggregate(name: str, e: Expr, groups: Sequence[Sequence[int]]) -> Expr:
    """The result has a row for each group of rows."""
    a = e.type
    if e.fails or a == NULL or name in ("sum", "avg") and a.kind != "decimal":
        raise UndefinedError
    total = computed(NARROW, a.scale if a.wide or a.narrowed else min(a.scale, SUMMED_PLACES), WIDE, a)
    t = {"sum": total, "avg": quotient_type(total, BIGINT)}.get(name, a)

    def compute(rows: Sequence[int]) -> Any:
        values = [e.values[i] for i in rows if e.values[i] is not None]
        if not values or name in ("min", "max"):
            return (min if name == "min" else max)(values, default=None)
        values = [rounded(v, total.scale) for v in values]
        if checked(sum(map(abs, values), Fraction(0)), total) == FAILS:
            raise UndefinedError
        return sum(values) if name == "sum" else checked(rounded(sum(values) / len(values), t.scale), t)

    def mean(rows: Sequence[int]) -> Any:
        values = [rounded(e.values[i], total.scale) for i in rows if e.values[i] is not None]
        return sum(values) / len(values) if values else None

    return Expr(f"{name}({{0}})", (e,), t, tuple(map(compute, groups)), exact=tuple(map(mean, groups)) if name == "avg" else ())
