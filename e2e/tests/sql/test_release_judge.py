"""Formulas on money have the same values and types through every interface, and in earlier releases except for CORRECTIONS and CONFLICTS.
Before 0.4.2 an overflow widened all columns, so a formula may instead match what it gave there alone.

ROOST_SEED picks another sample, and ROOST_FORMULAS its size.
"""
import collections
import contextlib
import os
from fractions import Fraction
from typing import NamedTuple

import pytest

from engine_fixture import BUILD
from faults_fixture import rng
from interfaces import Column, Interfaces, Release
from money_generator import ROWS, Formula, Generator, ledger, statement
from releases import release
from tools.tiers import PREVIOUS_RELEASE
from value_oracle import rounded

EXPORTED_PLACES = 18
COMPACTING = "flight", "download"
SHAPES = ["rows", "groups", "rows", "union", "rows"]
V1, V2 = "375d6c57", "8a75aafb"


class Difference(NamedTuple):
    formula: Formula
    interface: str
    old: Column
    new: Column

    def has(self, *traits):
        return bool(self.formula.traits.intersection(traits))

    def kinds(self, old, new):
        return self.old.kind in old.split() and self.new.kind in new.split()

    def error(self, column):
        return max(abs(v - ideal) for v, ideal in zip(column.values, self.formula.values, strict=True))

    def is_as_exact(self, places=EXPORTED_PLACES):
        return None not in self.new.values and (None in self.old.values or
                                                self.error(self.new) <= self.error(self.old) + Fraction(1, 10**places))

    def has_more_places(self):
        """Two roundings can cancel out, so the last of the old places may get worse."""
        return (self.kinds("decimal string", "decimal") and self.new.scale >= self.old.scale and
                self.is_as_exact(self.old.scale if self.old.kind == "decimal" else 8))

    def is_rounded_export(self):
        return (self.interface == "export" and self.kinds("decimal", "decimal") and
                self.old.scale > self.new.scale == EXPORTED_PLACES and self.is_as_exact())

    def may_be_wide(self, commit):
        if self.new.wide <= self.old.wide:
            return True
        return needs_more_digits(self.new) if commit == V2 and self.old.kind == "decimal" else has_many_places(self.formula, self.new)


def has_many_places(formula, column):
    return column.scale > (18 if "total" in formula.traits else 22)


def needs_more_digits(column):
    room = 38 - len(str(int(max(map(abs, column.values)))))
    return any(rounded(v, room) != v for v in column.values)


# The releases that have the fault, and the differences that its correction explains.
CORRECTIONS = {
    "a statement that failed succeeds": ((V1, V2), lambda d: d.old.kind == "error"),
    "arithmetic with a FLOAT is done in DOUBLE":
        ((V1, V2), lambda d: d.has("weight") and d.kinds("float double", "double") and d.is_as_exact()),
    "ordinary money has 38 digits": ((V2,), lambda d: d.old._replace(wide=False) == d.new),
    "exports hold numbers": ((V2,), lambda d: d.interface == "export" and d.kinds("string", "decimal") and d.is_as_exact()),
    "downloads hold wide values": ((V2,), lambda d: d.interface == "download" and d.old.wide and d.is_as_exact()),
    "a product fits its 76 digits": ((V2,), lambda d: d.kinds("decimal", "decimal") and d.new.scale >= 56 and d.is_as_exact(45)),
    "quotients keep their digits": ((V2,), lambda d: d.has("quotient-of-rounded", "exponent") and d.has_more_places()),
    "1e6, floor(integer) and arithmetic above 38 digits are exact types":
        ((V1,), lambda d: d.has("exponent", "floor", "merge", "compounded") and d.kinds("double", "decimal int") and d.is_as_exact(6)),
    "floor(integer) divided by a decimal is not NULL": ((V1,), lambda d: d.has("floor") and None in d.old.values and d.is_as_exact()),
    "round() of 38 digits has the places that it is given":
        ((V1,), lambda d: {"round", "total"} <= d.formula.traits and d.new.scale > d.old.scale and d.has_more_places()),
    "round() of a quotient rounds once":
        ((V1, V2, PREVIOUS_RELEASE), lambda d: {"round", "quotient"} <= d.formula.traits and d.old.kind == d.new.kind and
         d.old.scale == d.new.scale and d.is_as_exact()),
    "a common type drops no digits": ((V1,), lambda d: d.has("merge") and d.has_more_places()),
}
# No corrections: 0.1, 0.2 and 0.3.0 each give a product that a quotient's places widen another scale, so none matches them all.
CONFLICTS = {
    "exports keep the 18 places of 0.3.0": ((V1, V2), lambda d: d.has("quotient-of-rounded", "exponent") and d.is_rounded_export()),
    "a decimal128 omits trailing zeros":
        ((V1, V2), lambda d: d.has("quotient-of-rounded", "exponent") and d.interface in COMPACTING and d.kinds("decimal", "decimal") and
         not d.new.wide and d.old.scale > d.new.scale >= EXPORTED_PLACES and d.is_as_exact(d.old.scale)),
}


def read(interfaces, name, shape, formulas):
    try:
        return getattr(interfaces, name)(statement(shape, formulas))
    except interfaces.errors as error:
        if len(formulas) == 1:
            return [Column("error", (str(error)[:200],))]
    half = len(formulas) // 2
    return read(interfaces, name, shape, formulas[:half]) + read(interfaces, name, shape, formulas[half:])


