/**
 * The standard process metrics. `node:process` takes about 30 ms to load, so this module is loaded
 * only with `--metrics`.
 */

import process from "node:process";
import { counter, gauge, labeled, type Metrics } from "../os/metrics.ts";
import { tryToRead } from "../os/open_files.ts";
import { BUILD_DESCRIPTION } from "./version.ts";

const US_PER_S = 1e6;

/** The metric names follow Prometheus's conventions. */
export const PROCESS_METRICS: Metrics<unknown> = {
  process_cpu_seconds_total: counter("Processor time used, in seconds", () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / US_PER_S;
  }),
  process_resident_memory_bytes: gauge("Memory in use, in bytes", () => Deno.memoryUsage().rss),
  process_open_fds: gauge("Open file descriptors (Linux only)", countOpenFiles),
  process_start_time_seconds: gauge(
    "When the process started, in seconds since 1970",
    () => performance.timeOrigin / 1000,
  ),
  mpcomm_build_info: labeled(
    "version",
    "gauge",
    "Always 1; the label gives mpcomm's version",
    () => [
      [BUILD_DESCRIPTION, 1],
    ],
  ),
};

function countOpenFiles(): number | null {
  // The listing itself uses one descriptor. It fails without /proc, or if no descriptor is left.
  return tryToRead(() => Array.from(Deno.readDirSync("/proc/self/fd")).length - 1);
}
