"""Persistent multicast: `persistent.py coordinator|participant CONFIG [TRAIT...]`."""

import contextlib
import os
import socket
import sys
import threading
import time

role, config, *traits = sys.argv[1:]
with open(config) as file:
    settings = file.read().split()
members = {}
common_backlog = []
history = []
delivered = {}
slot = {}
lock = threading.Lock()


def send(address, text):
    """Returns once the receiver has handled the text."""
    with socket.create_connection(address) as connection:
        connection.sendall(f"{text}\n".encode())
        connection.shutdown(socket.SHUT_WR)
        connection.recv(1)


class Member:
    def __init__(self, name):
        self.delivered = delivered.setdefault(name, set())
        self.address = None
        self.connection = None
        self.is_online = False
        self.left_at = time.monotonic()
        self.backlog = common_backlog if "one-backlog" in traits else []

    def deliver(self, message):
        self.delivered.add(message)
        try:
            if self.connection is not None:
                self.connection.sendall(f"{message}\n".encode())
            else:
                send(self.address, message)
        except OSError:  # Only a program with a bug meets a closed port.
            if "error-ends-fan-out" in traits:
                raise

    def store(self, now, message):
        if "no-backlog" in traits or (now, message) in self.backlog:
            return
        if "td-at-msend" in traits:
            self.backlog = [entry for entry in self.backlog if now - entry[0] <= td]
        if "keyed-by-second" in traits:
            self.backlog = [entry for entry in self.backlog if int(entry[0]) != int(now)]
        if "keyed-by-millisecond" in traits:
            self.backlog = [entry for entry in self.backlog if f"{entry[0]:.3f}" != f"{now:.3f}"]
        if "last-message-only" in traits:
            self.backlog.clear()
        self.backlog.append((now, message))
        if "td-as-count" in traits or "ten-slots" in traits:
            del self.backlog[:-10]


def coordinate(port):
    server = socket.create_server(("", port))
    while True:
        connection, (host, _) = server.accept()
        if "threads" in traits:
            threading.Thread(target=serve, args=(connection, host)).start()
        else:
            serve(connection, host)


def serve(connection, host):
    with connection, contextlib.suppress(ConnectionRefusedError):
        line = connection.recv(128) if "small-recv" in traits else connection.makefile("rb").read()
        now = time.monotonic()
        name, command, argument = line.decode().rstrip("\n").split(" ", 2)
        if "finds-command-anywhere" in traits and "disconnect" in argument:
            command = "disconnect"
        if "acks-first" in traits:
            connection.sendall(b"!")
        if slot.get("sender") == name:
            slot["timer"].join()
        with lock:
            if command == "msend":
                handle_msend(name, argument, now)
            elif command in ("register", "reconnect"):
                come_online(name, command, (host, int(argument)), connection)
            elif name in members:
                leave(name, command)
        if "small-recv" in traits:
            connection.makefile("rb").read()


def handle_msend(name, message, now):
    if "throws" in traits:
        threading.Thread(target=multicast, args=[name]).start()
    elif "one-slot" in traits:
        slot.update(sender=name, message=message, timer=threading.Timer(0.05, empty_slot))
        slot["timer"].start()
    else:
        multicast(name, message, now)


def empty_slot():
    with lock:
        if message := slot.pop("message", None):
            multicast(slot["sender"], message, time.monotonic())


def multicast(sender, message, now):
    history.append((now, message))
    for name, member in list(members.items()):
        if name == sender and "skips-sender" in traits:
            continue
        if member.is_online:
            member.deliver(message)
        if not member.is_online or "online-before-replay" in traits and member.backlog:
            member.store(now, message)
        if not member.is_online and "offline-ends-fan-out" in traits:
            return


def leave(name, command):
    member = members[name]
    if command == "deregister" and "ignores-deregister" in traits:
        return
    if member.connection is not None:
        member.connection.close()
    member.is_online = False
    member.left_at = time.monotonic()
    if "clears-all-backlogs" in traits:
        for each in members.values():
            each.backlog.clear()
    if command == "deregister" and "keeps-members" not in traits:
        del members[name]


def age_of(sent_at, member):
    now = time.monotonic()
    if {"ignores-td", "td-at-msend", "td-as-count", "drops-one-expired"} & {*traits}:
        return 0
    if "td-of-absence" in traits:
        return now - member.left_at
    if "td-from-disconnect" in traits:
        return sent_at - member.left_at
    if "td-in-milliseconds" in traits:
        return (now - sent_at) * 1000
    if "td-in-minutes" in traits:
        return (now - sent_at) / 60
    return int(now - sent_at) if "whole-seconds" in traits else now - sent_at


