import assert from "node:assert/strict";
import { JSON_MESSAGES, Network, type Packet } from "../../../src/tester/protocol/network.ts";

Deno.test("a message counts as cut off once, even if its duplicate is cut off too", () => {
  const outcomes: string[] = [];
  const duplicatingLink = { delayMs: 1, next: () => [1, 2] };
  const network = new Network(
    2,
    () => duplicatingLink,
    (_, outcome) => outcomes.push(outcome),
    JSON_MESSAGES,
  );
  network.isFaulty = true;
  const message = { line: "{}", body: { type: "ping" } } as unknown as Packet["message"];
  network.send({ from: 0, to: 1, message, sentAt: 0, sentRank: 0, isDuplicate: false });
  network.startPartition({ parts: [[0], [1]], fromMs: 0, untilMs: 10 });
  network.tick(5);
  assert.deepEqual(outcomes, ["cut", "cut"]);
  const { messages, cut, duplicated } = network.traffic;
  assert.deepEqual({ messages, cut, duplicated }, { messages: 1, cut: 1, duplicated: 1 });
});
