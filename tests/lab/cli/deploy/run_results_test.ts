import assert from "node:assert/strict";
import { RunOutputFilter, saveResults } from "../../../../src/lab/cli/deploy/deployment_runs.ts";
import { HAS_PERMISSIONS } from "../../../permissions.ts";
import { canRun, testWith } from "../../../requirements.ts";

const parent = () => Deno.makeTempDir({ prefix: "mpcomm-results-" });

/** Writes three files. */
async function write(folder: string): Promise<void> {
  for (const name of "abc") await Deno.writeTextFile(`${folder}/${name}`, name);
}

testWith("a Unix-only command")(
  "concurrent fetches of the same results leave one complete copy",
  async () => {
    const folder = await parent();
    for (let round = 0; round < 20; round++) {
      const kept = Array.from({ length: 5 }, () => saveResults(folder, "run", write));
      assert.deepEqual(new Set(await Promise.all(kept)), new Set([`${folder}/run`]));
      assert.deepEqual(Array.from(Deno.readDirSync(folder), ({ name }) => name), ["run"]);
      assert.equal([...Deno.readDirSync(`${folder}/run`)].length, 3);
    }
    await Deno.remove(folder, { recursive: true });
  },
);

/** Whether a file could be made one that not even root can remove (+i), or an ordinary one (-i). */
function chattr(mode: "+i" | "-i", file: string): boolean {
  return canRun("chattr", mode, file);
}

async function canMakeImmutable(): Promise<boolean> {
  const probe = await Deno.makeTempFile();
  const isPossible = chattr("+i", probe) && chattr("-i", probe);
  await Deno.remove(probe);
  return isPossible;
}

const CAN_MAKE_IMMUTABLE = HAS_PERMISSIONS && await canMakeImmutable();

testWith("chattr +i", CAN_MAKE_IMMUTABLE)(
  "older results that can't be removed are named",
  async () => {
    const folder = await parent();
    await saveResults(folder, "run", write);
    chattr("+i", `${folder}/run/a`);
    await assert.rejects(saveResults(folder, "run", write), /not permitted.*\/run'$/);
    chattr("-i", `${folder}/run/a`);
    assert.deepEqual(Array.from(Deno.readDirSync(folder), ({ name }) => name), ["run"]);
    await Deno.remove(folder, { recursive: true });
  },
);

Deno.test("the remote report's path is left out, wherever the output is split", () => {
  const bytes = new TextEncoder().encode("Registered: é\nReport: report.html\nend\n");
  for (let at = 0; at <= bytes.length; at++) {
    const filter = new RunOutputFilter();
    const output = [...filter.push(bytes.slice(0, at)), ...filter.push(bytes.slice(at))];
    assert.equal(new TextDecoder().decode(Uint8Array.from(output)), "Registered: é\nend\n");
  }
});