def agrees(interface, column, text, formula, wide):
    widened = formula.traits & {"quotient-of-rounded", "exponent"} and has_many_places(formula, text) and column.scale < text.scale
    if interface in COMPACTING and widened and not column.wide and column.scale >= EXPORTED_PLACES:
        text = text._replace(scale=column.scale)
    if interface == "export" and (wide or widened):
        scale = min(text.scale, EXPORTED_PLACES)
        text = Column("decimal", tuple(rounded(v, scale) for v in text.values), scale)
    return column._replace(wide=False) == text


def correction_of(commit, d):
    if d.new.kind == "error" and None in d.old.values and None not in d.formula.values and "out of range" in d.new.values[0]:
        return "a quotient that overflows is an error, not NULL"
    if d.new.kind == "error" or not d.may_be_wide(commit):
        return None
    return next((name for name, (commits, explains) in (CORRECTIONS | CONFLICTS).items() if commit in commits and explains(d)), None)


def fault(against, d):
    at = next((i for i, (a, b) in enumerate(zip(d.old.values, d.new.values, strict=False)) if a != b), 0)
    shown = [f"{c.kind}{'256' * c.wide}({c.scale}) {float(v) if isinstance(v := c.values[at], Fraction) else v}" for c in (d.new, d.old)]
    return f"{d.formula.sql} {d.formula.second}: {shown[0]} in {d.interface}, but {shown[1]} in {against}"


def judge(readers, names, shape, formulas, corrected):
    found = {commit: {name: read(reader, name, shape, formulas) for name in names} for commit, reader in readers.items()}
    current = found.pop("")
    for i, formula in enumerate(formulas):
        faults, text = {}, current["text"][i]
        for name in names:
            new = current[name][i]
            if new.kind != text.kind or new.kind != "error" and not agrees(name, new, text, formula, current["flight"][i].wide):
                faults.setdefault("text", Difference(formula, name, text, new))
            for commit, old in found.items():
                d = Difference(formula, name, old[name][i], new)
                if d.old == d.new or d.kinds("error", "error"):
                    corrected["both fail" if new.kind == "error" else "equal"] += 1
                elif correction := correction_of(commit, d):
                    corrected[correction] += 1
                elif (alone := read(readers[commit], name, shape, [formula])[0]) == new or correction_of(commit, d._replace(old=alone)):
                    corrected["another column's overflow changes nothing"] += 1
                else:
                    faults.setdefault(commit, d)
        yield from map(fault, faults, faults.values())


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(("commits", "count", "browser"), [
    pytest.param([PREVIOUS_RELEASE], 50, False, id="previous"),
    pytest.param([], 100, True, id="downloads", marks=pytest.mark.long("clients")),
    pytest.param([V1, V2, PREVIOUS_RELEASE], 4000, True, id="all", marks=pytest.mark.soak)])
def test_formulas(commits, count, browser):
    make, faults, corrected = Generator(rng("money")), [], collections.Counter()
    programs = {"": BUILD} | {commit: release(commit) for commit in commits}
    with contextlib.ExitStack() as stack:
        engines = {commit: stack.enter_context(Release(folder, s3=not commit)) for commit, folder in programs.items()}
        readers = {commit: Interfaces(stack, e, engines[""].conf("fe")["aws_s3_endpoint"], browser) for commit, e in engines.items()}
        for reader in readers.values():
            reader.cursor.execute(ledger(ROWS))
        count = int(os.environ.get("ROOST_FORMULAS", count))
        batch = 25 if count >= 1000 else 10
        for n in range(count // batch):
            shape = SHAPES[n % len(SHAPES)]
            formulas = [getattr(make, shape)() for _ in range(batch)]
            for found in judge(readers, Interfaces.NAMES + ("download",) * browser, shape, formulas, corrected):
                print(f"batch {n}: {found}", flush=True)
                faults.append(found)
    print(corrected)
    assert not faults, f"{len(faults)} differences; the shortest:\n" + "\n".join(sorted(faults, key=len)[:40])
    assert corrected["both fail"] <= corrected["equal"] / 20


@pytest.mark.long("clients")
def test_stored_columns_and_views_keep_their_types():
    def types():
        with e.connect(database="d") as link, link.cursor() as cursor:
            for sql in "DESC v", "DESC t", "SELECT *, typeof(euros) FROM v ORDER BY id", "SELECT * FROM outer_view", "SELECT * FROM t":
                cursor.execute(sql)
                yield cursor.description, sorted(cursor.fetchall())

    with Release(release(V2), s3=True) as e, contextlib.ExitStack() as stack:
        with e.connect(autocommit=True) as link, link.cursor() as cursor:
            for sql in ("CREATE DATABASE d", "USE d", ledger(ROWS),
                        "CREATE VIEW v AS SELECT id, if(currency = 'EUR', amount, round(amount * rate, 2)) euros FROM ledger",
                        "CREATE VIEW outer_view AS SELECT max(euros) m FROM v", "CREATE TABLE t AS SELECT * FROM v"):
                cursor.execute(sql)
        before = list(types())
        e.upgrade_stopped()
        e.wait("the BE is back", lambda: e.sql("SELECT * FROM d.t"))
        assert list(types()) == before
        assert e.scalar("SELECT typeof(sum(euros)) FROM d.v") == "decimal128(38, 4)"
        assert not Interfaces(stack, e, e.conf("fe")["aws_s3_endpoint"], browser=False).flight("SELECT * FROM d.v")[0].wide
