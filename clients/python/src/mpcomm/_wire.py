"""Envelopes and snapshot records. See "Calls of the clients" in docs/reference/member-channel.md."""

from __future__ import annotations

import binascii
import json
import re
from hashlib import sha256
from typing import Any, BinaryIO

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


def encode_record(requests: dict[str, Any], **fields: str) -> str:
    """Returns a snapshot record. The values of `fields` are JSON already."""
    encoded = {_SNAPSHOT_KEY: "1", **{name: to_json(value) for name, value in requests.items()}, **fields}
    return "{" + ",".join(f'"{name}":{value}' for name, value in encoded.items()) + "}"


def read_record_line(file: BinaryIO) -> bytes:
    magic = f'{{"{_SNAPSHOT_KEY}":'.encode()
    if file.read(len(magic)) != magic:
        raise ValueError(f"{file.name} wasn't written by an mpcomm client")
    return magic + file.readline()
