"""A program that multicasts as fast as its member takes it, while all other members' programs do too.

python3 flood.py NODE MEMBERS MESSAGES BYTES COMMAND [ARG...]

Prints one line of JSON when everything is delivered, and stays for the others until its input ends.
It parses no delivery as JSON, so that the members have the processors.
"""

import json
import os
import subprocess
import sys
import threading
import time
import zlib

BATCH = 50
DELIVER = b'{"event":"deliver"'

node, members, messages, payload_bytes = map(int, sys.argv[1:5])
member = subprocess.Popen(sys.argv[5:], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)


def multicast():
    line = b'{"multicast":"' + payload_bytes * b"x" + b'"}\n'
    for sent in range(0, messages, BATCH):
        rest = memoryview(line * min(BATCH, messages - sent))
        while rest:
            rest = rest[member.stdin.write(rest):]


# Unbuffered, so nothing behind the view is lost.
is_ready = is_complete = False
while not (is_ready and is_complete):
    event = json.loads(member.stdout.readline())
    is_ready |= event["event"] == "ready"
    is_complete |= len(event.get("members", [])) == members
threading.Thread(target=multicast, daemon=True).start()

delivered, checksum, first_at, rest = 0, 0, None, b""
while delivered < members * messages:
    chunk = os.read(member.stdout.fileno(), 1 << 20)
    if not chunk:
        sys.exit("flood.py: the member has ended")
    first_at = first_at or time.perf_counter()
    *lines, rest = (rest + chunk).split(b"\n")
    # Without their texts, and without the mark on a member's own.
    heads = [line[:line.index(b',"', line.index(b'"seq"'))] for line in lines if line.startswith(DELIVER)]
    delivered += len(heads)
    checksum = zlib.crc32(b"".join(heads), checksum)
per_second = delivered / (time.perf_counter() - first_at)
print(json.dumps({"node": node, "delivered": delivered, "perSecond": per_second, "order": str(checksum)}),
      flush=True)
sys.stdin.read()
