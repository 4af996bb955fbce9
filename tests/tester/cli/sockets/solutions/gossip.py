"""Gossip between neighbors: `gossip.py NAME MACHINES [BUG]`."""

import socket
import sys
import threading

me, machines, *bugs = sys.argv[1:]
with open(machines) as lines:
    entries = [line.replace(":", " ").split() for line in lines]
peers = {name: (host, int(port)) for name, host, port in entries}
sock = socket.socket(type=socket.SOCK_DGRAM)
sock.bind(("", peers[me][1]))
neighbors = set(peers) if "tells-everybody" in bugs else set()
known = set()


def spread(word):
    known.add(word)
    print(word)
    for name in list(neighbors):
        sock.sendto(f"word {word}".encode(), peers[name])


def read_commands():
    for line in sys.stdin:
        command, argument = line.split()
        if command == "add":
            neighbors.add(argument)
            sock.sendto(f"link {me}".encode(), peers[argument])
        elif not (known and "one-word" in bugs):
            spread(argument)


threading.Thread(target=read_commands, daemon=True).start()
while True:
    kind, argument = sock.recv(999).decode().split()
    if kind == "link":
        neighbors.add(argument)
    elif "one-hop" in bugs:
        print(argument)
    elif argument not in known:
        spread(argument)
