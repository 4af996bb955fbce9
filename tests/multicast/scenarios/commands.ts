/**
 * The commands of a scenario, and their output.
 *
 * Set-up commands, which print only their consequences:
 *
 * - `group 3 lamport [datagrams=200]`: a group of three processes. A second `group` starts a second
 *   run on the same addresses, and datagrams in flight stay in flight;
 * - `ready`: the handshake, on links of 10 ms; datagrams are numbered from 1 afterwards. It can be
 *   appended to `group` if nothing happens before it;
 * - `run 1s`: time passes, and each datagram arrives 10 ms after it was sent. Only the important
 *   events and a summary are printed. It ends early when nothing is left to happen.
 *
 * The application: `multicast 0 "a" "b" 3000*x` (in one turn), `stop 0`, `stop all`.
 *
 * The network: `receive 3 5` (these arrive, in this order; `0>1` names all in flight from 0 to 1),
 * `receive all`, `drop 4`, `duplicate 2` (a copy with a new number), `hold 4` (`run` leaves it in
 * flight), `block 0>1 1-2` (a link loses everything, one way or both), `heal`, `forge 4 clock=2^53`
 * (a copy with other contents), `cut 4 10` (a copy of the first ten bytes).
 *
 * The machines: `pause 2`, `resume 2`, `crash 2`, `tick 20ms` (time passes, nothing arrives).
 *
 * Inspection: `flight` (the datagrams in flight), `status`, `log` (each process's deliveries),
 * `judge` (the same, with the checkers' verdicts), `judge sorted` (the verdicts if each log had
 * been sorted in the end).
 */

import { ORDERS } from "../../../src/base/process.ts";
import { type Frame, FrameKind } from "../../../src/multicast/protocol/frame.ts";
import { DatagramWriter } from "../../../src/multicast/wire/datagram_writer.ts";
import type { GroupSettings } from "../protocol/recorded_member.ts";
import {
  datagrams,
  duration,
  links,
  member,
  members,
  payload,
  splitWords,
  wholeNumber,
} from "./arguments.ts";
import {
  describeDatagram,
  describeMs,
  describeVerdicts,
  readDatagram,
  sortedAtEnd,
} from "./describe.ts";
import type { Health } from "./member.ts";
import { type Datagram, World } from "./world.ts";

/** A command prints the lines that it returns behind what happened in consequence. */
type Command = (world: World, words: readonly string[]) => readonly string[] | void;

const COMMANDS: Readonly<Record<string, Command>> = {
  ready(world) {
    const done = () => world.members.every(({ process }) => process.ready);
    const quiet = () => done() && world.underWay.every(({ held }) => held);
    const begin = world.now;
    world.flow(10_000, quiet);
    world.takeNotes();
    world.renumber();
    if (quiet()) return [`all are ready after ${describeMs(world.now - begin)}`];
    return [`not ready after ${describeMs(world.now - begin)}`, ...waiting(world)];
  },
  run(world, words) {
    const begin = world.now;
    const arrived = world.arrived;
    world.flow(duration(words[0]));
    const actions = world.takeNotes().filter(({ weight }) => weight === "action");
    const summary = `${world.arrived - arrived} datagrams in ${describeMs(world.now - begin)}`;
    return [
      ...actions.map(({ at, text }) => `+${describeMs(at - begin)}: ${text}`),
      summary,
      ...waiting(world),
    ];
  },
  tick(world, words) {
    const begin = world.now;
    world.tick(duration(words[0]));
    return world.takeNotes().map(({ at, text }) => `+${describeMs(at - begin)}: ${text}`);
  },

  multicast(world, words) {
    if (words.length < 2) throw new SyntaxError("A process and a text are expected");
    world.multicast(member(world, words[0]), words.slice(1).map(payload));
  },
  stop(world, words) {
    for (const stopping of members(world, words)) {
      world.note("detail", `${stopping.self} stops`);
      stopping.process.stop(world.now);
      world.endTurn([stopping]);
    }
  },

  receive(world, words) {
    const all = words.length === 1 && words[0] === "all";
    for (const datagram of all ? [...world.underWay] : datagrams(world, words)) {
      if (world.members[datagram.to]?.health === "paused") {
        throw new RangeError(`Process ${datagram.to} is paused and receives nothing`);
      }
      world.receive(datagram);
    }
  },
  drop(world, words) {
    const dropped = datagrams(world, words);
    world.underWay = world.underWay.filter((datagram) => !dropped.includes(datagram));
    return dropped.map(({ number, to }) => `#${number} to ${to} is lost`);
  },
  duplicate(world, words) {
    return datagrams(world, words).map((datagram) => {
      const number = world.copy(datagram, datagram.bytes);
      return `#${number} is a copy of #${datagram.number}`;
    });
  },
  hold(world, words) {
    return datagrams(world, words).map((datagram) => {
      datagram.held = true;
      return `#${datagram.number} to ${datagram.to} takes long`;
    });
  },
  block(world, words) {
    for (const [from, to] of links(world.members.length, words)) world.blocked.add(`${from}>${to}`);
    return [`links that lose everything: ${[...world.blocked].join(", ")}`];
  },
  heal(world) {
    world.blocked.clear();
    return ["all links work again"];
  },
  forge(world, words) {
    const [datagram] = datagrams(world, words.slice(0, 1));
    const number = world.copy(datagram!, forge(datagram!, words.slice(1), world.settings));
    return [`#${number} looks like #${datagram!.number} with ${words.slice(1).join(", ")}`];
  },
  cut(world, words) {
    const [datagram] = datagrams(world, words.slice(0, 1));
    const length = wholeNumber(words[1], 0, datagram!.bytes.length);
    const number = world.copy(datagram!, datagram!.bytes.slice(0, length));
    return [`#${number} is the first ${length} bytes of #${datagram!.number}`];
  },

  pause: (world, words) => become(world, words, "paused", "is paused"),
  resume: (world, words) => become(world, words, "up", "goes on"),
  crash: (world, words) => become(world, words, "crashed", "crashes"),

  flight(world) {
    if (world.underWay.length === 0) return ["nothing is under way"];
    return world.underWay.map(({ number, from, to, bytes, held }) =>
      `#${number} ${from} to ${to}${held ? " (held)" : ""}: ${
        describeDatagram(bytes, to, world.settings)
      }`
    );
  },
  status: (world) => world.members.map(({ status }) => status),
  log,
  judge(world, words) {
    if (words.length > 1 || (words.length === 1 && words[0] !== "sorted")) {
      throw new SyntaxError(`judge or judge sorted is expected, not judge ${words.join(" ")}`);
    }
    if (words.length === 1) return describeVerdicts(sortedAtEnd(world.run));
    return [...log(world), ...describeVerdicts(world.run)];
  },
};

