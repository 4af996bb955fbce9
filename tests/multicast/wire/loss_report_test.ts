import assert from "node:assert/strict";
import { decodeLossReport, encodeLossReport } from "../../../src/multicast/wire/loss_report.ts";
import { text } from "./datagram_fixture.ts";

Deno.test("loss reports round-trip", () => {
  for (
    const report of [
      { run: 1, from: 0, lossRate: 1e-6 },
      { run: 2 ** 48 - 1, from: 199, lossRate: 1 },
      { run: 7, from: 3, lossRate: 0.01 },
    ]
  ) assert.deepEqual(decodeLossReport(encodeLossReport(report)), report);
});

Deno.test("a reported loss rate is at most 1", () => {
  assert.equal(decodeLossReport(text("mpcomm lost 1 2 999999999999"))?.lossRate, 1);
});

Deno.test("other text that starts like a loss report is rejected", () => {
  const texts = [
    "mpcomm lost",
    "mpcomm lost 1 2",
    "mpcomm lost 1 2 0",
    "mpcomm lost 1 2 -3",
    "mpcomm lost 1 2 3 ",
    "mpcomm lost g 2 3",
    "mpcomm lost 1 2 1e9",
    "mpcomm found 1 2 3",
    "mpcomm pace 1 2 3",
    `mpcomm lost 1 2 3${"0".repeat(60_000)}`,
  ];
  for (const each of texts) assert.equal(decodeLossReport(text(each)), null, each);
});
