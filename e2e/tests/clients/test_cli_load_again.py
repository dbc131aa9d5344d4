"""`roost load` in the following months: existing tables, chosen types, uneven rows, escapes and workbooks."""

import io
import zipfile
from datetime import date, datetime
from decimal import Decimal

import duckdb
import pytest

from cli_fixture import roost
from engine_fixture import Engine

pytestmark = pytest.mark.long("variants")


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        yield e


def load(engine, table, content, *options, status=0):
    stdin = content.encode() if isinstance(content, str) else content
    return roost(engine, "load", *options, "-", f"d.{table}", stdin=stdin, status=status)


def rows(engine, table):
    return list(engine.sql(f"SELECT * FROM d.{table} ORDER BY 1"))


@pytest.mark.parametrize(("name", "first", "later", "wider", "stored"), [
    ("cents", "7", "7.25", "DECIMAL(38, 2)", [Decimal(7), Decimal("7.25")]),
    ("places", "7.5", "7.125", "DECIMAL(38, 3)", [Decimal("7.5"), Decimal("7.125")]),
    ("zeros", "80331", "04109", "STRING", ["80331", "04109"]),
    ("times", "2025-05-01", "2025-05-02 08:30:00", "DATETIME", [datetime(2025, 5, 1), datetime(2025, 5, 2, 8, 30)])])
def test_a_later_file_stops_or_widens(engine, name, first, later, wider, stored):
    load(engine, name, f"k,v\n1,{first}\n")
    assert f"--widen to change it to {wider}" in load(engine, name, f"k,v\n2,{later}\n", status=1)
    assert len(rows(engine, name)) == 1
    assert "Widening column 'v'" in load(engine, name, f"k,v\n2,{later}\n", "--widen")
    assert [v for _, v in rows(engine, name)] == stored


def test_replace_is_atomic_and_keeps_the_definition(engine):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql("CREATE TABLE d.again (k INT NOT NULL, v INT NOT NULL DEFAULT '3', g BIGINT AS k * 2) PRIMARY KEY (k)")
    load(engine, "again", "k,v\n1,1.00\n2,2\n")
    load(engine, "again", "k,v\n3,3\n99999999999,4\n", "--replace", status=1)
    assert rows(engine, "again") == [(1, 1, 2), (2, 2, 4)]
    load(engine, "again", "k,v\n5,0.5\n", "--replace")
    engine.sql("INSERT INTO d.again (k) VALUES (6)")
    assert rows(engine, "again") == [(5, Decimal("0.5"), 10), (6, 3, 12)]
    assert not engine.sql("SHOW TABLES FROM d LIKE 'roost%'")


def test_chosen_types(engine):
    content = "id,zip,net\n007,80331,1.505\n"
    assert "cannot hold '1.505'" in load(engine, "typed", content, "--types", "net=DECIMAL(9, 2)", status=1)
    assert "no column 'gross'" in load(engine, "typed", content, "--types", "gross=INT", status=1)
    load(engine, "typed", content, "--types", "net=DECIMAL(9, 4),zip=varchar(5),id=INT")
    assert rows(engine, "typed") == [(7, "80331", Decimal("1.505"))]


@pytest.mark.parametrize(("name", "content", "option", "stored"), [
    ("uneven", "k,a,b\n1,x\n2,y,5\n3,z,6,late\n4,w,7\n", "--ragged",
     [(1, "x", None, None), (2, "y", 5, None), (3, "z", 6, "late"), (4, "w", 7, None)]),
    ("escaped", 'k,s\n0,x\n1,"a \\"b\\""\n2,c\\,\\td\\\\\n3,\\N\n', "--escape backslash",
     [(0, "x"), (1, 'a "b"'), (2, "c,\td\\"), (3, None)]),
    ("months", "item,31.01.2026,28.02.2026\nrent,10,20\n", "--header 1", [("rent", 10, 20)]),
    ("numbered", "item,1,2,3,4,5,6\nrent,9,9,9,9,9,9\n", "--header 1", [("rent", 9, 9, 9, 9, 9, 9)])])
