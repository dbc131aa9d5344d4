"""`roost load` acts on what a file proves, or stops with an option that gives the right table."""
import itertools
import random
import resource
import subprocess
from collections import Counter
from decimal import Decimal

import pytest
from cli_fixture import roost
from engine_fixture import BUILD, Engine
from faults_fixture import rounds
from ledger_judge import dry_run, judge, skipped_lines
from ledger_reports import Balances, Budget, OpenedLedger, Postings, Printout, Ranking, Register

pytestmark = pytest.mark.long("variants")
NAMES = (f"d.t{n}" for n in itertools.count())
SKIP = ["--totals", "skip"]
ROOST = BUILD / "roost"


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        yield e


def stored(engine, content, *options):
    table = next(NAMES)
    roost(engine, "load", *SKIP, *options, "-", table, stdin=content.replace("|", "\n").encode())
    return Counter(engine.sql(f"SELECT * FROM {table}"))


def preview(content, *options):
    return dry_run(ROOST, content.replace("|", "\n"), list(options))[1]


@pytest.mark.parametrize("layout", [Budget, Printout])
def test_the_advice_gives_the_lines(layout):
    outcomes = [judge(ROOST, layout(seed))[0] for seed in range(rounds(27, 500))]
    assert "wrong" not in outcomes, outcomes.index("wrong")
    assert outcomes.count("refused") <= len(outcomes) // 50


@pytest.mark.parametrize("layout", [Postings, Balances, Ranking])
def test_sums_that_are_no_totals_do_not_stop(layout):
    for seed in range(rounds(25, 500)):
        assert judge(ROOST, layout(seed), *["--accept", "empty"] * (layout is Postings))[0] == "right", seed


def test_a_wrong_total_in_a_tree_stops():
    content = "k,plan|Parks,911.35|  Trees,800.10|  Paths,111.25|Roads,700.00|  Salt,45.15|  Tar,610.20|Ports,88.71|  Oil,8.41|  Tugs,80.30"
    assert "line 5 has the total 700.00 in column 'plan', but its rows add up to 655.35" in preview(content, *SKIP)
    assert "skipping 3 " in preview(content, "--totals", "force")


def test_a_certain_sum_among_other_rows_stops():
    others = "".join(f"|x{n},{7 ** n},{5 ** n}" for n in range(6))
    assert "in none of the totals" in preview("k,plan,actual|ab,9135802,7358023|a,8012345,4123456|b,1123457,3234567" + others)


def test_totals_above_become_headings(engine):
    content = "item,net|Income,911.35|  Fees,800.10|  Other,111.25|Costs,655.35|  Rent,45.15|  Other,610.20|Net profit,256.00"
    assert {(row[2], row[1]) for row in stored(engine, content)} == {
        ("Income", Decimal("800.10")), ("Income", Decimal("111.25")), ("Costs", Decimal("45.15")), ("Costs", Decimal("610.20"))}


@pytest.mark.parametrize("sizes", [[5] * 900, [2500, 3, 2100]], ids=["small groups", "large groups"])
def test_a_tree_beyond_the_rows_in_memory(sizes):
    dice, rows = random.Random(1), ["unit,item,cost"]
    for n, size in enumerate(sizes):
        costs = [dice.randint(1, 99999) for _ in range(size)]
        rows += [f"U{n},,{sum(costs)}", *(f"U{n},x,{cost}" for cost in costs)]
    assert f"{len(sizes)} rows look like a total" in preview("|".join(rows))


@pytest.mark.parametrize("layout", [OpenedLedger, Register])
def test_only_the_outline_repeats_a_value(engine, layout):
    for seed in range(rounds(12, 200)):
        report = layout(seed)
        options = ["--accept", "empty", *["--totals", "force"] * (layout is OpenedLedger)]
        assert stored(engine, report.text(), *options) == Counter(report.expected), seed


@pytest.mark.parametrize(("content", "message"), [
    ("Periode;Soll|11.2025;4.750|12.2025;310", "specify --decimal"), ("Nr;Soll|1.1;4.750|1.2;310", "specify --decimal"),
    ("Preis;Menge|11.25;4.750|2.10;310", "specify --decimal"), ("期间,net|2025.1,4|2025.10,7", "`期间` STRING"),
    ("account,net|410.1,4|410.10,7", "`account` STRING"), ("k,cost|a,410.1|b,410.10", "`cost` DECIMAL"),
    ("k,plan|a,.....|b,410|c,\u2014", "`plan` BIGINT"),
    ("day,k,net|2026-01-31,a,91.35|2026-01-31, b,80.10|2026-01-31, c,11.25|2026-01-31,d,7.00", "skipping 1 "),
    ("code,k,net|11,a,5.10|12,b,91.35|1201,c,80.10|1202,d,11.25|13,e,7.00|14,f,3.30", "skipping 1 "),
    ("k,net|a,200000.666666667|b,-66666.6666666667|c,-133334|Total,0", "skipping 1 "),
    ("k,part,net|In,,|a,70.15,|b,5.10,|ab,,75.25|c,,9.00|Total In,,84.25|Out,,|d,,7.10|e,,3.05|Total Out,,10.15|Net profit,,74.10",
     "skipping 3 ")])
