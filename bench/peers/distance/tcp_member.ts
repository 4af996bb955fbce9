/**
 * A member of a group that has a plain TCP connection between any two members, and no order: what
 * the same messages cost without one.
 *
 * `deno run -A tcp_member.ts NODE MEMBERS SENDERS BYTES SECONDS`
 *
 * The first SENDERS members send messages of BYTES bytes to all others for so long. No member gets
 * ahead of another by more than the connections hold. Prints one line of JSON when all have arrived.
 */

import { pause } from "../../../src/os/pause.ts";
import { addressOf } from "../machines/machines.ts";

const PORT = 7000;
const FAILURE_TIMEOUT_MS = 10_000;
/** Messages are written and read in parts of about this size. */
const PART_BYTES = 2 ** 16;

const [node = 0, members = 0, senders = 0, payloadBytes = 0, seconds = 0] = Deno.args.map(Number);

const connections = await connect();
const messagesPerPart = Math.ceil(PART_BYTES / payloadBytes);
let bytes = 0;
let firstAt = NaN;
let lastAt = NaN;
await Promise.all([...connections.map(receive), send()]);
const perSecond = bytes / payloadBytes * 1000 / (lastAt - firstAt);
Deno.stdout.writeSync(new TextEncoder().encode(`${JSON.stringify({ node, bytes, perSecond })}\n`));

/** Connects to the members before this one, and waits for those behind it. */
async function connect(): Promise<Deno.TcpConn[]> {
  using listener = Deno.listen({ hostname: addressOf(node), port: PORT });
  const found: Deno.TcpConn[] = [];
  for (let other = 1; other < node; other++) found.push(await reach(addressOf(other)));
  while (found.length < members - 1) found.push(await listener.accept());
  return found;
}

async function reach(hostname: string): Promise<Deno.TcpConn> {
  for (const since = Date.now();;) {
    try {
      return await Deno.connect({ hostname, port: PORT });
    } catch (error) {
      if (Date.now() - since > FAILURE_TIMEOUT_MS) throw error;
      await pause(100);
    }
  }
}

async function send(): Promise<void> {
  const part = new Uint8Array(messagesPerPart * payloadBytes);
  for (const since = Date.now(); node <= senders && Date.now() - since < seconds * 1000;) {
    await Promise.all(connections.map((connection) => writeAll(connection, part)));
    note(part.length);
  }
  await Promise.all(connections.map((connection) => connection.closeWrite()));
}

async function writeAll(connection: Deno.TcpConn, part: Uint8Array): Promise<void> {
  for (let at = 0; at < part.length;) at += await connection.write(part.subarray(at));
}

async function receive(connection: Deno.TcpConn): Promise<void> {
  const part = new Uint8Array(PART_BYTES);
  for (;;) {
    const length = await connection.read(part);
    if (length === null) return;
    note(length);
  }
}

/** Own messages count as the others do. */
function note(length: number): void {
  lastAt = performance.now();
  if (Number.isNaN(firstAt)) firstAt = lastAt;
  bytes += length;
}