def test_the_message_names_the_option(engine, name, content, option, stored):
    assert option in load(engine, name, content, status=1)
    load(engine, name, content, *option.split())
    assert rows(engine, name) == stored


def test_json_strings_stay_strings_unless_the_column_is_numeric(engine):
    content = '{"k": 1, "v": "2.20", "net": "2.20", "code": "10.11.12"}\n{"k": 2, "v": "2.25", "net": "3.15", "code": "11.11.12"}\n'
    assert "column 'v' is a string because its numbers are quoted" in load(engine, "quoted", content, "--types", "net=DECIMAL(9,2)")
    assert rows(engine, "quoted") == [(1, "2.20", Decimal("2.20"), "10.11.12"), (2, "2.25", Decimal("3.15"), "11.11.12")]


def workbook(**sheets):
    names = "".join(f'<sheet name="{n}" r:id="{n}"/>' for n in sheets)
    links = "".join(f'<Relationship Id="{n}" Target="{n}.xml"/>' for n in sheets)
    parts = {
        "xl/workbook.xml": f'<workbook xmlns:r="r"><sheets>{names}</sheets></workbook>',
        "xl/_rels/workbook.xml.rels": f"<Relationships>{links}</Relationships>",
        "xl/styles.xml": '<styleSheet><numFmts><numFmt numFmtId="164" formatCode="[Red]0.00 &quot;days&quot;"/>'
                         '<numFmt numFmtId="165" formatCode="00000"/></numFmts><cellStyleXfs>'
                         '<xf numFmtId="14"/></cellStyleXfs><cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="164"/>'
                         '<xf numFmtId="165"/></cellXfs></styleSheet>',
        "xl/sharedStrings.xml": '<sst><si><t>day</t></si><si><t>text</t></si><si><t>net</t></si>'
                                '<si><r><t>a, "b"</t></r><r><t>_x000D_&amp;</t></r><rPh><t>reading</t></rPh></si></sst>',
        **{f"xl/{n}.xml": f"<worksheet><sheetData>{cells}</sheetData></worksheet>" for n, cells in sheets.items()}}
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in parts.items():
            archive.writestr(name, text)
    return packed.getvalue()


def test_workbooks(engine):
    book = workbook(open='<row><c><f>1+1</f></c></row>', ledger="""
        <row r="1"><c t="s"><v>0</v></c><c t="s"><v>1</v></c><c t="s"><v>2</v></c></row>
        <row r="2"><c r="A2" s="1"><v>45658</v></c><c r="B2" t="s"><v>3</v></c><c r="C2" s="2"><v>19.989999999999998</v></c></row>
        <row r="3"><c r="A3" s="1"><v>45659</v></c><c r="C3"><f>C2*2</f><v>39.98</v></c></row>""")
    assert "--sheet with one of the workbook's sheets: 'open', 'ledger'" in load(engine, "book", book, status=1)
    assert "formula has no result" in load(engine, "book", book, "--sheet", "open", status=1)
    assert "damaged" in load(engine, "book", book[:-30], status=1)
    load(engine, "book", book, "--sheet", "ledger")
    assert rows(engine, "book") == [(date(2025, 1, 1), 'a, "b"\r&', Decimal("19.99")), (date(2025, 1, 2), None, Decimal("39.98"))]


def test_the_numbers_of_a_workbook_stay_as_shown(engine):
    header = "".join(f'<c t="str"><v>{name}</v></c>' for name in ("text", "rate", "zip"))
    book = workbook(one=f'<row>{header}</row><row><c t="str"><v>1.234,50</v></c><c><v>1.125</v></c><c s="3"><v>1067</v></c></row>')
    load(engine, "shown", book)
    assert rows(engine, "shown") == [(Decimal("1234.5"), Decimal("1.125"), "01067")]
    load(engine, "small", workbook(one="<row><c><v>1</v></c><c><v>6.2000000000000003E-5</v></c></row>"))
    assert rows(engine, "small") == [(1, Decimal("0.000062"))]


