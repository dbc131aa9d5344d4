"""Random tables for foreign writers, and a model that answers filters from the rows that were written."""
import dataclasses
import datetime
import decimal
import math
import operator
import random
import zoneinfo
from collections.abc import Callable
from typing import Any

import numpy as np
import pyarrow as pa

EPOCH, MICROSECOND = datetime.datetime(1970, 1, 1), datetime.timedelta(microseconds=1)
FIRST, LAST = ((time - EPOCH) // MICROSECOND for time in (datetime.datetime.min, datetime.datetime(9999, 12, 31, 23, 59, 59)))
HOUR = 3600 * 10**6
ZONES = ["America/New_York", "Asia/Tokyo", "UTC"]
COMPARISONS = {"<": operator.lt, "<=": operator.le, "=": operator.eq, "<>": operator.ne, ">=": operator.ge, ">": operator.gt}


def cents(n: int) -> decimal.Decimal:
    return decimal.Decimal(f"{n}e-2")


# The type, an ordinary value made of a number below 100, and the values that writers and readers get wrong.
KINDS: dict[str, tuple[pa.DataType, Callable[[int], Any], list[Any]]] = {
    "flag": (pa.bool_(), lambda n: True, [False]),
    "int": (pa.int32(), int, [-2**31, -1, 2**31 - 1]),
    "unsigned": (pa.uint64(), int, [2**63, 2**64 - 1]),
    "double": (pa.float64(), float, [math.nan, -2.5]),
    "narrow": (pa.decimal128(12, 2), cents, [cents(-50000), cents(-1)]),
    "wide": (pa.decimal128(38, 2), cents, [cents(-50000), cents(-10**30)]),
    "text": (pa.string(), lambda n: f"vendor number {n:02}", ["", "été", "z" * 90]),
    "day": (pa.date32(), lambda n: datetime.date(2026, 1, 1) + datetime.timedelta(n), [datetime.date.min, datetime.date.max]),
    "instant": (pa.timestamp("us", "UTC"), lambda n: (490_000 + 97 * n) * HOUR, [FIRST + 12 * HOUR, -1, LAST - 9 * HOUR, LAST + 5 * HOUR]),
}
SHAPES = ["rare", "late", "gaps"]
NESTED = ["double_rare", "text_gaps", "narrow_rare"]


@dataclasses.dataclass
class Column:
    kind: str
    values: list[Any]  # the last is None
    rows: Any  # positions in values

    def array(self) -> pa.Array:
        return pa.array(self.values, KINDS[self.kind][0]).take(self.rows)

    def seen(self, zone: str, drops_nan: bool) -> list[Any]:
        """The values as a session in that zone compares them. Times are microseconds, since some are beyond the year 9999."""
        if self.kind == "double":
            return [v if v == v else None if drops_nan else math.inf for v in self.values]  # NaN is the greatest value
        return [local(v, zone) if self.kind == "instant" and v is not None else v for v in self.values]


def local(instant: int, zone: str) -> int:
    near = (EPOCH + min(max(instant, FIRST + 48 * HOUR), LAST - 48 * HOUR) * MICROSECOND).replace(tzinfo=datetime.UTC)
    return instant + (near.astimezone(zoneinfo.ZoneInfo(zone)).utcoffset() or datetime.timedelta()) // MICROSECOND


def has_literal(kind: str, value: Any) -> bool:
    return value is not None and value != math.inf and (kind != "instant" or FIRST <= value <= LAST)


def returned(kind: str, value: Any) -> Any:
    return EPOCH + value * MICROSECOND if kind == "instant" and value is not None else value


def literal(kind: str, value: Any) -> str:
    return f"'{returned(kind, value)}'" if kind in ("text", "day", "instant") else str(value)


def column(r: random.Random, kind: str, shape: str, n: int) -> Column:
    """rare: odd values and NULLs throughout. late: odd values only in the last pages. gaps: every second or third row is NULL."""
    _, ordinary, odd = KINDS[kind]
    values = [ordinary(i) for i in r.sample(range(1, 100), 20)] + odd + [None]
    numbers = np.random.default_rng(r.getrandbits(32))
    rows = numbers.integers(20, size=n)
    places = numbers.integers(0 if shape != "late" else n * r.randint(70, 80) // 100, n, size=n // 1000 + 9)
    rows[places] = numbers.integers(20, len(values) - (shape == "late"), size=len(places))
    if shape == "gaps":
        rows[::r.choice([2, 3])] = len(values) - 1
    return Column(kind, values, rows)


def columns(r: random.Random, n: int) -> dict[str, Column]:
    """The struct `s` has a copy of each column of the shape "late", and `s.t` of some others. Their `id` is NULL where the struct is."""
    made = {f"{kind}_{shape}": column(r, kind, shape, n) for kind in KINDS for shape in SHAPES}
    outer = np.random.default_rng(r.getrandbits(32)).integers(40, size=n) == 0
    outer[n // 3:n // 2] = True
    for struct, names, absent in ("s", [f"{kind}_late" for kind in KINDS], outer), ("s.t", NESTED, outer | (np.arange(n) % 7 == 0)):
        for name, c in [(name, made[name]) for name in names] + [("id", made["int_late"])]:
            made[f"{struct}.{name}"] = Column(c.kind, c.values, np.where(absent, len(c.values) - 1, c.rows))
    return made


def struct_of(arrays: dict[str, pa.Array], path: str) -> pa.Array:
    """Its member `id` is required."""
    members = {name.rpartition(".")[2]: array for name, array in arrays.items() if name.rpartition(".")[0] == path}
    fields = [pa.field(name, array.type, nullable=name != "id") for name, array in members.items()]
    filled = members | {"id": members["id"].fill_null(0)}
    return pa.StructArray.from_arrays(list(filled.values()), fields=fields, mask=members["id"].is_null())


def table(of: dict[str, Column]) -> pa.Table:
    """`id` and `r.id` are the row's number."""
    arrays = {name: c.array() for name, c in of.items()}
    arrays["id"] = arrays["r.id"] = pa.array(np.arange(len(next(iter(of.values())).rows)))
    for path in "r", "s.t", "s":
        arrays[path] = struct_of(arrays, path)
    return pa.table({name: array for name, array in arrays.items() if "." not in name})


def filters(r: random.Random, kind: str, seen: list[Any]) -> list[tuple[str, list[bool]]]:
    """Conditions on {0}, each with the values that pass. The first ones are those that false statistics change most often."""
    def compare(sign: str, value: Any) -> tuple[str, list[bool]]:
        return f"{{0}} {sign} {literal(kind, value)}", [v is not None and COMPARISONS[sign](v, value) for v in seen]
    usable = [v for v in seen if has_literal(kind, v)]
    return [compare("<", min(seen[:20])), compare(">", max(seen[:20])), ("{0} IS NOT NULL", [v is not None for v in seen]),
            ("{0} IS NULL", [v is None for v in seen]), *(compare(sign, r.choice(usable)) for sign in r.sample(list(COMPARISONS), 6))]
