"""Sends datagrams at a steady rate, and prints the one-way delays of those it gets, in ms.

usage: paced_udp.py RECEIVER PER_SECOND SECONDS

It prints an empty line when it is ready, and starts at the end of its input. A delay ends at the
kernel's timestamp of the arrival, so it doesn't include this program's wait for a core.
"""

import socket
import struct
import sys
import time

PORT = 6789
SO_TIMESTAMPNS = 35
DRAIN_SECONDS = 0.5

receiver = (socket.gethostbyname(sys.argv[1]), PORT)
rate, seconds = float(sys.argv[2]), float(sys.argv[3])
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2**22)
udp.bind(("", PORT))
print(flush=True)
sys.stdin.read()

start, sent, delays = time.monotonic(), 0, []
while (elapsed := time.monotonic() - start) < seconds + DRAIN_SECONDS:
    while sent < rate * min(elapsed, seconds):
        udp.sendto(struct.pack("q92x", time.time_ns()), receiver)
        sent += 1
    try:
        while True:
            data, [(_, _, stamp)], _, _ = udp.recvmsg(100, 64, socket.MSG_DONTWAIT)
            whole, nanos = struct.unpack("qq", stamp)
            delays.append((whole * 10**9 + nanos - struct.unpack("q92x", data)[0]) / 1e6)
    except BlockingIOError:
        time.sleep(0.002)
print(delays)
