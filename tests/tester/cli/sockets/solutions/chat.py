"""A chat with Lamport clocks, over FIFO links: `chat.py INDEX MACHINES [TRAIT...]`.

It uses UDP, or with "tcp" one connection to each peer, or with "reconnects" one for each message.
"""

import json
import queue
import socket
import sys
import threading
import time

index, machines, *traits = sys.argv[1:]
me = int(index)
with open(machines) as lines:
    endpoints = [line.split()[1].split(":") for line in lines]
peers = [(host, int(port)) for host, port in endpoints]
is_tcp = "tcp" in traits or "reconnects" in traits
if is_tcp:
    sock = socket.create_server(("", peers[me][1]))
else:
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind(("", peers[me][1]))
TIMERS = {"timer": 0.5, "long-timer": 3, "ack-timeout": 5}
connections = {}
events = queue.Queue()
clock = 0
held = []
acks = {}
seen = set()


def start(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


def send(peer, data):
    if "tcp" in traits:
        if peer not in connections:
            connections[peer] = socket.create_connection(peer)
        connections[peer].sendall(data)
    elif "reconnects" in traits:
        try:
            with socket.create_connection(peer, 3 if "gives-up" in traits else None) as connection:
                connection.sendall(data)
        except OSError as error:
            if "exits" in traits:
                raise
            print(error, file=sys.stderr)
    else:
        sock.sendto(data, peer)
        if "resends" in traits:
            threading.Timer(1, sock.sendto, [data, peer]).start()


def multicast(kind, text):
    global clock
    clock += 1
    timestamp = time.time() if "wall-clock" in traits else clock
    for peer in peers:
        send(peer, json.dumps([kind, timestamp, me, text]).encode() + b"\n")


def read_connection(connection):
    if "no-framing" in traits:
        while data := connection.recv(2000):
            events.put(json.loads(data.split(b"\n")[0]))
    for line in connection.makefile():
        events.put(json.loads(line))


def receive():
    while True:
        if "tcp" in traits:
            start(read_connection, sock.accept()[0])
        elif "reconnects" in traits:
            read_connection(sock.accept()[0])
        else:
            events.put(json.loads(sock.recv(2000)))


def read_lines():
    for line in sys.stdin:
        if "echoes" in traits:
            print("Sending", line.strip())
        events.put(["typed", 0, me, line.strip()])


def show(sender, text):
    for _ in range(2 if "twice" in traits else 1):
        print(f"{sender}: {text}", file=sys.stderr if "stderr" in traits else sys.stdout)


def hold(timestamp, sender, text):
    held.append((timestamp, sender, text))
    held.sort(key=lambda entry: entry[0] if "no-tie-break" in traits else entry)
    if "drops-early-acks" in traits:
        acks[text] = set()
    for trait in TIMERS.keys() & traits:
        threading.Timer(TIMERS[trait], events.put, [["timeout", 0, me, text]]).start()
    if not {"no-acks", "timer", "long-timer"} & set(traits):
        multicast("ack", text)


def deliver():
    needed = 0 if "no-ordering" in traits else 2 if "majority" in traits else len(peers)
    for entry in list(held):
        _, sender, text = entry
        if len(acks.get(text, ())) >= needed:
            held.remove(entry)
            if not (sender == me and "own-first" in traits):
                show(sender, text)
        elif "past-the-head" not in traits:
            return


start(read_lines)
start(receive)
while True:
    kind, timestamp, sender, text = events.get()
    if (kind, sender, text) in seen:
        continue
    seen.add((kind, sender, text))
    if "never-merges" in traits:
        pass
    elif "only-counts" in traits:
        clock += 1
    else:
        clock = max(clock, timestamp)
    if kind == "typed":
        if "own-first" in traits:
            show(me, text)
        multicast("text", text)
    elif kind == "text":
        hold(timestamp, sender, text)
    elif kind == "ack":
        acks.setdefault(text, set()).add(sender)
    else:
        acks[text] = set(range(len(peers)))
    deliver()
