"""Comparing snapshots, including the types that JSON drops."""

from __future__ import annotations

import json
from collections import Counter, OrderedDict, deque
from collections.abc import Iterator
from enum import Enum
from itertools import chain
from typing import Any, NamedTuple

from ._errors import SnapshotError
from ._state import is_small_tree
from ._wire import to_json

_SCALARS = frozenset({str, int, float, bool, type(None)})

# How a pickle begins in base64, hex and Latin-1. Equal values may have different pickles.
_PICKLE_PREFIXES = ("gASV", "gAWV", "800495", "800595", "\x80\x04\x95", "\x80\x05\x95")


class Kind(Enum):
    """A kind of difference. Its value is the cure."""

    VALUE = "Make restore replace the whole state with what was saved"
    LEFTOVER = "Make restore replace the state instead of merging into it"
    TYPE = "Use only JSON's types, or convert it back in restore"
    KEY = "Use strings as keys, or convert them back in restore"
    EQUAL = "It stays equal, but loses its methods and identity unless you convert it back in restore"
    COLLISION = "Use only strings as keys"
    TUPLE = "A list never equals a tuple: use a list, or convert it back in restore"
    ORDER = "Replicas can't be compared until you sort the list, or add a digest method"
    UNSTABLE = "Replicas can't be compared until you leave it out, or add a digest method"


# With these, replicas still have the same JSON, and most programs behave the same.
TOLERATED_KINDS = (Kind.TUPLE, Kind.EQUAL)


class Difference(NamedTuple):
    kind: Kind
    path: str
    cause: str

    def __str__(self) -> str:
        return f"{self.path} {self.cause}. {self.kind.value}"


def encode_state(value: Any) -> str:
    """Returns JSON, or raises a SnapshotError that names the field that can't be encoded."""
    try:
        return to_json(value)
    except (TypeError, ValueError) as error:
        raise SnapshotError(
            f"{_unencodable_path(value)} can't be saved in a snapshot: {error}. "
            "Convert it in snapshot, and back in restore"
        ) from error


def _unencodable_path(value: Any) -> str:
    path, seen = "state", set()
    while isinstance(value, (dict, list, tuple)) and id(value) not in seen:
        seen.add(id(value))
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            try:
                to_json(item)
            except (TypeError, ValueError):
                path, value = f"{path}[{key!r}]", item
                break
    return path


def lossy_types(value: Any) -> set[type]:
    """Returns the types of the keys and values that JSON changes. The value must have no cycle.

    This runs at every snapshot, so it goes level by level, which keeps most loops in C."""
    found: set[type] = set()
    level = [value]
    while classes := set(map(type, level)) - _SCALARS:
        found |= classes - {dict, list}
        dicts = [item for item in level if isinstance(item, dict)]
        lists = [item for item in level if isinstance(item, (list, tuple))]
        found |= set(map(type, chain.from_iterable(dicts))) - {str}
        level = [*chain.from_iterable(map(dict.values, dicts)), *chain.from_iterable(lists)]
    return found


def stays_equal(cls: type) -> bool:
    """Whether JSON turns values of this type into equal ones, which a program can mostly use alike."""
    return cls is OrderedDict or (issubclass(cls, Enum) and issubclass(cls, str))


def lists_in_set_order(value: Any, parts: list[object]) -> Iterator[Difference]:
    """Finds lists that are made from a set among `parts`.

    Their order depends on the process's hash seed, so no trial within one process need show it."""
    sets = [_as_rows(part) for part in parts if isinstance(part, (set, frozenset)) and is_small_tree(part)]
    orders = {repr(each) for each in sets if _is_in_hash_order(each)}
    # A set may only be the index of a sequence, and have the same order by chance.
    sequences = [part for part in parts if isinstance(part, (list, dict, deque))]
    pending = [("state", value)] if orders else []
    for path, item in pending:
        if isinstance(item, dict):
            pending += [(f"{path}[{key!r}]", child) for key, child in item.items()]
        elif not isinstance(item, list):
            continue
        elif repr(rows := _as_rows(item)) not in orders:
            pending += [
                (f"{path}[{i}]", child) for i, child in enumerate(item) if type(child) not in _SCALARS
            ]
        elif rows not in (_as_rows(each) for each in sequences if len(each) == len(rows)):
            yield Difference(Kind.ORDER, path, "has the order of a set")


def _as_rows(items: Any) -> list[Any]:
    return [tuple(item) if isinstance(item, (list, tuple)) else item for item in list(items)]


def _is_in_hash_order(items: list[Any]) -> bool:
    try:
        return set(map(type, items)) <= {str, tuple} and items != sorted(items)
    except TypeError:  # They have no order of their own.
        return True


