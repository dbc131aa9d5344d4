"""`roost load` reconciles reports with their totals, and stores amounts, dates and NULLs as such."""
import io
import itertools
from collections import Counter
from datetime import date
from decimal import Decimal

import pytest
from cli_fixture import roost
from engine_fixture import Engine
from faults_fixture import rounds
from ledger_exports import xlsxwriter
from ledger_reports import GeneralLedger, Journal, ProfitAndLoss, Statement

pytestmark = pytest.mark.long("variants")
NAMES = (f"d.t{n}" for n in itertools.count())
SKIP = ("--totals", "skip")


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        yield e


def load(engine, content, *options, table=None, status=0):
    data = content.replace("|", "\n").encode() if isinstance(content, str) else content
    return roost(engine, "load", *options, *([] if table else ["--dry-run"]), "-", table or "d.dry", stdin=data, status=status)


def stored(engine, content, *options):
    table = next(NAMES)
    assert "Warning" not in load(engine, content, *options, table=table)
    return Counter(engine.sql(f"SELECT * FROM {table}"))


@pytest.mark.parametrize("layout", [ProfitAndLoss, GeneralLedger, Journal])
def test_reports_give_their_lines_or_stop(engine, layout):
    for seed in range(rounds(8, 300)):
        report = layout(seed)
        assert stored(engine, report.text(), *SKIP) == Counter(report.expected), seed
        report.falsify()
        assert "cannot reconcile" in load(engine, report.text(), *SKIP, status=1), seed


def test_statements_have_no_totals(engine):
    outputs = [load(engine, Statement(seed).text(), "--totals", "force") for seed in range(rounds(20, 1000))]
    assert sum("Warning" in output or "skipping" in output for output in outputs) <= len(outputs) // 100


@pytest.mark.parametrize(("rows", "message"), [
    ("Total a,,30.00,3.30|b,x,1.10,1.00", "line 4 has the total 30.00 in column 'net', but its rows add up to 30.35"),
    ("Total a,,30.00,|b,x,1.10,1.00", "line 4 has the total 30.00"), ("Total,,30.35,4.30", "4.30 in column 'tax'"),
    ("b,x,5.17,1.00|Total,,25.42,3.20", "line 2 is in none of the totals")])
def test_a_wrong_total_needs_force(engine, rows, message):
    content = "area,account,net,tax|a,x,10.10,1.10|a,y,20.25,2.20|" + rows
    assert message in load(engine, content, *SKIP, status=1)
    output = load(engine, content, "--totals", "force")
    assert message in output and "skipping 1 " in output


@pytest.mark.parametrize("content", [
    "account,net|Income,|A,10.15|B,20.30|C,7.11|Total Income,27.41", "account,net|A,10.15|B,20.30|C,7.11|Total costs,47.41",
    "k,n,amount|A,1,100.10|B,2,200.20|C,4,50.15|Total,7,150.25", "k,debit,credit|A,1.25,9.10|B,2.51,5.15|Total,3.76,5.15",
    "k,budget,actual|A,100,100.10|B,250,200.20|C,400,50.15|Total,950,350.45",
    "account,debit,credit|A,100.15,|B,20.30,|C,,7.11|Total,40.00,7.11", "account,net|A,10.15|B,#DIV/0!|Total A,10.15"])
def test_a_total_that_agrees_in_part_stops(engine, content):
    assert "cannot reconcile" in load(engine, content, *SKIP, status=1)


def test_text_among_amounts_stops(engine):
    assert "sum() can miss" in load(engine, "account,net|A,10.15|B,unknown|C,20.30", *SKIP, status=1)


def test_a_heading_ends_at_the_next(engine):
    content = "entry,account,net|J1,Rent,|,5100,9.45|,5200,1.10|J2,Sale,|,4000,50.12|,,60.67"
    assert {(row[0], row[-1]) for row in stored(engine, content, *SKIP)} == {("J1", "Rent"), ("J2", "Sale")}


def test_nested_totals_above_their_lines(engine):
    content = "area,team,item,net|N,,,34.60|,a,,30.35|,,x,10.10|,,y,20.25|,b,,4.25|,,x,4.25|S,,,7.15|,c,,7.15|,,z,7.15|Grand Total,,,41.75"
    assert sorted("".join(map(str, row)) for row in stored(engine, content, *SKIP)) == ["Nax10.10", "Nay20.25", "Nbx4.25", "Scz7.15"]


