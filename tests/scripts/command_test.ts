import assert from "node:assert/strict";
import { runFetching } from "../../scripts/command.ts";
import { testWith } from "../requirements.ts";

/** Runs a command that says on stderr what is the matter, until it was started so often. */
async function fetching(complaint: string, until: number) {
  const file = await Deno.makeTempFile({ prefix: "mpcomm-command-" });
  const script = `
    echo once more >>"$0"
    [ "$(wc -l <"$0")" -ge ${until} ] && exit 0
    echo "${complaint}" >&2
    exit 1`;
  try {
    const { success, stderr } = await runFetching("sh", ["-c", script, file], { pauseMs: 0 });
    const starts = (await Deno.readTextFile(file)).split("\n").length - 1;
    return { success, stderr, starts };
  } finally {
    await Deno.remove(file);
  }
}

testWith("a POSIX shell")("what a registry doesn't give is asked for three times", async () => {
  const complaint = 'Failed loading https://registry.example/a for package \\"a\\"';
  assert.deepEqual(await fetching(complaint, 3), { success: true, stderr: "", starts: 3 });
  const { success, starts } = await fetching(complaint, 9);
  assert.deepEqual({ success, starts }, { success: false, starts: 3 });
});

testWith("a POSIX shell")("any other failure is one", async () => {
  const outcome = await fetching("Module not found", 2);
  assert.deepEqual(outcome, { success: false, stderr: "Module not found\n", starts: 1 });
});
