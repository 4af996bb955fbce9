/**
 * Measures what encryption costs: open and closed groups take turns, with mpcomm and with corosync
 * (`crypto_cipher: aes256`, `crypto_hash: sha256`). Needs root.
 *
 * `deno run -A bench/closed.ts [--runs 3] [--only corosync,mpcomm]`
 *
 * Ordered multicast runs as in `side_by_side.ts`, with an MTU of 1500.
 */

import { parseArgs } from "node:util";
import { Initiator, respond } from "../src/codec/encryption/noise.ts";
import { Authenticator } from "../src/net/authenticator.ts";
import { newSecret, readSecretFile } from "../src/net/secret_file.ts";
import { selfCommand } from "../src/os/self_command.ts";
import { RequestStream } from "../src/participant/host/request_stream.ts";
import { installed } from "./peers/installed.ts";
import { enterNamespaces } from "./peers/machines/machines.ts";
import { median } from "./peers/measurement.ts";
import { MEASUREMENTS } from "./peers/measurements.ts";
import { corosync, mpcomm } from "./peers/ordered/contenders.ts";
import { type Contender, measure } from "./peers/ordered/course.ts";
import { advantage, type Better, complain, medianAndRange, table, write } from "./peers/output.ts";
import { linesOf } from "./peers/persistent/lines.ts";
import { freePort } from "./peers/persistent/measurement.ts";

/** Something to run with and without encryption. */
interface Experiment {
  readonly name: string;
  readonly rows: readonly { readonly what: string; readonly better: Better }[];
  /** Returns a value for each row. */
  readonly measure: (isClosed: boolean) => Promise<number[]>;
}

const { values: options } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    only: { type: "string", default: "corosync,mpcomm" },
  },
});
const runs = Number(options.runs);
const systems = options.only.split(",");
const isKnown = systems.every((name) => name === "corosync" || name === "mpcomm");
if (!(Number.isInteger(runs) && runs > 0 && isKnown)) {
  complain("usage: closed.ts [--runs N] [--only corosync,mpcomm]");
  Deno.exit(2);
}

await enterNamespaces();
const folder = await Deno.makeTempDir({ prefix: "closed_" });
const secretFile = `${folder}/group.key`;
const keyFile = `${folder}/authkey`;
try {
  await Deno.writeTextFile(secretFile, newSecret(null), { mode: 0o600 });
  await Deno.writeFile(keyFile, crypto.getRandomValues(new Uint8Array(256)));
  await compare(experimentsOf(await installed(systems)));
} finally {
  await Deno.remove(folder, { recursive: true });
}
Deno.exit(0);

async function compare(experiments: readonly Experiment[]): Promise<void> {
  const results = experiments.map(() => ({ closed: [] as number[][], open: [] as number[][] }));
  for (let run = 1; run <= runs; run++) {
    for (const [i, experiment] of experiments.entries()) {
      // The variant that runs first finds the machine's caches cold.
      for (
        const kind of run % 2 === 0 ? ["closed", "open"] as const : ["open", "closed"] as const
      ) {
        complain(`run ${run} of ${runs}: ${experiment.name}, ${kind}`);
        results[i]![kind].push(await experiment.measure(kind === "closed"));
      }
    }
  }
  table(
    ["", "open", "closed", "ratio"],
    experiments.flatMap(({ name, rows }, i) =>
      rows.map(({ what, better }, row) => {
        const open = results[i]!.open.map((values) => values[row]!);
        const closed = results[i]!.closed.map((values) => values[row]!);
        const ratio = advantage(median(closed), median(open), better);
        return [`${name}, ${what}`, medianAndRange(open), medianAndRange(closed), ratio];
      })
    ),
  );
  write("\nA ratio below 1 means that the closed group is slower, for times too.");
  write(`A handshake takes ${handshakeMs().toFixed(2)} ms of CPU, both sides together.`);
}

