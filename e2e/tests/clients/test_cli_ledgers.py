"""`roost load` stores what a ledger's entries add up to, however it was exported."""
import io
import itertools
import os
import random
import re
from decimal import Decimal

import duckdb
import pytest
from cli_fixture import roost
from engine_fixture import BUILD, Engine
from ledger_exports import Export, xlsxwriter
from ledger_judge import dry_run

pytestmark = pytest.mark.long("variants")
NAMES = (f"d.t{n}" for n in itertools.count())


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        yield e


def load(engine, content, *options, table="d.dry", status=0):
    return roost(engine, "load", *options, "-", table, stdin=content.encode() if isinstance(content, str) else content, status=status)


@pytest.mark.parametrize("form", [Export.text, Export.workbook])
def test_exports_give_the_known_entries(engine, form):
    for seed in range(2000 if os.environ.get("ROOST_SOAK") else 60):
        export, table = Export(seed), next(NAMES)
        content, n = form(export), len(export.entries)
        output = load(engine, content, "--dry-run", status=int(export.totals > 0))
        assert not export.totals or f": {export.totals} row" in output, seed
        if seed % 6:
            continue
        output = load(engine, content, "--totals", "skip", table=table)
        assert sorted(engine.sql(f"SELECT * FROM {table}")) == export.expected(), seed
        assert f"Rows: {n + export.totals} read, {n} loaded, {export.totals} skipped" in output, seed
        assert f"Sum of net: {export.sum('net', export.entries)}\n" in output, seed


@pytest.mark.parametrize(("rows", "lines"), [
    ("a,x,10.10|a,y,20.25|a,,30.35|b,x,1.50|b,y,2.75|b,,4.25|ab,,34.60|c,x,7.15|c,,7.15|all,,41.75", [4, 7, 8, 10, 11]),
    ("a,,30.35|a,x,10.10|a,y,20.25|b,,4.25|b,x,1.50|b,y,2.75", [2, 5]),
    ("all,,34.60|a,x,10.10|a,y,20.25|b,x,4.25", [2]),
    ("opening,,500.00|a,x,10.10|a,y,20.25|period,,30.35", [2, 5]),
    ("a,x,333.33|a,y,333.33|a,z,333.33|all,all,1000.00|Printed by Ann,,", [5, 6]),
    ("a,x,10|a,y,10|a,z,20|a,,40|b,x,5|b,y,6|b,,11", [5, 8]),
    ("a,x,10.10|a,y,20.25|a,,30.35|b,x,|b,y,|Printed by Ann,,", [4, 7]),
    ("a,x,10.10|a,y,20.25|Total (filtered),,12.00", [4])])
def test_the_totals_are_named(engine, rows, lines):
    output = load(engine, "area,account,net\n" + rows.replace("|", "\n"), "--dry-run", status=1)
    assert [n for n in range(20) if f"line {n} " in output] == lines
    assert "--totals skip" in output


def test_a_weak_coincidence_stops(engine):
    assert "line 4 may be a total, but counts as data" in load(engine, "item,net\na,100\nb,200\nc,300\n", "--dry-run", status=1)


@pytest.mark.parametrize("rows", ["TotalEnergies,,77.35", "Summer party,,77.35"])
def test_a_doubtful_label_stops(engine, rows):
    assert "line 4 may be a total" in load(engine, f"area,account,net\na,x,10.10\na,y,20.25\n{rows}\n", "--dry-run", status=1)


def journal(dice):
    """Each entry ends with a line that balances the others. Returns the lines, and the numbers of the months' totals."""
    lines, totals = ["entry,account,side,text,amount"], []
    sparse, splits, months, sides = dice.randrange(3), dice.choice([0, 0, 0.03]), dice.choice([0, 1, 3]), dice.choice([1, 2])
    taxed = dice.choice([0, 0.5, 1])
    for _ in range(months or 1):
        month = 0
        for _ in range(dice.choice([5, 20, 200])):
            parts = [Decimal(dice.randint(100, 999999)).scaleb(-2) for _ in range(2 if len(lines) > 60 and dice.random() < splits else 1)]
            parts += [round(parts[0] * Decimal("0.19"), 2)] * (dice.random() < taxed)
            entry, month = f"J{len(lines)}", month + sum(parts)
            lines += [f"{entry},Costs,D,Invoice,{amount}" for amount in parts]
            lines.append(f"{entry * (sparse < 2)},Bank,C,{'Invoice' * (sparse < 1)},{sum(parts)}")
        if months:
            lines.append(f",Total,,,{month * sides}")
            totals.append(len(lines))
    return lines, totals


