#!/usr/bin/env python3
"""Publishes a report in docs/benchmarks, and copies the headline figures to the README.

A section begins with the line `<!-- bench: PART -->`, and ends at the next such line or at the end of its page. Its figures stay, with
the release that they were measured on, until the part is published again. A report's `<details>` are not published. A picture beside
the report goes to docs/images.
"""
import argparse
import pathlib
import re
import shutil
import sys

import headlines
from parts import PARTS

REPO = pathlib.Path(__file__).resolve().parents[2]
SECTION = re.compile(r"^<!-- bench: (?P<name>\S+) -->\n## (?P<title>[^\n]*)\n(?:Release (?P<release>\S+)\.\n)?"
                     r"(?P<body>.*?)(?=\n<!-- bench: |\Z)", re.M | re.S)


def updated_page(page: str, reports: dict[str, str], release: str) -> str:
    """A report's headings move down one level."""
    def section(old: re.Match[str]) -> str:
        name = old["name"]
        if name not in reports:
            return old[0]
        report = re.sub(r"\n*<details>.*?</details>", "", reports[name], flags=re.S)
        title, _, body = re.sub(r"^#", "##", report.strip(), flags=re.M).partition("\n")
        return f"<!-- bench: {name} -->\n{title}\nRelease {release}.\n{body.strip()}\n"
    return SECTION.sub(section, page)


def updated_files(reports: dict[str, str]) -> dict[pathlib.Path, str]:
    readme = REPO / "README.md"
    release = re.findall(r'ROOST_VERSION "(.*)"', (REPO / "lib/base/version.h").read_text())[0]
    pages = {path: updated_page(path.read_text(), reports, release) for path in sorted(REPO.glob("docs/benchmarks/*.md"))}
    sections = [(path.relative_to(REPO), found) for path, text in pages.items() for found in SECTION.finditer(text)]
    if unpaired := PARTS.keys() ^ {found["name"] for _, found in sections}:
        sys.exit(f"bench: parts.py and the sections of docs/benchmarks differ in: {', '.join(sorted(unpaired))}")
    measured = {found["name"]: headlines.Section(path, *found.group("title", "release", "body"))
                for path, found in sections if found["release"]}
    return pages | {readme: headlines.updated_readme(readme.read_text(), measured)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", nargs="?", choices=PARTS)
    parser.add_argument("report", nargs="?", type=pathlib.Path)
    parser.add_argument("--check", action="store_true", help="fails if a file would change")
    args = parser.parse_args()
    if args.part and (args.check or not args.report):
        parser.error("a part needs its report, and cannot be combined with --check")
    for path, text in updated_files({args.part: args.report.read_text()} if args.part else {}).items():
        if text == path.read_text():
            continue
        if args.check:
            sys.exit(f"bench: {path.relative_to(REPO)} is out of date; run e2e/bench/publish.py")
        path.write_text(text)
        print(f"bench: updated {path.relative_to(REPO)}")
    if args.part and args.report.with_suffix(".svg").exists():
        shutil.copy(args.report.with_suffix(".svg"), REPO / f"docs/images/{args.part}.svg")


if __name__ == "__main__":
    main()
