import assert from "node:assert/strict";
import { assertRefused } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { crash, delivered, Members, put, untilDelivered, untilView } from "./member_processes.ts";

const ORDER = ["--order", "sequencer"];

function untilSequencer(members: Members, name: string, memberCount: number): Promise<unknown> {
  return members.untilStatus((status) =>
    status.members.filter(({ sequencer }) => sequencer === name).length === memberCount
  );
}

testWith("threads for many processes")(
  "a named member becomes the sequencer when it joins, and the group survives its crash",
  async () => {
    await using members = new Members();
    await members.startManager("127.0.0.1");
    const a = members.start("a", ORDER);
    await put(a, "before");
    const b = members.start("b", [...ORDER, "--sequencer", "c"]);
    await untilView(b, "ab");
    const c = members.start("c", ORDER);
    await untilSequencer(members, "c", 3);
    await put(b, "through c");
    assert.match((await members.run("status", [])).stdout, /^Sequencer: c$/m);
    await crash(c);
    await put(b, "through a");
    await untilDelivered(a, "through a");
    await untilSequencer(members, "a", 2);
    for (const member of [a, b]) {
      assert.deepEqual(delivered(member), [
        "before",
        "through c",
        "through a",
      ]);
    }
    const { reason } = await b.event("warning");
    assert.equal(reason, "the sequencer is a: the group has no member called c");
  },
);

testWith("threads for many processes")(
  "auto takes the role away from a distant member",
  async () => {
    await using members = new Members();
    await members.startManager("127.0.0.1");
    const words = [...ORDER, "--sequencer", "auto", "--failure-timeout", "10s"];
    await put(members.start("a", [...words, "--link", "delay=200ms"]), "first");
    await untilView(members.start("b", words), "ab");
    members.start("c", words);
    await members.untilStatus(({ members }) =>
      members.filter(({ sequencer }) => sequencer === "b" || sequencer === "c").length === 3
    );
  },
);

ioTest("a sequencer that the members file doesn't list is refused", async () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/members.txt`, "a 127.0.0.1:7001\nb 127.0.0.1:7002\n");
  const words = ["member", "--machines", `${folder}/members.txt`, "--name", "a", ...ORDER];
  assertRefused(
    await runHere([...words, "--sequencer", "c"]),
    2,
    /no member is called "c".* a and b/,
  );
});
