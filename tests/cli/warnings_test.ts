import assert from "node:assert/strict";
import type { GroupMember } from "../../src/cli/members_file.ts";
import { Terminal } from "../../src/cli/terminal/terminal.ts";
import {
  hintIfAlone,
  printReachability,
  printViewerHint,
  warnAboutLoopbackMembers,
  warnIfBoundToLoopback,
  warnIfUnreachable,
} from "../../src/cli/warnings.ts";
import type { NetworkInterface } from "../../src/net/own_addresses.ts";
import { ioTest } from "../permissions.ts";
import { inTime } from "../waiter.ts";
import { FakeStreams } from "./fake_streams.ts";

/** Returns the warnings for member a, whose socket is at `host`, given the members' hosts. */
function warning(host: string, ...hosts: string[]): string {
  const members = hosts.map((host, i): GroupMember => ({
    name: "abc"[i]!,
    address: { host, port: 1 },
  }));
  const streams = new FakeStreams();
  warnIfBoundToLoopback(host, members[0]!, members, new Terminal({ command: "m", streams }));
  return streams.err;
}

Deno.test("a member at an address that others can't reach gets a warning", () => {
  const advice = "in the file, give a an address that everyone can reach\n";
  assert.equal(
    warning("127.0.1.1", "ada.lab", "ben.lab"),
    `m: warning: ada.lab is 127.0.1.1 here, which no other machine can reach: ${advice}`,
  );
  assert.equal(
    warning("127.0.0.1", "127.0.0.1", "10.0.0.2"),
    `m: warning: no other machine can reach 127.0.0.1: ${advice}`,
  );
  assert.equal(warning("127.0.0.1", "127.0.0.1", "localhost", "::1"), "");
  assert.equal(warning("10.0.0.1", "ada.lab", "ben.lab"), "");
  assert.equal(warning("127.0.1.1", "ada.lab", "ada.lab"), "", "all are on one machine");
});

Deno.test("a process on loopback gets a warning, unless its manager is on loopback too", () => {
  for (
    const [host, manager, isWarned] of [
      ["127.0.0.1", "10.0.0.5", true],
      ["::1", "lab.example", true],
      ["127.0.0.1", "localhost", false],
      ["10.0.0.6", "10.0.0.5", false],
    ] as const
  ) {
    const streams = new FakeStreams();
    const terminal = new Terminal({ command: "m", streams });
    warnIfUnreachable(host, { host: manager, port: 5678 }, terminal);
    const advice = "omit --listen, or give it an address that the others can reach\n";
    const warning = `m: warning: no other machine can reach ${host}: ${advice}`;
    assert.equal(streams.err, isWarned ? warning : "");
  }
});

/** Like many machines' own names, it leads to 127.0.0.1. */
const OWN_NAME = "0x7f000001";

ioTest("a comparison server names members that other machines can't reach", async () => {
  const warning = async (manager: string, ...hosts: string[]) => {
    const members = hosts.map((host, i) => ({ name: "abc"[i]!, udp: { host, port: 1 } }));
    const streams = new FakeStreams();
    const terminal = new Terminal({ command: "m", streams });
    await warnAboutLoopbackMembers(members, { host: manager, port: 5678 }, terminal);
    return streams.err;
  };
  assert.equal(
    await warning("192.0.2.1", "127.0.0.1", "192.0.2.7", "127.0.0.1"),
    "m: warning: other machines can't reach 127.0.0.1, where a and c registered: " +
      "use --manager 192.0.2.1:5678 there\n",
  );
  assert.match(
    await warning("192.0.2.1", "127.0.0.1"),
    /where a registered/,
    "this machine is another",
  );
  assert.equal(await warning("127.0.0.1", "127.0.0.1", "127.0.0.1"), "");
  assert.equal(await warning("192.0.2.1", "192.0.2.7", "192.0.2.8"), "");
  assert.equal(
    await warning("127.0.0.1", "127.0.0.1", "this-machine.lab"),
    "",
    "a name may resolve to any machine",
  );
  const own = await warning(OWN_NAME, "127.0.0.1", "192.0.2.7");
  assert.match(own, /use --manager \S+:5678 there/);
  assert.ok(!own.includes(OWN_NAME), "elsewhere, it leads elsewhere");
});

