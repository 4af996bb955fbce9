import assert from "node:assert/strict";
import { type Address, formatAddress } from "../../src/base/address.ts";
import { parseAddress as at } from "../../src/cli/values/address.ts";
import {
  type AddressSettings,
  advertisedAddress,
  bind,
  bindTcp,
  chooseListenAddress,
  requireVerifiableAddress,
} from "../../src/net/bind.ts";
import { ioTest } from "../permissions.ts";

const BINDABLE = ["0.0.0.0", "::", "::1", "127.0.0.1", "127.0.0.2", "127.0.1.1", "10.0.0.5"];

/** Returns what is bound for a host that has these addresses. */
function boundHost(host: string, ips = [host], mayWiden = true): Promise<string> {
  return bind({ host, port: 1, mayWiden }, (hostname) => {
    if (!BINDABLE.includes(hostname)) throw new Deno.errors.AddrNotAvailable();
    return hostname;
  }, () => Promise.resolve(ips));
}

Deno.test("a name is bound at its first address that belongs to this machine", async () => {
  assert.equal(await boundHost("c", ["203.0.113.1", "10.0.0.5"]), "10.0.0.5");
});

Deno.test("NAT isn't assumed for a process that is a quorum by itself", () => {
  const [ada, ben, foreign] = [{ name: "ada" }, { name: "ben" }, at("[2001:db8::1]:7001")];
  assert.throws(() => requireVerifiableAddress("ada", foreign, [ada]), /--listen \[::\]:7001/);
  requireVerifiableAddress("ada", null, [ada]);
  requireVerifiableAddress("ada", foreign, [ada, ben]);
  requireVerifiableAddress("ada", foreign, [ben]);
});

Deno.test("a public address and a machine's name on loopback are bound on the wildcard", async () => {
  assert.equal(await boundHost("203.0.113.1"), "0.0.0.0");
  assert.equal(await boundHost("2001:db8::1"), "::");
  for (const ip of ["203.0.113.1", "127.0.1.1", "127.0.0.1"]) {
    assert.equal(await boundHost("vm", [ip]), "0.0.0.0");
  }
});

Deno.test("loopback that was asked for is never widened", async () => {
  for (const host of ["127.0.0.1", "127.0.1.1", "::1"]) assert.equal(await boundHost(host), host);
  for (const name of ["localhost", "LocalHost.", "a.localhost", "localhost.localdomain"]) {
    assert.equal(await boundHost(name, ["127.0.0.1"]), "127.0.0.1");
  }
  assert.equal(await boundHost("second", ["127.0.0.2"]), "127.0.0.2");
  await assert.rejects(boundHost("127.0.0.3"), /127.0.0.3 is not an address of this machine/);
});

Deno.test("an address from an option is bound exactly, or not at all", async () => {
  assert.equal(await boundHost("vm", ["127.0.1.1"], false), "127.0.1.1");
  assert.equal(await boundHost("c", ["203.0.113.1", "10.0.0.5"], false), "10.0.0.5");
  await assert.rejects(
    boundHost("vm", ["203.0.113.1"], false),
    /vm is not an address .* --listen 0.0.0.0:1, .* --advertise vm:1$/,
  );
});

Deno.test("a port that is in use isn't bound at another address instead", async () => {
  const listen = (hostname: string) => {
    if (hostname === "10.0.0.5") throw new Deno.errors.AddrInUse();
  };
  await assert.rejects(
    bind(at("c:1"), listen, () => Promise.resolve(["10.0.0.5", "10.0.0.6"])),
    /already in use/,
  );
});

ioTest("the advertised address is bound, unless another is given or a proxy holds it", async () => {
  const choose = (settings: AddressSettings) =>
    chooseListenAddress(settings, () => at("127.0.0.1:0"));
  const [advertise, other] = [at("203.0.113.1:7001"), at("10.0.0.5:7002")];
  assert.deepEqual(await choose({ advertise }), { ...advertise, mayWiden: true });
  assert.deepEqual(await choose({ advertise, listen: other }), other);
  assert.deepEqual(await choose({ advertise, listed: other }), { ...other, mayWiden: true });
  assert.deepEqual(await choose({ listed: advertise, listen: other }), other);
  using proxy = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  assert.deepEqual(
    await choose({ advertise: at(`127.0.0.1:${proxy.addr.port}`) }),
    at("127.0.0.1:0"),
  );
});

Deno.test("a process on the wildcard advertises the address that it was given", () => {
  const bound: Address = at("0.0.0.0:7001");
  for (const setting of ["listen", "listed", "advertise"]) {
    assert.equal(formatAddress(advertisedAddress({ [setting]: at("vm:7001") }, bound)), "vm:7001");
  }
});

ioTest("the error for a TCP port that AirPlay uses names it", async () => {
  const refuse = () => {
    throw new Deno.errors.AddrInUse();
  };
  const host = "192.0.2.1";
  for (const port of [5000, 7000]) {
    await assert.rejects(bindTcp({ host, port }, refuse), /in use\. On a Mac, AirPlay .* turn off/);
    await assert.rejects(bind({ host, port }, refuse), /in use$/);
  }
  await assert.rejects(bindTcp({ host, port: 5001 }, refuse), /in use$/);
});
