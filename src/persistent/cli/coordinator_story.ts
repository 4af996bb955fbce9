/**
 * What a coordinator tells people and programs.
 *
 * @module
 */

import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { formatSeconds } from "../../core/cli/values/numbers.ts";
import { describeRefusals } from "../../core/cli/warnings.ts";
import { formatAddress } from "../../core/protocol/address.ts";
import { formatTable } from "../../report/table.ts";
import { shownState } from "../host/coordinator_client.ts";
import type { CoordinatorEvent, CoordinatorStatus } from "../host/coordinator_host.ts";

/** What became of a member by its request. */
const CHANGES = {
  register: ["registered", "is registered"],
  reconnect: ["reconnected", "is online again"],
  disconnect: ["disconnected", "is offline"],
  deregister: ["deregistered", "is no longer a member"],
} as const;

/** Says what happened. */
export function reportEvent(event: CoordinatorEvent, terminal: Terminal): void {
  switch (event.type) {
    case "connected":
      terminal.event({ event: "link", id: event.id, state: "connected" });
      terminal.say(`${event.id} is connected`);
      return;
    case "lost":
      terminal.event({ event: "link", id: event.id, state: "lost", reason: event.reason });
      terminal.say(`${event.id} can't be reached (${event.reason}); trying again`);
      return;
    case "store":
      terminal.event({ event: "store", works: event.failure === null, reason: event.failure });
      if (event.failure === null) terminal.say("The store works again");
      else terminal.warn(`messages can't be stored at the moment: ${event.failure}`);
      return;
    case "restored": {
      const reason = `the store is an older copy, which lacks messages that ${event.id} has: ` +
        "the group continues from this copy";
      terminal.event({ event: "warning", reason });
      terminal.warn(reason);
      return;
    }
    default: {
      const [change, words] = CHANGES[event.type];
      terminal.event({ event: "member", id: event.id, change });
      terminal.say(`${event.id} ${words}`);
    }
  }
}

/** Prints how the coordinator and its members are. */
export function reportStatus(status: CoordinatorStatus, terminal: Terminal): void {
  terminal.event({
    event: "status",
    ...status,
    members: status.members.map((member) => ({
      ...member,
      state: shownState(member),
      address: formatAddress(member.address),
    })),
  });
  const { tdMs, lastSeq, kept, rates, members } = status;
  terminal.result(
    `td ${formatSeconds(tdMs)} s; messages: ${lastSeq} so far, ${kept} kept; per second: ` +
      `${perSecond(rates.storedPerSecond)} stored, ` +
      `${perSecond(rates.deliveredPerSecond)} delivered`,
  );
  const refused = describeRefusals(status.refused);
  if (refused !== null) terminal.result(`Connections ${refused}`);
  if (members.length === 0) return terminal.result("No participant is registered");
  terminal.result(formatTable(
    ["member", "state", "address", "connected", "backlog", "in flight", "heard"],
    members.map((member) => [
      member.id,
      shownState(member),
      formatAddress(member.address),
      member.connected ? "yes" : "no",
      String(member.backlog),
      String(member.inFlight),
      member.lastAckAgeMs === null ? "-" : `${(member.lastAckAgeMs / 1000).toFixed(1)} s ago`,
    ]),
    { alignRight: [4, 5], styleHeader: terminal.bold },
  ));
}

function perSecond(rate: number): string {
  return rate < 10 ? rate.toFixed(1) : String(Math.round(rate));
}
