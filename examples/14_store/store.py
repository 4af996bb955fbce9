#!/usr/bin/env python3
"""A key-value store with replicas: each answers over HTTP, and goes on when others are killed.

    store.py 127.0.0.1:8001 --manager 127.0.0.1:5678 --group store --bootstrap always
    store.py 127.0.0.1:8001 --machines machines.txt --name ada --data ada.data

    curl -X PUT -d blue http://127.0.0.1:8001/sky
    curl -i http://127.0.0.1:8001/sky
    curl -X DELETE http://127.0.0.1:8001/sky

Each value has an ETag. With `If-Match: ETAG`, PUT and DELETE change only what nobody has changed since,
and with `If-None-Match: *`, PUT writes only what isn't there; otherwise the answer is 412. After 503,
nothing has changed; after 504, this replica can't know whether the request takes effect.

A PUT or DELETE with an `Idempotency-Key` header is safe to retry at any replica: it takes effect once,
and each retry gets the first answer. Using the key for a different request gets 422. After 100,000 other
keys, both get 504. The store remembers every key for good, so a caller should number its keys, as in
`mpcomm:CALLER:1`, with a CALLER that is never used again, such as a UUID. Other keys take 12 bytes each.

With `--data`, the values survive when all replicas stop. If the member fails, the store exits with its code.

Writes are multicast, and answered when they are delivered, so all replicas do the same in the same order.
What comes at the same time travels together. A GET waits for `read`, and so sees every write before it.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import re
import signal
import sys
from typing import Any, Optional

import mpcomm

LONGEST = 900_000  # A message has at most 1,000,000 bytes.
HEADER = re.compile(rb"\r\n(connection|content-length|expect|idempotency-key|if-match|if-none-match"
                    rb"|transfer-encoding):[ \t]*([^\r]*)", re.I)
PHRASES = {100: "Continue", 200: "OK", 204: "No Content", 400: "Bad Request", 404: "Not Found",
           412: "Precondition Failed", 413: "Content Too Large", 422: "Unprocessable Content",
           501: "Not Implemented", 503: "Service Unavailable", 504: "Gateway Timeout"}
STATUS = {status: f"HTTP/1.1 {status} {phrase}\r\n" for status, phrase in PHRASES.items()}
CALL_ERROR_STATUS = {"id-reused": 422, "result-unknown": 504}

Request = tuple[str, str, str, Optional[str]]  # method, key, value, expected ETag

to_json = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode


def encoded_size(request: Request) -> int:
    """Returns an upper bound for a small request, since encoding a whole batch at once is much faster."""
    _, key, value, match = request
    length = len(key) + len(value) + len(match or "")
    return 6 * length + 32 if length < 1000 else len(to_json(request))


class Values:
    """The replicated state."""

    def __init__(self) -> None:
        self.values: dict[str, list[Any]] = {}  # [number of the change, value], since JSON has no tuples
        self.changes = 0

    def apply(self, message: dict[str, Any]) -> list[tuple[int, str, int]]:
        return [self.execute(*request) for request in json.loads(message["text"])]

    def snapshot(self) -> Any:
        return [self.changes, self.values]

    def restore(self, snapshot: Any) -> None:
        self.changes, self.values = snapshot

    def execute(self, method: str, key: str, value: str, match: str | None) -> tuple[int, str, int]:
        number, present = self.values.get(key, (0, ""))
        if method == "GET":
            return (200, present, number) if number else (404, "", 0)
        if match is not None and match != str(number):
            return 412, "", number
        self.changes += 1
        if method == "PUT":
            self.values[key] = [self.changes, value]
            return 204, "", self.changes
        return 204 if self.values.pop(key, None) else 404, "", 0


class Store:
    """The requests to this replica."""

    group: mpcomm.Group

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.values = Values()
        self.is_open = False
        self.stop_signal = 0
        self.batch: list[tuple[Client, Request]] = []
        self.batch_bytes = 0
        self.waiting: dict[asyncio.Future[Any], list[tuple[Client, Request]]] = {}  # by their call
        self.reading: dict[asyncio.Future[None], tuple[Client, Request]] = {}  # by their read

    def ask(self, client: Client, id: str | None, request: Request) -> None:
        if self.stop_signal:
            client.answer(503, "This replica is stopping\n")
        elif not self.is_open:
            client.answer(503, "This replica is cut off from the others\n")
        elif request[0] == "GET":
            self.read(client, request)
        elif (size := encoded_size(request)) > LONGEST:
            client.answer(413, "This is too long\n")
        elif id is not None:
            try:
                self.call([(client, request)], id)  # An ID stands for a whole message.
            except ValueError as error:
                client.answer(400, f"The Idempotency-Key is refused: {error}\n")
        else:
            if self.batch_bytes + size > LONGEST:
                self.send_batch()
            if not self.batch:
                self.loop.call_soon(self.send_batch)
            self.batch.append((client, request))
            self.batch_bytes += size + 1

    def read(self, client: Client, request: Request) -> None:
        try:
            read = self.group.read()
        except RuntimeError as error:
            return client.answer(501, f"{error}\n")
        self.reading[read] = client, request
        read.add_done_callback(self.answer_read)

    def answer_read(self, read: asyncio.Future[None]) -> None:
        client, request = self.reading.pop(read)
        if read.cancelled() or read.exception():
            client.answer(503, "This replica is cut off from the others\n")
        else:
            client.answer(*self.values.execute(*request))

    def send_batch(self) -> None:
        if self.batch:
            self.call(self.batch)
            self.batch, self.batch_bytes = [], 0

    def call(self, batch: list[tuple[Client, Request]], id: str | None = None) -> None:
        call = self.group.call(to_json([request for _, request in batch]), id)
        self.waiting[call] = batch
        call.add_done_callback(self.answer)

    def answer(self, call: asyncio.Future[Any]) -> None:
        batch = self.waiting.pop(call)
        try:
            answers = call.result()
        except mpcomm.CallError as error:
            answers = [(CALL_ERROR_STATUS[error.code], f"{error}\n")] * len(batch)
        except (asyncio.CancelledError, ConnectionError):
            answers = [(504, "This replica was cut off: this may take effect, or not\n")] * len(batch)
        for (client, _), answer in zip(batch, answers):
            client.answer(*answer)

    def leave(self, number: int) -> None:
        self.loop.remove_signal_handler(number)  # A second signal ends the store at once.
        self.stop_signal = number
        self.send_batch()
        self.group.leave()

    async def follow(self) -> None:
        async for event in self.group:
            if event["event"] == "view":
                self.is_open = True
                print("Replicas:", *sorted(event["members"]), flush=True)
            elif event["event"] == "cut-off":
                self.is_open = False
                for future in (*self.waiting, *self.reading):
                    future.cancel()


class Client(asyncio.Protocol):
    """A connection, which answers one request after the other."""

    def __init__(self, store: Store) -> None:
        self.store = store
        self.received = b""
        self.is_waiting = self.is_last = False

    def connection_made(self, transport: Any) -> None:
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.received += data
        if not self.is_waiting:
            self.read()

    def read(self) -> None:
        head, end, body = self.received.partition(b"\r\n\r\n")
        headers = {name.lower(): value.decode("latin-1") for name, value in HEADER.findall(head)}
        try:
            length = int(headers.get(b"content-length", 0))
            if len(head) + length > LONGEST:
                return self.refuse(413)
            if not end or len(body) < length:
                if b"expect" in headers:
                    self.transport.write(STATUS[100].encode() + b"\r\n")
                return
            method, key, version = head[:head.find(b"\r")].decode("latin-1").split(" ")
        except ValueError:
            return self.refuse(400)
        if method not in ("GET", "PUT", "DELETE") or b"transfer-encoding" in headers:
            return self.refuse(501)
        self.received = body[length:]
        self.is_waiting = True
        self.is_last = version == "HTTP/1.0" or headers.get(b"connection", "").lower() == "close"
        match = "0" if b"if-none-match" in headers else headers.get(b"if-match", "").strip('"') or None
        id = headers.get(b"idempotency-key")
        self.store.ask(self, id, (method, key, body[:length].decode("latin-1"), match))

    def refuse(self, status: int) -> None:
        self.received, self.is_last = b"", True
        self.answer(status)

    def answer(self, status: int, body: str = "", number: int = 0) -> None:
        tag = f'ETag: "{number}"\r\n' if number else ""
        length = "" if status == 204 else f"Content-Length: {len(body)}\r\n"
        self.transport.write(f"{STATUS[status]}{tag}{length}\r\n{body}".encode("latin-1"))
        self.is_waiting = False
        if self.is_last:
            self.transport.close()
        elif self.received:
            self.read()


async def main(address: str, *options: str) -> int:
    store, (host, port) = Store(), address.rsplit(":", 1)
    await store.loop.create_server(lambda: Client(store), host, int(port))
    store.group = await mpcomm.join(*options, state=store.values)
    with contextlib.suppress(NotImplementedError):  # On Windows, signals can't be caught.
        for number in (signal.SIGTERM, signal.SIGINT):
            store.loop.add_signal_handler(number, store.leave, number)
    await store.follow()
    if not store.stop_signal:
        raise ConnectionError("this replica has left the group")
    return 128 + store.stop_signal


if __name__ == "__main__":
    if len(sys.argv) < 3 or not sys.argv[1].rpartition(":")[2].isdigit():
        sys.exit("Usage: store.py HOST:PORT OPTIONS, with the options of mpcomm member")
    try:
        sys.exit(asyncio.run(main(*sys.argv[1:])))
    except mpcomm.MemberError as error:
        print(f"store.py: {error}", file=sys.stderr)
        sys.exit(max(error.exit_code, 1))
    except OSError as error:
        sys.exit(f"store.py: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
