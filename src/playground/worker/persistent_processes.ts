/** Describes the processes of persistent multicast, from the state of their protocol objects. */

import type { Millis } from "../../base/process.ts";
import type { PersistentHistory } from "../../persistent/history/persistent_history.ts";
import type { MemberSummary } from "../../persistent/protocol/coordinator.ts";
import type { Message } from "../../persistent/protocol/messages.ts";
import type { PersistentSimulation } from "../../persistent/simulator/persistent_simulation.ts";
import type { CoordinatorState } from "../../persistent/simulator/simulated_coordinator.ts";
import type { Chip, ProcessState } from "../model/run_state.ts";
import { processName } from "./process_names.ts";

const BEFORE_REGISTRATION: Chip = { text: "–", process: null };

/** Describes the participants, and then the coordinator, whose log has all that it ever stored. */
export function describeProcesses(
  simulation: PersistentSimulation,
  history: PersistentHistory,
  nowMs: Millis,
): ProcessState[] {
  const coordinator = simulation.singleCoordinator.inspect(nowMs);
  const { store, members, isPaused } = coordinator;
  const { stored, logs } = listLogs(simulation, history);
  return [...logs.map((log, p) => ({ ...describeParticipant(simulation, coordinator, p), log })), {
    name: "coordinator",
    process: null,
    status: members === null ? "crashed" : isPaused ? "paused" : "running",
    badge: null,
    facts: [["td", `${history.tdMs} ms`], ["last message", String(store.lastSeq)]],
    countdown: null,
    queue: listKept(simulation, coordinator, 0),
    queueTitle: "Kept in the store",
    note: members === null ? "its store is on disk" : "prunes the messages that no member needs",
    log: stored,
  }];
}

export function messageChip(
  simulation: PersistentSimulation,
  { seq, sender }: Pick<Message, "seq" | "sender">,
): Chip {
  return toChip({ seq, sender: simulation.memberNumber(sender) });
}

function toChip({ seq, sender }: { seq: number; sender: number }): Chip {
  return { text: `#${seq} ${processName(sender)}`, process: sender };
}

function describeParticipant(
  simulation: PersistentSimulation,
  coordinator: CoordinatorState,
  process: number,
): Omit<ProcessState, "log"> {
  const { tdMs } = simulation.options;
  const { id, state, isPaused, loggedUpTo } = simulation.participants[process]!;
  const { pendingCommand, unsentCount } = simulation.users[process]!;
  const { members, store } = coordinator;
  const member = members?.find((member) => member.id === id);
  // td only applies to a reconnection. A process that is merely unreachable keeps its session.
  const hasSession = member?.state === "online" &&
    (state === "online" || state === "disconnecting");
  const offlineMs = hasSession ? null : member?.offlineMs ?? null;
  const isLate = offlineMs !== null && offlineMs > tdMs;
  const storedCursor = [...store.members()].find((record) => record.id === id)?.cursor;
  const cursor = member === undefined
    ? storedCursor ?? store.lastSeq
    : store.lastSeq - member.backlog;
  const facts: [string, string][] = [["state", state ?? "down"]];
  if (unsentCount > 0) facts.push(["waiting to send", String(unsentCount)]);
  const activeStatus = state === "offline" ? "offline" : "running";
  return {
    name: processName(process),
    process,
    status: state === null ? "crashed" : isPaused ? "paused" : activeStatus,
    badge: isLate ? "past td" : null,
    facts,
    countdown: offlineMs === null
      ? null
      : { name: "td", leftMs: Math.max(0, tdMs - offlineMs), totalMs: tdMs },
    queue: listKept(simulation, coordinator, Math.max(cursor, loggedUpTo)),
    note: state !== null && !isPaused && pendingCommand !== null
      ? `waiting for the reply to its ${pendingCommand}`
      : describeMembership(member, hasSession, isLate),
  };
}

function describeMembership(
  member: MemberSummary | undefined,
  hasSession: boolean,
  isLate: boolean,
): string | null {
  if (member === undefined) return null;
  if (isLate) return "offline for longer than td: it will get only the messages of the last td";
  if (member.offlineMs !== null) {
    return hasSession
      ? "suspected, but it keeps its session, so td doesn't apply"
      : "gets every message if it reconnects within td";
  }
  if (!hasSession) return "the coordinator still counts it as online";
  return member.connected ? null : "waiting for the coordinator to connect";
}

function listKept(
  simulation: PersistentSimulation,
  { store }: CoordinatorState,
  after: number,
): Chip[] {
  return store.read(after, Infinity, Infinity).map((message) => messageChip(simulation, message));
}

/** Lists the stored messages, and each participant's log together with the messages that it skips. */
function listLogs(simulation: PersistentSimulation, { events, members }: PersistentHistory) {
  const stored: Chip[] = [];
  const logs = members.map(() => ({ chips: [] as Chip[], lastSeq: 0, registeredAfter: 0 }));
  const skipUpTo = (member: number, seq: number) => {
    for (const log = logs[member]!; log.lastSeq < seq; log.lastSeq++) {
      const missed = { text: `#${log.lastSeq + 1}`, process: null, isFlagged: true };
      log.chips.push(log.lastSeq < log.registeredAfter ? BEFORE_REGISTRATION : missed);
    }
  };
  for (const event of events) {
    if (event.event === "stored") stored.push(toChip(event));
    if (event.event === "register") logs[event.member]!.registeredAfter = event.lastSeq;
    if (event.event !== "logged") continue;
    const log = logs[event.member]!;
    skipUpTo(event.member, event.seq - 1);
    log.chips.push({ ...toChip(event), isFlagged: event.seq <= log.lastSeq });
    log.lastSeq = Math.max(log.lastSeq, event.seq);
  }
  for (const { member, loggedUpTo } of simulation.participants) skipUpTo(member, loggedUpTo);
  return { stored, logs: logs.map(({ chips }) => chips) };
}
