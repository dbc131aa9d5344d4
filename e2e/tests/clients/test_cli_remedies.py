"""Totals that fit no outline stop `roost load`, sums by chance do not, and each stop has an option that settles it."""
import random
from decimal import Decimal

import pytest
from cli_fixture import roost
from engine_fixture import BUILD, Engine
from ledger_judge import dry_run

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
    "code,name,parent|HQ,Head,none|EU,Europe,HQ|100,Sales,EU|200,Ops,EU|300,IT,EU"])
def test_plain_lists_load(content):
    assert preview(content)[0] == 0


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
    (STATEMENT, "3,5", (2, Decimal("310.30"))), ('{"net":1}|{"net":5}|{"net":9}', "2", (2, 10)),
    ("k,net" + "|a,1" * 300000, "9,150000", (299998, 299998))], ids=["csv", "json", "long"])
def test_omit(engine, content, rows, expected):
    table = f"d.t{len(content)}"
    output = roost(engine, "load", "--omit", rows, "-", table, stdin=content.replace("|", "\n").encode())
    assert f"{len(rows.split(','))} skipped" in output
    assert engine.sql(f"SELECT count(*), sum(net) FROM {table}") == (expected,)


@pytest.mark.parametrize("rows", ["1", "6", "5,3"])
def test_omit_ignores_no_number(rows):
    status, output = preview(STATEMENT, "--omit", rows)
    assert status and "--omit needs data rows" in output
