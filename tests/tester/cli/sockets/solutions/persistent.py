"""Persistent multicast: `persistent.py coordinator|participant CONFIG [BUG]`."""

import socket
import sys
import threading
import time

role, config, *bugs = sys.argv[1:]
with open(config) as file:
    settings = file.read().split()


def send(address, line):
    """Returns once the receiver has handled the line."""
    with socket.create_connection(address) as connection:
        connection.sendall(f"{line}\n".encode())
        connection.recv(1)


class Member:
    def __init__(self):
        self.address = None
        self.backlog = []

    def deliver(self, message):
        try:
            send(self.address, message)
        except OSError:
            pass  # Only a participant with a bug has closed its port.


def coordinate(port, td):
    members = {}
    server = socket.create_server(("", port))
    while True:
        connection, (host, _) = server.accept()
        with connection:
            name, command, argument = connection.makefile().readline().rstrip("\n").split(" ", 2)
            if command == "msend":
                multicast(members, name, argument)
            elif command == "register":
                come_online(members.setdefault(name, Member()), (host, int(argument)), td)
            elif command == "reconnect":
                come_online(members[name], (host, int(argument)), td)
            elif command == "disconnect" or "keeps-members" in bugs:
                members[name].address = None
            else:
                del members[name]


def multicast(members, sender, message):
    for name, member in members.items():
        if name == sender and "skips-sender" in bugs:
            continue
        if member.address is not None:
            member.deliver(message)
        elif "no-backlog" not in bugs:
            member.backlog.append((time.monotonic(), message))


def come_online(member, address, td):
    member.address = address
    for sent_at, message in member.backlog[:: -1 if "reverses" in bugs else 1]:
        if time.monotonic() - sent_at <= td or "ignores-td" in bugs:
            member.deliver(message)
    if "keeps-backlog" not in bugs:
        member.backlog = []


def receive(server, log):
    while True:
        try:
            connection, _ = server.accept()
        except OSError:
            return
        with connection, open(log, "a") as file:
            file.write(connection.makefile().readline())


def participate(name, log, coordinator):
    servers = []
    for line in sys.stdin:
        command, _, argument = line.strip().partition(" ")
        if command in ("register", "reconnect"):
            try:
                servers.append(socket.create_server(("", int(argument))))
            except OSError as error:
                print(error)
                continue
            threading.Thread(target=receive, args=(servers[-1], log), daemon=True).start()
        send(coordinator, f"{name} {command} {argument}")
        if command in ("deregister", "disconnect") and "keeps-port" not in bugs:
            servers[-1].shutdown(socket.SHUT_RDWR)
            servers[-1].close()


if role == "coordinator":
    coordinate(int(settings[0]), int(settings[1]))
else:
    participate(settings[0], settings[1], (settings[2], int(settings[3])))
