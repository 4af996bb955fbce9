"""For `mpcomm test unique-ids`: a node's name, the number of its life, and a count."""

from node import Node


class UniqueIds(Node):
    def start(self):
        self.life, self.count = self.load(0) + 1, 0
        self.save(self.life)

    def next_id(self):
        return f"{self.name}-{self.life}-{self.count}"

    def on_generate(self, request):
        self.count += 1
        self.reply(request, id=self.next_id())


if __name__ == "__main__":
    UniqueIds().run()
