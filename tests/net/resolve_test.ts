import assert from "node:assert/strict";
import * as net from "node:net";
import fc from "fast-check";
import {
  isIP,
  isIPv6,
  MAX_CONCURRENT_LOOKUPS,
  resolveHost,
  Resolver,
} from "../../src/net/resolve.ts";
import { effort } from "../effort.ts";
import { ioTest } from "../permissions.ts";
import { BOUND_MS } from "../waiter.ts";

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

Deno.test("isIP agrees with node:net", () => {
  const joined = (parts: readonly string[], separator: string) =>
    fc.array(fc.constantFrom(...parts), { maxLength: 17 }).map((each) => each.join(separator));
  const groups = joined(["0", "ab", "FFFF", "", "1.2.3.4"], ":");
  const text = fc.oneof(joined(PARTS, ""), groups, fc.ipV4(), fc.ipV6(), fc.string());
  const isTheSame = (text: string) =>
    assert.deepEqual([isIP(text), isIPv6(text)], [net.isIP(text), net.isIPv6(text)], text);
  for (const text of ["", "localhost", "127.1", "fe80::1%eth0", "fe80::1%", "::1]/[", "::1 "]) {
    isTheSame(text);
  }
  fc.assert(fc.property(text, isTheSame), { numRuns: effort(3000) });
});

/** A resolver whose lookups end when the test says so. */
function manualResolver() {
  const pending: ({ name: string } & PromiseWithResolvers<readonly string[]>)[] = [];
  const resolver = new Resolver((name) => {
    pending.push({ name, ...Promise.withResolvers() });
    return pending.at(-1)!.promise;
  });
  return { resolver, pending };
}

Deno.test("a name has all its addresses, IPv4 first", async () => {
  const resolver = new Resolver(() => Promise.resolve(["::2", "10.0.0.9", "10.0.0.3", "10.0.0.9"]));
  assert.deepEqual(await resolver.resolve("c"), ["10.0.0.9", "10.0.0.3", "::2"]);
  assert.deepEqual(await resolver.resolve("c", { family: 6 }), ["::2"]);
});

Deno.test("a lookup that fails or hangs yields the last addresses, a later one the new", async () => {
  const { resolver, pending } = manualResolver();
  const first = resolver.resolve("c");
  pending[0]!.resolve(["10.0.0.3"]);
  assert.deepEqual(await first, ["10.0.0.3"]);
  const failed = resolver.resolve("c");
  pending[1]!.reject(new Error("No name server"));
  assert.deepEqual(await failed, ["10.0.0.3"]);
  assert.deepEqual(await resolver.resolve("c", { timeoutMs: 0 }), ["10.0.0.3"]);
  const shared = resolver.resolve("c");
  pending[2]!.resolve(["10.0.0.4"]);
  assert.deepEqual([await shared, pending.length], [["10.0.0.4"], 3]);
});

Deno.test("lookups that hang don't pile up", async () => {
  const { resolver, pending } = manualResolver();
  const names = Array.from({ length: 100 }, (_, at) => `host${at % 50}`);
  await Promise.all(
    names.map((name) => assert.rejects(resolver.resolve(name, { timeoutMs: 0 }), /No name server/)),
  );
  assert.equal(pending.length, MAX_CONCURRENT_LOOKUPS);

  // Lookups without a waiting caller have left the queue.
  const next = resolver.resolve("c");
  pending[0]!.resolve([]);
  await new Promise((resolve) => setTimeout(resolve));
  assert.deepEqual(pending.slice(MAX_CONCURRENT_LOOKUPS).map(({ name }) => name), ["c"]);
  pending.at(-1)!.resolve(["10.0.0.3"]);
  assert.deepEqual(await next, ["10.0.0.3"]);
});
