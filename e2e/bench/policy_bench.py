"""The CPU time of a row access policy: in the month-end reports, in planning as the entitlements grow, and by their form."""
import argparse
import itertools
import os
import pathlib
import re
import resource
import statistics
from collections.abc import Callable
from typing import Any

import duckdb

import monthend_bench
import scan_bench
import tpc_engine

LOCAL = "PROPERTIES ('storage_volume' = 'local', 'replication_num' = '1')"
RIGHTS = f"(login VARCHAR(64), entity VARCHAR(16)) DUPLICATE KEY (login) DISTRIBUTED BY HASH(login) BUCKETS 1 {LOCAL}"
LISTED = re.compile(r"entity_code IN \(([^)]*)\)")

EXEMPT = "is_role_in_session('unfiltered')"
MINE = "FROM scopes WHERE login = current_user()"
RANGE = "{c} BETWEEN {low} AND {high}"
# Each form has its column, its condition, and the number of blocks of 50 cost centers to which each of three users is entitled.
FORMS = {"2 ranges": ("center", RANGE, 2), "20 ranges": ("center", RANGE, 20), "2 patterns": ("code", "{c} LIKE {pattern}", 2),
         "20 patterns": ("code", "{c} LIKE {pattern}", 20), "A branch of 50 cost centers": ("code", "", 1),
         "A branch of 150": ("code", "", 3), "A branch of 1,950": ("code", "", 39)}


def login(engine: scan_bench.Engine, user: str) -> Any:
    return engine.connect(user=user, database="ledger", autocommit=True, ssl_disabled=True).cursor()


def logins(engine: scan_bench.Engine, user: str) -> tuple[Any, Any]:
    """A session that the policies restrict, and one that they exempt."""
    login(engine, "root").execute(f"GRANT unfiltered TO {user}")
    restricted, exempt = login(engine, user), login(engine, user)
    restricted.execute("SET ROLE db_admin")
    exempt.execute("SET ROLE ALL")
    return restricted, exempt


def protect(root: Any, table: str, rights: str) -> None:
    root.execute(f"CREATE TABLE {rights} {RIGHTS}")
    root.execute(f"CREATE ROW ACCESS POLICY {rights} AS (e STRING) RETURNS BOOLEAN -> "
                 f"{EXEMPT} OR e IN (SELECT entity FROM {rights} WHERE login = current_user())")
    root.execute(f"ALTER TABLE {table} ADD ROW ACCESS POLICY ledger.{rights} ON (entity_code)")


def ratio(rounds: int, cost: Callable[[int], float]) -> str:
    """The median of cost(1) / cost(0), in alternating order, and their means."""
    pairs = [{side: cost(side) for side in ((0, 1), (1, 0))[i % 2]} for i in range(rounds)]
    means = "; ".join(f"{1000 * statistics.mean(pair[side] for pair in pairs):.2f}" for side in (1, 0))
    return f"{means} | {statistics.median(pair[1] / pair[0] for pair in pairs):.2f}"


def cpu(engine: scan_bench.Engine, work: list[tuple[Any, str]]) -> float:
    before = engine.cpu_seconds()
    for cursor, sql in work:
        cursor.execute(sql)
    return (engine.cpu_seconds() - before) / len(work)


def reports(args: argparse.Namespace, engine: scan_bench.Engine, users: monthend_bench.Users) -> str:
    root = login(engine, "root")
    protect(root, "guarded.d.iceberg", "rights")
    users.values["entities"] = users.chance.sample(users.values["entities"], 8)
    sessions = {}
    for i, entities in enumerate(users.values["entities"]):
        root.execute(f"CREATE USER reader{i} DEFAULT ROLE db_admin")
        root.executemany("INSERT INTO rights VALUES (%s, %s)", [(f"'reader{i}'@'%'", e.strip("'")) for e in entities.split(", ")])
        sessions[entities] = logins(engine, f"reader{i}")
    decks = [[(sessions[found[1]], sql) for _, sql in users.draw("narrow", 50) if (found := LISTED.search(sql))]
             for _ in range(args.rounds + 2)]
    written = [[(exempt, sql.format(journal="lake.d.iceberg")) for (_, exempt), sql in deck] for deck in decks]
    implied = [[(cursor, re.sub(r" (AND|WHERE) " + LISTED.pattern, "", sql).format(journal="guarded.d.iceberg"))
                for (cursor, _), sql in deck] for deck in decks]
    for (exempt, plain), (cursor, guarded) in zip(written[0] + written[1], implied[0] + implied[1], strict=True):
        assert (exempt.execute(plain), exempt.fetchall()) == (cursor.execute(guarded), cursor.fetchall()), guarded
    scan_bench.await_idle([engine])
    sides = iter(written[2:]), iter(implied[2:])
    return ratio(args.rounds, lambda side: cpu(engine, next(sides[side])))


