"""The people of a month end: their accounts and entitlements, their relative dates, and the dbt run and the logins beside them."""
import dataclasses
import datetime
import itertools
import json
import re
import threading
import time
import urllib.request
from typing import Any

import duckdb

import scan_bench

# isort: split
from issuer_fixture import Key

LOCAL = "PROPERTIES ('storage_volume' = 'local', 'replication_num' = '1')"
LEVELS = ["country"] * 16 + ["region"] * 3 + ["company"]
REPORTS_PER_MODEL = 50
MODEL = (f"CREATE TABLE marts.model__dbt_tmp {LOCAL} AS SELECT region, count(*) AS entities FROM ledger.entity GROUP BY 1",
         "ALTER TABLE marts.model RENAME model__dbt_backup", "ALTER TABLE marts.model__dbt_tmp RENAME model",
         "GRANT SELECT ON TABLE marts.model TO ROLE finance", "DROP TABLE IF EXISTS marts.model__dbt_backup")


@dataclasses.dataclass
class Account:
    cursor: Any
    level: str = "company"
    values: dict[str, list[str]] = dataclasses.field(default_factory=dict)  # These replace the choices of monthend.sql.
    lock: threading.Lock = dataclasses.field(default_factory=threading.Lock)

    def visible(self, journal: str) -> str:
        """Returns the journal with the policy's filter written out."""
        return f"(SELECT * FROM {journal} WHERE entity_code IN {tuple(self.values['entity'])})" if self.values else journal


def with_relative_dates(template: str, first: datetime.date) -> str:
    today = datetime.datetime.now(datetime.UTC)
    years = today.year - first.year
    months = 12 * years + today.month - first.month
    for written, relative in (("(DATE )?'{first}'", f"date_trunc('month', current_date()) - INTERVAL {months} MONTH"),
                              ("'{last}'", f"last_day(current_date() - INTERVAL {months} MONTH)"),
                              ("'{year}-01-01'", f"date_trunc('year', current_date()) - INTERVAL {years} YEAR"),
                              ("{year}", f"year(current_date()) - {years}")):
        template = re.sub(written, relative, template)
    return template


def login(engine: scan_bench.Engine, user: str = "root") -> Any:
    return engine.connect(user=user, database="ledger", autocommit=True, read_timeout=900).cursor()


def choices(duck: duckdb.DuckDBPyConnection, level: str, lists: list[str]) -> list[dict[str, list[str]]]:
    """Returns the filters that make sense in each country or region."""
    rows = duck.execute("SELECT list_sort(list(entity_code)), list_sort(list(DISTINCT country)), list(DISTINCT region) "
                        f"FROM entity GROUP BY {level} ORDER BY 1").fetchall()
    return [{"entity": codes, "country": countries, "region": regions, "entities": [one for one in lists if one.split("'")[1] in codes]}
            for codes, countries, regions in rows]


def create_accounts(engine: scan_bench.Engine, duck: duckdb.DuckDBPyConnection, journal: str, lists: list[str], n: int) -> list[Account]:
    root, accounts = login(engine), []
    scopes = {level: itertools.cycle(choices(duck, level, lists)) for level in ("country", "region")}
    scopes["company"] = itertools.cycle([{}])
    for sql in ("CREATE ROLE finance", "CREATE ROLE controllers", "GRANT finance TO ROLE controllers",
                "GRANT SELECT ON ALL TABLES IN DATABASE ledger TO ROLE finance", f"GRANT SELECT ON TABLE {journal} TO ROLE finance",
                f"CREATE TABLE rights (login VARCHAR(64), entity VARCHAR(8)) {LOCAL}",
                "CREATE ROW ACCESS POLICY entitled AS (e STRING) RETURNS BOOLEAN -> is_role_in_session('root') OR "
                "is_role_in_session('controllers') OR e IN (SELECT entity FROM rights WHERE login = current_user())",
                f"ALTER TABLE {journal} ADD ROW ACCESS POLICY ledger.entitled ON (entity_code)"):
        root.execute(sql)
    for i, level in zip(range(n), itertools.cycle(LEVELS)):
        root.execute(f"CREATE USER user{i} DEFAULT ROLE {'controllers' if level == 'company' else 'finance'}")
        accounts.append(Account(login(engine, f"user{i}"), level, next(scopes[level])))
    root.executemany("INSERT INTO rights VALUES (%s, %s)",
                     [(f"'user{i}'@'%'", code) for i, account in enumerate(accounts) for code in account.values.get("entity", [])])
    return accounts


class Office:
    """Rebuilds a model with the statements of dbt's table materialization, and logs in with a new token, in step with the reports."""

    def __init__(self, engine: scan_bench.Engine) -> None:
        self.root, self.key, self.lock = login(engine), Key("office"), threading.Lock()
        self.url = f"http://127.0.0.1:{engine.http_port}/api/v1/catalogs/default_catalog/databases/information_schema/sql"
        self.reports, self.issued = itertools.count(1), itertools.count(int(time.time()) - 3000)
        (keys := engine.folder / "keys.json").write_text(json.dumps({"keys": [self.key.public()]}))
        for sql in ("CREATE DATABASE marts", f"CREATE TABLE marts.model (n INT) {LOCAL}",
                    f"CREATE SECURITY INTEGRATION sso PROPERTIES ('type' = 'authentication_jwt', 'jwks_url' = '{keys}', "
                    "'principal_field' = 'sub', 'required_issuer' = 'local', 'required_audience' = 'roost')",
                    "ADMIN SET FRONTEND CONFIG ('authentication_chain' = 'sso')"):
            self.root.execute(sql)

    def count_report(self) -> None:
        if next(self.reports) % REPORTS_PER_MODEL:
            return
        with self.lock:
            for sql in MODEL:
                self.root.execute(sql)
            headers = {"Authorization": f"Bearer {self.key.token('colleague', iat=next(self.issued))}", "Content-Type": "application/json"}
            with urllib.request.urlopen(urllib.request.Request(self.url, b'{"query": "SELECT 1"}', headers), timeout=900) as reply:
                reply.read()
