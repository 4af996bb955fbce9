import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHash, hkdfSync } from "node:crypto";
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

Deno.test("an ephemeral key of low order is rejected, even from a holder of the secret", () => {
  const hash = (...parts: Uint8Array[]) =>
    createHash("sha256").update(Buffer.concat(parts)).digest();
  const hkdf = (salt: Uint8Array, input: Uint8Array) => {
    const bytes = new Uint8Array(hkdfSync("sha256", input, salt, "", 96));
    return [0, 32, 64].map((offset) => bytes.subarray(offset, offset + 32));
  };
  const firstMessage = (point: Uint8Array) => {
    const name = hash(Buffer.from("Noise_NNpsk0_25519_ChaChaPoly_SHA256"));
    const [chainingKey, pskHash] = hkdf(name, SECRET);
    const transcript = hash(hash(hash(name), pskHash), point);
    return Buffer.concat([point, seal(hkdf(chainingKey, point)[1], 0, transcript, Buffer.of())]);
  };
  const point = (prefix: string) => fromHex(prefix.padEnd(64, "0"));
  assert.notEqual(respond(SECRET, firstMessage(point("09"))), null, "the base point");
  const ofOrder8 = "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800";
  for (const prefix of ["00", "01", ofOrder8]) {
    assert.equal(respond(SECRET, firstMessage(point(prefix))), null, prefix);
  }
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
