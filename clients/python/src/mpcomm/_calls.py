"""Calls, and the table of request IDs that makes their retries take effect once."""

from __future__ import annotations

import asyncio
import json
from collections import OrderedDict
from typing import Any

from ._archive import IdArchive
from ._errors import CallError, warn
from ._wire import request_digest, to_json, wrap

# Beyond this number, the oldest IDs move to the archive, without their results.
REQUEST_IDS_MAX = 100_000

# Beyond this total, the oldest results are dropped. Their IDs stay.
RESULT_BYTES_MAX = 16 * 2**20


class Call:
    """A request that waits for its result."""

    def __init__(self, request: str, id: str | None) -> None:
        self.message = wrap(request, id)
        self.request = request
        self.id = id or ""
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
        else:
            error = CallError("the request was applied, but its result is unknown", "result-unknown")
        self.future.set_exception(error)


class RequestTable:
    """The IDs of all applied requests, and the latest outcomes. It is part of the replicated state."""

    def __init__(self, saved: dict[str, Any]) -> None:
        self.archive = IdArchive(saved)
        self._digests: OrderedDict[str, str] = OrderedDict()
        self._outcomes: OrderedDict[str, str] = OrderedDict()  # as JSON
        self._outcome_bytes = 0
        for id, digest, outcome in saved["calls"]:
            self.add(id, digest, outcome)

    def __contains__(self, id: str) -> bool:
        return id in self._digests or id in self.archive

    def add(self, id: str, digest: str, outcome: str) -> None:
        self._digests[id] = digest
        if len(self._digests) > REQUEST_IDS_MAX:
            oldest, _ = self._digests.popitem(last=False)
            self._outcome_bytes -= len(self._outcomes.pop(oldest, ""))
            self.archive.add(oldest)
        if 0 < len(outcome) <= RESULT_BYTES_MAX:
            self._outcomes[id] = outcome
            self._outcome_bytes += len(outcome)
        while self._outcome_bytes > RESULT_BYTES_MAX:
            self._outcome_bytes -= len(self._outcomes.popitem(last=False)[1])

    def outcome(self, call: Call) -> dict[str, Any]:
        if call.id not in self._digests:
            return {}
        if self._digests[call.id] != request_digest(call.request.encode()):
            return {"id-reused": True}
        outcome: dict[str, Any] = json.loads(self._outcomes.get(call.id, "{}"))
        return outcome

    def save(self) -> dict[str, Any]:
        """Returns the table's fields in a snapshot."""
        calls = [(id, digest, self._outcomes.get(id, "")) for id, digest in self._digests.items()]
        return {**self.archive.save(), "calls": calls}


def encode_outcome(outcome: dict[str, Any]) -> str:
    try:
        return to_json(outcome)
    except (TypeError, ValueError) as error:
        warn(f"the result of a call with an ID must be a JSON value: {error}")
        return ""
