"""Gossip between neighbors: `gossip.py NAME MACHINES [TRAIT...]`.

It uses UDP, or with "tcp" a connection for each message.
"""

import queue
import random
import socket
import string
import sys
import threading
import time

me, machines, *traits = sys.argv[1:]
with open(machines) as lines:
    entries = [line.replace(":", " ").split() for line in lines]
peers = {name: (host, int(port)) for name, host, port in entries}
if "tcp" in traits:
    sock = socket.create_server(("", peers[me][1]))
else:
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind(("", peers[me][1]))
neighbors = set(peers) if "tells-everybody" in traits else set()
known = set()
rounds = {}
has_stopped = False
STOP_CHANCE = 1 // 5 if "integer-division" in traits else 1 / 5
backlog = queue.Queue()
replies = queue.Queue()


def send(name, kind, word):
    data = f"{kind} {me} {word}".encode()
    if "tcp" not in traits:
        sock.sendto(data, peers[name])
        return
    with socket.create_connection(peers[name]) as connection:
        connection.sendall(data)


def receive():
    if "tcp" not in traits:
        return sock.recv(65535).decode().split()
    with sock.accept()[0] as connection:
        return connection.makefile().read().split()


def push(word):
    send(random.choice(list(neighbors)), "word", word)


def spread(word, source=None):
    known.add(word)
    print(word)
    if has_stopped:
        return
    if {"stops-by-chance", "random-walk", "pushes-once"} & set(traits):
        push(word)
    elif "one-at-a-time" in traits:
        backlog.put(word)
    elif "rounds" not in traits:
        for name in neighbors - {source}:
            send(name, "word", word)


def push_in_rounds():
    while "rounds" in traits:
        time.sleep(1)
        for name in random.sample(list(neighbors), min(1, len(neighbors))):
            for word in list(known):
                rounds[word] = rounds.get(word, 0) + 1
            hot = [word for word in rounds if rounds[word] <= 20 or "forever" in traits]
            if hot:
                send(name, "words", ",".join(hot))


def push_backlog():
    while word := backlog.get():
        push(word)
        time.sleep(1)
        while replies.get() == "new" or random.random() >= STOP_CHANCE:
            push(word)
            time.sleep(1)


def read_commands():
    for line in sys.stdin:
        command, argument = line.split()
        if command == "add":
            if "only-tells" not in traits:
                neighbors.add(argument)
            send(argument, "link", "-")
        elif "draws" in traits or "other-commands" in traits:
            print("Unknown command:", line.strip())
        elif not (known and "one-word" in traits):
            spread(argument)


def draw_words():
    with open("words.txt") as file:
        words = file.read().split()
    while True:
        mean_seconds = 30 if "rarely" in traits else 10 if "slowly" in traits else 1
        time.sleep(random.expovariate(1 / mean_seconds))
        if neighbors:
            spread(random.choice(string.ascii_lowercase) + random.choice(words))


if "draws" in traits:
    threading.Thread(target=draw_words, daemon=True).start()
threading.Thread(target=read_commands, daemon=True).start()
threading.Thread(target=push_in_rounds, daemon=True).start()
threading.Thread(target=push_backlog, daemon=True).start()
while True:
    kind, source, word = receive()
    if kind == "link":
        if "one-way" not in traits:
            neighbors.add(source)
    elif kind == "words":
        for each in set(word.split(",")) - known:
            spread(each)
    elif kind == "word":
        if "stops-by-chance" in traits or "one-at-a-time" in traits:
            send(source, "old" if word in known else "new", word)
        if "one-hop" in traits:
            print(word)
        elif word not in known or "forgets" in traits:
            spread(word, source)
        elif "stops-for-good" in traits:
            has_stopped = True
        elif "random-walk" in traits and random.random() >= STOP_CHANCE:
            push(word)
    elif "one-at-a-time" in traits:
        replies.put(kind)
    elif kind == "new" or random.random() >= STOP_CHANCE:
        push(word)
