import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import {
  type ComparedRun,
  Comparison,
  type RunProgress,
  type RunSpec,
} from "../../../src/compare/host/comparison.ts";
import { Journal, type JournalColumns } from "../../../src/history/journal.ts";
import type { Member } from "../../../src/manager/wire/manager_messages.ts";
import type { EndReply, StartRequest } from "../../../src/multicast/wire/control_messages.ts";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import { PeerHost } from "../../../src/peer/host/peer_host.ts";
import { ioTest } from "../../permissions.ts";
import { inTime } from "../../waiter.ts";
import { ACCEPTED, END, FakePeer, handOver, type PeerScript } from "./fake_peer.ts";

const SPEC: RunSpec = {
  order: "lamport",
  messages: 30,
  senders: 3,
  outstanding: null,
  intervalMinMs: 2,
  intervalMaxMs: 10,
  payloadBytes: 16,
  seed: 7,
  log: true,
  timeoutMs: 60_000,
  failureTimeoutMs: 1000,
  plan: EMPTY_FAULT_PLAN,
};

const onProgress = () => {};

/** A viewer that records the events of each process. */
function makeViewer(processes: number, maxEvents: number) {
  const seen = Array.from({ length: processes }, (_, p) => new Journal(p));
  const joined = new Set<number>();
  const viewer = {
    maxEvents,
    looks: 0,
    onJoined: (process: number) => void joined.add(process),
    onRestarted() {},
    onView() {},
    onEvents(process: number, { kind, sender, seq, time, at }: JournalColumns) {
      assert.ok(joined.has(process));
      viewer.looks++;
      kind.forEach((each, i) => {
        seen[process]!.append(each, sender[i]!, seq[i]!, time[i]!, at[i]!, -1);
      });
    },
  };
  return { seen, viewer };
}

/** Runs three peers with a viewer; returns what it saw, and the number of calls. */
async function watch(maxEvents: number) {
  const peers = await Promise.all(Array.from({ length: 3 }, () =>
    PeerHost.open({
      listen: { host: "127.0.0.1", port: 0 },
      controlPort: 0,
      topology: null,
      region: null,
      link: { delayMs: 20 },
    })));
  const members = peers.map(({ udp, control }, p): Member => ({
    name: `p${p}`,
    udp,
    control,
    region: null,
    ageMs: 0,
  }));
  const { signal } = new AbortController();
  const comparison = await Comparison.connect(members, 3, signal);
  const { seen, viewer } = makeViewer(3, maxEvents);
  const compared = await comparison.run(SPEC, { signal, onProgress, viewer });
  await comparison.close();
  for (const peer of peers) await peer.close();
  return { seen, looks: viewer.looks, compared };
}

/** The first events of a process, without their sizes, which a viewer doesn't get. */
function beginning({ run }: ComparedRun, process: number, count: number) {
  const { size: _, ...columns } = run.journals.get(process)!.columns();
  return Object.values(columns).map((column) => column.slice(0, count));
}

function columnsOf(journal: Journal) {
  const { size: _, ...columns } = journal.columns();
  return Object.values(columns).map((column) => column.slice());
}

ioTest("a viewer sees the same events live as the journals have afterwards", async () => {
  const { seen, looks, compared } = await watch(20_000);
  assert.ok(looks > 3, "more than the journals as a whole");
  for (const journal of seen) {
    // 30 own messages multicast, 60 received, 90 delivered.
    assert.equal(journal.length, 180);
    assert.deepEqual(columnsOf(journal), beginning(compared, journal.process, 180));
  }
  assert.equal(compared.run.incomplete.size, 0);
});

ioTest(
  "a viewer gets no more than the limit, and the journals are still complete",
  async () => {
    const { seen, compared } = await watch(120);
    for (const journal of seen) {
      assert.equal(journal.length, 40);
      assert.deepEqual(columnsOf(journal), beginning(compared, journal.process, 40));
      assert.equal(compared.run.journals.get(journal.process)!.length, 180);
    }
  },
);

/** What a comparison server says to a peer first. */
async function firstRequest(isWatched: boolean): Promise<Record<string, unknown>> {
  const heard = Promise.withResolvers<Record<string, unknown>>();
  const server = await TcpServer.listen({ host: "127.0.0.1", port: 0 }, async (connection) => {
    heard.resolve(await connection.receive() as Record<string, unknown>);
    connection.close();
  });
  const udp = { host: "127.0.0.1", port: 9 };
  const member: Member = { name: "p0", udp, control: server.address, region: null, ageMs: 0 };
  const comparison = await Comparison.connect([member], 1, new AbortController().signal);
  const viewer = {
    maxEvents: 20_000,
    onJoined() {},
    onRestarted() {},
    onEvents() {},
    onView() {},
  };
  const signal = AbortSignal.abort();
  await comparison.run(SPEC, { signal, onProgress, viewer: isWatched ? viewer : null });
  await comparison.close();
  await server.close();
  return await inTime(heard.promise, "event");
}

ioTest("without a viewer, the wire traffic is unchanged", async () => {
  const before = ["type", "order", "messages", "outstanding", "intervalMinMs", "intervalMaxMs"];
  const more = ["payloadBytes", "seed", "log", "run", "members", "process", "silenceMs"];
  const all = [...before, ...more].sort();
  assert.deepEqual(Object.keys(await firstRequest(false)).sort(), all);
  const watched = await firstRequest(true);
  assert.deepEqual(Object.keys(watched).sort(), [...all, "liveEvents"].sort());
  assert.equal(watched["liveEvents"], 20_000);
});

