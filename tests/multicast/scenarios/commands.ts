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
  parseInteger,
  payload,
  splitArguments,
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

/** A command returns lines, which are printed after the events that it caused. */
type Command = (world: World, args: readonly string[]) => readonly string[] | void;

const COMMANDS: Readonly<Record<string, Command>> = {
  ready(world) {
    const done = () => world.members.every(({ process }) => process.isReady);
    const quiet = () => done() && world.inFlight.every(({ isHeld }) => isHeld);
    const startAt = world.now;
    world.runNetwork(10_000, quiet);
    world.takeEvents();
    world.renumber();
    if (quiet()) return [`all are ready after ${describeMs(world.now - startAt)}`];
    return [`not ready after ${describeMs(world.now - startAt)}`, ...describeWaiting(world)];
  },
  run(world, args) {
    const startAt = world.now;
    const arrived = world.arrived;
    world.runNetwork(duration(args[0]));
    const actions = world.takeEvents().filter(({ level }) => level === "action");
    const summary = `${world.arrived - arrived} datagrams in ${describeMs(world.now - startAt)}`;
    return [
      ...actions.map(({ at, text }) => `+${describeMs(at - startAt)}: ${text}`),
      summary,
      ...describeWaiting(world),
    ];
  },
  tick(world, args) {
    const startAt = world.now;
    world.tick(duration(args[0]));
    return world.takeEvents().map(({ at, text }) => `+${describeMs(at - startAt)}: ${text}`);
  },

  multicast(world, args) {
    if (args.length < 2) throw new SyntaxError("A process and a text are expected");
    world.multicast(member(world, args[0]), args.slice(1).map(payload));
  },
  stop(world, args) {
    for (const stopping of members(world, args)) {
      world.logEvent("detail", `${stopping.self} stops`);
      stopping.process.stop(world.now);
      world.endTurn([stopping]);
    }
  },

  receive(world, args) {
    const all = args.length === 1 && args[0] === "all";
    for (const datagram of all ? [...world.inFlight] : datagrams(world, args)) {
      if (world.members[datagram.to]?.health === "paused") {
        throw new RangeError(`Process ${datagram.to} is paused and receives nothing`);
      }
      world.receive(datagram);
    }
  },
  drop(world, args) {
    const dropped = datagrams(world, args);
    world.inFlight = world.inFlight.filter((datagram) => !dropped.includes(datagram));
    return dropped.map(({ number, to }) => `#${number} to ${to} is lost`);
  },
  duplicate(world, args) {
    return datagrams(world, args).map((datagram) => {
      const number = world.copy(datagram, datagram.bytes);
      return `#${number} is a copy of #${datagram.number}`;
    });
  },
  hold(world, args) {
    return datagrams(world, args).map((datagram) => {
      datagram.isHeld = true;
      return `#${datagram.number} to ${datagram.to} takes long`;
    });
  },
  block(world, args) {
    for (const [from, to] of links(world.members.length, args)) world.blocked.add(`${from}>${to}`);
    return [`links that lose everything: ${[...world.blocked].join(", ")}`];
  },
  heal(world) {
    world.blocked.clear();
    return ["all links work again"];
  },
  forge(world, args) {
    const [datagram] = datagrams(world, args.slice(0, 1));
    const number = world.copy(datagram!, forge(datagram!, args.slice(1), world.settings));
    return [`#${number} looks like #${datagram!.number} with ${args.slice(1).join(", ")}`];
  },
  cut(world, args) {
    const [datagram] = datagrams(world, args.slice(0, 1));
    const length = parseInteger(args[1], 0, datagram!.bytes.length);
    const number = world.copy(datagram!, datagram!.bytes.slice(0, length));
    return [`#${number} is the first ${length} bytes of #${datagram!.number}`];
  },

  pause: (world, args) => setHealth(world, args, "paused", "is paused"),
  resume: (world, args) => setHealth(world, args, "up", "goes on"),
  crash: (world, args) => setHealth(world, args, "crashed", "crashes"),

  flight(world) {
    if (world.inFlight.length === 0) return ["nothing is under way"];
    return world.inFlight.map(({ number, from, to, bytes, isHeld }) =>
      `#${number} ${from} to ${to}${isHeld ? " (held)" : ""}: ${
        describeDatagram(bytes, to, world.settings)
      }`
    );
  },
  status: (world) => world.members.map(({ status }) => status),
  log,
  judge(world, args) {
    if (args.length > 1 || (args.length === 1 && args[0] !== "sorted")) {
      throw new SyntaxError(`judge or judge sorted is expected, not judge ${args.join(" ")}`);
    }
    if (args.length === 1) return describeVerdicts(sortedAtEnd(world.run));
    return [...log(world), ...describeVerdicts(world.run)];
  },
};

