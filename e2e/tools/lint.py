#!/usr/bin/env python3
"""Checks of the tree that a compiler does not make: arrows between rooms, one prefix a room, sizes, format.

Usage: lint.py [--objects DIR] [--map]   DIR: where the objects of a plain build lie (prefixes are read from them);
--map writes the picture of the rooms into docs/MAP.md.
Prints one line a finding, `path:line: what is wrong and what is allowed`; exit 1 when there is one.
"""
import argparse
import pathlib
import re
import subprocess
import sys

from remembered import ROOT, digest, note_clean, was_clean

LIB = ["lib/base", "lib/data", "lib/net", "lib/kube", "lib/mysql"]
WORDS = ["lib/kube/kinds.h", "lib/kube/login.h"]  # what can be said of Kubernetes without a client
LEAVES = ["engine/rpc.h", "engine/sqlerr.h", "engine/exchange", "engine/conf", "engine/tally", "engine/types", "engine/formats"]
# Room -> the rooms that it may include besides itself; docs/MAP.md shows them (--map).
ARROWS = {
    "lib/base": [],
    "lib/data": ["lib/base"],
    "lib/net": ["lib/base", "lib/data"],
    "lib/kube": ["lib/base", "lib/data", "lib/net"],
    "lib/mysql": ["lib/base", "lib/data", "lib/net"],
    "operator/model": LIB[:2],
    "operator/render": LIB[:2] + WORDS + ["operator/model"],
    "operator/observe": LIB + ["operator/model"],
    # Decisions see nobody whom they could ask or write to, nor does anything that they may see.
    "operator/plan": LIB[:2] + WORDS + ["operator/model", "operator/render"],
    "operator/act": LIB + WORDS + ["operator/model", "operator/render", "operator/observe", "operator/plan"],
    "scaler/source": LIB,
    "scaler/policy": LIB[:2] + ["scaler/source"],
    "scaler/serve": LIB + ["scaler/source", "scaler/policy"],
    "scaler/sim": LIB[:2] + ["scaler/source", "scaler/policy"],
    "engine/conf": LIB[:2],
    "engine/exchange": ["lib/base"],
    "engine/cache": ["lib/base", "engine/exchange"],
    "engine/profile": LIB[:2],
    "engine/types": LIB[:2],
    "engine/formats": LIB[:2] + ["engine/types"],
    "engine/tally": LIB[:2] + ["engine/exchange"],
    "engine/rel": LIB[:2] + ["engine/exchange"],
    "engine/exec": LIB[:3] + LEAVES,
    "engine/duck": LIB[:3] + LEAVES + ["engine/exec"],
    "engine/s3": LIB[:3],
    "engine/metastore": LIB[:3] + LEAVES + ["engine/s3"],
    "engine/lake": LIB[:3] + LEAVES + ["engine/s3", "engine/metastore"],
    "engine/store": LIB[:3] + LEAVES + ["engine/s3"],
    "engine/node": LIB[:3] + LEAVES + ["engine/s3", "engine/store", "engine/exec"],
    "engine/raft": ["lib/base"],
    "engine/meta": LIB[:3] + LEAVES + ["engine/raft"],
    "engine/admit": LIB[:3] + LEAVES,
    "engine/cluster": LIB[:3] + LEAVES + ["engine/raft", "engine/meta"],
    "engine/backup": LIB[:3] + LEAVES + ["engine/s3", "engine/raft", "engine/meta"],
    "engine/local": LIB[:3] + ["lib/mysql", "engine/conf"],
}
ARROWS["engine/stats"] = ARROWS["engine/cluster"] + ["engine/cluster"]
ARROWS["engine/front"] = ARROWS["engine/cluster"] + ["engine/cluster", "engine/admit", "engine/cache", "engine/profile"]
ARROWS["engine/coord"] = ARROWS["engine/cluster"] + ["engine/cluster", "engine/admit", "engine/cache", "engine/s3", "engine/sql/sink.h"]
ARROWS["engine/plan"] = ARROWS["engine/coord"] + ["engine/coord", "engine/stats", "engine/rel"]
ARROWS["engine/bind"] = ARROWS["engine/plan"] + ["engine/plan"]
ARROWS["engine/dialect"] = ARROWS["engine/plan"] + ["engine/plan", "engine/exec"]
ARROWS["engine/grammar"] = ARROWS["engine/dialect"] + ["engine/dialect"]
ARROWS["engine/rewrite"] = ARROWS["engine/bind"]
ARROWS["engine/trino"] = ARROWS["engine/grammar"] + ["engine/grammar"]
ARROWS["engine/sql"] = ARROWS["engine/grammar"] + ["engine/grammar", "engine/bind", "engine/profile", "engine/metastore", "engine/lake",
                                                   "engine/backup", "engine/trino", "engine/rewrite"]
