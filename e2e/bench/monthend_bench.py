"""A month end: many sessions send the reports of monthend.sql with their own filters, while the journal and a dimension change."""
import argparse
import calendar
import collections
import concurrent.futures
import contextlib
import dataclasses
import datetime
import itertools
import os
import pathlib
import random
import re
import resource
import statistics
import threading
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import duckdb

import cpu_limits
import linked_table
import scan_bench
import ssb_oracle
import tpc_engine
import workloads
from monthend_accounts import LEVELS, REPORTS_PER_MODEL, Account, Office, create_accounts, login, with_relative_dates

# isort: split
import engine_fixture

TABLES = {"iceberg": "Iceberg", "deletes": "Iceberg with position deletes", "shared": "Shared-data", "local": "Local"}
MONTHS, LATE_ROWS, ROUND_REPORTS = 24, 2000, 200
STEPS_WHEN_NEW, STEPS_AFTER_RESTART = 4, 2  # With --copies, each step doubles the number of reports since the start.
SUMMARIES = "roost_scan_summaries"
CN_CORES = 0.6  # two such CNs leave enough to the FE, MinIO and the clients
Response = tuple[float, float]  # when it arrived, and how long it took, in seconds
Report = tuple[str, str]  # its name, and SQL in which only {journal} is open


@dataclasses.dataclass
class Request:
    """In both texts, only {journal} is open."""
    name: str
    account: Account
    written: str
    relative: str

    def filtered(self, journal: str) -> str:
        """Returns the report with its dates and the account's entitlements written out."""
        return re.sub(r"{journal}( j\b)?", f"{self.account.visible(journal)} j", self.written)


