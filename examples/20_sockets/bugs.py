"""peer.py with a common bug. The first argument names the class, and peer.py gets the others."""

import asyncio
import sys

from links import UdpLinks
from peer import Peer, main


class NoOrdering(Peer):
    """Delivers each message when it arrives."""

    def on_data(self, message):
        self.deliver(message)


class NoTieBreak(Peer):
    """Leaves messages with equal timestamps in their order of arrival."""

    def sort_key(self, message):
        return message.timestamp


class PastTheHead(Peer):
    """Delivers any message that all have acknowledged, even if an earlier one is waiting."""

    def next_deliverable(self):
        return next(filter(self.is_stable, self.queue), None)


class NoRetransmission(UdpLinks):
    """Gives the others a second to start, and then assumes that every datagram arrives."""

    async def open(self):
        await super().open()
        await asyncio.sleep(1)

    def retransmit(self):
        pass


BUGS = {
    "NoOrdering": (NoOrdering, UdpLinks),
    "NoTieBreak": (NoTieBreak, UdpLinks),
    "PastTheHead": (PastTheHead, UdpLinks),
    "NoRetransmission": (Peer, NoRetransmission),
}

if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in BUGS:
        sys.exit(f"Usage: bugs.py BUG INDEX MACHINES [--tcp]\nThe bugs are {', '.join(BUGS)}.")
    asyncio.run(main(*BUGS[sys.argv.pop(1)]))
