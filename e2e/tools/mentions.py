"""Checks that the source files named in C comments exist."""
import pathlib
import re
from collections.abc import Iterable

COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.S)
# A stem of one or two letters is SQL, as in t.c.
FILE = re.compile(r"(?<![\w./*<>-])(?:[\w-]+/)*[a-zA-Z][\w-]{2,}\.(?:c|h|py)\b(?!\.\w)")


def names(files: Iterable[pathlib.PurePath]) -> set[str]:
    """A comment may omit a path's leading directories."""
    return {"/".join(file.parts[start:]) for file in files for start in range(len(file.parts))}


def check(path: pathlib.PurePath, text: str, known: set[str]) -> list[str]:
    comments = (match for match in COMMENT_OR_LITERAL.finditer(text) if match[0].startswith("/"))
    missing = (file for comment in comments for file in FILE.finditer(text, *comment.span()) if file[0] not in known)
    return [f"{path}:{text.count(chr(10), 0, file.start()) + 1}: the comment names {file[0]}, which does not exist" for file in missing]
