import assert from "node:assert/strict";
import { computeNeighbours } from "../../../src/tester/protocol/workloads/neighbours.ts";
import { effort } from "../../effort.ts";
import { echo, gossip, type Turn, virtualRun } from "./virtual_run.ts";

const BAD_LINK = { delayMs: 20, jitterMs: 20, lossRate: 0.2, duplicateRate: 0.2 };
const isNode = (name: string) => /^n\d/.test(name);
const between = (flights: ReturnType<typeof virtualRun>["flights"]) =>
  flights.filter(({ from, to }) => isNode(from) && isNode(to));

/** A program that handles each `echo` with `act` instead of answering it. */
function onEcho(act: (turn: Turn) => void) {
  return () => (turn: Turn) => turn.body.type === "echo" && act(turn) || undefined;
}

Deno.test("each node receives init and then its neighbours, before any request", () => {
  const { lines } = virtualRun(gossip, { workload: "broadcast", neighbours: "line" });
  assert.deepEqual(JSON.parse(lines[1]), {
    id: 1,
    src: "c1",
    dest: "n1",
    body: { type: "init", node_id: "n1", node_ids: ["n0", "n1", "n2"], msg_id: 1 },
  });
  const bodies = lines.map((line) => JSON.parse(line).body);
  assert.deepEqual(bodies[5].topology, { n0: ["n1"], n1: ["n0", "n2"], n2: ["n1"] });
  assert.equal(bodies.findLastIndex(({ type }) => type === "topology"), 5);
});

Deno.test("a node receives no peer message before it has printed something itself", () => {
  const heard: string[] = [];
  const { lines, verdict } = virtualRun(() => {
    let init: Turn;
    return (turn) => {
      const { name, body, send, reply } = turn;
      if (name === "n1") heard.push(body.type);
      if (body.type === "echo") reply({ echo: body.echo });
      if (body.type === "hello") init.reply();
      if (body.type !== "init") return;
      // Each greets the other, and answers only when it is greeted.
      init = turn;
      send(name === "n0" ? "n1" : "n0", { type: "hello" });
      return false;
    };
  }, { nodes: 2 });
  assert.deepEqual([verdict, ...heard.slice(0, 2)], ["right", "init", "hello"]);
  assert.equal(lines.filter((line) => line.includes("hello")).length, 2);
  const mute = virtualRun(() => ({ name, send }) => {
    if (name === "n0") send("n1", { type: "hello" });
    return name === "n0";
  }, { nodes: 2 });
  assert.ok(!mute.lines.some((line) => line.includes("hello")));
});

Deno.test("neighbours are arranged as Maelstrom arranges them", () => {
  assert.deepEqual(computeNeighbours("grid", 5), {
    n0: ["n1", "n3"],
    n1: ["n0", "n2", "n4"],
    n2: ["n1"],
    n3: ["n0", "n4"],
    n4: ["n1", "n3"],
  });
  assert.deepEqual(computeNeighbours("tree3", 8).n1, ["n0", "n4", "n5", "n6"]);
  assert.deepEqual(computeNeighbours("total", 3).n1, ["n0", "n2"]);
  assert.deepEqual(computeNeighbours("line", 1), { n0: [] });
});

Deno.test("clients send requests at the given rate, for the given time", () => {
  const { record: { requests } } = virtualRun(echo, { rate: 1000, timeMs: 4000 });
  assert.ok(Math.abs(requests.length - 4000) < 200, `${requests.length}`);
  assert.ok(requests.at(-1)!.requestedAt <= 4000 && requests.at(-1)!.requestedAt > 3980);
});

Deno.test("a seed decides all requests and the outcome of each message", () => {
  const run = (seed: number) =>
    JSON.stringify(virtualRun(gossip, { workload: "broadcast", link: BAD_LINK, seed }).flights);
  assert.equal(run(7), run(7));
  assert.notEqual(run(7), run(8));
});

