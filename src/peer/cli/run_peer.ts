/** Runs `mpcomm peer`. */

import { type Address, DEFAULT_PEER_PORT, formatAddress, isLoopback } from "../../base/address.ts";
import { findOrderTraits } from "../../base/order_traits.ts";
import { inputError } from "../../cli/exit_codes.ts";
import type { OutputOptions } from "../../cli/options.ts";
import { nameList } from "../../cli/quote.ts";
import { createAuthenticator, type SecretOptions } from "../../cli/secret_option.ts";
import { serve, type ServiceOptions } from "../../cli/service.ts";
import { catchSignals } from "../../cli/signals.ts";
import { waitForEndOfLabInput } from "../../cli/terminal/standard_input.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { loadTopology } from "../../cli/topology_file.ts";
import { resolveSocketOptions, type UdpOptions } from "../../cli/udp_option.ts";
import { explainBinding, warnAboutMalformed, warnIfUnreachable } from "../../cli/warnings.ts";
import { LOCAL_MANAGER, WAITING_FOR_MANAGER } from "../../manager/cli/local_manager.ts";
import {
  defaultListenAddress,
  listMembers,
  Registration,
  retryWhileUnavailable,
} from "../../manager/host/manager_client.ts";
import type { RegistrationState } from "../../manager/protocol/lease_holder.ts";
import { createTracePrinter } from "../../multicast/cli/trace_option.ts";
import { isBoundTo } from "../../multicast/host/member_address.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { advertisedAddress, chooseListenAddress } from "../../net/bind.ts";
import type { LinkSpec } from "../../net/emulation/link_spec.ts";
import { checkRegion, type Topology } from "../../net/emulation/topology.ts";
import { OWN_HOST_VARIABLE } from "../../net/own_addresses.ts";
import { portHolderHint } from "../../os/resource_holder.ts";
import { refuseDuplicateName } from "../host/duplicate_name.ts";
import { JournalFile } from "../host/journal_file.ts";
import { type PeerEvent, PeerHost } from "../host/peer_host.ts";
import { warmUp } from "../host/warm_up.ts";
import { DeliveryPrinter } from "./delivery_printer.ts";
import { PEER_METRICS } from "./peer_metrics.ts";

export interface PeerOptions extends SecretOptions, UdpOptions, ServiceOptions, OutputOptions {
  readonly manager: Address | undefined;
  readonly listen: Address | undefined;
  readonly controlPort: number | undefined;
  readonly advertise: Address | undefined;
  readonly name: string | undefined;
  readonly log: string | undefined;
  readonly trace: boolean;
  readonly link: Partial<LinkSpec> | undefined;
  readonly topology: string | undefined;
  readonly region: string | undefined;
}

