import assert from "node:assert/strict";
import lockPage from "../../docs/lock.md" with { type: "text" };
import page from "../../docs/tokenring.md" with { type: "text" };
import { readRingDiagram, ringDiagram } from "../../scripts/ring_diagram.ts";
import { EXIT_BUSY, EXIT_LOST, EXIT_TIMEOUT } from "../../src/token_ring/cli/run_tokenring_lock.ts";
import { TOKENRING_COMMANDS } from "../../src/token_ring/cli/tokenring_session.ts";
import { RING_STATES } from "../../src/token_ring/cli/tokenring_states.ts";
import {
  DEFAULT_LEASE_MS,
  LOOPBACK_LEASE_MS,
  MAX_NODES,
} from "../../src/token_ring/protocol/messages.ts";
import { numbersBeside } from "./page.ts";

Deno.test("docs/tokenring.md: the picture of the states is that of the program", () => {
  const hint = "run: deno run --allow-read --allow-write scripts/ring_diagram.ts";
  assert.equal(readRingDiagram(page), ringDiagram(), hint);
});

Deno.test("docs/tokenring.md: every state can be reached and left", () => {
  for (const state of RING_STATES) {
    assert.match(ringDiagram(), new RegExp(`--> ${state}\\b`), state);
    assert.match(ringDiagram(), new RegExp(`^ +${state} --> `, "m"), state);
  }
});

Deno.test("the ring's pages: commands, exit codes and limits are those of the program", () => {
  const written = [...page.matchAll(/^\| `(\w+)` +\| [a-z]/gm)].map(([, word]) => word);
  assert.deepEqual(written, TOKENRING_COMMANDS.usages);
  assert.deepEqual(numbersBeside(lockPage, /\|.* lock taken/), [EXIT_BUSY]);
  assert.deepEqual(numbersBeside(lockPage, /\|.* lock was lost/), [EXIT_LOST]);
  assert.deepEqual(numbersBeside(lockPage, /\|.* `--timeout` expired/), [EXIT_TIMEOUT]);
  assert.deepEqual(numbersBeside(page, /List the nodes/), [MAX_NODES]);
  const leases = numbersBeside(lockPage, /default `--lease`/);
  assert.deepEqual(leases, [DEFAULT_LEASE_MS, LOOPBACK_LEASE_MS]);
});
