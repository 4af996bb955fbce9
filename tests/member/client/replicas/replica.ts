/** The test replica in TypeScript. `../replicas.ts` describes what it does. */

import { Buffer } from "node:buffer";
import process from "node:process";
import { createInterface } from "node:readline";
import { CallError, joinGroup } from "mpcomm";

let state: unknown = 0;

const files = {
  async writeSnapshot(write: (chunk: string) => Promise<void>) {
    await write("raw\n");
    await write(JSON.stringify(state));
  },
  async readSnapshot(chunks: AsyncIterable<Uint8Array>) {
    state = JSON.parse(Buffer.concat(await Array.fromAsync(chunks)).toString().slice(4));
  },
};

const [, members, , name, , data] = Deno.args;
const group = await joinGroup({
  executable: "mpcomm",
  members: members!,
  name: name!,
  data: data!,
  ...(Deno.env.get("FILES") ? files : {}),
  snapshot: () => state,
  restore: (saved) => state = saved,
  apply({ text, position }) {
    if (text === "refuse") throw new CallError("no");
    if (text === "crash") throw new Error("a bug");
    if (text.startsWith("big ")) return "x".repeat(Number(text.slice(4)));
    if (text.startsWith("set ")) return state = JSON.parse(text.slice(4));
    state = Number(state) + 1;
    return [state, text, position ?? 0];
  },
});

function print(event: object): void {
  process.stdout.write(`${JSON.stringify(event)}\n`);
}

createInterface(process.stdin).on("line", async (line) => {
  const { tag, request, id, timeoutMs } = JSON.parse(line);
  const options = {
    ...(id ? { id } : {}),
    ...(timeoutMs ? { signal: AbortSignal.timeout(timeoutMs) } : {}),
  };
  const outcome = await group.call(request, options).then(
    (result) => ({ result }),
    (error) => ({ code: error instanceof CallError ? error.code : "other" }),
  );
  print({ event: "answer", tag, outcome, position: group.position ?? 0 });
});

try {
  for await (const { type } of group) if (type === "ready") print({ event: "ready" });
} catch (error) {
  print({ event: "failed", reason: String(error) });
}
