#!/usr/bin/env python3
"""publish.py NAME FILE: replaces the section of the benchmark NAME in docs/benchmarks with the report in FILE.

A section begins with the line `<!-- bench: NAME -->`, and ends at the next such line or at the end of its page.
What a report has between `<details>` and `</details>` is not published. A picture beside the report goes to docs/images.
"""
import pathlib
import re
import shutil
import sys

REPO = pathlib.Path(__file__).resolve().parents[2]


def replace_section(page: str, name: str, report: str, version: str) -> str | None:
    """None if the page has no such section. The report's headings move down one level."""
    found = re.search(rf"^<!-- bench: {re.escape(name)} -->\n(.*?)(?=^<!-- bench: |\Z)", page, re.M | re.S)
    if not found:
        return None
    report = re.sub(r"\n*<details>.*?</details>", "", report, flags=re.S)
    title, _, body = re.sub(r"^#", "##", report.strip(), flags=re.M).partition("\n")
    rest = page[found.end():]
    return f"{page[:found.start(1)]}{title}\nRelease {version}. {body.strip()}\n" + (f"\n{rest}" if rest else "")


def main() -> None:
    name, report = sys.argv[1], pathlib.Path(sys.argv[2])
    version = re.findall(r'ROOST_VERSION "(.*)"', (REPO / "lib/base/version.h").read_text())[0]
    for page in sorted(REPO.glob("docs/benchmarks/*.md")):
        if text := replace_section(page.read_text(), name, report.read_text(), version):
            page.write_text(text)
            if report.with_suffix(".svg").exists():
                shutil.copy(report.with_suffix(".svg"), REPO / f"docs/images/{name}.svg")
            print(f"bench: updated {page.relative_to(REPO)}")
            return
    print(f"bench: no page publishes {name}; its report is {report}")


if __name__ == "__main__":
    main()
