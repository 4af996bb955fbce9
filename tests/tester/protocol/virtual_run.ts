/** Executes a test run in virtual time, with functions as nodes. */

import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import { Random } from "../../../src/base/random.ts";
import { LinkModel } from "../../../src/net/emulation/link_model.ts";
import { PERFECT_LINK } from "../../../src/net/emulation/link_spec.ts";
import { checkRun, interimVerdict } from "../../../src/tester/checkers/check_run.ts";
import { TestRun } from "../../../src/tester/protocol/test_run.ts";
import { parseLine } from "../../../src/tester/wire/node_lines.ts";

// deno-lint-ignore no-explicit-any
type Any = any;

/** What a node can do with a message. */
export interface Turn {
  readonly name: string;
  readonly others: readonly string[];
  readonly src: string;
  readonly body: Any;
  readonly now: number;
  send(dest: string, body: object, src?: unknown, times?: number): void;
  reply(body?: object): void;
}

/**
 * Creates a node, which receives all messages. `init` is answered for it unless it returns false.
 */
export type VirtualProgram = () => (turn: Turn) => unknown;

/**
 * Executes a test run to its end, and checks it. Each step takes a microsecond. During
 * `options.stall`, nothing runs, as on a busy machine.
 */
export function virtualRun(program: VirtualProgram, options: Any = {}) {
  const { nodes = 3, seed = 1, link = {}, workload = "echo", plan = {}, stall } = options;
  const spec = { ...PERFECT_LINK, ...link };
  const claims = {
    workload,
    order: ["total"],
    uniform: false,
    isolation: "strict-serializable",
    availability: 0,
    timeoutMs: 5000,
    ...options,
  };
  const names = Array.from({ length: nodes }, (_, node) => `n${node}`);
  const [flights, controls, lines]: Any[][] = [[], [], []];
  const [inboxes, handlers, stopped]: [string[][], Any[], Set<number>] = [[], [], new Set()];
  let now = 0;
  const testRun = new TestRun({
    ...claims,
    nodes,
    seed,
    clients: 2 * nodes,
    rate: 100,
    timeMs: 1000,
    settleMs: 10_000,
    neighbours: "grid",
    awaitsAllReplies: claims.availability > 0,
    delayMs: spec.delayMs + spec.jitterMs,
    linkOf(from, to) {
      const link = new LinkModel(spec, new Random([seed, 9, from, to]));
      return { delayMs: spec.delayMs, next: () => link.next() };
    },
    interimVerdict: (record) => interimVerdict(record, claims),
    ...options,
    plan: { ...EMPTY_FAULT_PLAN, ...plan },
  }, {
    observe: (flight) => flights.push(flight),
    write(node, line) {
      inboxes[node]!.push(line);
      lines.push(line);
    },
    control(node, action) {
      controls.push([Math.round(now - testRun.loadStartedAt!), action, node]);
      if (action === "start") handlers[node] = program();
      if (action === "start" || action === "kill") inboxes[node] = [];
      stopped[action === "stop" ? "add" : "delete"](node);
    },
  });
  const handle = (node: number, line: string) => {
    const { src, body } = JSON.parse(line);
    const name = names[node]!;
    const send = (dest: string, body: object, src: unknown = name, times = 1) => {
      const message = parseLine(JSON.stringify({ src, dest, body }));
      for (let i = 0; i < times; i++) testRun.handleMessage(node, message as Any, now);
    };
    const reply = (more = {}) =>
      send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, ...more });
    const others = names.filter((other) => other !== name);
    const result = handlers[node]({ name, others, src, body, now, send, reply });
    if ((body.type === "init" || body.type === "topology") && result !== false) reply();
  };
  testRun.start();
  while (!testRun.isOver) {
    const node = inboxes.findIndex((inbox, node) => inbox.length > 0 && !stopped.has(node));
    now = Math.max(now + 0.001, node < 0 ? testRun.deadline : 0);
    if (now === Infinity) throw new Error("The test run has nothing to wait for");
    if (stall && testRun.loadStartedAt !== null && now >= testRun.loadStartedAt + stall.fromMs) {
      now = Math.max(now, testRun.loadStartedAt + stall.untilMs);
    }
    if (node >= 0) handle(node, inboxes[node]!.shift()!);
    testRun.tick(now);
  }
  const { record } = testRun;
  return {
    record,
    loadStartedAt: testRun.loadStartedAt!,
    flights,
    controls,
    lines,
    ...checkRun(record, claims),
  };
}

/** Answers `echo`. */
export const echo: VirtualProgram = () => ({ body, reply }) => {
  if (body.type === "echo") reply({ echo: body.echo });
};

/** For `broadcast`: sends its whole set to all other nodes on every client request. */
export const gossip: VirtualProgram = () => {
  const messages = new Set();
  return ({ body, others, send, reply }) => {
    if (body.type === "all") return body.messages.forEach((it: unknown) => messages.add(it));
    if (body.type !== "broadcast" && body.type !== "read") return;
    if (body.type === "broadcast") messages.add(body.message);
    for (const other of others) send(other, { type: "all", messages: [...messages] });
    reply({ messages: [...messages] });
  };
};
