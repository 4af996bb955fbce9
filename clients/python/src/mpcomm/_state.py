"""What a program's state provides."""

from __future__ import annotations

import inspect
from typing import Any, BinaryIO, Protocol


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
