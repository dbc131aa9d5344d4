"""Totals that fit no outline stop `roost load`, sums by chance do not, and each stop has an option that settles it."""
import random
from decimal import Decimal

import pytest
from cli_fixture import roost
from engine_fixture import BUILD, Engine
from ledger_judge import dry_run, skipped_lines

pytestmark = pytest.mark.long("variants")
STATEMENT = "item,net|Sales,910.50|of which abroad,300.10|Costs,-600.20|Result,310.30"


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        yield e


def preview(content, *options):
    return dry_run(BUILD / "roost", content.replace("|", "\n"), list(options))


@pytest.mark.parametrize(("content", "totals"), [
    ("k,m,net|a,May,10.25|a,June,11.35|b,May,20.10|b,June,21.22|Total fees,May,30.35|Total fees,June,32.57|Net profit,May,30.35", 3),
    ("k,m,net|Total,May,30.35|Total,June,32.57|a,May,10.25|a,June,11.35|b,May,20.10|b,June,21.22", 2),
    ("k,plan|a,1025|b,*|c,3040|Total opex,4065|d,511|e,220|Total capex,731", 2),
    ("k,net|a,10.25 Dr|b,30.40 Dr|Total costs,40.65 Dr|c,5.11 Cr|d,2.20 Cr|Total fees,7.31 Cr", 2)])
def test_totals_by_period_or_in_text_stop(content, totals):
    status, output = preview(content)
    assert status and "specify --totals force" in output
    assert f"skipping {totals} " in preview(content, "--totals", "force")[1]


@pytest.mark.parametrize("content", [
    "doc,net|a,8234.56|b,8234.56|c,77.10|d,-77.10|e,456.78|f,456.78|g,12.30|h,-12.30",
    "doc,k,net|J1,Fuel,101.00 Dr|J1,VAT,20.20 Dr|J1,Total Energies,121.20 Cr",
    "k,net|Invoice 7,911.35|Payment a,800.10|Payment b,111.25|Invoice 8,655.35|Payment c,45.15|Payment d,610.20",
    "voucher,net|RA,911.35|ZA,800.10|ZB,111.25|RB,655.35|ZC,45.15|ZD,610.20|RC,4.00",
    "rating,net|Good,10.25|Poor,77.10|Average,31.40", "k,net,memo|Sales,910.50,|of which abroad,,300.10|Fees,4.10,",
    "code,name,parent|HQ,Head,none|EU,Europe,HQ|100,Sales,EU|200,Ops,EU|300,IT,EU"])
def test_plain_lists_load(content):
    assert preview(content, *["--strings", "net"] * (" Dr" in content))[0] == 0


def test_multiples_of_prices_are_no_totals():
    for seed in range(20):
        dice = random.Random(seed)
        fees = [dice.choice([Decimal("89.95"), Decimal("34.99")]) * dice.randint(1, 4) for _ in range(30)]
        rows = "".join(f"|c{n}x,{fee},{12 * fee}" + f",{3 * fee}" * 4 for n, fee in enumerate(fees))
        assert preview("customer,monthly,yearly,q1,q2,q3,q4" + rows)[0] == 0, seed


def test_a_statement_without_a_header_gets_both_values():
    content = "Acme Ltd,,|Income,,||FEES,,|Tuition,,480.10|Lessons,,26.30|TOTAL FEES,,506.40"
    assert "specify --skip 3 --header 0" in preview(content)[1]


def test_force_omits_the_last_total_after_a_wrong_one():
    content = "k,net|a,10.15|b,20.30|Total Parks,30.45|c,5.10|d,7.25|Total Roads,13.00|TOWN TOTAL,99.00"
    assert "skipping 3 " in preview(content, "--totals", "force")[1]


def test_repeated_lists_add_up():
    output = preview("a,b,c,d|1,2,3,4", "--strings", "a", "--strings", "b", "--types", "c=INT,d=INT", "--types", "d=DOUBLE")[1]
    assert all(column in output for column in ("`a` STRING", "`b` STRING", "`c` INT", "`d` DOUBLE"))


