import assert from "node:assert/strict";
import page from "../../docs/gossip.md" with { type: "text" };
import operatorsPage from "../../docs/networks.md" with { type: "text" };
import jsonPage from "../../docs/reference/json.md" with { type: "text" };
import { GOSSIP_COMMANDS } from "../../src/gossip/cli/gossip_session.ts";
import { summarize } from "../../src/gossip/cli/gossip_summary.ts";
import { DEFAULT_MEMBERSHIP } from "../../src/gossip/protocol/gossip_options.ts";
import {
  DEFAULT_KEEP_BYTES,
  DEFAULT_KEEP_RUMORS,
} from "../../src/gossip/protocol/gossip_options.ts";
import { MAX_MEMBERS, MAX_RUMOR_BYTES } from "../../src/gossip/protocol/messages.ts";
import { ReceiptTracker } from "../../src/gossip/protocol/receipts.ts";
import { MAX_KEPT_RUNS } from "../../src/gossip/protocol/rumor_store.ts";
import { MAX_RUNS } from "../../src/gossip/protocol/seen_rumors.ts";
import { numbersBeside } from "./page.ts";

/** What stands first in the rows of a section's tables. */
function rowsOf(markdown: string, section: string): string[] {
  const text = markdown.split(/^#+ /m).find((part) => part.startsWith(section))!;
  return [...text.matchAll(/^\| `([^`]+)`/gm)].map(([, word]) => word!);
}

Deno.test("docs/gossip.md: the commands are those of the program", () => {
  assert.deepEqual(rowsOf(page, "Commands"), GOSSIP_COMMANDS.usages);
});

Deno.test("docs/reference/json.md: the measures of gossip are those of the program", () => {
  const nothing = {
    neighbors: null,
    ...{
      seenCount: 0,
      storedCount: 0,
      hot: 0,
      unconfirmedCount: 0,
      up: 0,
      down: 0,
      meanHops: 0,
      maxHops: 0,
      spreadStats: [],
    },
    ...{
      rumorsSent: 0,
      duplicates: 0,
      supplied: 0,
      messagesSent: 0,
      peers: [],
      unansweredContacts: [],
      abandonedCount: 0,
    },
    ...{ datagrams: 0, frames: 0, bytes: 0, unsent: 0, malformed: 0 },
    refused: {},
    udp: { mode: "batched", fallbackReason: null, receiveBufferBytes: null },
  };
  const fields = rowsOf(jsonPage, "Measures of a gossip node");
  assert.deepEqual(fields.sort(), Object.keys(summarize(nothing)).sort());
});

Deno.test("gossip's pages: the limits are those of the program", () => {
  const tracker = new ReceiptTracker();
  for (let seq = 1; seq <= 200; seq++) tracker.track(seq, [], 0);
  assert.deepEqual(numbersBeside(page, /List the nodes/), [MAX_MEMBERS]);
  assert.deepEqual(numbersBeside(page, /`say TEXT`/), [MAX_RUMOR_BYTES]);
  assert.deepEqual(numbersBeside(page, /measures .* rumors/), [tracker.spreadStats.length]);
  assert.deepEqual(
    numbersBeside(operatorsPage, /stores at most/),
    [DEFAULT_KEEP_RUMORS, MAX_KEPT_RUNS, DEFAULT_KEEP_BYTES],
  );
  assert.deepEqual(numbersBeside(operatorsPage, /remembers which rumors/), [MAX_RUNS]);
});

Deno.test("docs/networks.md: the time to detect a silent node is that of the program", () => {
  // One interval passes until the first probe on average, and another until the suspicion.
  const { probeIntervalMs, suspicionMs } = DEFAULT_MEMBERSHIP;
  const expectedMs = 2 * probeIntervalMs + suspicionMs;
  assert.deepEqual(numbersBeside(operatorsPage, /\| it is powered off/), [expectedMs]);
});
