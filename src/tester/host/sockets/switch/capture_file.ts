/** Writes IP packets to a file for Wireshark or tcpdump; see pcap-savefile(5). */

import { Buffer } from "node:buffer";
import type { Millis } from "../../../../base/process.ts";
import { describeFileError } from "../../../../os/files.ts";

const MAX_CAPTURE_BYTES = 128 * 2 ** 20;
const BUFFER_BYTES = 65_536;

const MAGIC = 0xa1b2_c3d4;
const VERSION_2_4 = 0x0004_0002;
const SNAPSHOT_BYTES = 65_535;
const LINKTYPE_RAW = 101;
const PACKET_HEADER_BYTES = 16;

/** The constructor and the methods throw an error that names the file if it can't be written. */
export class CaptureFile {
  readonly #path: string;
  readonly #maxBytes: number;
  readonly #buffer = Buffer.alloc(BUFFER_BYTES);
  /** It stays open until the switch exits, because a sandbox hides the path. */
  #file: Deno.FsFile | undefined;
  #bufferedBytes = 0;
  #writtenBytes = 0;
  #hitLimit = false;

  constructor(path: string, maxBytes = MAX_CAPTURE_BYTES) {
    this.#path = path;
    this.#maxBytes = maxBytes;
    this.#appendWords(MAGIC, VERSION_2_4, 0, 0, SNAPSHOT_BYTES, LINKTYPE_RAW);
    this.flush();
  }

  /** Whether the file ends early. */
  get hitLimit(): boolean {
    return this.#hitLimit;
  }

  add(packet: Uint8Array, unixMs: Millis): void {
    const neededBytes = this.#bufferedBytes + PACKET_HEADER_BYTES + packet.length;
    this.#hitLimit ||= this.#writtenBytes + neededBytes > this.#maxBytes;
    if (this.#hitLimit) return;
    if (neededBytes > BUFFER_BYTES) this.flush();
    const micros = Math.floor(1000 * unixMs);
    this.#appendWords(Math.floor(micros / 1e6), micros % 1e6, packet.length, packet.length);
    this.#buffer.set(packet, this.#bufferedBytes);
    this.#bufferedBytes += packet.length;
  }

  flush(): void {
    const bytes = this.#buffer.subarray(0, this.#bufferedBytes);
    try {
      this.#file ??= Deno.createSync(this.#path);
      for (let at = 0; at < bytes.length;) at += this.#file.writeSync(bytes.subarray(at));
    } catch (error) {
      throw new Error(`Cannot write ${this.#path}: ${describeFileError(error)}`, { cause: error });
    }
    this.#writtenBytes += bytes.length;
    this.#bufferedBytes = 0;
  }

  #appendWords(...words: number[]): void {
    for (const word of words) {
      this.#bufferedBytes = this.#buffer.writeUint32LE(word, this.#bufferedBytes);
    }
  }
}
