import assert from "node:assert/strict";
import { decodeFeedback, encodeFeedback } from "../../../src/multicast/wire/feedback_datagram.ts";

Deno.test("feedback datagrams round-trip", () => {
  for (
    const feedback of [
      { run: 1, from: 0, kind: "pace", value: 1 },
      { run: 2 ** 48 - 1, from: 199, kind: "pace", value: 999_999_999_999 },
      { run: 7, from: 3, kind: "lost", value: 10_000 },
    ] as const
  ) assert.deepEqual(decodeFeedback(encodeFeedback(feedback)), feedback);
});

Deno.test("other text that starts like feedback is rejected", () => {
  const texts = [
    "mpcomm pace",
    "mpcomm pace 1 2",
    "mpcomm pace 1 2 0",
    "mpcomm pace 1 2 -3",
    "mpcomm pace 1 2 3 ",
    "mpcomm pace g 2 3",
    "mpcomm pace 1 2 1e9",
    "mpcomm found 1 2 3",
    `mpcomm lost 1 2 3${"0".repeat(60_000)}`,
  ];
  for (const text of texts) {
    assert.equal(decodeFeedback(new TextEncoder().encode(text)), null, text);
  }
});
