"""`roost load` names the rows and columns that it loads without proof."""
import random

import pytest
from engine_fixture import BUILD
from ledger_judge import dry_run


def preview(content, *options, status=0):
    code, output = dry_run(BUILD / "roost", content.replace("|", "\n"), list(options))
    assert code == status, output
    return output


@pytest.mark.parametrize("label", ["Total {}", "Total outlays"])
@pytest.mark.parametrize("options", [(), ("--totals", "skip"), ("--totals", "force")])
def test_labelled_totals_among_their_lines(label, options):
    dice, rows = random.Random(1), []
    for agency in "Parks", "Roads":
        for year in 2024, 2025, 2026:
            cents = {item: dice.randrange(10**5, 10**6) for item in ("Grants", "Repairs", "Wages")}
            cents[label.format(agency)] = sum(cents.values())
            rows += [f"{agency},{item},{year}-12-31,{n / 100:.2f}" for item, n in cents.items()]
    output = preview("|".join(["agency,item,day,amount", *sorted(rows)]), *options)
    assert "labelled as totals count as data: lines 8, 9, 10, 20, 21, 22;" in output


def test_lines_without_their_date():
    output = preview("entry,day,account,net|A,2026-03-02,Fees,71.10|A,,Cash,-71.10|B,2026-03-09,Fuel,18.45|B,,Card,-18.45")
    assert "column 'day' is empty in lines 3, 5;" in output


def test_an_undated_first_line_hides_no_other():
    output = preview("entry,day,account,net|Z,,Loan,5.00|A,2026-03-02,Fees,71.10|A,,Cash,-71.10|B,2026-03-09,Fuel,18.45|B,,Card,-18.45")
    assert "column 'day' is empty in lines 2, 4, 6;" in output


def test_a_decimal_mark_from_another_column():
    content = "Pos;Text;Betrag|1.1;Miete;12.000|1.2;Porto;85"
    assert "Warning: column 'Betrag': '12.000'" in preview(content)
    corrected = preview(content, "--decimal", "comma")
    assert "`Betrag` BIGINT" in corrected and "Warning" not in corrected


@pytest.mark.parametrize("content", [
    "day,payee,net|2026-03-02,Total Energies,61.10|2026-03-03,Rail,88.00|2026-03-04,Total Energies,58.35|2026-03-05,Hotel,140.20",
    "day,paid,net|2026-03-02,2026-03-20,61.10|2026-03-03,,88.00|2026-03-04,,58.35",
    '"name, first"\tnet|"Ito, Ann"\t61.10|"Roy, Bo"\t88.00',
    'name, first\t"net"|Ito, Ann\t"61.10"|Roy, Bo\t"88.00"',
    "k,rate,net|a,1.125,61.10|b,1.250,88.00",
    "k;fee;net|a;1.200;61,10|b;3,50;88,00"])
def test_ordinary_files_have_no_warning(content):
    assert "Warning" not in preview(content)


def test_an_unexplained_subtotal_is_named():
    content = ("item,net|Assets:,|Cash,40113|Plant,75207|Total assets,115320|"
               "Liabilities:,|Loans,51234|Payables,7345|Total liabilities,58579|Equity:,|Shares,1021|Premium,20417|"
               "Reserves,33190|Owners of the parent,54628|Minorities,2113|Total equity,56741|Total liabilities and equity,115320")
    for totals, status in ("skip", 1), ("force", 0):
        assert "a possible subtotal counts as data: line 14)" in preview(content, "--totals", totals, status=status)
    assert "Warning" not in preview(content, "--totals", "skip", "--omit", "14")


@pytest.mark.parametrize(("separator", "blanks"), [(",", "\t"), (";", " \t "), ("\t", " ")])
def test_blanks_after_a_closing_quote(separator, blanks):
    content = 'net/k|"1,200.50"_/"a"_|"3.10"_/"b"_'.replace("/", separator)
    assert preview(content.replace("_", blanks)) == preview(content.replace("_", ""))


@pytest.mark.parametrize("separator", [",", ";"])
def test_tabs_after_the_quotes_of_every_row(separator):
    content = '"net"_/k|"1200.50"_/a|"3.10"_/b'.replace("/", separator)
    padded = content.replace("_", "\t")
    assert f"if they are padding, specify --separator '{separator}'" in preview(padded)
    assert preview(padded, "--separator", separator) == preview(content.replace("_", ""))
