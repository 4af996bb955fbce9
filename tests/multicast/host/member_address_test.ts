import assert from "node:assert/strict";
import { type Address, readAddress } from "../../../src/base/address.ts";
import {
  type AddressOptions,
  advertisedAddress,
  isAddressForwarded,
} from "../../../src/multicast/host/member_address.ts";

function at(text: string): Address {
  return readAddress(text)!;
}

function listedAt(listed: string, listen?: string): AddressOptions {
  const members = [{ name: "a", address: at(listed) }];
  return { name: "a", group: { kind: "static", members }, listen: listen ? at(listen) : undefined };
}

function advertising(advertise: Address): AddressOptions {
  return { name: "a", group: { kind: "manager", manager: at("127.0.0.1:1"), advertise } };
}

Deno.test("only an IP literal and port that the socket occupies are not forwarded", () => {
  const rows: [AddressOptions, bound: string, isForwarded: boolean][] = [
    [listedAt("192.0.2.1:7000"), "192.0.2.1:7000", false],
    [listedAt("127.0.0.1:7000", "0.0.0.0:7000"), "0.0.0.0:7000", false],
    [listedAt("192.0.2.1:7000", "0.0.0.0:7000"), "0.0.0.0:7000", true],
    [listedAt("192.0.2.1:7000", "192.0.2.2:7000"), "192.0.2.2:7000", true],
    [listedAt("127.0.0.1:7000", "127.0.0.1:7001"), "127.0.0.1:7001", true],
    [listedAt("[::1]:7000", "0.0.0.0:7000"), "0.0.0.0:7000", true],
    [listedAt("pod-a:7000"), "192.0.2.1:7000", true],
    [advertising({ host: "192.0.2.1", port: 0 }), "192.0.2.1:7000", false],
    [advertising({ host: "192.0.2.9", port: 0 }), "192.0.2.1:7000", true],
  ];
  for (const [options, bound, expected] of rows) {
    assert.equal(isAddressForwarded(options, at(bound)), expected, JSON.stringify(options));
  }
});

Deno.test("a member from a file advertises its listed address by default", () => {
  const options = listedAt("pod-a:7000", "0.0.0.0:7001");
  const bound = at("0.0.0.0:7001");
  assert.deepEqual(advertisedAddress(options, bound), at("pod-a:7000"));
  const group = { ...options.group, advertise: { host: "192.0.2.9", port: 0 } };
  assert.deepEqual(advertisedAddress({ ...options, group }, bound), at("192.0.2.9:7001"));
});
