"""A program that multicasts as fast as its member takes it, while all other members' programs do too.

python3 flood.py NODE MEMBERS MESSAGES SECONDS BYTES COMMAND [ARG...]

Multicasts MESSAGES messages, or as many as it can in SECONDS. COMMAND must have `--format msgpack`.
Prints one line of JSON when everything is delivered, and stays for the others until its input ends.
It decodes only the start of each delivery, so that the members have the processors.
"""

import json
import os
import re
import struct
import subprocess
import sys
import threading
import time
import zlib

BATCH = 50
LENGTH = struct.Struct(">I")
# The sender and the number, but not the mark on a member's own messages.
DELIVER = re.compile(rb".\xa5event\xa7deliver\xa6sender(\xa2..\xa3seq(?:\xcc.|\xcd..|\xce....|.))", re.S)
# Each program's last message, which isn't counted.
END = b"end"

node, members, messages, seconds, payload_bytes = map(int, sys.argv[1:6])
member = subprocess.Popen(sys.argv[6:], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
sent = 0


def frame_of(payload):
    body = b"\x81\xa9multicast\xc5" + struct.pack(">H", len(payload)) + payload
    return LENGTH.pack(len(body)) + body


def write(frames):
    rest = memoryview(frames)
    while rest:
        rest = rest[member.stdin.write(rest):]


def multicast():
    global sent
    frame, ends_at = frame_of(payload_bytes * b"x"), time.perf_counter() + seconds
    while sent < messages and time.perf_counter() < ends_at:
        count = min(BATCH, messages - sent)
        write(frame * count)
        sent += count
    write(frame_of(END))


def read_events():
    rest = b""
    while chunk := os.read(member.stdout.fileno(), 1 << 20):
        data, at = rest + chunk, 0
        while (start := at + LENGTH.size) <= len(data):
            end = start + LENGTH.unpack_from(data, at)[0]
            if end > len(data):
                break
            yield data[start:end]
            at = end
        rest = data[at:]
    sys.exit("flood.py: the member has ended")


events = read_events()
is_ready = is_complete = False
while not (is_ready and is_complete):
    event = next(events)
    is_ready |= b"\xa5event\xa5ready" in event
    is_complete |= b"\xa7members" + bytes([0x90 + members]) in event
threading.Thread(target=multicast, daemon=True).start()

delivered, ended, checksum, first_at = 0, 0, 0, None
while ended < members:
    event = next(events)
    if head := DELIVER.match(event):
        first_at = first_at or time.perf_counter()
        checksum = zlib.crc32(head[1], checksum)
        if event.endswith(END):
            ended += 1
        else:
            delivered += 1
per_second = delivered / (time.perf_counter() - first_at)
print(json.dumps({"node": node, "sent": sent, "delivered": delivered, "perSecond": per_second,
                  "order": str(checksum)}), flush=True)
sys.stdin.read()
