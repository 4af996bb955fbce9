import assert from "node:assert/strict";
import { inWorkFolder } from "../../scripts/work_folder.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";

const MODULE = new URL("../../scripts/work_folder.ts", import.meta.url);

async function makePlace() {
  const place = await Deno.makeTempDir({ prefix: "mpcomm work " });
  return {
    place,
    names: () => Array.from(Deno.readDirSync(place), ({ name }) => name),
    [Symbol.asyncDispose]: () => Deno.remove(place, { recursive: true }),
  };
}

ioTest("the folder is there for the work, and gone after it, whatever came of it", async () => {
  await using made = await makePlace();
  const { place, names } = made;
  const found = await inWorkFolder(place, ".work-", async (folder) => {
    await Deno.writeTextFile(`${folder}/half`, "");
    return names();
  });
  assert.match(found.join(), /^\.work-[^,]+$/);
  await assert.rejects(inWorkFolder(place, ".work-", () => Promise.reject(new Error("no"))), {
    message: "no",
  });
  assert.deepEqual(names(), []);
});

for (const [signal, code] of [["SIGINT", 130], ["SIGTERM", 143], ["SIGHUP", 129]] as const) {
  testWith("POSIX signals")(`it is gone after ${signal}, too`, async () => {
    await using made = await makePlace();
    const script = `
      import { inWorkFolder } from ${JSON.stringify(MODULE.href)};
      await inWorkFolder(Deno.args[0], ".work-", async (folder) => {
        await Deno.mkdir(folder + "/inner");
        await Deno.writeTextFile(folder + "/inner/half", "");
        console.log("ready");
        await Deno.stdin.read(new Uint8Array(1));
      });`;
    await Deno.writeTextFile(`${made.place}/script.ts`, script);
    const child = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--quiet", "--no-config", `${made.place}/script.ts`, made.place],
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    const reader = child.stdout.getReader();
    await reader.read();
    assert.equal(made.names().length, 2);
    child.kill(signal);
    assert.equal((await child.status).code, code);
    assert.deepEqual(made.names(), ["script.ts"]);
    await reader.cancel();
    await child.stdin.close().catch(() => {}); // The reader may have gone first.
  });
}

ioTest("what a killed script left is removed when it is old, and nothing else is", async () => {
  await using made = await makePlace();
  const { place, names } = made;
  const old = new Date(Date.now() - 25 * 3600 * 1000);
  for (const name of [".work-new", ".work-old", "notes-old"]) {
    await Deno.mkdir(`${place}/${name}`);
    await Deno.writeTextFile(`${place}/${name}/file`, "");
    if (name.endsWith("old")) await Deno.utime(`${place}/${name}`, old, old);
  }
  await inWorkFolder(place, ".work-", () => Promise.resolve());
  assert.deepEqual(names().sort(), [".work-new", "notes-old"]);
});
