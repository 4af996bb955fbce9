"""A token ring: `tokenring.py PORT NEXT NEXT_PORT [TRAIT...]`."""

import socket
import sys
import threading
import time

port, next_host, next_port, *traits = sys.argv[1:]
sock = socket.socket(type=socket.SOCK_DGRAM)
sock.bind(("", int(port)))
unlocked = threading.Event()
unlocked.set()
PACES = {"no-pause": 0, "three-seconds": 3, "five-seconds": 5}
pace = next((PACES[trait] for trait in traits if trait in PACES), 0.2)
log = sys.stderr if "stderr" in traits else sys.stdout


def pass_on(token):
    sock.sendto(str(token).encode(), (next_host, int(next_port)))


def read_commands():
    for line in sys.stdin:
        command = line.strip()
        if "verbose" in traits:
            print("Command:", command)
        if command == "start":
            pass_on(1)
            if "two-tokens" in traits:
                pass_on(1)
        elif command == "lock" and "ignores-lock" not in traits:
            unlocked.clear()
        elif command == "unlock":
            unlocked.set()
            if "unlock-makes-a-token" in traits:
                pass_on(1)


threading.Thread(target=read_commands, daemon=True).start()
while True:
    token = int(sock.recv(99))
    print(f"Token {token}", file=log)
    if "erases-lock" in traits:
        unlocked.wait()
        time.sleep(1)  # Like a slow connection, after which the flag is reset.
        unlocked.set()
    if "needs-the-token" in traits:
        unlocked.set()
        time.sleep(1)
    time.sleep(pace)
    was_locked = not unlocked.is_set()
    if "one-round" in traits and token == 3 or "drops-token" in traits and was_locked:
        continue
    unlocked.wait()
    pass_on(token + 1)
    if "stays-locked" in traits and was_locked:
        unlocked.clear()
    if "verbose" in traits:
        time.sleep(0.15)  # Like the wait for an acknowledgement.
        print("Passed on")
