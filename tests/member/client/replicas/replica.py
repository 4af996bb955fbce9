"""The test replica in Python. `../replicas.ts` describes what it does."""

import asyncio
import json
import os
import sys

import mpcomm


class State:
    value = 0

    def apply(self, message):
        text = message["text"]
        if text == "refuse":
            raise mpcomm.CallError("no")
        if text == "crash":
            raise RuntimeError("a bug")
        if text.startswith("big "):
            return "x" * int(text[4:])
        if text.startswith("set "):
            self.value = json.loads(text[4:])
            return self.value
        self.value += 1
        return [self.value, text, message.get("position", 0)]

    def snapshot(self):
        return self.value

    def restore(self, saved):
        self.value = saved


class FileState(State):
    def write_snapshot(self, file):
        file.write(b"raw\n" + json.dumps(self.value).encode())

    def read_snapshot(self, file):
        self.value = json.loads(file.read()[4:])


def report(**event):
    print(json.dumps(event), flush=True)


async def call(group, tag, request, id=None, timeoutMs=None):
    try:
        outcome = {"result": await asyncio.wait_for(group.call(request, id), timeoutMs and timeoutMs / 1000)}
    except Exception as error:
        outcome = {"code": getattr(error, "code", "other")}
    report(event="answer", tag=tag, outcome=outcome, position=group.position or 0)


async def follow(group):
    try:
        async for event in group:
            if event["event"] == "ready":
                report(event="ready")
    except ConnectionError as error:
        report(event="failed", reason=str(error))


async def main():
    group = await mpcomm.join(*sys.argv[1:], state=FileState() if os.environ["FILES"] else State())
    tasks = [asyncio.create_task(follow(group))]
    lines = asyncio.StreamReader(limit=2**24)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async for line in lines:
        tasks.append(asyncio.create_task(call(group, **json.loads(line))))


asyncio.run(main())
