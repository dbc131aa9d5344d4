"""The steps of close_bench.py, on the tables of ledger.sql.

{table} is a new table in each run. {entity} and {limit} change with each run, which changes a step's result but hardly its work.
"""
from typing import NamedTuple

MONTH, QUARTER, YEAR = (f"posting_date >= '2025-{month}-01'" for month in ("12", "10", "01"))
KEY = ("posting_date", "document_id", "line_no")
COLUMNS = (*KEY, "entity_code", "account_code", "cost_center_code", "currency", "vendor_id", "source", "amount", "memo")
QUARTER_LINES = f"SELECT * FROM journal WHERE {QUARTER}"
LAST_LINES = "SELECT * FROM journal WHERE posting_date >= '2025-12-29'"
OTHER_ENTITIES = "entity_code <> '{entity}'"
SAME_KEY = " AND ".join(f"t.{column} = s.{column}" for column in KEY)


class Write(NamedTuple):
    """Writes the rows of a query, which has a posting_date, to a table."""
    rows: str
    overwrites: bool = False


class Change(NamedTuple):
    """Changes a table that holds QUARTER_LINES."""
    statement: str


class Correction(NamedTuple):
    """Changes one document of the last days in each of several statements. {document} and {amount} differ in each."""
    statement: str
    statements: int = 25


class Question(NamedTuple):
    query: str
    reads_new_table: bool = False  # The table holds QUARTER_LINES, and has just been written.


class Export(NamedTuple):
    rows: str
    file_format: str


class Posting(NamedTuple):
    """Sends rows from a client, in several statements or loads."""
    batches: int
    rows: int  # The rows of each batch.


Step = Write | Change | Correction | Question | Export | Posting

STEPS: dict[str, Step] = {
    "post": Posting(batches=25, rows=4),
    "upload": Posting(batches=2, rows=5000),
    "correct": Correction(
        "UPDATE {table} SET amount = {amount} WHERE posting_date = '2025-12-31' AND document_id = '{document}' AND line_no = 1"),
    "void": Correction("DELETE FROM {table} WHERE posting_date = '2025-12-31' AND document_id = '{document}'"),
    "upsert": Correction(
        "MERGE INTO {table} t USING (SELECT DATE '2025-12-31' AS posting_date, '{document}' AS document_id, 1 AS line_no, "
        "{amount} AS amount) s "
        f"ON {SAME_KEY} WHEN MATCHED THEN UPDATE SET amount = s.amount "
        f"WHEN NOT MATCHED THEN INSERT ({', '.join(KEY)}, amount) VALUES (s.posting_date, s.document_id, s.line_no, s.amount)"),
    "revalue": Write(
        "SELECT max(posting_date) AS posting_date, entity_code, account_code, j.currency, "
        "CAST(round(sum(amount * (ending.rate - posted.rate)), 2) AS DECIMAL(18, 2)) AS gain FROM journal j "
        "JOIN fx posted ON posted.rate_date = posting_date AND posted.currency = j.currency "
        "JOIN fx ending ON ending.rate_date = '2025-12-31' AND ending.currency = j.currency "
        f"WHERE {QUARTER} AND j.currency <> 'C00' AND {OTHER_ENTITIES} GROUP BY 2, 3, 4"),
    "allocate": Write(
        "SELECT max(posting_date) AS posting_date, c.department, report_line, e.country, "
        "CAST(round(sum(amount) * 0.025, 2) AS DECIMAL(18, 2)) AS charged FROM journal j JOIN cost_center c USING (cost_center_code) "
        "JOIN account USING (account_code) CROSS JOIN (SELECT DISTINCT country FROM entity) e "
        f"WHERE {MONTH} AND account_type = 'Operating expense' AND {OTHER_ENTITIES} GROUP BY 2, 3, 4"),
    "archive": Write(f"{QUARTER_LINES} AND {OTHER_ENTITIES}"),
    "restate": Write(
        f"SELECT {', '.join(KEY)}, entity_code, CASE WHEN entity_code = '{{entity}}' THEN 'A000801' ELSE account_code END AS account_code, "
        f"amount, memo FROM journal WHERE {MONTH}", overwrites=True),
    "adjust": Change("UPDATE {table} SET amount = amount + {limit} WHERE source = 'PAYROLL' AND account_code < 'A000810'"),
    "reverse": Change(f"DELETE FROM {{table}} WHERE {MONTH} AND source = 'ASSETS' AND currency = 'C02' AND {OTHER_ENTITIES}"),
    "merge": Change(
        "MERGE INTO {table} t USING (SELECT * FROM journal WHERE posting_date BETWEEN '2025-09-28' AND '2025-10-03' AND line_no = 1 "
        f"AND {OTHER_ENTITIES}) s ON {SAME_KEY} "
        "WHEN MATCHED THEN UPDATE SET amount = s.amount + {limit} "
        f"WHEN NOT MATCHED THEN INSERT VALUES ({', '.join(f's.{column}' for column in COLUMNS)})"),
    "next_report": Question(
        "SELECT entity_code, source, count(*), sum(amount) FROM {table} WHERE amount > {limit} GROUP BY 1, 2", reads_new_table=True),
    "outliers": Question(
        f"SELECT account_code, count(*), max(amount) FROM journal j WHERE {MONTH} AND amount + {{limit}} > "
        f"(SELECT max(amount) FROM journal peer WHERE peer.account_code = j.account_code AND peer.{YEAR}) GROUP BY 1"),
    "match": Question(
        "SELECT paid.currency, count(*), sum(billed.amount) FROM journal billed JOIN journal paid ON paid.entity_code = billed.entity_code "
        "AND paid.currency = billed.currency AND paid.amount BETWEEN billed.amount - 4 * {limit} AND billed.amount + 4 * {limit} "
        f"WHERE billed.{MONTH} AND paid.{QUARTER} AND billed.source = 'AR' AND paid.source = 'GL' GROUP BY 1"),
    "balances": Question(
        "SELECT entity_code, min(balance), max(balance) FROM (SELECT entity_code, sum(amount) OVER (PARTITION BY entity_code, currency "
        f"ORDER BY {', '.join(KEY)}) AS balance FROM journal WHERE {QUARTER} AND {OTHER_ENTITIES}) running GROUP BY 1"),
    "vendors": Question(
        "SELECT source, " + ", ".join(f"count(DISTINCT CASE WHEN month(posting_date) = {n} THEN vendor_id END)" for n in range(1, 13))
        + f" FROM journal WHERE {YEAR} AND {OTHER_ENTITIES} GROUP BY 1"),
    "subtotals": Question(
        "SELECT region, account_type, source, count(*), sum(amount) FROM journal JOIN entity USING (entity_code) "
        f"JOIN account USING (account_code) WHERE {YEAR} AND amount > {{limit}} GROUP BY CUBE (region, account_type, source)"),
    "export_csv": Export(f"SELECT {', '.join(KEY)}, account_name, amount, memo FROM journal JOIN account USING (account_code) "
                         f"WHERE {QUARTER} AND {OTHER_ENTITIES}", "csv"),
    "export_parquet": Export(f"{QUARTER_LINES} AND {OTHER_ENTITIES}", "parquet"),
}
