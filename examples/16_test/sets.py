"""For `mpcomm test broadcast` and `g-set`: each node tells each other one what that may lack, until it
is acknowledged."""

from node import Node


class Set(Node):
    def start(self):
        self.elements = set(self.load([]))
        self.owed = {other: set(self.elements) for other in self.others}

    def learn(self, elements):
        new = set(elements) - self.elements
        if new:
            self.elements |= new
            self.save(list(self.elements))
            self.spread(new)

    def spread(self, new):
        for owed in self.owed.values():
            owed |= new

    def tick(self):
        for other, owed in self.owed.items():
            if owed:
                self.send(other, type="gossip", elements=list(owed))

    def on_gossip(self, message):
        self.learn(message["elements"])
        self.on_got(message)
        self.send(message["src"], type="got", elements=message["elements"])

    def on_got(self, message):
        self.owed[message["src"]] -= set(message["elements"])

    def on_topology(self, request):
        self.reply(request)

    def on_broadcast(self, request):
        self.learn([request["message"]])
        self.reply(request)

    def on_add(self, request):
        self.learn([request["element"]])
        self.reply(request)

    def on_read(self, request):
        # The two workloads call it differently.
        self.reply(request, messages=list(self.elements), value=list(self.elements))


if __name__ == "__main__":
    Set().run()