Deno.test("links lose and duplicate messages until the requests end, and delay them throughout", () => {
  const { flights, record, loadStartedAt, verdict } = virtualRun(gossip, {
    workload: "broadcast",
    link: BAD_LINK,
  });
  const { during, after } = Object.groupBy(
    between(flights),
    ({ sentAt }) => sentAt - loadStartedAt <= 1000 ? "during" : "after",
  );
  const { lost, duplicated, messages } = record.traffic;
  assert.equal(during!.filter(({ outcome }) => outcome === "lost").length, lost);
  assert.equal(during!.filter(({ isDuplicate }) => isDuplicate).length, duplicated);
  assert.ok(lost > 0.1 * messages && duplicated > 0.1 * messages);
  const arrived = after!.filter(({ outcome }) => outcome !== "underway");
  assert.ok(arrived.length > 0);
  for (const { outcome, sentAt, endedAt } of arrived) {
    assert.ok(outcome === "arrived" && Math.abs(endedAt - sentAt - 20) < 0.1);
  }
  assert.equal(verdict, "right");
});

Deno.test("a cut drops exactly the messages that are sent across it or in flight", () => {
  const cuts = [{ parts: [[0], [1]], fromMs: 300, untilMs: 600 }];
  const options = { workload: "broadcast", link: { delayMs: 50 }, plan: { cuts } };
  const { flights, loadStartedAt } = virtualRun(gossip, options);
  for (const { from, to, sentAt, outcome } of between(flights)) {
    const isAcross = from !== "n2" && to !== "n2";
    const isThen = sentAt - loadStartedAt > 250 && sentAt - loadStartedAt < 600;
    assert.equal(outcome === "cut", isAcross && isThen);
  }
});

Deno.test("services are delayed, but never lost, duplicated or cut off", () => {
  const { flights } = virtualRun(
    onEcho(({ send, reply, body }) => {
      send("lin-tso", { type: "ts", msg_id: 1 });
      reply({ echo: body.echo });
    }),
    { link: BAD_LINK, plan: { cuts: [{ parts: [[0], [1, 2]], fromMs: 0, untilMs: 1000 }] } },
  );
  const answers = flights.filter(({ from, outcome }) =>
    from === "lin-tso" && outcome !== "underway"
  );
  assert.ok(answers.length > 80);
  assert.deepEqual(
    answers.map((
      { body, outcome, sentAt, endedAt },
    ) => [body.ts, outcome, Math.round(endedAt - sentAt)]),
    answers.map((_, ts) => [ts, "arrived", 20]),
  );
});

Deno.test("nodes are paused, killed and restarted as planned, and dead nodes receive nothing", () => {
  const plan = {
    stops: [{ process: 0, fromMs: 100, untilMs: 300 }, { process: 0, fromMs: 200, untilMs: 400 }],
    crashes: [{ process: 1, atMs: 500 }],
    restarts: [{ process: 1, atMs: 700 }],
  };
  const { controls, flights, loadStartedAt } = virtualRun(gossip, { workload: "broadcast", plan });
  assert.deepEqual(controls.slice(3), [
    [100, "stop", 0],
    [400, "continue", 0],
    [500, "kill", 1],
    [700, "start", 1],
  ]);
  const since = flights.filter(({ to, endedAt }) =>
    to === "n1" && endedAt - loadStartedAt > 500.01
  );
  const back = since.findIndex(({ outcome }) => outcome !== "unheard");
  assert.ok(back > 0);
  assert.deepEqual(since.slice(back, back + 2).map(({ body }) => body.type), ["init", "topology"]);
});

Deno.test("a request that a node forwards may be answered by another one", () => {
  const forwarding = onEcho(({ name, src, body, send, reply }) =>
    name === "n0" ? reply({ echo: body.echo }) : send("n0", body, src)
  );
  const { verdict } = virtualRun(forwarding, { availability: 1, link: { duplicateRate: 0.5 } });
  assert.equal(verdict, "right");
});

