# Code generated from clients/python by scripts/single_file_clients.ts. DO NOT EDIT.
"""Groups for Python programs: what one member multicasts, all members read, in the same order.

    import asyncio, mpcomm

    async def main():
        group = await mpcomm.join("--manager", "127.0.0.1:5678", "--group", "demo")
        await group.multicast("hello")
        async for event in group:
            if event["event"] == "deliver":
                print(event["sender"], "says", event["text"])

    asyncio.run(main())

A program that passes its state to `join` needs no loop, and can use `call`:

    class Counter:
        total = 0

        def apply(self, message):
            self.total += int(message["text"])
            return self.total

        def snapshot(self):
            return self.total

        def restore(self, saved):
            self.total = saved

    group = await mpcomm.join(*options, state=Counter())
    total = await group.call("5", id="order-17")

After `await group.read()`, its state has every call that had been answered at any member.

It needs Python 3.9 or newer, and mpcomm, whose docs/PROTOCOL.md has all events.
"""

from __future__ import annotations
from collections import Counter, OrderedDict, deque
from collections import OrderedDict
from collections import deque
from collections.abc import AsyncIterator
from collections.abc import Iterator
from enum import Enum
from hashlib import sha256
from itertools import chain
from itertools import takewhile
from typing import Any
from typing import Any, BinaryIO
from typing import Any, BinaryIO, NamedTuple
from typing import Any, BinaryIO, Protocol
from typing import Any, NamedTuple
from typing import Callable
import asyncio
import binascii
import copy
import gc
import inspect
import json
import logging
import os
import re
import shlex
import sys
import tempfile
import threading
import time
import traceback
import types


__all__ = [
    "EVENTS_MAX",
    "LONGEST",
    "REQUEST_IDS_MAX",
    "RESULT_BYTES_MAX",
    "UNREADY_EVENTS_MAX",
    "CallError",
    "FileState",
    "Group",
    "MemberError",
    "State",
    "join",
]


# Errors and warnings.


class CallError(Exception):
    """A call has no result. `code` says why:

    - "refused": `apply` raised `CallError(message)`.
    - "id-reused": the ID belongs to a different request, so this one wasn't applied.
    - "result-unknown": the request was applied, but this program doesn't have the result.
    - "outcome-unknown": the call waited until the group may have forgotten its ID. This attempt wasn't
      applied, but a retry at another member may have been."""

    def __init__(self, message: str, code: str = "refused") -> None:
        super().__init__(message)
        self.code = code


class MemberError(ConnectionError):
    """The member has ended. `exit_code` is negative if a signal killed it."""

    def __init__(self, message: str, exit_code: int) -> None:
        super().__init__(message)
        self.exit_code = exit_code


class SnapshotError(Exception):
    """A snapshot doesn't restore the state. The program sees it as the reason of a MemberError."""


def warn(message: str) -> None:
    print(f"mpcomm: warning: {message}", file=sys.stderr, flush=True)


# Envelopes and snapshot records. See "Calls of the clients" in docs/PROTOCOL.md.


# The longest text, in bytes.
LONGEST = 1_000_000

_CALL_PREFIX = "\0mpcomm-call:"
_CALL_PREFIX_BASE64 = "AG1wY29tbS1jYWxs"
_CALL_HEADER = re.compile(_CALL_PREFIX + "([ -~]{0,255})\0")
_SNAPSHOT_KEY = "mpcomm-snapshot"

to_json = json.JSONEncoder(allow_nan=False, separators=(",", ":")).encode


def wrap(text: str, id: str | None) -> str:
    """Returns the message for a text. One that looks like an envelope gets an envelope without an ID."""
    if id is not None and not (isinstance(id, str) and re.fullmatch("[ -~]{1,255}", id)):
        raise ValueError("a request ID must have 1 to 255 printable ASCII characters")
    if id is not None or text.startswith(_CALL_PREFIX):
        text = _CALL_PREFIX + (id or "") + "\0" + text
    if len(text.encode()) > LONGEST:
        raise ValueError(f"a message has at most {LONGEST} bytes")  # It would have no number.
    return text


def unwrap(event: dict[str, Any]) -> tuple[str, str]:
    """Removes a `deliver` event's envelope. Returns the ID and the request's digest, or empty strings."""
    if "text" in event:
        header = _CALL_HEADER.match(event["text"])
        if header is None:
            return "", ""
        event["text"] = event["text"][header.end() :]
        request = event["text"].encode()
    elif event["base64"].startswith(_CALL_PREFIX_BASE64):
        message = binascii.a2b_base64(event["base64"])
        header = _CALL_HEADER.match(message.decode("latin-1"))
        if header is None:
            return "", ""
        request = message[header.end() :]
        event["base64"] = binascii.b2a_base64(request, newline=False).decode()
    else:
        return "", ""
    return header[1], request_digest(request)


def request_digest(request: bytes) -> str:
    return sha256(request).hexdigest()[:16]


def is_record(snapshot: Any) -> bool:
    return isinstance(snapshot, dict) and _SNAPSHOT_KEY in snapshot


def check_record(snapshot: dict[str, Any]) -> dict[str, Any]:
    if snapshot[_SNAPSHOT_KEY] != 1:
        raise ValueError(f"the snapshot has format {snapshot[_SNAPSHOT_KEY]}, but this client reads format 1")
    if not isinstance(snapshot.get("calls"), list):
        raise ValueError("the snapshot has no list of calls")
    return snapshot


