import assert from "node:assert/strict";
import {
  describeInvalidHosts,
  MAX_HOSTS,
} from "../../../../src/tester/protocol/sockets/addresses.ts";

const HOST = { name: "api.example-1.org", address: "192.0.2.1" };

Deno.test("a host needs a unicast address in its usual notation", () => {
  assert.equal(describeInvalidHosts([HOST]), null);
  const malformed = ["", "10.1", "10.0.0.256", "010.0.0.1", "1.2.3.4.5", "10.0.0.1 ", "::1"];
  for (const address of [...malformed, "0.0.0.0", "127.0.0.2", "224.0.0.1", "255.255.255.255"]) {
    assert.match(describeInvalidHosts([{ ...HOST, address }])!, /IPv4 address/, address);
  }
});

Deno.test("a host needs a name that can resolve to it", () => {
  for (const name of ["", "a b", "a\n", "a#", "-a", "a..b", "LocalHost", "10.1", "a".repeat(65)]) {
    assert.match(describeInvalidHosts([{ ...HOST, name }])!, /host's name/, name);
  }
});

Deno.test("hosts must have distinct names, and be within the limit", () => {
  const duplicate = { name: HOST.name.toUpperCase(), address: "192.0.2.2" };
  assert.match(describeInvalidHosts([HOST, duplicate])!, /two hosts have the name/);
  assert.equal(describeInvalidHosts([HOST, { ...HOST, name: "b" }]), null);
  assert.match(describeInvalidHosts(Array(MAX_HOSTS + 1).fill(HOST))!, /limit of 64/);
});