/** Runs with one peer that does as the script says. */
async function runWith(script: PeerScript) {
  await using peer = await FakePeer.open("p0", script);
  const signal = new AbortController().signal;
  const comparison = await Comparison.connect([peer.member], 1, signal);
  const progress: RunProgress[] = [];
  const { seen: [seen], viewer } = makeViewer(1, 100);
  const spec = { ...SPEC, messages: 1, senders: 1 };
  const compared = await comparison.run(spec, {
    signal,
    onProgress: (state) => progress.push(state),
    viewer,
  });
  await comparison.close();
  return { compared, progress, seen: seen! };
}

function writeOne(journal: Journal): void {
  journal.multicast(1, NaN, 1000, -1);
  journal.deliver(0, 1, NaN, 1001);
}

ioTest("a peer's leftovers from the previous run are ignored", async () => {
  const { compared, seen } = await runWith(async (say) => {
    const old = handOver(0, (journal) => {
      for (let seq = 1; seq <= 5; seq++) journal.deliver(0, seq, NaN, seq);
    });
    for (const reply of [...old, { ...END, complete: false }, ACCEPTED]) await say(reply);
    for (const reply of [...handOver(0, writeOne), END]) await say(reply);
  });
  const expected = new Journal(0);
  writeOne(expected);
  assert.deepEqual(compared.run.journals.get(0)!.columns(), expected.columns());
  assert.deepEqual(seen.columns(), expected.columns());
  assert.deepEqual(compared.problems, []);
});

ioTest(
  "a peer's clock jump is reported, and older peers report none",
  async () => {
    const jumpOf = async (end: typeof END) => {
      const { compared } = await runWith(async (say) => {
        for (const reply of [ACCEPTED, ...handOver(0, writeOne), end]) await say(reply);
      });
      return compared.clockJumpMs;
    };
    assert.equal(await jumpOf({ ...END, clockJumpMs: 7300.5 }), 7300.5);
    assert.equal(await jumpOf(END), 0);
  },
);

ioTest("each process's progress is reported", async () => {
  const { progress } = await runWith(async (say) => {
    await say(ACCEPTED);
    const state = { type: "progress", state: "running", waitingFor: [] } as const;
    await say({ ...state, multicast: 3, delivered: 2 });
    for (const reply of [...handOver(0, writeOne), END]) await say(reply);
  });
  const known = progress.map(({ processes: [each] }) => [each!.multicast, each!.delivered]);
  assert.deepEqual(known[0], [0, 0]);
  assert.deepEqual(known.at(-1), [3, 2]);
});

ioTest("a log whose process failed during the transfer is truncated", async () => {
  const { compared: { run } } = await runWith(async (say) => {
    for (const reply of [ACCEPTED, ...handOver(0, writeOne)]) await say(reply);
    await say({ type: "error", reason: "The disk is on fire" });
  });
  assert.deepEqual([run.incomplete, run.cut], [new Set([0]), new Set([0])]);
  assert.equal(run.journals.get(0)!.length, 2);
});

ioTest("the slowest process is reported while it limits the others", async () => {
  const found = Promise.withResolvers<void>();
  const slowTo = (to: number, limitedBy: "sender" | "path") => ({
    to,
    roundTripMs: 40,
    bytesPerSecond: 1e6,
    lostRate: 0,
    datagramBytes: 1400,
    limitedBy,
  });
  const script: PeerScript = async (say, { process }) => {
    await say(ACCEPTED);
    const repeat = setInterval(() =>
      say({
        type: "progress",
        state: "running",
        multicast: 1,
        delivered: 0,
        waitingFor: [],
        paths: [0, 1, 2].filter((q) => q !== process)
          .map((q) => slowTo(q, q === 1 ? "path" : "sender")),
      }), 20);
    await inTime(found.promise, "finding");
    clearInterval(repeat);
    await say(END);
  };
  await using stack = new AsyncDisposableStack();
  const peers = await Promise.all(["a", "b", "c"].map((name) => FakePeer.open(name, script)));
  for (const peer of peers) stack.use(peer);
  const { signal } = new AbortController();
  const comparison = await Comparison.connect(peers.map(({ member }) => member), 3, signal);
  await comparison.run(SPEC, {
    signal,
    onProgress: ({ slowest }) => slowest === 1 ? found.resolve() : assert.equal(slowest, null),
  });
  await comparison.close();
});

ioTest("both ends' measurements of a path are combined", async () => {
  const path = { roundTripMs: 40, bytesPerSecond: 1e6, lostRate: 0.02, datagramBytes: 1400 };
  const compare = async (more: (start: StartRequest) => Partial<EndReply>) => {
    const script: PeerScript = async (say, start) => {
      await say(ACCEPTED);
      for (const reply of handOver(start.process, () => {})) await say(reply);
      await say({ ...END, ...more(start) });
    };
    await using first = await FakePeer.open("p0", script);
    await using second = await FakePeer.open("p1", script);
    const { signal } = new AbortController();
    const comparison = await Comparison.connect([first.member, second.member], 2, signal);
    const { overflowDrops, paths, busyRates } = await comparison.run(SPEC, { signal, onProgress });
    await comparison.close();
    return { overflowed: overflowDrops, paths, busyRates };
  };
  const reported = await compare(({ process }) => ({
    paths: [{ to: 1 - process, ...path, limitedBy: "path" }],
    dropped: process,
    busyRate: process / 2,
  }));
  assert.deepEqual(reported, {
    overflowed: 1,
    paths: [
      { from: 0, to: 1, ...path, limitedBy: "receiver" },
      { from: 1, to: 0, ...path, limitedBy: "path" },
    ],
    busyRates: [0, 0.5],
  });
  // Older peers don't know.
  assert.deepEqual(await compare(() => ({})), {
    overflowed: 0,
    paths: [],
    busyRates: [null, null],
  });
});
