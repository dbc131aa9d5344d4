"""The forms of a table that is sorted by `account`, and how many rows a filter on that skips."""
import re
from typing import Any

STORAGE = {"local": "PROPERTIES ('replication_num' = '1')", "shared": "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"}
BY_ACCOUNT, BY_ID = "account VARCHAR(20), id BIGINT", "id BIGINT, account VARCHAR(20)"
FORMS = {"duplicate": (BY_ACCOUNT, "DUPLICATE KEY (account)"), "ordered": (BY_ID, "ORDER BY (account)"),
         "primary": (BY_ACCOUNT, "PRIMARY KEY (account, id)"), "primary_ordered": (BY_ID, "PRIMARY KEY (id) ORDER BY (account)")}
ACCOUNT = "concat('A', 1000 + x * 7919 % 1000)"


def series(rows: int) -> str:
    return f"TABLE(generate_series(1, {rows})) AS g(x)"


def skipped(engine: Any, table: str, condition: str = "account = 'A1500'", by: str = "zone maps") -> int:
    """A CN may report this only once it has cached the columns."""
    def report() -> re.Match[str] | None:
        return re.search(r"the scan skipped[^;']*", str(engine.sql(f"EXPLAIN ANALYZE SELECT sum(id) FROM {table} WHERE {condition}")))

    return sum(map(int, re.findall(rf"(\d+) by (?:{by})", engine.wait("the scan's report", report)[0])))
