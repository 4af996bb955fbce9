/**
 * The CPU time and peak memory of `mpcomm judge` for large Jepsen histories in EDN, by model. Each
 * history is judged as a correct store produces it, and with one stale operation near its end.
 *
 * `deno run -A bench/histories.ts [OPERATIONS] [MODEL,...] [EXECUTABLE]`, by default a million
 * operations of every model. It needs GNU time.
 *
 * Transactions, or explaining a lock's violation, take several times as long as other histories.
 */

import { fileURLToPath } from "node:url";
import { Random } from "../src/base/random.ts";
import { write } from "./peers/output.ts";

/** The function of a call, and the values of its two events, in EDN. */
interface Call {
  readonly f: string;
  readonly argument: string;
  readonly result: string;
}

/** Applies the next operation to a store. A stale one misses an earlier write. */
type Store = (index: number, isStale: boolean) => Call;

const CLIENTS = 10;
/** Where values grow with each write, a key is retired after this many operations. */
const OPERATIONS_PER_KEY = 40;

const STORES: Readonly<Record<string, (random: Random) => Store>> = {
  "register": (random) => {
    const values = ["nil"];
    return (index, isStale) => {
      if (isStale || random.chance(0.5)) {
        return { f: ":read", argument: "nil", result: values.at(isStale ? -30 : -1)! };
      }
      values.push(`${index}`);
      return { f: ":write", argument: `${index}`, result: `${index}` };
    };
  },
  "mutex": () => {
    let isHeld = false;
    return (_, isStale) => {
      isHeld = isStale || !isHeld;
      return { f: isHeld ? ":acquire" : ":release", argument: "nil", result: "nil" };
    };
  },
  "counter": (random) => {
    let sum = 0;
    return (_, isStale) => {
      if (isStale || random.chance(0.5)) {
        return { f: ":read", argument: "nil", result: `${isStale ? sum - 30 : sum}` };
      }
      sum++;
      return { f: ":add", argument: "1", result: "1" };
    };
  },
  "kv": (random) => {
    const texts: string[] = [];
    return (index, isStale) => {
      const key = Math.floor(index / OPERATIONS_PER_KEY);
      const f = (name: string) => `${name}, :key ${key}`;
      if (isStale || random.chance(0.5)) {
        return { f: f(":get"), argument: "nil", result: `"${isStale ? "" : texts[key] ?? ""}"` };
      }
      const text = `${index % OPERATIONS_PER_KEY} `;
      texts[key] = (texts[key] ?? "") + text;
      return { f: f(":append"), argument: `"${text}"`, result: `"${text}"` };
    };
  },
  "multi-register": (random) => transactions(random, ":w", () => 0),
  "rw-register": (random) => transactions(random, ":w", () => 0),
  "list-append": (random) =>
    transactions(random, ":append", (index) => 10 * Math.floor(index / OPERATIONS_PER_KEY)),
};

/** Transactions that read one of ten keys and write another. */
function transactions(random: Random, kind: string, firstKey: (index: number) => number): Store {
  const writes = new Map<number, number[]>();
  return (index, isStale) => {
    const readKey = firstKey(index - (isStale ? OPERATIONS_PER_KEY : 0)) + random.below(10);
    const writeKey = firstKey(index) + random.below(10);
    const seen = writes.get(readKey) ?? [];
    const value = kind === ":w"
      ? seen.at(isStale ? -20 : -1) ?? "nil"
      : `[${isStale ? "" : seen.join(" ")}]`;
    writes.getOrInsert(writeKey, []).push(index + 1);
    const steps = (read: unknown) => `[[:r ${readKey} ${read}] [${kind} ${writeKey} ${index + 1}]]`;
    return { f: ":txn", argument: steps("nil"), result: steps(value) };
  };
}

/** Yields the events. Each call takes effect when it is invoked, and completes some time later. */
function* generateEvents(model: string, count: number, hasStale: boolean): Generator<string> {
  const random = new Random(1);
  const store = STORES[model]!(random);
  const staleIndex = hasStale ? count - 2 * OPERATIONS_PER_KEY - 1 : -1;
  const openCalls = new Map<number, Call>();
  for (let index = 0; index < count || openCalls.size > 0;) {
    const process = random.below(CLIENTS);
    const call = openCalls.get(process);
    if (call !== undefined) {
      openCalls.delete(process);
      yield `{:process ${process}, :type :ok, :f ${call.f}, :value ${call.result}}\n`;
    } else if (index < count) {
      const next = store(index, index++ === staleIndex);
      openCalls.set(process, next);
      yield `{:process ${process}, :type :invoke, :f ${next.f}, :value ${next.argument}}\n`;
    }
  }
}

const [
  count = "1000000",
  models = Object.keys(STORES).join(),
  executable = fileURLToPath(new URL("../dist/mpcomm", import.meta.url)),
] = Deno.args;

const file = await Deno.makeTempFile({ suffix: ".edn" });
try {
  write("| model | stale | MiB of EDN | verdict | CPU s | peak MiB |");
  write("| --- | --- | --- | --- | --- | --- |");
  for (const model of models.split(",")) {
    for (const hasStale of [false, true]) {
      await Deno.writeTextFile(file, [...generateEvents(model, Number(count), hasStale)].join(""));
      const args = ["-f", "%U %S %M", executable, "judge", "--json", "--model", model, file];
      const { stdout, stderr } = await new Deno.Command("/usr/bin/time", { args }).output();
      const { outcome } = JSON.parse(new TextDecoder().decode(stdout));
      const usage = new TextDecoder().decode(stderr).trim().split("\n").at(-1)!;
      const [userS, systemS, peakKiB] = usage.split(" ").map(Number);
      const sizeMiB = (await Deno.stat(file)).size / 2 ** 20;
      const figures = [(userS! + systemS!).toFixed(1), (peakKiB! / 1024).toFixed(0)];
      write(
        `| ${
          [model, hasStale ? "yes" : "no", sizeMiB.toFixed(0), outcome, ...figures].join(" | ")
        } |`,
      );
    }
  }
} finally {
  await Deno.remove(file);
}
