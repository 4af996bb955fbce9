"""Errors and warnings."""

import sys
from contextlib import suppress


class CallError(Exception):
    """A call has no result. `code` says why:

    - "refused": `apply` raised `CallError(message)`.
    - "id-reused": the ID belongs to a different request, so this one wasn't applied.
    - "result-unknown": the request, or one with its ID, was applied, but this program doesn't have the
      result."""

    def __init__(self, message: str, code: str = "refused") -> None:
        super().__init__(message)
        self.code = code


class MemberError(ConnectionError):
    """The member has ended. `exit_code` is negative if a signal killed it."""

    def __init__(self, message: str, exit_code: int) -> None:
        super().__init__(message)
        self.exit_code = exit_code


class SnapshotError(Exception):
    """A snapshot can't be encoded. The program sees it as the reason of a MemberError."""


def warn(message: str) -> None:
    with suppress(OSError, ValueError):  # The program may have closed stderr.
        print(f"mpcomm: warning: {message}", file=sys.stderr, flush=True)
