/** The part of `examples/14_store/store.py` that the kill -9 campaign uses, in TypeScript. */

import process from "node:process";
import { parseArgs } from "node:util";
import { joinGroup } from "mpcomm";

const text = { type: "string" } as const;
const { values: options, positionals: [address] } = parseArgs({
  options: { name: text, members: text, data: text },
  allowPositionals: true,
});

let state = { changes: 0, entries: {} as Record<string, { version: number; value: string }> };

const group = await joinGroup({
  ...options,
  executable: "mpcomm",
  snapshot: () => state,
  restore: (saved) => state = saved,
  apply({ text }): { status: number; version?: number; value?: string } {
    const { method, key, value, match } = JSON.parse(text);
    const entry = state.entries[key];
    if (method === "GET") return { status: entry ? 200 : 404, ...entry };
    if (match !== null && match !== `${entry?.version ?? 0}`) return { status: 412 };
    const version = ++state.changes;
    if (method === "PUT") state.entries[key] = { version, value };
    else delete state.entries[key];
    return { status: 204, version };
  },
});

const [hostname, port] = address.split(":");
Deno.serve({ hostname, port: Number(port), onListen() {} }, async (request) => {
  if (!group.isReady) return new Response("", { status: 503 });
  const { method, url, headers } = request;
  const match = headers.has("if-none-match") ? "0" : headers.get("if-match");
  try {
    const call = { method, key: new URL(url).pathname, value: await request.text(), match };
    const id = method === "GET" ? undefined : crypto.randomUUID();
    const { status, version, value } = await group.call(JSON.stringify(call), { id });
    return new Response(value, { status, headers: { etag: `${version}` } });
  } catch {
    return new Response("", { status: 504 });
  }
});

for await (const event of group) {
  if (event.type === "view") process.stdout.write(`Replicas: ${event.members.join(" ")}\n`);
}
