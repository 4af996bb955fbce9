/**
 * Measures the network of `mpcomm test sockets`: its start, the accuracy of its delays, and its
 * memory. Six Python programs in a ring send datagrams of 100 bytes, while the switch writes a
 * capture and keeps packets for a report.
 *
 * `deno run -A bench/sockets.ts [RUNS]`, by default 3. Runs the sources, and needs Python 3.
 */

import { fileURLToPath } from "node:url";
import { percentiles } from "../src/multicast/history/latencies.ts";
import { PERFECT_LINK } from "../src/net/emulation/link_spec.ts";
import { VirtualNetwork } from "../src/tester/host/sockets/virtual_network.ts";
import { note, writeFigures } from "./peers/tester/figures.ts";

const [runs = "3"] = Deno.args;

const PROGRAM = fileURLToPath(new URL("peers/tester/paced_udp.py", import.meta.url));
const HOSTS = Array.from({ length: 6 }, (_, i) => ({ name: `n${i}`, address: `192.0.2.${i + 1}` }));
const DELAY_MS = 40;
const SECONDS = 10;

async function startProgram(
  network: VirtualNetwork,
  host: number,
  rate: number,
): Promise<Deno.ChildProcess> {
  const receiver = HOSTS[(host + 1) % HOSTS.length]!.name;
  const program = ["/usr/bin/python3", PROGRAM, receiver, `${rate / HOSTS.length}`, `${SECONDS}`];
  const [command, ...args] = network.wrap(host, program, ".");
  const child = new Deno.Command(command!, {
    args,
    detached: true,
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  const reader = child.stdout.getReader();
  await reader.read();
  reader.releaseLock();
  return child;
}

async function collectDelays(child: Deno.ChildProcess): Promise<number[]> {
  await child.stdin.close();
  const chunks = await Array.fromAsync(child.stdout.pipeThrough(new TextDecoderStream()));
  return JSON.parse(chunks.join(""));
}

/** Follows a process until it exits. */
async function peakMegabytes(pid: number): Promise<number> {
  let peak = 0;
  for (;;) {
    const status = await Deno.readTextFile(`/proc/${pid}/status`).catch(() => "");
    const match = /VmHWM:\s*(\d+)/.exec(status);
    if (match === null) return peak;
    peak = Number(match[1]) * 1024 / 1e6;
  }
}

async function measure(rate: number, captureFile: string): Promise<void> {
  const start = performance.now();
  await using network = await VirtualNetwork.open({
    hosts: HOSTS,
    links: HOSTS.map(() => HOSTS.map(() => ({ ...PERFECT_LINK, delayMs: DELAY_MS }))),
    seed: 1,
    captureFile,
    keepsFlights: true,
  });
  const children = await Promise.all(HOSTS.map((_, host) => startProgram(network, host, rate)));
  note("until six programs listen, ms", performance.now() - start);
  const delays = (await Promise.all(children.map(collectDelays))).flat();
  const [peak] = await Promise.all([peakMegabytes(network.switchPid), network.close()]);
  const errors = percentiles(Float64Array.from(delays, (ms) => Math.abs(ms - DELAY_MS)))!;
  const label = `${rate.toLocaleString("en-US")} packets/s`;
  note(
    `${label}: missing packets`,
    HOSTS.length * Math.ceil(rate / HOSTS.length * SECONDS) - delays.length,
  );
  note(`${label}: received per second`, delays.length / SECONDS);
  note(`${label}: error of the delay, p50, ms`, errors.p50);
  note(`${label}: error of the delay, p99, ms`, errors.p99);
  note(`${label}: the switch's peak memory, MB`, peak);
}

const captureFile = await Deno.makeTempFile({ prefix: "mpcomm-bench-" });
try {
  for (let run = 0; run < Number(runs); run++) {
    for (const rate of [2000, 30_000]) await measure(rate, captureFile);
  }
} finally {
  await Deno.remove(captureFile);
}
writeFigures();
