"""For `mpcomm test txn-rw-register` and `txn-list-append`: the whole database is one value in the
service lin-kv, and a transaction replaces it by compare-and-set."""

from node import Node


class Database(Node):
    service = "lin-kv"

    def apply(self, steps, data):
        """Returns the steps with what they have read, and the data after them."""
        data, done = dict(data), []
        for kind, key, value in steps:
            if kind == "r":
                value = data.get(str(key))
            else:
                data[str(key)] = value if kind == "w" else data.get(str(key), []) + [value]
            done.append([kind, key, value])
        return done, data

    def read(self):
        answer = yield self.service, {"type": "read", "key": "all"}
        return answer.get("value", {})

    def commit(self, old, new):
        body = {"type": "cas", "key": "all", "from": old, "to": new, "create_if_not_exists": True}
        answer = yield self.service, body
        return answer["type"] == "cas_ok"

    def on_txn(self, request):
        old = yield from self.read()
        done, new = self.apply(request["txn"], old)
        if new == old or (yield from self.commit(old, new)):
            self.reply(request, txn=done)
        else:
            self.refuse(request, 30, "another transaction was quicker")


if __name__ == "__main__":
    Database().run()
