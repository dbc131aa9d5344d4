#!/usr/bin/env python3
"""Publishes a report in docs/benchmarks, removes the figures of earlier minor releases, and copies the headline figures to the README.

A section begins with the line `<!-- bench: PART RELEASE -->`, and ends at the next such line or at the end of its page. Without a
release it has no figures. A report's `<details>` are not published. A picture beside the report goes to docs/images.
"""
import argparse
import pathlib
import re
import shutil
import sys

import headlines
from parts import PARTS

REPO = pathlib.Path(__file__).resolve().parents[2]
SECTION = re.compile(r"^<!-- bench: (?P<name>\S+) (?:(?P<release>\S+) )?-->\n## (?P<title>[^\n]*)\n(?P<body>.*?)(?=\n<!-- bench: |\Z)",
                     re.M | re.S)


def minor(release: str) -> str:
    return release.rpartition(".")[0]


def updated_page(page: str, reports: dict[str, str], release: str) -> str:
    """A report's headings move down one level."""
    def section(old: re.Match[str]) -> str:
        name = old["name"]
        if name in reports:
            report = re.sub(r"\n*<details>.*?</details>", "", reports[name], flags=re.S)
            title, _, body = re.sub(r"^#", "##", report.strip(), flags=re.M).partition("\n")
            return f"<!-- bench: {name} {release} -->\n{title}\n{body.strip()}\n"
        if minor(old["release"] or "") == minor(release):
            return old[0]
        return (f"<!-- bench: {name} -->\n## {old['title']}\n"
                f"Not measured on this release. `make bench PART={name}` measures {PARTS[name].subject}\n")
    return SECTION.sub(section, page)


def updated_files(reports: dict[str, str]) -> dict[pathlib.Path, str]:
    index, readme = REPO / "docs/benchmarks.md", REPO / "README.md"
    if reports:
        release = re.findall(r'ROOST_VERSION "(.*)"', (REPO / "lib/base/version.h").read_text())[0]
    else:  # A minor release's figures stay, under its number, until the next one has a report.
        release = re.findall(r"Roost (\d+\.\d+)", index.read_text())[0] + ".0"
    pages = {path: updated_page(path.read_text(), reports, release) for path in sorted(REPO.glob("docs/benchmarks/*.md"))}
    sections = [(path.relative_to(REPO), found) for path, text in pages.items() for found in SECTION.finditer(text)]
    if unpaired := PARTS.keys() ^ {found["name"] for _, found in sections}:
        sys.exit(f"bench: parts.py and the sections of docs/benchmarks differ in: {', '.join(sorted(unpaired))}")
    measured = {found["name"]: headlines.Section(path, found["title"], found["body"]) for path, found in sections if found["release"]}
    return pages | {index: re.sub(r"Roost \d+\.\d+", f"Roost {minor(release)}", index.read_text()),
                    readme: headlines.updated_readme(readme.read_text(), measured)}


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