/** Carries out scenarios' commands, one after the other. */
export class Interpreter {
  #world: World | null = null;
  #runs = 0;

  /** The world, once there is a group. */
  get world(): World | null {
    return this.#world;
  }

  /**
   * Carries out one command and returns what it prints.
   *
   * @throws {SyntaxError} There is no such command, or a word of it is wrong.
   * @throws {RangeError} It names a process or a datagram that isn't there.
   */
  execute(line: string): string[] {
    const [name = "", ...words] = splitWords(line);
    if (name === "group") return this.#group(words);
    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
    if (command === undefined) {
      const names = ["group", ...Object.keys(COMMANDS)].join(", ");
      throw new SyntaxError(`There is no command ${name}; there are ${names}`);
    }
    if (this.#world === null) throw new SyntaxError("A scenario begins with the command group");
    const printed = command(this.#world, words) ?? [];
    const lines = [...this.#world.takeNotes().map(({ text }) => text), ...printed];
    return lines.length > 0 ? lines : ["nothing happens"];
  }

  #group(words: readonly string[]): string[] {
    if (words.at(-1) === "ready") {
      return [...this.#group(words.slice(0, -1)), ...this.execute("ready")];
    }
    const size = wholeNumber(words[0], 1, 64);
    const order = ORDERS.find((known) => known === words[1]);
    if (order === undefined) {
      throw new SyntaxError(`An order of ${ORDERS.join(", ")} is expected, not ${words[1]}`);
    }
    const settings = { run: ++this.#runs, size, order, maxDatagramBytes: datagramBytes(words[2]) };
    if (this.#world === null) this.#world = new World(settings);
    else this.#world.begin(settings);
    return [`a group of ${size}, order ${order}, run ${settings.run}`];
  }
}

function datagramBytes(word: string | undefined): number {
  if (word === undefined) return 1400;
  const [name, value] = word.split("=");
  if (name !== "datagrams") throw new SyntaxError(`datagrams=N is expected, not ${word}`);
  return wholeNumber(value, 200, 60_000);
}

/** What each process has delivered, in one line where that is the same everywhere. */
function log({ members }: World): string[] {
  const logs = members.map(({ log }) => log.join(" ") || "nothing");
  if (new Set(logs).size === 1) return [`all delivered ${logs[0]}`];
  return logs.map((log, p) => `${p} delivered ${log}`);
}

function become(
  world: World,
  words: readonly string[],
  health: Health,
  verb: string,
): readonly string[] {
  const changed = members(world, words);
  for (const one of changed) one.health = health;
  world.endTurn(changed);
  return changed.map(({ self }) => `${self} ${verb}`);
}

/** Describes each blocked process, and the processes that it waits for. */
function waiting(world: World): string[] {
  return world.members.flatMap(({ self, health, process }) =>
    health === "up" && process.waitingFor.length > 0
      ? [`${self} waits for ${process.waitingFor.join(", ")}`]
      : []
  );
}

/** What can be forged, and how the value gets into a data frame. */
const FIELDS: Readonly<Record<string, (frame: Frame, value: string) => void>> = {
  clock: (frame, value) => frame.clock = any(value),
  sent: (frame, value) => frame.sent = any(value),
  time: (frame, value) => frame.times[0] = any(value),
  segment: (frame, value) => frame.firstSeq = any(value),
  has: (frame, value) =>
    frame.acks.set(value.split(",").map((ack) => wholeNumber(ack, 0, 2 ** 32))),
};

/**
 * The bytes of `datagram` with some fields changed, such as `clock=7` or `has=1,0,0`.
 *
 * @throws {SyntaxError} There is no such field.
 * @throws {TypeError} It is no datagram of this run with data in it.
 */
export function forge(
  { bytes, to }: Datagram,
  changes: readonly string[],
  settings: GroupSettings,
): Uint8Array {
  const [reading, frame] = readDatagram(bytes, to, settings);
  if (reading !== "frame" || frame.kind !== FrameKind.data) {
    throw new TypeError("Only a datagram with data in it can be forged");
  }
  for (const change of changes) {
    const [name = "", value = ""] = change.split("=");
    const set = FIELDS[name];
    if (set === undefined) throw new SyntaxError(`There is no field ${name} to forge`);
    set(frame, value);
  }
  let forged = bytes;
  const writer = new DatagramWriter(settings.run, bytes.length + 64);
  writer.write(frame, (written) => forged = written.slice());
  return forged;
}

function any(value: string): number {
  const power = value.match(/^2\^(\d+)$/);
  return power ? 2 ** Number(power[1]) : wholeNumber(value, 0, Number.MAX_SAFE_INTEGER);
}
