/** The main commands as real processes, for a platform that this machine emulates. */

import assert from "node:assert/strict";
import { ask } from "../cli/nodes.ts";
import { assertClean, type Ending, Program, runsOf } from "../cli/processes.ts";
import { freePorts } from "../free_ports.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

/** An emulated process can be silent for long. */
export const LONG_TIMEOUT = "--failure-timeout 60s";

/** A folder with a `machines.txt`, and the processes that run in it. Disposal kills them. */
export class Workspace implements AsyncDisposable {
  readonly resources = new AsyncDisposableStack();
  readonly folder = `${this.resources.use(new TemporaryFolder())}/my földer`;
  /** The only fixed ports that processes use. */
  readonly ports = freePorts(2);
  readonly #mpcomm: readonly string[];

  /** @param mpcomm The command that starts mpcomm. */
  constructor(mpcomm: readonly string[]) {
    this.#mpcomm = mpcomm;
    Deno.mkdirSync(this.folder);
    this.write("machines.txt", `ada 127.0.0.1:${this.ports[0]}\nben 127.0.0.1:${this.ports[1]}\n`);
  }

  /** Starts any command. */
  spawn(words: readonly string[], options: Deno.CommandOptions = {}): Program {
    const [command, ...args] = words;
    const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = new Deno.Command(command!, { args, cwd: this.folder, ...pipes, ...options });
    return this.resources.use(new Program(words.join(" "), child.spawn(), "SIGKILL"));
  }

  /** Starts mpcomm with these words and `--json`. */
  start(line: string): Program {
    return this.spawn([...this.#mpcomm, ...line.split(" "), "--json"]);
  }

  /** Runs mpcomm, which must exit with this code. */
  async run(line: string, code = 0): Promise<Ending> {
    const ending = await this.start(line).end();
    assert.equal(ending.code, code, `${line}\n${ending.stdout}${ending.stderr}`);
    return ending;
  }

  /** Kills all programs that use `ports`, so that others can take their place. */
  async kill(...programs: Program[]): Promise<void> {
    await Promise.all(programs.map((program) => program[Symbol.asyncDispose]()));
  }

  read(name: string): string {
    return Deno.readTextFileSync(`${this.folder}/${name}`);
  }

  write(name: string, text: string): void {
    Deno.writeTextFileSync(`${this.folder}/${name}`, text);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}

export async function checkLab(space: Workspace): Promise<void> {
  const options = `--peers 2 --messages 5 --order lamport ${LONG_TIMEOUT}`;
  assertClean(runsOf(await space.run(`lab ${options} --out logs --report lab.html`))[0], 10);
  assert.match(space.read("lab.html"), /<\/html>/);
  const names = Array.from(Deno.readDirSync(`${space.folder}/logs/lamport`), ({ name }) => name);
  assert.deepEqual(names.sort(), ["0.jsonl", "1.jsonl", "run.json"]);
}

export async function checkOrderedMulticast(space: Workspace): Promise<void> {
  const { address } = await space.start("manager --listen 127.0.0.1:0").event("listening");
  await Promise.all([0, 1].map(() => space.start(`peer --manager ${address}`).event("listening")));
  const options = `--peers 2 --messages 5 --order lamport ${LONG_TIMEOUT}`;
  await space.run(`compare --manager ${address} ${options} --out logs`);
  assertClean(runsOf(await space.run("compare --logs logs"))[0], 10);
  await space.run("report logs");
  assert.match(space.read("logs/report.html"), /<\/html>/);
}

export async function checkPersistentMulticast(space: Workspace): Promise<void> {
  const address = `127.0.0.1:${space.ports[0]}`;
  const port = space.ports[1];
  for (const [command, text] of [["register", "first"], ["reconnect", "second"]]) {
    const coordinator = space.start(`coordinator --listen ${address} --td 3600 --store store.db`);
    await coordinator.event("listening");
    const ada = space.start(`participant --id ada --log ada.log --coordinator ${address}`);
    assert.equal((await ask(ada, `${command} ${port}`)).event, "ok", ada.stdout);
    await ada.type(`msend ${text}\n`);
    await ada.event("message", (message) => message.text === text);
    assert.match((await space.run("log ada.log")).stdout, new RegExp(text!));
    if (command === "reconnect") break; // Under Wine, a kill takes seconds.
    await space.kill(ada, coordinator);
    space.write("ada.log", `${space.read("ada.log")}9\t20`); // A torn line.
  }
  assert.match(space.read("ada.log"), /\tfirst\n(#.*\n)*2\t.*\tsecond\n/);
}

export async function checkChat(space: Workspace): Promise<void> {
  const [ada, ben] = ["ada", "ben"].map((name) => space.start(`chat ${name}`));
  await ben.event("view", ({ members }) => (members as unknown[]).length === 2);
  await ben.type("grüezi\n");
  await ada.output(/grüezi/);
  await ben.type("/quit\n");
  assert.equal((await ben.end()).code, 0);
  await ada.type("still here\n");
  await ada.output(/still here/);
}

export async function checkDurableGroup(space: Workspace): Promise<void> {
  const start = (name: string) =>
    space.start(`member --machines machines.txt --name ${name} --data ${name} ${LONG_TIMEOUT}`);
  const [ada, ben] = [start("ada"), start("ben")];
  await ada.type('{"multicast":"hello"}\n');
  await ben.event("deliver");
  assert.match((await space.run("member inspect ada", 1)).stderr, /another process|running/);
  await space.kill(ada, ben);
  for (const member of [start("ada"), start("ben")]) {
    await member.output(/hello/);
    await member.event("view");
  }
}

export async function checkTokenRing(space: Workspace): Promise<void> {
  for (let life = 0; life < 2; life++) {
    const [ada, ben] = [space.start("tokenring ada"), space.start("tokenring ben")];
    await Promise.all([ada.event("listening"), ben.event("listening")]);
    await ben.type("start\nlock\n");
    await ben.event("locked");
    if (life === 0) await space.kill(ada, ben);
  }
}

export async function checkGossip(space: Workspace): Promise<void> {
  const ada = space.start("gossip ada");
  await ada.event("listening");
  await space.start("gossip ben --add ada").type("say hello\n");
  await ada.output(/hello/);
}

export async function checkOfflineCommands(space: Workspace): Promise<void> {
  await space.run(
    "simulate order --bug no-tie-break --peers 3 --seed 1 --shrink --save run.json",
    3,
  );
  await space.run("simulate order --replay run.json", 3);
  const put = { client: "a", op: "put", key: "x", value: 1, start: 1, end: 2 };
  const get = { ...put, op: "get", start: 3, end: 4 };
  space.write("history.jsonl", `${JSON.stringify(put)}\r\n${JSON.stringify(get)}\r\n`);
  await space.run("judge history.jsonl");
  await space.run("playground --out playground.html");
  assert.match(space.read("playground.html"), /<\/html>/);
}
