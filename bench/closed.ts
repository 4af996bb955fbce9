/**
 * What it costs to close a group: the same measurements with and without a secret, in one run, taking
 * turns; beside them corosync with `crypto_cipher: aes256` and `crypto_hash: sha256`, and without.
 *
 * `deno run -A bench/closed.ts [--runs 5] [--only corosync,mpcomm]`
 */

import { parseArgs } from "node:util";
import { Initiator, respond } from "../src/codec/encryption/noise.ts";
import { Authenticator } from "../src/net/authenticator.ts";
import { newSecret, readSecretFile } from "../src/net/secret_file.ts";
import { selfCommand } from "../src/os/self_command.ts";
import { RequestStream } from "../src/participant/host/request_stream.ts";
import { corosync } from "./peers/corosync.ts";
import { installed } from "./peers/installed.ts";
import { type Contender, type Measurement, median, type Result } from "./peers/measurement.ts";
import { MEASUREMENTS } from "./peers/measurements.ts";
import { mpcomm } from "./peers/mpcomm.ts";
import { complain, table, write } from "./peers/output.ts";
import { linesOf } from "./peers/persistent/lines.ts";
import { freePort } from "./peers/persistent/measurement.ts";

/** A line of the table, and how closed and open groups compare in it. */
interface Line {
  readonly what: string;
  readonly mark: string;
  readonly compare: (closed: number, open: number) => string;
  /** Measures one after the other: a closed group, and an open one. */
  readonly measure: (isClosed: boolean) => Promise<number>;
}

const { values: { runs, only } } = parseArgs({
  options: {
    runs: { type: "string", default: "5" },
    only: { type: "string", default: "corosync,mpcomm" },
  },
});

const share = (closed: number, open: number) => `${(100 * closed / open).toFixed(0)} %`;
const difference = (closed: number, open: number) => `${(closed - open).toFixed(0)} µs more`;

const folder = await Deno.makeTempDir({ prefix: "closed_" });
const secretFile = `${folder}/group.key`;
await Deno.writeTextFile(secretFile, newSecret(null), { mode: 0o600 });
try {
  const systems = await installed(only.split(","));
  const lines = [
    ...(systems.includes("mpcomm") ? ownLines() : []),
    ...(systems.includes("corosync") ? await corosyncLines() : []),
  ];
  const results = lines.map(() => ({ closed: [] as number[], open: [] as number[] }));
  for (let run = 1; run <= Number(runs); run++) {
    for (const [i, line] of lines.entries()) {
      complain(`run ${run} of ${runs}: ${line.what}`);
      // The variant that runs first finds the machine's caches cold.
      for (const isClosed of run % 2 === 0 ? [true, false] : [false, true]) {
        results[i]![isClosed ? "closed" : "open"].push(await line.measure(isClosed));
      }
    }
  }
  table(
    ["", "mark", "open", "closed", "closed beside open"],
    lines.map(({ what, mark, compare }, i) => {
      const { closed, open } = results[i]!;
      return [what, mark, range(open), range(closed), compare(median(closed), median(open))];
    }),
  );
  write(
    `\nA sealed handshake, both sides together: ${handshakeMs().toFixed(2)} ms of CPU (under 2)`,
  );
} finally {
  await Deno.remove(folder, { recursive: true });
}

function ownLines(): Line[] {
  const open = mpcomm({ warmUp: 2 })[0]!;
  const closed = mpcomm({ warmUp: 2, secretFile })[0]!;
  const of = (measurement: Measurement, value: (result: Result) => number) => (isClosed: boolean) =>
    measured(isClosed ? closed : open, measurement, value);
  const rate = ({ perSecond }: Result) => perSecond;
  return [
    {
      what: "messages a second, 1000 B",
      mark: "at least 85 %",
      compare: share,
      measure: of({ ...MEASUREMENTS.large, messages: 60_000 }, rate),
    },
    {
      what: "messages a second, 64 B",
      mark: "at least 90 %",
      compare: share,
      measure: of(MEASUREMENTS.small, rate),
    },
    {
      what: "one after the other: own delivery p50, µs",
      mark: "at most 25 µs more",
      compare: difference,
      measure: of(MEASUREMENTS.one, ({ p50Us }) => p50Us),
    },
    {
      what: "persistent acknowledgements a second",
      mark: "at least 90 %",
      compare: share,
      measure: acknowledgements,
    },
  ];
}

async function corosyncLines(): Promise<Line[]> {
  // On few processors, this is the fastest way.
  const fastest = (contenders: readonly Contender[]) => contenders.at(-1)!;
  const open = fastest(await corosync(folder));
  const closed = fastest(await corosync(folder, true));
  return [MEASUREMENTS.large, MEASUREMENTS.small].map((measurement) => ({
    what: `corosync: messages a second, ${measurement.payloadBytes} B`,
    mark: "",
    compare: share,
    measure: (isClosed) =>
      measured(isClosed ? closed : open, measurement, ({ perSecond }) => perSecond),
  }));
}

async function measured(
  contender: Contender,
  measurement: Measurement,
  value: (result: Result) => number,
): Promise<number> {
  const [outcome] = await contender.measure([measurement]);
  if (typeof outcome !== "object") throw new Error(`${measurement.name}: ${outcome}`);
  return value(outcome);
}

/** So many messages of 100 B, sent at once over one connection, to a coordinator with three participants. */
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

function range(values: readonly number[]): string {
  const [mid, min, max] = [median(values), Math.min(...values), Math.max(...values)]
    .map((value) => Math.round(value).toLocaleString("en-US"));
  return `${mid} (${min}-${max})`;
}
