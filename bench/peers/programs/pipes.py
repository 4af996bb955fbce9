"""A program that only measures: starts a member, waits until all are there, and says what it took.

python3 pipes.py MEMBERS MESSAGES COMMAND [ARG...]
"""

import json
import os
import subprocess
import sys
import threading
import time

members, messages, command = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:]
member = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
to_member, from_member = member.stdin.fileno(), member.stdout.fileno()


def write(lines):
    while lines:
        lines = lines[os.write(to_member, lines):]


def one_by_one(count):
    """Microseconds from each message to its own delivery."""
    times = []
    for _ in range(count):
        begin = time.perf_counter_ns()
        write(b'{"multicast":"twenty bytes of text"}\n')
        os.read(from_member, 65536)
        times.append((time.perf_counter_ns() - begin) / 1000)
    return sorted(times)


def at_once(count):
    """Messages a second of 100 bytes each, written as fast as they are taken."""
    some = (b'{"multicast":"' + 100 * b"x" + b'"}\n') * 500
    begin = time.perf_counter()
    writer = threading.Thread(target=lambda: [write(some) for _ in range(count // 500)])
    writer.start()
    rest, delivered = b"", 0
    while delivered < count // 500 * 500:
        read = rest + os.read(from_member, 1 << 20)
        end = read.rfind(b"\n") + 1
        delivered += read.count(b'{"event":"deliver"', 0, end)
        rest = read[end:]
    writer.join()
    return delivered / (time.perf_counter() - begin)


# Byte by byte: nothing behind the view may be lost.
line = b""
while line.count(b'"') == 0 or len(json.loads(line).get("members", [])) < members:
    line = b""
    while not line.endswith(b"\n"):
        line += os.read(from_member, 1)
one_by_one(2 * messages)  # The warm-up.
times = one_by_one(messages)
at_once(messages * 10)
print(json.dumps({
    "p50": times[len(times) // 2],
    "p99": times[len(times) * 99 // 100],
    "perSecond": at_once(messages * 50),
}), flush=True)
member.stdin.close()
member.wait()
