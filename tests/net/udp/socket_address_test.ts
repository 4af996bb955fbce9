import assert from "node:assert/strict";
import { decodeSocketAddress, encodeSocketAddress } from "../../../src/net/udp/socket_address.ts";
import { udp } from "./datagrams.ts";

Deno.test("an address survives encoding and decoding", () => {
  const hosts = ["0.0.0.0", "255.1.2.3", "::", "::1", "1::", "1:0:0:2::3", "1:2:3:4:5:6:7:ffff"];
  for (const host of [...hosts, "::ffff:10.0.0.1"]) {
    for (const address of [udp(host, 0), udp(host, 258), udp(host, 65_535)]) {
      assert.deepEqual(decodeSocketAddress(encodeSocketAddress(address)!), address);
    }
  }
});

Deno.test("an IPv6 address is decoded in its shortest form", () => {
  const decode = (host: string) => decodeSocketAddress(encodeSocketAddress(udp(host, 1))!);
  assert.deepEqual(decode("2001:0DB8:0:0:0:0:0:1"), udp("2001:db8::1", 1));
  assert.deepEqual(decode("::ffff:a00:1"), udp("::ffff:10.0.0.1", 1));
});

Deno.test("the layouts are those of sockaddr_in and sockaddr_in6", () => {
  assert.equal(
    encodeSocketAddress(udp("1.2.3.4", 258))!.toHex(),
    "0200010201020304".padEnd(56, "0"),
  );
  assert.equal(
    encodeSocketAddress(udp("102::304", 258))!.toHex(),
    "0a000102" + "00000000" + "01020000000000000000000000000304" + "00000000",
  );
});

Deno.test("names, zones, invalid ports and other families have no socket address", () => {
  for (const host of ["localhost", "", "fe80::1%lo", "1.2.3", "1.2.3.256"]) {
    assert.equal(encodeSocketAddress(udp(host, 1)), null);
  }
  for (const port of [-1, 65_536, 1.5, NaN]) {
    assert.equal(encodeSocketAddress(udp("::1", port)), null);
  }
  assert.equal(decodeSocketAddress(new Uint8Array(28).fill(1, 0, 1)), null);
});