@pytest.mark.parametrize(("name", "column", "fits", "later", "wider"), [
    ("large", "INT", "-2147483648", "2147483648", "BIGINT"), ("digits", "DECIMAL(4, 2)", "99.99", "100.25", "DECIMAL(38, 2)"),
    ("longer", "VARCHAR(3)", "abc", "abcd", "STRING"), ("twice", "DECIMAL(38, 2)", "1.25", "1.125", "DECIMAL(38, 3)")])
def test_columns_without_room_are_widened(engine, name, column, fits, later, wider):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql(f"CREATE TABLE d.{name} (k INT, v {column})")
    load(engine, name, f"k,v\n1,{fits}\n")
    assert f"--widen to change it to {wider}" in load(engine, name, f"k,v\n2,{later}\n", status=1)
    load(engine, name, f"k,v\n2,{later}\n", "--widen")
    assert str(rows(engine, name)[1][1]) == later


def test_replace_does_not_turn_amounts_into_text(engine):
    load(engine, "mistyped", "k,v\n1,10.50\n")
    assert "--widen" in load(engine, "mistyped", "k,v\n1,10.50\n2,1O.50\n", "--replace", status=1)
    assert rows(engine, "mistyped") == [(1, Decimal("10.5"))]


@pytest.mark.parametrize(("column", "exact", "changed"), [
    ("FLOAT", "12345.6700", "1234567.89"), ("DOUBLE", "-12345678901234.56", "9007199254740993"), ("DATE", "250403", "03/04/25")])
def test_no_value_is_changed_silently(engine, column, exact, changed):
    load(engine, f"as_{column}", f"k,v\n1,{exact}\n", "--types", f"v={column}")
    assert "column 'v'" in load(engine, f"as_{column}", f"k,v\n2,{changed}\n3,{exact}\n", status=1)
    assert len(rows(engine, f"as_{column}")) == 1


def test_a_missing_column_is_reported(engine):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql("CREATE TABLE d.lacks (k INT, id BIGINT NOT NULL AUTO_INCREMENT, s STRING, v INT, n INT DEFAULT '7', g BIGINT AS k + 1)")

    def notes(content, *options):
        return [line for line in load(engine, "lacks", content, *options).splitlines() if "is not in the file" in line]

    for content in "K,s\n1,a\n", '{"k": 1, "s": "b"}\n':
        assert "column 'v' is not in the file, so its sum" in load(engine, "lacks", content, status=1)
        assert notes(content, "--accept", "missing-columns") == [
            f"Note: column '{name}' is not in the file, and gets its default or NULL" for name in "vn"]
    assert engine.sql("SELECT v, n FROM d.lacks") == ((None, 7),) * 2
    beyond_the_sample = ('{"k": 2, "s": "' + "x" * 1000 + '"}\n') * 3000 + '{"k": 3, "v": 1, "n": 1}\n'
    assert not notes(beyond_the_sample)


@pytest.mark.parametrize("model", ["PRIMARY", "UNIQUE"])
def test_a_table_with_keys_loses_no_row_or_value(engine, model):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql(f"CREATE TABLE d.{model}_k (a STRING NOT NULL, b DECIMAL(9, 2) NOT NULL, s STRING) {model} KEY (a, b)")
    content = "a,b,s\nx,1.5,one\nx,2,two\ny,1.5,three\nx,1.50,four\n"
    for options in (), ("--replace",), ("--totals", "keep"):
        assert "line 5 repeats the key of line 2" in load(engine, f"{model}_k", content, *options, status=1)
    output = load(engine, f"{model}_k", "a,b\nx,1\nx,1\n", status=1)
    assert "column 's' is not in the file" in output and "line 3 repeats" in output
    assert rows(engine, f"{model}_k") == []
    load(engine, f"{model}_k", content, "--accept", "repeated-keys")
    assert sorted(row[2] for row in rows(engine, f"{model}_k")) == ["four", "three", "two"]


