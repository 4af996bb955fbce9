#!/usr/bin/env python3
"""A job queue with leases, whose rules change while it runs.

    PYTHONPATH=../14_store jobs.py VERSION [REQUEST...] --machines machines.txt --name ada --data ada.data

It makes the requests and stops. Without any, it runs until SIGTERM or Ctrl-C. The requests are:

    put JOB            adds a job
    take SECONDS       leases a job, and returns its name and the number of the attempt
    done JOB ATTEMPT   finishes a job, unless it was leased again since
    rules N            switches to rules 1 (oldest job first) or 2 (newest job first)

VERSION is 1 or 2, and stands for two releases of this file. Only version 2 would contain rules 2.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import signal
import sys
import time
from typing import Any

import mpcomm


class Queue:
    """The replicated state. `apply` depends only on this state and the message."""

    def __init__(self) -> None:
        self.rules = 1
        self.versions: dict[str, int] = {}  # by member
        self.now = 0.0
        self.jobs: list[dict[str, Any]] = []

    def apply(self, message: dict[str, Any]) -> str:
        sent_at, verb, *words = json.loads(message["text"])
        self.now = max(self.now, sent_at)  # The senders' clocks differ, but this one never goes back.
        try:
            return self.execute(message["sender"], verb, words)
        except (ValueError, IndexError):
            raise mpcomm.CallError("not understood") from None

    def execute(self, sender: str, verb: str, words: list[str]) -> str:
        if verb == "version":
            self.versions[sender] = int(words[0])
        elif verb == "rules":
            if int(words[0]) > min(self.versions.values()):
                raise mpcomm.CallError("not all members have these rules yet")
            self.rules = int(words[0])
        elif verb == "put":
            self.jobs.append({"name": words[0], "attempt": 0, "leased_until": 0})
        elif verb == "take":
            return self.take(int(words[0]))
        elif verb == "done":
            self.finish(words[0], int(words[1]))
        else:
            raise ValueError(verb)
        return "ok"

    def take(self, seconds: int) -> str:
        free = [job for job in self.jobs if job["leased_until"] <= self.now]
        if not free:
            return "nothing"
        job = free[0] if self.rules == 1 else free[-1]
        job["attempt"] += 1
        job["leased_until"] = self.now + seconds
        return f"{job['name']}, attempt {job['attempt']}"

    def finish(self, name: str, attempt: int) -> None:
        held = [job for job in self.jobs if (job["name"], job["attempt"]) == (name, attempt)]
        if not held:
            raise mpcomm.CallError("this attempt no longer holds the job")
        self.jobs.remove(held[0])

    def snapshot(self) -> Any:
        return [self.rules, self.versions, self.now, self.jobs]

    def restore(self, snapshot: Any) -> None:
        self.rules, self.versions, self.now, self.jobs = snapshot


async def main(version: str, requests: list[str], options: list[str]) -> None:
    group = await mpcomm.join(*options, state=Queue())
    for number in (signal.SIGTERM, signal.SIGINT):
        with contextlib.suppress(NotImplementedError):  # Windows has no such handlers.
            # A program that a signal kills can't give its last snapshot.
            asyncio.get_running_loop().add_signal_handler(number, group.leave)

    async def ask(request: str) -> str:
        try:
            return await group.call(json.dumps([time.time(), *request.split()]))
        except mpcomm.CallError as error:
            return f"refused, {error}"

    await ask(f"version {version}")
    for request in requests:
        print(f"  {request}: {await ask(request)}", flush=True)
    if requests:
        group.leave()
    else:
        print("Serving", flush=True)
    async for _ in group:
        pass


if __name__ == "__main__":
    first_option = next((i for i, word in enumerate(sys.argv) if word.startswith("--")), 0)
    if first_option < 2 or sys.argv[1] not in ("1", "2"):
        sys.exit("Usage: jobs.py VERSION [REQUEST...] --machines FILE --name NAME --data DIR")
    try:
        asyncio.run(main(sys.argv[1], sys.argv[2:first_option], sys.argv[first_option:]))
    except OSError as error:
        sys.exit(f"jobs.py: {error}")