def encode_record(calls: list[tuple[str, str, str]], **fields: str) -> str:
    """Returns a snapshot record. The values of `fields` are JSON already."""
    rest = "".join(f',"{name}":{value}' for name, value in fields.items())
    return f'{{"{_SNAPSHOT_KEY}":1,"calls":{to_json(calls)}{rest}}}'


def read_record_line(file: BinaryIO) -> bytes:
    magic = f'{{"{_SNAPSHOT_KEY}":'.encode()
    if file.read(len(magic)) != magic:
        raise ValueError(f"{file.name} wasn't written by an mpcomm client")
    return magic + file.readline()


# What a program's state provides.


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


# Comparing snapshots, including the types that JSON drops.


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


# Checks that restoring a snapshot gives exactly the saved state.
#
# A trial restores snapshots into a copy of the initial state, as a restart would. That copy can't hide a
# loss, and the program's readers never see it. A state that can't be copied is never taken backwards.


# Early trials pause the program, so they stop at a larger snapshot, or once restores took this long in total.
_TRIAL_BYTES_MAX = 2**18
_TRIAL_SECONDS_MAX = 2
# From then on, a slower restore also stops the optional trials at snapshots.
_SLOW_RESTORE_SECONDS = 0.25

# The waits for a timestamp in a snapshot to change. It may count whole seconds.
_DRIFT_WAITS_SECONDS = (0.02, 1.1)

_WARNINGS_MAX = 10


class _Sample(NamedTuple):
    """The state at one moment."""

    data: str | bytes  # JSON, or what `write_snapshot` wrote
    image: Any
    digest: str | None