def test_an_existing_table_keeps_headings_that_it_has_no_column_for(engine):
    table, content = next(NAMES), "account,net|Costs,|Rent,10.10|Power,20.25|Total Costs,30.35"
    load(engine, "account,net|Rent,1.50", table=table)
    assert "add the column report_heading" in load(engine, content, *SKIP, table=table)
    engine.sql(f"ALTER TABLE {table} ADD COLUMN report_heading STRING")
    load(engine, content, *SKIP, table=table)
    assert engine.sql(f"SELECT count(*), count(report_heading), sum(net) FROM {table}") == ((6, 2, Decimal("62.20")),)


def test_headings_and_markers_beyond_the_sample(engine):
    table, line = next(NAMES), f",{'x' * 1000},1.25|"
    load(engine, "entry,text,net|" + "".join(f"J{n},,|{line * 3}" for n in range(900)) + ",NULL,NULL|,y,2.00", table=table)
    assert engine.sql(f"SELECT count(*), count(entry), count(DISTINCT entry), count(text) FROM {table}") == ((2702, 2702, 900, 2701),)


def test_results_of_formulas(engine):
    def workbook(formula, result):
        content = io.BytesIO()
        with xlsxwriter().Workbook(content) as book:
            sheet = book.add_worksheet()
            sheet.write(0, 0, "net")
            sheet.write_formula(1, 0, formula, book.add_format({"num_format": "0.00"}), result)
        return content.getvalue()

    assert "have not been calculated" in load(engine, workbook("=12.50", 0), status=1)
    assert list(stored(engine, workbook("=1006.4-1000", 1006.4 - 1000))) == [(Decimal("6.40"),)]


@pytest.mark.parametrize(("name", "text", "value"), [
    ("debit", "0000000069,60", Decimal("69.60")), ("debit", "-0012.50", Decimal("-12.50")), ("net", "- $22.10", Decimal("-22.10")),
    ("item", "01.10", "01.10"), ("PieceDate", "20260114", date(2026, 1, 14)), ("invoice", "20260114", 20260114),
    ("account", "01000.10", "01000.10"), ("phone", "+0049301234", "+0049301234"), ("amount", "05.20", Decimal("5.20")),
    ("date_key", "20260114", 20260114), ("cost", "0.00004000001", Decimal("0.00004000001"))])
def test_values(engine, name, text, value):
    assert list(stored(engine, f"k;{name}|a;{text}")) == [("a", value)]


def test_the_null_marker_belongs_to_the_file(engine):
    content = 'name,n|NULL,NULL|"NULL",1|Null,2'
    assert set(stored(engine, content)) == {(None, None), ("NULL", 1), ("Null", 2)}
    assert ("NULL", None) in stored(engine, content, "--strings", "name")
    assert ("NULL", 1) in stored(engine, "name,n|NULL,1|Ann,5")


def test_the_control_total_of_doubles_is_exact(engine):
    values = ["1.5E-12", "-1234567.1", "0.30000000000000004", "2e+3"]
    assert f"Sum of v: {sum(map(Decimal, values))}\n" in load(engine, "|".join(["v", *values]), table=next(NAMES))


def test_amounts_do_not_become_text_silently(engine):
    assert "column 'net' would be a string" in load(engine, "k,net|a,12.50 CR|b,3.10 DR", status=1)
    table, later = next(NAMES), 'k,day,late|b,20260214,"1,200.50"'
    load(engine, "k,day,late|a,1,", table=table)
    assert "--widen to change it to DECIMAL" in load(engine, later, table=table, status=1)
    load(engine, later, "--widen", table=table)
    assert engine.sql(f"SELECT max(day), sum(late) FROM {table}") == ((20260214, Decimal("1200.50")),)
    assert "stored as text" in load(engine, 'k,day,late|"1,200.50",1,1', table=table, status=1)


@pytest.mark.parametrize(("kind", "first"), [("VARCHAR(20)", "NULL"), ("STRING", "'3.10'")])
def test_a_column_that_is_meant_for_text_takes_amounts(engine, kind, first):
    table = next(NAMES)
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql(f"CREATE TABLE {table} (k INT, net {kind})")
    engine.sql(f"INSERT INTO {table} VALUES (1, {first})")
    assert "stored as text" in load(engine, 'k,net|2,"1,200.50"', table=table, status=1)
    load(engine, 'k,net|2,"1,200.50"', "--strings", "net", table=table)
    assert engine.sql(f"SELECT net FROM {table} WHERE k = 2") == (("1,200.50",),)


