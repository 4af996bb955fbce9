"""Ordered multicast, with the original assignment's roles: `multicast.py ROLE [TRAIT...]`.

The first peer is the sequencer, unless a trait selects Lamport's algorithm or a token.
"""

import json
import queue
import random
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
inbox, early, outboxes = queue.Queue(), [], {}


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


def send_to_peers(message, hosts):
    if "tcp" not in traits:
        return send(message, hosts)
    for host in hosts:
        if host not in outboxes:
            outboxes[host] = queue.Queue()
            threading.Thread(target=write_stream, args=(host,), daemon=True).start()
        outboxes[host].put(message)


def write_stream(host):
    connection = socket.create_connection((host, PEER_PORT))
    while True:
        connection.sendall(json.dumps(outboxes[host].get()).encode() + b"\n")


def accept(listener):
    while True:
        threading.Thread(target=read_stream, args=(listener.accept()[0],), daemon=True).start()


def read_stream(connection):
    for line in connection.makefile():
        inbox.put(json.loads(line))


def read_datagrams():
    while True:
        inbox.put(receive())


def take(kind, count):
    """Waits for messages of one kind, and keeps the others for later."""
    while len(taken := [message for message in early if message[0] == kind]) < count:
        early.append(inbox.get())
    early[:] = [message for message in early if message[0] != kind]
    return taken


def submit(texts):
    for text in texts:
        if "at-once" not in traits:
            time.sleep(random.uniform(0.01, 0.1))
        inbox.put(["submit", text])


class Peer:
    def __init__(self, address, peers):
        self.address, self.peers, self.log = address, peers, []

    def step(self):
        try:
            kind, *fields = early.pop(0) if early else inbox.get(timeout=0.1)
        except queue.Empty:
            return
        getattr(self, "on_" + kind)(*fields)


class Sequencer(Peer):
    def on_submit(self, text):
        if "no-ordering" in traits:
            self.on_new(text)
        else:
            send_to_peers(["new", text], self.peers[:1])

    def on_new(self, text):
        send_to_peers(["ordered", text], self.peers)

    def on_ordered(self, text):
        self.log.append(text)


class Token(Peer):
    """The token's holder numbers its waiting messages."""

    def __init__(self, address, peers):
        super().__init__(address, peers)
        self.waiting, self.held = [], {}
        if address == peers[0]:
            inbox.put(["token", 0])

    def on_submit(self, text):
        self.waiting.append(text)

    def on_token(self, number):
        for number, text in enumerate(self.waiting, number + 1):
            send_to_peers(["numbered", number, text], self.peers)
        self.waiting = []
        successor = self.peers[self.peers.index(self.address) - 1]
        send_to_peers(["token", number], [successor])

    def on_numbered(self, number, text):
        self.held[number] = text
        while len(self.log) + 1 in self.held:
            self.log.append(self.held[len(self.log) + 1])


class Lamport(Peer):
    """Delivers the head of the queue once all peers have acknowledged it."""

    def __init__(self, address, peers):
        super().__init__(address, peers)
        self.clock, self.queue, self.acks = 0, [], {}

    def on_submit(self, text):
        self.clock += 1
        send_to_peers(["data", self.clock, self.address, text], self.peers)

    def on_data(self, timestamp, sender, text):
        if "never-merges" not in traits:
            self.clock = max(self.clock, timestamp)
        self.queue.append((timestamp, sender, text, time.monotonic()))
        self.queue.sort(key=lambda entry: entry[:1 if "ties-by-arrival" in traits else 2])
        send_to_peers(["ack", text], self.peers)

    def on_ack(self, text):
        self.acks[text] = self.acks.get(text, 0) + 1

    def is_stable(self, entry):
        *_, text, arrived_at = entry
        if "timer" in traits:
            return time.monotonic() > arrived_at + 1
        needed = len(self.peers)
        if "majority" in traits:
            needed = needed // 2 + 1
        if "one-ack-short" in traits:
            needed -= 1
        return self.acks.get(text, 0) >= needed

    def step(self):
        super().step()
        for entry in list(self.queue):
            if self.is_stable(entry):
                self.queue.remove(entry)
                self.log.append(entry[2])
            elif "past-the-head" not in traits:
                break


def run_peer():
    sock.bind(("", PEER_PORT))
    listener = socket.create_server(("", PEER_PORT))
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
    if "tcp" in traits:
        threading.Thread(target=accept, args=(listener,), daemon=True).start()
    threading.Thread(target=read_datagrams, daemon=True).start()
    _, count, peers = take("start", 1)[0]
    if "handshake" in traits:
        send_to_peers(["ready"], peers)
        take("ready", len(peers))
    texts = [f"message {number} of {address}" for number in range(count)]
    threading.Thread(target=submit, args=(texts,), daemon=True).start()
    order = Lamport if "lamport" in traits else Token if "token" in traits else Sequencer
    peer = order(address, peers)
    log = peer.log
    while len(log) < count * constMP.N:
        peer.step()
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
    while True:  # The others may still need this peer.
        peer.step()


{"manager": manage, "peer": run_peer, "server": serve}[role]()
