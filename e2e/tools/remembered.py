"""What a linter found clean, by content, for every clone: it is not looked at again."""
import hashlib
import os
import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[2]
CLEAN = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / "roost/tidy"


def digest(*names: str) -> str:
    """Of the files' names and bytes; what is not there counts as empty."""
    total = hashlib.sha256()
    for name in names:
        path = ROOT / name
        total.update(name.encode() + b"\0" + (path.read_bytes() if path.is_file() else b"") + b"\0")
    return total.hexdigest()


def was_clean(key: str) -> bool:
    """key: the digest of all that the linter's answer depends on."""
    return (CLEAN / key).exists()


def note_clean(key: str) -> None:
    CLEAN.mkdir(parents=True, exist_ok=True)
    (CLEAN / key).touch()
