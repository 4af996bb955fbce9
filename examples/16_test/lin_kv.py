"""For `mpcomm test lin-kv`: each key is a register by CASPaxos (Rystsov 2018). Any node asks a majority
for the latest value, changes it, and has a majority accept that."""

import time

from node import Node


class Store(Node):
    def start(self):
        self.keys = self.load({})
        self.rounds = {}  # What this node has proposed, by the number of the ballot.

    def quorum(self):
        return len(self.names) // 2 + 1

    def register(self, key):
        return self.keys.setdefault(str(key), {"promised": [0], "accepted": [0], "value": None})

    def propose(self, request):
        ballot = [time.time_ns() // 1000, self.name]
        self.rounds[ballot[0]] = {"request": request, "promises": {}, "accepts": set()}
        for name in self.names:
            self.send(name, type="prepare", key=request["key"], ballot=ballot)

    on_read = on_write = on_cas = propose

    def vote(self, message, answer, **changes):
        register, ballot = self.register(message["key"]), message["ballot"]
        if ballot < register["promised"]:
            return self.send(message["src"], type="outbid", ballot=ballot)
        register.update(promised=ballot, **changes)
        self.save(self.keys)
        self.send(message["src"], type=answer, ballot=ballot, **register)

    def on_prepare(self, message):
        self.vote(message, "promise")

    def on_accept(self, message):
        self.vote(message, "accepted", accepted=message["ballot"], value=message["value"])

    def on_promise(self, message):
        round = self.rounds.get(message["ballot"][0])
        if round is None or "old" in round:
            return
        round["promises"][message["src"]] = message
        if len(round["promises"]) < self.quorum():
            return
        request = round["request"]
        value = round["old"] = max(round["promises"].values(), key=lambda it: it["accepted"])["value"]
        if request["type"] == "write":
            value = request["value"]
        elif request["type"] == "cas" and value == request["from"]:
            value = request["to"]
        for name in self.names:
            self.send(name, type="accept", key=request["key"], ballot=message["ballot"], value=value)

    def on_accepted(self, message):
        round = self.rounds.get(message["ballot"][0])
        if round is not None:
            round["accepts"].add(message["src"])
            if len(round["accepts"]) >= self.quorum():
                self.answer(self.rounds.pop(message["ballot"][0])["request"], round["old"])

    def on_outbid(self, message):
        round = self.rounds.pop(message["ballot"][0], None)
        if round is not None:
            self.give_up(round)

    def give_up(self, round):
        # Once somebody may have accepted the value, nobody knows whether it will stay.
        self.refuse(round["request"], 13 if "old" in round else 11, "another node was quicker")

    def answer(self, request, old):
        if request["type"] != "write" and old is None:
            self.refuse(request, 20, "no such key")
        elif request["type"] == "cas" and old != request["from"]:
            self.refuse(request, 22, f"it is {old}")
        else:
            self.reply(request, **({"value": old} if request["type"] == "read" else {}))


if __name__ == "__main__":
    Store().run()
