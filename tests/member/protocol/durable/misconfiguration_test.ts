/** A durable group with outdated members files, reused addresses, and faults that heartbeats hide. */

import assert from "node:assert/strict";
import type { Heartbeat } from "../../../../src/member/protocol/durable/messages.ts";
import { longTest } from "../../../effort.ts";
import { Scene } from "./scene.ts";

function assertWarns({ history }: Scene, pattern: RegExp): void {
  assert.ok(
    history.some((event) => event.event === "note" && pattern.test(event.text)),
    `${pattern}`,
  );
}

/** Starts a member with a file that lists only these contacts besides itself. */
function startWithFile(scene: Scene, name: string, contacts): void {
  const { cluster } = scene;
  const { servers } = cluster;
  cluster.servers = [scene.server(name), ...contacts.map((contact) => ({ contact }))];
  cluster.onStart = () => cluster.servers = servers;
  scene.start(name);
}

for (const disk of ["an empty disk", "an early backup"]) {
  Deno.test(`a founder with ${disk} and its first members file starts no second group`, () => {
    const scene = new Scene({ members: 1 });
    scene.start("a");
    const backup = scene.server("a").disk.copy();
    for (const name of "bc") {
      scene.request("a", { type: "add", ...scene.cluster.addServer(name).contact });
      scene.start(name);
    }
    assertWarns(scene, /make sure that the machines file lists c/);
    const isEmpty = disk === "an empty disk";
    scene.cluster.replaceDisk(scene.server("a"), isEmpty ? undefined : backup);
    startWithFile(scene, "a", []);
    assert.equal(scene.viewAt("a"), isEmpty ? "" : "abc");
    if (isEmpty) assertWarns(scene, /a already belongs to a group with [bc] at/);
  });
}

Deno.test("an empty disk doesn't join another group that had a member at its address", () => {
  const scene = new Scene();
  scene.start("abc");
  scene.cluster.replaceDisk(scene.server("c"));
  scene.network.route("other.example", scene.network.addMachine());
  startWithFile(
    scene,
    "c",
    [..."ab"].map((name, i) => ({ name, host: "other.example", port: i + 1 })),
  );
  assert.equal(scene.process("c").store.state!.groupId, null);
  assert.deepEqual(scene.process("c").group!.status.waitingFor, ["a", "b"]);
});

Deno.test("a member at a stopped member's address doesn't think that it was replaced", () => {
  const scene = new Scene();
  scene.start("abc");
  scene.switchOff("c");
  scene.network.route("c.example", scene.server("b").machine);
  const { network } = scene;
  const transmit = network.transmit.bind(network);
  // Let the heartbeats for c overtake those for b.
  network.transmit = (source, to, port, datagram) =>
    scene.time.after(
      (datagram as Heartbeat).addressee?.diskId === scene.server("b").disk.synced.state!.diskId
        ? 5
        : 0,
      () => transmit(source, to, port, datagram),
    );
  scene.run();
  assert.equal(scene.viewAt("a"), "ab");
});

longTest("a member that loses large datagrams doesn't stop the others", () => {
  const scene = new Scene();
  scene.start("abc");
  const { network } = scene;
  const transmit = network.transmit.bind(network);
  network.transmit = (source, to, port, datagram) => {
    const isDropped = to === scene.server("c").machine && datagram instanceof Uint8Array &&
      datagram.length > 600;
    if (!isDropped) transmit(source, to, port, datagram);
  };
  let promptCount = 0;
  for (let burst = 1; burst <= 20; burst++) {
    scene.process("a").pause();
    scene.send("a", 60);
    scene.process("a").resume();
    scene.run(4000);
    if (scene.deliveredAt("b").length === 60 * burst) promptCount++;
  }
  assert.ok(promptCount >= 16, `${promptCount} of 20 bursts weren't held up`);
  network.transmit = transmit;
  scene.run(61_000);
  assert.equal(scene.viewAt("c"), "abc");
  assertWarns(scene, /c doesn't acknowledge messages/);
});

Deno.test("a pause of all members with a message in flight doesn't end the view", () => {
  const scene = new Scene();
  scene.start("abc");
  const { number } = scene.process("a").group!.view!;
  scene.process("a").program.send();
  for (const name of "abc") scene.process(name).pause();
  scene.run(20_000);
  for (const name of "abc") scene.process(name).resume();
  scene.run();
  assert.equal(scene.process("a").group!.view!.number, number);
  assert.deepEqual(scene.deliveredAt("c"), [1]);
});

Deno.test("histories that an unnoticed rollback has forked are never merged", () => {
  const scene = new Scene();
  scene.start("abc");
  scene.switchOff("abc");
  const { disk } = scene.server("b");
  const { synced } = disk;
  const sentinels = disk.sentinels.clone();
  scene.start("ab");
  scene.send("a");
  scene.switchOff("ab");
  disk.cached = disk.synced = synced;
  scene.recorder.recordRollback(disk);
  disk.sentinels = sentinels;
  scene.isChecked = false;
  scene.start("bc");
  scene.send("b");
  scene.start("a");
  assert.equal(scene.viewAt("a"), "");
  assert.equal(scene.viewAt("b"), "bc");
  assertWarns(scene, /a at a.example:7000 is ignored: its history differs/);
});
