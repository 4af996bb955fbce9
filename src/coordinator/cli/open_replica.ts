/**
 * Starts `mpcomm coordinator` with a replicated store. Startup waits for the servers, runs every
 * check that could fail, and binds the port. Nothing is deleted or created until all of these have
 * succeeded.
 */

import type { StreamInfo } from "@nats-io/jetstream";
import { type Address, formatAddress, isLoopback, isUnspecified } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { type AddressSettings, advertisedAddress } from "../../net/bind.ts";
import { externalHosts } from "../../net/own_addresses.ts";
import { pause } from "../../os/pause.ts";
import type { CoordinatorConfig } from "../../persistent/cli/persistent_config.ts";
import type { Acknowledgement } from "../../persistent/wire/persistent_messages.ts";
import type { CoordinatorEvent } from "../host/coordinator_events.ts";
import { ReplicatedStore } from "../host/copy/stream_source.ts";
import {
  detectDurability,
  isDurabilityUncertain,
  predictDurability,
} from "../host/replication/durability.ts";
import { JetStream } from "../host/replication/jet_stream.ts";
import type { NatsLocation } from "../host/replication/nats_connection.ts";
import { UnusableStoreError } from "../host/replication/nats_errors.ts";
import { ReplicaHost } from "../host/replication/replica_host.ts";
import { describeFullStreamRisks } from "../host/replication/stream_config.ts";
import type { CoordinatorOptions } from "./coordinator_options.ts";
import type { StoreRecord } from "./store_location.ts";
import { formatNatsUrl } from "./store_option.ts";

/**
 * The offset from a server's client port to its monitoring port. The NATS manual uses 4222 and
 * 8222.
 */
const MONITOR_PORT_OFFSET = 4000;

const RETRY_MS: Millis = 250;

/** How long the NATS cluster may still list a server that has just exited. */
const SERVER_EXIT_DETECTION_MS: Millis = 6000;

export interface StartupContext {
  readonly config: CoordinatorConfig;
  readonly record: StoreRecord;
  readonly authenticator: Authenticator;
  readonly terminal: Terminal;
  readonly stop: AbortSignal;
  readonly onEvent: (event: CoordinatorEvent) => void;
  /** Throws if the durability of acknowledgements is too low. */
  readonly checkDurability: (acknowledgement: Acknowledgement) => void;
}

/** Waits for the servers and starts listening. Returns null if `stop` aborts first. */
export async function openReplica(
  location: NatsLocation,
  options: CoordinatorOptions,
  { config, record, authenticator, terminal, stop, onEvent, checkDurability }: StartupContext,
): Promise<ReplicaHost | null> {
  let lastWarning = "";
  const withRetries = async <T>(operation: () => Promise<T>): Promise<T | null> => {
    for (; !stop.aborted; await pause(RETRY_MS, stop)) {
      try {
        return await withServerErrors("--store", location, operation);
      } catch (error) {
        const { message, cause } = error as Error;
        if (error instanceof UsageError || cause instanceof UnusableStoreError) throw error;
        if (message !== lastWarning) terminal.warn(`${lastWarning = message}; trying again`);
      }
    }
    return null;
  };
  const jetStream = await withRetries(() => JetStream.connect(location));
  if (jetStream === null) return null;
  await using cleanup = new AsyncDisposableStack();
  cleanup.use(jetStream);
  const monitors = options.monitor ?? defaultMonitors(location);
  const needsDisk = options.acknowledge !== "majority";
  const detectAndCheckDurability = async (
    detect: typeof detectDurability,
  ): Promise<Acknowledgement | null> => {
    let detected = await withRetries(() => detect(jetStream, monitors));
    const deadline = performance.now() + (needsDisk ? SERVER_EXIT_DETECTION_MS : 0);
    while (detected !== null && isDurabilityUncertain(detected) && performance.now() < deadline) {
      await pause(RETRY_MS, stop);
      detected = await withRetries(() => detect(jetStream, monitors));
    }
    if (detected !== null) checkDurability(detected);
    return detected;
  };

  const isNewStream = await withRetries(() => validateStore(jetStream, options.fresh));
  if (isNewStream === null) return null;
  if (isNewStream && !options.fresh) record.requireFirstStart();
  // Every stream guarantees at least `majority`, so the durability of a new stream needs to be
  // predicted only if `disk` is required.
  let acknowledgement: Acknowledgement | null = { means: "majority" };
  if (!isNewStream) acknowledgement = await detectAndCheckDurability(detectDurability);
  else if (needsDisk) acknowledgement = await detectAndCheckDurability(predictDurability);
  if (acknowledgement === null) return null;
  const areServersLocal = location.servers.every(({ host }) => isLoopback(host));
  if (authenticator.cipher !== null && !jetStream.isEncrypted && !areServersLocal) {
    terminal.warn("the secret doesn't encrypt the traffic to the NATS servers: enable TLS on them");
  }
  const getAdvertisedAddress = (listening: Address) =>
    chooseAdvertisedAddress(
      listening,
      { listen: config.listen, advertise: options.advertise },
      jetStream.server?.client_ip,
    );
  const host = await ReplicaHost.listen(config.listen, {
    tdMs: config.tdMs,
    jetStream,
    location: formatNatsUrl(location),
    monitors,
    acknowledgement,
    advertise: getAdvertisedAddress,
    authenticator,
    onEvent,
  });
  cleanup.defer(() => host.close());

  if (options.fresh) {
    await withRetries(() => refuseIfInUse(jetStream).then(() => jetStream.admin.destroy()));
  }
  await withRetries(() => jetStream.admin.create());
  if (isNewStream) acknowledgement = await detectAndCheckDurability(detectDurability);
  const stream = await withRetries(() => jetStream.describe());
  if (acknowledgement === null || stop.aborted) return null;
  for (const warning of fullStoreWarnings(stream, acknowledgement)) terminal.warn(warning);
  host.acknowledgement = acknowledgement;
  cleanup.move();
  return host;
}

