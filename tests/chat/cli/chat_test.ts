import assert from "node:assert/strict";
import { ManagerServer } from "../../../src/manager/host/manager_server.ts";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import { assertBadMachines } from "../../cli/bad_machines.ts";
import { assertRefused, portInUse, type PrintedEvent, type Program } from "../../cli/processes.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { ownSecret } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { assertFifo, begun, Chats, delivered, inViewOf, linesOf } from "./chats.ts";

ioTest("five members with loss, generated lines and a departure have one transcript", async () => {
  const names = ["alice", "bob", "carol", "dave", "erin"];
  await using chats = Chats.of(...names);
  const members = names.toReversed().map((name): Program => {
    const generate = ["alice", "erin"].includes(name) ? "20/s" : "off";
    const args = ["--link", "loss=5%", "--generate", generate];
    return name === "carol" ? chats.startProcess(name, ...args) : chats.start(name, ...args);
  }).toReversed();
  await Promise.all(members.map((member) => inViewOf(member, ...names)));

  const say = (member: Program, what: string) =>
    member.type(Array.from({ length: 20 }, (_, i) => `${what} ${i}\n`).join(""));
  await Promise.all(members.map((member) => say(member, "together")));
  const leaver = members[2]!;
  const staying = members.filter((member) => member !== leaver);
  await leaver.count("deliver", 60);
  await Promise.all([
    leaver.type("goodbye\n/quit\n"),
    ...staying.map((member) => say(member, "while carol leaves")),
  ]);
  const left = await leaver.end();
  assert.deepEqual([left.code, left.stderr], [0, ""]);

  for (const name of ["alice", "erin"]) { // 40 lines are typed, and 10 more generated.
    await members[1]!.event("deliver", ({ sender, seq }) => sender === name && Number(seq) > 50);
  }
  await Promise.all(staying.map((member) => member.type("/stop\nthat is all\n")));
  for (const member of staying) {
    const others = names.filter((name) => name !== "carol");
    await inViewOf(member, ...others);
    for (const name of others) await delivered(member, name, "that is all");
  }
  const [transcript, ...others] = staying.map(linesOf);
  for (const other of others) assert.deepEqual(other, transcript);
  assertFifo(transcript!);
  const typed = transcript!.filter(({ text }) => /^together|^while/.test(text));
  assert.equal(typed.length, 5 * 20 + 4 * 20);
  assert.ok(transcript!.length > typed.length + 10, "there are generated lines");
  const seen = linesOf(leaver);
  assert.deepEqual(seen, transcript!.slice(0, seen.length));
  const last = seen.filter(({ sender }) => sender === "carol").at(-1);
  assert.equal(last?.text, "goodbye");
  assert.equal(transcript!.filter(({ sender }) => sender === "carol").at(-1)?.text, "goodbye");

  await Promise.all(staying.map((member) => member.type("/quit\n")));
  for (const member of staying) assert.equal((await member.end()).code, 0);
});

ioTest("members start in any order, and report whom they wait for", async () => {
  await using chats = Chats.of("alice", "bob", "carol");
  const carol = chats.start("carol");
  const isFor = (...names: string[]) => (event: { readonly [key: string]: unknown }) =>
    (event.for as string[]).toSorted().join() === names.join();
  await carol.event("waiting", isFor("alice", "bob"));
  await carol.type("said before anybody came\n/who\n");
  const { members } = await carol.event("who");
  assert.deepEqual(
    (members as { name: string }[]).toSorted((a, b) => a.name < b.name ? -1 : 1),
    [
      { name: "alice", state: "missing", self: false },
      { name: "bob", state: "missing", self: false },
      { name: "carol", state: "here", self: true },
    ],
  );
  const alice = chats.run(chats.words("alice"));
  await alice.complaint(/^alice is listening on .*\nWaiting for (bob and carol|bob)\n/);
  await carol.event("waiting", isFor("bob"));
  const bob = chats.start("bob");
  await Promise.all([carol, bob].map((member) => inViewOf(member, "alice", "bob", "carol")));
  await delivered(bob, "carol", "said before anybody came");
  await alice.complaint(/You are in the chat with bob and carol; \/help lists the commands\n/);
  await alice.output(/^carol: said before anybody came\n/);
});