Deno.test("an answer counts after its client has moved on, but not beyond the timeout", () => {
  const slow = (options: object) =>
    virtualRun(echo, {
      timeMs: 3000,
      availability: 1,
      plan: { stops: [{ process: 0, fromMs: 100, untilMs: 2600 }] },
      ...options,
    });
  const { record: { requests, skipped }, verdict } = slow({});
  assert.ok(
    requests.filter(({ requestedAt, answeredAt }) => answeredAt - requestedAt > 1000)
      .length > 2,
  );
  assert.ok(requests.every(({ outcome }) => outcome === "ok") && skipped > 0);
  assert.equal(verdict, "right");
  const detour = onEcho(({ name, others, src, body, send, reply }) =>
    body.isBack
      ? reply({ echo: body.echo })
      : send(others[0] ?? name, { ...body, isBack: true }, src)
  );
  const late = virtualRun(detour, { link: { delayMs: 300 }, timeoutMs: 200, availability: 1 });
  assert.match(
    late.reason!.sentence!,
    /didn't succeed in time.* and didn't answer until 0\.300 s$/,
  );
});

Deno.test("a program that has converged finishes early, and one that hasn't gets all its time", () => {
  const quick = virtualRun(gossip, { workload: "broadcast" });
  assert.ok(quick.verdict === "right" && quick.record.endedAt < 1500);
  const catchingUp = (afterMs: number) => () => {
    const inner = gossip();
    return (turn: Turn) => inner({ ...turn, others: turn.now > afterMs ? turn.others : [] });
  };
  assert.equal(virtualRun(catchingUp(10_000), { workload: "broadcast" }).verdict, "right");
  const never = virtualRun(catchingUp(12_000), { workload: "broadcast" });
  assert.equal(never.reason!.property, "validity");
  assert.equal(Math.round(never.record.endedAt), 11_000);
});

Deno.test("one correct final round isn't enough", () => {
  const forgetting = () => {
    const inner = gossip();
    return (turn: Turn) =>
      turn.now > 1050 && turn.body.type === "read" ? turn.reply({ messages: null }) : inner(turn);
  };
  assert.equal(virtualRun(forgetting, { workload: "broadcast" }).verdict, "wrong");
});

Deno.test("a node is asked for its next multicast only when it has answered the last", () => {
  const { record: { requests } } = virtualRun(() => {
    let asked: Turn;
    return (turn) => {
      if (turn.body.type === "multicast") (asked = turn).send("lin-tso", { type: "ts" });
      if (turn.body.type === "ts_ok") asked.reply();
    };
  }, { workload: "multicast", link: { delayMs: 50 }, settleMs: 0 });
  const own = requests.filter(({ node }) => node === 1);
  assert.deepEqual(own.slice(0, 2).map(({ body }) => body.message), ["n1:1", "n1:2"]);
  assert.ok(own.slice(1).every(({ requestedAt }, i) => requestedAt >= own[i]!.answeredAt));
});