def planning(args: argparse.Namespace, engine: scan_bench.Engine) -> tuple[str, str]:
    """With cached entitlements, and in each user's first statement after a change."""
    root, sizes = login(engine, "root"), (10, args.users)
    for i in range(args.users):
        root.execute(f"CREATE USER u{i} DEFAULT ROLE db_admin")
    sessions = [login(engine, f"u{i}") for i in range(args.users)]
    for side, n in enumerate(sizes):
        root.execute(f"CREATE TABLE facts{side} {LOCAL} AS SELECT entity_code, country FROM entity")
        protect(root, f"facts{side}", f"rights{side}")
        root.execute(f"""INSERT INTO rights{side} SELECT concat("'u", n DIV 100, "'@'%'"), concat('E', n % 997)
                         FROM TABLE(generate_series(0, {100 * n - 1})) t(n)""")
    turns = [itertools.cycle(sessions[:n]) for n in sizes]

    def explain(side: int, count: int) -> float:
        return cpu(engine, [(next(turns[side]), f"EXPLAIN SELECT country, count(*) FROM facts{side} GROUP BY 1") for _ in range(count)])

    def after_change(side: int) -> float:
        root.execute(f"INSERT INTO rights{side} VALUES ('newcomer', 'E1')")
        return explain(side, 10)
    for side, n in enumerate(sizes):
        explain(side, n)
    return ratio(args.rounds, lambda side: explain(side, 50)), ratio(args.rounds, after_change)


def load_postings(root: Any, rows: int) -> None:
    root.execute(f"CREATE TABLE centers {LOCAL} AS SELECT CAST(n AS INT) AS number, concat('C', n DIV 50, '-', n % 50) AS leaf, "
                 "n DIV 50 AS branch FROM TABLE(generate_series(0, 8999)) t(n)")
    root.execute(f"CREATE TABLE scopes (login STRING, branch BIGINT, low INT, high INT, pattern STRING) {LOCAL}")
    root.execute("CREATE TABLE lake.d.postings AS SELECT n % 499 AS account, number AS center, leaf AS code, "
                 f"CAST(n % 1009 AS DECIMAL(18, 2)) AS amount FROM TABLE(generate_series(1, {rows})) t(n) "
                 "JOIN centers ON number = n * 7919 % 9000")
    root.execute("ANALYZE TABLE centers")


def entitle(root: Any, user: str, column: str, condition: str, blocks: range) -> str:
    """Returns the user's filter in literals."""
    root.execute(f"CREATE USER {user} DEFAULT ROLE db_admin")
    rows = [(f"'{user}'@'%'", b, 50 * b, 50 * b + 49, f"C{b}-%") for b in blocks]
    root.executemany("INSERT INTO scopes VALUES (%s, %s, %s, %s, %s)", rows)
    if not condition:
        return f"{column} IN {tuple(f'C{b}-{i}' for b in blocks for i in range(50))}"
    return " OR ".join(condition.format(c=column, low=low, high=high, pattern=repr(pattern)) for _, _, low, high, pattern in rows)


