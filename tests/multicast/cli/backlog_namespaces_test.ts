/**
 * Real groups under full load, while firewalls break the TCP connections that carry the backlog.
 * Each sender chooses its own carrier, so each machine can meet a different fault. The
 * kernel starts a fault after a quota of bytes, which puts it in mid-transfer at any speed.
 */

import assert from "node:assert/strict";
import { type Machine, Machines, whyNoNamespaces } from "../../cli/network_namespaces.ts";
import { Programs } from "../../cli/nodes.ts";
import { assertClean, type RunningProcess, runsOf, runToEnd } from "../../cli/processes.ts";
import { send, untilView } from "../../member/cli/member_processes.ts";
import { canRun, testWith } from "../../requirements.ts";
import { BOUND_MS, poll } from "../../waiter.ts";

const hasTools = await whyNoNamespaces() === null && canRun("nft", "--version");
const firewallTest = testWith("network namespaces and nft", hasTools);

const NAMES = "abc";
const PORT = 7001;

/**
 * What happens to a machine's TCP packets to another member, once it has sent so many bytes. They
 * fit into the first window, because on a busy machine a sender may soon find TCP slower, and stop
 * using it.
 */
const FAULTS = {
  blocked: { afterBytes: 0, verdict: "reject with icmp type admin-prohibited" },
  reset: { afterBytes: 10_000, verdict: "reject with tcp reset" },
  dropped: { afterBytes: 10_000, verdict: "drop" },
};

type Fault = keyof typeof FAULTS;

const ALL_FAULTS: readonly Fault[] = ["blocked", "reset", "dropped"];

/** The load lasts until UDP has carried this much on every path since its fault. */
const UDP_BYTES = 1e6;

/** A member keeps 2 MB undelivered, far more than UDP's window. */
const MESSAGE_BYTES = 50_000;
const MAX_OUTSTANDING = 40;

/** A busy machine must not cause a view change. A suspicion from TCP wouldn't wait for this. */
const FAILURE_TIMEOUT = ["--failure-timeout", "60s"];

async function nft({ prefix: [command, ...args] }: Machine, script: string): Promise<string> {
  const output = await new Deno.Command(command, { args: [...args, "nft", script] }).output();
  assert.ok(output.success, new TextDecoder().decode(output.stderr));
  return new TextDecoder().decode(output.stdout);
}

/**
 * Gives each machine the fault with its index. Returns a function that says whether UDP has taken
 * over on all paths, and that throws once this has taken too long.
 */
async function breakTcp(machines: readonly Machine[], faults: readonly Fault[]) {
  for (const machine of machines) {
    const rules = machines.flatMap(({ address }, i) => {
      if (address === machine.address) return [];
      const { afterBytes, verdict } = FAULTS[faults[i]];
      const overQuota = `tcp dport ${PORT} quota over ${afterBytes} bytes`;
      return [
        `ip saddr ${address} ${overQuota} add @broken { ip saddr } ${verdict};`,
        `ip saddr ${address} ip saddr @broken udp dport ${PORT} counter;`,
      ];
    });
    const set = "set broken { type ipv4_addr; flags dynamic; }";
    const chain = `chain input { type filter hook input priority 0; ${rules.join(" ")} }`;
    await nft(machine, `table ip f { ${set}; ${chain}; }`);
  }
  const end = performance.now() + BOUND_MS;
  return async (): Promise<boolean> => {
    const rules = (await Promise.all(machines.map((each) => nft(each, "list ruleset")))).join("");
    assert.ok(performance.now() < end, rules);
    const counts = Array.from(rules.matchAll(/counter packets \d+ bytes (\d+)/g), ([, n]) => +n);
    assert.equal(counts.length, machines.length * (machines.length - 1), rules);
    return counts.every((bytes) => bytes >= UDP_BYTES);
  };
}

/** Checks the warnings of a process that is still running. That of an open group is expected. */
function assertNoWarning({ stderr }: RunningProcess): void {
  assert.doesNotMatch(stderr, /warning: (?!anyone who can reach)|error/i);
}