/** Runs a peer until it is stopped, and returns the exit code. */
export async function runPeer(options: PeerOptions, terminal: Terminal): Promise<number> {
  using signals = catchSignals({ terminal });
  const socketOptions = resolveSocketOptions(options);
  const topology = await readTopology(options, terminal);
  const authenticator = await createAuthenticator(options, terminal);
  const log = await openLog(options, terminal);
  if (options.manager === undefined) {
    await waitForLocalManager(authenticator, terminal, signals.stop);
    if (signals.stop.aborted) {
      await log?.close();
      return signals.exitCode(0);
    }
  }
  const { manager = LOCAL_MANAGER } = options;
  const replaced = Promise.withResolvers<void>();
  let exitCode = 0;
  const listen = await chooseListenAddress(
    options,
    () => defaultListenAddress(manager, { authenticator }),
  );
  const warmUpController = new AbortController();
  const showsDeliveries = terminal.isStdoutTerminal && !terminal.json && !options.trace;
  let deliveryPrinter: DeliveryPrinter | undefined;
  const openPeer = (port: number) =>
    PeerHost.open({
      ownsThread: true,
      listen: { ...listen, port },
      controlPort: options.controlPort ?? port,
      topology,
      region: options.region ?? null,
      link: options.link ?? null,
      socketOptions,
      authenticator,
      onTrace: options.trace ? createTracePrinter(terminal) : undefined,
      onDeliver: showsDeliveries ? (delivery) => deliveryPrinter?.print(delivery) : undefined,
      onEvent: (event) => {
        warmUpController.abort();
        if (event.type === "started") deliveryPrinter = new DeliveryPrinter(terminal);
        if (log !== null) logRunEvent(event, log, terminal);
        printEvent(event, terminal);
      },
    });
  const prefersDefaultPort = (options.listen ?? options.advertise) === undefined &&
    !isLoopback(manager.host) && !isLoopback(listen.host);
  const peer = prefersDefaultPort
    ? await openPeer(DEFAULT_PEER_PORT).catch(() => openPeer(0))
    : await openPeer(listen.port);
  try {
    const udp = advertisedAddress(options, peer.udp);
    const control = { host: udp.host, port: peer.control.port };
    // Machines from one image have the same host name, so the default port can't tell them apart.
    const name = options.name ?? defaultName(prefersDefaultPort ? peer.id % 1e6 : peer.udp.port);
    await refuseDuplicateName(manager, name, peer.id, authenticator);
    const publicHost = Deno.env.get(OWN_HOST_VARIABLE);
    const registration = await Registration.open(
      manager,
      {
        name,
        udp,
        control,
        region: options.region ?? null,
        lasting: true,
        probeId: peer.id,
        ...(publicHost && { publicHost }),
      },
      {
        authenticator,
        addressCheck: { ownId: peer.id, isForwarded: !isBoundTo(udp, peer.udp) },
        onState: (state) => {
          reportRegistration(state, terminal);
          if (state.type === "replaced") replaced.resolve();
        },
        onUnreachable: (advice) => terminal.warn(advice),
      },
    );
    try {
      createLog(log);
      terminal.event({
        event: "listening",
        address: formatAddress(peer.udp),
        control: formatAddress(peer.control),
        name,
        udp: peer.udpStatus,
      });
      terminal.print(
        `${name} receives at ${formatAddress(peer.udp)} (UDP) and waits for a comparison server ` +
          `at ${formatAddress(peer.control)} (TCP)`,
      );
      if (options.manager === undefined) {
        terminal.print("Next, in other terminals: more peers, then 'mpcomm compare'");
      }
      if (prefersDefaultPort && peer.udp.port !== DEFAULT_PEER_PORT) {
        terminal.notice(
          `Port ${DEFAULT_PEER_PORT} is in use, so this peer uses random ports. If a firewall ` +
            "blocks those, free that port and restart this peer" +
            await portHolderHint(DEFAULT_PEER_PORT),
        );
      }
      explainBinding(options, peer.udp, terminal);
      if (options.listen !== undefined) warnIfUnreachable(udp.host, manager, terminal);
      serve(terminal, authenticator, PEER_METRICS, () => peer.stats);
      void warmUp({ cipher: authenticator.cipher, socketOptions }, warmUpController.signal);
      const exitOnReplacement = replaced.promise.then(() => peer.untilIdle()).then(() =>
        exitCode = 1
      );
      await Promise.race([
        signals.untilStopped(),
        waitForEndOfLabInput(),
        peer.quit,
        exitOnReplacement,
      ]);
    } finally {
      await registration.close();
    }
  } finally {
    warmUpController.abort();
    await peer.close();
    await log?.close();
  }
  warnAboutMalformed(peer.malformedConnections, terminal);
  return log?.hasFailed ? 1 : signals.exitCode(exitCode);
}

/** Waits until the manager on this machine replies, or `stop` is aborted. */
async function waitForLocalManager(
  authenticator: Authenticator,
  terminal: Terminal,
  stop: AbortSignal,
): Promise<void> {
  try {
    await retryWhileUnavailable(
      () => listMembers(LOCAL_MANAGER, { authenticator, signal: stop }),
      { signal: stop, onWarning: () => terminal.notice(WAITING_FOR_MANAGER) },
    );
  } catch (error) {
    if (!stop.aborted) throw error;
  }
}

