/**
 * The streams between a program and its member.
 *
 * Deno reads and writes its standard streams in other threads, which takes 35 µs there and back, and blocks
 * when a pipe is full. Node.js' sockets do neither: 20 µs, and what isn't read waits. They make pipes
 * non-blocking, which only this process notices: each end of a pipe has its own flag.
 *
 * @module
 */

import { existsSync, fstatSync, lstatSync } from "node:fs";
import { createServer, Socket } from "node:net";
import process from "node:process";
import type { Readable, Writable } from "node:stream";
import { makeSocketFolder } from "../../core/host/files.ts";

/** Both directions. */
export interface ProgramStreams {
  readonly input: Readable;
  readonly output: Writable;
}

/**
 * Opens stdin and stdout, or waits for a program at a Unix socket with this path. Returns null if it is
 * stopped before one comes.
 *
 * @throws {Error} in one line that names the path, if nobody can connect there.
 */
export async function openStreams(
  path: string | undefined,
  stop: AbortSignal,
): Promise<ProgramStreams | null> {
  if (path !== undefined) {
    if (await isForsaken(path)) await Deno.remove(path);
    return await acceptOne(path, stop);
  }
  return {
    input: isPipe(0) ? new Socket({ fd: 0, readable: true, writable: false }) : process.stdin,
    output: isPipe(1) ? new Socket({ fd: 1, readable: false, writable: true }) : process.stdout,
  };
}

function isPipe(fd: number): boolean {
  const file = fstatSync(fd);
  return file.isFIFO() || file.isSocket();
}

/** Whether a process listened there that was killed. To connect would take the place of a program that
 * somebody waits for; a datagram isn't taken, and shows whether anybody is there: Linux answers
 * ECONNREFUSED, or else EPROTOTYPE. */
async function isForsaken(path: string): Promise<boolean> {
  if (!existsSync(path) || !lstatSync(path).isSocket()) return false;
  const name = "probe";
  const folder = makeSocketFolder(name.length);
  try {
    const socket = Deno.listenDatagram({ transport: "unixpacket", path: `${folder}/${name}` });
    try {
      await socket.send(new Uint8Array(), { transport: "unixpacket", path });
      return false;
    } catch (error) {
      return error instanceof Deno.errors.ConnectionRefused;
    } finally {
      socket.close();
    }
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** What else can be wrong with a path. */
const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "there is already a file with this name",
  EINVAL: "the path is too long for a socket",
};

async function acceptOne(path: string, stop: AbortSignal): Promise<ProgramStreams | null> {
  if (stop.aborted) return null;
  // A program that has said all may still read.
  const server = createServer({ allowHalfOpen: true });
  server.maxConnections = 1; // Others that come at the same moment are turned away.
  const { promise, resolve, reject } = Promise.withResolvers<Socket | null>();
  server.on("connection", resolve);
  server.on("error", reject);
  stop.addEventListener("abort", () => resolve(null), { once: true });
  server.listen(path);
  try {
    const socket = await promise;
    return socket && { input: socket, output: socket };
  } catch (error) {
    const { code, message } = error as Error & { readonly code?: string };
    throw new Error(`Can't listen at ${path}: ${REASONS[code ?? ""] ?? message}`);
  } finally {
    server.close(); // Removes the path, too.
  }
}
