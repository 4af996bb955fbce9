import assert from "node:assert/strict";
import { ask } from "../../cli/nodes.ts";
import { testWith } from "../../requirements.ts";
import { got, PersistentGroup, runCommands } from "./persistent_group.ts";

const TD_MS = 5000;

/** The assignment's scenario, end to end, with real processes. */
testWith("threads for many processes")(
  "members that disconnect, join late or leave get exactly what the td rule promises",
  async () => {
    await using group = await PersistentGroup.startWithProcess(TD_MS / 1000);
    const [a, b, c] = await group.startProcesses("a", "b", "c");
    await runCommands(a!, "msend to all");
    await Promise.all([a!, b!, c!].map((one) => got(one, "to all")));

    const old = Number(String((await c!.event("listening")).address).split(":")[1]);
    await runCommands(c!, "disconnect");
    // Its port is free again.
    const listener = Deno.listen({ hostname: "127.0.0.1", port: old });
    await runCommands(b!, "msend while c is away");
    await runCommands(c!, "reconnect");
    await got(c!, "while c is away");
    listener.close();
    assert.notEqual(String(c!.events("listening")[1]!.address), `127.0.0.1:${old}`);

    // Stay away for longer than td, which requires a real wait. If the machine stalls, even the
    // recent message gets too old, so try again.
    for (let attempt = 1, isOver = false; !isOver; attempt++) {
      await runCommands(c!, "disconnect");
      await runCommands(b!, `msend old ${attempt}`);
      await new Promise((resolve) => setTimeout(resolve, TD_MS + 100));
      const begin = performance.now();
      await runCommands(b!, `msend young ${attempt}`);
      await runCommands(c!, "reconnect");
      isOver = performance.now() - begin < TD_MS;
      assert.ok(attempt < 5, "this machine is too slow");
      await runCommands(b!, `msend together again ${attempt}`);
      await got(c!, `together again ${attempt}`);
      const texts = group.texts("c").filter((text) => text.endsWith(` ${attempt}`));
      if (isOver) assert.deepEqual(texts, [`young ${attempt}`, `together again ${attempt}`]);
    }

    const [d] = await group.startAll("d");
    await runCommands(b!, "deregister");
    await runCommands(a!, "msend without b");
    await got(d!, "without b");
    assert.deepEqual(group.texts("d"), ["without b"]);
    assert.equal((await ask(b!, "msend nothing")).event, "error");
    await runCommands(b!, "register");
    await runCommands(b!, "msend b again");
    await Promise.all([a!, b!, c!, d!].map((one) => got(one, "b again")));
    assert.ok(!group.texts("b").includes("without b"));
    assert.ok(!group.texts("a").includes("nothing"));
    for (const one of [a!, b!, c!]) {
      await runCommands(one, "quit");
      assert.equal((await one.end()).code, 0);
    }
    assertOneOrder(group, ["a", "b", "c", "d"]);
  },
);

/** Any two logs have their common messages in the same order, and each only once. */
function assertOneOrder(group: PersistentGroup, ids: readonly string[]): void {
  const texts = new Map<number, string>();
  for (const id of ids) {
    let last = 0;
    for (const { seq, at, sender, text } of group.log(id)) {
      assert.ok(seq > last, `${id} has ${seq} after ${last}`);
      last = seq;
      const message = `${at} ${sender} ${text}`;
      assert.equal(texts.get(seq) ?? message, message);
      texts.set(seq, message);
    }
  }
}