async function readTopology(options: PeerOptions, terminal: Terminal): Promise<Topology | null> {
  if (options.topology === undefined) return null;
  try {
    const topology = await loadTopology(options.topology, (text) => terminal.warn(text));
    if (options.region !== undefined) checkRegion(topology, options.region);
    return topology;
  } catch (error) {
    const option = error instanceof RangeError ? "--region" : "--topology";
    throw inputError(error, option);
  }
}

async function openLog({ log }: PeerOptions, terminal: Terminal): Promise<JournalFile | null> {
  if (log === undefined) return null;
  try {
    return await JournalFile.open(log, (reason) => terminal.error(`--log: ${reason}`));
  } catch (error) {
    throw inputError(error, "--log");
  }
}

function createLog(log: JournalFile | null): void {
  try {
    log?.create();
  } catch (error) {
    throw inputError(error, "--log");
  }
}

function defaultName(suffix: number): string {
  return `${Deno.hostname().slice(0, 50)}-${suffix}`;
}

/** Records the start and end of each run in the `--log` file. */
function logRunEvent(event: PeerEvent, log: JournalFile, terminal: Terminal): void {
  if (event.type !== "started" && event.type !== "ended") return;
  const { journal } = event;
  if (event.type === "ended") {
    if (journal !== null) log.endRun(journal, event.complete);
  } else if (journal === null) {
    terminal.warn("this run records no log, so nothing is added to the file in --log");
  } else {
    log.startRun(event, journal);
  }
}

function printEvent(event: PeerEvent, terminal: Terminal): void {
  switch (event.type) {
    case "started": {
      const { order, process, size, joins } = event;
      terminal.event({ event: "started", order, process, peers: size });
      const group = joins ? "which is asking to join" : `in a group of ${size}`;
      terminal.print(`Running order ${order} as process ${process}, ${group}`);
      return;
    }
    case "progress": {
      const { order, multicast, delivered, slowMembers } = event;
      const bottleneckNote = slowMembers.length === 0
        ? ""
        : `, held up by ${nameList(slowMembers)}`;
      return terminal.progress(
        `${order}: ${multicast} multicast, ${delivered} delivered${bottleneckNote}`,
      );
    }
    case "ended": {
      const { complete } = event;
      terminal.progress("");
      terminal.event({ event: "ended", complete });
      terminal.print(complete ? describeCompletion(event.order) : "The run was cut short");
      return;
    }
    case "view": {
      const { number, members, left } = event;
      terminal.event({ event: "view", number, members, left });
      const departures = left.map(({ name, why: reason }) =>
        ` without ${name}, ${DEPARTURE_REASONS[reason]}`
      );
      terminal.print(`The group continues${departures.join(" and")}: ${members.join(", ")}`);
      return;
    }
    case "halted": {
      const { without } = event;
      terminal.event({ event: "halted", without });
      if (without.length > 0) {
        terminal.print(`Too few members remain without ${without.join(", ")}`);
      }
      return;
    }
    case "outside":
      terminal.event({ event: "outside" });
      terminal.print("The group has removed this process, which is trying to rejoin");
      return;
    case "warning":
      return terminal.warn(event.reason);
    case "refused":
      terminal.warn(`refused to take part in a run: ${event.reason}`);
      return;
  }
}

const DEPARTURE_REASONS = {
  left: "which has left",
  ended: "which has exited",
  silent: "which was silent",
} as const;

function describeCompletion(order: string): string {
  return findOrderTraits(order)?.isReliable === false
    ? "The run has ended"
    : "Every process has delivered everything";
}

function reportRegistration(state: RegistrationState, terminal: Terminal): void {
  if (state.type === "unreachable") terminal.warn(`${state.reason}; trying again`);
  if (state.type === "replaced") {
    terminal.error(`another process has replaced this one at the manager: ${state.by}`);
  }
}
