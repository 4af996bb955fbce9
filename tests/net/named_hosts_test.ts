/** What messages say about a host that the user has given by name. */

import assert from "node:assert/strict";
import { explainSshError, withResolvedHost } from "../../src/lab/host/ssh/ssh_errors.ts";
import { OWN_HOST_VARIABLE } from "../../src/net/own_addresses.ts";
import { resolveAll } from "../../src/net/resolve.ts";
import { openTcp } from "../../src/net/tcp_client.ts";
import { connectError } from "../../src/net/tcp_errors.ts";
import { describeSilence } from "../../src/net/udp_monitor.ts";
import { AttemptErrors } from "../../src/persistent/host/coordinator_errors.ts";
import type { CoordinatorSelector } from "../../src/persistent/protocol/failover.ts";
import { testWith } from "../requirements.ts";

// These are names to mpcomm, but the C library resolves them without a name server.
const PRIVATE_NAME = "0xac1f0105"; // 172.31.1.5
const PUBLIC_NAME = "0xcb007101"; // 203.0.113.1
const OWN_NAME = "0x7f000002"; // 127.0.0.2

const RULE = /firewall must admit private addresses too/;
const SILENT = new DOMException("no answer within 5 ms", "TimeoutError");
const REFUSED = new Deno.errors.ConnectionRefused();

Deno.test("a connection error says which addresses of a name were tried", () => {
  const message = (error: Error, host: string, ...ips: string[]) =>
    connectError(error, "manager", { host, port: 5678 }, true, ips).message;
  for (const error of [SILENT, REFUSED]) {
    const text = message(error, "vm.test", "172.31.1.5");
    assert.match(text, /^No manager at vm.test:5678 \(172.31.1.5\) /);
    assert.match(text, RULE);
    assert.doesNotMatch(text, /new public address/);
  }
  assert.match(
    message(REFUSED, "vm.test", "203.0.113.1", "2001:db8::1"),
    /:5678 \(203.0.113.1, 2001:db8::1\) .*\?\)$/,
  );
  assert.doesNotMatch(message(new Error("Closed"), "vm.test", "172.31.1.5"), RULE);
  assert.match(message(REFUSED, "localhost", "127.0.0.1"), /:5678 \(connection refused/);
  assert.match(message(REFUSED, "172.31.1.5", "172.31.1.5"), /:5678 \(connection refused.*\?\)$/);
});

testWith("Linux")("a silent peer's name is shown with its address", async () => {
  await Promise.all([resolveAll(PRIVATE_NAME), resolveAll(PUBLIC_NAME)]);
  const self = { host: "203.0.113.2", port: 5680 };
  const peers = [{ host: PRIVATE_NAME }, { host: "172.31.1.5", givenHost: PRIVATE_NAME }];
  for (const cause of ["running", "unreachable"] as const) {
    for (const peer of peers) {
      const warning = describeSilence({ name: "ada", port: 5680, ...peer }, cause, self);
      assert.ok(warning.includes(`ada at ${PRIVATE_NAME}:5680 (172.31.1.5)`), warning);
      assert.match(warning, RULE);
      assert.doesNotMatch(warning, /out of date/);
    }
    const warning = describeSilence({ name: "ada", host: PUBLIC_NAME, port: 5680 }, cause, self);
    assert.match(warning, /:5680 \(203.0.113.1\).*out of date/);
  }
});

testWith("Linux")("a list of coordinators blames a firewall only if none got through", async () => {
  await resolveAll(PRIVATE_NAME);
  const addresses = [5000, 5001].map((port) => ({ host: PRIVATE_NAME, port }));
  const summarize = (cause: Error) => {
    const errors = new AttemptErrors({ addresses } as unknown as CoordinatorSelector);
    for (const address of addresses) errors.add(address, new Error("Failed", { cause }));
    return errors.error.message;
  };
  assert.match(summarize(SILENT), /:5000 \(172.31.1.5\).*:5001 \(172.31.1.5\)/);
  assert.match(summarize(SILENT), RULE);
  assert.doesNotMatch(summarize(new Error("Closed")), RULE);
});

testWith("Linux")("ssh's failure to connect says what the name resolves to", async () => {
  const explain = (host: string) =>
    withResolvedHost(explainSshError(`ssh: connect to host ${host} port 22: Timed out\n`)!);
  assert.match(await explain(PRIVATE_NAME), /\(172.31.1.5\) port 22: Timed out.*private/);
  assert.match(await explain(PUBLIC_NAME), /\(203.0.113.1\) port 22: Timed out$/);
  assert.equal(await explain("172.31.1.5"), "connect to host 172.31.1.5 port 22: Timed out");
});

testWith("Linux")(
  "this machine's name reaches a server that has bound only its address",
  async () => {
    using cleanup = new DisposableStack();
    const listener = cleanup.use(Deno.listen({ hostname: "127.0.0.2", port: 0 }));
    Deno.env.set(OWN_HOST_VARIABLE, OWN_NAME);
    cleanup.defer(() => Deno.env.delete(OWN_HOST_VARIABLE));
    using connection = await openTcp("member", { host: OWN_NAME, port: listener.addr.port });
    assert.deepEqual(connection.remoteAddr, listener.addr);
  },
);
