import assert from "node:assert/strict";
import { type ProcessIdentity, processIdentity } from "../../src/codec/process_identity.ts";
import { hasExited, ownIdentity, processState } from "../../src/os/process_identity.ts";
import { ioTest } from "../permissions.ts";
import { has, testWith } from "../requirements.ts";
import { poll } from "../waiter.ts";

const MODULE = import.meta.resolve("../../src/os/process_identity.ts");

/** Prints its identity, and runs until its input ends. */
const CHILD = `import { ownIdentity } from ${JSON.stringify(MODULE)};
console.log(JSON.stringify(ownIdentity()));
await Deno.stdin.read(new Uint8Array(1));`;

async function readIdentity(child: Deno.ChildProcess): Promise<ProcessIdentity> {
  const reader = child.stdout.getReader();
  const { value } = await reader.read();
  await reader.cancel();
  return processIdentity(JSON.parse(new TextDecoder().decode(value)), "identity");
}

ioTest("a process hasn't exited until it is killed", async () => {
  await using child = new Deno.Command(Deno.execPath(), {
    args: ["eval", "--no-config", CHILD],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  const identity = await readIdentity(child);
  if (has("POSIX signals")) child.kill("SIGSTOP");
  const whileStopped = processState(identity);
  child.kill("SIGKILL");
  await child.status;
  await child.stdin.close();
  assert.equal(whileStopped, "running");
  assert(hasExited(identity));
  assert.equal(processState({ ...identity, scope: "another machine" }), "unknown");
});

testWith("Linux")("a zombie has exited", async () => {
  // `cat` takes the shell's place, and never waits for the child.
  const script = '"$0" eval --no-config "$1" </dev/null & exec cat';
  await using parent = new Deno.Command("sh", {
    args: ["-c", script, Deno.execPath(), CHILD],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  const identity = await readIdentity(parent);
  await poll("exit", () => hasExited(identity), 5);
  Deno.kill(identity.pid, 0);
  await parent.stdin.close();
});

testWith("start times", Deno.build.os !== "darwin")(
  "a process has exited if a later one has its ID",
  () => {
    const own = ownIdentity()!;
    assert.equal(processState(own), "running");
    assert(hasExited({ ...own, startTicks: own.startTicks - 1 }));
  },
);

Deno.test("an identity can't name a process group", () => {
  for (const pid of [0, -1]) {
    assert.throws(() => processIdentity({ scope: "a", pid, startTicks: 1 }, "identity"), TypeError);
  }
});
