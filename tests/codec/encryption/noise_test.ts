import assert from "node:assert/strict";
import { seal } from "../../../src/codec/encryption/aead.ts";
import { Initiator, respond } from "../../../src/codec/encryption/noise.ts";
import { EPHEMERAL, MESSAGES, PROLOGUE, SECRET } from "./noise_vectors.ts";

const { fromHex } = Uint8Array;

Deno.test("the handshake makes the bytes of the public test vectors", () => {
  const [first, second, ...transport] = MESSAGES;
  const initiator = new Initiator(SECRET, {
    prologue: PROLOGUE,
    ephemeral: EPHEMERAL[0],
    payload: fromHex(first[0]),
  });
  assert.equal(initiator.message.toHex(), first[1]);
  const answer = respond(SECRET, initiator.message, {
    prologue: PROLOGUE,
    ephemeral: EPHEMERAL[1],
    payload: fromHex(second[0]),
  });
  assert(answer !== null);
  assert.equal(answer.message.toHex(), second[1]);
  const keys = initiator.finish(answer.message);
  assert.deepEqual(keys, { sending: answer.keys.receiving, receiving: answer.keys.sending });
  const senders = [keys!.sending, answer.keys.sending];
  for (const [i, [text, sealed]] of transport.entries()) {
    const made = seal(senders[i % 2]!, Math.floor(i / 2), new Uint8Array(0), fromHex(text));
    assert.equal(made.toHex(), sealed);
  }
});

Deno.test("a peer with the wrong secret, or none, learns nothing and is rejected", () => {
  const other = new Uint8Array(32);
  const initiator = new Initiator(SECRET);
  assert.equal(respond(other, initiator.message), null);
  const answer = respond(SECRET, initiator.message)!;
  assert.equal(
    new Initiator(SECRET).finish(answer.message),
    null,
    "an answer to another initiator",
  );
  assert.equal(respond(SECRET, new Uint8Array(0)), null);
  assert.equal(initiator.finish(new Uint8Array(48)), null);
});

Deno.test("any changed byte of the handshake is noticed", () => {
  const { message } = new Initiator(SECRET);
  for (let i = 0; i < message.length; i++) {
    const changed = message.with(i, message[i]! ^ 0x40);
    assert.equal(respond(SECRET, changed), null, `byte ${i}`);
  }
  for (let i = 0; i < message.length; i++) {
    const initiator = new Initiator(SECRET);
    const { message } = respond(SECRET, initiator.message)!;
    assert.equal(initiator.finish(message.with(i, message[i]! ^ 0x40)), null, `byte ${i}`);
  }
});
