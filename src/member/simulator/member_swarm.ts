/**
 * A swarm of groups of programs: each seed draws its own deployment, load and faults.
 *
 * @module
 */

import { Random } from "../../core/protocol/random.ts";
import {
  type MemberFaults,
  type MemberSimulationOptions,
  NO_MEMBER_FAULTS,
  plainMemberRun,
} from "./member_options.ts";

/** Separate from the streams that the run itself uses. */
const STREAM = 6;

/** What mainly goes wrong in a run, and its share. One kind of fault can hide another.
 *
 * - `anything`: several kinds of faults, each of which may be off.
 * - `firewalls`: partitions and dying proxies; at times one side crashes behind the firewall.
 * - `scheduler`: members are replaced while they still run.
 * - `restarts`: crashes and leaves of some and of all members.
 * - `transfers`: slow state transfers, and faults aimed at them.
 * - `resizes`: members are added and taken out.
 * - `manager`: the manager restarts while members can't reach it.
 * - `operator`: an operator removes members, some of which are alive. */
const STYLES = [
  ["anything", 0.2],
  ["firewalls", 0.17],
  ["scheduler", 0.12],
  ["restarts", 0.13],
  ["transfers", 0.1],
  ["resizes", 0.08],
  ["manager", 0.1],
  ["operator", 0.1],
] as const;

type Style = typeof STYLES[number][0];

/** Draws a run from its seed. Times are whole microseconds and rates whole thousandths, so that a
 * command line can express them exactly. */
export function drawMemberRun(seed: number): MemberSimulationOptions {
  const random = new Random([seed, STREAM]);
  const isOn = (probability = 0.5) => random.chance(probability);
  const between = (min: number, max: number) => Math.round(random.between(min, max) * 1000) / 1000;
  const upTo = (max: number) => 1 + random.below(max);
  const some = (max: number, probability = 0.4) => isOn(probability) ? upTo(max) : 0;
  const rate = (probability = 0.4) => isOn(probability) ? between(0.2, 1) : 0;
  const style = drawStyle(random);
  const members = isOn() ? 3 : isOn() ? 2 : isOn(0.95) ? 4 + random.below(2) : 1;
  const hasState = style === "transfers" || isOn(0.1);
  const run: MemberSimulationOptions = {
    ...plainMemberRun(seed),
    members,
    perMachine: isOn(0.75) ? 1 : upTo(members),
    discovery: style === "manager" || (style !== "resizes" && isOn()) || isOn(0.1)
      ? "manager"
      : "file",
    addressing: isOn() ? "ip" : isOn(0.7) ? "name" : "forwarded",
    hasFixedPorts: isOn(),
    order: isOn(0.75) ? "lamport" : "sequencer",
    failureTimeoutMs: isOn(0.7) ? 1000 : 1000 + 100 * random.below(15),
    leaseMs: isOn() ? 10_000 : 1000 * (2 + random.below(5)),
    intervalMaxMs: between(1000, 4000),
    logBytes: hasState || isOn() ? 30 + random.below(200) : 16 * 2 ** 20,
    stateBytes: hasState ? 1000 * (2 + random.below(20)) : 0,
    faults: { ...drawNetwork(), ...drawFaults() },
    faultPeriodMs: 1000 * (style === "manager" ? 14 : 5 + random.below(6)),
  };
  return { ...run, faults: { ...run.faults, slowReads: some(3, 0.15) }, isReplacing: isOn(0.1) };

  function drawNetwork(): MemberFaults {
    const isBad = isOn(style === "anything" ? 0.5 : 0.15);
    const delayMinMs = isOn(0.7) ? between(0.1, 1) : between(1, 30);
    return {
      ...NO_MEMBER_FAULTS,
      delayMinMs,
      delayMeanMs: isOn() ? between(delayMinMs, 2 * delayMinMs) : delayMinMs,
      lossRate: isBad ? between(0, 0.15) : 0,
      duplicateRate: isBad && isOn() ? between(0, 0.2) : 0,
      reorderRate: isBad && isOn() ? between(0, 0.3) : 0,
      partitionMaxMs: 1000 * (2 + random.below(7)),
      pauseMaxMs: 1000 * upTo(5),
      downMaxMs: isOn(0.6) ? between(10, 800) : between(800, 5000),
      silentCrashRate: rate(),
      transferDelayMs: hasState ? between(5, 100) : 0,
    };
  }

  function drawFaults(): Partial<MemberFaults> {
    switch (style) {
      case "anything":
        return drawAnything();
      case "firewalls":
        return {
          partitions: upTo(3),
          rejectRate: rate(0.7),
          sideCrashRate: rate(0.6),
          linkCuts: some(3),
          proxyFailures: some(2),
          addressChanges: some(2),
          leaves: some(2),
        };
      case "scheduler":
        return { replacements: upTo(2), crashes: some(2), moveRate: rate(), rejectRate: rate() };
      case "restarts":
        return {
          crashes: some(4, 0.7),
          massCrashes: some(2, 0.7),
          leaves: some(4),
          shutdowns: some(1),
          pauses: some(2),
          moveRate: rate(0.3),
          retireRate: rate(0.2),
          removals: some(2),
        };
      case "transfers":
        return { transferFaults: upTo(3), resizes: some(1, 0.2) };
      case "resizes":
        return { resizes: upTo(3), crashes: some(2, 0.3), partitions: some(1, 0.3) };
      case "manager":
        return {
          managerRestarts: upTo(3),
          managerResetRate: rate(0.6),
          partitions: some(2, 0.7),
          partitionMaxMs: 14_000,
          replacements: some(2, 0.6),
          resizes: some(2, 0.6),
          crashes: some(2),
        };
      case "operator":
        return {
          partitions: upTo(2),
          sideCrashRate: rate(),
          massCrashes: some(1),
          replacements: some(1, 0.2),
          removals: upTo(3),
          wrongRemovalRate: isOn(0.6) ? 1 : 0,
        };
    }
  }

  function drawAnything(): Partial<MemberFaults> {
    return {
      partitions: some(3),
      rejectRate: rate(),
      sideCrashRate: rate(0.2),
      linkCuts: some(3),
      proxyFailures: some(2),
      addressChanges: some(2),
      pauses: some(3),
      crashes: some(3),
      massCrashes: some(1, 0.2),
      leaves: some(3),
      shutdowns: some(1, 0.1),
      retireRate: rate(0.15),
      moveRate: rate(0.3),
      replacements: some(1, 0.2),
      resizes: some(2, 0.3),
      transferFaults: some(2, 0.2),
      managerRestarts: some(2),
      managerResetRate: rate(),
      removals: some(2, 0.3),
      wrongRemovalRate: rate(0.2),
    };
  }
}

function drawStyle(random: Random): Style {
  let left = random.float();
  for (const [style, share] of STYLES) {
    left -= share;
    if (left < 0) return style;
  }
  return "anything";
}
