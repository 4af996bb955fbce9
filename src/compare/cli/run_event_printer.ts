/** Prints the faults and view changes of a run, as text and as JSON events. */

import { type Address, formatAddress, isPrivate } from "../../base/address.ts";
import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { nameList } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { isHostName } from "../../net/named_hosts.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import type { GroupRunEvent, ViewChangeEvent } from "../host/run_events.ts";

type DepartureReason = ViewChangeEvent["left"][number]["why"];

/** The reasons for a departure, in singular and plural. */
const DEPARTURE_REASONS: Readonly<
  Record<DepartureReason, readonly [one: string, several: string]>
> = {
  left: ["has left", "have left"],
  ended: ["has exited", "have exited"],
  silent: ["was silent", "were silent"],
};

interface UdpPeer {
  readonly name: string;
  readonly udp: Address;
}

export class RunEventPrinter {
  readonly #order: string;
  readonly #names: string[];
  readonly #terminal: Terminal;
  readonly #unreachable: ReadonlySet<ProcessId>;

  /**
   * @param names The processes' names, indexed by process number.
   * @param unreachable The processes that were reported as unreachable before the run.
   */
  constructor(
    order: string,
    names: readonly string[],
    terminal: Terminal,
    unreachable: ReadonlySet<ProcessId> = new Set(),
  ) {
    this.#unreachable = unreachable;
    this.#order = order;
    this.#names = [...names];
    this.#terminal = terminal;
  }

  /** Prints an event that happened `atMs` after the group formed. */
  print(event: GroupRunEvent, atMs: Millis): void {
    if (event.type === "restart") this.#names[event.process] = this.#names[event.formerly]!;
    const { type, ...fields } = event;
    const name = "process" in event ? { name: this.#names[event.process] } : {};
    this.#terminal.event({
      event: type,
      order: this.#order,
      atMs: Math.round(atMs),
      ...fields,
      ...name,
    });
    const description = this.#describe(event);
    if (description === null) return;
    this.#terminal.print(`${this.#order}, ${formatSeconds(atMs, 1)}: ${description}`);
  }

  warnAboutSilence(peer: UdpPeer, silentPeers: readonly UdpPeer[]): void {
    const describe = ({ name, udp }: UdpPeer) => `${name} at ${formatAddress(udp)}`;
    this.#terminal.warn(
      `${this.#order}: ${describe(peer)} gets no answer over UDP from ${
        nameList(silentPeers.map(describe))
      }: ${explainSilence([peer, ...silentPeers])}`,
    );
  }

  /** Describes the event, or returns null if another event reports the same thing. */
  #describe(event: GroupRunEvent): string | null {
    switch (event.type) {
      case "crash":
        return `${this.#formatProcess(event.process)} is killed`;
      case "gone":
        if (this.#unreachable.has(event.process)) return null;
        return `${this.#formatProcess(event.process)} ${event.reason}`;
      case "restart":
        return `${this.#formatProcess(event.formerly)} is restarted, as process ${event.process}`;
      case "awaited":
        return `waiting for process ${event.process} to be restarted, with --name ` +
          `${this.#names[event.process]}`;
      case "outdated":
        return `${this.#formatProcess(event.process)} was restarted without support for view ` +
          "changes, so it can't join a run";
      case "stop":
        return `${this.#formatProcess(event.process)} is paused for ${formatDuration(event.ms)}`;
      case "cut": {
        const parts = event.parts.map((part) => part.join(", ")).join(" | ");
        return `the network is cut for ${formatDuration(event.ms)}: ${parts}`;
      }
      case "halted": {
        if (event.processes.length === 0) return null; // The next view reports the recovery.
        const verb = event.processes.length === 1 ? "is" : "are";
        // If the blocked processes suspect each other, the cause is a partition.
        const isPartitioned = event.without.some((process) => event.processes.includes(process));
        return `${this.#formatProcesses(event.processes)} ${verb} blocked: too few ` +
          (isPartitioned
            ? "reach each other"
            : `are left without ${this.#formatProcesses(event.without)}`);
      }
      case "lost":
        return `${
          event.processes.length === 0 ? "no process is" : "too few are"
        } left: the run ends`;
      case "view":
        return this.#describeView(event);
    }
  }

  #describeView({ number, left, joined, pauseMs }: ViewChangeEvent): string {
    const changes = (Object.keys(DEPARTURE_REASONS) as DepartureReason[]).flatMap((reason) => {
      const processes = left.filter((departure) => departure.why === reason).map(({ process }) =>
        process
      );
      if (processes.length === 0) return [];
      return [
        `without ${this.#formatProcesses(processes)}, which ${
          DEPARTURE_REASONS[reason][processes.length === 1 ? 0 : 1]
        }`,
      ];
    });
    if (joined.length > 0) changes.push(`with ${this.#formatProcesses(joined)}`);
    if (changes.length === 0) changes.push("with the same members");
    const pauseNote = pauseMs === null ? "" : `; the change took ${Math.round(pauseMs)} ms`;
    return `view ${number}: the group continues ${changes.join(", and ")}${pauseNote}`;
  }

  #formatProcess(process: ProcessId): string {
    return `process ${process} (${this.#names[process] ?? "?"})`;
  }

  #formatProcesses(processes: readonly ProcessId[]): string {
    if (processes.length === 1) return this.#formatProcess(processes[0]!);
    return `processes ${nameList(processes.map(String))}`;
  }
}

/** Names the possible causes of silence between peers that the comparison server reaches. */
function explainSilence(peers: readonly UdpPeer[]): string {
  // Only the peer knows what a name resolves to in its network.
  const firewall = peers.some(({ udp }) => isHostName(udp.host))
    ? "open these ports for UDP, also to private addresses if a name resolves to one there. " +
      `${peers[0]!.name}'s own warning shows the address`
    : "a firewall probably admits only TCP. Open these ports for UDP too";
  const remedies = peers.filter(({ udp }) => isPrivate(udp.host))
    .map(({ name, udp }) => `${name} with --advertise PUBLIC_ADDRESS:${udp.port}`);
  if (remedies.length === 0) return firewall;
  return "a private address can't be reached from other networks or regions. If that is the " +
    `cause, restart ${nameList(remedies)}. Otherwise, ${firewall}`;
}
