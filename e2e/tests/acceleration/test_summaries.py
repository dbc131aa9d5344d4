"""Summaries answer other literals and other users exactly as DuckDB does, and only while they hold. ROOST_SOAK runs more queries."""
import collections
import pathlib
import re
import signal
import urllib.request

import pymysql
import pytest
from faults_fixture import Faulty, rng, rounds
from report_generator import TIMES, report, tables
from scan_fixture import LOCAL, SHARED, USED, Both
from star_generator import Star

Use = collections.namedtuple("Use", "rows files read built")
UNUSED = Use(0, 0, 0, 0)
NO_IDLE_BUILDS = f"SET query_mem_limit = {200 << 20}"  # The executors of such queries get no idle work.
ENTITIES = "SELECT k::INT AS k, 'e' || k AS code, 'r' || k % 5 AS region, 'c' || k % 10 AS country FROM range(38) r(k)"
ACCOUNTS = "SELECT k::INT AS k, ((k - 1) // 3)::INT AS parent, 'l' || k % 6 AS line FROM range(1, 28) r(k)"


def postings(span):
    """Some entities and accounts are NULL, and some are in no dimension."""
    return f"""SELECT k::INT AS k, DATE '2025-01-01' + (k % 120000 // 1000)::INT AS day,
        CASE WHEN hash(k, 1) % 50 > 0 THEN 'e' || hash(k, 2) % 40 END AS entity, nullif(hash(k, 3) % 30, 29)::INT AS account,
        CASE WHEN hash(k, 4) % 9 > 0 THEN ((hash(k, 5) % 200000)::INT / 100 - 900)::DECIMAL(18, 2) END AS amount,
        (4611686018427387904 - k * 1000003)::BIGINT AS big, ((hash(k, 6) % 64)::INT / 8)::DOUBLE AS weight,
        TIMESTAMP '2025-03-29' + to_seconds(k % 120000 * 2) AS ts, (hash(k, 7) % 4 * 1000000000000)::BIGINT AS book
        FROM range({span}) r(k)"""


@pytest.fixture(name="engine", scope="module")
def running_engine():
    with Faulty(be=1, cn=1) as engine:
        yield engine


def session(engine, name, mode):
    both = Both(engine, name)
    both.cursor.execute(f"SET roost_scan_summaries = '{mode}', enable_query_cache = false, time_zone = 'UTC'")
    return both


def ledger(engine, name, mode, rows=40000, keys="", place=LOCAL):
    both = session(engine, name, mode)
    both.create("entities", ENTITIES, "PRIMARY KEY(k)", properties=place)
    both.create("accounts", ACCOUNTS, "PRIMARY KEY(k)", properties=place)
    both.create("f", postings(rows), keys, properties=place)
    return both


def use_of(both, sql):
    found = re.findall(r"summaries answered for (\d+) rows in (\d+) files \((\d+) rows read, (\d+) summaries built", both.profile(sql))
    return Use(*map(sum, zip(UNUSED, *(map(int, one) for one in found), strict=True)))


def checked(both, sql, duck=None):
    """How the first of two runs used summaries. The second is compared."""
    use = use_of(both, sql)
    assert not both.difference(sql, duck)
    return use


def by_region(region):
    return ("SELECT line, count(*), sum(amount) FROM f JOIN accounts a ON a.k = account JOIN entities ON code = entity "
            f"WHERE region = 'r{region}' GROUP BY 1")


