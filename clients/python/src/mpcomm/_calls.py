"""Calls, and the table of request IDs that makes their retries take effect once."""

from __future__ import annotations

import asyncio
import json
from collections import OrderedDict
from itertools import takewhile
from typing import Any

from ._errors import CallError, warn
from ._wire import request_digest, to_json, wrap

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
