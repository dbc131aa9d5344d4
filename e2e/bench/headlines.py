"""The README's figures, which are copied from the benchmark pages. A part that is not measured has no line."""
import pathlib
import re
import sys
from typing import NamedTuple


class Section(NamedTuple):
    page: pathlib.Path
    title: str
    release: str
    body: str


class Line(NamedTuple):
    part: str
    pattern: str  # matches the part's section, in which # stands for a number and | for itself
    text: str  # has those numbers in order, {link} and {release}


SCAN = "have #GB.*?| # | iceberg | # | # |"
HEADERS = {"table": "| Workload | Data | Caches | Time relative to DuckDB | Release |\n|---|---|---|---|---|\n"}
BLOCKS = {
    "autoscaling": [
        Line("autoscaling", "with # times.*?p95 wait is # s.*?HPA(?: at)?,? #%"
                            ".*?| All | Roost | # | # | # | # .*?| All | HPA | # | # | # | # ",
             "Users [wait {5} s on average]({link}) and {6} s at the 95th percentile, against {9} s and {10} s under an\n"
             "HPA at {2}% CPU, for {0} times its node hours. With a declared close, the p95 wait is {1} s (release {release})."),
        Line("analysts", "HPA at #%, Roost has # times.*?and # times",
             "[Large reports]({link}) get {1} times the node hours of an HPA at {0}%, and {2} times its p95 response time\n"
             "(release {release})."),
    ],
    "table": [
        Line("monthend", "# accounts send.*?| # | Iceberg | narrow | # | # |",
             "| [Month-end reports]({link}) of {0} accounts under a policy, during loads | {1} rows in Iceberg | "
             "Warm, with summaries and the query cache | {3} (CPU time) | {release} |"),
        Line("monthend-large", ".*| # | narrow | Default | # | # to # | # | # |",
             "| [The same]({link}), from one account | {0} rows, as hard links | The same | {5} (CPU time) | {release} |"),
        Line("close", "journal has # rows.*?| Geometric mean [^0-9]*# .*?| Worst [^0-9]*# ",
             "| [The rest of a close]({link}): postings, corrections, exports and one-off questions | {0} rows in Iceberg | "
             "Warm | {1} (CPU time); the worst step {2} | {release} |"),
        Line("bi", "with # rows.*?| Views, calendars and date functions | # | # | # .*?| # |.*?| Finance models | # | # | # .*?| # |",
             "| [Reports as BI tools write them; finance models]({link}) | {0} rows in Iceberg | Warm, with summaries | "
             "{4}; {8} (CPU time) | {release} |"),
        Line("scan", SCAN, "| [Finance reports]({link}), with {0} GB of memory | {1} rows in Iceberg | Warm | {3} | {release} |"),
        Line("scan", SCAN, "| The same on a new compute node | The same | Empty; DuckDB's are warm | {2} | {release} |"),
        Line("engine", "Scale #.*?| TPC-H, one BE | #",
             "| [TPC-H]({link}) | Scale {0}, on one node's disk | Warm | {1} | {release} |"),
        Line("engine", "Scale #.*?| TPC-DS, three BEs | #",
             "| [TPC-DS]({link}) | Scale {0}, on three nodes' disks | Warm | {1} | {release} |"),
    ],
    "scaling": [
        Line("monthend", "Then # sessions.*?| # | # | # | # | # | # | # | # |",
             "- With [{0} sessions]({link}) that send {2} month-end reports a second in all, 95% of the reports take at most {7} s\n"
             "  (release {release})."),
        Line("newnodes", "at scale #.*?# CNs take # of",
             "- [{1} compute nodes]({link}) take {2} of one node's time for TPC-H at scale {0}, with the facts in\n"
             "  object storage and cached by one earlier run. Each node had a fifth of a core. Short reports gain nothing from more\n"
             "  (release {release})."),
        Line("cache", r"SCALE=#.*?| flat | # \S+ | # \S+ | # .*?| star | # \S+ | # \S+ | # ",
             "- With [warm caches]({link}), the Star Schema Benchmark at scale {0} takes {3} of its time without them\n"
             "  on a flat table, and {6} on a star schema. Its date ranges change, and the result cache is off (release {release})."),
    ],
}


def filled(line: Line, section: Section) -> str:
    found = re.search(line.pattern.replace("|", r"\|").replace("#", r"(\d+(?:[.,]\d+)*)"), section.body, re.S)
    if not found:
        sys.exit(f"bench: the report of {line.part} lacks a figure of the README: {line.pattern}")
    anchor = re.sub(r"[^\w -]", "", section.title.lower()).replace(" ", "-")
    return line.text.format(*found.groups(), link=f"{section.page}#{anchor}", release=section.release) + "\n"


def updated_readme(readme: str, sections: dict[str, Section]) -> str:
    def block(old: re.Match[str]) -> str:
        lines = "".join(filled(line, sections[line.part]) for line in BLOCKS[old[1]] if line.part in sections)
        return f"<!-- figures: {old[1]} -->\n{HEADERS.get(old[1], '')}{lines}<!-- end -->"
    text, count = re.subn(r"<!-- figures: (\w+) -->.*?<!-- end -->", block, readme, flags=re.S)
    if count != len(BLOCKS):
        sys.exit(f"bench: README.md must have these blocks of figures: {', '.join(BLOCKS)}")
    return text
