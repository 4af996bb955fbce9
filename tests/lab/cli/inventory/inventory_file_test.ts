import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import {
  type InventoryHost,
  loadInventory,
  parseInventory,
} from "../../../../src/lab/cli/inventory/inventory_file.ts";
import { ioTest } from "../../../permissions.ts";

Deno.test("hosts are read with their roles and defaults", async () => {
  const inventory = await parseInventory(
    "\uFEFF# HOST  REGION  ROLES\r\n\r\n" +
      "ubuntu@203.0.113.10\tus-east-1   manager,compare,peer  # the first\r\n" +
      "tokyo  ap-northeast-1 peer address=203.0.113.30 port=5690 name=t\r\n",
    "hosts.txt",
  );
  const [first, second] = inventory.hosts;
  assert.deepEqual(first, {
    host: "ubuntu@203.0.113.10",
    region: "us-east-1",
    roles: new Set(["manager", "compare", "peer"]),
    peer: { host: "203.0.113.10", port: 5680 },
    manager: { host: "203.0.113.10", port: 5678 },
    name: "us-east-1",
    line: 3,
  });
  assert.deepEqual(second!.peer, { host: "203.0.113.30", port: 5690 });
  assert.equal(second!.name, "t");
  assert.equal(inventory.manager, first);
  assert.equal(inventory.compare, first);
  assert.deepEqual(inventory.peers, [first, second]);
});

Deno.test("roles may be on hosts of their own, and addresses IPv6", async () => {
  const { manager, compare, peers } = await parseInventory(
    "m eu manager address=2001:DB8::1 manager-port=7000\nc eu compare\n" +
      "root@2001:db8::2 eu peer\na eu peer address=[2001:db8::3]",
    "f",
  );
  assert.deepEqual(manager.manager, { host: "2001:db8::1", port: 7000 });
  assert.equal(compare.host, "c");
  assert.deepEqual(peers.map(({ peer }) => peer.host), ["2001:db8::2", "2001:db8::3"]);
});

Deno.test("hosts in one region are numbered", async () => {
  const { peers } = await parseInventory(
    "a eu manager,compare,peer\nb eu peer\nc us peer\nd eu peer name=d\ne eu peer\n",
    "f",
  );
  assert.deepEqual(peers.map(({ name }) => name), ["eu", "eu-2", "us", "d", "eu-4"]);
});

ioTest("the inventory of the example for clouds is one", async () => {
  const example = new URL("../../../../examples/cloud/inventory.example.txt", import.meta.url);
  const { peers } = await loadInventory(fileURLToPath(example));
  assert.equal(peers.length, 3);
});

ioTest("an inventory may come from a spreadsheet or a program", async () => {
  const wanted = await parseInventory(
    "ubuntu@h1 eu manager,compare,peer\nh2 us peer address=10.0.0.2 port=5690",
    "f",
  );
  for (
    const text of [
      'ubuntu@h1,eu,"manager,compare,peer"\nh2,us,peer,address=10.0.0.2,port=5690\n',
      "ubuntu@h1,eu,manager,compare,peer,\nh2,us,peer,address=10.0.0.2 port=5690,",
      "ubuntu@h1 eu Manager,Compare,Peer\nh2 us Peer address=10.0.0.2 port=5690",
      "- host: ubuntu@h1\n  region: eu\n  roles: [manager, compare, peer]\n" +
      "- host: h2\n  region: us\n  roles: peer\n  address: 10.0.0.2\n  port: 5690",
      "HOST REGION ROLES KEY=VALUE\nubuntu@h1 eu manager, compare, peer\n" +
      "h2 us peer port=5690 address=10.0.0.2",
      "Our VMs;;;;\nRegion;Host;IP address;Port;Roles\neu;ubuntu@h1;;;manager,compare,peer\n" +
      "us;h2;10.0.0.2;5690;peer\n;;;;",
      "host\tregion\troles\tport\taddress\nubuntu@h1\teu\tmanager compare peer\t\t\n" +
      "h2\tus\tpeer\t5690\t10.0.0.2",
      `{first: {host: "ubuntu@h1", region: "eu", roles: "manager,compare,peer"},
        h2: {region: "us", role: "peer", ip: "10.0.0.2", port: 5690}}`,
      `{
        // ours
        "hosts": [
          { host: "ubuntu@h1", region: "eu", roles: ["manager", "compare", "peer"] },
          { host: "h2", region: "us", roles: "peer", address: "10.0.0.2", port: 5690 },
        ],
      }`,
    ]
  ) {
    const { hosts } = await parseInventory(text, "f");
    assert.deepEqual(hosts.map(withoutLine), wanted.hosts.map(withoutLine), text);
  }
});

function withoutLine(host: InventoryHost): Partial<InventoryHost> {
  return { ...host, line: 0 };
}

const A = "a eu manager,compare,peer\n";