def test_rounding_merges_no_keys(engine):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql("CREATE TABLE d.days (day DATE NOT NULL, n INT) PRIMARY KEY (day)")
    content = "day,n\n2026-01-02 10:00:00,1\n2026-01-02 11:00:00,2\n"
    assert "row 2 repeats the key of row 1" in load(engine, "days", content, "--round", status=1)
    assert rows(engine, "days") == []
    load(engine, "days", content.replace("02 11", "03 11"), "--round")
    assert len(rows(engine, "days")) == 2


@pytest.mark.parametrize(("kind", "first", "second"), [
    ("DATE", "2026-01-01", "2026-01-01 00:00:00"), ("DATETIME", "2026-01-01T10:00:00Z", "2026-01-01T11:00:00+01:00"),
    ("BOOLEAN", "1", "true"), ("INT", "0", "-0"), ("BIGINT", "1000", "1e3")])
def test_two_spellings_are_one_key(engine, kind, first, second):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql(f"CREATE TABLE d.key_{kind} (k {kind} NOT NULL, n INT) PRIMARY KEY (k)")
    assert "repeats the key" in load(engine, f"key_{kind}", f"k,n\n{first},1\n{second},2\n", status=1)
    assert rows(engine, f"key_{kind}") == []


def test_keys_that_a_default_completes_are_compared(engine):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    for name, key in (("fixed", "STRING NOT NULL DEFAULT 'x'"), ("random", "STRING NOT NULL DEFAULT (uuid())"),
                      ("numbered", "BIGINT NOT NULL AUTO_INCREMENT")):
        engine.sql(f"CREATE TABLE d.key_{name} (k INT NOT NULL, c {key}, n INT) PRIMARY KEY (k, c)")
        load(engine, f"key_{name}", "k,n\n1,1\n1,2\n", "--accept", "missing-columns", status=int(name == "fixed"))
        assert len(rows(engine, f"key_{name}")) == (0 if name == "fixed" else 2)


def test_a_replace_column_loses_no_value(engine):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    for how in "REPLACE", "MAX":
        engine.sql(f"CREATE TABLE d.agg_{how} (k INT, n INT SUM, s STRING {how}) AGGREGATE KEY (k)")
    repeated = "k,n,s\n1,5,a\n1,7,b\n"
    load(engine, "agg_MAX", repeated)
    assert "repeats the key" in load(engine, "agg_REPLACE", repeated, status=1)
    load(engine, "agg_REPLACE", repeated, "--accept", "repeated-keys")
    assert "would lose its value" in load(engine, "agg_REPLACE", "k,n\n1,1\n", status=1)
    assert rows(engine, "agg_REPLACE") == rows(engine, "agg_MAX") == [(1, 12, "b")]


def test_a_parquet_file_repeats_the_key_of_another(engine, tmp_path):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql("CREATE TABLE d.two_files (k INT NOT NULL, n INT) PRIMARY KEY (k)")
    for n, k in enumerate((1, 2, 1)):
        duckdb.execute(f"COPY (SELECT {k} k, {n} n) TO '{tmp_path}/{n}.parquet'")
    files = [f"{tmp_path}/{n}.parquet" for n in range(3)]
    roost(engine, "load", "--replace", *files[:2], "d.two_files")
    assert "--accept repeated-keys" in roost(engine, "load", "--replace", *files, "d.two_files", status=1)
    assert rows(engine, "two_files") == [(1, 0), (2, 1)]
    roost(engine, "load", "--replace", "--accept", "repeated-keys", *files, "d.two_files")
    assert rows(engine, "two_files") == [(1, 2), (2, 1)]


