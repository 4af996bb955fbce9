import assert from "node:assert/strict";
import npm from "../../package.json" with { type: "json" };
import { PLATFORMS } from "../../scripts/release/platforms.ts";
import { describeOldDeno } from "../../src/os/deno_version.ts";

Deno.test("an old Deno is told the version needed, and how to get the tested one", () => {
  for (const version of ["1.46.3", "2.5.6", "2.8.10"]) {
    const message = describeOldDeno(version)!;
    assert.ok(message.startsWith(`needs Deno 2.9 or newer, and this is ${version}: `));
    assert.ok(message.includes(`deno@${npm.optionalDependencies.deno}'`));
  }
});

Deno.test("newer versions of Deno, and those in a release, are accepted", () => {
  const released = PLATFORMS.map(({ runtime }) => runtime.version);
  for (const version of ["2.9.0", "2.10.1+0123abc", "3.0.0-rc.1", ...released]) {
    assert.equal(describeOldDeno(version), null);
  }
});
