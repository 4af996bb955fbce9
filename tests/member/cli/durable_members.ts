/** Real `mpcomm member --data` processes with one-letter names, each with its own directory. */

import type { RunningProcess, StartOptions } from "../../cli/processes.ts";
import { freePorts } from "../../free_ports.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { Members, untilView } from "./member_processes.ts";

export class DurableMembers implements AsyncDisposable {
  readonly #members: Members;
  readonly folder = new TemporaryFolder();
  readonly file = `${this.folder}/machines.txt`;

  constructor(names: string) {
    const ports = freePorts(names.length);
    const lines = [...names].map((name, i) => `${name} 127.0.0.1:${ports[i]}\n`);
    Deno.writeTextFileSync(this.file, lines.join(""));
    this.#members = new Members(["--machines", this.file]);
  }

  directory(name: string): string {
    return `${this.folder}/${name}`;
  }

  start(name: string, words: readonly string[] = [], options: StartOptions = {}): RunningProcess {
    return this.#members.start(name, ["--data", this.directory(name), ...words], options);
  }

  startInMemory(name: string): RunningProcess {
    return this.#members.start(name);
  }

  /** Starts members, and resolves when they are a view of their own. */
  async startView(names: string, words: readonly string[] = []): Promise<RunningProcess[]> {
    const members = [...names].map((name) => this.start(name, words));
    await Promise.all(members.map((member) => untilView(member, names)));
    return members;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#members[Symbol.asyncDispose]();
    this.folder[Symbol.dispose]();
  }
}