class Users:
    """Draws reports in the proportions of their weights."""

    def __init__(self, duck: duckdb.DuckDBPyConnection) -> None:
        self.chance = random.Random(94)
        self.sections = [(title.split(), sql) for title, sql in workloads.sections("monthend").items()]
        self.values = {words[1]: sorted(value for (value,) in duck.execute(sql).fetchall())
                       for words, sql in self.sections if words[0] == "values"}

    def parameters(self, own: dict[str, list[str]]) -> dict[str, Any]:
        (age,) = self.chance.choices(range(MONTHS), [1 / (1 + age) for age in range(MONTHS)])
        first = datetime.date(2025 - age // 12, 12 - age % 12, 1)
        last = first.replace(day=calendar.monthrange(first.year, first.month)[1])
        drawn = {name: self.chance.choice(values) for name, values in (self.values | own).items()}
        return drawn | {"first": first, "last": last, "year": first.year, "journal": "{journal}"}

    def deck(self, mix: str, at_least: int) -> list[Report]:
        deck = [(words[1], sql) for words, sql in self.sections if words[0] == mix for _ in range(int(words[2]))]
        deck *= -(-at_least // len(deck))
        self.chance.shuffle(deck)
        return deck

    def draw(self, mix: str, at_least: int) -> list[Report]:
        return [(name, sql.format(**self.parameters({}))) for name, sql in self.deck(mix, at_least)]

    def request(self, template: Report, account: Account) -> Request:
        (name, sql), values = template, self.parameters(account.values)
        return Request(name, account, sql.format(**values), with_relative_dates(sql, values["first"]).format(**values))


class Books:
    """Changes Roost's tables, and keeps DuckDB's view `books` and its copy of the cost centers equal to them."""

    def __init__(self, duck: duckdb.DuckDBPyConnection, cursor: Any, data: pathlib.Path, table: str, copies: int = 1) -> None:
        self.duck, self.cursor, self.steps, self.copies = duck, cursor, 0, copies
        self.deletes = table in scan_bench.VOLUMES
        self.journal = "journal" if self.deletes else f"lake.d.{table}"
        stored = scan_bench.parquet_files(data, table) if table == "deletes" else "journal"
        if copies > 1:
            stored = f"(SELECT journal.* FROM journal, range({copies}))"
        duck.execute(f"""
            CREATE TEMP TABLE cost_center AS FROM cost_center;
            CREATE TEMP TABLE late AS FROM journal WHERE posting_date = '2025-12-31' ORDER BY document_id, line_no LIMIT {LATE_ROWS};
            CREATE TEMP TABLE posted AS FROM late LIMIT 0;
            CREATE TEMP TABLE reversed (document_id VARCHAR);
            CREATE TEMP VIEW books AS FROM {stored} ANTI JOIN reversed USING (document_id) UNION ALL FROM posted""")
        self.reversals = duck.execute("SELECT posting_date, min(document_id) FROM journal WHERE posting_date >= '2025-10-01' "
                                      "GROUP BY 1 ORDER BY hash(posting_date)").fetchall()
        columns = workloads.definition("ledger", "journal").split("PRIMARY KEY")[0].replace("journal", "late")
        cursor.execute(f"{columns} PROPERTIES ('storage_volume' = 'local', 'replication_num' = '1')")
        rows = duck.execute("FROM late").fetchall()
        cursor.executemany(f"INSERT INTO late VALUES ({', '.join(['%s'] * len(rows[0]))})", rows)
        self.rest = ", ".join(duck.sql("FROM late").columns[2:])

    def change(self) -> None:
        """An append; with every third also a delete in the last quarter, and with every twelfth a cost center changes its department."""
        self.steps += 1
        rows = f"SELECT posting_date, concat('late {self.steps} ', document_id), {self.rest} FROM late"
        self.cursor.execute(f"INSERT INTO {self.journal} {rows}")
        self.duck.execute(f"INSERT INTO posted {rows}")
        if self.deletes and self.steps % 3 == 0 and self.reversals:
            day, document = self.reversals.pop()
            self.cursor.execute("DELETE FROM journal WHERE posting_date = %s AND document_id = %s", (day, document))
            self.duck.execute("INSERT INTO reversed VALUES (?)", [document])
        if self.steps % 12 == 3:
            move = f"UPDATE cost_center SET department = 'Department {self.steps % 400 + 1}' WHERE cost_center_code = 'CC-{self.steps:06}'"
            self.cursor.execute(move)
            self.duck.execute(move)

    @contextlib.contextmanager
    def changing(self, seconds: float) -> Iterator[None]:
        ended = threading.Event()

        def work() -> None:
            while not ended.wait(seconds):
                self.change()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(work)
            try:
                yield
            finally:
                ended.set()
            writer.result()


@dataclasses.dataclass
class Run:
    cpu: float  # seconds for each report, with the background work that follows
    responses: list[float]

    @property
    def p95(self) -> float:
        return sorted(self.responses)[len(self.responses) * 95 // 100]


@dataclasses.dataclass
class Bench:
    args: argparse.Namespace
    engine: scan_bench.Engine
    books: Books
    users: Users
    accounts: list[Account]
    office: Office | None  # Without it, all sessions are root's, and write their dates out.
    turns: Iterator[int] = dataclasses.field(default_factory=itertools.count)

    def draw(self, mix: str, at_least: int) -> list[Request]:
        accounts = [account for account in self.accounts if mix == "narrow" or account.level != "country"]
        return [self.users.request(template, accounts[next(self.turns) % len(accounts)]) for template in self.users.deck(mix, at_least)]

    def send(self, request: Request) -> float:
        """Returns the response time."""
        with request.account.lock:
            began = time.perf_counter()
            request.account.cursor.execute((request.relative if self.office else request.written).format(journal=self.books.journal))
            took = time.perf_counter() - began
        if self.office:
            self.office.count_report()
        return took

    def send_all(self, requests: list[Request]) -> list[float]:
        with concurrent.futures.ThreadPoolExecutor(self.args.sessions) as pool:
            return list(pool.map(self.send, requests))

    def run(self, mix: str, reports: int) -> Run:
        before = self.engine.cpu_seconds()
        with self.books.changing(self.args.changes):
            responses = self.send_all(self.draw(mix, reports))
        scan_bench.await_idle([self.engine])
        return Run((self.engine.cpu_seconds() - before) / len(responses), responses)

    def check(self, mix: str) -> None:
        """Compares a result of each report with DuckDB's."""
        for request in {request.name: request for request in self.draw(mix, 1)}.values():
            self.send(request)
            expected = self.books.duck.execute(request.filtered("books")).fetchall()
            wrong = ssb_oracle.difference(list(request.account.cursor.fetchall()), expected)
            assert not wrong, f"{request.name}: {wrong}\n{request.relative}"

    def baseline(self, mix: str) -> float:
        """DuckDB's CPU seconds for each report, on the unchanged journal in its own file. That holds only one copy."""
        reports = self.draw(mix, self.args.samples)
        for _ in range(2):  # The first pass fills DuckDB's cache.
            began = time.process_time()
            for request in reports:
                self.books.duck.execute(request.filtered("journal")).fetchall()
        return (time.process_time() - began) * self.books.copies / len(reports)

    def summaries(self, mix: str) -> str:
        """CPU time with them relative to without. The caches of results are off, since broad users have few different filters."""
        if not self.books.cursor.execute(f"SHOW VARIABLES LIKE '{SUMMARIES}'"):
            return "-"
        cpu = {"off": 0.0, "auto": 0.0}
        for setting in ("off", "auto", "auto", "off"):
            self.set(f"{SUMMARIES} = '{setting}', enable_query_cache = false, roost_enable_result_cache = false")
            cpu[setting] += self.run(mix, self.args.reports // 30).cpu
        self.set(f"{SUMMARIES} = DEFAULT, enable_query_cache = DEFAULT")
        return f"{cpu['auto'] / cpu['off']:.2f}"

    def set(self, variables: str) -> None:
        for account in self.accounts:
            account.cursor.execute(f"SET {variables}")

    def measure(self, mix: str) -> tuple[str, str]:
        """Returns the cells for the second half of the reports, and those for the first."""
        for request in self.draw(mix, 1):
            self.send(request)
        scan_bench.await_idle([self.engine])
        with scan_bench.profiled(self.args.perf and f"{self.args.perf}.{mix}.first"):
            first = self.run(mix, self.args.reports // 2)
        with scan_bench.profiled(self.args.perf and f"{self.args.perf}.{mix}"):
            run = self.run(mix, self.args.reports // 2)
        summaries = self.summaries(mix)
        while self.books.steps < 3:  # a short run has each kind of change too
            self.books.change()
        self.check(mix)
        slowest, baseline = max(run.responses) / statistics.mean(run.responses), self.baseline(mix)
        return (f"{mix} | {1000 * run.cpu:.1f} | {run.cpu / baseline:.3f} | {slowest:.1f} | {summaries}",
                f"{mix} | {1000 * first.cpu:.1f} | {first.cpu / baseline:.3f} | {first.p95:.2f} | {first.p95 / run.p95:.1f}")


def load(bench: Bench, senders: int, seconds: float, pause: float = 0) -> list[Response]:
    """Each sender sends the reports of its share of the accounts for so long, after pauses of that mean length."""
    templates = collections.deque(report for _ in range(int(20 * seconds)) for report in bench.users.deck("narrow", 1))
    start = time.perf_counter() + senders / 500  # once all threads exist

    def user(number: int) -> list[Response]:
        chance, responses, now = random.Random(number), [], start
        while (due := now + pause * chance.expovariate(1)) < start + seconds:
            time.sleep(max(0, due - time.perf_counter()))
            request, began = bench.users.request(templates.popleft(), chance.choice(bench.accounts[number::senders])), time.perf_counter()
            now = began + bench.send(request)
            responses.append((now - start, now - due))
        return responses
    with bench.books.changing(bench.args.changes), concurrent.futures.ThreadPoolExecutor(senders) as pool:
        return [response for responses in pool.map(user, range(senders)) for response in responses]


def rate(responses: list[Response], begin: float, end: float) -> float:
    return sum(begin <= arrived < end for arrived, _ in responses) / (end - begin)


def crowd(bench: Bench) -> str:
    args, engine, nodes = bench.args, bench.engine, ("cn0", "fe", "be0")
    before = [engine.node_seconds(node) for node in nodes]
    responses = load(bench, args.users, args.seconds / 2, args.pause)
    cpu = " | ".join(f"{1000 * (engine.node_seconds(node) - b) / len(responses):.1f}" for node, b in zip(nodes, before, strict=True))
    took = sorted(seconds for _, seconds in responses)
    return (f"{rate(responses, 0, args.seconds / 2):.0f} | {cpu} | "
            f"{statistics.median(took):.2f} | {took[len(took) * 95 // 100]:.2f} | {took[-1]:.2f}")


def doubling(bench: Bench, limits: cpu_limits.Limits) -> str:
    engine, seconds = bench.engine, bench.args.seconds
    limits.adopt("cn0", engine.processes["cn0"].popen.pid)
    before = rate(load(bench, bench.args.sessions, seconds / 3), seconds / 30, seconds / 3)
    engine.start_worker("cn", "cn1")
    engine.wait("the new CN", lambda: engine.alive("cn") == 2)
    limits.adopt("cn1", engine.processes["cn1"].popen.pid)
    cpu = {node: engine.node_seconds(node) for node in engine.processes}
    with scan_bench.profiled(bench.args.perf and f"{bench.args.perf}.doubling"):
        after = load(bench, bench.args.sessions, seconds)
    print(*(f"{node} {1000 * (engine.node_seconds(node) - b) / len(after):.1f} ms" for node, b in cpu.items()), sep=", ")
    limits.limit_all(False)
    bench.check("narrow")
    quarters = ", ".join(f"{before / rate(after, i * seconds / 4, (i + 1) * seconds / 4):.2f}" for i in range(4))
    return f"{before:.0f} | {before / rate(after, 0, seconds):.2f} | {quarters}"


def accounts_cost(bench: Bench) -> str:
    """Compares the FE's CPU time with that for one account, which reads the same files through a catalog without the policy."""
    args, engine, books = bench.args, bench.engine, bench.books
    protected, unprotected = books.journal, books.journal.replace("lake.", "unprotected.")
    engine.add_catalog("unprotected", engine.store_port())
    alone = dataclasses.replace(bench, accounts=[Account(login(engine)) for _ in range(args.sessions)], office=None)

    def cost(side: Bench, journal: str, requests: list[Request]) -> float:
        books.journal = journal
        books.change()
        before = engine.node_seconds("fe")
        side.send_all(requests)
        return (engine.node_seconds("fe") - before) / len(requests)

    rounds = []
    for number in range(1 + args.rounds):
        requests = bench.draw("narrow", ROUND_REPORTS if number else args.users)
        pairs = list(zip(requests, itertools.cycle(alone.accounts)))
        sides = [(bench, protected, requests),
                 (alone, unprotected, [dataclasses.replace(r, account=one, written=r.filtered(unprotected)) for r, one in pairs]),
                 (alone, unprotected, [dataclasses.replace(r, account=one) for r, one in pairs])]
        rounds.append({i: cost(*sides[i]) for i in range(len(sides))[::-1 if number % 2 else 1]})
    many, filtered, unfiltered = (statistics.mean(costs[i] for costs in rounds[1:]) for i in range(3))
    return f"{1000 * many:.2f} | {many / filtered:.2f} | {many / unfiltered:.2f} | {rounds[0][0] / rounds[0][1]:.2f}"


@contextlib.contextmanager
def started(args: argparse.Namespace, rows: int, table: str, position: int = 0, tls: bool = False) -> Iterator[Bench]:
    data = scan_bench.kept(str(rows), lambda folder: scan_bench.generate(rows, folder))
    config: Any = {"memory_limit": f"{args.memory}iB", "default_null_order": "nulls_first_on_asc_last_on_desc"}
    with (scan_bench.started(args, data, position, table, 0, tls) as engine,
          duckdb.connect(data / "native.duckdb", True, config) as duck):
        engine.sql("SET GLOBAL roost_backend_lending = false")
        if args.copies > 1:
            linked_table.link(engine, table, table := "linked", lambda _: args.copies)
        books, users = Books(duck, login(engine), data, table, args.copies), Users(duck)
        if args.copies > 1:
            yield Bench(args, engine, books, users, [Account(login(engine)) for _ in range(args.sessions)], None)
        else:
            accounts = create_accounts(engine, duck, books.journal, users.values["entities"], args.users)
            yield Bench(args, engine, books, users, accounts, Office(engine))


def measure(args: argparse.Namespace, rows: int, table: str, limits: cpu_limits.Limits) -> Iterator[tuple[str, str]]:
    """Yields the name of one of the report's tables, and cells for it."""
    if table == "iceberg" and args.rounds:
        with started(args, rows, table) as bench:
            yield "accounts", accounts_cost(bench)
    if not args.mixes:
        return
    with started(args, rows, table) as bench:
        for mix in args.mixes:
            later, first = bench.measure(mix)
            yield "mixes", f"{TABLES[table]} | {later}"
            yield "first", f"{TABLES[table]} | {first}"
        if table == "iceberg" and args.seconds:
            yield "crowd", crowd(bench)
            yield "doubling", doubling(bench, limits)


def take_turns(args: argparse.Namespace, sides: list[Bench], mix: str) -> list[float]:
    """Sends half of the reports to each engine, in rounds that begin with an append. Returns each engine's CPU seconds."""
    engines = [side.engine for side in sides]
    before = [engine.cpu_seconds() for engine in engines]
    for number in range(args.rounds):
        for side in sides[::-1 if number % 2 else 1]:
            side.books.change()
            side.send_all(side.draw(mix, args.reports // (2 * args.rounds)))
    scan_bench.await_idle(engines)
    return [engine.cpu_seconds() - cpu for engine, cpu in zip(engines, before, strict=True)]


def compare(args: argparse.Namespace, rows: int, table: str) -> Iterator[str]:
    """Yields a row for each mix. The baseline runs the programs of --old, and never uses TLS. Both engines get the same reports."""
    own = engine_fixture.BUILD
    with contextlib.ExitStack() as stack:
        sides = []
        for position, (build, tls) in enumerate([(args.old or own, False), (own, args.tls)]):
            engine_fixture.BUILD = build.resolve()
            sides.append(stack.enter_context(started(args, rows, table, position, tls)))
        for mix in args.mixes:
            take_turns(args, sides, mix)  # The first half fills the caches.
            baseline, cpu = take_turns(args, sides, mix)
            for side in sides:
                side.check(mix)
            yield f"| {rows:,} | {TABLES[table]} | {mix} | {baseline:.2f} | {cpu:.2f} | {cpu / baseline:.3f} |\n"


def report_of_comparison(args: argparse.Namespace, lines: str) -> str:
    baseline = scan_bench.version_of(args.old) if args.old else "this build"
    return f"""`{scan_bench.command()}`.

| Rows | Table | Users | CPU s: {baseline} | This build{" with TLS" if args.tls else ""} | Ratio |
|---|---|---|---|---|---|
{lines}"""


def cache_metric(engine: scan_bench.Engine, name: str) -> int:
    metrics = urllib.request.urlopen(f"http://127.0.0.1:{engine.http_port_of('cn0')}/metrics", timeout=60).read().decode()
    return int(float(re.findall(rf"^roost_datacache_{name} (\S+)", metrics, re.M)[0]))


def restart_with_cache(engine: scan_bench.Engine, size: int) -> None:
    process = engine.processes.pop("cn0")
    process.stop()
    with open(engine.folder / "cn0.conf", "a", encoding="utf-8") as conf:
        conf.write(f"datacache_disk_size = {size}\n")
    engine.start("cn0", *process.popen.args)
    engine.wait("the CN", lambda: cache_metric(engine, "used_bytes") <= size and engine.alive("cn") == 1, timeout=300)


def measure_copies(args: argparse.Namespace, rows: int, mix: str) -> Iterator[str]:
    """Yields the rows of the report's table."""
    with started(args, rows, "iceberg") as bench:
        engine = bench.engine

        def steps(cache: str, count: int) -> Iterator[str]:
            for step in range(count):
                end = args.reports << step
                begin = end // 2 if step else 0
                with scan_bench.profiled(args.perf and f"{args.perf}.{cache}.{step}"):
                    cpu = bench.run(mix, end - begin).cpu
                cells = (f"{rows * args.copies:,}", mix, cache, f"{cache_metric(engine, 'used_bytes') / 1e9:.1f}",
                         f"{begin + 1:,} to {end:,}", f"{1000 * cpu:,.0f}", f"{cpu / bench.baseline(mix):.3f}")
                print(line := f"| {' | '.join(cells)} |\n", end="", flush=True)
                yield line
        yield from steps("Default", STEPS_WHEN_NEW)
        needed = cache_metric(engine, "used_bytes")
        for share in sorted(args.cache_shares, reverse=True):
            restart_with_cache(engine, int(needed * share))
            yield from steps(f"{share:.0%}", STEPS_AFTER_RESTART)
        bench.check(mix)


def report_of_copies(args: argparse.Namespace, lines: str) -> str:
    return f"""# Month end on a larger ledger
`{scan_bench.command()}`.
This is one run of [the same reports](#month-end), from one account without a policy and with written dates.
It has fewer reports and {args.memory}B for each worker, on {os.cpu_count()} cores.
The Iceberg table lists {args.copies} hard links to each file. Roost reads and caches each link separately, but the copies add no
distinct values, and MinIO serves them from the same pages. DuckDB's time is the mean of at least {args.samples} warm reports on one
copy, multiplied by {args.copies}, and is measured again for each row.

The CN starts with empty caches. Later it restarts with a data cache that is limited to a share of what it has cached, and keeps its
stored summaries. The last row of each cache is the second half of its reports. At the end, a result of each report equals DuckDB's.

| Rows | Users | Data cache | Cached, GB | Reports since the start | CPU ms a report | Relative to DuckDB |
|---|---|---|---|---|---|---|
{lines}"""


def report(args: argparse.Namespace, lines: dict[str, str]) -> str:
    return f"""# Month end
`{scan_bench.command()}`.
{args.users:,} accounts send {args.reports:,} reports on the ledger, {args.sessions} at a time, and this table has the second half.
A row access policy restricts {LEVELS.count("country") / len(LEVELS):.0%} of them to the entities of one of 40 countries,
and {LEVELS.count("region") / len(LEVELS):.0%} to one of 4 regions; a role exempts the others. Dates are relative to `current_date()`.
After every {REPORTS_PER_MODEL} reports, dbt's statements rebuild a table that no report reads, and somebody logs in with a new token.

Narrow users select a few entities, a department, an account or a document; broad users select a region, a
division or an account type. Every {args.changes:g} s, {LATE_ROWS:,} rows are appended. Every third append comes with a DELETE, except on
Iceberg, and every twelfth with an UPDATE of a dimension. The FE, one CN, one BE, MinIO and the clients share {os.cpu_count()} cores, so
the BE lends no slots; the other settings are the defaults. Each worker and DuckDB have {args.memory}B of memory.

CPU time includes the changes and background work, but not MinIO. DuckDB's is the mean of at least {args.samples} warm reports on its own
file, with the entitlements as filters. A result of each report equals DuckDB's.
The last column is the CPU time in interleaved runs without the query and result caches.

| Rows | Table | Users | CPU ms a report | Relative to DuckDB | Slowest response relative to the mean | Summaries on relative to off |
|---|---|---|---|---|---|---|
{lines["mixes"]}
The first half decodes further columns and builds the summaries. It follows one round of each report from a single session.

| Rows | Table | Users | First half: CPU ms a report | Relative to DuckDB | p95 response, s | Relative to the second half |
|---|---|---|---|---|---|---|
{lines["first"]}
Then {args.users:,} sessions send narrow reports on Iceberg for {args.seconds / 2:g} s, after random pauses of {args.pause:g} s on average.

| Rows | Reports a second | CPU ms a report: CN | FE | BE | Response, s: median | p95 | Slowest |
|---|---|---|---|---|---|---|---|
{lines["crowd"]}
Finally they send {args.sessions} at a time without a pause, and a second CN joins with empty caches.
Each CN is limited to {CN_CORES} cores.

| Rows | Reports a second on one CN | Relative time for each report on two: first {args.seconds:g} s | Each {args.seconds / 4:g} s |
|---|---|---|---|
{lines["doubling"]}
A ratio below 0.5 means that each report also became cheaper during this one run.

A separate run compares the FE's CPU time for the narrow reports, the rebuilds and the logins with that for one account. That account has no
policy, writes its dates out, and has nothing beside it. After one report of each account, which looks up its entitlements,
{args.rounds} interleaved rounds of {ROUND_REPORTS} reports are measured. An append precedes each.

| Rows | FE's CPU ms a report | Relative to one account: with the entitlements as filters | Without them | First reports, with them |
|---|---|---|---|---|
{lines["accounts"]}"""


def measure_all(args: argparse.Namespace) -> str:
    if args.tls or args.old:
        pairs = itertools.product(args.rows, args.tables)
        return report_of_comparison(args, "".join(line for rows, table in pairs for line in compare(args, rows, table)))
    if args.copies > 1:
        runs = itertools.product(args.rows, args.mixes)
        return report_of_copies(args, "".join(line for rows, mix in runs for line in measure_copies(args, rows, mix)))
    lines: dict[str, str] = collections.defaultdict(str)
    limits = cpu_limits.Limits(f"roost-bench-{tpc_engine.RUN}", CN_CORES)
    try:
        for rows, table in itertools.product(args.rows, args.tables):
            for name, cells in measure(args, rows, table, limits):
                print(line := f"| {rows:,} | {cells} |\n", end="", flush=True)
                lines[name] += line
    finally:
        limits.remove()
    return report(args, lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, nargs="+", default=[6_000_000, 60_000_000])
    parser.add_argument("--tables", nargs="+", default=list(TABLES), choices=list(TABLES))
    parser.add_argument("--mixes", nargs="*", default=["narrow", "broad"], choices=["narrow", "broad"])
    parser.add_argument("--memory", default="4G", help="of each worker, and of DuckDB")
    parser.add_argument("--sessions", type=int, default=32)
    parser.add_argument("--reports", type=int, default=3000, help="of each mix; each half is measured. With --copies: of step 1")
    parser.add_argument("--samples", type=int, default=50, help="reports of each mix that time DuckDB")
    parser.add_argument("--changes", type=float, default=5, help="seconds between appends")
    parser.add_argument("--users", type=int, default=1000, help="accounts, each with a session")
    parser.add_argument("--rounds", type=int, default=10, help="of each comparison; 0 omits that with one account")
    parser.add_argument("--pause", type=float, default=50, help="mean seconds between the reports of a pausing user")
    parser.add_argument("--seconds", type=float, default=60, help="after the CNs double; 0 omits that and the pausing users")
    parser.add_argument("--copies", type=int, default=1, help="hard links to each Iceberg file; above 1, only the mixes run")
    parser.add_argument("--cache-shares", type=float, nargs="*", default=[], help="with --copies: further steps with smaller data caches")
    parser.add_argument("--tls", action="store_true", help="only compares the CPU time with that without TLS")
    parser.add_argument("--old", type=pathlib.Path, help="only compares the CPU time with that of the programs in this directory")
    parser.add_argument("--perf", help="records profiles in PERF.MIX.first, PERF.MIX and PERF.doubling")
    parser.add_argument("--out", type=pathlib.Path)
    parser.set_defaults(latency=[0], reload=False)
    args = parser.parse_args()
    if (args.copies > 1 and args.tables != ["iceberg"]) or (args.cache_shares and args.copies == 1):
        parser.error("--cache-shares needs --copies, and --copies needs --tables iceberg")
    if (args.tls or args.old) and args.rounds < 1:
        parser.error("--tls and --old need at least one round")
    if args.users < max(args.sessions, len(LEVELS)):
        parser.error(f"--users must be at least --sessions and {len(LEVELS)}")
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    scan_bench.minio()
    tpc_engine.enter_namespace()
    resource.setrlimit(resource.RLIMIT_NOFILE, (most := resource.getrlimit(resource.RLIMIT_NOFILE)[1], most))
    print(text := measure_all(args))
    if args.out:
        args.out.write_text(text)


if __name__ == "__main__":
    main()