ARROWS["engine/wire"] = ARROWS["engine/sql"] + ["engine/sql"]

PREFIXES = {
    "operator/plan": "step_",
    "lib/base": "err_ log_ buf_ str_ map_ mem_ x clock_ deadline_ fd_ crc thread_",
    "lib/data": "data_",
    "lib/net": "http_ prom_",
    "lib/kube": "kube_",
    "lib/mysql": "mysqlc_",
    "engine/exchange": "xchg_",
    "engine/formats": "avro_ bytes_ datum_ field_ orc_ parquet_ thrift_",
    "engine/dialect": "sql_",  # three rooms of one language
    "engine/grammar": "sql_",
    "engine/plan": "plan_ ast_",  # ast_: the one module for the parsed tree, which bind uses too
}

FILE_LINES, FUNCTION_LINES, README_LINES = 600, 70, 30


def rooms() -> str:
    """ARROWS as docs/MAP.md shows them; `x+` is x and all that x may include."""
    lines = []
    for room, allowed in ARROWS.items():
        whole = {a: {a, *ARROWS[a]} for a in allowed if a in ARROWS and set(ARROWS[a]) <= set(allowed)}
        all_leaves = set(LEAVES) <= set(allowed)
        names, left = [], set(allowed) - set(LEAVES if all_leaves else [])
        for a in sorted(allowed, key=lambda a: -len(whole.get(a, ""))):
            if a in left:
                left -= whole.get(a, {a})
                names.append(a.removeprefix(room.split("/")[0] + "/") + "+" * (len(whole.get(a, "")) > 1))
        if all_leaves and not any(set(LEAVES) <= whole.get(a, set()) for a in allowed):
            names.append("leaves")
        lines.append(f"{room:<20}{', '.join(names) or '-'}\n")
    lines.append(f"{'leaves':<20}{', '.join(LEAVES)}\n")
    return "".join(lines)


def check_map(findings: list[str], write: bool) -> None:
    page = ROOT / "docs/MAP.md"
    before, was, after = page.read_text().split("```\n", 2)
    if was != rooms() and write:
        page.write_text(f"{before}```\n{rooms()}```\n{after}")
    elif was != rooms():
        line = next((n for n, (a, b) in enumerate(zip(was.splitlines(), rooms().splitlines(), strict=False)) if a != b), 0)
        findings.append(f"docs/MAP.md:{before.count(chr(10)) + 2 + line}: other rooms or arrows than ARROWS; run e2e/tools/lint.py --map")


def tracked(pattern):
    out = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", pattern], cwd=ROOT, check=True,
                         capture_output=True, text=True).stdout
    return [ROOT / line for line in out.splitlines() if (ROOT / line).is_file()]


def room_of(path):
    parts = path.relative_to(ROOT).parts
    return "/".join(parts[:2]) if len(parts) > 2 else None


def check_arrows(path, lines, findings):
    room = room_of(path)
    if room is None or not room.startswith(("lib/", "operator/", "scaler/", "engine/")):
        return
    allowed = ARROWS.get(room)
    if allowed is None:
        findings.append(f"{path.relative_to(ROOT)}:1: room {room} is not in ARROWS of e2e/tools/lint.py: add it, then lint.py --map")
        return
    for number, line in enumerate(lines, 1):
        m = re.match(r'\s*#\s*include\s+"([^"]+)"', line)
        if not m:
            continue
        target = m.group(1)
        if not (ROOT / target).exists():
            findings.append(f"{path.relative_to(ROOT)}:{number}: include \"{target}\" is not written from the root of the tree")
            continue
        if target.startswith(room + "/"):
            continue
        if not any(target == a or target.startswith(a + "/") for a in allowed):
            findings.append(f"{path.relative_to(ROOT)}:{number}: {room} may not include {target} (an arrow that goes up); allowed: {', '.join(allowed) or 'nothing'}")


