/** Parses the arguments of a scenario's commands. */

import type { Millis, ProcessId } from "../../../src/base/process.ts";
import type { Member } from "./member.ts";
import type { Datagram, World } from "./world.ts";

/** Splits a command into arguments. A quoted text is one argument, and keeps its quotes. */
export function splitArguments(command: string): string[] {
  return command.match(/"[^"]*"|\S+/g) ?? [];
}

/**
 * Parses an integer.
 *
 * @throws {SyntaxError} The argument isn't an integer from `min` to `max`.
 */
export function parseInteger(arg: string | undefined, min: number, max: number): number {
  const value = Number(arg);
  if (arg === undefined || !/^\d+$/.test(arg) || value < min || value > max) {
    throw new SyntaxError(`A number from ${min} to ${max} is expected, not ${arg ?? "nothing"}`);
  }
  return value;
}

/** Parses a duration such as `20ms` or `1.5s`. */
export function duration(arg: string | undefined): Millis {
  const match = arg?.match(/^(\d+(?:\.\d+)?)(ms|s)$/);
  if (!match) throw new SyntaxError(`A time such as 20ms is expected, not ${arg ?? "nothing"}`);
  return Number(match[1]) * (match[2] === "s" ? 1000 : 1);
}

/** Parses a payload: a quoted text, or `N*X` for N times the letter X. */
export function payload(arg: string): Uint8Array {
  const repetition = arg.match(/^(\d{1,7})\*(\w)$/);
  if (repetition) return new TextEncoder().encode(repetition[2]!.repeat(Number(repetition[1])));
  if (!/^".*"$/.test(arg)) {
    throw new SyntaxError(`A text such as "a" or 3000*x is expected, not ${arg}`);
  }
  return new TextEncoder().encode(arg.slice(1, -1));
}

/** Returns the processes that the arguments name, or all for `all`. Crashed ones can't be named. */
export function members(world: World, args: readonly string[]): Member[] {
  if (args.length === 1 && args[0] === "all") {
    return world.members.filter(({ health }) => health !== "crashed");
  }
  if (args.length === 0) throw new SyntaxError("A process is expected");
  return args.map((arg) => member(world, arg));
}

/** Returns the named process, which must not have crashed. */
export function member(world: World, arg: string | undefined): Member {
  const found = world.members[parseInteger(arg, 0, world.members.length - 1)]!;
  if (found.health === "crashed") throw new RangeError(`Process ${arg} has crashed`);
  return found;
}

/**
 * Returns the datagrams in flight that the arguments name, in their order: by number, or all on a
 * link, as `0>1`.
 */
export function datagrams(world: World, args: readonly string[]): Datagram[] {
  if (args.length === 0) throw new SyntaxError("The number of a datagram is expected");
  const all = args.flatMap((arg) => {
    const matches = arg.includes(">") ? isOnLink(world, arg) : hasNumber(arg);
    const found = world.inFlight.filter(matches);
    if (found.length === 0) throw new RangeError(`Datagram ${arg} is not under way`);
    return found;
  });
  if (new Set(all).size < all.length) throw new RangeError("A datagram is named twice");
  return all;
}

function hasNumber(arg: string): (datagram: Datagram) => boolean {
  const number = parseInteger(arg, 1, Number.MAX_SAFE_INTEGER);
  return (datagram) => datagram.number === number;
}

function isOnLink(world: World, arg: string): (datagram: Datagram) => boolean {
  const [[from, to]] = links(world.members.length, [arg]) as [[ProcessId, ProcessId]];
  return (datagram) => datagram.from === from && datagram.to === to;
}

/** Parses links: `0>1` is one direction, and `0-1` both. */
export function links(size: number, args: readonly string[]): [ProcessId, ProcessId][] {
  if (args.length === 0) throw new SyntaxError("A link such as 0>1 or 0-1 is expected");
  return args.flatMap((arg): [ProcessId, ProcessId][] => {
    const match = arg.match(/^(\d+)([->])(\d+)$/);
    if (!match) throw new SyntaxError(`A link such as 0>1 or 0-1 is expected, not ${arg}`);
    const from = parseInteger(match[1], 0, size - 1);
    const to = parseInteger(match[3], 0, size - 1);
    return match[2] === ">" ? [[from, to]] : [[from, to], [to, from]];
  });
}
