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

Copy this file: it needs only Python 3.9 or newer, and mpcomm, whose docs/PROTOCOL.md has all events.
"""

from __future__ import annotations

import asyncio
import binascii
import inspect
import json
import re
import sys
import traceback
from collections import OrderedDict, deque
from typing import Any, AsyncIterator

# The longest text, in bytes.
LONGEST = 1_000_000

# So many events wait here for a slow program. More wait in its member, which then holds up the others.
EVENTS_MAX = 10_000
UNREADY_EVENTS_MAX = 4

# How many request IDs are remembered. All programs of a group must agree on this, or their states diverge.
REQUEST_IDS_MAX = 100_000

# Beyond this total, the oldest results are dropped. Their IDs stay.
RESULT_BYTES_MAX = 16 * 2**20

# See "Calls of the clients" in docs/PROTOCOL.md.
_CALL_PREFIX = "\0mpcomm-call:"
_CALL_PREFIX_BASE64 = "AG1wY29tbS1jYWxs"
_CALL_HEADER = re.compile(_CALL_PREFIX + "([ -~]{0,255})\0")
_SNAPSHOT_KEY = "mpcomm-snapshot"

_ACTIONS = {"deliver": "apply a message", "restore": "restore a snapshot", "snapshot-wanted": "take a snapshot"}

_to_json = json.JSONEncoder(allow_nan=False, separators=(",", ":")).encode

# asyncio allocates 256 KiB per read. glibc maps that afresh each time, until a block as large was freed.
bytes(2**20)


class CallError(Exception):
    """A call was delivered, but has no result. `code` says why:

    - "refused": `apply` raised `CallError(message)`.
    - "id-reused": the ID belongs to a different request, so this one wasn't applied.
    - "result-unknown": the request was applied, but this program doesn't have the result."""

    def __init__(self, message: str, code: str = "refused") -> None:
        super().__init__(message)
        self.code = code


class MemberError(ConnectionError):
    """The member has ended. `exit_code` is negative if a signal killed it."""

    def __init__(self, message: str, exit_code: int) -> None:
        super().__init__(message)
        self.exit_code = exit_code


async def join(*options: str, command: str = "mpcomm", state: Any = None) -> Group:
    """Starts `mpcomm member` with these options. Raises an OSError if that fails.

    With a `state`, the group calls its methods instead of yielding `deliver`, `snapshot-wanted` and `restore`:

    - `apply(message)` gets each `deliver` event, must be deterministic, and returns the result for `call`.
      It refuses a request by raising CallError. Any other exception ends the member, since the state may
      now differ from that of the other replicas.
    - `snapshot()` returns the state as a JSON value, and `restore(snapshot)` replaces the state.
    - `write_snapshot(file)` and `read_snapshot(file)` can replace those two with `--data`, for a state that
      is too large for JSON. They get a binary file, open at the offset where the state begins."""
    if state is not None:
        _check_state(state, any(option.partition("=")[0] == "--data" for option in options))
    group = Group(state, has_history="--from-now-on" not in options)
    try:
        await asyncio.get_running_loop().subprocess_exec(lambda: group, command, "member", *options, stderr=None)
    except FileNotFoundError:
        raise FileNotFoundError(f"there is no command {command}: put it on the PATH") from None
    await group._begin()
    return group


def _check_state(state: Any, is_durable: bool) -> None:
    uses_files = is_durable and hasattr(state, "write_snapshot")
    for name in ("apply", "write_snapshot", "read_snapshot") if uses_files else ("apply", "snapshot", "restore"):
        method = getattr(state, name, None)
        if not callable(method) or inspect.iscoroutinefunction(method):
            raise TypeError(f"the state needs a method {name} that isn't async")


