#!/usr/bin/env python3
"""Builds Roost and runs benchmarks. Each part writes build/bench/PART.md, which is published as soon as the part ends."""
import argparse
import shlex
import subprocess
import sys
import time

import publish
from parts import PARTS, README, UNPUBLISHED
from publish import REPO


def run(name: str) -> bool:
    script, *options = shlex.split(PARTS[name].command if name in PARTS else UNPUBLISHED[name]) or [f"{name}_bench.py"]
    report, began = REPO / f"build/bench/{name}.md", time.monotonic()
    report.parent.mkdir(exist_ok=True)
    print(f"bench: {name}", flush=True)
    if subprocess.call([REPO / "build/venv/bin/python", REPO / "e2e/bench" / script, *options, "--out", report], cwd=REPO):
        print(f"bench: {name} failed, so its section is unchanged", file=sys.stderr)
        return False
    print(f"bench: {name} took {time.monotonic() - began:.0f} s; its report is {report}", flush=True)
    return name in UNPUBLISHED or subprocess.call([sys.executable, publish.__file__, name, report]) == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="\n".join(f"{name} measures {part.subject}" for name, part in PARTS.items()))
    parser.add_argument("parts", nargs="?", help="separated by commas; by default all that are published")
    parser.add_argument("--no-build", action="store_true", help="uses the programs in build/ as they are")
    args = parser.parse_args()
    names = [name for part in (args.parts.split(",") if args.parts else PARTS) for name in (README if part == "readme" else [part])]
    if unknown := set(names) - {*PARTS, *UNPUBLISHED}:
        parser.error(f"no part {', '.join(sorted(unknown))}; the parts are readme, {', '.join([*PARTS, *UNPUBLISHED])}")
    for command in () if args.no_build else ("make --no-print-directory all", "tools/deps engine", "e2e/tools/venv"):
        if status := subprocess.call(command.split(), cwd=REPO):
            sys.exit(status)
    if failed := [name for name in names if not run(name)]:
        sys.exit(f"bench: failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