def form(args: argparse.Namespace, engine: scan_bench.Engine, number: int, name: str) -> str:
    """A recurring report under the policy, with literals and with the subquery. Each has its own measure, and so its own summaries."""
    root, (column, condition, blocks) = login(engine, "root"), FORMS[name]
    subquery = (f"EXISTS (SELECT 1 {MINE} AND {condition.format(c=column, low='low', high='high', pattern='pattern')})" if condition
                else f"{column} IN (SELECT leaf FROM centers JOIN scopes USING (branch) WHERE login = current_user())")
    root.execute(f"CREATE ROW ACCESS POLICY form{number} AS (center INT, code STRING) RETURNS BOOLEAN -> {EXEMPT} OR {subquery}")
    root.execute(f"ALTER TABLE guarded.d.postings ADD ROW ACCESS POLICY ledger.form{number} ON (center, code)")
    sides: list[list[tuple[Any, str]]] = [[], [], []]
    for i in range(3):
        literals = entitle(root, f"manager{number}_{i}", column, condition, range(i, 4 * blocks, 4))
        sessions, answers = logins(engine, f"manager{number}_{i}"), set()
        for side, source in enumerate(("guarded.d.postings", f"lake.d.postings WHERE {literals}", f"lake.d.postings WHERE {subquery}")):
            sql = f"SELECT account, sum(least(amount, {2000 + 3 * number + side})) FROM {source} GROUP BY 1 ORDER BY 1"
            cursor = sessions[side > 0]
            sides[side].append((cursor, sql))
            answers.add((cursor.execute(sql), cursor.fetchall()))
        assert len(answers) == 1, name
    for work in sides:
        cpu(engine, work * args.warm)
    rounds = [[cpu(engine, work * 2) for work in sides] for _ in range(args.rounds)]
    root.execute("ALTER TABLE guarded.d.postings DROP ALL ROW ACCESS POLICIES")
    policy, *written = (1000 * statistics.median(times) for times in zip(*rounds, strict=True))
    return f"| {name} | {policy:.1f} | {written[0]:.1f} | {written[1]:.1f} | {policy / min(written):.2f} |\n"


def forms(args: argparse.Namespace, engine: scan_bench.Engine) -> str:
    load_postings(login(engine, "root"), args.forms)
    return f"""# Forms of entitlements
`{scan_bench.command()}`.
Three users repeat a report on {args.forms:,} Iceberg rows with 9,000 cost centers, after {args.warm} runs each.
Times are CPU ms of the FE, one BE and one CN on {os.cpu_count()} cores, as medians of {args.rounds} interleaved rounds.

| Entitlement | Policy | Written literals | Written subquery | Relative to the faster |
|---|---|---|---|---|
""" + "".join(form(args, engine, number, name) for number, name in enumerate(FORMS))


def lists(args: argparse.Namespace, engine: scan_bench.Engine, data: pathlib.Path) -> str:
    with duckdb.connect(data / "native.duckdb", True) as duck:
        filtered, (cached, changed) = reports(args, engine, monthend_bench.Users(duck)), planning(args, engine)
    return f"""# Policies
`{scan_bench.command()}`.
CPU time of the FE, one BE and one CN on {os.cpu_count()} cores. A ratio is the median of {args.rounds} interleaved pairs.

| Measure | CPU ms a statement | Ratio |
|---|---|---|
| The month-end reports for a list of entities, on {args.rows:,} Iceberg rows: under a policy; with the filter written out | {filtered} |
| EXPLAIN with {args.users:,} users and {100 * args.users:,} entitlements; with 10 and 1,000 | {cached} |
| The same, as each user's first statement after the entitlements change | {changed} |
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=6_000_000)
    parser.add_argument("--users", type=int, default=1000, help="each has 100 entitlements")
    parser.add_argument("--rounds", type=int, default=12)
    parser.add_argument("--forms", type=int, metavar="ROWS", help="measure ranges, patterns and a hierarchy instead, on so many rows")
    parser.add_argument("--warm", type=int, default=30, help="each user's runs before a form is measured")
    parser.add_argument("--out", type=pathlib.Path)
    parser.set_defaults(latency=[0], reload=False, memory="4G")
    args = parser.parse_args()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    scan_bench.minio()
    tpc_engine.enter_namespace()
    resource.setrlimit(resource.RLIMIT_NOFILE, (most := resource.getrlimit(resource.RLIMIT_NOFILE)[1], most))
    data = scan_bench.kept(str(args.rows), lambda folder: scan_bench.generate(args.rows, folder))
    with scan_bench.started(args, data, 0, "iceberg", 0) as engine:
        engine.add_catalog("guarded", engine.store_port())
        login(engine, "root").execute("CREATE ROLE unfiltered")
        text = forms(args, engine) if args.forms else lists(args, engine, data)
    print(text)
    if args.out:
        args.out.write_text(text)


if __name__ == "__main__":
    main()