const NODE_ERRORS: [does: string, act: (turn: Turn) => void, expected: RegExp][] = [
  ["forgets a field", ({ reply }) => reply(), /^n\d answered .* needs a field "echo"/],
  ["has a wrong type", ({ reply }) => reply({ type: "echo" }), /needs "type": "echo_ok"/],
  ["fails without a code", ({ reply }) => reply({ type: "error" }), /needs a "code"/],
  ["names no request", ({ reply }) => reply({ in_reply_to: "2" }), /needs "in_reply_to".*: 2$/],
  ["writes to an unknown name", ({ send }) => send("n3", {}), /to "n3", which is not a known name/],
  ["has no name", ({ send }) => send("n0", {}, ""), /with "src": "".*keep the "node_id"/],
  ["never answers", () => {}, /^n\d didn't answer echo within 5 s.*flush/],
  ["floods a client", ({ send, src, name }) => send(src, {}, name, 110_000), /floods c\d with/],
  [
    "floods the network",
    ({ send, name }) => send("n0", { text: "x".repeat(2 ** 20) }, name, 260),
    /floods the network/,
  ],
];

for (const [does, act, expected] of NODE_ERRORS) {
  Deno.test(`a program that ${does} gets a diagnostic`, () => {
    const { verdict, reason } = virtualRun(onEcho(act));
    assert.deepEqual([verdict, reason!.property], ["wrong", "protocol"]);
    assert.match(`${reason!.sentence}. ${reason!.advice}`, expected);
  });
}

Deno.test("a node that doesn't answer init is named after twice the timeout", () => {
  const { record, reason } = virtualRun(() => ({ name }) => name !== "n1");
  assert.equal(reason!.sentence, "n1 didn't answer init within 10 s");
  assert.equal(Math.round(record.endedAt), 10_000);
});

Deno.test("a program that only fails is inconclusive, and one that supports nothing is wrong", () => {
  const failing = (code: number) =>
    virtualRun(onEcho(({ reply }) => reply({ type: "error", code })));
  assert.equal(failing(11).verdict, "inconclusive");
  assert.match(failing(11).reason!.sentence!, /^no echo succeeded.*with error 11$/);
  assert.equal(failing(10).verdict, "wrong");
  assert.equal(virtualRun(echo, { rate: 0 }).verdict, "inconclusive");
});

Deno.test("requests that a crash has hit don't count against availability", () => {
  const plan = {
    stops: [{ process: 0, fromMs: 0, untilMs: 900 }],
    crashes: [{ process: 0, atMs: 500 }],
  };
  const { verdict, record } = virtualRun(echo, { plan, availability: 1 });
  assert.ok(record.requests.some(({ answer }) => answer === null));
  assert.equal(verdict, "right");
});

Deno.test("requests that a late crash has hit don't count against availability", () => {
  const plan = { crashes: [{ process: 0, atMs: 500 }], restarts: [{ process: 0, atMs: 540 }] };
  const stall = { fromMs: 400, untilMs: 700 };
  const { verdict, record } = virtualRun(echo, { nodes: 1, plan, stall, availability: 1 });
  assert.ok(
    record.requests.some(({ answer, requestedAt }) => answer === null && requestedAt > 540),
  );
  assert.equal(verdict, "right");
});

Deno.test("a crash doesn't excuse a request that has already timed out", () => {
  let count = 0;
  const skipping = onEcho(({ body, reply }) => count++ > 0 && reply({ echo: body.echo }));
  const plan = { crashes: [{ process: 0, atMs: 500 }], restarts: [{ process: 0, atMs: 540 }] };
  const { reason } = virtualRun(skipping, { nodes: 1, plan, timeoutMs: 200, availability: 1 });
  assert.match(reason!.sentence!, /^1 of \d+ requests .* at 0\.000 s, and never answered$/);
});

Deno.test("a restarted node receives its neighbours only after it has answered init", () => {
  const plan = { crashes: [{ process: 1, atMs: 500 }], restarts: [{ process: 1, atMs: 700 }] };
  const { flights, loadStartedAt } = virtualRun(gossip, { workload: "broadcast", plan });
  const types = flights.filter(({ from, to, endedAt }) =>
    (from === "n1" || to === "n1") && endedAt - loadStartedAt >= 700
  ).map(({ body }) => body.type);
  assert.deepEqual(types.slice(0, 4), ["init", "init_ok", "topology", "topology_ok"]);
});

Deno.test("a request lost in a crash isn't expected of the restarted node", () => {
  const plan = {
    stops: [{ process: 0, fromMs: 0, untilMs: 100 }],
    crashes: [{ process: 0, atMs: 99 }],
    restarts: [{ process: 0, atMs: 300 }],
  };
  assert.equal(virtualRun(echo, { nodes: 1, timeMs: 300, plan }).verdict, "inconclusive");
});

Deno.test("a cut that is shorter than a message's delay still drops it", () => {
  const plan = { cuts: [{ parts: [[0], [1, 2]], fromMs: 500, untilMs: 510 }] };
  const { flights, loadStartedAt } = virtualRun(gossip, {
    workload: "broadcast",
    link: { delayMs: 300 },
    plan,
  });
  const across = between(flights).filter(({ from, to, sentAt }) =>
    (from === "n0" || to === "n0") && sentAt - loadStartedAt > 200 && sentAt - loadStartedAt < 510
  );
  assert.ok(across.length > 10 && across.every(({ outcome }) => outcome === "cut"));
});

Deno.test("a service answers the client whose request a node has forwarded", () => {
  const { verdict, record } = virtualRun(
    () => ({ src, body, send }) => body.type !== "init" && send("lin-kv", body, src) || undefined,
    { workload: "lin-kv", availability: 1, link: { delayMs: 5 } },
  );
  assert.ok(verdict === "right" && record.requests.length > 50);
});

Deno.test("a delivery is of a message, and of nothing long", () => {
  for (const message of [undefined, "x".repeat(1000)]) {
    const { reason } = virtualRun(
      () => ({ body, send }) => void (body.message && send("app", { type: "deliver", message })),
      { workload: "multicast" },
    );
    assert.match(reason!.advice!, /A delivery needs "type": "deliver", and "message"/);
  }
});

Deno.test("a program doesn't get away with answering only its first multicast", () => {
  const once = (later: (turn: Turn) => void) =>
    virtualRun(() => (turn) => {
      const { body: { type, message }, send, reply } = turn;
      if (type !== "multicast") return;
      if (message !== "n0:1") return later(turn);
      send("app", { type: "deliver", message });
      reply();
    }, { workload: "multicast", nodes: 1 });
  const mute = once(({ body: { message }, send }) => send("app", { type: "deliver", message }));
  assert.match(mute.reason!.sentence!, /^n0 was asked to multicast n0:2 .* and never answered$/);
  const refusing = once(({ reply }) => reply({ type: "error", code: 11 }));
  assert.equal(refusing.verdict, "inconclusive");
  assert.match(refusing.reason!.sentence!, /^only 1 of \d+ requests succeeded/);
});

Deno.test("a program that is still converging at the end gets advice about --settle", () => {
  const slow = () => {
    const messages: number[] = [];
    return ({ body, now, reply }: Turn) => {
      if (body.type === "broadcast") messages.push(body.message);
      if (body.type === "broadcast") reply();
      if (body.type === "read") reply({ messages: messages.slice(0, now / 1000) });
    };
  };
  const { reason } = virtualRun(slow, { workload: "broadcast", nodes: 1 });
  assert.match(reason!.advice!, /^Nodes were still changing .* --settle$/);
});

Deno.test("the same elements in another order are no sign of catching up", () => {
  const unordered = () => {
    const messages: number[] = [];
    return ({ body, reply }: Turn) => {
      if (body.type === "broadcast") messages.push(body.message);
      if (body.type === "broadcast") reply();
      if (body.type !== "read") return;
      messages.push(...messages.splice(0, 1));
      reply({ messages });
    };
  };
  const { reason } = virtualRun(unordered, { workload: "broadcast", nodes: 2, timeMs: 4000 });
  assert.equal(reason!.advice, "The nodes never sent each other a message");
});

Deno.test("a program may refuse to poll a log that no client has sent to", () => {
  const strict = () => {
    const logs = new Map<string, number[][]>();
    return ({ body: { type, key, msg, offsets }, reply }: Turn) => {
      if (type === "send") {
        const log = logs.getOrInsert(key, []);
        reply({ offset: log.push([log.length, msg]) - 1 });
      } else if (type === "poll") {
        const keys = Object.keys(offsets);
        if (!keys.every((key) => logs.has(key))) return reply({ type: "error", code: 20 });
        const msgs = keys.map((key) => [key, logs.get(key)!.slice(offsets[key])]);
        reply({ msgs: Object.fromEntries(msgs) });
      } else if (type !== "init") reply({ offsets: {} });
    };
  };
  for (let seed = 1; seed <= effort(30); seed++) {
    const { reason } = virtualRun(strict, { workload: "kafka", nodes: 1, timeMs: 2500, seed });
    assert.equal(reason?.sentence, undefined, `seed ${seed}`);
  }
});

Deno.test("nothing is checked while the last messages are in flight", () => {
  const { flights, record, loadStartedAt } = virtualRun(gossip, {
    workload: "broadcast",
    link: { delayMs: 300 },
  });
  const { requestedAt } = record.requests.find(({ isFinal }) => isFinal)!;
  const earlier = between(flights).filter(({ sentAt }) =>
    sentAt - loadStartedAt < requestedAt - 0.01
  );
  assert.ok(
    requestedAt < 1310 &&
      earlier.every(({ endedAt }) => endedAt - loadStartedAt < requestedAt + 0.01),
  );
});

/** For `unique-ids`: refuses the requests that a predicate selects by their number and time. */
function refusing(isRefused) {
  return () => {
    let count = 0;
    return ({ name, body, now, reply }) => {
      if (body.type !== "generate") return;
      reply(isRefused(++count, now) ? { type: "error", code: 11 } : { id: `${name} ${count}` });
    };
  };
}

Deno.test("without faults, every request must succeed once its node serves", () => {
  const resultOf = (isRefused, options = {}) => {
    const settings = { workload: "unique-ids", availability: null, ...options };
    const { verdict, reason, warnings } = virtualRun(refusing(isRefused), settings);
    return `${verdict} ${(reason ?? warnings[0])?.sentence}`;
  };
  const mostly = (count) => count % 4 > 0;
  assert.match(resultOf(mostly), /^wrong \d+ of \d+ requests failed without any fault/);
  assert.match(resultOf((count) => count === 9), /^wrong 3 of/);
  assert.match(resultOf((_, now) => now < 500), /^right/);
  assert.match(resultOf((_, now) => now < 800), /^inconclusive only/);
  assert.match(resultOf(mostly, { availability: 0 }), /^right/);
  assert.match(resultOf(mostly, { rules: "maelstrom" }), /^right .*without any fault/);
  const plan = { stops: [{ process: 0, fromMs: 0, untilMs: 9 }] };
  assert.match(resultOf(mostly, { plan }), /^right/);
});

Deno.test("a violation that nothing can undo ends the load", () => {
  const counting = () => {
    let id = 0;
    return ({ body, reply }) => body.type === "generate" && reply({ id: id++ }) || undefined;
  };
  const options = { workload: "unique-ids", timeMs: 60_000, availability: 1 };
  const { reason, record } = virtualRun(counting, options);
  assert.equal(reason!.property, "uniqueness");
  assert.ok(record.endedAt < 2000);
  const slowly = { workload: "broadcast", timeMs: 3000, link: { delayMs: 900 } };
  assert.ok(virtualRun(gossip, slowly).record.endedAt > 3000);
});

Deno.test("a total order passes only if messages were concurrent", () => {
  const unordered = () => ({ name, body, others, send, reply }) => {
    if (body.type === "multicast") {
      for (const node of [name, ...others]) send(node, { type: "data", message: body.message });
      reply();
    }
    if (body.type === "data") send("app", { type: "deliver", message: body.message });
  };
  const verdictOf = (options) =>
    virtualRun(unordered, { workload: "multicast", ...options }).verdict;
  assert.equal(verdictOf({}), "inconclusive");
  assert.equal(verdictOf({ link: { delayMs: 1 }, rate: 2 }), "inconclusive");
  assert.equal(verdictOf({ link: { delayMs: 40 } }), "wrong");
  assert.equal(verdictOf({ order: ["fifo"] }), "right");
});
