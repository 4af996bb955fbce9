#!/usr/bin/env python3
"""Leader election with a fencing number.

    PYTHONPATH=../14_store elect.py --machines machines.txt --name ada --data ada.data

When the leader isn't in the view, each candidate claims to succeed it. The first claim that is delivered
wins, and its position is the new leader's fencing number.

A leader that is paused or cut off may not know yet that it was replaced. So it must send its number with
every write, and the resource must refuse numbers below the highest it has seen, as in 11_fenced_resource.
"""

from __future__ import annotations

import asyncio
import sys
from typing import Any

import mpcomm


class Election:
    """The replicated state."""

    def __init__(self) -> None:
        self.leader: str | None = None
        self.fence = 0

    def apply(self, claim: dict[str, Any]) -> int | None:
        """A claim names the fencing number that it replaces. Returns the new one if the claim wins."""
        if int(claim["text"]) != self.fence:
            return None
        self.leader, self.fence = claim["sender"], claim["position"]
        return self.fence

    def snapshot(self) -> Any:
        return [self.leader, self.fence]

    def restore(self, snapshot: Any) -> None:
        self.leader, self.fence = snapshot


async def main(*options: str) -> None:
    election = Election()
    group = await mpcomm.join(*options, state=election)
    name = own_fence = None
    async for event in group:
        if event["event"] == "listening":
            name = event["name"]
        elif event["event"] == "view":
            # A leader with this name may be an earlier process, whose writes must be fenced off too.
            while election.leader not in event["members"] or (election.leader == name and election.fence != own_fence):
                try:
                    own_fence = await group.call(str(election.fence))
                except mpcomm.CallError:
                    continue  # The claim came back inside a snapshot, without its result.
                if own_fence is not None:
                    print(f"{name} leads with fence {own_fence}", flush=True)
                break


if __name__ == "__main__":
    if not any(option.startswith("--data") for option in sys.argv):
        sys.exit("Usage: elect.py --machines FILE --name NAME --data DIR")
    try:
        asyncio.run(main(*sys.argv[1:]))
    except OSError as error:
        sys.exit(f"elect.py: {error}")