/** Bad files, and the message for each. */
const REFUSED: Readonly<Record<string, string>> = {
  "": "f: lists no hosts",
  "# nobody\n\n": "f: lists no hosts",
  "a": 'f:1: expected HOST REGION ROLES [KEY=VALUE ...], found "a"',
  "\na eu": 'f:2: expected HOST REGION ROLES [KEY=VALUE ...], found "a eu"',
  "-a eu peer": 'f:1: "-a" is not a host name for ssh',
  "u@-a eu peer": 'f:1: "u@-a" is not a host name for ssh',
  "@a eu peer": 'f:1: "@a" is not a host name for ssh',
  "u@a:22 eu peer": 'f:1: "u@a:22": put the port for ssh in its configuration (Port)',
  "a;b eu peer": 'f:1: "a;b" is not a host name for ssh',
  "$(a) eu peer": 'f:1: "$(a)" is not a host name for ssh',
  "u@ eu peer": 'f:1: "u@" is not a host name for ssh',
  "a#1 eu peer": 'f:1: "a#1" is not a host name for ssh',
  "höst eu peer": 'f:1: "höst" is not a host name for ssh',
  "a `id` peer": 'f:1: "`id`" can\'t be the name of a region',
  "a e/u peer": 'f:1: "e/u" can\'t be the name of a region',
  "a -eu peer": 'f:1: "-eu" can\'t be the name of a region',
  "a eu peer address=0.0.0.0":
    "f:1: 0.0.0.0 isn't an address that others can reach: write address=ADDR",
  "a eu peer address=::": "f:1: :: isn't an address that others can reach: write address=ADDR",
  "a eu manager\nb eu peer address=a port=5678":
    "f:2: a:5678 is already the manager's address, on line 1",
  "b eu peer address=a port=5678\na eu manager": "f:2: a:5678 is taken by b on line 1",
  "a eu boss": 'f:1: "boss" is not a role: use manager, peer, compare',
  "a eu peer,": 'f:1: "" is not a role: use manager, peer, compare',
  "a eu peer,peer": "f:1: the role peer is given twice",
  "a eu peer colour=red": 'f:1: "colour" is not a key: use address, port, manager-port, name',
  "a eu peer port": "f:1: port has no value: write port=VALUE",
  "a eu peer port=": "f:1: port has no value: write port=VALUE",
  "a eu peer 5680": 'f:1: "5680" is not a role: use manager, peer, compare',
  "a eu peer port=1 port=2": "f:1: port is given twice",
  "a eu peer port=0": 'f:1: "a:0" has no port from 1 to 65535 after the host',
  "a eu peer port=65536": 'f:1: "a:65536" has no port from 1 to 65535 after the host',
  "a eu peer address=x;y": 'f:1: "x;y" in "x;y:5680" is not a host name or an IP address',
  "a eu peer name=x'y":
    'f:1: expected a name of 1 to 64 letters, digits, ".", "-", "_" and ":", got "x\'y"',
  "a eu peer port=x": 'f:1: "a:x" has no port from 1 to 65535 after the host',
  "a eu peer address=1.2.3": 'f:1: "1.2.3" in "1.2.3:5680" is not a host name or an IP address',
  "a eu peer address=x:y": 'f:1: "[x:y]" in "[x:y]:5680" is not an IPv6 address',
  "a eu peer name=-":
    'f:1: expected a name of 1 to 64 letters, digits, ".", "-", "_" and ":", got "-"',
  "a eu peer manager-port=1": "f:1: manager-port is only allowed on the manager's line",
  "a eu manager,peer port=5678": "f:1: port 5678 is already the manager's",
  [`${A}a us peer`]: "f:2: a is already on line 1",
  [`${A}b eu manager`]: "f:2: a on line 1 already has the role manager",
  [`${A}b eu peer,compare`]: "f:2: a on line 1 already has the role compare",
  [`${A}b us peer name=eu`]: "f:2: eu is the name of a on line 1: write name=NAME",
  [`${A}b us peer address=a`]: "f:2: a:5680 is the address of a on line 1",
  "a,eu,peer,adress=h": 'f:1: "adress" is not a key: use address, port, manager-port, name',
  "host,region,roles,adress\na,eu,peer,h":
    'f:2: unknown field "adress": use host, region, roles, address, port, manager-port, name',
  "host,region,roles,address\na,eu,compare,peer":
    'f:2: put several roles in quotes: "compare,peer"',
  "host,region,roles,port\na,eu,manager,compare,peer,5690":
    'f:2: put several roles in quotes: "manager,compare,peer"',
  "a eu peer address=h:5690": 'f:1: "h:5690": give the port separately, as port=5690',
  "a manager,peer": 'f:1: expected HOST REGION ROLES [KEY=VALUE ...], found "a manager,peer"',
  "a eu compare,peer": "f: no host is the manager",
  "a eu manager,peer": "f: no host has the role compare",
  "a eu manager,compare": "f: no host is a peer",
};

Deno.test("errors in an inventory are reported with file and line", async () => {
  for (const [text, message] of Object.entries(REFUSED)) {
    await assert.rejects(parseInventory(text, "f"), new SyntaxError(message), text);
  }
});

Deno.test("a long list of other things is refused where it is too long for a group", async () => {
  const text = Array.from({ length: 50_000 }, (_, i) => `h${i} eu peer`).join("\n");
  const message = "f:201: a group has at most 200 processes";
  await assert.rejects(parseInventory(text, "f"), new SyntaxError(message));
});

Deno.test("a host's address may be called like a role", async () => {
  const { peer } =
    (await parseInventory("vm eu manager,compare,peer address=manager", "f")).manager;
  assert.equal(peer.host, "manager");
});

ioTest("an inventory that can't be read is named", async () => {
  await assert.rejects(loadInventory("/nowhere/hosts"), /^Error: \/nowhere\/hosts: no such file/);
});
