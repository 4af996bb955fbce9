/** The parsers of what is sealed, and of the secret. */

import { ALL_REPLAY_DEFENCES, DatagramCipher } from "../../src/codec/encryption/datagram_seal.ts";
import { Initiator, respond } from "../../src/codec/encryption/noise.ts";
import { RecordCipher } from "../../src/codec/encryption/record_seal.ts";
import { formatSecret, parseSecret } from "../../src/codec/encryption/secret.ts";
import {
  decodeRefusalNotice,
  encodeRefusalNotice,
  type ReportedRefusal,
} from "../../src/net/authenticator.ts";
import type { Parser } from "./parser.ts";

const SECRET = new Uint8Array(32).fill(7);
const TEXT = new TextEncoder().encode("hello");

/** A socket that takes what comes, whether or not its sender is still there. */
function sealOf(session: number, send = (_: Uint8Array) => {}): DatagramCipher<string> {
  const options = {
    secret: SECRET,
    session: new Uint8Array(12).fill(session),
    addressKey: String,
    send,
  };
  return new DatagramCipher<string>(options, { ...ALL_REPLAY_DEFENCES, verifiesFreshness: false });
}

/** What the first socket sends until it gets a text into the second one. */
function datagrams(): Uint8Array[] {
  const sent: Uint8Array[] = [];
  const [a, b] = [sealOf(1, (datagram) => sent.push(datagram)), sealOf(2, answer)];
  function answer(datagram: Uint8Array): void {
    a.receive(datagram, "b", 0);
  }
  a.seal(TEXT, "b", 0);
  for (const datagram of sent) b.receive(datagram, "a", 0);
  return sent;
}

const KEYS = { sending: SECRET, receiving: SECRET };

/** All of them. */
export const SEALED_PARSERS: readonly Parser[] = [
  {
    what: "a sealed datagram",
    samples: [datagrams().at(-1)!],
    read(input) {
      const text = sealOf(2).receive(input, "a", 0);
      return text instanceof Uint8Array ? text : null;
    },
  },
  {
    what: "the beginning of a sealed connection",
    samples: [new Initiator(SECRET, { ephemeral: SECRET }).message],
    read: (input) => respond(SECRET, input),
  },
  {
    what: "a sealed record",
    samples: [new RecordCipher(KEYS).seal(TEXT).subarray(2)],
    read: (input) => new RecordCipher(KEYS).open(input),
  },
  {
    what: "a refusal",
    samples: [encodeRefusalNotice("open")],
    read: decodeRefusalNotice,
    write: (why: ReportedRefusal) => encodeRefusalNotice(why),
  },
  {
    what: "the file of a secret",
    samples: [new TextEncoder().encode(`# ours\n${formatSecret(SECRET)}\n`)],
    read: (input) => {
      const secret = parseSecret(new TextDecoder().decode(input));
      return typeof secret === "string" ? null : secret;
    },
    write: (secret: Uint8Array) => new TextEncoder().encode(formatSecret(secret)),
    isText: true,
  },
];