@pytest.mark.parametrize(("content", "rows", "expected"), [
    (STATEMENT, "5,3", (2, Decimal("310.30"))), ('{"net":1}|{"net":5}|{"net":9}', "2", (2, 10)),
    ("k,net" + "|a,1" * 300000, "9,150000", (299998, 299998))], ids=["csv", "json", "long"])
def test_omit(engine, content, rows, expected):
    table = f"d.t{len(content)}"
    output = roost(engine, "load", "--omit", rows, "-", table, stdin=content.replace("|", "\n").encode())
    assert f"{len(rows.split(','))} skipped" in output
    assert engine.sql(f"SELECT count(*), sum(net) FROM {table}") == (expected,)


@pytest.mark.parametrize("rows", ["1", "6", "3,0", ",", "9" * 30])
def test_omit_ignores_no_number(rows):
    status, output = preview(STATEMENT, "--omit", rows)
    assert status and "--omit needs data rows" in output


@pytest.mark.parametrize(("content", "rows"), [
    ("k,net|Sales,910.50|- of which abroad,300.10|of which online,20.00|Fees,7.15", "3,4"),
    ("k,net|a,10|b,40|c,10|Sum,60|Average,20|Max,40", "5,6,7"), ("k,net|a,10.15|b,40.20|Mean,25.18", "4"),
    ("k,net|Rome,300|Total,1000|Ulm,450|York,250", "3"),
    ("y,k,net|A,Rome,30.10|A,Total,75.25|A,Ulm,45.15|B,Rome,1.10|B,Total,9.30|B,Ulm,8.20", "3,6"),
    ("day,k,credit|2026-01-05,a,5.10|2026-01-06,b,7.20|2026-01-07,c,1.00|Opening balance,,900.15", "5"),
    ("k,plan,actual|Sales,9105,8204|Costs,6002,5003|Profit,3103,3201|Margin,34%,39%", "4,5")])
def test_rows_that_restate_others_stop(content, rows):
    status, output = preview(content)
    assert status and f"specify --omit {rows}, or" in output
    assert preview(content, "--totals", "skip")[0]
    assert preview(content, "--omit", rows)[0] == preview(content, "--totals", "keep")[0] == 0


@pytest.mark.parametrize(("content", "options", "message"), [
    ("k,fee|a,2004.10|b,2031.5", "", "`fee` DECIMAL"), ("k,fp|a,2004.10|b,2004.1", "", "`fp` STRING"),
    ('k,net|a,"4,10,250"|b,7', "--decimal point", "`net` BIGINT"),
    ("k,net|Total,75.25|of which a,30.10|of which b,45.15", "--totals skip", "skipping 1 "),
    ("k,net|a,800.10|b,111.25|Total funds,911.35|c,45.15|d,210.03|e,656.17|Total assets,911.35", "--totals skip", "skipping 2 "),
    ("k,plan,actual,tier|a,101,202,2|b,310,420,2|Total,411,622,1", "--totals force", "skipping 1 "),
    ("k,net|ab,911.35|a,800.10|b,111.25|cd,655.35|c,45.15|d,610.20|TOWN TOTAL,99.00", "--totals force", "skipping 3 ")])
def test_loads_with(content, options, message):
    status, output = preview(content, *options.split())
    assert not status and message in output


@pytest.mark.parametrize(("content", "message"), [
    ('k,net|a,"4,10,250"|b,7', "specify --decimal point"),
    ("k,plan,actual,tier|a,101,202,2|b,310,420,2|Total,411,622,1", "specify --totals force")])
def test_stops_with(content, message):
    status, output = preview(content, "--totals", "skip")
    assert status and message in output


def test_force_names_every_row():
    group = "|May,a,10.25|June,a,11.35|May,b,20.10|June,b,21.22|May,Total fees,30.35|June,Total fees,32.57"
    output = preview("m,k,net" + group * 9 + "|May,Total Energies,5.00" + group * 600, "--totals", "force")[1]
    assert "line 56 ('Total Energies')" in output and ", 3656" in output


