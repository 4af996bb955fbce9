"""The programs beside this one, each with a common bug. The argument names the class;
its first line says which test catches it."""

import sys
import time

from counter import Counter
from kafka import Logs
from lin_kv import Store
from multicast import Causal, Fifo, Reliable, Total
from node import Node
from sets import Set
from txn import Database
from unique_ids import UniqueIds


class EchoesTheFirst(Node):
    """echo"""

    def on_echo(self, request):
        self.reply(request, echo=self.__dict__.setdefault("first", request["echo"]))


class EchoesTheBody(Node):
    """echo"""

    def on_echo(self, request):
        self.reply(request, echo=request)


class CountsAlone(UniqueIds):
    """unique-ids"""

    def next_id(self):
        return self.count


class CountsAgainAfterARestart(UniqueIds):
    """unique-ids --faults restart"""

    def next_id(self):
        return [self.name, self.count]


class TakesTheTime(UniqueIds):
    """unique-ids"""

    def next_id(self):
        return f"{self.name}-{int(time.time())}"


class SendsOnce(Set):
    """broadcast --link loss=20%"""

    def learn(self, elements):
        self.elements |= set(elements)

    def on_broadcast(self, request):
        for other in self.others:
            self.send(other, type="gossip", elements=[request["message"]])
        super().on_broadcast(request)


class ForgetsAtACut(Set):
    """broadcast --faults cut"""

    def tick(self):
        super().tick()
        for owed in self.owed.values():
            owed.clear()


class AcknowledgesBeforeItStores(Set):
    """g-set --faults restart"""

    def save(self, state):
        pass


class TurnsNumbersIntoText(Set):
    """g-set"""

    def learn(self, elements):
        super().learn(map(str, elements))


class CountsTwice(Counter):
    """g-counter --link duplicate=20%"""

    def on_add(self, request):
        for other in self.others:
            self.send(other, type="delta", delta=request["delta"])
        super().on_add(request)

    def on_delta(self, message):
        self.sums[self.name][1] += message["delta"]

    def tick(self):
        pass


class LosesDeltas(CountsTwice):
    """pn-counter --link loss=20%"""


class KeepsTheLargestSum(Counter):
    """pn-counter"""

    def on_sums(self, message):
        for name, theirs in message["sums"].items():
            self.sums[name] = max(theirs, self.sums.get(name, theirs), key=lambda it: it[1])


class OverwritesTheTotal(Node):
    """g-counter --link delay=20ms"""

    def on_add(self, request):
        old = (yield "lin-kv", {"type": "read", "key": 0}).get("value", 0)
        yield "lin-kv", {"type": "write", "key": 0, "value": old + request["delta"]}
        self.reply(request)

    def on_read(self, request):
        self.reply(request, value=(yield "lin-kv", {"type": "read", "key": 0}).get("value", 0))


class OrdersByArrival(Reliable):
    """multicast --order fifo --link delay=40ms,jitter=40ms"""


class AnswersBeforeTheQuestion(Fifo):
    """multicast --order causal --link delay=40ms,jitter=40ms"""


class BreaksNoTies(Total):
    """multicast --order total --link delay=40ms,jitter=40ms"""

    def stamp(self, entry):
        return entry["time"]


class DeliversTwice(Reliable):
    """multicast --order reliable --link duplicate=20%"""

    def on_data(self, message):
        self.held += [it for it in message["entries"] if it["number"] in self.known[it["origin"]]]
        super().on_data(message)


class NeverRepairs(Fifo):
    """multicast --order fifo --faults cut"""

    def tick(self):
        pass


class DeliversWhatOnlyItHas(Causal):
    """multicast --order causal --uniform --cut 0/1,2,3,4@0s-1s --crash 0@900ms"""


class KeepsItsOwnLogs(Logs):
    """kafka"""

    def read(self, key, default):
        return (yield from super().read([self.name, key], default))

    def change(self, key, default, change):
        old = yield from self.read(key, default)
        yield "lin-kv", {"type": "write", "key": [self.name, key], "value": change(old)}
        return old


class PollsBehindTheOffset(Logs):
    """kafka"""

    def entries(self, log, offset):
        return super().entries(log, offset + 1)


class CommitsWhatWasSent(Logs):
    """kafka"""

    def on_send(self, request):
        yield from super().on_send(request)
        yield from self.change(["committed", request["key"]], 0, lambda old: old + 1)


class ReadsItsOwnCopy(Store):
    """lin-kv --faults cut"""

    def on_read(self, request):
        self.answer(request, self.register(request["key"])["value"])


class NeedsNoMajority(Store):
    """lin-kv --faults cut"""

    def quorum(self):
        return len(self.names) // 2


class DeniesWhatMayHappen(Store):
    """lin-kv --link delay=10ms,jitter=10ms"""

    def give_up(self, round):
        self.refuse(round["request"], 11, "another node was quicker")


class WritesWithoutComparing(Database):
    """txn-rw-register --isolation snapshot-isolation --link delay=20ms"""

    def commit(self, old, new):
        yield self.service, {"type": "write", "key": "all", "value": new}
        return True


class ReadsThePast(Database):
    """txn-rw-register --isolation strict-serializable --availability 10%"""

    service = "seq-kv"


class AbortsAfterWriting(Database):
    """txn-list-append --isolation read-committed"""

    def commit(self, old, new):
        return (yield from super().commit(old, new)) and len(str(new)) % 3 > 0


class KeepsItsOwnLists(Database):
    """txn-list-append --isolation read-uncommitted"""

    data = {}

    def on_txn(self, request):
        done, self.data = self.apply(request["txn"], self.data)
        self.reply(request, txn=done)


def is_bug(value):
    return isinstance(value, type) and value.__module__ == __name__


if __name__ == "__main__":
    bugs = {it.__name__: it for it in globals().values() if is_bug(it)}
    name = " ".join(sys.argv[1:])
    if name not in bugs:
        sys.exit(f"Usage: bugs.py BUG\nThe bugs are {', '.join(bugs)}.")
    bugs[name]().run()