def check_sizes(path, lines, findings):
    name = path.relative_to(ROOT)
    if len(lines) > FILE_LINES:
        findings.append(f"{name}:{FILE_LINES + 1}: {len(lines)} lines; a file has at most {FILE_LINES}")
    start = None
    for number, line in enumerate(lines, 1):
        if line == "{":
            start = number
        elif line == "}" and start is not None:
            if number - start - 1 > FUNCTION_LINES:
                findings.append(f"{name}:{start}: a function of {number - start - 1} lines; at most {FUNCTION_LINES}")
            start = None


def check_prose(path, text, lines, findings):
    name = path.relative_to(ROOT)
    if path.suffix == ".h" and not text.startswith("/*"):
        findings.append(f"{name}:1: a header begins with its manual: /* one-sentence purpose …")
    for number, line in enumerate(lines, 1):
        if re.search(r"\b(TODO|FIXME|XXX)\b", line) and "mkdtemp" not in line and "XXXXXX" not in line:
            findings.append(f"{name}:{number}: TODO without an issue in docs/")
        if re.search(r"\bgoto\b\s+\w+;", line):
            findings.append(f"{name}:{number}: goto; use a cleanup attribute")


def check_prefixes(objects, findings):
    rooms_of = {str(obj.relative_to(objects)): "/".join(obj.relative_to(objects).parts[:2]) for obj in objects.glob("*/*/**/*.o")}
    ours = sorted(obj for obj, room in rooms_of.items() if room in ARROWS and not obj.endswith(("_test.o", "_fuzz.o")))
    if not ours:
        return
    out = subprocess.run(["nm", "-A", "-g", "--defined-only", "--format=posix", *ours], cwd=objects, check=True,
                         capture_output=True, text=True).stdout
    for line in out.splitlines():
        obj, symbol, kind = line.replace(": ", " ", 1).split()[:3]
        allowed = PREFIXES.get(rooms_of[obj], rooms_of[obj].split("/")[1] + "_").split()
        if kind in "TDBRVW" and not symbol.startswith("_") and not symbol.lower().startswith(tuple(allowed)):
            findings.append(f"{obj.removesuffix('.o')}.c: {symbol} lacks the room's prefix ({' '.join(allowed)})")


def check_format(files, findings):
    tool = "clang-format-19"
    keys = {path: digest(tool, ".clang-format", str(path.relative_to(ROOT))) for path in files}
    files = [path for path in files if not was_clean(keys[path])]
    for i in range(0, len(files), 40):
        done = subprocess.run([tool, "--dry-run", "-Werror", "--ferror-limit=1", *map(str, files[i:i + 40])], cwd=ROOT,
                              capture_output=True, text=True)
        for path in files[i:i + 40] if done.returncode == 0 else ():
            note_clean(keys[path])
        for line in done.stderr.splitlines():
            m = re.match(r"(.*?):(\d+):\d+: error:", line)
            if m:
                name = pathlib.Path(m.group(1))
                name = name.relative_to(ROOT) if name.is_absolute() else name
                findings.append(f"{name}:{m.group(2)}: not formatted; run clang-format-19 -i {name}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=pathlib.Path)
    parser.add_argument("--map", action="store_true")
    args = parser.parse_args()
    findings = []
    check_map(findings, args.map)
    sources = [p for pattern in ("*.c", "*.h") for p in tracked(pattern)]
    for path in sources:
        text = path.read_text()
        lines = text.splitlines()
        check_arrows(path, lines, findings)
        check_sizes(path, lines, findings)
        check_prose(path, text, lines, findings)
    for path in tracked("*/README.md"):
        if room_of(path) and len(path.read_text().splitlines()) > README_LINES:
            findings.append(f"{path.relative_to(ROOT)}: more than {README_LINES} lines")
    check_format(sources, findings)
    if args.objects:
        check_prefixes(args.objects, findings)
    print("\n".join(findings) if findings else f"lint: {len(sources)} files, no finding")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
