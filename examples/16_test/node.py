"""What every program for `mpcomm test` needs: messages in and out, a timer, and a disk.

A subclass handles a message of the type T in a method on_T. To ask somebody and wait for the answer,
such a method says `answer = yield dest, body`. Copy this file into your own programs.
"""

import json
import os
import select
import sys
import time

TICK_SECONDS = 0.05


class Node:
    def __init__(self):
        self.name = None
        self.names = []  # Of all nodes, this one included.
        self.others = []
        self.msg_id = time.time_ns() // 1000  # Answers to an earlier life must not fit.
        self.waiting = {}

    def start(self):
        """Is called once the node knows its name."""

    def tick(self):
        """Is called twenty times a second."""

    def send(self, dest, **body):
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def reply(self, request, **body):
        body.setdefault("type", request["type"] + "_ok")
        self.send(request["src"], in_reply_to=request["msg_id"], **body)

    def refuse(self, request, code, text):
        self.reply(request, type="error", code=code, text=text)

    def log(self, *words):
        print(*words, file=sys.stderr, flush=True)

    def save(self, state):
        """Keeps a state for after a restart. A process that is killed meanwhile keeps the old one."""
        path = os.path.join(os.environ["MPCOMM_DATA"], "state.json")
        with open(path + ".new", "w") as file:
            json.dump(state, file)
        os.replace(path + ".new", path)

    def load(self, default):
        try:
            with open(os.path.join(os.environ["MPCOMM_DATA"], "state.json")) as file:
                return json.load(file)
        except FileNotFoundError:
            return default

    def on_init(self, request):
        self.name, self.names = request["node_id"], request["node_ids"]
        self.others = [name for name in self.names if name != self.name]
        self.start()
        self.reply(request)

    def handle(self, message):
        body = {**message["body"], "src": message["src"]}
        if "in_reply_to" in body:
            self.resume(self.waiting.pop(body["in_reply_to"], None), body)
        elif hasattr(self, "on_" + body["type"]):
            self.resume(getattr(self, "on_" + body["type"])(body), None)
        else:
            self.refuse(body, 10, "unknown type")

    def resume(self, handler, answer):
        if handler is None:
            return
        try:
            dest, body = handler.send(answer)
        except StopIteration:
            return
        self.msg_id += 1
        self.waiting[self.msg_id] = handler
        self.send(dest, msg_id=self.msg_id, **body)

    def run(self):
        rest, next_tick = b"", time.monotonic()
        while True:
            if select.select([0], [], [], max(0, next_tick - time.monotonic()))[0]:
                more = os.read(0, 1 << 16)
                if not more:
                    return
                *lines, rest = (rest + more).split(b"\n")
                for line in lines:
                    self.handle(json.loads(line))
            if time.monotonic() >= next_tick:
                next_tick = time.monotonic() + TICK_SECONDS
                if self.name:
                    self.tick()