class SnapshotChecker:
    """Takes and restores the snapshots of a state. Raises a SnapshotError if they lose something."""

    def __init__(self, state: Any, *, uses_files: bool = False, allows_trials: bool = True) -> None:
        self.is_comparable = True  # whether equal states give equal JSON, apart from the order of keys
        self._state = state
        self._uses_files = uses_files
        self._has_digest = has_digest(state)
        self._allows_trials = allows_trials and state is not None and (self._has_digest or not uses_files)
        self._initial = to_json(state.snapshot()) if hasattr(state, "snapshot") else "null"
        self._template = copy_state(state) if self._allows_trials else None
        self._applied = 0
        self._has_restored = False
        self._is_large = self._is_slow = False
        self._is_merging = False  # whether restore keeps some of the earlier state
        self._spent_seconds = 0.0
        self._unstable_paths: set[str] = set()
        self._warned: set[object] = set()
        self._reported_types: set[type] = set()
        self._previous = self._small_sample() if self._template is not None else None

    def digest(self) -> str | None:
        return self._digest_of(self._state)

    def after_apply(self) -> None:
        """Runs an early trial after the 1st, 2nd, 4th, 8th... message."""
        self._applied += 1
        if self._applied & (self._applied - 1) or self._is_large or self._spent_seconds > _TRIAL_SECONDS_MAX:
            return
        if self._template is not None:
            current = self._small_sample()
            if current is not None and current != self._previous:
                self._trial(current, self._previous)
        elif not self._uses_files:
            self._is_large = len(self.encode(self._state.snapshot())) > _TRIAL_BYTES_MAX

    def encode(self, value: Any) -> str:
        """Returns a snapshot of the current state as JSON."""
        text = encode_state(value)
        lossy = lossy_types(value)
        if value is None and self._initial != "null":
            raise SnapshotError("a snapshot of None restores the initial state. Wrap the state in a list")
        if self.is_comparable and not self._has_digest and len(text) <= _TRIAL_BYTES_MAX and "[" in text:
            self._without_harmless(list(lists_in_set_order(value, parts_of(self._state))), self._state)
        is_suspect = any(cls is not tuple and not stays_equal(cls) for cls in lossy)
        if not self._allows_trials:
            self._check_without_restore(value, text, lossy)
        elif self._is_merging and not self._is_slow:
            self._trial(_Sample(text, image_of(value), self.digest()), self._previous)
        elif is_suspect or (lossy and self._template is not None and len(text) <= _TRIAL_BYTES_MAX):
            self._trial(_Sample(text, image_of(value), self.digest()), None)
        return text

    def restore(self, value: Any, line: bytes | None = None) -> None:
        """Restores a JSON snapshot. If it is from a file, that file's `line` saves encoding it again."""
        is_reset = value is None
        if is_reset:
            value, line = json.loads(self._initial), None
        line = line or to_json({"state": value}).encode() + b"\n"  # The program may change the value.
        self._timed(self._state.restore, value)
        if not hasattr(self._state, "snapshot"):
            return  # The program only migrates from JSON to its own format.
        text = encode_state(self._state.snapshot())
        self._is_large = len(text) > _TRIAL_BYTES_MAX
        found = []
        if not line.endswith(b'"state":%b}\n' % text.encode()):
            saved = json.loads(line)["state"]
            found = self._without_harmless(list(differences(saved, json.loads(text))), self._state)
            if found and self._has_digest and self._matches_fresh_restore(to_json(saved)):
                found = []
        self._after_restore(found)
        self._has_restored |= not is_reset

    def restore_file(self, file: BinaryIO, digest: str | None) -> None:
        """Restores a snapshot in the program's own format."""
        self._timed(self._state.read_snapshot, file)
        self._is_large = file.closed or file.tell() > _TRIAL_BYTES_MAX
        is_checked = digest is not None and self._has_digest
        self._after_restore(_digest_differences(digest, self.digest()) if is_checked else [])
        self._has_restored = True

    def _matches_fresh_restore(self, text: str) -> bool:
        """Whether the earlier state has left no trace in the digest, as far as that can be tried."""
        if self._template is None or self._is_slow or not (self._has_restored or self._applied):
            return True
        fresh = copy_state(self._template)
        self._load(fresh, text)
        return self._digest_of(fresh) == self.digest()

    def _after_restore(self, found: list[Difference]) -> None:
        if self._has_restored or self._applied:
            _refuse_any(found)
        elif found:
            warn(f"the state differs from its snapshot: {found[0]}, unless this is a migration")
        if self._template is not None and not self._is_large and not self._is_slow:
            self._previous = self._small_sample()
            if found and self._previous is not None:
                self._trial(self._previous, None)

    def _trial(self, current: _Sample, previous: _Sample | None) -> None:
        if self._template is not None:
            try:
                self._trial_on(copy_state(self._template), current, previous)
                return
            except SnapshotError:
                raise
            except Exception:  # The copy may lack something that the program set up after `join`.
                self._template = None
        _refuse_any(self._round_trip(self._state, current))

    def _trial_on(self, state: Any, current: _Sample, previous: _Sample | None) -> None:
        _refuse_any(self._round_trip(state, current))
        if previous is None:
            return
        if not self._has_digest and len(current.data) <= _TRIAL_BYTES_MAX:
            for name, difference in keys_lost_in_fields(self._state, state):
                self._warn_once(name, difference)
        self._previous = current
        if self._is_slow or previous.data == "null":
            return
        try:
            self._load(state, previous.data)
            backwards = [] if self._is_merging else self._compare(state, previous)
        finally:  # The copy shares global variables with the program.
            _refuse_any(self._round_trip(state, current))
        # A correct program may rely on snapshots being newer than its state, so this is no reason to refuse.
        if backwards := self._without_harmless(backwards, state):
            self._is_merging = True
            warn(f"restoring an older snapshot keeps some of the newer state: {backwards[0]}")

    def _round_trip(self, state: Any, sample: _Sample) -> list[Difference]:
        self._load(state, sample.data)
        return self._without_harmless(self._compare(state, sample), state)

    def _compare(self, state: Any, sample: _Sample) -> list[Difference]:
        digest = self._digest_of(state)
        if digest is not None and digest == sample.digest:
            return []
        found = [] if self._uses_files else list(differences(sample.image, image_of(state.snapshot())))
        return found + _digest_differences(sample.digest, digest)

    def _without_harmless(self, found: list[Difference], state: Any) -> list[Difference]:
        """Warns of the differences that a correct program may have, and returns the others."""
        self._probe_drift({each.path for each in found if each.kind is Kind.VALUE}, state)
        harmful = []
        for each in found:
            if each.kind is Kind.VALUE and each.path in self._unstable_paths:
                continue
            if each.kind not in (*TOLERATED_KINDS, Kind.ORDER, Kind.UNSTABLE):
                harmful.append(each)
            elif not self._has_digest:
                self.is_comparable &= each.kind in TOLERATED_KINDS
                self._warn_once(each.kind, each)
        return harmful

    def _probe_drift(self, paths: set[str], state: Any) -> None:
        """Finds out whether these fields change without a message."""
        for seconds in _DRIFT_WAITS_SECONDS:
            if self._has_digest or paths <= self._unstable_paths:
                return
            before = image_of(state.snapshot())
            time.sleep(seconds)
            for kind, path, _ in differences(before, image_of(state.snapshot())):
                if kind is Kind.VALUE:
                    self._unstable_paths.add(path)
                    self.is_comparable = False
                    drift = Difference(Kind.UNSTABLE, path, "changes without a message")
                    self._warn_once(drift.kind, drift)

    def _check_without_restore(self, value: Any, text: str, lossy: set[type]) -> None:
        is_repeat = len(text) > _TRIAL_BYTES_MAX and lossy <= self._reported_types
        if not lossy or (is_repeat and not _has_duplicate_keys(text, lossy)):
            return
        self._reported_types |= lossy
        found = list(differences(image_of(value), json.loads(text)))
        _refuse_any([each for each in found if each.kind is Kind.COLLISION])
        for each in found:  # All that lie within one top-level field count as one.
            self._warn_once((each.path.rpartition("[")[0].partition("]")[0], each.cause), each)

    def _warn_once(self, key: object, difference: Difference) -> None:
        if key not in self._warned and len(self._warned) < _WARNINGS_MAX:
            self._warned.add(key)
            warn(f"in a snapshot, {difference}")

    def _small_sample(self) -> _Sample | None:
        """Returns the current state, unless it is too large for an early trial."""
        data: str | bytes
        value = None
        if self._uses_files:
            with tempfile.TemporaryFile() as file:
                with open(file.fileno(), "wb", closefd=False) as writer:  # The program may close it.
                    self._timed(self._state.write_snapshot, writer)
                file.seek(0)
                data = file.read(_TRIAL_BYTES_MAX + 1)
        else:
            value = self._state.snapshot()
            data = encode_state(value)
        self._is_large = len(data) > _TRIAL_BYTES_MAX
        return None if self._is_large else _Sample(data, image_of(value), self.digest())

    def _load(self, state: Any, data: str | bytes) -> None:
        if isinstance(data, str):
            self._timed(state.restore, json.loads(self._initial if data == "null" else data))
            return
        with tempfile.TemporaryFile() as file:
            file.write(data)
            file.seek(0)
            self._timed(state.read_snapshot, file)

    def _timed(self, method: Any, argument: Any) -> None:
        started = time.monotonic()
        method(argument)
        seconds = time.monotonic() - started
        self._spent_seconds += seconds
        self._is_slow |= self._spent_seconds > _TRIAL_SECONDS_MAX and seconds > _SLOW_RESTORE_SECONDS

    def _digest_of(self, state: Any) -> str | None:
        return check_digest(state.digest()) if self._has_digest else None


