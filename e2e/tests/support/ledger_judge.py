"""Runs `roost load --dry-run` on a generated report, follows the advice of each stop, and compares the result with the truth."""
import re
import subprocess
from pathlib import Path

from ledger_reports import Report

ADVICE = re.compile(r"specify ((?:--(?:totals|skip|header) \w+ ?)+)")


def dry_run(program: Path, text: str, options: list[str]) -> tuple[int, str]:
    done = subprocess.run([program, "load", "--dry-run", *options, "-", "d.t"], input=text, capture_output=True, text=True, timeout=60,
                          check=False)
    assert done.returncode in (0, 1), done.stderr
    return done.returncode, done.stdout + done.stderr


def skipped_lines(output: str) -> list[int]:
    skipped = re.search(r"skipping \d+ .*?: (.*)", output)
    return [int(line) for line in re.findall(r"\d+", re.sub(r"\('.*?'\)", "", skipped[1]))] if skipped else []


def is_right(report: Report, output: str) -> bool:
    titles = re.search(r"(\d+) title row", output)
    return ([line - 1 for line in skipped_lines(output)] == report.totals and (int(titles[1]) if titles else 0) == report.titles
            and "is a string" not in output)


def judge(program: Path, report: Report, *given: str) -> tuple[str, list[str]]:
    """The outcome, and the options that led to it. A file is "refused" if it is said not to add up, or if no advice helps."""
    options: list[str] = []
    for _ in range(3):
        status, output = dry_run(program, report.text(), [*given, *options])
        if not status:
            return ("wrong" if not is_right(report, output) else "remedied" if options else "right"), options
        advice = ADVICE.search(output)
        if not advice or "its rows add up to" in output:
            break
        options += advice[1].split()
    return "refused", options
