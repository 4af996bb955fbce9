"""Ordered multicast, with the original assignment's roles: `multicast.py ROLE [TRAIT...]`.

The first peer is the sequencer.
"""

import json
import socket
import sys
import threading
import time
from urllib.request import urlopen

import constMP

role, *traits = sys.argv[1:]
MANAGER = (constMP.GROUPMNGR_ADDR, 5680)
if "own-addresses" in traits:
    MANAGER = ("198.51.100.1", 5680)
SERVER = (constMP.SERVER_ADDR, 5678)
PEER_PORT = 6789
sock = socket.socket(type=socket.SOCK_DGRAM)


def send(message, hosts):
    for host in hosts:
        sock.sendto(json.dumps(message).encode(), (host, PEER_PORT))


def receive():
    return json.loads(sock.recv(9999))


def call_manager(address):
    if "own-addresses" in traits:
        socket.create_connection(MANAGER)
    sock.sendto(json.dumps(address).encode(), MANAGER)
    return receive()


def poll_manager():
    own_sock = socket.socket(type=socket.SOCK_DGRAM)
    while True:
        own_sock.sendto(b"null", MANAGER)
        time.sleep(0.5)


def manage():
    sock.bind(("", MANAGER[1]))
    peers = []
    while True:
        data, client = sock.recvfrom(99)
        if address := json.loads(data):
            peers.append(address)
        sock.sendto(json.dumps(peers).encode(), client)


def serve():
    server = socket.create_server(("", SERVER[1]))
    if "broken-server" in traits:
        raise ValueError("no peer is started")
    peers = call_manager(None)
    send(["start", int(input()), peers], peers)
    for _ in peers:
        stream = server.accept()[0].makefile()
        json.loads(stream.read(1448 if "one-recv" in traits else -1))


def run_peer():
    sock.bind(("", PEER_PORT))
    if "registers-late" in traits:
        time.sleep(12)
    if "calls-twice" in traits:
        call_manager(None)
    address = urlopen("https://api.ipify.org").read().decode()
    if "never-registers" not in traits:
        call_manager(address)
    print("Bereit" if "own-prompt" in traits else "Waiting for signal")
    if "polls" in traits:
        threading.Thread(target=poll_manager, daemon=True).start()
    early = []
    while (message := receive())[0] != "start":
        early.append(message)
    _, count, peers = message
    texts = [f"message {number} of {address}" for number in range(count)]
    for text in texts:
        if "no-ordering" in traits:
            send(["ordered", text], peers)
        else:
            send(["new", text], peers[:1])
    log = []
    while len(log) < count * constMP.N:
        kind, text = early.pop(0) if early else receive()
        if kind == "new":
            send(["ordered", text], peers)
        else:
            log.append(text)
    if "own-first" in traits:
        log.sort(key=lambda text: text not in texts)
    if address == peers[1] and "duplicates" in traits:
        log.append(log[0])
    if address == peers[1] and "loses-one" in traits or "all-lose-one" in traits:
        log.pop()
    if "sorts-at-the-end" in traits:
        log.sort()
    with socket.create_connection(SERVER) as connection:
        connection.sendall(json.dumps(log).encode())
    if "no-log-file" not in traits:
        with open("logfile0.log", "w") as file:
            file.write("\n".join(log))


{"manager": manage, "peer": run_peer, "server": serve}[role]()
