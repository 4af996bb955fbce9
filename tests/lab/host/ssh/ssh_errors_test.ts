import assert from "node:assert/strict";
import { explainSshError, mayBeBooting } from "../../../../src/lab/host/ssh/ssh_errors.ts";

const CLOSED = "kex_exchange_identification: Connection closed by remote host\r\n";

/** What OpenSSH 9.2 prints, and what is made of it. `tests/cloud/ssh_reasons_test.ts` has the rest. */
const SAID: Readonly<Record<string, string | null>> = {
  "": null,
  "ssh: connect to host a port 22: No route to host\r\n":
    "connect to host a port 22: No route to host",
  // Other systems don't print the command.
  "@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @\nOffending RSA key in /home/USER/.ssh/known_hosts:7\nHost key for [a]:2222 has changed and you have requested strict checking.\nHost key verification failed.":
    "its host key has changed since ssh last saw it: if that is right, remove the old one with " +
    "ssh-keygen -R '[a]:2222'",
  // ssh had another key, or the connection broke later.
  "Permissions 0644 for '/k' are too open.\nTimeout, server a not responding.\n":
    "Timeout, server a not responding.",
  [`ssh: Could not resolve hostname b: Name or service not known\n${CLOSED}`]:
    "can't resolve b (Name or service not known): check the name and your network",
  [`bash: line 1: exec: nonesuch: not found\n${CLOSED}`]: "bash: line 1: exec: nonesuch: not found",
  [CLOSED]: "kex_exchange_identification: Connection closed by remote host",
  "/c: line 2: Bad configuration option: x\n/c: terminating, 1 bad configuration options\n":
    "/c: line 2: Bad configuration option: x",
};

Deno.test("ssh's stderr is reduced to one line with the reason and a fix", () => {
  for (const [said, reason] of Object.entries(SAID)) assert.equal(explainSshError(said), reason);
});

Deno.test("only errors that a boot can cause are retried", () => {
  assert.ok(mayBeBooting("connect to host a port 22: Connection refused"));
  assert.ok(
    mayBeBooting('"System is booting up. Unprivileged users are not permitted to log in yet."'),
  );
  assert.ok(!mayBeBooting("a: Permission denied (publickey)."));
});
