"""For `mpcomm test multicast`. The argument is the order: reliable, fifo, causal, uniform (causal
with uniform agreement), or total, which is the default here as it is in `mpcomm test`. All but total
continue when a minority crashes."""

import sys

from node import Node


class Reliable(Node):
    """Nodes tell each other what they have, and a node that has more sends it on."""

    def start(self):
        self.known = {name: {} for name in self.names}  # Messages by origin and number, from 1.
        self.have = dict.fromkeys(self.names, 0)  # How many of these have no gap before them.
        self.delivered = dict.fromkeys(self.names, 0)
        self.held = []
        self.clock = 0
        self.heard = {other: {"clock": 0, "have": dict(self.have)} for other in self.others}

    def on_multicast(self, request):
        self.clock += 1
        entry = {
            "origin": self.name,
            "number": self.have[self.name] + 1,
            "message": request["message"],
            "after": dict(self.delivered),
            "time": self.clock,
        }
        for other in self.others:
            self.send(other, type="data", entries=[entry])
        self.on_data({"entries": [entry]})
        self.reply(request)

    def on_data(self, message):
        for entry in message["entries"]:
            origin, known = entry["origin"], self.known[entry["origin"]]
            if entry["number"] not in known:
                known[entry["number"]] = entry
                self.held.append(entry)
                self.clock = max(self.clock, entry["time"])
            while self.have[origin] + 1 in known:
                self.have[origin] += 1
        self.deliver_all()

    def tick(self):
        for other in self.others:
            self.send(other, type="have", have=self.have, clock=self.clock)

    def on_have(self, message):
        self.heard[message["src"]] = message
        lacking = [
            entry
            for origin, known in self.known.items()
            for number, entry in known.items()
            if number > message["have"][origin]
        ]
        if lacking:
            self.send(message["src"], type="data", entries=lacking)
        self.deliver_all()

    def deliver_all(self):
        while entry := next(filter(self.may_deliver, self.held), None):
            self.held.remove(entry)
            self.delivered[entry["origin"]] += 1
            self.send("app", type="deliver", message=entry["message"])

    def may_deliver(self, entry):
        return True


class Fifo(Reliable):
    def may_deliver(self, entry):
        return entry["number"] == self.delivered[entry["origin"]] + 1


class Causal(Fifo):
    def may_deliver(self, entry):
        is_behind = any(self.delivered[name] < count for name, count in entry["after"].items())
        return super().may_deliver(entry) and not is_behind


class Uniform(Causal):
    """Delivers only what a majority has."""

    def may_deliver(self, entry):
        copies = 1 + sum(it["have"][entry["origin"]] >= entry["number"] for it in self.heard.values())
        return super().may_deliver(entry) and 2 * copies > len(self.names)


class Total(Reliable):
    """Lamport's order: the earliest message goes once nobody can still send an earlier one."""

    def stamp(self, entry):
        return entry["time"], entry["origin"]

    def may_deliver(self, entry):
        return self.stamp(entry) == min(map(self.stamp, self.held)) and all(
            it["clock"] >= entry["time"] and self.have[other] >= it["have"][other]
            for other, it in self.heard.items()
        )


ORDERS = {"reliable": Reliable, "fifo": Fifo, "causal": Causal, "uniform": Uniform, "total": Total}

if __name__ == "__main__":
    order = " ".join(sys.argv[1:]).lower() or "total"
    if order not in ORDERS:
        sys.exit(f"Usage: multicast.py [{'|'.join(ORDERS)}]")
    ORDERS[order]().run()