def _refuse_any(found: list[Difference]) -> None:
    if found:
        raise SnapshotError(f"the snapshot doesn't restore the state: {found[0]}")


def _digest_differences(saved: str | None, restored: str | None) -> list[Difference]:
    return list(differences(saved, restored, "the state's digest"))


def _has_duplicate_keys(text: str, lossy: set[type]) -> bool:
    if all(issubclass(cls, (dict, list, tuple)) for cls in lossy):
        return False  # All keys are strings.
    duplicates: list[bool] = []
    json.loads(text, object_pairs_hook=lambda pairs: duplicates.append(len(dict(pairs)) < len(pairs)))
    return any(duplicates)


# Calls, and the table of request IDs that makes their retries take effect once.


# How many request IDs are remembered. All programs of a group must agree on this, or their states diverge.
REQUEST_IDS_MAX = 100_000

# Beyond this total, the oldest results are dropped. Their IDs stay.
RESULT_BYTES_MAX = 16 * 2**20


class Call:
    """A request that waits for its result."""

    def __init__(self, request: str, id: str | None, ids_added: int) -> None:
        self.message = wrap(request, id)
        self.request = request
        self.id = id or ""
        self.ids_added = ids_added  # to the table, when the call was made
        self.future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()

    def settle(self, outcome: dict[str, Any]) -> None:
        if self.future.done():
            return  # The caller has cancelled it.
        if "result" in outcome:
            return self.future.set_result(outcome["result"])
        if "error" in outcome:
            error = CallError(outcome["error"])
        elif "id-reused" in outcome:
            error = CallError("this ID was used for a different request", "id-reused")
        elif "expired" in outcome:
            error = CallError(
                "the call waited too long: only a retry may have been applied", "outcome-unknown"
            )
        else:
            error = CallError("the request was applied, but its result is unknown", "result-unknown")
        self.future.set_exception(error)


class RequestTable:
    """The latest request IDs, oldest first. It is part of the replicated state."""

    def __init__(self, rows: Any = ()) -> None:
        self._digests: OrderedDict[str, str] = OrderedDict()
        self._outcomes: OrderedDict[str, str] = OrderedDict()  # as JSON
        self._outcome_bytes = 0
        self.added = 0  # how many IDs this process has seen added, also through snapshots
        for id, digest, outcome in rows:
            self.add(id, digest, outcome)

    def __contains__(self, id: str) -> bool:
        return id in self._digests

    def add(self, id: str, digest: str, outcome: str) -> None:
        self._digests[id] = digest
        self.added += 1
        if len(self._digests) > REQUEST_IDS_MAX:
            self._outcome_bytes -= len(self._outcomes.pop(self._digests.popitem(last=False)[0], ""))
        if 0 < len(outcome) <= RESULT_BYTES_MAX:
            self._outcomes[id] = outcome
            self._outcome_bytes += len(outcome)
        while self._outcome_bytes > RESULT_BYTES_MAX:
            self._outcome_bytes -= len(self._outcomes.popitem(last=False)[1])

    def outcome(self, call: Call, default: dict[str, Any]) -> dict[str, Any]:
        if call.id not in self._digests:
            return default
        if self._digests[call.id] != request_digest(call.request.encode()):
            return {"id-reused": True}
        outcome: dict[str, Any] = json.loads(self._outcomes.get(call.id, "{}"))
        return outcome

    def follow(self, earlier: RequestTable) -> None:
        """Continues the count of the table that this one, from a snapshot, replaces."""
        self.added += earlier.added
        newest = next(reversed(earlier._digests), "")
        # The newest ID alone proves no overlap, since it may have been used again.
        shared = list(takewhile(earlier.__contains__, self._digests))
        if newest in shared:
            self.added -= shared.index(newest) + 1

    def has_all_since(self, added: int) -> bool:
        """Whether the table is sure to have every ID that was added since its count had this value."""
        return self.added - added < REQUEST_IDS_MAX

    def rows(self) -> list[tuple[str, str, str]]:
        return [(id, digest, self._outcomes.get(id, "")) for id, digest in self._digests.items()]


class CallQueue:
    """The calls that haven't been sent, oldest first."""

    def __init__(self) -> None:
        self._calls: OrderedDict[Call, None] = OrderedDict()
        self._by_id: dict[str, set[Call]] = {}

    def __bool__(self) -> bool:
        return bool(self._calls)

    def add(self, call: Call) -> None:
        self._calls[call] = None
        if call.id:
            self._by_id.setdefault(call.id, set()).add(call)

    def add_first(self, call: Call) -> None:
        self.add(call)
        self._calls.move_to_end(call, last=False)

    def pop(self) -> Call:
        call, _ = self._calls.popitem(last=False)
        if call.id:
            self._by_id[call.id].remove(call)
            if not self._by_id[call.id]:
                del self._by_id[call.id]
        return call

    def ids(self) -> list[str]:
        return list(self._by_id)

    def settle(self, id: str, requests: RequestTable) -> None:
        """Removes the calls with this ID. They expire unless the table has it."""
        for call in self._by_id.pop(id, ()):
            del self._calls[call]
            call.settle(requests.outcome(call, {"expired": True}))


def encode_outcome(outcome: dict[str, Any]) -> str:
    try:
        return to_json(outcome)
    except (TypeError, ValueError) as error:
        warn(f"the result of a call with an ID must be a JSON value: {error}")
        return ""


