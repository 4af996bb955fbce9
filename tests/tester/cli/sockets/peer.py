"""Sends two messages to each peer, and delivers all in sorted order. Further arguments are flaws."""

import socket
import sys
import threading

name, machines, *flaws = sys.argv[1:]
with open(machines) as lines:
    peers = [line.split()[0] for line in lines]
own = [f"{name} says <b>{seq}</b>" for seq in (1, 2)]
server = socket.create_server(("0.0.0.0", 5000))


def send(peer):
    for _ in range(1200):
        try:
            with socket.create_connection((peer, 5000)) as connection:
                return connection.sendall("\n".join(own).encode())
        except ConnectionRefusedError:
            threading.Event().wait(0.05)


if "debug" in flaws:
    print(f"{name} is listening", flush=True)
others = [peer for peer in peers if peer != name]
for peer in others:
    send("localhost" if "localhost" in flaws else peer)
messages = own + [line.strip() for _ in others for line in server.accept()[0].makefile()]
print("\n".join(messages if "unordered" in flaws else sorted(messages)), flush=True)
print("done", file=sys.stderr, flush=True)
if "endless" in flaws:
    threading.Event().wait()