def test_a_key_is_repeated_after_a_million_rows(engine):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql("CREATE TABLE d.long_keys (k INT NOT NULL) PRIMARY KEY (k)")
    engine.sql("CREATE USER loader")
    engine.sql("GRANT INSERT ON d.long_keys TO loader")
    content = "k\n" + "".join(f"{k}\n" for k in range(1_100_000)) + "7\n"
    options = "--user", "loader", "--http-port", engine.http_port, "--totals", "keep"
    assert "line 1100002 repeats the key of line 9" in load(engine, "long_keys", content, *options, status=1)
    assert rows(engine, "long_keys") == []


@pytest.mark.parametrize("n", [1, 5000])
def test_a_file_is_not_loaded_twice(engine, n):
    table, content = f"twice{n}", "k,day,s,net\n" + "".join(f"{k},14.01.2026,it's,{k}.5\n" for k in range(n))
    load(engine, table, content)
    assert "--accept repeated-file" in load(engine, table, content, status=1)
    load(engine, table, content.replace("14.01", "14.02"))
    load(engine, table, content, "--accept", "repeated-file")
    assert len(rows(engine, table)) == 3 * n
    engine.sql(f"TRUNCATE TABLE d.{table}")
    load(engine, table, content)


@pytest.mark.parametrize(("values", "message", "option"), [
    ("(1, '80331'), (2, '01067')", "cannot hold '01067'", "--round"),
    ("(1, '7'), (2, '8'), (1, '9')", "row 3 repeats the key of row 1", "--accept repeated-keys")])
def test_a_parquet_file_loses_no_code_or_row(engine, tmp_path, values, message, option):
    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql("DROP TABLE IF EXISTS d.codes")
    engine.sql("CREATE TABLE d.codes (k INT NOT NULL, zip INT) PRIMARY KEY (k)")
    duckdb.execute(f"COPY (FROM (VALUES {values}) v(k, zip)) TO '{tmp_path}/a.parquet'")
    output = load(engine, "codes", (tmp_path / "a.parquet").read_bytes(), status=1)
    assert message in output and option in output and rows(engine, "codes") == []
    load(engine, "codes", (tmp_path / "a.parquet").read_bytes(), *option.split())
    assert len(rows(engine, "codes")) == 2


def test_types_cannot_change_an_existing_column(engine):
    for k in 1, 2:
        load(engine, "declared", f"k,v\n{k},7\n", "--types", "v=DECIMAL(18,2)")
    assert "--types cannot make it STRING" in load(engine, "declared", "k,v\n3,7\n", "--types", "v=STRING", status=1)


@pytest.mark.parametrize(("first", "second"), [
    ("k;v\n1;10,75\n", "k,v\n2,950.125\n"),
    ("k;v\n1;10,75\n", "k\tv\n2\t950.125\n"),
    ("k;v\n1;13/01/2026\n", "k|v\n2|03/04/2026\n"),
    ("k,v\n1,10.75\n", "k;v\n2;1,250\n"),
    ('{"k": 1, "v": 10.75}\n', 'k,v\n2,"1,250"\n'),
    ("k,v\n1,13.01.2026\n", "k,v\n2,03/04/2026\n"),
    ("k,v\n1,01/13/2026\n", "k,v\n2,03.04.2026\n"),
    ("k;v\n1;13.01.2026\n", "k,v\n2,03/04/2026\n")])
def test_a_file_of_another_locale_does_not_decide_the_format(engine, tmp_path, first, second):
    files = [tmp_path / "a", tmp_path / "b"]
    files[0].write_text(first)
    files[1].write_text(second)
    for order in files, files[::-1]:
        assert "b, line 2) may not have the format of the other files" in roost(engine, "load", *order, "d.locales", status=1)


