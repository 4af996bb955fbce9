"""Groups for Python programs: what one member multicasts, all members read, in the same order.

    import asyncio, mpcomm

    async def main():
        group = await mpcomm.join("--manager", "127.0.0.1:5678", "--group", "demo", "--from-now-on")
        await group.multicast("hello")
        async for event in group:
            if event["event"] == "deliver":
                print(event["sender"], "says", event["text"])

    asyncio.run(main())

A program that passes its state to `join` needs no loop, and can use `call`:

    class Counter:
        total = 0

        def apply(self, message):
            self.total += int(message["text"])
            return self.total

        def snapshot(self):
            return self.total

        def restore(self, saved):
            self.total = saved

    group = await mpcomm.join(*options, state=Counter())
    total = await group.call("5", id=group.new_id())

After `await group.read()`, its state has every call that had been answered at any member.

It needs Python 3.9 or newer, and mpcomm, whose docs/reference/member-channel.md has all events.
"""

from ._calls import REQUEST_IDS_MAX, RESULT_BYTES_MAX
from ._errors import CallError, MemberError
from ._group import EVENTS_MAX, UNREADY_EVENTS_MAX, Group, join
from ._state import FileState, State
from ._wire import LONGEST

__all__ = [
    "EVENTS_MAX",
    "LONGEST",
    "REQUEST_IDS_MAX",
    "RESULT_BYTES_MAX",
    "UNREADY_EVENTS_MAX",
    "CallError",
    "FileState",
    "Group",
    "MemberError",
    "State",
    "join",
]
