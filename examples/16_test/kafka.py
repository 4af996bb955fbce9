"""For `mpcomm test kafka`: each log is a list in the service lin-kv, and grows by compare-and-set."""

from node import Node


class Logs(Node):
    def read(self, key, default):
        answer = yield "lin-kv", {"type": "read", "key": key}
        return answer.get("value", default)

    def change(self, key, default, change):
        """Tries until nobody else has changed the value meanwhile; returns the old one."""
        while True:
            old = yield from self.read(key, default)
            body = {"type": "cas", "key": key, "from": old, "to": change(old)}
            answer = yield "lin-kv", {**body, "create_if_not_exists": True}
            if answer["type"] == "cas_ok":
                return old

    def entries(self, log, offset):
        return list(enumerate(log))[offset:]

    def on_send(self, request):
        old = yield from self.change(["log", request["key"]], [], lambda log: log + [request["msg"]])
        self.reply(request, offset=len(old))

    def on_poll(self, request):
        msgs = {}
        for key, offset in request["offsets"].items():
            msgs[key] = self.entries((yield from self.read(["log", key], [])), offset)
        self.reply(request, msgs=msgs)

    def on_commit_offsets(self, request):
        for key, offset in request["offsets"].items():
            yield from self.change(["committed", key], 0, lambda old: max(old, offset))
        self.reply(request)

    def on_list_committed_offsets(self, request):
        offsets = {}
        for key in request["keys"]:
            offsets[key] = yield from self.read(["committed", key], 0)
        self.reply(request, offsets=offsets)


if __name__ == "__main__":
    Logs().run()
