"""A token ring: `tokenring.py PORT NEXT NEXT_PORT [TRAIT...]`."""

import queue
import socket
import sys
import threading
import time

port, next_host, next_port, *traits = sys.argv[1:]
me = int(port) - 5000
if "three-peers" in traits and me == 2:
    next_host, next_port = "peer0", "5000"
sock = socket.socket(type=socket.SOCK_DGRAM)
sock.bind(("", int(port)))
unlocked = threading.Event()
unlocked.set()
is_holding = threading.Event()
tokens = queue.Queue()
PACES = {"no-pause": 0, "one-second": 1, "three-seconds": 3, "five-seconds": 5}
pace = next((PACES[trait] for trait in traits if trait in PACES), 0.2)
OWNERS = {"two-tokens": [2], "two-in-a-row": [1], "three-tokens": [2, 4]}
has_own_token = any(me in OWNERS.get(trait, []) for trait in traits)
log = sys.stderr if "stderr" in traits else sys.stdout


def pass_on(token):
    sock.sendto(str(token).encode(), (next_host, int(next_port)))


def read_commands():
    for line in sys.stdin:
        command = line.strip()
        if "verbose" in traits:
            print("Command:", command)
        if command == "start" and "other-commands" not in traits:
            pass_on(1)
            if "together" in traits:
                pass_on(1)
            if "starts-twice" in traits:
                tokens.put((1, None))
        elif command == "lock" and "ignores-lock" not in traits:
            unlocked.clear()
            if "lock-blocks" in traits:
                is_holding.wait()
        elif command == "unlock" and (is_holding.is_set() or "ignores-early-unlock" not in traits):
            if "unlock-makes-a-token" in traits:
                pass_on(1)
            unlocked.set()


def receive():
    while True:
        data, sender = sock.recvfrom(99)
        if data == b"done":
            print("My successor is done")
        elif not ("merges" in traits and is_holding.is_set() and not unlocked.is_set()):
            tokens.put((int(data), sender))


def take_token():
    """Peer 0 may replace a token that seems lost, but does so only once for each that it saw."""
    timeout = 30 if "regenerates-late" in traits else 8 if "regenerates" in traits else None
    try:
        return tokens.get(timeout=timeout if me == 0 else None)
    except queue.Empty:
        pass_on(1)
        return tokens.get()


threading.Thread(target=read_commands, daemon=True).start()
threading.Thread(target=receive, daemon=True).start()
while True:
    if "locks-late" in traits:
        unlocked.wait()
    token, sender = take_token()
    is_holding.set()
    if has_own_token:  # It sets off when the ring has come to life.
        has_own_token = False
        threading.Timer(0 if "two-in-a-row" in traits else 3 * pace, tokens.put, [(1, sender)]).start()
    print(f"Token {token}", file=log)
    if "erases-lock" in traits:
        unlocked.wait()
        time.sleep(1)  # Like a slow connection, after which the flag is reset.
        unlocked.set()
    if "needs-the-token" in traits:
        unlocked.set()
        time.sleep(1)
    if "checks-first" in traits:
        unlocked.wait()
        is_holding.clear()
    time.sleep(pace)
    was_locked = not unlocked.is_set()
    if "one-round" in traits and token == 5 or "drops-token" in traits and was_locked:
        continue
    if not {"locks-late", "checks-first"} & set(traits):
        unlocked.wait()
    is_holding.clear()
    pass_on(token + 1)
    if "passes-twice" in traits and was_locked:
        pass_on(token + 1)
    if "replies-when-done" in traits:
        sock.sendto(b"done", sender)
    if "stays-locked" in traits and was_locked:
        unlocked.clear()
    if "verbose" in traits:
        time.sleep(0.15)  # Like the wait for an acknowledgement.
        print("Passed on")
