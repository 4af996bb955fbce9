"""What JSON does to a snapshot, and where two snapshots differ."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Any, NamedTuple

from ._errors import SnapshotError
from ._wire import to_json

_SCALARS = frozenset({str, int, float, bool, type(None)})

_EMPTY_VALUES: tuple[object, ...] = (None, [], {})


class Change(NamedTuple):
    """A type of keys or of values that JSON turns into another."""

    cls: type
    is_key: bool


class _Path(NamedTuple):
    """The place of a value in a snapshot. None stands for the whole state."""

    parent: _Path | None
    key: object


def _format_path(path: _Path | None) -> str:
    steps = []
    while path is not None:
        steps.append(f"[{path.key!r}]")
        path = path.parent
    return "state" + "".join(reversed(steps))


def _walk(state: Any) -> Iterator[tuple[_Path | None, Any]]:
    """Yields each value with its path. It enters a container once, so it ends on a cycle."""
    pending: list[tuple[_Path | None, Any]] = [(None, state)]
    seen = set()
    for path, value in pending:
        yield path, value
        if isinstance(value, (dict, list, tuple)) and id(value) not in seen:
            seen.add(id(value))
            items = value.items() if isinstance(value, dict) else enumerate(value)
            pending += [(_Path(path, key), item) for key, item in items]


def encode_state(state: Any) -> str:
    """Returns JSON, or raises a SnapshotError that names the field that can't be encoded."""
    try:
        return to_json(state)
    except (TypeError, ValueError) as error:
        path = next((path for path, value in _walk(state) if not _is_encodable(value)), None)
        raise SnapshotError(
            f"{_format_path(path)} can't be saved in a snapshot: {error}. "
            "Convert it in snapshot, and back in restore"
        ) from error


def _is_encodable(value: Any) -> bool:
    """Whether JSON accepts a value, if it accepts the value's items."""
    try:
        if not isinstance(value, (list, tuple)):
            to_json(dict.fromkeys(value) if isinstance(value, dict) else value)
    except (TypeError, ValueError):
        return False
    return True


def find_changes(state: Any) -> set[Change]:
    """Returns what JSON changes in a state that it has encoded.

    This runs at every snapshot, so it goes level by level, which keeps most loops in C."""
    found: set[Change] = set()
    level = list(state) if type(state) is tuple else [state]  # Restore unpacks `return a, b` alike.
    while classes := set(map(type, level)) - _SCALARS:
        # A subclass may show JSON other items than it stores.
        dicts = [
            each if type(each) is dict else dict(each.items()) for each in level if isinstance(each, dict)
        ]
        lists = [each for each in level if isinstance(each, (list, tuple))]
        found |= {Change(cls, is_key=False) for cls in classes - {dict, list}}
        found |= {Change(cls, is_key=True) for cls in set(map(type, chain.from_iterable(dicts))) - {str}}
        level = [*chain.from_iterable(map(dict.values, dicts)), *chain.from_iterable(lists)]
    return found


def locate_changes(state: Any, changes: set[Change]) -> Iterator[tuple[Change, str]]:
    """Yields each of these changes with the path of its first occurrence."""
    missing = set(changes)
    for path, value in _walk(state):
        if not missing:
            return
        candidates = [] if path is None and type(value) is tuple else [(type(value), False, path)]
        if isinstance(value, dict):
            candidates += [(type(key), True, _Path(path, key)) for key in value]
        for cls, is_key, place in candidates:
            if (change := Change(cls, is_key)) in missing:
                missing.remove(change)
                yield change, _format_path(place)


def is_empty(value: Any) -> bool:
    return value in _EMPTY_VALUES


def find_difference(saved: Any, restored: Any, path: _Path | None = None) -> str | None:
    """Compares two decoded snapshots, and describes the first difference.

    As between replicas, the order of keys doesn't count, and None, [] and {} are equal. A new field that is
    empty is a default."""
    if isinstance(saved, list) and isinstance(restored, list):
        if len(saved) != len(restored):
            return f"{_format_path(path)} has {len(restored)} items instead of {len(saved)}"
        saved, restored = dict(enumerate(saved)), dict(enumerate(restored))
    if not isinstance(saved, dict) or not isinstance(restored, dict):
        is_equal = saved == restored or (is_empty(saved) and is_empty(restored))
        return None if is_equal else f"{_format_path(path)} has changed"
    for key, item in saved.items():
        if key not in restored:
            return f"{_format_path(_Path(path, key))} is missing"
        if difference := find_difference(item, restored[key], _Path(path, key)):
            return difference
    for key, item in restored.items():
        if key not in saved and not is_empty(item):
            return f"{_format_path(_Path(path, key))} is there although it wasn't saved"
    return None
