import assert from "node:assert/strict";
import { RequestStream } from "../../../src/participant/host/request_stream.ts";
import { ownAuthenticator, ownSecret } from "../../own_secret.ts";
import { testWith } from "../../requirements.ts";
import { Receiver } from "../host/receiver.ts";
import { PersistentGroup, runCommands } from "./persistent_group.ts";

testWith("POSIX signals")(
  "of 50 participants one is stopped and one dead: all others get everything",
  async () => {
    await using group = await PersistentGroup.start();
    const [a] = await group.startAll("a");
    const [stopped, dead] = await group.startProcesses("stopped", "dead");
    await using crowd = new AsyncDisposableStack();
    const members = await Promise.all(
      Array.from(
        { length: 47 },
        (_, i) => Receiver.register(`m${i}`, group.address, ownAuthenticator()),
      ),
    );
    for (const member of members) crowd.use(member);
    stopped!.kill("SIGSTOP");
    dead!.kill("SIGKILL");
    await dead!.end();
    const texts = Array.from({ length: 20 }, (_, i) => `message ${i}`);
    for (const text of texts) await runCommands(a!, `msend ${text}`);
    await Promise.all(members.map((member) => member.has(texts)));
    await a!.count("message", texts.length);
    assert.deepEqual(group.texts("dead"), []);
    stopped!.kill("SIGCONT");
    await stopped!.count("message", texts.length);
    const restarted = group.start("dead", "--exec", "reconnect");
    await restarted.count("message", texts.length);
    await group.caughtUp("a", "stopped", "dead");
    for (const id of ["a", "stopped", "dead"]) assert.deepEqual(group.texts(id), texts);
  },
);

testWith("POSIX signals")(
  "a stopped participant delays no others, and its backlog stays in the store",
  async () => {
    await using group = await PersistentGroup.start();
    const [a] = await group.startAll("a");
    const [slow] = await group.startProcesses("slow");
    slow!.kill("SIGSTOP");
    const stream = new RequestStream(group.address, ownSecret());
    await using _ = { [Symbol.asyncDispose]: () => stream.close() };
    const payload = new Uint8Array(4000).fill("x".charCodeAt(0));
    const count = 1000;
    const answers: Promise<{ type: string }>[] = [];
    for (let i = 0; i < count; i++) {
      await stream.waitForCapacity();
      answers.push(stream.send({ type: "msend", request: `r${i}`, id: "a", payload }));
    }
    for (const { type } of await Promise.all(answers)) assert.equal(type, "ok");
    await a!.count("message", count);
    // 4 MB, of which at most about 1 MB is in flight to the stopped participant.
    const { members } = await group.settled(({ members }) =>
      members.some(({ id, backlog }) => id === "a" && backlog === 0)
    );
    const one = members.find(({ id }) => id === "slow")!;
    assert.equal(one.backlog, count);
    assert.ok(one.inFlight <= 2 ** 20 / payload.length + 1, `${one.inFlight} are on their way`);
    slow!.kill("SIGCONT");
    await slow!.count("message", count);
    await group.caughtUp("a", "slow");
    assert.deepEqual(group.log("slow"), group.log("a"));
    assert.deepEqual(group.log("a").map(({ seq }) => seq), answers.map((_, i) => i + 1));
    await runCommands(a!, "msend and on it goes");
    await slow!.event("message", ({ text }) => text === "and on it goes");
  },
);
