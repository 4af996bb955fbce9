/** A title above a list is skipped with a warning, and a mistyped entry is an error. */

import assert from "node:assert/strict";
import { parseMembers } from "../../../src/cli/members_file.ts";
import { parseTopology } from "../../../src/cli/topology_file.ts";
import { parseInventory } from "../../../src/lab/cli/inventory/inventory_file.ts";

const LISTS = [
  "ben 10.0.0.2:7002\ncy 10.0.0.3:7003\n",
  "ben,lab2,7002\rcy,lab3,7003\r,,\r",
  "ben beta 7002\ncy gamma 7003\n",
];

async function read(text: string): Promise<{ names: string[]; warnings: string[] }> {
  const warnings: string[] = [];
  const members = await parseMembers(text, "f", undefined, (warning) => warnings.push(warning));
  return { names: members.map(({ name }) => name), warnings };
}

Deno.test("a title of several words is skipped with a warning", async () => {
  for (
    const title of [
      "Our machines",
      "list of machines:",
      "Token ring",
      "Machines of group 7",
      "Distributed Systems Lab 2",
      "Assignment 2: the token ring",
      "Token ring machines, fall 2026",
      '"Rechner für Übung 3",,',
      "Machines for CSCI 4780/6780",
    ]
  ) {
    for (const list of [...LISTS, "name address\nben lab2:7002\ncy lab3:7003\n"]) {
      const { names, warnings } = await read(`${title}\n\n${list}`);
      assert.deepEqual(names, ["ben", "cy"], title);
      assert.match(warnings.join("\n"), /^f:1: .* is treated as a title[^\n]*$/, title);
    }
  }
});

Deno.test("a title may have several lines", async () => {
  const { names, warnings } = await read(`Distributed Systems\nOur machines\n=====\n${LISTS[0]}`);
  assert.deepEqual([names, warnings.length], [["ben", "cy"], 2]);
});

Deno.test("a mistyped first entry isn't taken for a title", async () => {
  for (
    const line of [
      "ada",
      "ada alpha",
      "Ada localhost",
      "Ada 7001",
      "Ada 5000",
      "Ada 10.0.0.1",
      "Ada 10.0.0.1:",
      "Ada lab1:port",
      "Ada lab1 700l",
      "Ada turing 70O1",
      "ada 10 0 0 1",
      "ada alpha port",
      "Ada Lovelace lab1 7001",
      "Ada 10 0 0 1 7001",
      "nodes lab1 7001 x",
      "1 alpha port x",
    ]
  ) {
    for (const list of LISTS) await assert.rejects(read(`${line}\n${list}`), /f:1: /, line);
  }
  await assert.rejects(read(`Ada lab1\n${LISTS[1]}`), /f:1: /);
});

Deno.test("only the top of a list can have a title", async () => {
  await assert.rejects(read(`${LISTS[0]}Our other machines\ndot lab4:7004\n`), /f:3: /);
  await assert.rejects(read("Our machines\n"), /f:1: /);
});

Deno.test("a title that is also a valid entry causes a warning", async () => {
  for (
    const title of ["Lab machines 2026", "Distributed Systems 2026", "Programming Assignment 3"]
  ) {
    const skipped = await read(`${title}\n${LISTS[0]}`);
    assert.deepEqual(skipped.names, ["ben", "cy"], title);
    assert.match(skipped.warnings[0]!, /treated as a title/);
  }
  for (const entry of ["Ada gateway 443", "Ada turing 2025", "Ada machines 9000"]) {
    const kept = await read(`${entry}\n${LISTS[0]}`);
    assert.deepEqual(kept.names, ["Ada", "ben", "cy"], entry);
    assert.match(kept.warnings[0]!, /treated as an entry/);
  }
});

Deno.test("inventories and topologies may have titles too", async () => {
  const hosts = "h1 eu manager,compare,peer\nh2 us peer\n";
  assert.equal((await parseInventory(`Hosts for the demo\n${hosts}`, "f")).hosts.length, 2);
  await assert.rejects(parseInventory(`h0 asia peeer\n${hosts}`, "f"), /f:1: /);
  const links = "eu us delay=40ms\n";
  const { regions } = await parseTopology(`Measured in our lab\n${links}`, "f");
  assert.deepEqual(regions, ["eu", "us"]);
  await assert.rejects(parseTopology(`To,From,Latency\n${links}`, "f"), /f:1: /);
});