# The reads that wait for the member's `readable` event.


class PendingReads:
    """One request is at the member at a time. The reads that are made meanwhile share the next one, since
    the answer to an earlier request may miss a write that they must see."""

    def __init__(self, send_request: Callable[[], None]) -> None:
        self._send_request = send_request
        self._unsent: dict[asyncio.Future[None], None] = {}  # oldest first
        self._sent: deque[list[asyncio.Future[None]]] = deque()  # by request
        self._answered_count = 0

    def add(self, read: asyncio.Future[None]) -> None:
        self._unsent[read] = None
        if self._sent:  # Reads that time out must not pile up while the member is cut off.
            read.add_done_callback(lambda _: self._unsent.pop(read, None))
        else:
            self.flush()

    def flush(self) -> None:
        """Sends a request for the reads that have none."""
        if self._unsent:
            self._send_request()
            self._sent.append(list(self._unsent))
            self._unsent.clear()

    def answer(self, count: int) -> None:
        """Resolves the reads of the first `count` requests."""
        while self._sent and self._answered_count < count:
            self._answered_count += 1
            for read in self._sent.popleft():
                if not read.done():
                    read.set_result(None)
        self.flush()

    def take_all(self) -> list[asyncio.Future[None]]:
        reads = [read for batch in (*self._sent, self._unsent) for read in batch]
        self._sent.clear()
        self._unsent.clear()
        return reads


# The member process and its events.


# So many events wait here for a slow program. More wait in its member, which then holds up the others.
EVENTS_MAX = 10_000
UNREADY_EVENTS_MAX = 4

# Before the first `ready`, only the member can tell a call's age. So this much is sent despite a pause.
_EARLY_CHARS_MAX = 16 * 2**20

_CHANGES = {"deliver", "restore"}
_CONTROLS = {"pause", "resume", "applied-wanted", "expired"}
_ACTIONS = {
    "deliver": "check a snapshot",
    "restore": "restore a snapshot",
    "snapshot-wanted": "take a snapshot",
}

# asyncio allocates 256 KiB per read. glibc maps that afresh each time, until a block as large was freed.
bytes(2**20)


async def join(
    *options: str,
    command: str = "mpcomm",
    state: State | FileState | None = None,
    trial_restores: bool = True,
) -> Group:
    """Starts `mpcomm member` with these options. Raises an OSError if that fails.

    With a `state`, the group calls its methods instead of yielding `deliver`, `snapshot-wanted` and
    `restore`. It also restores some snapshots as a trial, into a copy of the state where possible, and ends
    the member if they lose something. Pass `trial_restores=False` if `restore` has side effects."""
    group = Group(state, "--from-now-on" not in options, _data_directory(options), trial_restores)
    env = {**os.environ, "MPCOMM_PROGRAM_FEATURES": "applied,expired"}
    loop = asyncio.get_running_loop()
    try:
        await loop.subprocess_exec(lambda: group, command, "member", *options, stderr=None, env=env)
    except FileNotFoundError:
        raise FileNotFoundError(f"there is no command {command}: put it on the PATH") from None
    await group._begin()
    return group


def _data_directory(options: tuple[str, ...]) -> str | None:
    for option, following in zip(options, (*options[1:], "")):
        name, _, value = os.fsdecode(option).partition("=")
        if name == "--data":
            return value or os.fsdecode(following)
    return None


class _OutputProtocol(asyncio.Protocol):
    """Passes the member's output straight to the group, which saves a turn of the event loop."""

    def __init__(self, group: Group, original: asyncio.Protocol) -> None:
        self._group = group
        self._original = original

    def data_received(self, data: bytes) -> None:
        self._group.pipe_data_received(1, data)

    def connection_lost(self, error: Exception | None) -> None:
        self._original.connection_lost(error)


