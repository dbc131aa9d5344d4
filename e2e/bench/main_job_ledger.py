"""The ledger of main_job.py: a shared-data Primary Key table made from the benchmark's orders, and finance reports on it."""

ROWS = ("SELECT lo_orderkey AS entry, lo_linenumber AS line, lo_orderdate AS posted, lo_partkey % 400 AS account, lo_suppkey AS vendor, "
        "lo_revenue - lo_supplycost * lo_quantity AS amount FROM lineorder")
DEFINITION = ("CREATE TABLE IF NOT EXISTS journal (entry BIGINT NOT NULL, line INT NOT NULL, posted INT, account INT, vendor INT, "
              "amount BIGINT) PRIMARY KEY (entry, line) DISTRIBUTED BY HASH(entry) BUCKETS 6 "
              "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
REPORTS = {
    "trial balance": "SELECT account, sum(CASE WHEN amount > 0 THEN amount END), sum(CASE WHEN amount < 0 THEN amount END) "
                     "FROM journal WHERE amount <> {n} GROUP BY account ORDER BY account",
    "spend by country": "SELECT s_nation, sum(amount), count(DISTINCT entry) FROM journal JOIN supplier ON vendor = s_suppkey "
                        "WHERE amount <> {n} GROUP BY s_nation ORDER BY s_nation",
    "largest entries": "SELECT entry, sum(amount) AS total FROM journal WHERE amount <> {n} GROUP BY entry "
                       "ORDER BY total DESC, entry LIMIT 10",
}


def report(number: int) -> str:
    """Each number gives another statement, so that no cache answers it."""
    return list(REPORTS.values())[number % len(REPORTS)].format(n=number)
