"""Reliable FIFO links between peers, over UDP or TCP.

Both classes have the same interface. `addresses` lists each peer's (host, port), and `me` is an
index into it. After `open()`, `send(peer, message)` leads to one call of `receive(message)` at
that peer, even if it starts later.
"""

import asyncio
import json
from itertools import islice

RETRY_SECONDS = 0.2
CONNECT_SECONDS = 1
# Keeps a datagram of this example's messages below the MTU.
MESSAGES_PER_DATAGRAM = 40


class UdpLinks(asyncio.DatagramProtocol):
    """Numbers each link's messages, and retransmits them until they are acknowledged."""

    def __init__(self, me, addresses, receive):
        self.me = me
        self.addresses = addresses
        self.receive = receive
        self.next_to_send = [0] * len(addresses)
        self.next_to_receive = [0] * len(addresses)
        # For each peer, both map a sequence number to a message.
        self.unacknowledged = [{} for _ in addresses]
        self.out_of_order = [{} for _ in addresses]

    async def open(self):
        await asyncio.get_running_loop().create_datagram_endpoint(
            lambda: self, local_addr=self.addresses[self.me]
        )

    def connection_made(self, transport):
        self.transport = transport
        self.retransmit()

    def send(self, peer, message):
        number = self.next_to_send[peer]
        self.next_to_send[peer] += 1
        self.unacknowledged[peer][number] = message
        self.transmit(peer, "data", [(number, message)])

    def transmit(self, peer, kind, items):
        datagram = json.dumps([self.me, kind, items]).encode()
        self.transport.sendto(datagram, self.addresses[peer])

    def retransmit(self):
        """Sends one datagram per peer. One per message would overflow a slow peer's buffer."""
        for peer, messages in enumerate(self.unacknowledged):
            if oldest := list(islice(messages.items(), MESSAGES_PER_DATAGRAM)):
                self.transmit(peer, "data", oldest)
        asyncio.get_running_loop().call_later(RETRY_SECONDS, self.retransmit)

    def datagram_received(self, datagram, _address):
        peer, kind, items = json.loads(datagram)
        if kind == "ack":
            for number in items:
                self.unacknowledged[peer].pop(number, None)
            return
        # Acknowledge duplicates too: the first acknowledgement may have been lost.
        self.transmit(peer, "ack", [number for number, _ in items])
        waiting = self.out_of_order[peer]
        for number, message in items:
            if number >= self.next_to_receive[peer]:
                waiting[number] = message
        while (expected := self.next_to_receive[peer]) in waiting:
            self.next_to_receive[peer] += 1
            self.receive(waiting.pop(expected))


class TcpLinks:
    """Uses one connection in each direction, and one line for each message."""

    def __init__(self, me, addresses, receive):
        self.me = me
        self.addresses = addresses
        self.receive = receive
        self.connected = asyncio.Event()

    async def open(self):
        self.server = await asyncio.start_server(self.serve, *self.addresses[self.me])
        self.writers = await asyncio.gather(*map(connect, self.addresses))
        self.connected.set()

    def send(self, peer, message):
        self.writers[peer].write(json.dumps(message).encode() + b"\n")

    async def serve(self, reader, _writer):
        await self.connected.wait()  # `receive` may send.
        async for line in reader:
            self.receive(json.loads(line))


async def connect(address):
    """Tries until the peer listens, and returns the connection's writer."""
    while True:
        try:
            _, writer = await asyncio.wait_for(asyncio.open_connection(*address), CONNECT_SECONDS)
            return writer
        except (OSError, asyncio.TimeoutError):
            await asyncio.sleep(RETRY_SECONDS)
