import assert from "node:assert/strict";
import { decodePortMessage, encodePortMessage } from "../../../src/multicast/wire/port_datagram.ts";

const question = { run: 2 ** 48 - 1, from: 2 ** 32 - 1, port: 65_535, ports: null };
const answer = { ...question, ports: Array.from({ length: 15 }, (_, i) => 65_000 + i) };

Deno.test("questions and answers about ports are read as they were written", () => {
  for (const message of [question, answer, { ...answer, ports: [] }]) {
    assert.deepEqual(decodePortMessage(encodePortMessage(message)), message);
  }
});

Deno.test("other text that starts like a port message is rejected", () => {
  const texts = [
    "mpcomm probe 1 2",
    "mpcomm ports",
    "mpcomm ports 1 2",
    "mpcomm ports 1 2 3 ",
    "mpcomm ports 1 2 0",
    "mpcomm ports 1 2 3 65536",
    "mpcomm ports g 2 3",
    "mpcomm ports 1 -2 3",
    "mpcomm ports 1  2 3",
    "mpcomm ports? 1 2 3 4",
    `mpcomm ports 1 2 3${" 4".repeat(16)}`,
    `mpcomm ports 1 2 3${" 4".repeat(20_000)}`,
  ];
  for (const text of texts) {
    assert.equal(decodePortMessage(new TextEncoder().encode(text)), null, text);
  }
});