/** The interfaces of a machine that has these addresses besides loopback. */
function interfacesWith(...addresses: string[]): NetworkInterface[] {
  return ["127.0.0.1", ...addresses].map((address, i) => ({
    name: `eth${i}`,
    family: address.includes(":") ? "IPv6" : "IPv4",
    address,
  }));
}

Deno.test("a server prints how others can reach it, except with --json", () => {
  const said = (host: string, json = false, interfaces = interfacesWith("192.0.2.7"), own = "") => {
    const streams = new FakeStreams();
    const terminal = new Terminal({ command: "m", streams, json });
    printReachability({ host, port: 5678 }, terminal, {}, interfaces, own);
    assert.equal(streams.out, "");
    return streams.err;
  };
  const only = "Only this machine can reach it; for others, start it with --listen";
  assert.equal(said("127.0.0.1"), `${only} 0.0.0.0:5678\n`);
  assert.equal(said("::1"), `${only} [::]:5678\n`);
  assert.equal(said("127.0.0.1", true), "");
  assert.equal(said("192.0.2.7"), "");
  const others = "Others on its network reach it at";
  assert.equal(said("0.0.0.0"), `${others} 192.0.2.7:5678\n`);
  const dualStack = interfacesWith("192.0.2.7", "2001:db8::7");
  assert.equal(said("0.0.0.0", false, dualStack), `${others} 192.0.2.7:5678\n`);
  assert.equal(said("::", false, dualStack), `${others} 192.0.2.7:5678 or [2001:db8::7]:5678\n`);
  assert.equal(
    said("0.0.0.0", false, interfacesWith("10.0.0.7")),
    `${others} 10.0.0.7:5678; on a cloud VM, give everyone its public address\n`,
  );
  assert.equal(said("0.0.0.0", false, interfacesWith()), "");
  assert.equal(said("0.0.0.0", false, interfacesWith("10.0.0.7"), "203.0.113.7"), "");
});

Deno.test("an ssh user gets a hint on how to open a page that only this machine can reach", () => {
  const said = (host: string, ssh: string, interfaces = interfacesWith("192.0.2.1")) => {
    const streams = new FakeStreams();
    const terminal = new Terminal({ command: "m", streams });
    printViewerHint({ host, port: 8080 }, "/", terminal, ssh, interfaces);
    assert.equal(streams.out, "");
    return streams.err;
  };
  const ssh = "192.0.2.7 50022 192.0.2.1 22";
  assert.equal(
    said("127.0.0.1", ssh),
    "To open it, run this on your own machine: ssh -N -L 8080:127.0.0.1:8080 192.0.2.1\n",
  );
  assert.equal(said("127.0.0.1", ""), "");
  assert.equal(said("192.0.2.1", ssh), "");
  assert.equal(said("0.0.0.0", ssh), "On other machines of its network: http://192.0.2.1:8080/\n");
  assert.equal(said("0.0.0.0", ssh, interfacesWith()), "");
});

/** Members on this machine. */
const HERE = ["127.0.0.1", "localhost"].map((host, i) => ({
  name: "ab"[i]!,
  address: { host, port: 1 },
}));

Deno.test("a member that is still alone with a file of loopback addresses gets a hint", async () => {
  const streams = new FakeStreams();
  const alone = Promise.withResolvers<void>();
  let looks = 0;
  const isAlone = () => {
    assert.equal(streams.err, "");
    if (++looks === 2) alone.resolve();
    return looks === 2 ? true : null;
  };
  using _hint = hintIfAlone(HERE, isAlone, new Terminal({ command: "m", streams }), 1);
  await inTime(alone.promise, "warning");
  assert.match(
    streams.err,
    /^No other member has appeared yet\. The file has only addresses of this machine/,
  );
});

Deno.test("a member whose peers have appeared and left gets no hint", async () => {
  const streams = new FakeStreams();
  const terminal = new Terminal({ command: "m", streams });
  let looks = 0;
  using _hint = hintIfAlone(HERE, () => ++looks > 1, terminal, 1);
  // This one checks as often, and starts later.
  const later = Promise.withResolvers<void>();
  let others = 0;
  using _later = hintIfAlone(HERE, () => (++others === 3 && later.resolve(), null), terminal, 1);
  await inTime(later.promise, "later warning");
  assert.equal(looks, 1);
  assert.equal(streams.err, "");
});
