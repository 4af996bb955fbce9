import assert from "node:assert/strict";
import * as net from "node:net";
import fc from "fast-check";
import { isIP, isIPv6, resolveHost } from "../../../src/core/host/resolve.ts";
import { BOUND_MS } from "../../news.ts";
import { ioTest } from "../../permissions.ts";

Deno.test("an IP literal is its own address", async () => {
  for (const host of ["127.0.0.1", "0.0.0.0", "::1", "::", "2001:db8::1"]) {
    assert.equal(await resolveHost(host), host);
  }
  assert.equal(await resolveHost("127.0.0.1", { family: 4 }), "127.0.0.1");
  assert.equal(await resolveHost("::1", { family: 6 }), "::1");
});

Deno.test("a literal of the other family is refused", async () => {
  await assert.rejects(resolveHost("::1", { family: 4 }), /^Error: ::1 is not an IPv4 address$/);
  await assert.rejects(
    resolveHost("127.0.0.1", { family: 6 }),
    /^Error: 127.0.0.1 is not an IPv6 address$/,
  );
});

ioTest("localhost is known without a name server", async () => {
  assert.equal(await resolveHost("localhost"), "127.0.0.1");
  assert.equal(await resolveHost("localhost", { family: 4 }), "127.0.0.1");
});

Deno.test("a host without an address is named", async () => {
  for (const host of ["nobody.invalid", "bad host", "", "x".repeat(300), "a..b"]) {
    await assert.rejects(
      resolveHost(host, { timeoutMs: BOUND_MS }),
      (error: Error) => error.message === `Unknown host ${host}`,
      host,
    );
  }
});

Deno.test("a name server that doesn't answer isn't waited for beyond the time limit", async () => {
  // No time at all: whatever the machine's resolver does, it can't be that fast.
  await assert.rejects(
    resolveHost("nobody.invalid", { timeoutMs: 0 }),
    /^Error: (No name server knows nobody.invalid \(0 ms passed\)|Unknown host nobody.invalid)$/,
  );
});

const PARTS = [
  ":",
  "::",
  ".",
  "0",
  "01",
  "1",
  "ff",
  "255",
  "256",
  "0x7f",
  "12345",
  "1.2.3.4",
  "%a",
];

Deno.test("addresses are told from other texts as node:net does it", () => {
  const joined = (parts: readonly string[], separator: string) =>
    fc.array(fc.constantFrom(...parts), { maxLength: 17 }).map((each) => each.join(separator));
  const groups = joined(["0", "ab", "FFFF", "", "1.2.3.4"], ":");
  const text = fc.oneof(joined(PARTS, ""), groups, fc.ipV4(), fc.ipV6(), fc.string());
  const isTheSame = (text: string) =>
    assert.deepEqual([isIP(text), isIPv6(text)], [net.isIP(text), net.isIPv6(text)], text);
  for (const text of ["", "localhost", "127.1", "fe80::1%eth0", "fe80::1%", "::1]/[", "::1 "]) {
    isTheSame(text);
  }
  fc.assert(fc.property(text, isTheSame), { numRuns: 3000 });
});
