import assert from "node:assert/strict";
import { PathMtu } from "../../../../src/multicast/protocol/transport/path_mtu.ts";

/**
 * Simulates a path that answers probes of the sizes it `carries` after 10 ms. Returns the number of
 * probes sent.
 */
function simulate(pathMtu: PathMtu, from: number, ms: number, carries: (bytes: number) => boolean) {
  let probes = 0;
  for (let now = from; now < from + ms; now += 10) {
    for (const bytes of pathMtu.probe(now, (probeCount) => 100 * 2 ** probeCount)) {
      probes++;
      if (carries(bytes)) pathMtu.confirm(bytes, now);
    }
  }
  return probes;
}

Deno.test("the largest confirmed size is used, and no size is probed before it is needed", () => {
  const pathMtu = new PathMtu([1452, 8952, 16_000]);
  assert.equal(simulate(pathMtu, 0, 1000, () => true), 0);
  pathMtu.startSearch(1000);
  assert.equal(simulate(pathMtu, 1000, 1500, (bytes) => bytes < 9000), 3 + 2);
  assert.equal(pathMtu.bytes, 8952);
});

Deno.test("a path that drops all larger sizes is probed with backoff, up to every ten minutes", () => {
  const pathMtu = new PathMtu([16_000]);
  pathMtu.startSearch(0);
  assert.equal(simulate(pathMtu, 0, 2000, () => false), 3);
  assert.equal(pathMtu.bytes, 0);
  assert.ok(simulate(pathMtu, 2000, 3_600_000, () => false) < 3 * 15);
  assert.equal(simulate(pathMtu, 3_602_000, 600_000, () => false), 3);
  assert.equal(simulate(pathMtu, 4_202_000, 600_000, () => true), 1);
  assert.equal(pathMtu.bytes, 16_000);
});

Deno.test("a size that the path no longer carries is abandoned after repeated losses", () => {
  const pathMtu = new PathMtu([16_000]);
  pathMtu.startSearch(0);
  simulate(pathMtu, 0, 100, () => true);
  pathMtu.revalidate(500);
  assert.equal(simulate(pathMtu, 500, 1000, () => true), 0, "it has just been answered");
  pathMtu.revalidate(2000);
  assert.equal(simulate(pathMtu, 2000, 100, () => true), 1);
  assert.equal(pathMtu.bytes, 16_000);
  pathMtu.revalidate(4000);
  assert.equal(simulate(pathMtu, 4000, 1000, () => false), 3);
  assert.equal(pathMtu.bytes, 0);
});