def test_omit_beyond_a_long_file_loads_nothing(engine):
    roost(engine, "load", "-", "d.beyond", stdin=b"k,net\na,1\n")
    assert "line 3000000 is not" in roost(engine, "load", "--omit", "3000000", "-", "d.beyond",
                                          stdin=b"k,net\n" + b"abcdefgh,1\n" * 900000, status=1)
    assert engine.sql("SELECT count(*) FROM d.beyond") == ((1,),)


@pytest.mark.parametrize("content", [
    "unit,k,net|20,Head office,844.30|201,East,422.15|202,West,422.15|21,Depot,70.45|22,Lab,9.10",
    "k,net|Ann,911.35|Bob,800.10|Cy,111.25|Di,655.35|Ed,45.15|Flo,610.20",
    "k,net|Ann,911.35|Bob,800.10|Cy,111.25|Di,655.35|Ed,45.15|Flo,610.20|Gus,4.00"])
def test_an_amount_beside_its_parts_stops(content):
    for options in ([], ["--totals", "skip"]):
        assert preview(content, *options)[0]
        status, output = preview(content, *options, "--accept", "rows")
        assert not status and "line 2 is the sum of adjacent rows" in output and "skipping" not in output
    assert "skipping" in preview(content, "--totals", "force")[1]


@pytest.mark.parametrize("content", [
    "k,net|Ann,1200|Bob,1300|Max,1250|Zoe,900", "k,net|Rewe,12.50|Total,61.20|Max,9.99|Aldi,33.10",
    "k,net|count,120|sum,5512.40|mean,45.94|min,1.20|max,410.00",
    "k,memo,net|Shop,food,12.50|Hotel,of which VAT 10.20,61.20", "k,net|ATM,120.50|O/W CLG 1234,61.20|Di Cuisine,3.10",
    "code,k,debit,credit|1000,Cash,500.25,|2000,Loans,,120.10|4000,Sales,,80.00|,Opening Balance Equity,,300.15",
    "day,k,net|2026-01-04,Aral,20.00|2026-01-05,Total,50.00|2026-01-06,Esso,30.00",
    "k,net,litres|Aral,20.15,50|Total,57.10,100|Esso,30.99,50"])
def test_names_and_memos_restate_nothing(content):
    assert preview(content, *["--accept", "rows"] * ("|Total," in content))[0] == 0


def test_force_omits_the_rows_that_the_stop_lists():
    content = ("k,net|Fees,4.10|Subtotal North,911.35|  a,800.10|  b,111.25|Subtotal South,655.35|  c,45.15|  d,610.20"
               "|West,88.71|  e,8.41|  f,80.30|Subtotal East,700.00|  g,13.15|  h,410.20|Total,17.00")
    listed = preview(content)[1].partition("force to omit ")[2].partition(", or --omit")[0]
    assert listed and listed in preview(content, "--totals", "force")[1]


@pytest.mark.parametrize(("content", "options", "advice", "layout", "skipped"), [
    ("k,net|a,110.15|b,220.30|Total,330.45|Average,165.23", "--totals skip", "--totals force", "with header", [4]),
    ("k,net|a,10.15|b,40.20|Mean,25.18", "", "--totals keep", "with header", []),
    ("unit,net|Town,911.35|  a,800.10|  b,111.25|Port,655.35|  c,45.15|  d,610.20", "", "--totals keep", "with header", []),
    ("x,2026-01-31,y,|Account,Name,Code,Net|a,a,b,1.50|b,b,c,2.75|c,c,d,9.10", "", "--header 0", "`column_4` STRING", []),
    ("key,value|" * 22 + "a,b,net" + "|x,y,1.15" * 40, "", "--skip 22 --header 1", "22 title rows", []),
    ("period;net|10.2026;12.500|11.2026;13.250", "", "--decimal point", "`net` DECIMAL(18, 3)", [])],
    ids=["average after a total", "mean", "outline", "no header", "titles", "period"])
def test_a_stop_names_the_option_for_the_result_of_0_3(content, options, advice, layout, skipped):
    status, output = preview(content, *options.split())
    assert status and advice in output
    status, output = preview(content, *advice.split(), *["--strings", "column_4"] * (advice == "--header 0"))
    assert (status, skipped_lines(output)) == (0, skipped) and layout in output