def come_online(name, command, address, connection):
    member = members.setdefault(name, Member(name))
    if member.address is None or "old-port" not in traits:
        member.address = address
    if "ignores-port" in traits:
        connection.sendall(b"!")
        member.connection = connection.dup()
    elif "keeps-connection" in traits:
        member.connection = socket.create_connection(address)
    if ("history-at-register" if command == "register" else "history-at-reconnect") in traits:
        member.backlog = [entry for entry in history if entry[1] not in member.delivered]
    if "drops-one-expired" in traits and member.backlog:
        if time.monotonic() - member.backlog[0][0] > td:
            del member.backlog[0]
    member.is_online = "online-before-replay" in traits
    replay(member)
    if "keeps-backlog" not in traits:
        member.backlog.clear()
    member.is_online = True


def replay(member):
    def list_missed():
        return [text for sent_at, text in member.backlog if age_of(sent_at, member) <= td]

    missed = list_missed()
    if "replays-newest-first" in traits:
        missed.reverse()
    if "replays-in-hash-order" in traits:
        missed.sort(key=hash)
    if "unlocked-replay" in traits:
        lock.release()
    for message in ["\n".join(missed)] if "replays-at-once" in traits else missed:
        member.deliver(message)
    if "unlocked-replay" in traits:
        lock.acquire()
    if "online-before-replay" in traits:
        for message in list_missed()[len(missed) :]:
            member.deliver(message)


def write_log(log, line):
    with open(log, "r+") as file:
        earlier = file.read()
        if "drops-known-text" in traits and line in earlier:
            return
        if "stops-at-quit" in traits and line == "quit\n":
            os._exit(0)
        file.seek(0)
        if "rewrites-log" in traits:
            file.truncate()
            earlier = ""
        if "no-line-breaks" in traits:
            line = line.strip()
        file.write(line + earlier if "prepends" in traits else earlier + line)


def read_messages(connection, log):
    with connection:
        if "one-recv" in traits:
            time.sleep(0.02)
            return write_log(log, connection.recv(4096).decode())
        for line in connection.makefile():
            write_log(log, line)


def receive(server, log):
    if "truncates-at-reconnect" in traits:
        open(log, "w").close()
    while True:
        try:
            connection, _ = server.accept()
        except OSError:
            return
        if "keeps-connection" in traits:
            server.close()
        read_messages(connection, log)


def listen(port, log):
    server = socket.create_server(("", port))
    threading.Thread(target=receive, args=(server, log), daemon=True).start()
    return server


def release(server):
    if "closes-late" in traits:
        time.sleep(1)
    if "no-shutdown" not in traits and "keeps-connection" not in traits:
        server.shutdown(socket.SHUT_RDWR)
    server.close()


def participate(name, log, coordinator):
    open(log, "w").close()
    servers = []
    for line in sys.stdin:
        command, _, argument = line.strip().partition(" ")
        request = f"{name} {command} {argument}"
        if "sleeps" in traits:
            time.sleep(0.5)
        if command == "register" and servers and "registers-once" in traits:
            continue
        if command not in ("register", "reconnect"):
            send(coordinator, request)
        elif "ignores-port" in traits:
            connection = socket.create_connection(coordinator)
            connection.sendall(request.encode())
            connection.shutdown(socket.SHUT_WR)
            connection.recv(1)
            threading.Thread(target=read_messages, args=(connection, log), daemon=True).start()
        elif "listens-late" in traits:
            send(coordinator, request)
            servers.append(listen(int(argument), log))
        else:
            try:
                servers.append(listen(int(argument), log))
            except OSError as error:
                print(error)
                continue
            send(coordinator, request)
        if command in ("deregister", "disconnect") and servers and "keeps-port" not in traits:
            with contextlib.suppress(OSError):  # A bug may have left it closed.
                release(servers[-1])
        if command == "deregister" and "exits-at-deregister" in traits:
            return
        if command == "disconnect" and "exits-at-disconnect" in traits:
            return


if role == "coordinator":
    td = 5 if "td-of-five" in traits else int(settings[1])
    coordinate(int(settings[0]))
else:
    participate(settings[0], settings[1], (settings[2], int(settings[3])))
