import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { checkLinearizability } from "../../../src/judge/checkers/linearizability.ts";
import type { Operation } from "../../../src/judge/history/operation.ts";
import { ProgramFolder } from "../../app/cli/program_folder.ts";
import { RunningProcess } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { StoreClient } from "./store_clients.ts";
import { EXAMPLE, PYTHON, Stores } from "./stores.ts";

/** Multicasts more than a group takes at once, while it reads what comes of that. */
const GROWING = `
import asyncio, sys
sys.path.append(sys.argv[1])
import mpcomm

async def main():
    group = await mpcomm.join("--manager", sys.argv[2], "--group", "growing")
    sent, delivered = await group.multicast("x" * 10_000), 0
    async for event in group:
        if event["event"] == "deliver":
            delivered += 1
            assert event["seq"] == delivered
            while sent < min(3 * delivered, 1000):
                sent = await group.multicast("x" * 10_000)
            if delivered == 1000:
                group.leave()
        while event["event"] == "left" and group._end is None:
            await asyncio.sleep(0.01)  # Whatever a program does meanwhile, this is the last event.
    print(delivered)

asyncio.run(main())
`;

ioTest("a Python program that multicasts too much waits, and reads on meanwhile", async () => {
  await using manager = RunningProcess.start(["manager", "--listen", "127.0.0.1:0", "--json"]);
  const { address } = await manager.event("listening");
  await using programs = await ProgramFolder.create();
  const { code, stdout, stderr } = await new Deno.Command(PYTHON, {
    args: ["-c", GROWING, EXAMPLE, address as string],
    env: { PATH: programs.searchPath },
  }).output();
  const [printed, complaints] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assert.deepEqual({ code, printed, complaints }, { code: 0, printed: "1000\n", complaints: "" });
});

ioTest("a store reports a missing argument in one line", async () => {
  const refused = async (...args: string[]) => {
    const { code, stderr } = await new Deno.Command(PYTHON, {
      args: [`${EXAMPLE}/store.py`, ...args],
      env: { PATH: "/usr/bin:/bin" },
    }).output();
    assert.equal(code, 1);
    return new TextDecoder().decode(stderr);
  };
  const usage = "Usage: store.py HOST:PORT OPTIONS, with the options of mpcomm member\n";
  assert.equal(await refused(), usage);
  assert.equal(await refused("127.0.0.1", "--group", "store"), usage);
  assert.equal(
    await refused("127.0.0.1:0", "--group", "store"),
    "store.py: there is no command mpcomm: put it on the PATH\n",
  );
});

ioTest("a store exits with its member's code, and leaves the group on SIGTERM", async () => {
  await using programs = await ProgramFolder.create();
  const { code } = await new Deno.Command(PYTHON, {
    args: [`${EXAMPLE}/store.py`, "127.0.0.1:0", "--no-such-option"],
    env: { PATH: programs.searchPath },
  }).output();
  assert.equal(code, 2);

  await using stores = await Stores.start(2);
  const [stopped, other] = stores.replicas;
  stopped!.signal("store", "SIGTERM");
  assert.equal((await stopped!.end()).code, 143);
  await other!.sees(["r1"]);
});

ioTest(
  "a store continues without a killed replica, which rejoins with the full state",
  async () => {
    await using stores = await Stores.start(3);
    const [first, killed, last] = stores.replicas;
    const history: Operation[] = [];
    const ports = stores.replicas.map(({ port }) => port);
    const clients = ports.map((_, i) => new StoreClient(`c${i}`, ports, i, history));
    // Only the kill may leave a request unanswered, not a busy machine.
    for (const client of clients) client.timeoutMs = 60_000;
    const random = new Random([1]);
    const askAll = async () => {
      for (let i = 0; i < 20; i++) await Promise.all(clients.map((each) => each.ask("x", random)));
    };
    await askAll();
    const asking = askAll();
    killed!.signal("member", "SIGKILL");
    const { code, stderr } = await killed!.end();
    assert.equal(code, 1);
    assert.match(stderr, /^store.py: mpcomm member has ended with exit code -9$/m);
    await Promise.all([first!, last!].map((replica) => replica.sees(["r0", "r2"])));
    await asking;
    killed!.start();
    await stores.areComplete();
    await askAll();
    for (const client of clients) client.close();
    const answered = history.filter(({ end }) => end < Infinity).length;
    assert.ok(answered >= history.length - clients.length, "at most one of each isn't answered");
    assert.deepEqual(checkLinearizability(history), {
      outcome: "holds",
      violations: [],
      violatedKeys: [],
      undecidedKeys: [],
    });
  },
);

ioTest("a store runs where the event loop has no signal handlers, as on Windows", async () => {
  const program = `
import asyncio, runpy, sys
del asyncio.SelectorEventLoop.add_signal_handler
sys.path.insert(0, sys.argv.pop(1))
runpy.run_module("store", run_name="__main__")`;
  await using stores = await Stores.startProgram([PYTHON, "-Bc", program, EXAMPLE], 1, []);
  await stores.areComplete();
});
