/**
 * A passphrase gives the same secret in every release, or upgraded members would leave their group.
 * The answers were computed with Python's `hashlib.scrypt`.
 */

import assert from "node:assert/strict";
import { runHere } from "../cli/run_here.ts";
import { ioTest } from "../permissions.ts";

const VECTORS = [
  {
    kind: "plain ASCII",
    passphrase: "correct horse battery staple",
    secret: "mpcomm-secret-1-GesM4DD9Zj8oeraWTFYzKxa0z-9eP-e2TTkuFGCOK_A",
  },
  {
    kind: "a combining mark, a ligature and extra spaces",
    passphrase: " gru\u0308ner  Hafen \ufb01ndet\u00a0Regen ",
    secret: "mpcomm-secret-1-Pixvwuq_YkpA-GgIPj17gPreX-q7x3HKJ5_ikgYTXqw",
  },
];

for (const { kind, passphrase, secret } of VECTORS) {
  ioTest(`secret --passphrase gives the known answer for ${kind}`, async () => {
    const { stdout } = await runHere(["secret", "--passphrase"], `${passphrase}\r\n`);
    assert.equal(stdout, `${secret}\n`);
  });
}
