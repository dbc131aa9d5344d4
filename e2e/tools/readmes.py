"""The part of lint.py that compares the tables of the READMEs with the C files and modules that exist.

A column `Files` names files, with or without their suffix, and may use `*`. Its directory is that of the row's `Module`, or of a heading
`## module`, or the README's own. Such a table must name every C file of its directory except tests, and no file that is missing.
"""
import fnmatch
import re
from collections.abc import Iterator
from pathlib import Path


def rows(readme: Path) -> Iterator[tuple[int, str, dict[str, str]]]:
    """The line number, the heading and the cells by column name of each table row, with links reduced to their text."""
    heading = ""
    columns: list[str] = []
    for number, line in enumerate(readme.read_text().splitlines(), 1):
        cells = [cell.strip() for cell in re.sub(r"\[(.*?)\]\(.*?\)", r"\1", line).replace("`", "").split("|")[1:-1]]
        if not line.startswith("|"):
            heading, columns = line[3:] if line.startswith("## ") else heading, []
        elif not columns:
            columns = ["Files" if cell == "File" else cell for cell in cells]
        elif not line.startswith("|-"):
            yield number, heading, dict(zip(columns, cells, strict=False))


def matches(pattern: str, path: Path) -> bool:
    """A header stands for its C file too."""
    return fnmatch.fnmatch(path.name, pattern.rstrip("/")) or fnmatch.fnmatch(path.stem, pattern.removesuffix(".h"))


def check(readme: Path, root: Path) -> list[str]:
    name, here = readme.relative_to(root), readme.parent
    findings = []
    patterns: dict[Path, list[str]] = {}
    modules: set[str] = set()
    module = ""
    for number, heading, row in rows(readme):
        module = (row["Module"] or module) if "Module" in row else heading if (here / heading).is_dir() else ""
        modules.add(module)
        if not (here / module).is_dir():
            findings.append(f"{name}:{number}: module {module} does not exist")
            continue
        for pattern in re.findall(r"[^\s,;]+", row.get("Files", "")):
            patterns.setdefault(here / module, []).append(pattern)
            if not any(matches(pattern, path) for path in (here / module).iterdir()):
                findings.append(f"{name}:{number}: {pattern} matches no file in {(here / module).relative_to(root)}")
    for directory, listed in patterns.items():
        sources = [path for path in sorted(directory.glob("*.c")) if not path.stem.endswith(("_test", "_fuzz"))]
        findings += [f"{name}: no row names {path.relative_to(root)}" for path in sources if not any(matches(p, path) for p in listed)]
    if modules - {""}:
        modules |= set(re.findall(r"^## (\w+)$", readme.read_text(), re.M)) | set(re.findall(r"\]\((\w+)/README\.md\)", readme.read_text()))
        absent = sorted({path.parent.name for path in here.glob("*/*.c")} - modules)
        findings += [f"{name}: no row or heading names the module {module}" for module in absent]
    return findings