class Group(asyncio.SubprocessProtocol):
    """A member of a group, and its events. They end when it has left, or with a ConnectionError.

    `is_ready` is true from the event `ready` on, until the member is cut off or leaves. `start` is what
    the latest `ready` has said: "joined", "first" or "after-loss"; None before that. With `--data`,
    `position` is that of the latest message or snapshot; otherwise, and before the first, it is None."""

    def __init__(self, state: Any = None, has_history: bool = True) -> None:
        self.is_ready = False
        self.start: str | None = None
        self.position: int | None = None
        self._state = state
        self._has_history = has_history
        self._initial_state = _to_json(state.snapshot()) if hasattr(state, "snapshot") else None
        self._requests = _RequestTable()
        self._unsent_calls: deque[_Call] = deque()
        self._sent_calls: dict[int, _Call] = {}  # by `seq`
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
        self._end: str | None = None
        self._has_left = False
        self._failure: str | None = None
        self._is_leaving = False
        self._leaves: list[asyncio.Future[None]] = []

    async def multicast(self, text: str) -> int:
        """Sends a text to all members, and returns its number: its delivery has that `seq`, and `self`.
        Waits while the group is busy."""
        message = _wrap(text, None)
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
        call = _Call(request, id)
        if self._end is not None:
            call.future.set_exception(self._error())
        elif self._is_leaving:
            call.future.set_exception(ConnectionError("this member is leaving the group"))
        else:
            self._unsent_calls.append(call)
            self._send_calls()
        return call.future

    def snapshot(self, state: Any) -> None:
        """Answers `snapshot-wanted`, before the next event is read. The state is anything that JSON has,
        or this raises a TypeError or a ValueError."""
        snapshot = {_SNAPSHOT_KEY: 1, "calls": self._requests.rows(), "state": state}
        if self._snapshot_file is not None:
            self._write_snapshot_file(snapshot)
        elif snapshot["calls"] or _is_wrapped(state):
            self._write({"snapshot": snapshot})
        else:
            self._write({"snapshot": state})  # Programs without this client can read it.

    def leave(self) -> asyncio.Future[None]:
        """Leaves the group once all is delivered. Read on until then, or await the result: both raise a
        ConnectionError if a message stays undelivered, or the only copy of the state is lost."""
        self._send_calls(is_forced=True)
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
            if kind == "restore":
                self._restore(event)
                return self._state is None
            if kind == "snapshot-wanted":
                self._take_snapshot(event)
                return self._state is None
        except Exception as error:
            self._abort(f"can't {_ACTIONS[kind]}: {type(error).__name__}: {error}")
            return False
        if kind == "ready":
            self.is_ready = not self._is_leaving and self._end is None
            self.start = event["start"]
        elif kind == "cut-off":
            self.is_ready = False
        return True

    def _deliver(self, event: dict[str, Any]) -> bool:
        self.position = event.get("position")
        seq = event["seq"] if event.get("self") else 0
        call = self._sent_calls.get(seq)
        id, digest = _unwrap(event)
        if id and id in self._requests:
            if call is not None:
                self._sent_calls.pop(seq).settle(self._requests.outcome(id, digest))
            return False
        if self._state is None:
            if id:
                self._requests.add(id, digest, "")  # The program's loop has no way to report a result.
            return True
        try:
            outcome = {"result": self._state.apply(event)}
        except CallError as error:
            outcome = {"error": str(error)}
        if id:
            encoded = _encode_outcome(outcome)
            self._requests.add(id, digest, encoded)
            outcome = json.loads(encoded) if encoded and call is not None else {}
        if call is not None:
            self._sent_calls.pop(seq).settle(outcome)
        return False

    def _take_snapshot(self, event: dict[str, Any]) -> None:
        self._snapshot_file = event.get("file")
        if self._snapshot_file is not None and hasattr(self._state, "write_snapshot"):
            self._write_snapshot_file({_SNAPSHOT_KEY: 1, "calls": self._requests.rows()})
        elif self._state is not None:
            self.snapshot(self._state.snapshot())

    def _write_snapshot_file(self, snapshot: dict[str, Any]) -> None:
        line = _to_json(snapshot).encode()
        with open(self._snapshot_file, "wb") as file:
            file.writelines((line, b"\n"))
            if "state" not in snapshot:
                self._state.write_snapshot(file)
        self._snapshot_file = None
        self._write({"snapshot-written": True})

    def _restore(self, event: dict[str, Any]) -> None:
        self.position = event.get("position")
        if "file" in event:
            snapshot = self._read_snapshot_file(event["file"])
        elif _is_wrapped(event.get("snapshot")):
            snapshot = _check_snapshot(event["snapshot"])
            if "state" not in snapshot:
                raise ValueError("the snapshot has no state")
        elif "snapshot" in event:
            snapshot = {"calls": [], "state": event["snapshot"]}
        elif self._state is None:
            snapshot = {"calls": []}  # The program's loop decodes it.
        else:
            raise ValueError("other programs in this group use binary snapshots")
        self._requests = _RequestTable(snapshot["calls"])
        if "state" in snapshot:
            event["snapshot"] = state = snapshot["state"]
            if self._state is not None:
                self._state.restore(json.loads(self._initial_state or "null") if state is None else state)
        # The snapshot includes these calls, so they won't be delivered.
        for seq in [seq for seq in self._sent_calls if seq <= event["own"]]:
            call = self._sent_calls.pop(seq)
            id, digest = _unwrap({"text": call.message})
            call.settle(self._requests.outcome(id, digest) if id in self._requests else {})

    def _read_snapshot_file(self, path: str) -> dict[str, Any]:
        with open(path, "rb") as file:
            magic = f'{{"{_SNAPSHOT_KEY}":'.encode()
            if file.read(len(magic)) != magic:
                raise ValueError(f"{path} wasn't written by an mpcomm client")
            snapshot = _check_snapshot(json.loads(magic + file.readline()))
            if "state" not in snapshot:
                if not hasattr(self._state, "read_snapshot"):
                    raise ValueError("the snapshot is binary, and the state has no read_snapshot")
                self._state.read_snapshot(file)
        return snapshot

    def _abort(self, reason: str) -> None:
        """Kills the member, since a program with the wrong state must not answer calls or give snapshots."""
        traceback.print_exc()  # The program may not be reading events.
        self._is_aborted, self._has_left, self.is_ready = True, False, False
        self._end = reason
        self._events.clear()
        self._transport.close()

    def _send(self, message: str) -> int:
        self._write({"multicast": message})
        self._sent += 1
        return self._sent

    def _send_calls(self, is_forced: bool = False) -> None:
        while self._unsent_calls and self._end is None and (is_forced or not self._busy):
            call = self._unsent_calls.popleft()
            if not call.future.cancelled():
                self._sent_calls[self._send(call.message)] = call

    def _error(self) -> MemberError:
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
        if self._end is not None:
            raise self._error()
        self._input.write(_to_json(request).encode() + b"\n")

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
        lines, _, rest = b"".join(self._piece).rpartition(b"\n")
        self._piece = [rest]
        self._has_begun = True
        for event in json.loads(b"[%b]" % lines.replace(b"\n", b",")):  # One call is faster than one per line.
            if self._is_aborted:
                return
            if event["event"] == "pause":
                self._busy.add("group")
            elif event["event"] == "resume":
                self._busy.discard("group")
                self._send_calls()
                self._changed.set()
            elif self._state is None or self._process(event):
                self._events.append(event)
                self._has_left = event["event"] == "left"
                if event.get("fatal"):
                    self._failure = event["reason"]
        if self._state is not None:  # The messages are applied already, so there is no backlog to limit.
            if self._events:
                self._changed.set()
            return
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
        self._send_calls()
        self._changed.set()

    def connection_lost(self, error: Exception | None) -> None:
        if not self._is_aborted:
            self._exit_code = self._transport.get_returncode()
            self._end = f"mpcomm member has ended with exit code {self._exit_code}"
            if self._failure is not None:
                self._end += f": {self._failure}"
        self.is_ready = False
        for call in (*self._sent_calls.values(), *self._unsent_calls):
            if not call.future.done():
                call.future.set_exception(self._error())
        for left in self._leaves:
            if left.cancelled():
                continue
            if self._has_left:
                left.set_result(None)
            else:
                left.set_exception(self._error())
        self._changed.set()


