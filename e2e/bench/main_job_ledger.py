"""The ledger of main_job.py: an Iceberg table made from the benchmark's orders, and finance reports on it."""

ROWS = ("SELECT lo_orderkey AS entry, lo_linenumber AS line, lo_orderdate AS posted, lo_partkey % 400 AS account, lo_suppkey AS vendor, "
        "lo_revenue - lo_supplycost * lo_quantity AS amount FROM lineorder")
TABLE = "lake.finance.journal"
REPORTS = {
    "trial balance": "SELECT account, sum(CASE WHEN amount > 0 THEN amount END), sum(CASE WHEN amount < 0 THEN amount END) "
                     "FROM {journal} WHERE amount <> {n} GROUP BY account ORDER BY account",
    "spend by country": "SELECT s_nation, sum(amount), count(DISTINCT entry) FROM {journal} JOIN supplier ON vendor = s_suppkey "
                        "WHERE amount <> {n} GROUP BY s_nation ORDER BY s_nation",
    "largest entries": "SELECT entry, sum(amount) AS total FROM {journal} WHERE amount <> {n} GROUP BY entry "
                       "ORDER BY total DESC, entry LIMIT 10",
}


def statements(s3: dict[str, str]) -> list[str]:
    """They can run again."""
    properties = {"type": "iceberg", "iceberg.catalog.type": "hadoop", "iceberg.catalog.warehouse": "s3://roost/lake",
                  **{f"aws.s3.{key}": value for key, value in s3.items()}}
    listed = ", ".join(f"'{key}' = '{value}'" for key, value in properties.items())
    return [f"CREATE EXTERNAL CATALOG IF NOT EXISTS lake PROPERTIES ({listed})",
            "CREATE DATABASE IF NOT EXISTS lake.finance",
            f"CREATE TABLE IF NOT EXISTS {TABLE} (entry BIGINT, line INT, posted INT, account INT, vendor INT, amount BIGINT) "
            "PARTITION BY bucket(entry, 6)",
            f"INSERT OVERWRITE {TABLE} {ROWS}"]


def report(number: int, journal: str = TABLE) -> str:
    """Each number gives another statement, so that no cache answers it."""
    return list(REPORTS.values())[number % len(REPORTS)].format(n=number, journal=journal)