def image_of(value: Any) -> Any:
    """Returns a deep copy in which each value of a type that JSON lacks is a pair (type, content)."""
    cls = type(value)
    content: Any
    if cls in _SCALARS:
        return value
    if isinstance(value, dict):
        content = {
            key if type(key) in _SCALARS else image_of(key): item
            if type(item) in _SCALARS
            else image_of(item)
            for key, item in value.items()
        }
    elif isinstance(value, (list, tuple)):
        content = [item if type(item) in _SCALARS else image_of(item) for item in value]
    else:
        content = json.loads(to_json(value))
    return content if cls is dict or cls is list else (cls, content)


def differences(saved: Any, restored: Any, path: str = "state") -> Iterator[Difference]:
    """Compares two images."""
    if saved == restored:
        return
    (old_type, saved), (new_type, restored) = _split(saved), _split(restored)
    if old_type is not new_type and not {old_type, new_type} <= _SCALARS:
        kind = Kind.TUPLE if {old_type, new_type} == {tuple, list} else Kind.TYPE
        if stays_equal(old_type):
            kind = Kind.EQUAL
        yield Difference(kind, path, f"changes from {old_type.__name__} to {new_type.__name__}")
    if isinstance(saved, dict) and isinstance(restored, dict):
        yield from _dict_differences(saved, restored, path)
    elif isinstance(saved, list) and isinstance(restored, list):
        yield from _list_differences(saved, restored, path)
    elif all(isinstance(each, str) and each.startswith(_PICKLE_PREFIXES) for each in (saved, restored)):
        yield Difference(Kind.UNSTABLE, path, "is a pickle that changes")
    elif saved != restored:
        yield Difference(Kind.VALUE, path, f"changes from {saved!r:.60} to {restored!r:.60}")


def keys_lost_in_fields(live: object, restored: object) -> Iterator[tuple[str, Difference]]:
    """Finds, by attribute, keys that `snapshot` itself turns into strings, and `restore` leaves so."""
    for name, value in getattr(restored, "__dict__", {}).items():
        if not isinstance(value, (dict, list)) or not value:
            continue
        try:
            original = getattr(live, name, None)
            if not is_small_tree(original) or not is_small_tree(value):
                continue
            found = list(differences(image_of(original), image_of(value), f"self.{name}"))
        except (TypeError, ValueError, RuntimeError):
            continue  # It isn't JSON, or it is a local field that another thread changes.
        yield from ((name, each) for each in found if each.kind is Kind.KEY)


def _split(image: Any) -> tuple[type, Any]:
    return (image[0], image[1]) if isinstance(image, tuple) else (type(image), image)


def _dict_differences(saved: dict[Any, Any], restored: dict[Any, Any], path: str) -> Iterator[Difference]:
    converted = set()
    for key, item in saved.items():
        if key in restored and item == restored[key]:
            continue
        key_type, name = _split(key)
        field = f"{path}[{name!r}]"
        text = name if isinstance(name, str) else to_json(name)
        if key_type is not str and text in saved:
            yield Difference(Kind.COLLISION, field, f"collides with the key {text!r} in JSON")
        elif key in restored:
            yield from differences(item, restored[key], field)
        elif text in restored:
            converted.add(text)
            kind = Kind.EQUAL if stays_equal(key_type) and text == name else Kind.KEY
            yield Difference(kind, field, f"has a key of type {key_type.__name__}, which becomes a string")
            yield from differences(item, restored[text], field)
        else:
            yield Difference(Kind.VALUE, field, "is lost")
    for key in restored:
        if key not in saved and key not in converted:
            yield Difference(Kind.LEFTOVER, f"{path}[{_split(key)[1]!r}]", "is left over: it wasn't saved")


def _list_differences(saved: list[Any], restored: list[Any], path: str) -> Iterator[Difference]:
    pairs = enumerate(zip(saved, restored))
    found = [each for i, (old, new) in pairs if old != new for each in differences(old, new, f"{path}[{i}]")]
    is_same_length = len(saved) == len(restored)
    if is_same_length and all(each.kind in (*TOLERATED_KINDS, Kind.ORDER) for each in found):
        yield from found
    elif not Counter(map(_unordered, saved)) - Counter(map(_unordered, restored)):
        if is_same_length:
            yield Difference(Kind.ORDER, path, "changes its order")
        else:
            yield Difference(Kind.LEFTOVER, path, "has items left over: they weren't saved")
    elif is_same_length:
        yield from found
    else:
        kind = Kind.LEFTOVER if len(restored) > len(saved) else Kind.VALUE
        yield Difference(kind, path, f"changes from {len(saved)} to {len(restored)} items")


def _unordered(image: Any) -> object:
    """Returns a hashable value that doesn't depend on the order of any list."""
    cls, content = _split(image)
    if isinstance(content, dict):
        return cls, frozenset((key, _unordered(item)) for key, item in content.items())
    if isinstance(content, list):
        return list if cls is tuple else cls, frozenset(Counter(map(_unordered, content)).items())
    return image