firewallTest("peers lose nothing when TCP is blocked, reset or dropped", async () => {
  await using machines = await Machines.create(ALL_FAULTS.length + 1);
  await using programs = new Programs();
  // The comparison server uses the peers' TCP port too, so it needs a machine without a fault.
  const [server, ...others] = machines.all;
  const hasFallenBack = await breakTcp(others, ALL_FAULTS);
  const manager = `${server.address}:5678`;
  await programs.runProcess(["manager", "--listen", manager, "--json"], server).event("listening");
  const peers = others.map((machine, i) => {
    const words = ["--name", NAMES[i], "--listen", `${machine.address}:${PORT}`, "--json"];
    return programs.runProcess(["peer", "--manager", manager, ...words], machine);
  });
  const messages = 2000;
  const workload = ["--messages", `${messages}`, "--payload", "5000", "--interval", "0ms"];
  const compare = [
    "compare",
    "--manager",
    manager,
    "--peers",
    "3",
    "--json",
    ...workload,
    ...FAILURE_TIMEOUT,
  ];
  do {
    const ending = await runToEnd(compare, server);
    const [run] = runsOf(ending);
    assertClean(run, peers.length * messages);
    assert.equal(run.views, undefined);
    assert.equal(ending.code, 0);
  } while (!await hasFallenBack());
  peers.forEach(assertNoWarning);
});

function textOf(name: string, index: number): string {
  return `${name}${index} `.padEnd(MESSAGE_BYTES, name);
}

/** Multicasts as fast as the group delivers, until the signal. Returns the number of messages. */
async function load(member: RunningProcess, name: string, signal: AbortSignal): Promise<number> {
  const countOwn = () => member.events("deliver").filter(({ sender }) => sender === name).length;
  let count = 0;
  while (!signal.aborted) {
    await send(member, textOf(name, count++));
    await member.prints(() => count - countOwn() < MAX_OUTSTANDING);
  }
  return count;
}

/** Returns the senders in the order of delivery, after checking each one's messages. */
function checkDeliveries(member: RunningProcess, sentCounts: readonly number[]): string {
  const counts = sentCounts.map(() => 0);
  const senders = member.events("deliver").map(({ sender, text }) => {
    const name = String(sender);
    assert.ok(text === textOf(name, counts[NAMES.indexOf(name)]++), String(text).slice(0, 20));
    return name;
  });
  assert.deepEqual(counts, sentCounts);
  return senders.join("");
}

/** Runs a group with one member for each fault. */
async function runMembers(faults: readonly Fault[], { isDurable = false } = {}): Promise<void> {
  await using machines = await Machines.create(faults.length);
  await using programs = new Programs();
  // A durable member joins by catching up over TCP, so its faults begin after its first view.
  let hasFallenBack = isDurable ? null : await breakTcp(machines.all, faults);
  const file = `${programs.folder}/machines.txt`;
  const lines = machines.all.map(({ address }, i) => `${NAMES[i]} ${address}:${PORT}\n`);
  Deno.writeTextFileSync(file, lines.join(""));
  const members = machines.all.map((machine, i) => {
    const data = isDurable ? ["--data", `${programs.folder}/${i}`] : [];
    const words = ["member", "--machines", file, "--name", NAMES[i], ...data, ...FAILURE_TIMEOUT];
    return programs.runProcess([...words, "--bootstrap", "always"], machine);
  });
  await Promise.all(members.map((member) => untilView(member, NAMES.slice(0, members.length))));
  hasFallenBack ??= await breakTcp(machines.all, faults);
  const countViews = () => members.map((member) => member.events("view").length);
  const viewCounts = countViews();

  const loading = new AbortController();
  const [sentCounts] = await Promise.all([
    Promise.all(members.map((member, i) => load(member, NAMES[i], loading.signal))),
    poll("fallback", hasFallenBack, 100).finally(() => loading.abort()),
  ]);
  const total = sentCounts.reduce((sum, count) => sum + count);
  await Promise.all(members.map((member) => member.count("deliver", total)));

  const orders = members.map((member) => checkDeliveries(member, sentCounts));
  assert.equal(new Set(orders).size, 1, orders.join("\n"));
  assert.deepEqual(countViews(), viewCounts);
  assert.deepEqual(members.flatMap((member) => member.events("cut-off")), []);
  members.forEach(assertNoWarning);
}

firewallTest("members lose nothing when TCP is blocked, reset or dropped", async () => {
  await runMembers(ALL_FAULTS);
});

// In a group of three, a busy machine could turn a member into a learner, and a learner needs TCP.
for (const faults of [["blocked", "reset"], ["dropped", "dropped"]] as const) {
  const title = [...new Set(faults)].join(" or ");
  firewallTest(`two durable members lose nothing when TCP is ${title}`, async () => {
    await runMembers(faults, { isDurable: true });
  });
}
