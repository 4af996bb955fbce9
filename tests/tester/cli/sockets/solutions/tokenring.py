"""A token ring: `tokenring.py PORT NEXT NEXT_PORT [BUG]`."""

import socket
import sys
import threading
import time

port, next_host, next_port, *bugs = sys.argv[1:]
sock = socket.socket(type=socket.SOCK_DGRAM)
sock.bind(("", int(port)))
unlocked = threading.Event()
unlocked.set()


def pass_on(token):
    sock.sendto(str(token).encode(), (next_host, int(next_port)))


def read_commands():
    for line in sys.stdin:
        command = line.strip()
        if command == "start":
            pass_on(1)
        elif command == "lock" and "ignores-lock" not in bugs:
            unlocked.clear()
        elif command == "unlock":
            unlocked.set()


threading.Thread(target=read_commands, daemon=True).start()
while True:
    token = int(sock.recv(99))
    print(f"Token {token}")
    time.sleep(0.2)
    if "one-round" in bugs and token == 3 or "drops-token" in bugs and not unlocked.is_set():
        continue
    unlocked.wait()
    pass_on(token + 1)
