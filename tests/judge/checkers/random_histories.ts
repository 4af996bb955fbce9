/** Small random histories of every data type: runs of a correct store, some with one wrong result. */

import type { Random } from "../../../src/base/random.ts";
import type { Operation } from "../../../src/judge/history/operation.ts";

export const HISTORY_TYPES = [
  "register",
  "counter",
  "lock",
  "unique appends",
  "ambiguous appends",
  "transactions",
] as const;

export type HistoryType = typeof HISTORY_TYPES[number];

/** Runs the operations one after the other, and gives each an interval around its instant. */
function drawRightHistory(random: Random, type: HistoryType, size: number): Operation[] {
  const next = createStore(random, type);
  const spread = 1 + random.below(5);
  return Array.from({ length: size }, (_, i): Operation => {
    const isAnswered = random.below(8) > 0;
    const fields = next(i, isAnswered || random.chance(0.5));
    const start = i - random.below(spread);
    const end = isAnswered ? i + random.below(spread) : Infinity;
    const result = isAnswered ? fields.result : undefined;
    return {
      client: `c${i}`,
      key: type === "transactions" ? "" : "x",
      ...fields,
      result,
      start,
      end,
    };
  });
}

export function drawHistory(random: Random, type: HistoryType, size: number): Operation[] {
  const history = drawRightHistory(random, type, size);
  if (random.chance(0.3)) return history;
  // Moving an operation to another time is a violation that no single value gives away.
  const index = random.below(size);
  const shift = random.below(size) - index;
  const { start, end } = history[index]!;
  return history.with(index, { ...history[index]!, start: start + shift, end: end + shift });
}

type Store = (
  i: number,
  takesEffect: boolean,
) => Pick<Operation, "op" | "value" | "old" | "result">;

function createStore(random: Random, type: HistoryType): Store {
  const pick = <T>(...items: T[]) => items[random.below(items.length)]!;
  const registers: Record<string, unknown> = {};
  let state: unknown = type === "counter" ? 0 : type.endsWith("appends") ? "" : null;
  const hasCas = random.chance(0.5);
  return (i, takesEffect) => {
    const write = (value: unknown) => takesEffect && (state = value);
    if (type === "transactions") {
      const view = takesEffect ? registers : { ...registers };
      const value = Array.from({ length: 1 + random.below(3) }, () => {
        const key = pick("x", "y", "z");
        return random.chance(0.5)
          ? ["r", key, view[key] ?? null]
          : ["w", key, view[key] = pick(1, 2, 3)];
      });
      return { op: "txn", value };
    }
    if (type === "lock") {
      const op = state === null ? "acquire" : "release";
      if (random.below(6) === 0) {
        return { op: op === "acquire" ? "release" : "acquire", result: false };
      }
      write(op === "acquire" ? "held" : null);
      return { op };
    }
    if (random.below(3) === 0) return { op: "get", value: state };
    if (type === "counter") {
      const value = pick(1, 1, 2, -1);
      write(state as number + value);
      return { op: "add", value };
    }
    const draw = () =>
      type === "register"
        ? pick(1, 2, 3)
        : type === "unique appends"
        ? `<${i}>`
        : pick("a", "b", "ab", "");
    const value = draw();
    if (type !== "register" && (i === 0 || random.below(4) > 0)) {
      write(`${state}${value}`);
      return { op: "append", value };
    }
    if (hasCas && random.chance(0.5)) {
      const old = pick(state, draw());
      const result = old === state;
      if (result) write(value);
      return { op: "cas", old, value, result };
    }
    write(value);
    return { op: "put", value };
  };
}