def test_what_the_columns_prove(content, message):
    output = preview(content, *SKIP)
    assert message in output and "cannot reconcile" not in output


@pytest.mark.parametrize(("name", "first", "later", "kind"), [
    ("month", "2025.1", "2025.10", "STRING"), ("Skonto", "", "1,5", "DECIMAL"), ("Sparkonto", "", "70,15", "DECIMAL")])
def test_a_later_file_shows_the_type(engine, name, first, later, kind):
    table = next(NAMES)
    roost(engine, "load", "-", table, stdin=f"k;{name}\na;{first}\n".encode())
    assert f"--widen to change it to {kind}" in roost(engine, "load", "-", table, stdin=f"k;{name}\nb;{later}\n".encode(), status=1)
    roost(engine, "load", "--widen", "-", table, stdin=f"k;{name}\nb;{later}\n".encode())
    assert engine.sql(f"SELECT count(DISTINCT `{name}`) FROM {table}") == ((1 + bool(first),),)


def test_a_long_tree_needs_no_more_temporary_space_than_its_text(tmp_path):
    dice, rows, path = random.Random(1), ["unit,item,cost"], tmp_path / "report.csv"
    for n in range(400):
        costs = [dice.randint(1, 99999) for _ in range(20)]
        rows += [f"Unit {n},,{sum(costs)}", *(f"Unit {n},Rent,{cost}" for cost in costs)]
    size = path.write_text("\n".join(rows))
    done = subprocess.run([ROOST, "load", "--dry-run", *SKIP, path, "d.t"], capture_output=True, text=True, timeout=60, check=True,
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (size, size)))
    assert "skipping 400 " in done.stdout


@pytest.mark.parametrize(("content", "totals"), [
    ("k,part,whole|Cash,70.15,|Stock,5.10,|,,75.25|Land,,9.00|Total assets,,84.25", [4, 6]),
    ("id,k,net|411,a,911.35|4111,b,800.10|4112,c,111.25|412,d,45.15|41,e,956.50|421,f,8.41|422,g,80.30|42,h,88.71|4,i,1045.21",
     [2, 6, 9, 10]),
    ("k,net|Sales,9000.10|a,1.15|b,20.30|c,7.11|d,410.05|e,3.99|f,65.00|g,12.12|Operating profit,8480.38", [10]),
    ("k,net|In,911.35| a,800.10| b,111.25|Goods,55.35| c,45.15| d,10.20|Gross profit,856.00|Other,88.71| e,8.41| f,80.30|Net profit,767.29",
     [2, 5, 8, 9, 12]),
    ("day,k,debit,credit|2026-01-14,a,210.15,|2026-01-15,b,,33.21|,Total,210.15,33.21|,Rest,176.94,", [4, 5]),
    ("k,net|a,26.29|b,0.63|c,19.99|Total stock,46.90", [5])],
    ids=["outer column", "above and below", "many costs", "results between", "balance", "rounded"])
def test_the_sums_prove_these_totals(content, totals):
    assert skipped_lines(preview(content, *SKIP)) == totals


@pytest.mark.parametrize("mark", ["indent", "nothing", "gaps"])
@pytest.mark.parametrize("above", [True, False])
def test_nested_groups_span_the_windows(mark, above):
    dice, rows, totals = random.Random(2), [], itertools.count()

    def group(path):
        parts = [group([*path, f"n{n}"]) for n in range(dice.randint(2, 5))] if len(path) < 4 else []
        cost = sum(part[0] for part in parts) or dice.randint(10 ** 6, 10 ** 9)
        keys = {"indent": " " * len(path) + "x", "nothing": "x", "gaps": ",".join(path + [""] * (4 - len(path)))}
        own, inner = [f"{keys[mark]},{cost}"], [row for part in parts for row in part[1]]
        if parts:
            next(totals)
        return cost, own + inner if above else inner + own

    while len(rows) < 13000:
        rows += group(["top"])[1]
    header = "a,b,c,d,cost" if mark == "gaps" else "a,cost"
    assert f"skipping {next(totals)} " in preview("|".join([header, *rows]), *SKIP)


@pytest.mark.parametrize(("content", "message"), [
    ("k,net" + "".join(f"|x,{7 ** n}" for n in range(9)) + "|TOTAL FUND,99000000", "line 11 has the total"),
    ("k,net|a,9000.15|b,810.20|c,7.11|Total stock,9825.00|d,4.10", "line 5 has the total"),
    ("k,net," + "|x,1.15," * 25 + "||a,b,c|x,y,2.10", "specify --skip"),
    (",,Unit|,,North|Account,Code,Total|Income,,|Fees,41,7.15|Rent,42,9.10", "the header seems to end in row 3")])
def test_no_rows_are_misread_silently(content, message):
    assert message in preview(content)


