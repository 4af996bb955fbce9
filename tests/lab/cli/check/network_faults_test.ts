import assert from "node:assert/strict";
import { findFaults, requiredPaths } from "../../../../src/lab/cli/check/network_faults.ts";
import { parseInventory } from "../../../../src/lab/cli/inventory/inventory_file.ts";
import type { NetworkPath, PathOutcome } from "../../../../src/lab/protocol/messages.ts";
import { PathResults } from "../../../../src/lab/protocol/path_results.ts";

const INVENTORY = await parseInventory(
  `ann@192.0.2.1 us manager,compare,peer
frankfurt eu peer address=192.0.2.2
tokyo ap peer address=tokyo.test port=5690
sydney ap peer address=192.0.2.4
`,
  "hosts.txt",
);
const { hosts } = INVENTORY;

/** What is said if an outcome depends on `FROM>TO PORT/TRANSPORT`. */
function said(outcomeOf: (path: string) => PathOutcome | undefined): string[] {
  const name = ({ from, to, transport, address: { port } }: NetworkPath) =>
    `${from}>${to} ${port}/${transport}`;
  const paths = requiredPaths(INVENTORY, hosts);
  const tried = paths.map((path) => [path, outcomeOf(name(path)) ?? "reached"] as const);
  return findFaults(hosts, tried).map(({ text }) => text);
}

Deno.test("an experiment needs the manager from all, peers from peers, and their control", () => {
  const paths = requiredPaths(INVENTORY, hosts);
  const count = (port: number, transport: string) =>
    paths.filter((path) => path.address.port === port && path.transport === transport).length;
  assert.deepEqual([count(5678, "tcp"), count(5680, "udp"), count(5690, "udp")], [3, 9, 3]);
  assert.deepEqual([count(5680, "tcp"), count(5690, "tcp")], [2, 1]);
  assert.equal(paths.length, 18);
  assert.deepEqual(said(() => undefined), []);
});

Deno.test("a closed port is named with both ends, and once if it is closed for all", () => {
  assert.deepEqual(said((path) => path === "1>0 5680/udp" ? "closed" : undefined), [
    "5680/udp is closed: open it on ann@192.0.2.1 for frankfurt (192.0.2.2)",
  ]);
  assert.deepEqual(said((path) => /5680.udp/.test(path) ? "closed" : undefined), [
    "5680/udp is closed: open it on ann@192.0.2.1, frankfurt (192.0.2.2) and sydney (192.0.2.4) " +
    "for all other peers",
  ]);
  assert.deepEqual(said((path) => /5678/.test(path) ? "closed" : undefined), [
    "5678/tcp is closed: open it on ann@192.0.2.1 for all other hosts",
  ]);
  assert.deepEqual(said((path) => /^2.*udp/.test(path) ? "unsent" : undefined), [
    "5680/udp is closed on the way out: allow it on tokyo (tokyo.test) to ann@192.0.2.1, " +
    "frankfurt (192.0.2.2) and sydney (192.0.2.4)",
  ]);
});

Deno.test("an unresolvable name is a fault of the inventory, regardless of the port", () => {
  assert.deepEqual(said((path) => />2/.test(path) ? "unknown" : undefined), [
    "all other hosts can't look up tokyo.test: write address=ADDR on the line of tokyo",
  ]);
});

Deno.test("a fault says what the target's name resolved to on the hosts that failed", () => {
  const describe = (outcome: PathOutcome, ip: string) => {
    const paths = requiredPaths(INVENTORY, hosts);
    const results = new PathResults(paths);
    const index = paths.findIndex(({ to, transport }) => to === 2 && transport === "tcp");
    results.apply(0, { resolved: [[index, ip]], ends: [[index, outcome]] });
    return findFaults(hosts, [results.outcomes[index]])[0].text;
  };
  assert.equal(
    describe("closed", "172.31.1.5"),
    "5690/tcp is closed: open it on tokyo (tokyo.test) for ann@192.0.2.1; tokyo.test resolves to " +
      "172.31.1.5, so the firewall must admit private addresses too",
  );
  assert.match(describe("closed", "192.0.2.3"), /tokyo.test resolves to 192.0.2.3$/);
  assert.match(describe("elsewhere", "172.31.1.5"), /tokyo.test resolves to 172.31.1.5$/);
});