def metric(engine, node, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{engine.conf(node)['be_http_port']}/metrics", timeout=60) as answer:
        return int(float(re.search(rf"^roost_{name}_total (\S+)", answer.read().decode(), re.M)[1]))


def built_rows(engine, node="be0", by=("query", "idle")):
    return sum(metric(engine, node, f"summary_{who}_build_rows") for who in by)


def begin_builds(both, sql):
    before = built_rows(both.engine)
    assert any(not both.difference(sql) and built_rows(both.engine) > before for _ in range(8))


def await_builds(engine, rows):
    engine.wait("the idle worker reads the other rows", lambda: built_rows(engine) >= rows)


def awaited_uses(both, queries, rows=40000):
    """Yields the use of each run. Queries skip a build that the idle worker holds, so a build that has begun is awaited."""
    before = built_rows(both.engine)
    for sql in queries:
        yield use_of(both, sql)
        if built_rows(both.engine) > before:
            await_builds(both.engine, before + rows)


def first_use(both, sql, runs, rows=40000):
    """The use after so many runs, which begin the builds, and after the idle time that finishes them."""
    before = built_rows(both.engine)
    assert {use_of(both, sql) for _ in range(runs)} == {UNUSED}
    await_builds(both.engine, before + rows)
    # A pass can pause between its last row and the writing of its summary.
    return both.engine.wait("the summary is written", lambda: (use := use_of(both, sql)) != UNUSED and use)


def restricted(chance):
    """One of a few reports, so that shapes recur, with literals of its own."""
    def day():
        return f"DATE '2025-{chance.randint(1, 4):02}-{chance.choice([1, 1, chance.randint(2, 28)]):02}'"
    entities = ", ".join(f"'e{e}'" for e in chance.sample(range(42), 3))
    region, n = f"'r{chance.randrange(6)}'", chance.randrange(9)
    scope = chance.choice([
        f"entity IN ({entities})", f"entity NOT IN ({entities})", f"(entity IS NULL OR entity > 'e{n}')", f"entity LIKE 'e{n % 4}%'",
        f"entity IN (SELECT code FROM entities WHERE region = {region})", f"(e.region = {region} OR e.region IS NULL)",
        f"NOT EXISTS (SELECT 1 FROM entities x WHERE x.code = entity AND x.region = {region})",
        f"account BETWEEN {n} AND {3 * n}", f"account IN (SELECT k FROM accounts WHERE parent = {n})", f"book <> {n % 4 * 10**12}",
        f"amount > {100 * n}", f"amount * 2 > weight + {n % 2}", f"(account = {n} OR entity = 'e{n}')"])
    period = chance.choice(["", f" AND day >= {day()}", f" AND day < {day()}", f" AND month(day) = {n % 5}"])
    groups, measures = chance.choice([
        ("e.country", "count(*), count(amount), sum(amount), min(amount), max(weight)"),
        ("month(day)", f"sum(amount + {n}), sum(big), sum(-big), sum(weight)"),
        ("book", "sum(CASE WHEN amount > 0 THEN amount ELSE 0 END), sum(round(amount, 0)), count(entity)"),
        ("account", f"sum(CASE WHEN month(day) = {n % 4} THEN amount END)")])
    return f"SELECT {groups}, {measures} FROM f LEFT JOIN entities e ON e.code = entity WHERE {scope}{period} GROUP BY 1"


@pytest.mark.long("variants", cases="monthly")
@pytest.mark.parametrize(("name", "keys", "place"), [
    ("upserted", "PRIMARY KEY(k)", LOCAL), ("monthly", "DUPLICATE KEY(k) PARTITION BY date_trunc('month', day)", SHARED)],
    ids=["upserted", "monthly"])
def test_users_reports_agree_with_duckdb_while_all_tables_change(engine, name, keys, place):
    both, chance = ledger(engine, name, "force", 70000, keys, place), rng(name)
    changes = [
        lambda: both.run("DELETE FROM f WHERE account = 4 OR k % 1000 = 7"),
        lambda: both.run("UPDATE entities SET region = 'r0', country = NULL WHERE k IN (3, 11)"),
        lambda: both.load("f", f"SELECT * REPLACE (entity || k % 2 AS entity) FROM ({postings('69000, 99000, 7')})",
                          replace="PRIMARY" in keys),
        lambda: both.run("INSERT INTO entities VALUES (50, 'e7', 'r1', 'c0'), (51, 'e390', 'r2', 'c1')"),
        lambda: both.run("DELETE FROM accounts WHERE k % 5 = 0"),
    ]
    uses, before = [], metric(engine, "be0" if place == LOCAL else "cn0", "summary_hits")
    recurring = [restricted(chance) for _ in range(rounds(5, 100))]
    for change in [lambda: None, *changes]:
        change()
        for sql in recurring + [restricted(chance) for _ in range(rounds(8, 300))]:
            uses.append(checked(both, sql))
    assert sum(bool(use.files) for use in uses) > len(uses) / 2
    assert any(use.files and not use.built for use in uses)
    assert metric(engine, "be0" if place == LOCAL else "cn0", "summary_hits") > before


RANGED = {  # Each column has 200 adjacent values. The patterns turn their numbers into values.
    "middle": "CAST({} - 100 AS INT)", "top": "CAST(9223372036854775608 + CAST({} AS DECIMAL(20, 0)) AS BIGINT)",
    "bottom": "CAST(CAST({} AS DECIMAL(20, 0)) - 9223372036854775808 AS BIGINT)", "price": "CAST(({} - 100) * 0.01 AS DECIMAL(9, 2))",
    "day": "CAST(DATE '2025-01-01' + INTERVAL ({}) DAY AS DATE)"}


def ranges(chance, column, depth):
    """A condition on one column. Its bounds are often at or beyond the first and last values."""
    def bound():
        number = chance.choice([chance.randrange(200), chance.randrange(200), chance.choice([-1, 0, 1, 198, 199, 200])])
        return RANGED[column].format(min(max(number, 0), 199) if column in {"top", "bottom"} else number)
    if depth:
        parts = [ranges(chance, column, chance.randrange(depth)) for _ in range(chance.randint(2, 4))]
        return f"{chance.choice(['', '', 'NOT '])}({chance.choice([' OR ', ' OR ', ' AND ']).join(parts)})"
    return column + chance.choice([
        f" BETWEEN {bound()} AND {bound()}", f" NOT BETWEEN {bound()} AND {bound()}", f" {chance.choice(['<', '<=', '>', '>='])} {bound()}",
        f" {chance.choice(['=', '<>'])} {bound()}", chance.choice([" IS NULL", " IS NOT NULL", f" NOT IN ({bound()}, {bound()})"])])


def test_generated_ranges_agree_with_duckdb(engine):
    both, chance = session(engine, "ranged", "force"), rng("ranged")
    columns = ", ".join(f"{value.format('n')} AS {name}" for name, value in RANGED.items())
    numbers = "SELECT k, nullif(k % 201, 200)::INT AS n FROM range(2010) r(k)"
    both.create("f", f"SELECT k::INT AS k, {columns} FROM ({numbers})", properties=LOCAL)
    for column in RANGED:
        before, n = metric(engine, "be0", "summary_hits"), rounds(16, 2000)
        for _ in range(n):
            assert not both.difference(f"SELECT count(*), sum(k) FROM f WHERE {ranges(chance, column, chance.randrange(4))}")
        assert metric(engine, "be0", "summary_hits") - before > n / 8


def test_paused_builds_agree_with_duckdb_while_the_tables_change(engine):
    both, chance = ledger(engine, "resumed", "auto", 70000, "PRIMARY KEY(k)"), rng("resumed")
    before = metric(engine, "be0", "summary_hits")
    for number in range(rounds(4, 100)):
        sql, moment = restricted(chance) if number else by_region(1), chance.randrange(3, 9)
        change = chance.choice([f"UPDATE entities SET region = 'r{number % 5}' WHERE k = {number % 38}",
                                f"INSERT INTO f (k, entity, account, amount) VALUES ({-1 - number}, 'e{40 + number}', 3, 1)"])
        for run in range(20):
            if run == moment:
                both.run(change)
            assert not both.difference(sql)
    assert metric(engine, "be0", "summary_hits") > before


@pytest.mark.parametrize("schema", range(rounds(1, 5)))
def test_generated_stars_agree_with_duckdb(engine, schema):
    both, star = session(engine, f"stars{schema}", "force"), Star(rng(f"summaries{schema}"))
    for name, select in star.small_tables().items():
        both.create(name, select, properties=LOCAL)
    both.create("facts", star.fact_rows(45000), "PRIMARY KEY(k)", properties=LOCAL)
    both.load("facts", star.fact_rows("1, 45900, 11"), replace=True)
    before = metric(engine, "be0", "summary_hits")
    both.compare(star, "facts", rounds(20, 500))
    assert metric(engine, "be0", "summary_hits") > before


@pytest.mark.long("variants")
def test_generated_reports_agree_with_duckdb(engine):
    both, chance = session(engine, "shop", "force"), rng("summarized reports")
    for name, select in tables(40_000).items():
        both.create(name, select, properties=LOCAL)
        both.cursor.execute(f"ANALYZE TABLE {name}")
    uses = []
    # Few generated reports have a shape that summaries serve, so a small sample may need further ones.
    while len(uses) < 200 and not any(use.files for use in uses):
        reports = [report(chance, tool) for tool in TIMES for _ in range(rounds(2, 100))]
        uses += [checked(both, r.roost, r.duckdb) for r in reports]
    assert any(use.files for use in uses)


def test_a_recurring_report_gets_summaries_that_serve_other_literals(engine):
    both = ledger(engine, "recurring", "auto")
    assert first_use(both, by_region(0), 6).built == 1
    for region in range(1, 6):
        use = checked(both, by_region(region))
        assert (use.rows, use.files, use.built) == (40000, 1, 0) and use.read < 10
    both.load("f", postings("40000, 80000"))
    assert checked(both, by_region(1))[:2] == (40000, 1), "the first run after an append scans the new file"

    both.cursor.execute("SET roost_scan_summaries = off")
    assert checked(both, by_region(1)) == UNUSED
    with pytest.raises(pymysql.MySQLError, match="off, auto or force"):
        both.cursor.execute("SET roost_scan_summaries = 'always'")


def monthly_ledger(engine, name, place=LOCAL):
    """Four files that can have a summary, with four row groups each."""
    return ledger(engine, name, "auto", 240000, "DUPLICATE KEY(k) PARTITION BY date_trunc('month', day)", place)


def append_month(both, number):
    """One row in a new partition, so that no file is compacted."""
    both.load("f", f"SELECT * REPLACE (DATE '2026-01-01' + {31 * number} AS day) FROM ({postings(1)})")


BY_ENTITY = "SELECT entity, sum(amount) FROM f GROUP BY 1"


def test_no_run_builds_a_whole_file(engine):
    both, shares = ledger(engine, "paced", "auto", 200000), []
    both.cursor.execute(NO_IDLE_BUILDS)
    for _ in range(24):
        before = built_rows(engine, by=["query"])
        assert not both.difference(BY_ENTITY)
        shares.append(built_rows(engine, by=["query"]) - before)
    assert shares[:3] == [0, 0, 0] and max(shares) <= 200000 / 4 + 16384
    assert checked(both, BY_ENTITY).rows == sum(shares) == 200000


def test_a_pass_that_pauses_while_its_hash_table_grows_adds_each_row_once(engine):
    both, before = session(engine, "regrown", "auto"), built_rows(engine, by=["query"])
    both.create("f", "SELECT k::INT AS k, (hash(k) % 8000)::INT AS a, (hash(k) % 8000 % 997)::INT AS b FROM range(100000) r(k)",
                "PRIMARY KEY(k)", properties=LOCAL)
    both.run("DELETE FROM f WHERE k % 100 = 1")
    both.cursor.execute(NO_IDLE_BUILDS)
    sql = "SELECT a, count(*), sum(k) FROM f WHERE b <> 5 GROUP BY 1"
    assert any(use_of(both, sql).files for _ in range(48))
    assert checked(both, sql).files == 1 and built_rows(engine, by=["query"]) - before == 100000


def test_idle_workers_finish_what_one_run_began():
    with Faulty(be=1, cn=1, worker_conf="num_cores = 2") as engine:
        for node, place in ("be0", LOCAL), ("cn0", SHARED):
            both = monthly_ledger(engine, node, place)
            for table in "f", "entities", "accounts":  # Beside the task that collects statistics, a run may build everything.
                both.cursor.execute(f"ANALYZE TABLE {table}")
            assert {use_of(both, by_region(0)) for _ in range(6)} == {UNUSED}
            engine.wait("all rows are read once", lambda node=node: built_rows(engine, node) == 240000)
            # A Parquet file here is one row group, and each of the two threads may read one before the run's share ends.
            assert built_rows(engine, node, ["query"]) <= (2 * 62000 if node == "cn0" else 120000)
            assert sum(use_of(both, by_region(region)).built for region in range(4)) == 4
            assert checked(both, by_region(4)).files == 4 and built_rows(engine, node) == 240000


@pytest.mark.parametrize("change", ["DELETE FROM f WHERE k % 7 = 0", "UPDATE entities SET region = 'r1' WHERE k = 2", "TRUNCATE TABLE f"],
                         ids=lambda sql: sql.split()[0])
def test_a_change_during_a_build_is_seen(engine, change):
    both = ledger(engine, "during_" + change.split()[0].lower(), "auto", 70000, "PRIMARY KEY(k)")
    both.run("DELETE FROM f WHERE k % 100 = 1")
    both.cursor.execute(NO_IDLE_BUILDS)
    begin_builds(both, by_region(1))
    both.run(change)
    assert not any(both.difference(by_region(1)) for _ in range(8))


def test_a_table_that_grows_before_every_run_gets_summaries(engine):
    both, before = monthly_ledger(engine, "growing"), built_rows(engine)
    assert [append_month(both, run) or use_of(both, BY_ENTITY) for run in range(4)] == [UNUSED] * 4
    await_builds(engine, before + 240000)
    uses = [append_month(both, run) or use_of(both, BY_ENTITY) for run in range(4, 8)]
    assert uses[0].built and sum(use.built for use in uses) == uses[-1].files == 4


def test_a_summary_with_many_rows_is_refused(engine):
    both = ledger(engine, "refused", "auto")
    assert first_use(both, "SELECT entity, account, sum(amount) FROM f GROUP BY 1, 2", 4).files == 1
    assert {use_of(both, "SELECT entity, account, day, sum(amount) FROM f GROUP BY 1, 2, 3") for _ in range(12)} == {UNUSED}


def test_a_narrow_report_gets_a_larger_summary_and_reads_little_of_it(engine):
    both = session(engine, "narrow", "auto")
    both.create("f", "SELECT k::INT AS k, 'e' || hash(k) % 40 AS entity, (hash(k, 1) % 250)::INT AS account FROM range(40000) r(k)",
                properties=LOCAL)
    sql = "SELECT account, sum(k) FROM f WHERE entity IN ('e{}', 'e39') GROUP BY 1"
    assert any(use.files for use in awaited_uses(both, [sql.format(0)] * 48))
    use = checked(both, sql.format(1))
    assert (use.rows, use.built) == (40000, 0) and use.read <= 2 * 250


def test_new_literals_of_a_hierarchy_soon_need_no_build(engine):
    both = session(engine, "learned", "force")
    both.create("f", "SELECT k::INT AS k, 'a' || hash(k) % 400 AS account FROM range(40000) r(k)", properties=LOCAL)
    both.create("tree", "SELECT k::INT AS k, 'a' || k AS code, 'a' || (k - 1) // 7 AS parent FROM range(1, 400) r(k)", properties=LOCAL)
    sql = ("WITH RECURSIVE below AS (SELECT code AS branch, code AS leaf FROM tree WHERE parent = 'a{}' "
           "UNION ALL SELECT branch, code FROM below JOIN tree ON parent = leaf) "
           "SELECT branch, sum(k) FROM f JOIN below ON account = leaf GROUP BY 1")
    assert [checked(both, sql.format(node))[1::2] for node in (8, 9, 10, 11, 2)] == [(1, 1), (1, 1), (1, 0), (1, 0), (1, 0)]


BRANCHES = ("WITH RECURSIVE below AS (SELECT code AS branch, code AS leaf FROM tree WHERE parent = {} "
            "UNION ALL SELECT branch, code FROM below JOIN tree ON parent = leaf) "
            "SELECT branch, entity, sum(k) FROM f JOIN below ON account = leaf GROUP BY 1, 2")


def hierarchy(engine, name, code, facts):
    """A tree of 400 accounts with seven children each. `code` is a pattern that makes an account's code from its number."""
    both = session(engine, name, "force")
    both.create("tree", f"SELECT k::INT AS k, {code.format('k')} AS code, {code.format('(k - 1) // 7')} AS parent FROM range(1, 400) r(k)",
                properties=LOCAL)
    both.create("f", facts, "DUPLICATE KEY(k) PARTITION BY date_trunc('month', day)", properties=LOCAL)
    return both


def month_of_accounts(month, rows, account):
    return f"""SELECT k::INT AS k, DATE '2025-{month:02}-01' AS day, {account} AS account, 'e' || hash(k, 1) % 30 AS entity
        FROM range({rows}) r(k)"""


def test_a_whole_hierarchy_gets_summaries_after_its_branches(engine):
    both = hierarchy(engine, "inherited", "'a' || {}", month_of_accounts(1, 40000, "'a' || hash(k) % 400"))
    assert [checked(both, BRANCHES.format(f"'a{node}'")).built for node in (8, 9, 0)] == [1, 1, 0]
    both.cursor.execute("SET roost_scan_summaries = auto")
    both.load("f", month_of_accounts(2, 40000, "'a' || hash(k) % 400"))
    assert any(use.files == 2 for use in awaited_uses(both, [BRANCHES.format("'a0'")] * 48))
    assert checked(both, BRANCHES.format("'a10'")).files == 2


@pytest.mark.parametrize(("name", "code"), [("texts", "'a' || ({})"), ("numbers", "(1000 + {})::INT")])
def test_the_first_summary_of_a_hierarchy_serves_new_literals_if_earlier_runs_had_several(engine, name, code):
    both = hierarchy(engine, f"varied_{name}", code, month_of_accounts(1, 40000, code.format("hash(k) % 400")))
    both.cursor.execute("SET roost_scan_summaries = auto")
    reports = [BRANCHES.format(f"'a{node}'" if name == "texts" else 1000 + node) for node in range(8, 56)]
    before = built_rows(engine)
    assert any(use.files for use in awaited_uses(both, reports[:-1])), both.path(reports[0])
    await_builds(engine, before + 40000)  # The worker counts the idle rows after the summary is ready.
    assert checked(both, reports[-1])[1::2] == (1, 0) and built_rows(engine) - before == 40000


def test_a_file_with_a_distant_account_keeps_learning(engine):
    both = hierarchy(engine, "distant", "({})::INT", month_of_accounts(1, 131000, "(hash(k) % 400)::INT") + " UNION ALL "
                     + month_of_accounts(2, 130000, "if(k = 5, 65535, hash(k) % 400)::INT"))
    assert [checked(both, BRANCHES.format(node)).files for node in (8, 9)] == [2, 2]


def test_a_narrow_report_with_many_measures_hashes_its_few_combinations(engine):
    both = session(engine, "sparse", "auto")
    both.create("f", "SELECT k::INT AS k, (hash(k) % 300)::INT AS entity, (hash(k) % 300 * 7 % 300)::INT AS account "
                "FROM range(200000) r(k)", properties=LOCAL)
    both.cursor.execute(NO_IDLE_BUILDS)
    sql = f"SELECT account, {', '.join(f'sum(k * {i})' for i in range(2, 26))} FROM f WHERE entity IN (1, 2) GROUP BY 1"
    assert any(use_of(both, sql).files for _ in range(96))
    assert checked(both, sql).files == 1


@pytest.mark.parametrize(("name", "scope"), [
    ("ranges", "center BETWEEN {0}00 AND {0}49 OR center BETWEEN 1{0}00 AND 1{0}49"), ("lists", "code IN ('c{0}', 'c1{0}', 'c29{0}')")])
def test_a_filter_on_many_values_learns_its_classes_from_all_users(engine, name, scope):
    both = session(engine, f"lesson_{name}", "auto")
    both.create("f", "SELECT k::INT AS k, (hash(k) % 3000)::INT AS center, 'c' || hash(k) % 3000 AS code, "
                "(hash(k, 1) % 100)::INT AS account FROM range(100000) r(k)", properties=LOCAL)
    reports = [f"SELECT account, sum(k) FROM f WHERE {scope.format(user)} GROUP BY 1" for user in range(1, 4)]
    assert any(sum(use_of(both, sql).files for sql in reports) == 3 for _ in range(100))
    assert [checked(both, sql)[:2] for sql in reports] == [(100000, 1)] * 3
    assert not checked(both, f"SELECT account, sum(k) FROM f WHERE {scope.format(7)} GROUP BY 1").files


def test_a_file_that_lists_its_combinations_in_cycles_gets_a_class_for_each_value(engine):
    """As in daily balances, the first rows have no repetitions. Each run has a new literal, so no lesson answers it."""
    both = session(engine, "cycles", "auto")
    both.create("f", "SELECT k::INT AS k, (k % 40000 % 3000)::INT AS center, (k % 40000 // 400)::INT AS account FROM range(120000) r(k)",
                properties=LOCAL)
    sql = "SELECT account, sum(k) FROM f WHERE center = {} GROUP BY 1"
    assert any(use_of(both, sql.format(center)).files for center in range(300))
    assert checked(both, sql.format(2000))[:2] == (120000, 1)


def test_a_list_of_values_that_its_first_rows_complete_builds_nothing(engine):
    both, before = ledger(engine, "listed", "auto"), built_rows(engine)
    assert {use_of(both, "SELECT DISTINCT entity FROM f") for _ in range(6)} == {UNUSED}
    assert built_rows(engine) == before
    assert first_use(both, "SELECT DISTINCT entity FROM f WHERE account > 3", 4).built == 1


def test_a_lookup_that_fails_only_for_a_build_is_not_repeated_by_each_run(engine):
    """The center with too many rows in the dimension is only in a pruned row group."""
    both = session(engine, "failing", "auto")
    both.create("f", "SELECT (k // 16384)::INT AS k, CASE WHEN k < 49152 THEN 'c' || k % 9 ELSE 'x' END AS center FROM range(50000) r(k)",
                properties=LOCAL)
    both.create("centers", "SELECT k::INT AS k, CASE WHEN k < 9 THEN 'c' || k ELSE 'x' END AS code FROM range(1100) r(k)", properties=LOCAL)
    paths = [both.path("SELECT c.k, sum(f.k) FROM f JOIN centers c ON code = center WHERE f.k < 3 GROUP BY 1") for _ in range(12)]
    assert [path for path in paths if path != USED] == ["a value of 'center' joins too many rows"]


@pytest.mark.long("limits")
def test_a_paused_build_leaves_a_lower_memory_limit_to_the_queries(engine):
    """Queries with their own limits share an executor. The build holds 11 MB, since each sum has NULLs and needs 128 bits."""
    both = session(engine, "paused", "auto")
    both.create("f", f"SELECT (k % 25000)::INT AS k, (nullif(k % 7, 6) * {10**15})::BIGINT AS n FROM range(200000) r(k)", properties=LOCAL)
    both.cursor.execute(NO_IDLE_BUILDS)
    begin_builds(both, f"SELECT k, {', '.join(f'sum(n * {i})' for i in range(2, 20))} FROM f GROUP BY 1")
    both.cursor.execute(f"SET query_mem_limit = {36 << 20}")
    assert both.check("SELECT n, sum(k) FROM f GROUP BY 1") == USED


def test_what_zone_maps_answer_builds_nothing(engine):
    both = ledger(engine, "extremes", "force")
    assert checked(both, "SELECT count(*), count(amount), min(amount), max(ts) FROM f WHERE k >= 0") == UNUSED
    for sql in "SELECT max(amount) FROM f WHERE account > 3", "SELECT max(-amount) FROM f", "SELECT sum(amount) FROM f":
        assert checked(both, sql).built


@pytest.mark.parametrize(("users", "proposed"), [(40, True), (600, False)])
def test_a_proposal_does_not_pair_all_users_with_all_values(engine, users, proposed):
    """Without a proposal, the second user's division is not yet a class."""
    both = session(engine, f"grants{users}", "force")
    both.create("f", "SELECT k::INT AS k, 'c' || k % 3000 AS center FROM range(40000) r(k)", properties=LOCAL)
    both.create("centers", "SELECT k::INT AS k, 'c' || k AS code, k % 4 AS division FROM range(3000) r(k)", properties=LOCAL)
    both.create("grants", f"SELECT k::INT AS k, k % 4 AS division FROM range({users}) r(k)", properties=LOCAL)
    sql = "SELECT sum(f.k) FROM f JOIN centers ON code = center WHERE division IN (SELECT division FROM grants WHERE k = {})"
    assert [checked(both, sql.format(user))[1::2] for user in (0, 1, 4)] == [(1, 1), (1, int(not proposed)), (1, 0)]


def test_a_proposal_in_several_slices_serves_other_literals(engine):
    both = session(engine, "sliced", "auto")
    both.create("f", "SELECT k::INT AS k, 'c' || hash(k) % 20000 AS center FROM range(200000) r(k)", properties=LOCAL)
    both.create("centers", "SELECT k::INT AS k, 'c' || k AS code, (hash(k) % 7)::INT AS unit FROM range(20000) r(k)", properties=LOCAL)
    sql = "SELECT sum(f.k) FROM f JOIN centers ON code = center WHERE unit = {}"
    assert any(use.rows == 200000 for use in awaited_uses(both, [sql.format(0)] * 36, 200000))
    for unit in range(1, 4):
        use = checked(both, sql.format(unit))
        assert (use.rows, use.read, use.built) == (200000, use.files, 0)


def test_only_what_splits_a_class_or_changes_a_file_outdates_a_summary(engine):
    both = ledger(engine, "outdated", "force", keys="PRIMARY KEY(k)")
    assert checked(both, by_region(1)).built
    both.run("UPDATE entities SET region = 'r9' WHERE region = 'r0'")
    assert checked(both, by_region(9))[1::2] == (1, 0)
    both.run("UPDATE entities SET region = 'r1' WHERE k = 2")
    assert checked(both, by_region(1)).built
    both.run("DELETE FROM f WHERE k = 6")
    assert checked(both, by_region(1)).built
    for measure in "sum(round(amount, 1))", "sum(round(amount, 0))", "min(amount)", "max(amount)":
        assert checked(both, f"SELECT entity, {measure} FROM f GROUP BY 1").built
    for constant in 1, 2:  # it is added for each original row
        assert checked(both, f"SELECT entity, sum(account + {constant}) FROM f GROUP BY 1").files
    assert checked(both, "SELECT entity, count(DISTINCT account), sum(amount) FROM f GROUP BY 1") == UNUSED


def test_a_grouping_of_many_classes_is_carried_over_to_a_new_file(engine):
    both, rows = session(engine, "classes", "force"), "SELECT k::INT AS k, 'c' || hash(k) % 3000 AS center FROM range({}) r(k)"
    both.create("centers", "SELECT k::INT AS k, 'c' || k AS code, k % 700 AS unit FROM range(3000) r(k)", properties=LOCAL)
    both.create("f", rows.format(30000), properties=LOCAL)
    sql = "SELECT unit, sum(f.k) FROM f JOIN centers ON code = center GROUP BY 1"
    assert checked(both, sql).files == 1
    both.load("f", rows.format("30000, 50000"))
    assert checked(both, sql).rows == 50000


def test_pruned_row_groups_do_not_return_through_a_summary(engine):
    """The file is sorted by day, so each range gives the key `day` other codes."""
    both = ledger(engine, "pruned", "force", 100000)
    for condition in ("true", "day >= '2025-02-10'", "day < '2025-01-20'", "k >= 50000", "k < 16384", "day >= '2025-03-01'"):
        assert checked(both, f"SELECT year(day), count(*), sum(amount) FROM f WHERE {condition} GROUP BY 1").files or "k " in condition


def test_many_groups_from_summaries_and_scanned_files_are_merged(engine):
    both = ledger(engine, "hashed", "force")
    both.load("f", postings("100000, 140000"))
    sql = "SELECT entity, account, day, book, sum(amount), max(big) FROM f WHERE ts < '2025-03-31 12:00:00' GROUP BY 1, 2, 3, 4"
    assert checked(both, sql).files == 1


def test_a_summary_may_hold_only_row_counts(engine):
    assert checked(ledger(engine, "counts", "force"), "SELECT account, count(*) FROM f GROUP BY 1").built


def test_changed_and_recreated_columns_have_other_summaries(engine):
    both, sql = ledger(engine, "changed", "force"), "SELECT account, sum(amount), count(*) FROM f WHERE entity <> 'e1' GROUP BY 1"
    assert checked(both, sql).built
    both.run("ALTER TABLE f MODIFY COLUMN amount DECIMAL(22, 4)", "ALTER TABLE f ALTER amount TYPE DECIMAL(22, 4)")
    assert checked(both, sql).built
    for default in "e1", "e2":
        both.run("ALTER TABLE f DROP COLUMN entity")
        both.run(f"ALTER TABLE f ADD COLUMN entity VARCHAR(60) DEFAULT '{default}'")
        checked(both, sql)
    sums = "SELECT account, sum(big), min(book) FROM f GROUP BY 1"
    assert checked(both, sums).built
    for old, new in ("big", "x"), ("book", "big"), ("x", "book"):
        both.run(f"ALTER TABLE f RENAME COLUMN {old} TO {new}")
    checked(both, sums)
    both.run("DROP TABLE f")
    both.create("f", postings("1, 40001"), properties=LOCAL)
    assert checked(both, sql).built


def test_time_zones_share_summaries_of_periods_only_by_proof(engine):
    both = ledger(engine, "zones", "force", 100000)
    for zone, minutes in ("+01:00", 60), ("+02:00", 120), ("-07:00", -420), ("+05:30", 330), ("+01:00", 60):
        buckets = f"date(convert_tz(ts, '+00:00', '{zone}'))", f"(ts + INTERVAL ({minutes}) MINUTE)::DATE"
        assert checked(both, *(f"SELECT {bucket}, sum(amount) FROM f GROUP BY 1" for bucket in buckets)).files


def test_a_summary_shows_a_user_only_the_rows_of_their_view(engine):
    both = ledger(engine, "secured", "force")
    both.run("CREATE VIEW own AS SELECT * FROM f WHERE entity IN ('e1', 'e6')")
    both.run("CREATE VIEW other AS SELECT * FROM f WHERE entity IN ('e2', 'e3', 'e4')")
    sql = "SELECT account, sum(amount) FROM {} GROUP BY 1"
    assert checked(both, sql.format("other")).built
    engine.sql("CREATE USER reader")
    engine.sql("GRANT SELECT ON VIEW secured.own TO reader")
    both.cursor = engine.connect(user="reader", database="secured", autocommit=True).cursor()
    both.cursor.execute("SET roost_scan_aggregation_rows = 1, roost_scan_summaries = 'force'")
    before = [metric(engine, "be0", f"summary_{name}") for name in ("hits", "builds")]
    assert not both.difference(sql.format("own"))
    assert [metric(engine, "be0", f"summary_{name}") for name in ("hits", "builds")] == [before[0] + 1, before[1]]
    assert all("denied" in both.difference(sql.format(hidden)) for hidden in ("f", "other"))


def test_stored_summaries_survive_restarts_reach_new_cns_and_are_dropped_when_damaged():
    with Faulty(be=0, cn=1) as engine:
        both = ledger(engine, "d", "force", 120000, "DUPLICATE KEY(k) PARTITION BY date_trunc('month', day)", SHARED)

        def restart(change=lambda _: None):
            assert engine.kill("cn0", signal.SIGINT) == 0
            pieces = [p for p in pathlib.Path(engine.folder, "cn0").rglob("*.column") if p.name[-23] == "8"]
            assert pieces
            for piece in pieces:
                change(piece)
            engine.back("cn0")
            engine.wait_alive()

        assert checked(both, by_region(0)).built == 4
        both.run("UPDATE entities SET region = 'r1' WHERE k = 2")
        assert checked(both, by_region(1)).built == 4, "these replace the stored ones"
        restart()
        assert checked(both, by_region(2))[1::2] == (4, 0)

        restart(lambda piece: piece.write_bytes(piece.read_bytes()[:-1] + b"\xaa"))
        assert checked(both, by_region(3)).built == 4
        assert metric(engine, "cn0", "datacache_damaged")

        engine.start_worker("cn", "cn1")
        engine.wait("the new CN", lambda: engine.alive("cn") == 2)
        both.cursor.execute("SET query_goal = 'fast'")
        engine.wait("it uses summaries", lambda: checked(both, by_region(4)) and metric(engine, "cn1", "summary_hits"))
        assert not metric(engine, "cn1", "summary_builds")


def test_the_large_summary_of_a_narrow_report_stays_out_of_the_data_cache():
    with Faulty(be=0, cn=1) as engine:
        both = session(engine, "unstored", "auto")
        both.create("f", "SELECT k::INT AS k, 'e' || hash(k) % 40 AS entity, (hash(k, 1) % 250)::INT AS account FROM range(40000) r(k)",
                    properties=SHARED)

        def stored():
            return [p.stat().st_size for p in pathlib.Path(engine.folder, "cn0").rglob("*.column") if p.name[-23] == "8"]
        for sql in "SELECT account, sum(k) FROM f WHERE entity = 'e1' GROUP BY 1", "SELECT entity, max(k) FROM f GROUP BY 1":
            assert any(use_of(both, sql).files for _ in range(96))
        engine.wait("the small summary and its grouping are stored", lambda: len(stored()) >= 2)
        assert max(stored()) < 10000