class _Call:
    """A request that waits for its result."""

    def __init__(self, request: str, id: str | None) -> None:
        self.message = _wrap(request, id)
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


class _RequestTable:
    """The latest request IDs, oldest first. It is part of the replicated state."""

    def __init__(self, rows: Any = ()) -> None:
        self._digests: OrderedDict[str, str] = OrderedDict()
        self._outcomes: OrderedDict[str, str] = OrderedDict()  # as JSON
        self._outcome_bytes = 0
        for id, digest, outcome in rows:
            self.add(id, digest, outcome)

    def __contains__(self, id: str) -> bool:
        return id in self._digests

    def add(self, id: str, digest: str, outcome: str) -> None:
        self._digests[id] = digest
        if len(self._digests) > REQUEST_IDS_MAX:
            self._outcome_bytes -= len(self._outcomes.pop(self._digests.popitem(last=False)[0], ""))
        if 0 < len(outcome) <= RESULT_BYTES_MAX:
            self._outcomes[id] = outcome
            self._outcome_bytes += len(outcome)
        while self._outcome_bytes > RESULT_BYTES_MAX:
            self._outcome_bytes -= len(self._outcomes.popitem(last=False)[1])

    def outcome(self, id: str, digest: str) -> dict[str, Any]:
        if self._digests[id] != digest:
            return {"id-reused": True}
        return json.loads(self._outcomes.get(id, "{}"))

    def rows(self) -> list[tuple[str, str, str]]:
        return [(id, digest, self._outcomes.get(id, "")) for id, digest in self._digests.items()]


