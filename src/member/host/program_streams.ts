/**
 * Opens the streams between a program and its member.
 *
 * Deno serves its standard streams from other threads, which costs 35 µs per round trip and blocks
 * when a pipe is full. Node.js sockets take 20 µs and buffer instead of blocking. These sockets
 * make the pipes non-blocking, which only affects this process: each end of a pipe has its own
 * flag.
 */

import { existsSync, fstatSync, lstatSync } from "node:fs";
import { createServer, Socket } from "node:net";
import process from "node:process";
import { type Readable, Writable } from "node:stream";
import { makeSocketFolder } from "../../os/files.ts";

export interface ProgramStreams {
  readonly input: Readable;
  readonly output: Writable;
}

/**
 * Opens stdin and stdout, or waits for a program to connect to the Unix socket at `path`. Returns
 * null if `stop` is aborted first.
 *
 * @throws {Error} with a one-line message that names the path, if the socket can't be created.
 */
export async function openStreams(
  path: string | undefined,
  stop: AbortSignal,
): Promise<ProgramStreams | null> {
  if (path !== undefined) {
    if (await isStaleSocket(path)) await Deno.remove(path);
    return await acceptConnection(path, stop);
  }
  if (Deno.build.os === "windows") return { input: process.stdin, output: threadedStdout() };
  return {
    input: isPipe(0) ? new Socket({ fd: 0, readable: true, writable: false }) : process.stdin,
    output: isPipe(1) ? new Socket({ fd: 1, readable: false, writable: true }) : process.stdout,
  };
}

/** Windows can't make an inherited pipe non-blocking, so another thread waits for the program. */
function threadedStdout(): Writable {
  const writeAll = async (bytes: Uint8Array) => {
    for (let offset = 0; offset < bytes.length;) {
      offset += await Deno.stdout.write(bytes.subarray(offset));
    }
  };
  return new Writable({
    write: (bytes, _encoding, done) => writeAll(bytes).then(() => done(), done),
  });
}

function isPipe(fd: number): boolean {
  const file = fstatSync(fd);
  return file.isFIFO() || file.isSocket();
}

/**
 * Returns whether the path is a socket left behind by a killed process. A live member accepts only
 * one connection, so this function probes with a datagram instead of connecting. On Linux, the send
 * fails with ECONNREFUSED if nothing is listening, and with EPROTOTYPE otherwise.
 */
async function isStaleSocket(path: string): Promise<boolean> {
  if (!existsSync(path) || !lstatSync(path).isSocket()) return false;
  const probeName = "probe";
  const folder = makeSocketFolder(probeName.length);
  try {
    const socket = Deno.listenDatagram({ transport: "unixpacket", path: `${folder}/${probeName}` });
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

/** Messages for errors that are specific to socket paths. */
const SOCKET_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  EADDRINUSE: "there is already a file with this name",
  EINVAL: "the path is too long for a socket",
};

async function acceptConnection(path: string, stop: AbortSignal): Promise<ProgramStreams | null> {
  if (stop.aborted) return null;
  // A program may keep reading after it has closed its output.
  const server = createServer({ allowHalfOpen: true });
  server.maxConnections = 1; // Refuse concurrent connections.
  const { promise, resolve, reject } = Promise.withResolvers<Socket | null>();
  server.on("connection", resolve);
  server.on("error", reject);
  stop.addEventListener("abort", () => resolve(null), { once: true });
  let created: string | undefined;
  server.listen(path, () => created = identify(path));
  try {
    const socket = await promise;
    return socket && { input: socket, output: socket };
  } catch (error) {
    const { code, message } = error as Error & { readonly code?: string };
    throw new Error(`Can't listen at ${path}: ${SOCKET_ERROR_MESSAGES[code ?? ""] ?? message}`);
  } finally {
    // Closing also removes whatever is at the path, which may be another file by now.
    if (created === undefined || identify(path) === created) server.close();
    else server.unref();
  }
}

/** Returns what tells a socket file from another one at its path, or "" if there is none. */
function identify(path: string): string {
  if (Deno.build.os === "windows") return ""; // A named pipe has no file.
  const info = lstatSync(path, { throwIfNoEntry: false });
  return info?.isSocket() ? `${info.ino}` : "";
}