testWith("POSIX signals")("Ctrl-C is a goodbye too", async () => {
  await using chats = Chats.of("alice", "bob", "carol");
  const alice = chats.startProcess("alice");
  const bob = chats.start("bob");
  const carol = chats.start("carol");
  await begun(alice, bob, carol);
  await alice.type("last words\n");
  await delivered(alice, "alice", "last words");
  alice.kill("SIGINT");
  const { code, stderr } = await alice.end();
  assert.deepEqual([code, stderr], [130, ""]);
  for (const member of [bob, carol]) {
    const { left } = await inViewOf(member, "bob", "carol");
    assert.deepEqual(left, ["alice"]);
  }
  await bob.type("we go on\n");
  await delivered(carol, "bob", "we go on");
});

ioTest("a member that left can rejoin", async () => {
  await using chats = Chats.of("alice", "bob");
  const alice = chats.start("alice");
  const bob = chats.start("bob");
  await begun(alice, bob);
  await bob.type("/quit\n");
  assert.equal((await bob.end()).code, 0);
  await inViewOf(alice, "alice");
  const again = chats.start("bob");
  await inViewOf(again, "alice", "bob");
  await again.type("here I am again\n");
  await delivered(alice, "bob", "here I am again");
});

testWith("POSIX signals")(
  "a paused member is excluded, and has missed nothing after it rejoins",
  async () => {
    await using chats = Chats.of("alice", "bob", "carol");
    const alice = chats.start("alice");
    const bob = chats.start("bob");
    const carol = chats.startProcess("carol");
    await begun(alice, bob, carol);
    carol.kill("SIGSTOP");
    await alice.type("is she there?\n");
    const isCarol = ({ name }: PrintedEvent) => name === "carol";
    for (const member of [alice, bob]) {
      await member.event("silent", isCarol);
      const { departed } = await inViewOf(member, "alice", "bob");
      assert.deepEqual(departed, [{ name: "carol", why: "silent" }]);
      await delivered(member, "alice", "is she there?");
    }
    carol.kill("SIGCONT");
    await carol.event("outside");
    await delivered(carol, "alice", "is she there?");
    for (const member of [alice, bob]) await member.event("heard", isCarol);
  },
);

testWith("POSIX signals")(
  "a chat of two waits for a paused member, and continues when it restarts",
  async () => {
    await using chats = Chats.of("alice", "bob");
    const alice = chats.start("alice");
    const bob = chats.startProcess("bob");
    await begun(alice, bob);
    bob.kill("SIGSTOP");
    await alice.type("is he there?\n");
    const isFor = (...names: string[]) => (event: PrintedEvent) =>
      (event.for as string[]).join() === names.join();
    await alice.event("blocked", isFor("bob"));
    await alice.type("I go on typing\n");
    assert.deepEqual(linesOf(alice), []);
    bob.kill("SIGKILL");
    await bob.end();
    const again = chats.start("bob");
    await alice.event("blocked", isFor());
    await delivered(alice, "alice", "I go on typing");
    assert.equal(linesOf(alice).length, 2);
    await inViewOf(again, "alice", "bob");
  },
);

testWith("POSIX signals")(
  "a chat of two with a witness continues without a paused member",
  async () => {
    await using chats = Chats.of("alice", "bob", "witness");
    const witness = chats.start("witness", "--witness");
    const alice = chats.start("alice");
    const bob = chats.startProcess("bob");
    await begun(alice, bob, witness);
    bob.kill("SIGSTOP");
    await alice.type("I can wait\n");
    await delivered(alice, "alice", "I can wait");
    assert.deepEqual(linesOf(witness), []);
  },
);

ioTest("a second process with a live member's name is refused, and exits", async () => {
  await using chats = Chats.of("alice", "bob");
  const alice = chats.start("alice");
  const bob = chats.start("bob");
  await begun(alice, bob);
  const second = chats.start("bob", "--listen", "127.0.0.1:0");
  await second.type("I am bob, too\n");
  const { code, stderr } = await second.end();
  assert.match(
    stderr,
    /: your last line was not delivered to any other member\n.*: bob is already in the chat; choose another name\n$/,
  );
  assert.equal(code, 1);
  const { reason } = await bob.event("warning");
  assert.equal(reason, "another process called bob tried to join, and was refused");
  await alice.type("nothing is wrong\n");
  await delivered(bob, "alice", "nothing is wrong");
});

