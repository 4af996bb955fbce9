import assert from "node:assert/strict";
import { identifyRing } from "../../../src/token_ring/host/ring_machines.ts";
import { RingVoteFile } from "../../../src/token_ring/host/ring_vote_file.ts";
import { powerCutTest } from "../../power_cut.ts";

powerCutTest("a vote in a new state folder survives a power cut", async (folder, disk) => {
  const machines = [{ name: "a", address: { host: "127.0.0.1", port: 1 } }];
  const { ring, list } = await identifyRing(machines, 1500);
  const boundAddress = "127.0.0.1:1";
  const owner = {
    ring,
    list,
    lines: ["a 127.0.0.1:1"],
    boundAddress,
    node: "a",
    self: 0,
    leaseMs: 1500,
  };
  const path = `${folder}/state/ring/vote.json`;
  const file = await RingVoteFile.open(path, owner);
  disk.assertDurable();
  file.store({ epoch: 3, candidate: 0 });
  disk.assertDurable();
  assert.equal(JSON.parse(Deno.readTextFileSync(path)).epoch, 3);
});
