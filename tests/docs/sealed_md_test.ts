import assert from "node:assert/strict";
import page from "../../docs/wire/closed-groups.md" with { type: "text" };
import { DatagramCipher } from "../../src/codec/encryption/datagram_seal.ts";
import { SEALED_PROLOGUE } from "../../src/codec/encryption/envelope.ts";
import { Initiator, respond } from "../../src/codec/encryption/noise.ts";
import { RecordCipher } from "../../src/codec/encryption/record_seal.ts";
import {
  deriveConnectionKey,
  formatSecret,
  stretchPassphrase,
} from "../../src/codec/encryption/secret.ts";
import { NaiveSeal } from "./naive_seal.ts";
import { exampleBytes } from "./wire_md.ts";
import { SEALED_CONNECTION, SEALED_DATAGRAMS } from "./sealed_examples.ts";

/** What the page says of its examples. */
const SECRET = Uint8Array.from({ length: 32 }, (_, i) => i);
const SESSIONS = { a: 0xa1, b: 0xb2 } as const;

type Name = keyof typeof SESSIONS;

Deno.test("docs/wire/closed-groups.md: the passphrase gives the secret that the page shows", () => {
  const [, passphrase, secret] = /`([^`]+)`\s+gives\s+`(mpcomm-secret-[^`]+)`/.exec(page)!;
  assert.equal(formatSecret(stretchPassphrase(passphrase!)), secret);
});

Deno.test("docs/wire/closed-groups.md: the sealed connection begins as mpcomm's do", () => {
  assert.ok(page.includes(formatSecret(SECRET)));
  const key = deriveConnectionKey(SECRET);
  const prologue = new TextEncoder().encode(SEALED_PROLOGUE);
  const ephemeral = (name: Name) => new Uint8Array(32).fill(SESSIONS[name]);
  const a = new Initiator(key, { prologue, ephemeral: ephemeral("a") });
  const b = respond(key, a.message, { prologue, ephemeral: ephemeral("b") })!;
  const record = new RecordCipher(a.finish(b.message)!).seal(new TextEncoder().encode("hi"));
  const greeting = (message: Uint8Array) => prologue.toHex() + message.toHex();
  assert.deepEqual(
    SEALED_CONNECTION.map((name) => exampleBytes(name).toHex()),
    [greeting(a.message), greeting(b.message), record.toHex()],
  );
});

Deno.test("docs/wire/closed-groups.md: the sealed datagrams are what mpcomm sends, and reads", () => {
  const sent: string[] = [];
  const under: { datagram: Uint8Array; from: Name; to: Name }[] = [];
  const open = (from: Name) =>
    new DatagramCipher<Name>({
      secret: SECRET,
      session: new Uint8Array(12).fill(SESSIONS[from]),
      addressKey: String,
      send(datagram, to) {
        sent.push(datagram.toHex());
        under.push({ datagram, from, to });
      },
    });
  const seals = { a: open("a"), b: open("b") };
  assert.equal(seals.a.seal(new TextEncoder().encode("hi"), "b", 0, true), null);
  const heard: string[] = [];
  for (const { datagram, from, to } of under) {
    const text = seals[to].receive(datagram, from, 0);
    if (text instanceof Uint8Array) heard.push(`${to}: ${new TextDecoder().decode(text)}`);
  }
  assert.deepEqual(sent, SEALED_DATAGRAMS.map((name) => exampleBytes(name).toHex()));
  assert.deepEqual(heard, ["b: hi"]);
});

Deno.test("docs/wire/closed-groups.md: who seals as it says is heard again when either side starts again", () => {
  const [CLIENT, MEMBER] = [1, 2];
  const under: { datagram: Uint8Array; to: number }[] = [];
  const send = (datagram: Uint8Array, to: number) => void under.push({ datagram, to });
  const openClient = () => new NaiveSeal(SECRET, send);
  const openMember = () => {
    const session = crypto.getRandomValues(new Uint8Array(12));
    return new DatagramCipher<number>({ secret: SECRET, session, addressKey: String, send });
  };
  let [client, member] = [openClient(), openMember()];
  /** What arrives if both say something, and repeat it once. */
  const talk = (now: number) => {
    const heard = new Set<string>();
    for (const at of [now, now + 500]) {
      client.send(new TextEncoder().encode(`client at ${now}`), MEMBER);
      const datagram = member.seal(new TextEncoder().encode(`member at ${now}`), CLIENT, at, true);
      if (datagram !== null) send(datagram, CLIENT);
      for (let next = under.shift(); next !== undefined; next = under.shift()) {
        const text = next.to === CLIENT
          ? client.receive(next.datagram, MEMBER)
          : member.receive(next.datagram, CLIENT, at);
        if (text instanceof Uint8Array) heard.add(new TextDecoder().decode(text));
      }
    }
    return [...heard].sort();
  };
  assert.deepEqual(talk(1000), ["client at 1000", "member at 1000"]);
  member = openMember();
  assert.deepEqual(talk(2000), ["client at 2000", "member at 2000"]);
  client = openClient();
  assert.deepEqual(talk(3000), ["client at 3000", "member at 3000"]);
});