ioTest(
  "a member says that it waits for a manager that has gone, and Ctrl-C ends the wait",
  async () => {
    let requestCount = 0;
    const server = await TcpServer.listen({ host: "127.0.0.1", port: 0 }, async (connection) => {
      await connection.receive();
      if (requestCount++ === 0) await connection.send({ type: "members", members: [] });
    }, ownSecret());
    await using running = new AsyncDisposableStack();
    running.defer(() => server.close());
    const address = `127.0.0.1:${server.address.port}`;
    const alice = running.use(startHere(["chat", "alice", "--manager", address]));
    await alice.complaint(/didn't answer .*; trying again/);
    alice.kill("SIGINT");
    assert.equal((await alice.end()).code, 130);
  },
);

ioTest("with a manager the first member starts alone, and others join later", async () => {
  await using running = new AsyncDisposableStack();
  const manager = await ManagerServer.listen({ host: "127.0.0.1", port: 0 }, ownSecret());
  running.defer(() => manager.close());
  const address = `127.0.0.1:${manager.address.port}`;
  const start = (name: string, ...args: string[]) =>
    running.use(
      startHere(["chat", "--manager", address, "--name", name, "--json", ...args]),
    );
  const alice = start("alice");
  await inViewOf(alice, "alice");
  await alice.type("anybody there?\n");
  await delivered(alice, "alice", "anybody there?");
  const bob = start("bob", "--listen", "127.0.0.1:0", "--advertise", "localhost:0");
  await inViewOf(bob, "alice", "bob");
  await bob.type("I am\n");
  for (const member of [alice, bob]) await delivered(member, "bob", "I am");
  const carol = start("carol", "--link", "loss=5%");
  for (const member of [alice, bob, carol]) await inViewOf(member, "alice", "bob", "carol");
  await carol.type("me too\n");
  await alice.type("welcome\n");
  for (const member of [alice, bob, carol]) {
    await delivered(member, "carol", "me too");
    await delivered(member, "alice", "welcome");
  }
  const whole = linesOf(alice);
  assertFifo(whole);
  assert.equal(whole.length, 4);
  assert.deepEqual(linesOf(bob), whole.slice(1));
  assert.deepEqual(linesOf(carol), whole.slice(2));
  await alice.type("/quit\n");
  assert.equal((await alice.end()).code, 0);
  for (const member of [bob, carol]) await inViewOf(member, "bob", "carol");
  await bob.type("she is gone\n");
  await delivered(carol, "bob", "she is gone");
});

testWith("POSIX signals")(
  "the end of a script's input doesn't leave the chat, except for a lab's child",
  async () => {
    await using chats = Chats.of("alice", "bob");
    const script = chats.startProcess("alice");
    const child = chats.runProcess(chats.words("bob", "--json"), { env: { MPCOMM_LAB: "1" } });
    await script.type("all I have to say");
    await script.closeInput();
    await delivered(child, "alice", "all I have to say");
    await child.type("still there?\n");
    await delivered(script, "bob", "still there?");
    await child.closeInput();
    assert.equal((await child.end()).code, 0);
    await inViewOf(script, "alice");
    script.kill("SIGTERM");
    assert.equal((await script.end()).code, 143);
  },
);

ioTest("lines are as they were typed, and others can't write to one's terminal", async () => {
  await using chats = Chats.of("alice", "bob");
  const alice = chats.run(chats.words("alice"));
  const bob = chats.start("bob");
  const lines = ["  grüße, 日本 ", "\x1b[2J\x07", "a\tb", "{}", "x".repeat(60_000)];
  await bob.type(`${lines.join("\n")}\r\n//end\n/ende\n/help\n`);
  await bob.complaint(/warning: no command "\/ende" \(.*\); not sent\n$/);
  await delivered(bob, "bob", "/end");
  assert.deepEqual(linesOf(bob).map(({ text }) => text), [...lines, "/end"]);
  const shown = await alice.output(/^[^]*bob: \/end\n/);
  assert.equal(
    shown,
    ["  grüße, 日本 ", "\\u001b[2J\\u0007", "a\\tb", "{}", "x".repeat(60_000), "/end"]
      .map((text) => `bob: ${text}\n`).join(""),
  );
});

for (const line of ["x".repeat(70_000), "/usr/bin/env", "caf\uFFFD"]) {
  ioTest(`a script fails if its line ${line.slice(0, 12)} isn't sent`, async () => {
    await using chats = Chats.of("alice", "bob");
    const [alice, bob] = [chats.start("alice"), chats.start("bob")];
    await bob.type(`${line}\nlast\n/quit\n`);
    await delivered(alice, "bob", "last");
    assert.deepEqual(linesOf(alice).map(({ text }) => text), ["last"]);
    assert.equal((await bob.end()).code, 1);
  });
}

ioTest("a seed generates the same lines again, and each name others", async () => {
  const generated = async () => {
    await using chats = Chats.of("alice", "bob");
    const [alice, bob] = ["alice", "bob"].map((name) =>
      chats.start(name, "--generate", "50/s", "--seed", "7")
    );
    await begun(alice!, bob!);
    const enough = (name: string) =>
      alice!.event("deliver", ({ sender, seq }) => sender === name && seq === 5);
    await Promise.all([enough("alice"), enough("bob")]);
    const first = (name: string) =>
      linesOf(alice!).filter(({ sender, seq }) => sender === name && seq <= 5)
        .map(({ text }) => text);
    return [first("alice"), first("bob")];
  };
  const [alice, bob] = await generated();
  assert.deepEqual(await generated(), [alice, bob]);
  assert.notDeepEqual(alice, bob);
});

ioTest("bad files are refused with the line", async () => {
  await assertBadMachines("chat", "--machines");
});

ioTest("invalid options are reported in one line", async () => {
  await using chats = Chats.of("alice", "bob");
  const { file } = chats;
  const refused = async (code: number, line: string | RegExp, ...args: string[]) => {
    assertRefused(await runHere(["chat", ...args]), code, line);
  };
  await refused(2, /no machines\.txt or peers\.json .* or --manager HOST:PORT/, "--name", "a");
  await refused(2, "mpcomm chat: NAME is missing: choose alice or bob", "--peers", file);
  await refused(2, /NAME is missing/, "--manager", "127.0.0.1:1");
  await refused(
    2,
    'mpcomm chat: No machine "carol": choose alice or bob',
    "--peers",
    file,
    "--name",
    "carol",
  );
  const alice = ["--peers", file, "--name", "alice"];
  await refused(2, /^mpcomm chat: .*--manager/, ...alice, "--manager", "127.0.0.1:1");
  await refused(2, /--generate: expected a rate .*"often"/, ...alice, "--generate", "often");
  await refused(
    1,
    "mpcomm chat: No manager at 127.0.0.1:1 (connection refused: is it running on this machine?)",
    "--manager",
    "127.0.0.1:1",
    "--name",
    "a",
  );
  const port = Number(chats.addresses[0]!.split(":")[1]);
  const taken = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port });
  const ending = await runHere(["chat", ...alice]);
  taken.close();
  assertRefused(ending, 1, portInUse("mpcomm chat", port));
});

