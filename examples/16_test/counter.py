"""For `mpcomm test g-counter` and `pn-counter`: each node sums up its own adds, and tells everybody the
latest that it knows of all sums."""

from node import Node


class Counter(Node):
    def start(self):
        self.sums = self.load({self.name: [0, 0]})  # How many adds, and what they come to.

    def on_add(self, request):
        count, total = self.sums[self.name]
        self.sums[self.name] = [count + 1, total + request["delta"]]
        self.save(self.sums)
        self.reply(request)

    def on_read(self, request):
        self.reply(request, value=sum(total for _, total in self.sums.values()))

    def tick(self):
        for other in self.others:
            self.send(other, type="sums", sums=self.sums)

    def on_sums(self, message):
        for name, theirs in message["sums"].items():
            self.sums[name] = max(theirs, self.sums.get(name, theirs))


if __name__ == "__main__":
    Counter().run()