/**
 * Checks the store without changing it, and throws if it is unusable. Returns whether a new stream
 * will be created.
 */
async function validateStore(jetStream: JetStream, isFresh: boolean): Promise<boolean> {
  const { stream } = await jetStream.admin.inspect();
  const unsafeSettings = jetStream.admin.unsafeSettings();
  if (isFresh) await refuseIfInUse(jetStream);
  else if (unsafeSettings !== null) throw new UnusableStoreError(unsafeSettings);
  await jetStream.requirePingAccess();
  return isFresh || stream === null;
}

/** Returns warnings about settings that would keep a full store from recovering. */
function fullStoreWarnings(stream: StreamInfo | null, { servers = [] }: Acknowledgement): string[] {
  if (stream === null) return [];
  const { config } = stream;
  const warnings = describeFullStreamRisks(config.name, { ...config });
  const unmonitored = servers.find(({ state, syncs }) => state !== "away" && syncs === null);
  if (unmonitored !== undefined && servers.length > 1 && config.max_bytes <= 0) {
    warnings.push(
      `the free space of ${unmonitored.name} is unknown, so the group stops if the servers reach ` +
        "their max_file_store: give them monitoring endpoints (http_port, and --monitor here), or " +
        `give the stream ${config.name} a lower max_bytes`,
    );
  }
  return warnings;
}

/** Runs an operation on the servers, and adds their URL to any error. */
export async function withServerErrors<T>(
  option: string,
  location: NatsLocation,
  operation: () => Promise<T>,
): Promise<T> {
  try {
    return await operation();
  } catch (error) {
    throw toServerError(option, location, error as Error);
  }
}

/** Adds the servers' URL to an error. */
export function toServerError(option: string, location: NatsLocation, error: Error): Error {
  if (error instanceof UsageError) return error;
  const message = `${formatNatsUrl(location)}: ${error.message}`;
  return error instanceof UnusableStoreError
    ? inputError(error, option, message)
    : new Error(message, { cause: error });
}

/** Returns an error message if a coordinator is using the store, and otherwise null. */
export async function describeIfInUse(store: ReplicatedStore): Promise<string | null> {
  const leader = await store.leader();
  if (leader === null) return null;
  return `the coordinator at ${formatAddress(leader.address)} is using this store: ` +
    "stop all of its coordinators first";
}

async function refuseIfInUse(jetStream: JetStream): Promise<void> {
  const reason = await describeIfInUse(new ReplicatedStore(jetStream));
  // The error isn't marked as transient, because a service manager that retried the command would
  // erase the store at the next failover.
  if (reason !== null) throw new UsageError(`--fresh: ${reason}`);
}

function defaultMonitors({ servers }: NatsLocation): Address[] {
  return servers.map(({ host, port }) => ({ host, port: port + MONITOR_PORT_OFFSET }))
    .filter(({ port }) => port < 2 ** 16);
}

/**
 * Returns the address at which other coordinators reach this one.
 *
 * @param observedHost This machine's address as a NATS server sees it.
 */
function chooseAdvertisedAddress(
  listening: Address,
  settings: AddressSettings,
  observedHost = "",
): Address {
  const address = advertisedAddress(settings, listening);
  if (!isUnspecified(address.host)) return address;
  const host = observedHost !== "" && !isLoopback(observedHost)
    ? observedHost
    : externalHosts()[0] ?? "127.0.0.1";
  return { host, port: address.port };
}
