"""What a program's state provides."""

from __future__ import annotations

import copy
import gc
import inspect
import logging
import threading
import types
from collections import deque
from enum import Enum
from typing import Any, BinaryIO, Protocol

from ._errors import SnapshotError, warn

_PARTS_MAX = 2000

# A walk of the program's attributes ends after this many items. No early trial's snapshot has more.
_ITEMS_MAX = 2**17

_COLLECTION_TYPES = (dict, list, tuple, set, frozenset, deque)

# A copy of a state shares these with the original.
_SHARED_TYPES = (
    type,
    Enum,
    types.ModuleType,
    types.FunctionType,
    types.BuiltinFunctionType,
    logging.Logger,
    type(threading.Lock()),
    type(threading.RLock()),
)


class State(Protocol):
    """A replicated state.

    It may also have a method `digest()`, which returns 1 to 256 characters that are the same exactly for
    equal states. Snapshots and replicas are then compared by that."""

    def apply(self, message: dict[str, Any], /) -> Any:
        """Applies a `deliver` event deterministically, and returns the result for `call`.

        Raise CallError to refuse a request. Any other exception ends the member, since the state may now
        differ from that of the other replicas."""

    def snapshot(self) -> Any:
        """Returns the whole state as a JSON value."""

    def restore(self, snapshot: Any, /) -> None:
        """Replaces the whole state."""


class FileState(Protocol):
    """A state that is too large for JSON. It needs `--data`, and is checked only if it has a `digest()`."""

    def apply(self, message: dict[str, Any], /) -> Any:
        """See `State.apply`."""

    def write_snapshot(self, file: BinaryIO, /) -> None:
        """Writes the whole state in any format, from the file's current offset."""

    def read_snapshot(self, file: BinaryIO, /) -> None:
        """Replaces the whole state with what follows the file's current offset."""


def check_methods(state: object, uses_files: bool) -> None:
    snapshot_methods = ("write_snapshot", "read_snapshot") if uses_files else ("snapshot", "restore")
    for name in ("apply", *snapshot_methods):
        method = getattr(state, name, None)
        if not callable(method) or inspect.iscoroutinefunction(method):
            raise TypeError(f"the state needs a method {name} that isn't async")


def has_digest(state: Any) -> bool:
    """A field named `digest`, or a method that doesn't fit, serves some other purpose."""
    if not callable(getattr(state, "digest", None)):
        return False
    try:
        check_digest(state.digest())
    except Exception as error:
        warn(f"snapshots are compared without the state's digest method: {error}")
        return False
    return True


def check_digest(digest: object) -> str:
    if not isinstance(digest, str) or not 1 <= len(digest) <= 256:
        raise SnapshotError(
            f"a snapshot's digest must be a string of 1 to 256 characters, not {digest!r:.80}"
        )
    return digest


def _item_count(value: object) -> int:
    return len(value) if isinstance(value, _COLLECTION_TYPES) else 0


def is_small_tree(value: object) -> bool:
    """Whether nested collections have few items, if a shared one counts once for each path to it."""
    pending: list[Any] = [value]
    for item in pending:
        if count := _item_count(item):
            if len(pending) + count > _ITEMS_MAX:
                return False
            pending += item.values() if isinstance(item, dict) else item
    return True


def parts_of(state: object) -> list[object]:
    """Returns the objects that a state consists of, nearest first, and only so many."""
    parts, seen = [state], {id(state)}
    items_left = _ITEMS_MAX
    for part in parts:
        if isinstance(part, _SHARED_TYPES) or hasattr(type(part), "__del__"):
            continue
        if _item_count(part) > items_left:
            continue
        items_left -= _item_count(part)
        for referent in gc.get_referents(part):
            if id(referent) not in seen and not isinstance(referent, (str, int, float)):
                seen.add(id(referent))
                parts.append(referent)
                if len(parts) == _PARTS_MAX:
                    return parts
    return parts


def copy_state(state: object) -> Any:
    """Returns a deep copy, or None if the state is large or holds a resource, such as a file or database."""
    parts = parts_of(state)
    if sum(map(_item_count, parts)) > _ITEMS_MAX:
        return None
    shared = {id(part): part for part in parts if isinstance(part, _SHARED_TYPES)}
    if len(parts) == _PARTS_MAX or any(hasattr(type(part), "__del__") for part in parts):
        return None  # The copy's finalizer could release the original's resource.
    try:
        return copy.deepcopy(state, shared)
    except Exception:  # Each class has its own way to refuse.
        return None
