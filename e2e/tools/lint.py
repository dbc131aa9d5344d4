#!/usr/bin/env python3
"""Checks of the tree that a compiler does not make: dependencies between modules, one prefix per module, sizes, format, READMEs.

Usage: lint.py [--objects DIR] [--map]   DIR: where the objects of a plain build lie (prefixes and references are read from them);
--map writes the picture of the modules into docs/development/MAP.md.
Prints one line a finding, `path:line: what is wrong and what is allowed`; exit 1 when there is one.
"""
import argparse
import pathlib
import re
import subprocess
import sys

import mentions
import readmes
from remembered import ROOT, digest, note_clean, was_clean

LIB = ["lib/base", "lib/data", "lib/net", "lib/kube", "lib/mysql"]
WORDS = ["lib/kube/kinds.h", "lib/kube/login.h"]  # what can be said of Kubernetes without a client
# Module -> the modules that it may include besides itself; docs/development/MAP.md shows them (--map).
DEPENDENCIES = {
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
    "scaler/evaluate": LIB + ["scaler/source", "scaler/policy", "scaler/sim"],
}
# Group of engine/ -> (the groups that it uses, transitively; its modules, each of which may use those before it).
GROUPS = {
    "common": ("", "conf level background types formats exchange arrow rowset segment parquet colstats s3 jdbc exec"),
    "executor": ("common", "types functions scan preagg memtable db task lake input output load process"),
    "worker": ("common", "store node load server"),
    "catalog": ("common", "raft log state meta auth metastore lake"),
    "cluster": ("catalog", "nodes stats backup"),
    "scheduler": ("cluster", "admit cache profile coord"),
    "parser": ("catalog", "ast functions dialect query translate grammar trino"),
    "planner": ("parser scheduler", "query normalize bind rel placement querycache optimize star distribute rewrite plan"),
    "sql": ("planner", "result plancache history session query write jobs mv dml ddl admin load show dispatch"),
    "server": ("sql", "http mysql flight fe"),
}
# Modules that use less than their place allows, so that they can be tested without a network or a catalog.
NARROW = {
    "engine/common": [],
    "engine/common/conf": LIB[:2],
    "engine/common/types": LIB[:2],
    "engine/common/formats": LIB[:2] + ["engine/common/types"],
    "engine/common/exchange": ["lib/base", "engine/common/types"],
    "engine/common/rowset": LIB[:2] + ["engine/common"],
    "engine/common/segment": LIB[:2] + ["engine/common/types", "engine/common/exchange"],
    "engine/common/parquet": LIB[:2] + [f"engine/common/{module}" for module in ("types", "formats", "exchange", "segment")],
    "engine/common/s3": LIB[:3] + ["engine/common/conf"],
    "engine/common/jdbc": LIB[:3] + ["lib/mysql"],
    "engine/catalog/raft": ["lib/base"],
    "engine/scheduler/admit": LIB[:3] + ["engine/common", "engine/common/conf"],
    "engine/scheduler/cache": ["lib/base", "engine/common/exchange"],
    "engine/scheduler/profile": LIB[:2] + ["engine/scheduler/admit"],
    "engine/planner/rel": LIB[:2] + ["engine/common/types", "engine/common/exchange", "engine/parser/functions"],
    "engine/import": LIB[:3] + [f"engine/common/{module}" for module in ("types", "formats", "exchange", "segment", "parquet")],
    "engine/local": LIB[:3] + ["lib/mysql", "engine/common/conf", "engine/import"],
}
# Files that register or dispatch to the modules above their own -> the module whose dependencies they have.
DISPATCHERS = {f"engine/executor/{file}": "engine/executor/load" for file in ("db/db.c", "task/task.c", "input/input.c")}
DISPATCHERS["engine/executor/task/parse.c"] = "engine/executor/input"


def engine_dependencies() -> dict[str, list[str]]:
    dependencies, through = {}, {}
    for group, (uses, modules) in GROUPS.items():
        below = list(dict.fromkeys([*LIB[:3], "engine/common", *(m for used in uses.split() for m in through[used])]))
        own = [f"engine/{group}/{module}" for module in modules.split()]
        dependencies |= {module: below + own[:i] for i, module in enumerate(own)}
        through[group] = below + own
    return dependencies | NARROW


DEPENDENCIES |= engine_dependencies()
DEPENDENCIES["engine/server/http"].append("engine/import")

