"""A chat with Lamport clocks, over FIFO links: `chat.py INDEX MACHINES [BUG]`."""

import json
import socket
import sys
import threading

index, machines, *bugs = sys.argv[1:]
me = int(index)
with open(machines) as lines:
    endpoints = [line.split()[1].split(":") for line in lines]
peers = [(host, int(port)) for host, port in endpoints]
sock = socket.socket(type=socket.SOCK_DGRAM)
sock.bind(("", peers[me][1]))
lock = threading.Lock()
clock = 0


def multicast(text, seen=0):
    global clock
    with lock:
        clock = max(clock, seen) + 1
        for peer in peers:
            sock.sendto(json.dumps([clock, me, text]).encode(), peer)


def read_lines():
    for line in sys.stdin:
        multicast(line.strip())


threading.Thread(target=read_lines, daemon=True).start()
latest = [0] * len(peers)
queue = []
while True:
    timestamp, sender, text = json.loads(sock.recv(2000))
    latest[sender] = timestamp
    if text is not None:
        queue = sorted([*queue, (timestamp, sender, text)])
        if "no-acks" not in bugs:
            multicast(None, timestamp)
    while queue and (queue[0][0] <= min(latest) or "no-ordering" in bugs):
        _, sender, text = queue.pop(0)
        for _ in range(2 if "twice" in bugs else 1):
            print(f"{sender}: {text}")
