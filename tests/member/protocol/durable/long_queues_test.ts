import assert from "node:assert/strict";
import { LoadedScene } from "./loaded_scene.ts";

Deno.test("after a crash, a member behind a queue of 5 s completes the majority", () => {
  const scene = new LoadedScene(3, "");
  const { machine } = scene.server("a");
  for (; machine.extraDelayMs < 2500; machine.extraDelayMs += 100) scene.run(400);
  scene.send("b");
  scene.run(20_000);
  assert.equal(scene.deliveredAt("b").length, 1);
  scene.switchOff("c");
  scene.send("b");
  scene.run(40_000);
  assert.equal(scene.deliveredAt("b").length, 2);
  assert.equal(scene.viewAt("b"), "ab");
});