# By module, or by group for those of its modules that are not listed; otherwise the module's name.
PREFIXES = {
    "operator/plan": "step_",
    "lib/base": "err_ log_ buf_ str_ map_ lru_ mem_ x clock_ deadline_ fd_ crc think_time_ thread_ stack_ rolling_",
    "lib/data": "data_",
    "lib/net": "http_ prom_",
    "lib/kube": "kube_",
    "lib/mysql": "mysqlc_",
    "engine/common/exchange": "xchg_",
    "engine/common/formats": "avro_ bytes_ calendar_ compact_ csv_ datum_ debezium_ deletion_ field_ lines_ literal_ logical_ "
                             "orc_ parquet_ records_ serde_ thrift_ typed_",
    "engine/executor": "duck_",
    "engine/executor/scan": "scan_",
    "engine/executor/preagg": "preagg_",
    "engine/executor/memtable": "memtable_",
    "engine/worker/load": "node_",
    "engine/worker/server": "node_",
    "engine/catalog/log": "meta_",
    "engine/catalog/state": "meta_",
    "engine/cluster/nodes": "cluster_",
    "engine/parser/ast": "plan_ ast_",
    "engine/parser/functions": "plan_",
    "engine/parser/dialect": "sql_",
    "engine/parser/translate": "sql_",
    "engine/parser/query": "qp_",
    "engine/parser/grammar": "sql_",
    "engine/planner": "plan_",
    "engine/planner/bind": "bind_",
    "engine/planner/normalize": "normalize_",
    "engine/planner/rel": "rel_",
    "engine/planner/rewrite": "rewrite_",
    "engine/sql": "sql_",
    "engine/server/http": "front_",
    "engine/server/mysql": "wire_",
}

FILE_LINES, FUNCTION_LINES, README_LINES = 600, 70, 30


def module_map() -> str:
    """DEPENDENCIES as docs/development/MAP.md shows them; `x+` is x and all that x may include."""
    lines = []
    for module, allowed in DEPENDENCIES.items():
        if module.startswith("engine/") and module not in ("engine/import", "engine/local"):
            continue
        whole = {a: {a, *DEPENDENCIES[a]} for a in allowed if a in DEPENDENCIES and set(DEPENDENCIES[a]) <= set(allowed)}
        names, left = [], set(allowed)
        for a in sorted(allowed, key=lambda a: -len(whole.get(a, ""))):
            if a in left:
                left -= whole.get(a, {a})
                names.append(a.removeprefix(module.split("/")[0] + "/") + "+" * (len(whole.get(a, "")) > 1))
        lines.append(f"{module:<20}{', '.join(names) or '-'}\n")
    for group, (uses, modules) in GROUPS.items():
        below = ", ".join(f"{used}+" for used in uses.split()) or "lib/net+"
        lines.append(f"{'engine/' + group:<20}{below:<22}{' < '.join(modules.split())}\n")
    return "".join(lines)


def check_map(findings: list[str], write: bool) -> None:
    page = ROOT / "docs/development/MAP.md"
    before, was, after = page.read_text().split("```\n", 2)
    if was != module_map() and write:
        page.write_text(f"{before}```\n{module_map()}```\n{after}")
    elif was != module_map():
        line = next((n for n, (a, b) in enumerate(zip(was.splitlines(), module_map().splitlines(), strict=False)) if a != b), 0)
        findings.append(f"docs/development/MAP.md:{before.count(chr(10)) + 2 + line}: the modules or dependencies differ from DEPENDENCIES; run e2e/tools/lint.py --map")


def tracked(pattern):
    out = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", pattern], cwd=ROOT, check=True,
                         capture_output=True, text=True).stdout
    return [ROOT / line for line in out.splitlines() if (ROOT / line).is_file()]


def module_of(path):
    parts = path.relative_to(ROOT).parts
    if len(parts) > 3 and parts[0] == "engine" and parts[1] in GROUPS:
        return "/".join(parts[:3])
    return "/".join(parts[:2]) if len(parts) > 2 else None


def may_use(module: str, file: str) -> bool:
    """Whether the module may include the header, or refer to a symbol of the object file."""
    return module_of(ROOT / file) in (module, *DEPENDENCIES[module]) or re.sub(r"\.o$", ".h", file) in DEPENDENCIES[module]