ioTest("a killed member is detected immediately, rejoins, and sees the last lines", async () => {
  await using chats = Chats.of("alice", "bob", "carol");
  const alice = chats.start("alice");
  const bob = chats.startProcess("bob");
  const carol = chats.start("carol");
  await begun(alice, bob, carol);
  await bob.type("I was here\n");
  await delivered(carol, "bob", "I was here");
  bob.kill("SIGKILL");
  await carol.type("and he?\n");
  for (const member of [alice, carol]) {
    const { left } = await inViewOf(member, "alice", "carol");
    assert.deepEqual(left, ["bob"]);
    await delivered(member, "carol", "and he?");
  }
  await bob.end();
  const again = chats.start("bob");
  await inViewOf(again, "alice", "bob", "carol");
  await again.count("earlier", 2);
  const earlier = again.events("earlier").map(({ sender, text }) => `${sender}: ${text}`);
  assert.deepEqual(earlier, ["bob: I was here", "carol: and he?"]);
  await again.type("here I am again\n");
  for (const member of [alice, carol, again]) await delivered(member, "bob", "here I am again");
  assert.deepEqual(linesOf(again).map(({ text }) => text), ["here I am again"]);
});

ioTest("with a file, --listen and --advertise may differ from each other", async () => {
  await using chats = Chats.of("alice", "bob");
  const port = chats.addresses[0]!.split(":")[1];
  const addresses = ["--listen", `0.0.0.0:${port}`, "--advertise", "127.0.0.1:0"];
  await chats.meet([chats.start("alice", ...addresses), chats.start("bob")]);
});

ioTest(
  "a waiting member is told of /new, which starts the chat for all who are there",
  async () => {
    await using chats = Chats.of("alice", "bob", "carol", "dave");
    const bob = chats.start("bob");
    const carol = chats.run(chats.words("carol"));
    await carol.complaint(/Can't reach alice and dave; .* type \/new /);
    await carol.type("/new\nhere we are\n");
    await inViewOf(bob, "bob", "carol");
    await delivered(bob, "carol", "here we are");
    await inViewOf(chats.start("alice"), "alice", "bob", "carol");
  },
);