@pytest.mark.parametrize(("other", "early", "late"), [('"10,75"', "7", "950.125"), ("01/13/2026", "01.01.2026", "03.04.2026")])
def test_formats_are_compared_beyond_the_sample(engine, tmp_path, other, early, late):
    (tmp_path / "a").write_text(f"s,v\nx,{other}\n")
    (tmp_path / "b").write_text("s,v\n" + f"{'x' * 1000},{early}\n" * 3000 + f"x,{late}\n")
    assert "may not have the format" in roost(engine, "load", tmp_path / "a", tmp_path / "b", f"d.late{len(late)}", status=1)


def test_quoted_json_amounts_follow_the_decimal_comma(engine):
    load(engine, "thousands", '{"v": "10,75"}\n', "--decimal", "comma")
    load(engine, "thousands", '{"v": "1.250"}\n', "--decimal", "comma")
    assert rows(engine, "thousands") == [(Decimal("10.75"),), (1250,)]


@pytest.mark.parametrize(("name", "amount", "options"), [
    ("marks", "10,75", ""), ("marks_rounded", "1.250", "--decimal comma --round"),
    ("marks_new", "1.250", "--decimal comma --types v=DECIMAL(9,2)")])
def test_two_decimal_marks_do_not_reach_a_numeric_column(engine, tmp_path, name, amount, options):
    if "--types" not in options:
        load(engine, name, "k,v\n1,1.25\n")
    files = [tmp_path / "a", tmp_path / "b"]
    files[0].write_text(f"k;v\n2;{amount}\n")
    files[1].write_text('{"k": 3, "v": 2.5}\n')
    for order in files, files[::-1]:
        assert "not a number in the format of the others" in roost(engine, "load", *options.split(), *order, f"d.{name}", status=1)


def test_the_numeric_cells_of_a_workbook_do_not_show_its_locale(engine):
    header = "".join(f'<c t="str"><v>{name}</v></c>' for name in ("net", "rate"))
    book = workbook(one=f'<row>{header}</row><row><c><v>10.75</v></c><c t="str"><v>1,250</v></c></row>')
    assert "is ambiguous" in load(engine, "cells", book, status=1)
    load(engine, "cells", book, "--decimal", "comma")
    assert rows(engine, "cells") == [(Decimal("10.75"), Decimal("1.25"))]


@pytest.mark.parametrize(("name", "day", "options"), [
    ("dots", "10.4.26", ""), ("dashes", "10-4-26", "--date-order dmy"), ("compact", "100426", "--date-order dmy")])
def test_a_short_date_is_not_read_with_the_year_first(engine, name, day, options):
    load(engine, name, "k;v\n1;13.01.2026\n")
    assert "year first" in load(engine, name, f"k;v\n2;{day}\n", *options.split(), status=1)
    load(engine, name, f"k;v\n2;{day}\n", "--date-order", "ymd")
    assert rows(engine, name) == [(1, date(2026, 1, 13)), (2, date(2010, 4, 26))]


def test_a_similar_file_resolves_an_ambiguity(engine, tmp_path):
    (tmp_path / "a").write_text("day;v\n13/01/2026;10,75\n")
    (tmp_path / "b").write_text("day;v\n03/04/2026;1.250\n")
    roost(engine, "load", tmp_path / "a", tmp_path / "b", "d.alike")
    assert rows(engine, "alike") == [(date(2026, 1, 13), Decimal("10.75")), (date(2026, 4, 3), 1250)]


def test_widening_names_the_materialized_views_of_the_table(engine):
    for table in "viewed", "unviewed":
        load(engine, table, "k,v\n1,7\n")
    engine.sql("CREATE MATERIALIZED VIEW d.report REFRESH DEFERRED MANUAL AS SELECT k, sum(v) AS total FROM d.viewed GROUP BY k")
    assert "materialized view d.report stops refreshing" in load(engine, "viewed", "k,v\n2,7.25\n", "--widen")
    assert "Warning" not in load(engine, "unviewed", "k,v\n2,7.25\n", "--widen")
