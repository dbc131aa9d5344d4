"""Compares query results with those of DuckDB."""

import datetime
import decimal
import math
import os

from engine_fixture import REPO

SEED = int(os.environ.get("ROOST_SEED", "7"))


def literal(v):
    return "NULL" if v is None else repr(v) if isinstance(v, (int, float)) else f"'{v}'"


def normal(v):
    if isinstance(v, bool):
        return int(v)
    if isinstance(v, decimal.Decimal):
        return float(v)
    if isinstance(v, datetime.datetime):
        return v.isoformat(" ")
    if isinstance(v, datetime.date):
        return f"{v.isoformat()} 00:00:00"
    return v


def same(a, b):
    a, b = normal(a), normal(b)
    if isinstance(a, (int, float)) and isinstance(b, (int, float)):
        return math.isclose(a, b, rel_tol=1e-9, abs_tol=1e-9)
    return a == b


def key(row):
    return [(v is not None, f"{v + 0:.10g}" if isinstance(v, (int, float)) else str(v)) for v in map(normal, row)]


def compare(sql, got, want):
    if "order by" not in sql.rsplit(")", 1)[-1]:
        got, want = sorted(got, key=key), sorted(want, key=key)
    assert len(got) == len(want), (sql, got[:5], want[:5])
    for a, b in zip(got, want):
        assert len(a) == len(b) and all(map(same, a, b)), (sql, a, b)
