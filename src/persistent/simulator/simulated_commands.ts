/** Runs the commands of a participant's process, and records their requests in the history. */

import type { MemberNumber } from "../history/persistent_history.ts";
import {
  isOutcomeUnknown,
  OUTCOME_UNKNOWN,
  type Reply,
  type Request,
} from "../protocol/messages.ts";
import type { Participant, ParticipantCommand } from "../protocol/participant.ts";
import {
  type CommandOutcome,
  JoinSequence,
  refusalOutcome,
} from "../protocol/participant_commands.ts";
import { drainQueue } from "../protocol/participant_queue.ts";
import type { ParticipantDisk } from "./participant_disk.ts";
import type { RequestSource, SimulatedRequests } from "./simulated_requests.ts";

const NO_ANSWER: CommandOutcome = { ok: false, reason: "no answer" };

/** A command's outcome, as far as the simulated user cares. */
export type OutcomeKind = "ok" | "refused" | "unanswered";

type OnOutcome = (outcome: CommandOutcome) => void;

/** The process that runs the commands. */
export interface CommandProcess extends RequestSource {
  readonly member: MemberNumber;
  readonly core: Participant;
  readonly disk: ParticipantDisk;
  readonly requests: SimulatedRequests;
  newRequestId(): string;
  /** Marks a point at which the process may crash. */
  step(): void;
}

export class SimulatedCommands {
  readonly #process: CommandProcess;
  /** The number of requests that await their replies. */
  #pendingCount = 0;

  constructor(process: CommandProcess) {
    this.#process = process;
  }

  /** Runs a command that the participant's state allows. */
  run(command: ParticipantCommand, onOutcome: (outcome: OutcomeKind) => void): void {
    const finish: OnOutcome = (outcome) => onOutcome(classify(outcome));
    if (command.type === "disconnect") return this.#disconnect(finish);
    if (command.type !== "join") return this.#execute(command, finish);
    const { time } = this.#process.world;
    const sequence = new JoinSequence(time.nowMs);
    const attempt = () =>
      this.#execute({ ...command, type: sequence.command }, (outcome) => {
        const delayMs = outcome.ok ? null : sequence.failed(outcome, time.nowMs);
        if (delayMs === null) finish(outcome);
        else this.#process.after(delayMs, attempt);
      });
    attempt();
  }

  /** Sends the queued messages, until one fails. */
  sendQueued(onOutcome: (outcome: OutcomeKind) => void): void {
    const { core, disk: { queue }, world, machineNumber: member } = this.#process;
    const steps = drainQueue(queue, () => core.refusalReason("msend"));
    let reportedPayload: Uint8Array | null = null;
    const removeFirst = () => {
      const { request, payload } = queue.messages[0]!;
      queue.removeFirst();
      if (payload !== reportedPayload) world.recordEvent({ event: "dequeued", member, request });
    };
    const resume = (outcome?: CommandOutcome): void => {
      const { done, value: step } = steps.next(outcome);
      if (done) return onOutcome(step === null ? "ok" : "refused");
      switch (step.type) {
        case "mark":
          return this.#writeQueue(() => queue.markSending(step.mayHaveBeenSent), resume);
        case "remove":
          return this.#writeQueue(removeFirst, resume);
        case "send":
          return this.#execute(step.command, resume);
        case "report":
          if (step.event.type === "outcome-unknown") reportedPayload = step.event.payload;
          return resume();
      }
    };
    resume();
  }

  /** Unlike a real host, this doesn't await the final acknowledgement, so it races the next command. */
  #disconnect(onOutcome: OnOutcome): void {
    const { core, requests, newRequestId } = this.#process;
    this.#execute({ type: "disconnect" }, (outcome) => {
      const request = outcome.ok ? core.finalAcknowledgement(newRequestId()) : null;
      if (request !== null) requests.sendOnce(request, () => {});
      onOutcome(outcome);
    });
  }

  /** Changes the queue on disk. The process may crash before or after the change. */
  #writeQueue(change: () => void, onDurable: () => void): void {
    const { random, world, step, whenRunning } = this.#process;
    step();
    this.#process.after(random.between(0, world.options.syncMaxMs), () => {
      change();
      step();
      whenRunning(onDurable);
    });
  }

  #execute(command: ParticipantCommand, onOutcome: OnOutcome): void {
    const { core, disk, requests, world, machineNumber: member, newRequestId } = this.#process;
    const request = core.startCommand(command, newRequestId());
    const isPipelined = this.#pendingCount++ > 0;
    const unsyncedClaim = "address" in request ? disk.unsyncedClaim : undefined;
    world.recordEvent({
      event: "requested",
      member,
      request: request.request,
      isPipelined,
      unsyncedClaim,
    });
    requests.send(request, (reply) => {
      this.#pendingCount--;
      if (reply !== null) return this.#onReply(request, reply, onOutcome);
      core.handleTimeout(request.request);
      onOutcome(NO_ANSWER);
    });
  }

  /** A membership change is complete once it is in the log. */
  #onReply({ type, request }: Request, reply: Reply, onOutcome: OnOutcome): void {
    const { core, disk, world, machineNumber, member } = this.#process;
    disk.write(core.handleReply(reply).markers);
    if (reply.type === "error") {
      if (!isOutcomeUnknown(reply)) {
        world.recordEvent({ event: "refused", member: machineNumber, request });
      }
      return onOutcome(refusalOutcome(reply));
    }
    const { seq } = reply;
    if (type !== "msend") return disk.flush(() => onOutcome({ ok: true, seq }));
    world.recordEvent({ event: "acknowledged", member, request, seq });
    onOutcome({ ok: true, seq });
  }
}

function classify(outcome: CommandOutcome): OutcomeKind {
  if (outcome.ok) return "ok";
  return outcome === NO_ANSWER || outcome.code === OUTCOME_UNKNOWN ? "unanswered" : "refused";
}