class Group(asyncio.SubprocessProtocol):
    """A member of a group, and its events. They end when it has left, or with a ConnectionError.

    `is_ready` is true from the event `ready` on, until the member is cut off or leaves. `start` is what
    the latest `ready` has said: "joined", "first" or "after-loss"; None before that. With `--data`,
    `position` is that of the latest message or snapshot; otherwise, and before the first, it is None."""

    def __init__(
        self,
        state: Any = None,
        has_history: bool = True,
        data: str | None = None,
        trial_restores: bool = True,
    ) -> None:
        uses_files = data is not None and hasattr(state, "write_snapshot")
        if state is not None:
            check_methods(state, uses_files)
        self.is_ready = False
        self.start: str | None = None
        self.position: int | None = None
        self._state = state
        self._has_history = has_history
        self._data = data
        self._checker = SnapshotChecker(
            state, uses_files=uses_files, allows_trials=trial_restores and has_history
        )
        self._queued_changes = 0  # how many `deliver` and `restore` events were queued for the program's loop
        self._taken_changes = 0  # how many of those it has taken
        self._applied_changes = 0  # and how many it has finished with
        self._reports_due: deque[int] = deque()  # `_queued_changes` at each unanswered `applied-wanted`
        self._requests = RequestTable()
        self._unsent_calls = CallQueue()
        self._sent_calls: dict[int, Call] = {}  # by `seq`
        self._finished_seq = 0  # the messages up to here are delivered, or dealt with after their expiry
        self._expired_seqs: set[int] = set()  # the later calls that the member will never deliver
        self._reads = PendingReads(lambda: self._write_line('{"read":true}'))
        self._can_read: bool | None = None  # An older member doesn't say.
        self._snapshot_file: str | None = None  # offered by an unanswered `snapshot-wanted`
        self._has_begun = False
        self._is_aborted = False
        self._exit_code = 1
        self._events: deque[dict[str, Any]] = deque()
        self._changed = asyncio.Event()
        self._piece: list[bytes] = []  # the beginning of a line
        self._is_reading = True
        self._busy: set[str] = set()  # what can't take any more
        self._sent = 0
        self._sent_chars = 0
        self._end: str | None = None
        self._has_left = False
        self._failure: str | None = None
        self._is_leaving = False
        self._leaves: list[asyncio.Future[None]] = []

    async def multicast(self, text: str) -> int:
        """Sends a text to all members, and returns its number: its delivery has that `seq`, and `self`.
        Waits while the group is busy."""
        message = wrap(text, None)
        while self._busy and self._end is None:
            await self._next_change()
        return self._send(message)

    def call(self, request: str, id: str | None = None) -> asyncio.Future[Any]:
        """Multicasts a request. The future has what `apply` returned here, or a CallError.

        Of all calls with the same `id` (1 to 255 printable ASCII characters), at any member, only the first
        is applied, and all get its result, as a copy through JSON. This holds for the last 100,000 IDs.

        A call keeps waiting while the member is cut off. If it is cancelled, or the member ends
        (ConnectionError), the request may or may not take effect: retry it with the same `id`."""
        if self._state is None:
            raise TypeError("call needs join(..., state=...)")
        if id is not None and not self._has_history:
            raise ValueError("request IDs don't work with --from-now-on, because joiners wouldn't know them")
        call = Call(request, id, self._requests.added)
        if self._end is not None:
            call.future.set_exception(self._error())
        elif self._is_leaving:
            call.future.set_exception(ConnectionError("this member is leaving the group"))
        elif id and id in self._requests:
            call.settle(self._requests.outcome(call, {}))  # If it were sent, the ID might be evicted first.
        elif self._holds_calls():
            self._unsent_calls.add(call)
        else:
            self._sent_calls[self._send(call.message)] = call
        return call.future

    def read(self) -> asyncio.Future[None]:
        """A linearizable read: the future is done once the state has every message that any member had
        delivered before this call. It writes nothing to the log or the disk.

        Like a call, it keeps waiting while the member is cut off, can be cancelled, and fails with a
        ConnectionError if the member ends. Raises a RuntimeError if the member can't read.

        Without a `state`, it waits for the program's loop to handle those messages, so await it in another
        task."""
        read: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        if self._end is not None:
            read.set_exception(self._error())
        elif self._is_leaving:
            read.set_exception(ConnectionError("this member is leaving the group"))
        elif self._can_read:
            self._reads.add(read)
        elif self._can_read is None:
            raise RuntimeError("read needs a newer version of the mpcomm executable")
        else:
            raise RuntimeError("read needs a total order: --order lamport or sequencer")
        return read

    def snapshot(self, state: Any, digest: str | None = None) -> None:
        """Answers `snapshot-wanted`, before the next event is read. The state is anything that JSON has,
        or this raises a TypeError or a ValueError. If JSON is sure to lose some of it, the member ends.

        With a `digest` of 1 to 256 characters, replicas are compared by that instead of by the state."""
        try:
            self._give_snapshot(state, None if digest is None else check_digest(digest))
        except SnapshotError as error:
            if isinstance(error.__cause__, TypeError):
                raise TypeError(str(error)) from None
            if isinstance(error.__cause__, ValueError):
                raise ValueError(str(error)) from None
            self._abort(str(error))

    def leave(self) -> asyncio.Future[None]:
        """Leaves the group once all is delivered. Read on until then, or await the result: both raise a
        ConnectionError if a message stays undelivered, or the only copy of the state is lost."""
        self._send_calls(is_forced=True)
        self._reads.flush()
        self._write({"leave": True})
        self._is_leaving, self.is_ready = True, False
        self._read_on()
        left = asyncio.get_running_loop().create_future()
        left.add_done_callback(lambda _: left.cancelled() or left.exception())  # Awaiting is optional.
        self._leaves.append(left)
        return left

    async def __aiter__(self) -> AsyncIterator[dict[str, Any]]:
        while self._events or self._end is None:
            self._applied_changes = self._taken_changes
            if self._reports_due:
                self._report_applied()
            if self._events:
                event = self._events.popleft()
                self._taken_changes += event["event"] in _CHANGES
                if self._state is not None or self._process(event):
                    yield event
            else:
                self._read_on()
                await self._next_change()
        if not self._has_left:
            raise self._error()

    def _process(self, event: dict[str, Any]) -> bool:
        """Processes the next event, and returns whether the program's loop gets it."""
        kind = event["event"]
        try:
            if kind == "deliver":
                return self._deliver(event)
            if kind == "readable":
                self._reads.answer(event["count"])
                return False
            if kind == "restore":
                self._restore(event)
                return self._state is None
            if kind == "snapshot-wanted":
                self._take_snapshot(event)
                return self._state is None
        except SnapshotError as error:
            self._abort(str(error))
            return False
        except Exception as error:
            traceback.print_exc()
            self._abort(f"can't {_ACTIONS[kind]}: {type(error).__name__}: {error}")
            return False
        if kind == "ready":
            self.is_ready = not self._is_leaving and self._end is None
            self.start = event["start"]
            self._read_on()  # `applied-wanted` follows, and the program's loop may stop here.
        elif kind == "cut-off":
            self.is_ready = False
        return True

    def _deliver(self, event: dict[str, Any]) -> bool:
        self.position = event.get("position")
        sender, number = event["sender"], event["seq"]
        seq = number if event.get("self") else 0
        if seq:
            self._mark_delivered(seq)
        call = self._sent_calls.get(seq)
        id, digest = unwrap(event)
        if id and id in self._requests:
            if call is not None:
                self._sent_calls.pop(seq).settle(self._requests.outcome(call, {}))
            return False
        if self._state is None:
            if id:
                self._requests.add(id, digest, "")  # The program's loop has no way to report a result.
            return True
        try:
            outcome = {"result": self._state.apply(event)}
        except CallError as error:
            outcome = {"error": str(error)}
        except Exception as error:
            traceback.print_exc()
            self._abort(self._describe_failure(sender, number, error))
            return False
        if self._has_history:
            self._checker.after_apply()
        if id:
            encoded = encode_outcome(outcome)
            self._requests.add(id, digest, encoded)
            self._unsent_calls.settle(id, self._requests)
            outcome = json.loads(encoded) if encoded and call is not None else {}
        if call is not None:
            self._sent_calls.pop(seq).settle(outcome)
        return False

    def _describe_failure(self, sender: str, seq: int, error: Exception) -> str:
        cause = f"(sender {sender}, seq {seq}): {type(error).__name__}: {error}"
        if self._data is None:
            return f"can't apply a message {cause}"
        return (
            f"can't apply the message at position {self.position} {cause}. "
            f"To print it, run: mpcomm member inspect {shlex.quote(self._data)} --position {self.position}"
        )

    def _take_snapshot(self, event: dict[str, Any]) -> None:
        self._snapshot_file = event.get("file")
        if self._snapshot_file is not None and hasattr(self._state, "write_snapshot"):
            self._write_snapshot_file(self._snapshot_file, None, self._checker.digest())
        elif self._state is not None:
            self._give_snapshot(self._state.snapshot(), self._checker.digest())

    def _give_snapshot(self, state: Any, digest: str | None) -> None:
        text = self._checker.encode(state)
        if self._snapshot_file is not None:
            self._write_snapshot_file(self._snapshot_file, text, digest)
            return
        calls = self._requests.rows()
        if calls or is_record(state):  # Otherwise programs without this client can read it.
            text = encode_record(calls, state=text)
        self._write_line(f'{{"snapshot":{text}}}')

    def _write_snapshot_file(self, path: str, text: str | None, digest: str | None) -> None:
        """Without a `text`, the state writes itself."""
        fields = {}
        if text is not None:
            fields["state"] = text
        elif digest is not None:
            fields["digest"] = to_json(digest)
        with open(path, "wb") as file:
            file.writelines((encode_record(self._requests.rows(), **fields).encode(), b"\n"))
            if text is None:
                self._state.write_snapshot(file)
        self._snapshot_file = None
        if digest is None and self._checker.is_comparable:
            self._write({"snapshot-written": True})
        else:
            self._write({"snapshot-written": True, "digest": digest})

    def _restore(self, event: dict[str, Any]) -> None:
        self.position = event.get("position")
        record = self._restore_file(event["file"]) if "file" in event else self._restore_inline(event)
        if "state" in record:
            event["snapshot"] = record["state"]
        earlier, self._requests = self._requests, RequestTable(record["calls"])
        self._requests.follow(earlier)
        self._mark_delivered(event["own"])
        # The snapshot includes these calls, so they won't be delivered.
        for seq in [seq for seq in self._sent_calls if seq <= event["own"]]:
            call = self._sent_calls.pop(seq)
            call.settle(self._requests.outcome(call, {}))
        may_be_old = self.start is not None or "group" in self._busy
        has_gap = may_be_old and not self._requests.has_all_since(earlier.added)
        for id in self._unsent_calls.ids():
            if has_gap or id in self._requests:
                self._unsent_calls.settle(id, self._requests)

    def _restore_inline(self, event: dict[str, Any]) -> dict[str, Any]:
        if "snapshot" not in event:
            if self._state is not None:
                raise ValueError("other programs in this group use binary snapshots")
            return {"calls": []}  # The program's loop decodes it.
        snapshot = event["snapshot"]
        record = check_record(snapshot) if is_record(snapshot) else {"calls": [], "state": snapshot}
        if "state" not in record:
            raise ValueError("the snapshot has no state")
        if self._state is not None:
            self._checker.restore(record["state"])
        return record

    def _restore_file(self, path: str) -> dict[str, Any]:
        with open(path, "rb") as file:
            line = read_record_line(file)
            record = check_record(json.loads(line))
            if "state" not in record:
                if not hasattr(self._state, "read_snapshot"):
                    raise ValueError("the snapshot is binary, and the state has no read_snapshot")
                self._checker.restore_file(file, record.get("digest"))
            elif self._state is not None:
                self._checker.restore(record["state"], line)
        return record

    def _control(self, event: dict[str, Any]) -> None:
        """Handles an event that is meant for the client, ahead of those that wait for the program."""
        kind = event["event"]
        if kind == "pause":
            self._busy.add("group")
        elif kind == "resume":
            self._busy.discard("group")
            self._send_calls()
            self._changed.set()
        elif kind == "applied-wanted":
            self._reports_due.append(self._queued_changes)
            self._report_applied()
        elif kind == "expired" and event["seq"] in self._sent_calls:
            self._expired_seqs.add(event["seq"])

    def _mark_delivered(self, seq: int) -> None:
        """Records the delivery of an own message, after which no earlier call may be sent again."""
        if self._expired_seqs:
            for call in self._take_expired(seq):
                call.settle(self._requests.outcome(call, {"expired": True}))
        self._finished_seq = max(self._finished_seq, seq)

    def _resend_expired(self) -> None:
        """Sends the expired calls again, once no message is in flight that they would follow."""
        if self._finished_seq + len(self._expired_seqs) < self._sent:
            return
        for call in reversed(self._take_expired(self._sent)):
            is_unapplied = call.id not in self._requests and self._requests.has_all_since(call.ids_added)
            if is_unapplied and not self._is_leaving:
                self._unsent_calls.add_first(call)
            else:
                call.settle(self._requests.outcome(call, {"expired": True}))
        self._finished_seq = self._sent
        self._send_calls()

    def _take_expired(self, last_seq: int) -> list[Call]:
        seqs = [seq for seq in range(self._finished_seq + 1, last_seq + 1) if seq in self._expired_seqs]
        self._expired_seqs.difference_update(seqs)
        return [self._sent_calls.pop(seq) for seq in seqs]

    def _report_applied(self) -> None:
        while self._reports_due and self._reports_due[0] <= self._applied_changes:
            self._reports_due.popleft()
            if self._end is None and not self._is_leaving:
                self._write({"applied": self.position or 0})

    def _abort(self, reason: str) -> None:
        """Kills the member, since a program with the wrong state must not answer calls or give snapshots."""
        print(f"mpcomm: {reason}", file=sys.stderr, flush=True)  # The program may not be reading events.
        self._is_aborted, self._has_left, self.is_ready = True, False, False
        self._end = reason
        self._events.clear()
        self._transport.close()

    def _send(self, message: str) -> int:
        self._write_line(f'{{"multicast":{to_json(message)}}}')
        self._sent += 1
        self._sent_chars += len(message)
        return self._sent

    def _holds_calls(self) -> bool:
        is_early = self.start is None and self._sent_chars < _EARLY_CHARS_MAX
        return "pipe" in self._busy or ("group" in self._busy and not is_early)

    def _send_calls(self, is_forced: bool = False) -> None:
        while self._unsent_calls and self._end is None and (is_forced or not self._holds_calls()):
            call = self._unsent_calls.pop()
            if not call.future.cancelled():
                self._sent_calls[self._send(call.message)] = call

    def _error(self) -> MemberError:
        assert self._end is not None
        return MemberError(self._end, self._exit_code)

    async def _begin(self) -> None:
        while not self._has_begun:
            if self._end is not None:
                raise self._error()  # It has said why.
            await self._next_change()

    async def _next_change(self) -> None:
        self._changed.clear()
        await self._changed.wait()

    def _write(self, request: dict[str, Any]) -> None:
        self._write_line(to_json(request))

    def _write_line(self, line: str) -> None:
        if self._end is not None:
            raise self._error()
        self._input.write(line.encode() + b"\n")

    def _read_on(self) -> None:
        if not self._is_reading and self._end is None:
            self._is_reading = True
            self._output.resume_reading()

    # asyncio calls the rest.

    def connection_made(self, transport: Any) -> None:
        self._transport = transport
        self._input, self._output = map(transport.get_pipe_transport, (0, 1))
        self._output.set_protocol(_OutputProtocol(self, self._output.get_protocol()))

    def pipe_data_received(self, fd: int, data: bytes) -> None:
        self._piece.append(data)
        if b"\n" not in data:
            return
        lines, _, rest = b"".join(self._piece).rpartition(b"\n")
        self._piece = [rest]
        self._has_begun = True
        for event in json.loads(
            b"[%b]" % lines.replace(b"\n", b",")
        ):  # One call is faster than one per line.
            if self._is_aborted:
                return
            if event["event"] in _CONTROLS:
                self._control(event)
            elif self._state is None or self._process(event):
                self._events.append(event)
                self._queued_changes += event["event"] in _CHANGES
                self._has_left = event["event"] == "left"
                if event["event"] == "listening":
                    self._can_read = event.get("reads")
                if event.get("fatal"):
                    self._failure = event["reason"]
            if self._expired_seqs:
                self._resend_expired()
        if self._state is not None:  # The messages are applied already, so there is no backlog to limit.
            if self._events:
                self._changed.set()
            return
        # The member reports readiness once the catch-up has been read, so little of that is read ahead.
        is_catching_up = not self.is_ready and self._queued_changes > self._applied_changes
        is_ahead = len(self._events) > (UNREADY_EVENTS_MAX if is_catching_up else EVENTS_MAX)
        if is_ahead and self._is_reading and not self._busy and not self._is_leaving:
            self._is_reading = False
            self._output.pause_reading()
        self._changed.set()

    def pause_writing(self) -> None:
        self._busy.add("pipe")
        self._read_on()  # Perhaps the member takes nothing before it is rid of its events.

    def resume_writing(self) -> None:
        self._busy.discard("pipe")
        self._send_calls()
        self._changed.set()

    def connection_lost(self, error: Exception | None) -> None:
        if not self._is_aborted:
            self._exit_code = self._transport.get_returncode()
            self._end = f"mpcomm member has ended with exit code {self._exit_code}"
            if self._failure is not None:
                self._end += f": {self._failure}"
        self.is_ready = False
        calls = list(self._sent_calls.values())
        while self._unsent_calls:
            calls.append(self._unsent_calls.pop())
        for future in [call.future for call in calls] + self._reads.take_all():
            if not future.done():
                future.set_exception(self._error())
        for left in self._leaves:
            if left.cancelled():
                continue
            if self._has_left:
                left.set_result(None)
            else:
                left.set_exception(self._error())
        self._changed.set()
