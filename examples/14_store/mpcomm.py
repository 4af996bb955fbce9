"""Groups for Python programs: what one member multicasts, all members read, in the same order.

    import asyncio, mpcomm

    async def main():
        group = await mpcomm.join("--manager", "127.0.0.1:5678", "--group", "demo")
        await group.multicast("hello")
        async for event in group:
            if event["event"] == "deliver":
                print(event["sender"], "says", event["text"])

    asyncio.run(main())

Copy this file: it needs only Python 3.9 or newer, and mpcomm, whose docs/PROTOCOL.md has all events.
"""

from __future__ import annotations

import asyncio
import json
import shutil
from collections import deque
from typing import Any, AsyncIterator

# The longest text, in bytes.
LONGEST = 1_000_000

# So many events wait here for a slow program. More wait in its member, which then holds up the others.
EVENTS_MAX = 10_000
UNREADY_EVENTS_MAX = 4

# asyncio allocates 256 KiB per read. glibc maps that afresh each time, until a block as large was freed.
bytes(2**20)


async def join(*options: str, command: str = "mpcomm") -> Group:
    """Starts `mpcomm member` with these options. Raises an OSError if that fails."""
    if shutil.which(command) is None:
        raise FileNotFoundError(f"there is no command {command}: put it on the PATH")
    loop = asyncio.get_running_loop()
    group = (await loop.subprocess_exec(Group, command, "member", *options, stderr=None))[1]
    await group._begin()
    return group


class Group(asyncio.SubprocessProtocol):
    """A member of a group, and its events. They end when it has left, or with a ConnectionError.

    `is_ready` is true from the event `ready` on, until the member is cut off or leaves. `start` is what
    the latest `ready` has said: "joined", "first" or "after-loss"; None before that."""

    def __init__(self) -> None:
        self.is_ready = False
        self.start: str | None = None
        self._events: deque[dict[str, Any]] = deque()
        self._changed = asyncio.Event()
        self._piece: list[bytes] = []  # the beginning of a line
        self._is_reading = True
        self._busy: set[str] = set()  # what can't take any more
        self._sent = 0
        self._end: str | None = None
        self._has_left = False
        self._failure: str | None = None
        self._is_leaving = False
        self._leaves: list[asyncio.Future[None]] = []

    async def multicast(self, text: str) -> int:
        """Sends a text to all members, and returns its number: its delivery has that `seq`, and `self`.
        Waits while the group is busy."""
        if len(text.encode()) > LONGEST:
            raise ValueError(f"a message has at most {LONGEST} bytes")  # It would have no number.
        while self._busy and self._end is None:
            await self._next_change()
        self._write({"multicast": text})
        self._sent += 1
        return self._sent

    def snapshot(self, state: Any) -> None:
        """Answers `snapshot-wanted`, before the next event is read. The state is anything that JSON has,
        or this raises a TypeError or a ValueError."""
        self._write({"snapshot": state})

    def leave(self) -> asyncio.Future[None]:
        """Leaves the group once all is delivered. Read on until then, or await the result: both raise a
        ConnectionError if a message stays undelivered, or the only copy of the state is lost."""
        self._write({"leave": True})
        self._is_leaving, self.is_ready = True, False
        self._read_on()
        left = asyncio.get_running_loop().create_future()
        left.add_done_callback(lambda _: left.cancelled() or left.exception())  # Awaiting is optional.
        self._leaves.append(left)
        return left

    async def __aiter__(self) -> AsyncIterator[dict[str, Any]]:
        while self._events or self._end is None:
            if self._events:
                event = self._events.popleft()
                if event["event"] == "ready":
                    self.is_ready = not self._is_leaving and self._end is None
                    self.start = event["start"]
                elif event["event"] == "cut-off":
                    self.is_ready = False
                yield event
            else:
                self._read_on()
                await self._next_change()
        if not self._has_left:
            raise ConnectionError(self._end)

    async def _begin(self) -> None:
        while not self._events:
            if self._end is not None:
                raise ConnectionError(self._end)  # It has said why.
            await self._next_change()

    async def _next_change(self) -> None:
        self._changed.clear()
        await self._changed.wait()

    def _write(self, request: dict[str, Any]) -> None:
        if self._end is not None:
            raise ConnectionError(self._end)
        self._input.write(json.dumps(request, allow_nan=False).encode() + b"\n")

    def _read_on(self) -> None:
        if not self._is_reading and self._end is None:
            self._is_reading = True
            self._output.resume_reading()

    # asyncio calls the rest.

    def connection_made(self, transport: Any) -> None:
        self._transport = transport
        self._input, self._output = map(transport.get_pipe_transport, (0, 1))

    def pipe_data_received(self, fd: int, data: bytes) -> None:
        self._piece.append(data)
        if b"\n" not in data:
            return
        *lines, rest = b"".join(self._piece).split(b"\n")
        self._piece = [rest]
        for event in map(json.loads, lines):
            if event["event"] == "pause":
                self._busy.add("group")
            elif event["event"] == "resume":
                self._busy.discard("group")
            else:
                self._events.append(event)
                self._has_left = event["event"] == "left"
                if event.get("fatal"):
                    self._failure = event["reason"]
        # The member reports readiness once the catch-up has been read, so little of that is read ahead.
        is_ahead = len(self._events) > (EVENTS_MAX if self.is_ready else UNREADY_EVENTS_MAX)
        if is_ahead and self._is_reading and not self._busy and not self._is_leaving:
            self._is_reading = False
            self._output.pause_reading()
        self._changed.set()

    def pause_writing(self) -> None:
        self._busy.add("pipe")
        self._read_on()  # Perhaps the member takes nothing before it is rid of its events.

    def resume_writing(self) -> None:
        self._busy.discard("pipe")
        self._changed.set()

    def connection_lost(self, error: Exception | None) -> None:
        self._end = f"mpcomm member has ended with exit code {self._transport.get_returncode()}"
        if self._failure is not None:
            self._end += f": {self._failure}"
        self.is_ready = False
        for left in self._leaves:
            if left.cancelled():
                continue
            if self._has_left:
                left.set_result(None)
            else:
                left.set_exception(ConnectionError(self._end))
        self._changed.set()
