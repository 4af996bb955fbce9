"""A chat with Lamport clocks, over FIFO links: `chat.py INDEX MACHINES [TRAIT...]`."""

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
if "tcp" in traits:
    sock = socket.create_server(("", peers[me][1]))
else:
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind(("", peers[me][1]))
events = queue.Queue()
clock = 0
held = []
acks = {}


def multicast(kind, text):
    global clock
    if kind == "text" or "never-merges" not in traits:
        clock += 1
    data = json.dumps([kind, time.time() if "wall-clock" in traits else clock, me, text]).encode()
    for peer in peers:
        if "tcp" in traits:
            with socket.create_connection(peer) as connection:
                connection.sendall(data)
        else:
            sock.sendto(data, peer)


def receive():
    while True:
        source = sock.accept()[0] if "tcp" in traits else sock
        events.put(json.loads(source.recv(2000)))


def read_lines():
    for line in sys.stdin:
        if "echoes" in traits:
            print("Sending", line.strip())
        events.put(["typed", 0, me, line.strip()])


def hold(timestamp, sender, text):
    held.append((timestamp, sender, text))
    held.sort(key=lambda entry: entry[0] if "no-tie-break" in traits else entry)
    if "timer" in traits or "long-timer" in traits:
        delay = 0.5 if "timer" in traits else 2
        threading.Timer(delay, events.put, [["timeout", 0, me, text]]).start()
    elif "no-acks" not in traits:
        multicast("ack", text)


def deliver():
    for entry in list(held):
        _, sender, text = entry
        if acks.get(text, 0) == len(peers) or "no-ordering" in traits:
            held.remove(entry)
            for _ in range(2 if "twice" in traits else 1):
                print(f"{sender}: {text}", file=sys.stderr if "stderr" in traits else sys.stdout)
        elif "past-the-head" not in traits:
            return


threading.Thread(target=read_lines, daemon=True).start()
threading.Thread(target=receive, daemon=True).start()
while True:
    kind, timestamp, sender, text = events.get()
    if "never-merges" not in traits:
        clock = max(clock, timestamp)
    if kind == "typed":
        multicast("text", text)
    elif kind == "text":
        hold(timestamp, sender, text)
    else:
        acks[text] = len(peers) if kind == "timeout" else acks.get(text, 0) + 1
    deliver()