def test_the_lines_of_a_journal_are_no_subtotals(engine):
    for seed in range(1000 if os.environ.get("ROOST_SOAK") else 40):
        lines, totals = journal(random.Random(seed))
        status, output = dry_run(BUILD / "roost", "\n".join(lines), ["--totals", "skip", "--accept", "empty"])
        assert not status or output.count("specify --") == output.count("one side of a journal") == 1, seed
        skipped = re.search(r"skipping (\d+) totals.*", output)
        assert (int(skipped[1]) if skipped else 0) == len(totals), seed
        assert all(f"line {n} " in skipped[0] for n in totals), seed


def random_amounts(n):
    dice = random.Random(n)
    return [Decimal(dice.randint(1000, 999999)).scaleb(-2) for _ in range(n)]


@pytest.mark.parametrize("n", [2, 30])
@pytest.mark.parametrize("subtotal", ["C{0},,{1}", ",,{1}", "C{0} yhteensä,,{1}"])
def test_subtotals_of_one_row_groups_are_named(engine, n, subtotal):
    content = "customer,invoice,net\n" + "".join(f"C{i},I{i},{a}\n{subtotal.format(i, a)}\n" for i, a in enumerate(random_amounts(n)))
    assert f"{n} rows look like a total" in load(engine, content, "--dry-run", status=1)
    skipped = re.search(r"skipping .*?: (.*)", load(engine, content, "--dry-run", "--totals", "skip"))[1]
    assert re.findall(r"(?:line|,) (\d+)", skipped) == [str(3 + 2 * i) for i in range(n)]


@pytest.mark.parametrize("share", [1, 0.6, 0.3])
@pytest.mark.parametrize(("header", "debit", "credit"), [
    ("side,text,amount", "D,Invoice,{}", "C,Invoice,{}"), ("side,text,amount", "D,Invoice,{}", "C,,{}"), ("amount", "{}", "{}"),
    ("text,amount", "Invoice,{}", ",-{}"), ("debit,credit", "{},", ",{}")])
def test_gross_lines_are_no_subtotals(engine, share, header, debit, credit):
    dice, lines = random.Random(1), [f"entry,account,{header}"]
    for i, net in enumerate(random_amounts(30)):
        vat = round(net * Decimal(dice.choice(["0.19", "0.081"])), 2) * (dice.random() < share)
        lines += [f"J{i},{account},{debit.format(amount)}" for account, amount in (("Costs", net), ("VAT", vat)) if amount]
        lines.append(f"J{i},Bank,{credit.format(net + vat)}")
    for options in (), ("--totals", "skip"):
        assert "skipping" not in load(engine, "\n".join(lines), "--dry-run", *options)


def test_rows_that_may_be_either_get_the_safe_option(engine):
    content = "entry,account,text,net\n" + "".join(f"J{i},Costs,Invoice,{a}\nJ{i},Bank,,{a}\n" for i, a in enumerate(random_amounts(9)))
    assert "--totals keep loads every row" in load(engine, content, "--dry-run", status=1)
    assert "may be subtotals or journal lines" in load(engine, content, "--dry-run", "--totals", "skip", status=1)
    assert "skipping 9 " in load(engine, content, "--dry-run", "--totals", "force")


def test_a_credit_is_no_total_of_a_reversed_debit(engine):
    content = "payee,debit,credit\na,49.90,\na,-49.90,\nb,,120.00\n"
    assert "skipping" not in load(engine, content, "--dry-run", "--totals", "skip")


def test_a_total_of_both_sides_keeps_repeated_amounts(engine):
    content = "day,payee,debit,credit\n" + "2025-03-01,a,1250.00,\n" * 12 + "2025-03-02,b,,1250.00\n" * 3 + ",kaikki,15000.00,3750.00\n"
    assert "skipping 1 totals or footer row: line 17 " in load(engine, content, "--dry-run", "--totals", "skip")


def test_a_merged_amount_in_text_counts_once(engine):
    content = io.BytesIO()
    with xlsxwriter().Workbook(content) as book:
        sheet = book.add_worksheet()
        sheet.write_row(0, 0, ["item", "account", "net"])
        sheet.write_column(1, 0, ["x", "y"])
        sheet.merge_range("B2:B3", "4100")
        sheet.merge_range("C2:C3", "1,200.50")
    assert "stored once" in load(engine, content.getvalue(), table="d.merged", status=1)
    load(engine, content.getvalue(), "--accept", "empty", table="d.merged")
    assert engine.sql("SELECT count(account), sum(net) FROM d.merged") == ((2, Decimal("1200.50")),)


@pytest.mark.parametrize("low", [-10, -5000, 1])
def test_plain_data_has_no_totals(engine, low):
    dice = random.Random(low)
    for n in [50, 500, 5000] * 5:
        rows = (f"{dice.choice(['a', 'b', ''])},x,{dice.randint(low, max(10, -low))}\n" for _ in range(n))
        load(engine, "note,kind,net\n" + "".join(rows), "--dry-run")