@pytest.mark.parametrize("text", ["000012345", "12.5 CR", "R12.50", "1." + "3" * 39])
def test_unusual_amounts_stop(engine, text):
    assert "column 'amount' would be a string" in load(engine, f"k,amount|a,{text}", status=1)


@pytest.mark.parametrize("content", [
    "state,day,payee,net|VOID,2026-01-02,Elm,|,2026-01-03,Ash,20.15|,2026-01-04,Fir,31.44",
    "state,day,payee,net|Held,,Elm,|,2026-01-03,Ash,20.15|,2026-01-04,Fir,31.44",
    "team,name,net|A,Ann,|A,Bob,11.25|A,Cy,22.51|A Total,,33.76|B,Di,5.15|B,Ed,7.19|B Total,,12.34",
    "day,side,shares,price,value|2026-01-02,Buy,1.234567,10.10,12.47|2026-01-03,Buy,2.111111,11.20,23.64|"
    "2026-01-04,Buy,1.000001,9.30,9.30|2026-01-05,Sell,4.345679,12.40,53.89",
    "payee,memo,net,|Ash,x,1.10,|Elm,y,2.25|Fir,z,7.00,"])
def test_lines_stay_lines(engine, content):
    lines = [line.split(",")[:2] for line in content.split("|")[1:] if "Total" not in line]
    assert sorted([str(value or "") for value in row[:2]] for row in stored(engine, content, *SKIP)) == sorted(lines)


def test_a_row_that_lost_an_inner_field_stops(engine):
    assert "expected 4 fields" in load(engine, "payee,memo,net,|Ash,x,1.10,|Elm,2.25,|Fir,z,7.00,", status=1)


@pytest.mark.parametrize(("opening", "closing", "net"), [
    ("", "Net movement,,{},0.00", "176.94"), ("Opening Balance,,100.01,0.00|", "Closing Balance,,{},0.00", "276.95")])
def test_balances_restate_debits_less_credits(engine, opening, closing, net):
    def ledger(balance):
        lines = "2026-01-14,Ash,210.15,0.00|2026-01-15,Elm,0.00,33.21"
        return "day,payee,debit,credit" + "".join(
            f"|{name},,,|{opening}{lines}|Total {name},,210.15,33.21|{closing.format(balance)}" for name in ("Bank", "Cash"))

    sums = Counter()
    for _, _, debit, credit, account in stored(engine, ledger(net), *SKIP).elements():
        sums[account] += debit - credit
    assert sums == {"Bank": Decimal(net), "Cash": Decimal(net)}
    assert "cannot reconcile" in load(engine, ledger("7.77"), *SKIP, status=1)


def test_a_flag_is_not_repeated_in_other_rows(engine):
    rows = stored(engine, "state,id,name,quota|closed,1,Ann,|,2,Bob,2.25|,3,Cy,4.00|closed,4,Di,|,5,Ed,7.10")
    assert len(rows) == 5 and {row[2] for row in rows if row[0]} == {"Ann", "Di"}


@pytest.mark.parametrize("content", ["No.,name|1000,Assets|1100,Cash|1999,Total Assets|2000,Debt", "id,name|11,Elm|25,Total|37,Ash|41,Fir"])
def test_identifiers_are_not_reconciled(engine, content):
    assert len(stored(engine, content)) == 4


def test_an_empty_column_takes_text_with_numbers(engine):
    table = next(NAMES)
    load(engine, "k,size|1,", table=table)
    load(engine, "k,size|2,0.75 l", "--strings", "size", table=table)
    assert engine.sql(f"SELECT max(size) FROM {table}") == (("0.75 l",),)


@pytest.mark.parametrize("footer", [",Total credits,1200.00|,Total debits,-400.00", "2026-01-31,Closing balance,800.00"])
def test_the_footer_of_a_statement_is_no_payment(engine, footer):
    lines = "day,text,amount|2026-01-13,A,1000.00|2026-01-14,B,-100.00|2026-01-15,C,200.00|2026-01-16,D,-300.00|"
    assert sorted(row[1] for row in stored(engine, lines + footer, *SKIP)) == list("ABCD")


