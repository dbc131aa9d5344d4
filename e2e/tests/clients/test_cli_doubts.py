"""`roost load` stops at what it doubts, and names the line and the option that decides."""
import random
import subprocess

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
    content = "|".join(["agency,item,day,amount", *sorted(rows)])
    assert "labelled as totals count as data: lines 8, 9, 10, 20, 21, 22;" in preview(content, *options, status=1)
    preview(content, *options, "--omit", "8,9,10,20,21,22")
    preview(content, *options, "--accept", "rows")


def test_lines_without_their_date():
    content = "entry,day,account,net|A,2026-03-02,Fees,71.10|A,,Cash,-71.10|B,2026-03-09,Fuel,18.45|B,,Card,-18.45"
    assert "column 'day' is empty in lines 3, 5;" in preview(content, status=1)
    preview(content, "--accept", "empty")


@pytest.mark.parametrize("row", [",Alkusaldo,903.17", "Alkusaldo,,903.17", "Opening balance,,903.17"])
@pytest.mark.parametrize("line", [2, 5])
@pytest.mark.parametrize("name", ["day", "kirjaus"])
def test_a_first_or_last_amount_without_a_date(row, line, name):
    rows = [f"{name},text,net", "13.03.2026,Rail,-88.00", "14.03.2026,Hotel,-140.20", "15.03.2026,Refund,12.35"]
    rows.insert(line - 1, row)
    assert f"--omit {line} " in preview("|".join(rows), status=1)
    assert f"`{name}` DATE" in preview("|".join(rows), "--omit", str(line))


def test_one_run_lists_all_doubts():
    output = preview("day;fee;net|13.03.2026;4,10;1.200|14.03.2026;2,00 CR;7|15.03.2026;3,15;9|;8,25;1", status=1)
    assert all(option in output for option in ("--strings 'fee'", "--decimal", "--omit 5"))


@pytest.mark.parametrize(("encoding", "lines"), [("cp1250", 2), ("cp1250", 90000), ("utf-16-le", 0)])
def test_no_encoding_is_guessed(tmp_path, encoding, lines):
    (tmp_path / "a.csv").write_bytes(("k,city\n" + "1,Bonn\n" * lines + f"2,{'Łódź' if lines else 'Ulm'}\n").encode(encoding))
    command = [BUILD / "roost", "load", "--dry-run", "--totals", "keep", tmp_path / "a.csv", "d.t"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and f"line {lines + 2 if lines else 1} " in done.stderr and "--encoding" in done.stderr
    subprocess.run([*command, "--encoding", encoding.replace("-le", "le")], capture_output=True, check=True)


def test_an_undated_first_line_hides_no_other():
    output = preview("entry,day,account,net|Z,,Loan,5.00|A,2026-03-02,Fees,71.10|A,,Cash,-71.10|B,2026-03-09,Fuel,18.45|B,,Card,-18.45",
                     status=1)
    assert "column 'day' is empty in lines 2, 4, 6;" in output


def test_a_decimal_mark_from_another_column():
    content = "Pos;Text;Betrag|1.1;Miete;12.000|1.2;Porto;85"
    assert "column 'Betrag': '12.000' (standard input, line 2) is ambiguous" in preview(content, status=1)
    assert "--decimal" in preview('k,fee,net|a,"3,50",1.200|b,"1,25",85', status=1)
    corrected = preview(content, "--decimal", "comma")
    assert "`Betrag` BIGINT" in corrected and "Warning" not in corrected


@pytest.mark.parametrize("content", [
    "day,payee,net|2026-03-02,Total Energies,61.10|2026-03-03,Rail,88.00|2026-03-04,Total Energies,58.35|2026-03-05,Hotel,140.20",
    "day,paid,net|2026-03-02,2026-03-20,61.10|2026-03-03,,88.00|2026-03-04,,58.35",
    '"name, first"\tnet|"Ito, Ann"\t61.10|"Roy, Bo"\t88.00',
    'name, first\t"net"|Ito, Ann\t"61.10"|Roy, Bo\t"88.00"',
    "k,rate,net|a,1.125,61.10|b,1.250,88.00",
    "k;fee;net|a;1.200;61,10|b;3,50;88,00"])
def test_ordinary_files_load(content):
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
    assert f"if they are padding, specify --separator '{separator}'" in preview(padded, status=1)
    assert preview(padded, "--separator", separator) == preview(content.replace("_", ""))