def test_a_total_beyond_the_sample_leaves_no_table(engine):
    amounts = [Decimal(n * 37 % 9973).scaleb(-2) for n in range(30000)]
    content = "text,net\n" + "".join(f"{'x' * 100},{amount}\n" for amount in amounts) + f"kaikki,{sum(amounts)}\n"
    assert "line 30002 ('kaikki')" in load(engine, content, table="large.t", status=1)
    assert ("large",) not in engine.sql("SHOW DATABASES")
    assert f"Sum of net: {sum(amounts)}\n" in load(engine, content, "--totals", "skip", table="large.t")
    assert f"Sum of net: {2 * sum(amounts)}\n" in load(engine, content, "--totals", "keep", table="large.kept")


def test_one_run_reports_all_problems(engine):
    load(engine, "centre,net\n100,900\n", table="d.monthly")
    later = "centre,project,net\nA10,x,10.75\n200,y,20.50\n,,31.25\n"
    output = load(engine, later, table="d.monthly", status=1)
    assert "4 problems" in output and output.count("--round") == 1
    engine.sql(output.partition("or run: ")[2].partition("\n")[0])
    load(engine, later, *output.partition("run it again with")[2].split(), table="d.monthly")
    load(engine, "project\nz\n", "--accept", "missing-columns", table="d.monthly")
    assert engine.sql("SELECT count(*), count(centre), sum(net) FROM d.monthly") == ((4, 3, Decimal("931.25")),)


def parquet(tmp_path, query):
    duckdb.execute(f"COPY ({query}) TO '{tmp_path}/a.parquet' (ROW_GROUP_SIZE 4096)")
    return (tmp_path / "a.parquet").read_bytes()


@pytest.mark.parametrize("kind", ["DECIMAL(9, 2)", "DECIMAL(38, 2)", "DOUBLE"])
@pytest.mark.parametrize("n", [5, 9000])
def test_a_parquet_file_stops_at_its_total(engine, tmp_path, kind, n):
    lines = (f"SELECT i, 'Vendor ' || i % 97 account, DATE '2026-01-01' + (i % 28)::INT AS day, [i] tags, "
             f"(i * 7919 % 100003 / 100 - 200)::{kind} amount FROM range(1, {n} + 1) t(i)")
    table = next(NAMES)
    content = parquet(tmp_path, f"WITH l AS ({lines}) FROM l UNION ALL SELECT NULL, 'Total', NULL, NULL, sum(amount) FROM l ORDER BY 1")
    output = load(engine, content, table=table, status=1)
    assert f"1 row looks like a total of other rows: row {n + 1}; remove" in output
    assert "cannot omit rows" in load(engine, content, "--totals", "skip", table=table, status=1)
    load(engine, parquet(tmp_path, lines), table=table)
    assert engine.sql(f"SELECT count(*) FROM {table}") == ((n,),)
    load(engine, content, "--totals", "keep", table=table)
    assert engine.sql(f"SELECT count(*) FROM {table}") == ((2 * n + 1,),)


@pytest.mark.parametrize(("rows", "message"), [
    ("('Rent', 900.00), ('Power', 135.50), ('Total premises', 1035.50), ('Flights', 410.00), ('Hotels', 288.20), ('Total travel', 698.20)",
     "rows 3, 6;"),
    ("('Rent', 900.00), ('Power', 135.50), ('Water', 17.25), ('Total', 2000.00)", "row 4"),
    ("('Rent', 900.00), ('Total Energies', 135.50), (NULL, 17.25), ('', NULL), ('Hotels', 288.20)", None)])
def test_a_parquet_file_stops_where_its_csv_does(engine, tmp_path, rows, message):
    query = f"FROM (VALUES {rows}) v(account, amount)"
    duckdb.execute(f"COPY ({query}) TO '{tmp_path}/a.csv'")
    load(engine, (tmp_path / "a.csv").read_bytes(), "--dry-run", status=int(bool(message)))
    output = load(engine, parquet(tmp_path, query), "--dry-run", status=int(bool(message)))
    assert not message or (message in output and "--totals keep" in output and "--omit" not in output)


@pytest.mark.parametrize("value", ["[i]", "'a'::BLOB"])
def test_a_parquet_file_without_columns_for_totals_loads(engine, tmp_path, value):
    table = next(NAMES)
    load(engine, parquet(tmp_path, f"SELECT {value} v FROM range(3) t(i)"), table=table)
    assert engine.sql(f"SELECT count(*) FROM {table}") == ((3,),)
