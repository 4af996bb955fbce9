/** The files of `CopyDetector` on a simulated disk. */

import type { SentinelFolder } from "../../protocol/durable/copy_detector.ts";

export class SimulatedSentinels implements SentinelFolder {
  #files = new Map<string, { readonly inode: number; readonly text: string }>();
  #syncedFiles = new Map(this.#files);
  #lastInode = 0;

  listFiles(): string[] {
    return [...this.#files.keys()];
  }

  has(name: string): boolean {
    return this.#files.has(name);
  }

  hasContent(name: string, text: string): boolean {
    return this.#files.get(name)?.text === text;
  }

  identify(name: string): string {
    return String(this.#files.get(name)?.inode ?? "");
  }

  write(name: string, text: string): void {
    this.#files.set(name, { inode: this.#files.get(name)?.inode ?? ++this.#lastInode, text });
  }

  rename(from: string, to: string): void {
    const file = this.#files.get(from)!;
    this.remove(from);
    this.#files.set(to, file);
  }

  remove(name: string): void {
    this.#files.delete(name);
  }

  sync(): void {
    this.#syncedFiles = new Map(this.#files);
  }

  losePower(): void {
    this.#files = new Map(this.#syncedFiles);
  }

  /** Returns a copy below the file system, which keeps the inodes. */
  clone(): SimulatedSentinels {
    const clone = new SimulatedSentinels();
    clone.#files = new Map(this.#files);
    clone.#lastInode = this.#lastInode;
    clone.sync();
    return clone;
  }

  /** Copies the files as `cp` does, and returns the target. */
  copyTo(target: SimulatedSentinels): SimulatedSentinels {
    target.#lastInode = Math.max(target.#lastInode, this.#lastInode);
    for (const [name, { text }] of this.#files) target.write(name, text);
    target.sync();
    return target;
  }
}
