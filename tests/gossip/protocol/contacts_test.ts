import assert from "node:assert/strict";
import { Contacts } from "../../../src/gossip/protocol/contacts.ts";

const BEN = { name: "ben", address: "ben:1" };

/** Returns the times of the join requests, up to a limit. */
function requestTimes(contacts: Contacts, untilMs: number): number[] {
  const times: number[] = [];
  while (contacts.deadline <= untilMs) {
    const now = contacts.deadline;
    for (const contact of contacts.takeDue(now)) {
      assert.deepEqual([contact.name, contact.address], [BEN.name, BEN.address]);
      times.push(now);
    }
  }
  return times;
}

Deno.test("a silent contact is retried forever, with backoff", () => {
  const contacts = new Contacts();
  contacts.add(BEN, Infinity, 0);
  assert.equal(contacts.hasLimitedRequest, false);
  const expected = [0, 200, 600, 1400, 3000, 6200, 11_200, 16_200];
  assert.deepEqual(requestTimes(contacts, 20_000), expected);
  assert.equal(requestTimes(contacts, 3_600_000).length, Math.floor((3_600_000 - 16_200) / 5000));
});

Deno.test("a contact that has answered isn't asked again", () => {
  const contacts = new Contacts();
  contacts.add(BEN, Infinity, 0);
  requestTimes(contacts, 1000);
  contacts.markAnswered("ben");
  assert.equal(contacts.deadline, Infinity);
});

Deno.test("a limited request stops after a few attempts, unless it is upgraded", () => {
  const contacts = new Contacts();
  contacts.add(BEN, 3, 0);
  assert.equal(contacts.hasLimitedRequest, true);
  assert.deepEqual(requestTimes(contacts, 1e6), [0, 200, 600]);
  contacts.add(BEN, Infinity, 0);
  contacts.add(BEN, 3, 0);
  assert.equal(contacts.hasLimitedRequest, false);
  assert.equal(requestTimes(contacts, 16_200).length, 8);
});

Deno.test("a contact named by the user is retried after it has gone down, and other contacts aren't", () => {
  const contacts = new Contacts();
  contacts.add(BEN, Infinity, 0);
  assert.deepEqual(requestTimes(contacts, 0), [0]);
  contacts.markAnswered("ben");
  contacts.markDown("ben", 1000);
  contacts.markDown("somebody", 1000);
  assert.deepEqual(requestTimes(contacts, 16_000), [6000, 11_000, 16_000]);
  contacts.markAnswered("ben");
  assert.equal(contacts.deadline, Infinity);
});

Deno.test("a contact that goes down while it is being asked keeps its backoff", () => {
  const contacts = new Contacts();
  contacts.add(BEN, 4, 0);
  contacts.takeDue(0);
  contacts.markDown("ben", 100);
  assert.equal(contacts.deadline, 200);
});

Deno.test("the user's contacts are listed as long as they don't answer", () => {
  const contacts = new Contacts();
  contacts.add(BEN, Infinity, 0);
  contacts.add({ name: "cem", address: "cem:1" }, 3, 0); // The user didn't name this contact.
  assert.deepEqual(contacts.unanswered, [BEN]);
  contacts.markAnswered("ben");
  assert.deepEqual(contacts.unanswered, []);
  contacts.markDown("ben", 100);
  assert.deepEqual(contacts.unanswered, [BEN]);
});

Deno.test("a node with the name of the user's contact at another address doesn't replace it", () => {
  const contacts = new Contacts();
  contacts.add(BEN, Infinity, 0);
  contacts.add({ name: "ben", address: "elsewhere:1" }, 4, 0);
  contacts.markAnswered("ben");
  contacts.markDown("ben", 0);
  assert.deepEqual(contacts.unanswered, [BEN]);
  assert.deepEqual(contacts.takeDue(5000), [BEN]);
});
