"""The roles of scenario.json5. Like programs for the cloud, they have a hard-coded address.

Peers register with the manager. The comparison server gets their list, asks the user for a number
of messages, starts the peers, and compares the logs that they return.
"""

import asyncio
import json
import sys
from pathlib import Path
from urllib.request import urlopen

from links import UdpLinks
from peer import Peer

MANAGER_HOST = "203.0.113.10"
TCP_PORT = 5000
UDP_PORT = 6000


async def call(host, request):
    """Sends a request over TCP, and returns the reply."""
    reader, writer = await asyncio.open_connection(host, TCP_PORT)
    writer.write(json.dumps(request).encode() + b"\n")
    reply = json.loads(await reader.read())
    writer.close()
    return reply


async def serve(handle):
    """Replies to each `call` with the result of `handle`."""

    async def on_connection(reader, writer):
        request = json.loads(await reader.readline())
        writer.write(json.dumps(await handle(request)).encode())
        writer.close()

    server = await asyncio.start_server(on_connection, "0.0.0.0", TCP_PORT)
    await server.serve_forever()


async def manager():
    hosts = []

    async def handle(request):
        if request["type"] == "register":
            hosts.append(request["host"])
        return hosts

    await serve(handle)


class CollectingPeer(Peer):
    """Queues its deliveries instead of printing them."""

    def __init__(self, me, hosts):
        super().__init__(me, [(host, UDP_PORT) for host in hosts], UdpLinks)
        self.deliveries = asyncio.Queue()

    def deliver(self, message):
        self.deliveries.put_nowait(f"{message.sender} {message.number}\n")


async def peer():
    host = urlopen("https://api.ipify.org").read().decode()

    async def handle(request):
        hosts, count = request["hosts"], request["count"]
        member = CollectingPeer(hosts.index(host), hosts)
        await member.run(count)
        log = "".join([await member.deliveries.get() for _ in range(count * len(hosts))])
        Path(f"logfile{member.me}.log").write_text(log)
        return log

    await call(MANAGER_HOST, {"type": "register", "host": host})
    await serve(handle)


async def compare():
    count = int(input("Messages per peer: "))
    hosts = await call(MANAGER_HOST, {"type": "list"})
    logs = await asyncio.gather(*(call(host, {"hosts": hosts, "count": count}) for host in hosts))
    print("The logs are equal" if len(set(logs)) == 1 else "The logs differ")


ROLES = {"manager": manager, "peer": peer, "compare": compare}

if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in ROLES:
        sys.exit(f"Usage: roles.py {'|'.join(ROLES)}")
    asyncio.run(ROLES[sys.argv[1]]())