function experimentsOf(systems: readonly string[]): Experiment[] {
  const persistent: Experiment = {
    name: "persistent multicast",
    rows: [{ what: "acknowledgements/s", better: "higher" }],
    measure: async (isClosed) => [await acknowledgements(isClosed)],
  };
  const ours = [ordered(mpcomm("lamport"), mpcomm("lamport", { secretFile })), persistent];
  return [
    ...(systems.includes("mpcomm") ? ours : []),
    ...(systems.includes("corosync") ? [ordered(corosync(), corosync({ keyFile }))] : []),
  ];
}

function ordered(open: Contender, closed: Contender): Experiment {
  const measurements = [MEASUREMENTS.small, MEASUREMENTS.large, MEASUREMENTS.one];
  return {
    name: open.system,
    rows: measurements.map(({ name, of }) =>
      of === "rate"
        ? { what: `${name}: messages/s`, better: "higher" }
        : { what: `${name}: p50, µs`, better: "lower" }
    ),
    async measure(isClosed) {
      const outcomes = await measure(isClosed ? closed : open, measurements);
      return outcomes.map((outcome, i) => {
        if (typeof outcome !== "object") throw new Error(`${measurements[i]!.name}: ${outcome}`);
        return measurements[i]!.of === "rate" ? outcome.perSecond : outcome.p50Us;
      });
    },
  };
}

/** The rate of pipelined 100-byte messages to a coordinator with three participants, on loopback. */
async function acknowledgements(isClosed: boolean): Promise<number> {
  const work = await Deno.makeTempDir({ dir: folder });
  const port = freePort();
  const coordinator = `127.0.0.1:${port}`;
  const secret = isClosed ? ["--secret-file", secretFile] : [];
  const start = async (args: readonly string[], event: string) => {
    const { command, args: words } = selfCommand([...args, ...secret, "--json", "--quiet"]);
    const options = { stdin: "piped", stdout: "piped", stderr: "inherit" } as const;
    const child = new Deno.Command(command, { args: words, ...options }).spawn();
    const isReady = Promise.withResolvers<void>();
    // It would end if nobody read on.
    void (async () => {
      for await (const line of linesOf(child.stdout)) {
        if (JSON.parse(line).event === event) isReady.resolve();
      }
    })();
    await isReady.promise;
    return child;
  };
  const listen = ["--listen", coordinator, "--td", "3600", "--store", `${work}/messages.db`];
  const children = [await start(["coordinator", ...listen], "listening")];
  for (const id of ["a", "b", "c"]) {
    const words = ["--id", id, "--log", `${work}/${id}.log`, "--coordinator", coordinator];
    children.push(await start(["participant", ...words, "--exec", "register"], "connected"));
  }
  const authenticator = isClosed ? new Authenticator(await readSecretFile(secretFile)) : undefined;
  const stream = new RequestStream({ host: "127.0.0.1", port }, { authenticator });
  const payload = new Uint8Array(100).fill(65);
  const send = async (count: number, prefix: string) => {
    const answers: Promise<unknown>[] = [];
    for (let i = 0; i < count; i++) {
      await stream.waitForCapacity();
      answers.push(stream.send({ type: "msend", request: `${prefix}-${i}`, id: "a", payload }));
    }
    await Promise.all(answers);
  };
  await send(20_000, "warm");
  const since = performance.now();
  await send(60_000, "timed");
  const perSecond = 60_000 / (performance.now() - since) * 1000;
  await stream.close();
  for (const child of children.toReversed()) {
    child.kill("SIGKILL");
    await child.status;
  }
  return perSecond;
}

function handshakeMs(): number {
  const secret = new Uint8Array(32);
  const shake = () => {
    const initiator = new Initiator(secret);
    initiator.finish(respond(secret, initiator.message)!.message);
  };
  for (let i = 0; i < 500; i++) shake();
  const since = performance.now();
  for (let i = 0; i < 500; i++) shake();
  return (performance.now() - since) / 500;
}