def check_dependencies(path, lines, findings):
    module = module_of(path)
    if module is None or not module.startswith(("lib/", "operator/", "scaler/", "engine/")):
        return
    if module not in DEPENDENCIES:
        findings.append(f"{path.relative_to(ROOT)}:1: module {module} is not in DEPENDENCIES or GROUPS of e2e/tools/lint.py: add it, then lint.py --map")
        return
    for number, line in enumerate(lines, 1):
        m = re.match(r'\s*#\s*include\s+"([^"]+)"', line)
        if not m:
            continue
        target = m.group(1)
        if not (ROOT / target).exists():
            findings.append(f"{path.relative_to(ROOT)}:{number}: include \"{target}\" is not written from the root of the tree")
            continue
        if not may_use(DISPATCHERS.get(str(path.relative_to(ROOT)), module), target):
            findings.append(f"{path.relative_to(ROOT)}:{number}: {module} may not include {target} (a dependency on a higher module); docs/development/MAP.md has the order")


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


def symbols(objects: pathlib.Path) -> list[tuple[str, str, str, str]]:
    """(module, object file, name, kind) of the global symbols in the programs' objects whose sources still exist."""
    sources = [p for p in tracked("*.c") if module_of(p) in DEPENDENCIES and not p.stem.endswith(("_test", "_fuzz"))]
    module_by_object = {str(p.relative_to(ROOT).with_suffix(".o")): module_of(p) for p in sources}
    built = [obj for obj in module_by_object if (objects / obj).exists()]
    if not built:
        return []
    out = subprocess.run(["nm", "-A", "-g", "--format=posix", *built], cwd=objects, check=True, capture_output=True, text=True).stdout
    rows = (line.replace(": ", " ", 1).split() for line in out.splitlines())
    return [(module_by_object[row[0]], row[0], row[1], row[2]) for row in rows]


def check_prefixes(table, findings):
    for module, obj, symbol, kind in table:
        group, name = module.rsplit("/", 1)
        allowed = PREFIXES.get(module, PREFIXES.get(group, name + "_")).split()
        if kind in "TDBRVW" and not symbol.startswith("_") and not symbol.lower().startswith(tuple(allowed)):
            findings.append(f"{obj.removesuffix('.o')}.c: {symbol} lacks the module's prefix ({' '.join(allowed)})")


def check_references(table: list[tuple[str, str, str, str]], findings: list[str]) -> None:
    """Includes alone miss a call upward through a header that declares the handlers of higher modules."""
    defined: dict[str, list[str]] = {}
    for _, obj, symbol, kind in table:
        if kind in "TDBRVW":
            defined.setdefault(symbol, []).append(obj)
    for module, obj, symbol, kind in table:
        layer = DISPATCHERS.get(obj.removesuffix(".o") + ".c", module)
        if kind == "U" and symbol in defined and not any(may_use(layer, where) for where in defined[symbol]):
            findings.append(f"{obj.removesuffix('.o')}.c: {module} may not use {symbol} of {defined[symbol][0].removesuffix('.o')}.c; "
                            "docs/development/MAP.md has the order")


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
    parser.add_argument("--format", action="store_true", help="rewrite the C files that are not formatted, and check nothing")
    args = parser.parse_args()
    findings = []
    sources = [p for pattern in ("*.c", "*.h") for p in tracked(pattern)]
    if args.format:
        return subprocess.run(["clang-format-19", "-i", *sources], cwd=ROOT).returncode
    check_map(findings, args.map)
    known = mentions.names(path.relative_to(ROOT) for path in sources + tracked("*.py"))
    for path in sources:
        text = path.read_text()
        lines = text.splitlines()
        check_dependencies(path, lines, findings)
        check_sizes(path, lines, findings)
        check_prose(path, text, lines, findings)
        findings += mentions.check(path.relative_to(ROOT), text, known)
    for path in tracked("*/README.md"):
        if not path.is_relative_to(ROOT / "e2e"):
            findings += readmes.check(path, ROOT)
        if module_of(path) not in (None, *(f"engine/{group}" for group in GROUPS)) and len(path.read_text().splitlines()) > README_LINES:
            findings.append(f"{path.relative_to(ROOT)}: more than {README_LINES} lines")
    findings += subprocess.run([ROOT / "e2e/tools/charts", "--check"], stdout=subprocess.PIPE, text=True).stdout.splitlines()
    check_format(sources, findings)
    if args.objects:
        table = symbols(args.objects)
        check_prefixes(table, findings)
        check_references(table, findings)
    print("\n".join(findings) if findings else f"lint: {len(sources)} files, no finding")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
