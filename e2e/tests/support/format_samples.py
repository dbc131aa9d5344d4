"""The samples of stored formats, and what a later reading of them lost."""

import pathlib

FORMATS = sorted((pathlib.Path(__file__).parents[1] / "testdata/formats").glob("[0-9]*"), key=lambda folder: int(folder.name))


def lost(then, now, where=""):
    """Paths of `then` that are no longer there or say something else; what is new may be there."""
    if isinstance(then, dict) and isinstance(now, dict):
        return [path for key in then for path in lost(then[key], now.get(key), f"{where}/{key}")]
    if isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        return [path for i, item in enumerate(then) for path in lost(item, now[i], f"{where}/{i}")]
    return [] if then == now else [f"{where}: {then!r} is now {now!r}"]
