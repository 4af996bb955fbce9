"""Totally ordered multicast with Lamport clocks. Each peer multicasts 20 messages, and prints
each delivery. It tolerates loss, duplication and reordering, but no crash.

A peer never exits, because another one may still need a retransmission or an acknowledgement.
"""

import argparse
import asyncio
import random
from collections import Counter, namedtuple

from links import TcpLinks, UdpLinks

MESSAGES = 20

Message = namedtuple("Message", "timestamp sender number")


class Peer:
    """Delivers the message with the lowest timestamp once every peer has acknowledged it.

    A peer's acknowledgement follows all its messages with lower timestamps, and links are FIFO.
    So no such message can arrive later.
    """

    def __init__(self, me, addresses, links_class):
        self.me = me
        self.others = [peer for peer in range(len(addresses)) if peer != me]
        self.links = links_class(me, addresses, self.receive)
        self.clock = 0
        self.queue = []
        self.acks = Counter()

    async def run(self, count):
        await self.links.open()
        for number in range(count):
            self.clock += 1
            self.multicast("data", Message(self.clock, self.me, number))
            await asyncio.sleep(random.uniform(0.01, 0.05))

    def multicast(self, kind, message):
        for peer in self.others:
            self.links.send(peer, [kind, message])
        self.receive([kind, message])

    def receive(self, packet):
        kind, fields = packet
        message = Message(*fields)
        if kind == "data":
            self.on_data(message)
        else:
            self.on_ack(message)

    def on_data(self, message):
        self.clock = max(self.clock, message.timestamp)
        self.queue.append(message)
        self.queue.sort(key=self.sort_key)
        self.multicast("ack", message)

    def on_ack(self, message):
        self.acks[message] += 1
        while message := self.next_deliverable():
            self.queue.remove(message)
            del self.acks[message]
            self.deliver(message)

    def sort_key(self, message):
        return message.timestamp, message.sender

    def next_deliverable(self):
        if self.queue and self.is_stable(self.queue[0]):
            return self.queue[0]
        return None

    def is_stable(self, message):
        return self.acks[message] == len(self.others) + 1

    def deliver(self, message):
        print(message.sender, message.number, flush=True)


def read_addresses(machines):
    """Returns the (host, port) of each line `NAME HOST:PORT`."""
    pairs = (line.split()[1].split(":") for line in machines)
    return [(host, int(port)) for host, port in pairs]


async def main(peer_class=Peer, udp_class=UdpLinks):
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("index", type=int, help="this peer's line in the file, from 0")
    parser.add_argument("machines", help="a file of NAME HOST:PORT lines")
    parser.add_argument("--tcp", action="store_true", help="use TCP instead of UDP")
    args = parser.parse_args()
    with open(args.machines) as machines:
        addresses = read_addresses(machines)
    await peer_class(args.index, addresses, TcpLinks if args.tcp else udp_class).run(MESSAGES)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main())
