"""A token ring: `tokenring.py PORT NEXT_PORT [TRAIT...]`. It uses UDP by default."""

import queue
import random
import socket
import sys
import threading
import time

port, next_port, *traits = sys.argv[1:]
me = int(port) - 5000
successor = int(next_port) - 5000
if "backwards" in traits:
    successor = (me - 1) % 5
if "three-peers" in traits and me == 2:
    successor = 0
if "skips-a-peer" in traits and me == 1:
    successor = 3
if "misses-peer0" in traits and me == 4:
    successor = 1
is_tcp = "tcp" in traits or "tcp-per-hop" in traits
if is_tcp:
    sock = socket.create_server(("", int(port)))
else:
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind(("", int(port)))
connections = {}
sending = threading.Lock()
unlocked = threading.Event()
unlocked.set()
is_holding = threading.Event()
has_held = threading.Event()
typed = threading.Event()
tokens = queue.Queue()
PACES = {"no-pause": 0, "one-second": 1, "three-seconds": 3, "five-seconds": 5}
pace = next((PACES[trait] for trait in traits if trait in PACES), 0.2)
OWNERS = {"two-tokens": [2], "two-in-a-row": [1], "three-tokens": [2, 4]}
has_own_token = any(me in OWNERS.get(trait, []) for trait in traits)
LEASES = {"lock-expires": 10, "lock-expires-late": 30}
lease = next((LEASES[trait] for trait in traits if trait in LEASES), None)
log = sys.stderr if "stderr" in traits else sys.stdout


def say(line):
    log.write(line + "\n")


def send(peer, text):
    address, data = (f"peer{peer}", 5000 + peer), f"{text}\n".encode()
    if "tcp-per-hop" in traits:
        with socket.create_connection(address) as connection:
            connection.sendall(data)
    elif "tcp" in traits:
        with sending:
            if peer not in connections:
                connections[peer] = socket.create_connection(address)
            connections[peer].sendall(data)
    else:
        sock.sendto(data, address)


def pass_on(token):
    for peer in range(5) if "to-everybody" in traits else [successor]:
        if peer != me:
            send(peer, token)


def start():
    pass_on(1)
    if "together" in traits:
        pass_on(1)
    if "starts-twice" in traits:
        tokens.put(1)


def unlock():
    if "ignores-early-unlock" in traits and not is_holding.is_set():
        return
    if (
        "unlock-makes-a-token" in traits
        or "early-unlock-makes-a-token" in traits and not is_holding.is_set() and has_held.is_set()
        or "second-unlock-makes-a-token" in traits and unlocked.is_set()
    ):
        pass_on(1)
    unlocked.set()


def read_commands():
    locks = 0
    for line in sys.stdin:
        command = line.strip()
        if "verbose" in traits:
            say(f"Command: {command}")
        if unlocked.is_set():
            typed.set()
        if command == "start" and not {"other-commands", "starts-itself"} & set(traits):
            start()
        elif command == "lock" and "ignores-lock" not in traits:
            locks += 1
            if locks > 1 and "locks-once" in traits:
                continue
            typed.clear()
            unlocked.clear()
            if "lock-blocks" in traits:
                is_holding.wait()
        elif command == "unlock":
            unlock()


def receive(lines):
    for line in lines:
        if line == b"done\n":
            say("My successor is done")
        elif "thread-per-token" in traits:
            spawn(use_token, int(line))
        elif not ("merges" in traits and is_holding.is_set() and not unlocked.is_set()):
            tokens.put(int(line))


def listen():
    while is_tcp:
        spawn(receive, sock.accept()[0].makefile("rb"))
    receive(iter(lambda: sock.recv(99), None))


def take_token():
    """Peer 0 may replace a token that seems lost, but does so only once for each that it saw."""
    timeout = 30 if "regenerates-late" in traits else 8 if "regenerates" in traits else None
    try:
        return tokens.get(timeout=timeout if me == 0 else None)
    except queue.Empty:
        pass_on(1)
        return tokens.get()


def await_unlock():
    while "polls" in traits and not unlocked.is_set():
        time.sleep(1)
    if not unlocked.wait(lease):
        unlocked.set()


def use_token(token):
    global has_own_token
    is_holding.set()
    has_held.set()
    if has_own_token:  # It sets off when the ring has come to life.
        has_own_token = False
        threading.Timer(0 if "two-in-a-row" in traits else 3 * pace, tokens.put, [1]).start()
    if "prints-after" not in traits:
        say(f"Token {token}")
    if "serves-requests" in traits:
        for request in range(random.randrange(5)):
            say(f"Request {request}")
    if "erases-lock" in traits:
        unlocked.wait()
        time.sleep(0.4)  # Like a connection, after which the flag is reset.
        unlocked.set()
    if "needs-the-token" in traits:
        unlocked.set()
        time.sleep(1)
    if "checks-first" in traits:
        await_unlock()
        is_holding.clear()
    time.sleep(pace)
    was_locked = not unlocked.is_set()
    if "one-round" in traits and token == 5 or "drops-token" in traits and was_locked:
        return
    if not {"locks-late", "checks-first"} & set(traits):
        await_unlock()
    if "waits-for-a-command" in traits and was_locked:
        typed.wait()
    is_holding.clear()
    pass_on(token + 1)
    if "prints-after" in traits or "prints-twice" in traits:
        say(f"Token {token}")
    if "prints-late" in traits:
        threading.Timer(8, say, ["Waiting for the token"]).start()
    if "passes-twice" in traits and was_locked:
        pass_on(token + 1)
    if "replies-when-done" in traits:
        send((me - 1) % 5, "done")
    if "stays-locked" in traits and was_locked:
        unlocked.clear()
    if "verbose" in traits:
        time.sleep(0.15)  # Like the wait for an acknowledgement.
        say("Passed on")


def spawn(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


spawn(read_commands)
spawn(listen)
if "starts-itself" in traits and me == 0:
    threading.Timer(3, start).start()
while True:
    if "locks-late" in traits:
        unlocked.wait()
    use_token(take_token())
