import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { LinkModel } from "../../../src/net/emulation/link_model.ts";
import {
  type LinkSpec,
  minOneWayDelayMs,
  parseLinkSpec,
  PERFECT_LINK,
} from "../../../src/net/emulation/link_spec.ts";
import { createTopology } from "../../../src/net/emulation/topology.ts";
import {
  buildLinks,
  computeMinDelays,
  type LinkSettings,
  ownRegion,
} from "../../../src/peer/host/run_links.ts";

const topology = createTopology("t", [
  { from: "eu", to: "us", spec: { ...PERFECT_LINK, delayMs: 40, jitterMs: 5 } },
  { from: "eu", to: "eu", spec: { ...PERFECT_LINK, delayMs: 1 } },
]);
const emulated: LinkSettings = { topology, region: null, link: null };

function delays(source: LinkSettings, self: number, regions: (string | null)[]) {
  return computeMinDelays(buildLinks(source, self, regions), self, regions.length);
}

Deno.test("a process reports the minimum delays of its links", () => {
  assert.deepEqual(delays(emulated, 0, [null, null, null]), [null, 35, 1]);
  assert.deepEqual(delays(emulated, 1, [null, null, "us"]), [35, null, 0]);
  const link = parseLinkSpec("delay=7ms");
  assert.deepEqual(delays({ ...emulated, link }, 2, [null, null, null]), [7, 2, null]);
});

Deno.test("no link delays a datagram by less than it is known to", () => {
  for (const text of ["delay=3ms,jitter=2ms", "delay=3ms,jitter=4ms,reorder=50%,duplicate=50%"]) {
    const link: LinkSpec = { ...PERFECT_LINK, ...parseLinkSpec(text) };
    const fate = new LinkModel(link, new Random([7]));
    const drawn = Array.from({ length: 2000 }, () => Math.min(...fate.next()));
    const known = minOneWayDelayMs(link);
    assert.ok(drawn.every((ms) => ms >= known), text);
    assert.ok(Math.min(...drawn) < known + 0.1, text);
  }
});

Deno.test("no delays are reported if no link has one", () => {
  const plain: LinkSettings = { topology: null, region: null, link: null };
  assert.equal(delays(plain, 0, [null, null]), null);
  assert.equal(delays({ ...plain, link: parseLinkSpec("loss=1%") }, 0, [null, null]), null);
  assert.equal(delays(emulated, 0, [null]), null);
  const wild = parseLinkSpec("delay=1ms,jitter=2ms");
  assert.equal(delays({ ...plain, link: wild }, 0, [null, null]), null, "it may take no time");
});

Deno.test("a process is in its own region, or in one assigned in turn", () => {
  assert.equal(ownRegion(emulated, 3), "us");
  assert.equal(ownRegion({ ...emulated, region: "eu" }, 3), "eu");
  assert.equal(ownRegion({ topology: null, region: null, link: null }, 3), null);
});
