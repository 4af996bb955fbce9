"""Warns of snapshots that may not restore the state.

The checks read only what `snapshot` and `digest` return. They add no call of `restore`, and never raise,
because a correct program can look like a faulty one: it may convert a value back, empty a cache, or migrate
an older snapshot.
"""

from __future__ import annotations

import inspect
import json
from collections.abc import Iterator
from contextlib import contextmanager
from traceback import format_exception_only
from typing import Any, BinaryIO

from ._errors import warn
from ._json_values import Change, encode_state, find_changes, find_difference, is_empty, locate_changes
from ._wire import to_json


class SnapshotChecker:
    """Encodes and restores the snapshots of a state, and warns once of each kind of loss."""

    def __init__(self, state: Any, uses_files: bool = False) -> None:
        self._state = state
        self._uses_files = uses_files
        self._initial = to_json(state.snapshot()) if hasattr(state, "snapshot") else "null"
        self._closed_topics: set[Change | str] = set()  # those that need no further warning
        # A field named `digest`, or a method that doesn't fit from the start, serves some other purpose.
        method = getattr(state, "digest", None)
        self._has_digest = callable(method) and not inspect.iscoroutinefunction(method)
        self._has_digest = self.digest() is not None

    def digest(self) -> str | None:
        """Returns the state's own digest, if it has a valid one."""
        if self._has_digest:
            with self._warning_on_error("snapshots are compared without the state's digest method"):
                return self.valid_digest(self._state.digest())
        return None

    def valid_digest(self, digest: object) -> str | None:
        if isinstance(digest, str) and 1 <= len(digest) <= 256:
            return digest
        self._warn("digest", "snapshots are compared without the digest, which must have 1 to 256 characters")
        return None

    def encode(self, snapshot: Any) -> str:
        """Returns a snapshot as JSON. Raises a SnapshotError only if there is no JSON for it."""
        text = encode_state(snapshot)
        with self._warning_on_error("can't check a snapshot"):
            self._check_values(snapshot)
        return text

    def check_early(self) -> None:
        """Checks a snapshot that the member hasn't asked for."""
        if not self._uses_files:
            with self._warning_on_error("can't take a snapshot"):
                self.encode(self._state.snapshot())

    def restore(self, saved: Any, line: bytes | None = None) -> None:
        """Restores a JSON snapshot. If it is from a file, that file's `line` saves encoding it again."""
        if saved is None:
            saved, line = json.loads(self._initial), None
        with self._warning_on_error("can't check a snapshot"):
            line = line or to_json({"state": saved}).encode() + b"\n"  # The program may change the value.
        self._state.restore(saved)
        if line is not None and not self._uses_files:
            with self._warning_on_error("can't take a snapshot"):
                self._check_restored(line)

    def restore_file(self, file: BinaryIO, saved_digest: str | None) -> None:
        """Restores a snapshot in the program's own format."""
        self._state.read_snapshot(file)
        if saved_digest is not None and self.digest() not in (None, saved_digest):
            self._warn_of_difference("the digest has changed")

    def _check_values(self, snapshot: Any) -> None:
        if snapshot is None and not is_empty(json.loads(self._initial)):
            self._warn("null", "a snapshot of None restores the initial state. Wrap the state in a list")
        changes = {change for change in find_changes(snapshot) if change not in self._closed_topics}
        for change, path in locate_changes(snapshot, changes):
            self._warn(
                change,
                f"the snapshot has a {'key' if change.is_key else 'value'} of type {change.cls.__name__} "
                f"at {path}, which JSON doesn't preserve: restore will receive a different type. "
                "Make sure that it converts every such value back",
            )

    def _check_restored(self, line: bytes) -> None:
        text = encode_state(self._state.snapshot())
        # With a digest, equal states needn't have equal JSON.
        if self._has_digest or line.endswith(b'"state":%b}\n' % text.encode()):
            return
        if difference := find_difference(json.loads(line)["state"], json.loads(text)):
            self._warn_of_difference(difference)

    def _warn_of_difference(self, difference: str) -> None:
        self._warn(
            "difference",
            f"after restoring a snapshot, {difference}. "
            "Unless the snapshot is from another version of the program, "
            "make restore replace the whole state, sort lists that come from sets, "
            "and leave caches and timestamps out of the snapshot",
        )

    @contextmanager
    def _warning_on_error(self, context: str) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            cause = format_exception_only(type(error), error)[0]  # Unlike str(error), this can't raise.
            self._warn(context, f"{context}: {cause.strip()}")

    def _warn(self, topic: Change | str, message: str) -> None:
        if topic not in self._closed_topics:
            self._closed_topics.add(topic)
            warn(message)
