import assert from "node:assert/strict";
import { externalHosts, isOwnHost, type NetworkInterface } from "../../src/net/own_addresses.ts";

function interfaces(...rows: [name: string, address: string][]): NetworkInterface[] {
  return rows.map(([name, address]) => ({
    name,
    address,
    family: address.includes(":") ? "IPv6" : "IPv4",
  }));
}

const LAPTOP = interfaces(
  ["lo", "127.0.0.1"],
  ["docker0", "172.17.0.1"],
  ["wlan0", "192.168.7.20"],
  ["wlan0", "192.168.7.21"],
  ["tun0", "10.8.0.6"],
  ["wlan0", "fe80::1"],
  ["wlan0", "2001:db8::20"],
);

Deno.test("others reach a machine through its networks, not through its containers' bridge", () => {
  assert.deepEqual(externalHosts(0, LAPTOP), ["192.168.7.20", "10.8.0.6"]);
  assert.deepEqual(externalHosts(6, LAPTOP), ["2001:db8::20"]);
  assert.deepEqual(externalHosts(0, LAPTOP.filter(({ family }) => family === "IPv6")), [
    "2001:db8::20",
  ]);
  assert.deepEqual(externalHosts(0, interfaces(["lo", "::1"], ["eth0", "169.254.3.4"])), []);
  assert.deepEqual(externalHosts(4, interfaces(["docker0", "172.17.0.1"])), ["172.17.0.1"]);
});

Deno.test("a machine knows its own addresses", () => {
  for (const host of ["localhost", "::1", "172.17.0.1", "192.168.7.21"]) {
    assert.ok(isOwnHost(host, LAPTOP), host);
  }
  assert.ok(!isOwnHost("192.168.7.22", LAPTOP));
});
