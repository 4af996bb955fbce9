"""Persistent multicast: `persistent.py coordinator|participant CONFIG [TRAIT...]`."""

import socket
import sys
import threading
import time

role, config, *traits = sys.argv[1:]
with open(config) as file:
    settings = file.read().split()
common_backlog = []


def send(address, line):
    """Returns once the receiver has handled the line."""
    with socket.create_connection(address) as connection:
        connection.sendall(f"{line}\n".encode())
        connection.recv(1)


class Member:
    def __init__(self):
        self.address = None
        self.left_at = time.monotonic()
        self.backlog = common_backlog if "one-backlog" in traits else []

    def deliver(self, message):
        try:
            send(self.address, message)
        except OSError:
            pass  # Only a participant with a bug has closed its port.


def coordinate(port, td):
    members = {}
    slot = {}
    server = socket.create_server(("", port))
    while True:
        connection, (host, _) = server.accept()
        with connection:
            name, command, argument = connection.makefile().readline().rstrip("\n").split(" ", 2)
            if command == "msend" and "throws" in traits:
                threading.Thread(target=multicast, args=[members]).start()
            elif command == "msend" and "one-slot" in traits:
                if slot.get("sender") == name:
                    slot["timer"].join()
                timer = threading.Timer(0.1, empty_slot, [slot, members, td])
                slot.update(sender=name, message=argument, timer=timer)
                timer.start()
            elif command == "msend":
                multicast(members, name, argument, td)
            elif command == "register":
                come_online(members.setdefault(name, Member()), (host, int(argument)), td)
            elif command == "reconnect":
                come_online(members[name], (host, int(argument)), td)
            elif command == "disconnect" or "keeps-members" in traits:
                members[name].address = None
                members[name].left_at = time.monotonic()
                if "clears-all-backlogs" in traits:
                    for member in members.values():
                        member.backlog.clear()
            else:
                del members[name]


def empty_slot(slot, members, td):
    if message := slot.pop("message", None):
        multicast(members, slot["sender"], message, td)


def multicast(members, sender, message, td):
    now = time.monotonic()
    for name, member in members.items():
        if name == sender and "skips-sender" in traits:
            continue
        if member.address is not None:
            member.deliver(message)
        elif "no-backlog" not in traits and (now, message) not in member.backlog:
            if "td-at-msend" in traits:
                member.backlog = [entry for entry in member.backlog if now - entry[0] <= td]
            if "last-message-only" in traits:
                member.backlog.clear()
            member.backlog.append((now, message))


def age_of(sent_at, member):
    now = time.monotonic()
    if "ignores-td" in traits or "td-at-msend" in traits:
        return 0
    if "td-of-absence" in traits:
        return now - member.left_at
    if "td-from-disconnect" in traits:
        return sent_at - member.left_at
    return int(now - sent_at) if "whole-seconds" in traits else now - sent_at


def come_online(member, address, td):
    member.address = address
    for sent_at, message in member.backlog[:: -1 if "replays-newest-first" in traits else 1]:
        if age_of(sent_at, member) <= td:
            member.deliver(message)
    if "keeps-backlog" not in traits:
        member.backlog.clear()


def receive(server, log):
    while True:
        try:
            connection, _ = server.accept()
        except OSError:
            return
        with connection, open(log, "r+") as file:
            earlier, line = file.read(), connection.makefile().readline()
            file.seek(0)
            file.write(line + earlier if "prepends" in traits else earlier + line)


def participate(name, log, coordinator):
    open(log, "w").close()
    servers = []
    for line in sys.stdin:
        command, _, argument = line.strip().partition(" ")
        if "sleeps" in traits:
            time.sleep(0.5)
        if command == "register" and servers and "registers-once" in traits:
            continue
        if command in ("register", "reconnect"):
            try:
                servers.append(socket.create_server(("", int(argument))))
            except OSError as error:
                print(error)
                continue
            threading.Thread(target=receive, args=(servers[-1], log), daemon=True).start()
        send(coordinator, f"{name} {command} {argument}")
        if command in ("deregister", "disconnect") and "keeps-port" not in traits:
            if "closes-late" in traits:
                time.sleep(1)
            if "no-shutdown" not in traits:
                servers[-1].shutdown(socket.SHUT_RDWR)
            servers[-1].close()
        if command == "deregister" and "exits-at-deregister" in traits:
            return
        if command == "disconnect" and "exits-at-disconnect" in traits:
            return


if role == "coordinator":
    coordinate(int(settings[0]), int(settings[1]))
else:
    participate(settings[0], settings[1], (settings[2], int(settings[3])))
