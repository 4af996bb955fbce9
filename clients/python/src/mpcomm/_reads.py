"""The reads that wait for the member's `readable` event."""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Callable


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
