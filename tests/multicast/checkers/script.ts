/**
 * Runs written as scripts: each process's actions, as short tokens.
 *
 * `m1`: multicast message 1. `r0:1`: received message 1 of process 0. `d0:1` or `0:1`: delivered
 * it. A suffix `@12` is the logical clock, and `+12` the time in milliseconds. `null` is a process
 * that left no journal.
 */

import { DeliveryDigest } from "../../../src/history/delivery_digest.ts";
import { EVENT_KINDS, type EventKind, Journal } from "../../../src/history/journal.ts";
import type { Run } from "../../../src/history/run.ts";
import type { DigestRun } from "../../../src/multicast/checkers/digest_run.ts";

/** One event of a script. */
export interface Action {
  kind: EventKind;
  sender: number;
  seq: number;
  time: number;
  at: number;
}

const TOKEN_PATTERN = /^(?:m|([rd]?)(\d+):)(\d+)(?:@(\d+))?(?:\+(\d+))?$/;

/** Reads the script of one process. */
export function readScript(process: number, script: string): Action[] {
  return script.split(" ").filter((token) => token !== "").map((token) => {
    const match = TOKEN_PATTERN.exec(token);
    if (match === null) throw new SyntaxError(`No such action: ${token}`);
    const [, letter, sender, seq, time, at] = match;
    return {
      kind: letter === undefined ? "multicast" : letter === "r" ? "receive" : "deliver",
      sender: sender === undefined ? process : Number(sender),
      seq: Number(seq),
      time: Number(time ?? NaN),
      at: Number(at ?? NaN),
    };
  });
}

/** Returns a journal's events. */
export function actionsOf(journal: Journal): Action[] {
  return Array.from({ length: journal.length }, (_, i) => ({
    kind: journal.kindAt(i),
    sender: journal.senderAt(i),
    seq: journal.seqAt(i),
    time: journal.logicalTimeAt(i),
    at: journal.wallTimeAt(i),
  }));
}

/** Makes a run of actions; a process without any has no journal and is incomplete. */
export function runOfActions(
  actions: readonly (readonly Action[] | null)[],
  incomplete: number[] = [],
) {
  const journals = new Map<number, Journal>();
  const missing: number[] = [];
  actions.forEach((processActions, process) => {
    if (processActions === null) return void missing.push(process);
    const journal = new Journal(process);
    for (const { kind, sender, seq, time, at } of processActions) {
      journal.append(EVENT_KINDS.indexOf(kind), sender, seq, time, at, -1);
    }
    journals.set(process, journal);
  });
  const run: Run = {
    processes: actions.length,
    journals,
    incomplete: new Set([...incomplete, ...missing]),
  };
  return run;
}

/** Makes a run from one script per process. */
export function runOf(scripts: readonly (string | null)[], incomplete: number[] = []): Run {
  return runOfActions(
    scripts.map((script, process) => script === null ? null : readScript(process, script)),
    incomplete,
  );
}

/**
 * A clean run in total order: message k of the list is multicast by `senders[k]`, received by the
 * others at once, and delivered by process p after `lags[p]` more messages.
 */
export function cleanActions(senders: readonly number[], lags: readonly number[]): Action[][] {
  const actions: Action[][] = lags.map(() => []);
  const clocks = lags.map(() => 0);
  const seqs = lags.map(() => 0);
  const order = senders.map((sender) => ({ sender, seq: ++seqs[sender]! }));
  for (let k = 0; k < order.length + Math.max(...lags) + 1; k++) {
    const message = order[k];
    if (message !== undefined) {
      const time = ++clocks[message.sender]!;
      actions[message.sender]!.push({ kind: "multicast", ...message, time, at: k });
      for (const process of lags.keys()) {
        if (process === message.sender) continue;
        clocks[process] = Math.max(clocks[process]!, time) + 1;
        actions[process]!.push({ kind: "receive", ...message, time: clocks[process]!, at: k });
      }
    }
    for (const [process, lag] of lags.entries()) {
      const due = order[k - lag];
      if (due === undefined) continue;
      actions[process]!.push({ kind: "deliver", ...due, time: clocks[process]!, at: k });
    }
  }
  return actions;
}

/** Forty messages of four processes in total order, each delivered shortly after its receipt. */
export function cleanRun(): Action[][] {
  const senders = Array.from({ length: 40 }, (_, k) => (k * 7 + (k >> 2)) % 4);
  return cleanActions(senders, [0, 2, 1, 3]);
}

/** Returns the digests that the processes would have kept instead of logs. */
export function digestsOf({ processes, journals, incomplete }: Run): DigestRun {
  const digests = new Map([...journals].map(([process, journal]) => {
    const digest = new DeliveryDigest(process, processes);
    for (const { kind, sender, seq, time, at } of actionsOf(journal)) {
      if (kind === "multicast") digest.multicast(seq);
      if (kind === "deliver") digest.deliver(sender, seq, time, at);
    }
    return [process, digest.summary()] as const;
  }));
  return { processes, digests, incomplete };
}

/**
 * Whether mpcomm's own processes can have produced the run. They number their messages 1, 2, 3...,
 * log each multicast, and deliver only from group members.
 */
export function isDigestible({ processes, journals }: Run): boolean {
  let multicasts = 0;
  let deliveries = 0;
  for (const journal of journals.values()) {
    let next = 1;
    for (const { kind, sender, seq } of actionsOf(journal)) {
      if (seq < 1 || sender >= processes) return false;
      if (kind === "deliver") deliveries++;
      if (kind !== "multicast") continue;
      if (seq !== next++) return false;
      multicasts++;
    }
  }
  return multicasts > 0 || deliveries === 0;
}

/** Whether every delivery has a time, and the times never decrease. */
export function isTimed(journal: Journal): boolean {
  const times = actionsOf(journal).flatMap(({ kind, at }) => kind === "deliver" ? [at] : []);
  return times.every((at, i) => at >= (times[i - 1] ?? -Infinity));
}