/** Executes a scenario's commands in order. */
export class Interpreter {
  #world: World | null = null;
  #runs = 0;

  /** The world, once there is a group. */
  get world(): World | null {
    return this.#world;
  }

  /**
   * Executes one command and returns its output.
   *
   * @throws {SyntaxError} The command is unknown, or an argument is invalid.
   * @throws {RangeError} It names a process or a datagram that doesn't exist.
   */
  execute(line: string): string[] {
    const [name = "", ...args] = splitArguments(line);
    if (name === "group") return this.#group(args);
    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
    if (command === undefined) {
      const names = ["group", ...Object.keys(COMMANDS)].join(", ");
      throw new SyntaxError(`There is no command ${name}; there are ${names}`);
    }
    if (this.#world === null) throw new SyntaxError("A scenario begins with the command group");
    const printed = command(this.#world, args) ?? [];
    const lines = [...this.#world.takeEvents().map(({ text }) => text), ...printed];
    return lines.length > 0 ? lines : ["nothing happens"];
  }

  #group(args: readonly string[]): string[] {
    if (args.at(-1) === "ready") {
      return [...this.#group(args.slice(0, -1)), ...this.execute("ready")];
    }
    const size = parseInteger(args[0], 1, 64);
    const order = ORDERS.find((known) => known === args[1]);
    if (order === undefined) {
      throw new SyntaxError(`An order of ${ORDERS.join(", ")} is expected, not ${args[1]}`);
    }
    const settings = { run: ++this.#runs, size, order, maxDatagramBytes: datagramBytes(args[2]) };
    if (this.#world === null) this.#world = new World(settings);
    else this.#world.startGroup(settings);
    return [`a group of ${size}, order ${order}, run ${settings.run}`];
  }
}

function datagramBytes(arg: string | undefined): number {
  if (arg === undefined) return 1400;
  const [name, value] = arg.split("=");
  if (name !== "datagrams") throw new SyntaxError(`datagrams=N is expected, not ${arg}`);
  return parseInteger(value, 200, 60_000);
}

/** Formats each process's deliveries, in one line if they are all the same. */
function log({ members }: World): string[] {
  const logs = members.map(({ log }) => log.join(" ") || "nothing");
  if (new Set(logs).size === 1) return [`all delivered ${logs[0]}`];
  return logs.map((log, p) => `${p} delivered ${log}`);
}

function setHealth(
  world: World,
  args: readonly string[],
  health: Health,
  verb: string,
): readonly string[] {
  const changed = members(world, args);
  for (const target of changed) target.health = health;
  world.endTurn(changed);
  return changed.map(({ self }) => `${self} ${verb}`);
}

/** Describes each blocked process, and the processes that it waits for. */
function describeWaiting(world: World): string[] {
  return world.members.flatMap(({ self, health, process }) =>
    health === "up" && process.waitingFor.length > 0
      ? [`${self} waits for ${process.waitingFor.join(", ")}`]
      : []
  );
}

/** The fields of a data frame that can be forged, and their setters. */
const FIELDS: Readonly<Record<string, (frame: Frame, value: string) => void>> = {
  clock: (frame, value) => frame.clock = parseNumber(value),
  sent: (frame, value) => frame.lastSentSeq = parseNumber(value),
  time: (frame, value) => frame.timestamps[0] = parseNumber(value),
  segment: (frame, value) => frame.firstSeq = parseNumber(value),
  has: (frame, value) =>
    frame.acks.set(value.split(",").map((ack) => parseInteger(ack, 0, 2 ** 32))),
};

/**
 * Returns the bytes of `datagram` with some fields changed, such as `clock=7` or `has=1,0,0`.
 *
 * @throws {SyntaxError} There is no such field.
 * @throws {TypeError} The datagram isn't a data frame of this run.
 */
export function forge(
  { bytes, to }: Datagram,
  changes: readonly string[],
  settings: GroupSettings,
): Uint8Array {
  const [result, frame] = readDatagram(bytes, to, settings);
  if (result !== "frame" || frame.kind !== FrameKind.data) {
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

function parseNumber(value: string): number {
  const power = value.match(/^2\^(\d+)$/);
  return power ? 2 ** Number(power[1]) : parseInteger(value, 0, Number.MAX_SAFE_INTEGER);
}
