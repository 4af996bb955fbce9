/** Calls that wait for longer than the table of IDs lasts, in both kinds of group. */

import assert from "node:assert/strict";
import { CallStamps } from "../../../src/member/protocol/call_stamps.ts";
import { Scene } from "./durable/scene.ts";
import { Partition } from "./scenes.ts";
import { type VirtualProgram, VirtualPrograms } from "./virtual_programs.ts";

const MAX_AGE = 20;

const call = (id: string) => `\0mpcomm-call:${id}\0request`;
const calls = (count: number) => Array.from({ length: count }, (_, i) => call(`other-${i}`));
const encode = (text: string) => new TextEncoder().encode(text);

/** A running group of a, b and c. The methods without a name concern c. */
interface Group {
  say(name: string, texts: readonly string[]): void;
  cutOff(isCut: boolean): void;
  kill(): void;
  /** Starts it again, with a message that it sends at once. */
  restart(text: string): void;
  expired(): readonly number[];
  deliveredAtA(): readonly string[];
  /** Returns the failure, if any. */
  leave(): string | null;
}

function inMemory(logBytes: number): Group {
  const partition = new Partition();
  const names = ["a", "b", "c"];
  const world = new VirtualPrograms({ names, ...partition.network }, {
    logBytes,
    maxCallAge: MAX_AGE,
  });
  const programs: Record<string, VirtualProgram> = {};
  for (const name of names) programs[name] = world.start(name);
  const run = () => {
    for (let i = 0; i < 20; i++) {
      world.run(400);
      for (const program of Object.values(programs)) program.answer();
    }
  };
  run();
  return {
    say(name, texts) {
      for (const text of texts) programs[name]!.say(text);
      run();
    },
    cutOff: (isCut) => isCut ? partition.isolate(programs.c!) : partition.heal(),
    kill: () => world.kill(programs.c!),
    restart(text) {
      programs.c = world.start("c");
      this.say("c", [text]);
    },
    expired: () => programs.c!.expired,
    deliveredAtA: () => programs.a!.list,
    leave() {
      programs.c!.leave();
      run();
      assert.ok(programs.c!.group.hasLeft);
      return programs.c!.group.leaveFailure;
    },
  };
}

function durable(logBytes: number): Group {
  const scene = new Scene({ logBytes });
  scene.isChecked = false; // The checkers know only the simulator's own messages.
  const expired: number[] = [];
  const delivered: string[] = [];
  let isCut = false;
  const { machine } = scene.server("c");
  scene.network.block((from, to) => isCut && (from === machine || to === machine), 1e9);
  scene.cluster.onStart = ({ name, program }) => {
    program.callListener = { startedAt: 0, maxAge: MAX_AGE, onExpired: (seq) => expired.push(seq) };
    program.deliver = (_sender, _seq, _isText, content) => {
      if (name === "a") delivered.push(new TextDecoder().decode(content));
    };
  };
  scene.start("abc");
  return {
    say(name, texts) {
      for (const text of texts) {
        scene.process(name).act((group) => group.submit(true, encode(text)));
        scene.run(50);
      }
      scene.run();
    },
    cutOff: (value) => isCut = value,
    kill() {
      scene.switchOff("c");
      scene.run();
    },
    restart(text) {
      scene.cluster.start(scene.server("c"));
      scene.run(0.001);
      this.say("c", [text]);
    },
    expired: () => expired,
    deliveredAtA: () => delivered,
    leave() {
      const process = scene.process("c");
      process.leave();
      scene.run();
      assert.ok(process.group!.hasLeft);
      return process.group!.leaveFailure;
    },
  };
}

const countOf = (group: Group, text: string) =>
  group.deliveredAtA().filter((each) => each === text).length;

for (const start of [inMemory, durable]) {
  for (const [source, logBytes] of [["log", 2 ** 20], ["snapshot", 200]] as const) {
    const title = `${start.name}, catching up from the ${source}`;

    Deno.test(`${title}: only the old calls of a member that was cut off expire`, () => {
      const group = start(logBytes);
      group.cutOff(true);
      group.say("c", [call("pay"), "plain", call(""), call("last")]);
      group.say("a", [call("pay"), ...calls(2 * MAX_AGE)]);
      group.cutOff(false);
      group.say("a", []);
      assert.deepEqual(group.expired(), [1, 4]);
      assert.deepEqual(group.deliveredAtA().slice(-2), ["plain", call("")]);
      assert.equal(countOf(group, call("pay")), 1);
      assert.equal(group.leave(), null);
    });

    Deno.test(`${title}: a call survives a cut that the table outlasts`, () => {
      const group = start(logBytes);
      group.say("a", calls(2 * MAX_AGE));
      group.cutOff(true);
      group.say("c", [call("pay")]);
      group.say("a", calls(MAX_AGE - 1));
      group.cutOff(false);
      group.say("a", []);
      assert.equal(countOf(group, call("pay")), 1);
    });

    Deno.test(`${title}: a process may call at once after a long absence`, () => {
      const group = start(logBytes);
      group.kill();
      group.say("a", calls(2 * MAX_AGE));
      group.restart(call("pay"));
      assert.equal(countOf(group, call("pay")), 1);
    });

    Deno.test(`${title}: the call of a process that starts behind a firewall expires`, () => {
      const group = start(logBytes);
      group.kill();
      group.cutOff(true);
      group.restart(call("pay"));
      group.say("a", [call("pay"), ...calls(2 * MAX_AGE)]);
      group.cutOff(false);
      group.say("a", []);
      group.say("c", [call("later")]);
      assert.deepEqual(group.expired(), [1]);
      assert.deepEqual([countOf(group, call("pay")), countOf(group, call("later"))], [1, 1]);
    });
  }
}

Deno.test("a call in a long queue expires only if its ID was delivered meanwhile", () => {
  const stamps = new CallStamps({ startedAt: 0, maxAge: MAX_AGE, onExpired: () => {} });
  stamps.submit(1, encode(call("retried")));
  stamps.submit(2, encode(call("patient")));
  for (const text of [call("retried"), ...calls(MAX_AGE)]) stamps.deliver(encode(text));
  assert.deepEqual([stamps.expire(1), stamps.expire(2)], [true, false]);
});