@pytest.mark.parametrize(("content", "status", "message"), [
    ("k,Amount INR|a,000012345", 1, "be a string"), ("k,debit|a,012.50", 1, "be a string"), ("k,credit|a,000012345", 1, "be a string"),
    ("k,Amount (USD)|a,012.50", 0, "` DECIMAL"), ("k,amount|A,-10.15|B,20.30|Closing balance,1010.25", 1, "is a closing balance"),
    ("k,Debit EUR,Credit EUR|A,1.25,9.10|B,2.51,5.15|Total,3.76,5.15", 1, "cannot reconcile"),
    ("k,net|A,10.15|B,20.30|ИТОГО,47.56", 1, "cannot reconcile"),
    ("k,net|A,10.15|B,-20.30|C,7.11|D,-1.11|Total credits,17.26|Total debits,-25.41", 1, "cannot reconcile"),
    ("id,k,net|a,A,10.15|b,B,-20.30|c,C,7.11|d,D,-1.11|,Total credits,19.26|,Total debits,-21.41", 1, "cannot reconcile"),
    ("k,net|Sales,3000.10|Goods,200.20|Gross profit,2899.90|Rent,500.10|Wages,100.15|Net profit,2299.65", 1, "cannot reconcile")])
def test_no_sum_is_wrong_silently(engine, content, status, message):
    assert message in load(engine, content, *SKIP, status=status)


@pytest.mark.parametrize("options", [(), SKIP])
@pytest.mark.parametrize("rows", [
    "Shell,100.10|Total,95.20|BP,70.35", "Total,55.20|Shell,100.10|BP,70.35", "Revenue,1000.50|Churn,1.10|Total revenue growth,5.20",
    "Shell,100.10|Subtotal Software,95.20|BP,70.35", "Subtotal Software,9.20|BP,70.35", "Shell,100.10|BP,70.35|Subtotal Software,9.20"])
def test_a_name_alone_makes_no_total(engine, rows, options):
    assert "counts as data" in load(engine, "name,amount|" + rows, *options, status=1)
    output = load(engine, "name,amount|" + rows, *options, "--accept", "rows")
    assert "counts as data" in output and "skipping" not in output


@pytest.mark.parametrize("rows", ["A,10.15|B,20.30|Total,31.45|C,91.10", "Total,31.45|A,10.15|B,20.30"])
def test_a_total_near_its_sum_is_no_name(engine, rows):
    assert "cannot reconcile" in load(engine, "name,amount|" + rows, *SKIP, status=1)


@pytest.mark.parametrize("rows", ["Shell,100.10|BP,70.35|{},{}|Esso,9.10", "{},{}|Shell,100.10|BP,70.35"])
@pytest.mark.parametrize("vendor", ["Total", "Subtotal Software"])
def test_a_vendor_may_be_near_the_sum_of_the_others(engine, rows, vendor):
    assert "counts as data" in load(engine, "name,amount|" + rows.format(vendor, "165.20"), status=1)
    assert "--totals skip" in load(engine, "name,amount|" + rows.format(vendor, "170.45"), status=1)


@pytest.mark.parametrize("label", ["Subtotal", "Subtotal: fuel", "Total for fuel", "Subtotal Shell"])
def test_a_wrong_subtotal_is_no_vendor(engine, label):
    assert "cannot reconcile" in load(engine, f"name,amount|Shell,100.10|Shell,70.35|{label},165.20|Esso,9.10", status=1)


@pytest.mark.parametrize("floors", ["1,2", "10,12", "101,102"])
def test_existing_columns_keep_lists_and_json_numbers(engine, floors):
    table = next(NAMES)
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql(f"CREATE TABLE {table} (k INT, floors STRING, `date` JSON)")
    engine.sql(f"INSERT INTO {table} (k, floors) VALUES (1, '3'), (2, NULL)")
    assert "would miss" in load(engine, 'k,floors|3,"10,12"|4,"1.200,50"', table=table, status=1)
    load(engine, f'k,floors,date|3,"{floors}",20260114', "--strings", "floors", table=table)
    assert engine.sql(f"SELECT floors, `date` FROM {table} WHERE k = 3") == ((floors, "20260114"),)


@pytest.mark.parametrize(("text", "stops"), [("1 200 Kč", True), ("Rs. 300", True), ("300 DR", True), ("1200 Bank", False)])
def test_a_debit_is_an_amount_or_an_account(engine, text, stops):
    assert ("column 'debit' would be a string" in load(engine, f"k,debit|a,{text}", status=int(stops))) == stops


def test_every_column_of_a_balance_is_checked(engine):
    ledger = ("day,payee,debit,credit,balance|Bank,,,,|2026-01-14,Ash,210.15,0.00,310.15|2026-01-15,Elm,0.00,33.21,276.94|"
              "Total Bank,,210.15,33.21,|Ending balance,,176.94,0.00,")
    assert "skipping 2 " in load(engine, ledger + "276.94", *SKIP)
    assert "line 6 has the total" in load(engine, ledger + "999.99", *SKIP, status=1)