@pytest.mark.parametrize(("content", "totals"), [
    ("k,note,net|a,4.10,1025|b,6.1a,3040|c,7.25,17|,,4082", [5]), ("k,year,margin|a,2025,10.25|b,2025,30.40|c,2025,1.17|,,41.82", [5]),
    ("name,kind|Revenue,|Fees,x|Total Revenue,|Costs,", []),
    ("k,net|a,5.10|b,7.25|Subtotal,12.35" + "|x,1.15|y," * 400 + "|Subtotal,460.00|a,1.00|b,2.15|Subtotal,3.15", [4, 805, 808])],
    ids=["notes", "margin", "no amounts", "empty amounts"])
def test_other_columns_hide_no_total(content, totals):
    status, output = dry_run(ROOST, content.replace("|", "\n"), SKIP + ["--strings", "note"] * ("note" in content))
    assert (status, skipped_lines(output)) == (0, totals)


def test_postcodes_prove_no_headings(engine):
    rows = stored(engine, "state,name,zip|closed,Ann,|,Bob,10115|,Cy,20095|moved,Di,|,Ed,SW1A|,Flo,80331")
    assert len(rows) == 6 and {row[1] for row in rows if row[0]} == {"Ann", "Di"}


@pytest.mark.parametrize("above", [True, False])
def test_groups_longer_than_a_window(above):
    """Totals below their lines are one unit off, as after rounding."""
    dice, rows = random.Random(3), []
    for _ in range(2):
        units = [[dice.randint(100, 99999) for _ in range(6000)] for _ in range(2)]
        rows += [f"Region,{sum(map(sum, units))}"] * above
        for costs in units:
            lines = [f"  {'x' * 40},{cost}" for cost in costs]
            rows += [f" Unit,{sum(costs)}", *lines] if above else [*lines, f"Subtotal,{sum(costs) + 1}"]
    assert skipped_lines(preview("|".join(["k,cost", *rows]), *SKIP)) == [n for n, row in enumerate(rows, 2) if "x" not in row]


@pytest.mark.parametrize("content", [
    "k,Dr,Cr|Fuel,100.40,|VAT,19.08,|Total Energies,,119.48|Rent,500.00,|Bank,,500.00",
    "k,n|a,40|b,3|c,9|d,4|e,2|f,7|TotalEnergies,25|g,8", "Note|" * 25 + "k,m,net|a,x,1.15" + "|b,y,2.30" * 30,
    "day,k,Dr,Cr|2026-01-13,a,9,|,b,4,|,c,,13|2026-01-14,a,8,|,b,7,|,c,,15"],
    ids=["credit", "small sum", "long title", "small debits"])
def test_every_line_loads(content):
    status, output = dry_run(ROOST, content.replace("|", "\n"), ["--accept", "empty"] * content.startswith("day"))
    assert not status and "heading" not in output


def test_a_quantity_does_not_hide_totals_of_text_amounts():
    rows = "a,x,15,91.72|a,y,38,10.10|a,,,101.82|b,x,17,76.91|b,y,40,62.00|b,z,2,#REF!|b,,,138.91"
    assert skipped_lines(preview("unit,k,qty,amount|" + rows, "--totals", "force")) == [4, 8]


@pytest.mark.parametrize(("content", "totals"), [
    ("k,net|In,|a,931.38|b,16.59|Total,947.97|Out,|c,45.05|d,-45.05|e,91.55|f,35.65|Total,127.20|Gross profit,820.77", [5, 11, 12]),
    ("k,net|a,57.30|b,14.27|Total fees,71.57|c,0|d,0|Total goods,0|Gross profit,71.57", [4, 7, 8]),
    ("k,unit,net|a,EUR,400|b,EUR,200|Total fees,EUR,600|c,EUR,100|d,EUR,300|Total goods,EUR,400|Gross profit,EUR,200", [4, 7, 8]),
    ("day,k,net|Rent,,|2026-01-13,a,4.15|2026-01-14,b,9.20|,,13.35||Fees,,|2026-01-13,a,3.11|2026-01-15,c,5.02|,,8.13", [5, 10])],
    ids=["reversal", "zeros", "currency", "heading after a gap"])
def test_ordinary_sections(content, totals):
    assert skipped_lines(preview(content, *SKIP)) == totals


def test_a_long_report_is_checked_again_when_a_type_changes(engine):
    dice, rows, table = random.Random(4), ["unit,ref,memo,net"], next(NAMES)
    costs = [[dice.randint(100, 99999) for _ in range(9)] for _ in range(3000)]
    for n, group in enumerate(costs):
        rows += [*(f"u,{'r' * (n > 2900)}71,{'x' * 100},{cost}" for cost in group), f",,,{sum(group)}"]
    output = roost(engine, "load", *SKIP, "-", table, stdin="\n".join(rows).encode())
    assert "restarting" in output and "Warning" not in output
    assert engine.sql(f"SELECT count(*), sum(net) FROM {table}") == ((27000, sum(map(sum, costs))),)