def _wrap(text: str, id: str | None) -> str:
    """Returns the message for a text. One that looks like an envelope gets an envelope without an ID."""
    if id is not None and not (isinstance(id, str) and re.fullmatch("[ -~]{1,255}", id)):
        raise ValueError("a request ID must have 1 to 255 printable ASCII characters")
    if id is not None or text.startswith(_CALL_PREFIX):
        text = _CALL_PREFIX + (id or "") + "\0" + text
    if len(text.encode()) > LONGEST:
        raise ValueError(f"a message has at most {LONGEST} bytes")  # It would have no number.
    return text


def _unwrap(event: dict[str, Any]) -> tuple[str, str]:
    """Removes the envelope from a `deliver` event. Returns the ID and the request's digest, or empty strings."""
    if "text" in event:
        header = _CALL_HEADER.match(event["text"])
        if header is None:
            return "", ""
        event["text"] = event["text"][header.end():]
        request = event["text"].encode()
    elif event["base64"].startswith(_CALL_PREFIX_BASE64):
        message = binascii.a2b_base64(event["base64"])
        header = _CALL_HEADER.match(message.decode("latin-1"))
        if header is None:
            return "", ""
        request = message[header.end():]
        event["base64"] = binascii.b2a_base64(request, newline=False).decode()
    else:
        return "", ""
    from hashlib import sha256  # Only programs that use IDs pay for this import.

    return header[1], sha256(request).hexdigest()[:16]


def _encode_outcome(outcome: dict[str, Any]) -> str:
    try:
        return _to_json(outcome)
    except (TypeError, ValueError) as error:
        print(f"mpcomm: warning: the result of a call with an ID must be a JSON value: {error}", file=sys.stderr)
        return ""


def _is_wrapped(snapshot: Any) -> bool:
    return isinstance(snapshot, dict) and _SNAPSHOT_KEY in snapshot


def _check_snapshot(snapshot: dict[str, Any]) -> dict[str, Any]:
    if snapshot[_SNAPSHOT_KEY] != 1:
        raise ValueError(f"the snapshot has format {snapshot[_SNAPSHOT_KEY]}, but this client reads format 1")
    if not isinstance(snapshot.get("calls"), list):
        raise ValueError("the snapshot has no list of calls")
    return snapshot
