/** Runs `mpcomm coordinator check`. */

import {
  EXIT_SUCCESS,
  EXIT_USAGE,
  EXIT_VIOLATED,
  inputError,
  UsageError,
} from "../../cli/exit_codes.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { type CopyOptions, SourceError } from "../host/copy/store_copy.ts";
import { ReplicatedStore } from "../host/copy/stream_source.ts";
import { checkFile } from "../host/repair/file_check.ts";
import { repairFile } from "../host/repair/file_repair.ts";
import { type CheckOutcome, toCheckOutcome } from "../host/repair/findings.ts";
import { checkStream, repairStream } from "../host/repair/stream_check.ts";
import { JetStream } from "../host/replication/jet_stream.ts";
import type { NatsLocation } from "../host/replication/nats_connection.ts";
import { toFileError } from "../host/sqlite/sqlite_errors.ts";
import { IN_MEMORY } from "../host/sqlite/sqlite_schema.ts";
import { reportCheck } from "./check_report.ts";
import type { CoordinatorCheckOptions } from "./coordinator_options.ts";
import { fetchStatusWithLocation, matchesStatus, refuseIfInUse } from "./copy_sources.ts";
import { withServerErrors } from "./open_replica.ts";
import { DEFAULT_STORE, formatNatsUrl, parseNatsUrl } from "./store_option.ts";

/** Checks or repairs a store, and returns the exit code. */
export async function runCheck(
  options: CoordinatorCheckOptions,
  terminal: Terminal,
): Promise<number> {
  const { argument, store, coordinator, repair } = options;
  using signals = catchSignals({ terminal });
  const copyOptions: CopyOptions = {
    signal: signals.stop,
    onProgress: (step, messages) => terminal.progress(`${messages} messages ${step}`),
  };
  try {
    const status = coordinator &&
      await fetchStatusWithLocation(coordinator, options, terminal, signals.stop);
    const option = status ? "--coordinator" : store === undefined ? "STORE" : "--store";
    const pathOrUrl = status?.location ?? argument ?? store ?? DEFAULT_STORE;
    if (pathOrUrl === IN_MEMORY) {
      throw new UsageError(`${option}: a store in memory can't be checked`);
    }
    const natsLocation = parseNatsUrl(option, pathOrUrl);
    const outcome = natsLocation === null
      ? await checkFileStore(pathOrUrl, repair, copyOptions)
      : await checkNatsStore(option, natsLocation, repair, copyOptions);
    const { state } = outcome.findings;
    if (status && outcome.result === "whole" && !matchesStatus(state!, status)) {
      throw new UsageError(
        `--coordinator: on this machine, ${pathOrUrl} isn't the coordinator's store: run this on ` +
          "the coordinator's machine",
      );
    }
    reportCheck(terminal, natsLocation === null ? pathOrUrl : formatNatsUrl(natsLocation), outcome);
    return toExitCode(outcome);
  } catch (error) {
    if (!signals.stop.aborted) throw error;
    terminal.warn("stopped; nothing has changed");
    return signals.exitCode(1);
  } finally {
    terminal.progress("");
  }
}

function toExitCode({ result, findings }: CheckOutcome): number {
  if (result === "damaged") return EXIT_USAGE;
  return findings.lost.length === 0 ? EXIT_SUCCESS : EXIT_VIOLATED;
}

async function checkFileStore(
  path: string,
  isRepair: boolean,
  copyOptions: CopyOptions,
): Promise<CheckOutcome> {
  try {
    return isRepair
      ? await repairFile(path, copyOptions)
      : toCheckOutcome((await checkFile(path, copyOptions)).findings);
  } catch (error) {
    throw inputError(toFileError(error instanceof SourceError ? error.cause : error, path));
  }
}

function checkNatsStore(
  option: string,
  location: NatsLocation,
  isRepair: boolean,
  copyOptions: CopyOptions,
): Promise<CheckOutcome> {
  return withServerErrors(option, location, async () => {
    await using jetStream = await JetStream.connect(location);
    if (!isRepair) return toCheckOutcome(await checkStream(jetStream, copyOptions));
    await refuseIfInUse(new ReplicatedStore(jetStream, copyOptions.signal));
    return await repairStream(jetStream, copyOptions);
  });
}
