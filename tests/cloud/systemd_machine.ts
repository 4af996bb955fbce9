/**
 * A small machine with a real systemd, as a root in namespaces of its own: what it starts, restarts and
 * locks in is what a VM would. Its network is a loopback of its own.
 */

import { fileURLToPath } from "node:url";
import { basename, dirname, join } from "node:path";
import { HAS_PERMISSIONS, NO_PERMISSIONS } from "../permissions.ts";
import { BOUND_MS, inTime, poll } from "../waiter.ts";

const SCRIPT = fileURLToPath(new URL("systemd_machine.sh", import.meta.url));

const LOOK_AGAIN_MS = 50;

/** The units of systemd itself that ours are ordered by; of the journal, the real ones. */
const TARGETS = [
  "basic",
  "multi-user",
  "network-online",
  "shutdown",
  "sockets",
  "sysinit",
  "umount",
];
const JOURNAL = ["systemd-journald.service", "systemd-journald.socket"];
const SYSTEM_UNITS = "/usr/lib/systemd/system";

/** What a command on the machine came to. */
export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A machine that has started. */
export class SystemdMachine implements AsyncDisposable {
  readonly #pid: number;
  readonly #remains: AsyncDisposableStack;

  /**
   * Starts one.
   *
   * @param files What is on it, below `/`.
   * @param executable What its `/usr/local/bin/mpcomm` is.
   * @throws {Error} if it can't be started here.
   */
  static async boot(
    files: Readonly<Record<string, string>>,
    executable: string,
  ): Promise<SystemdMachine> {
    const folder = await Deno.makeTempDir({ prefix: "mpcomm-machine-" });
    await using failed = new AsyncDisposableStack();
    failed.defer(() => Deno.remove(folder, { recursive: true }));
    const child = await start(folder, { ...await basicFiles(), ...files }, executable);
    failed.defer(() => end(child));
    const pid = await firstProcess(child);
    return new SystemdMachine(pid, failed.move());
  }

  private constructor(pid: number, remains: AsyncDisposableStack) {
    this.#pid = pid;
    this.#remains = remains;
  }

  /** Words that, in front of a command, run it in the machine's network, but on this one's files. */
  get network(): readonly string[] {
    return ["nsenter", "--target", String(this.#pid), "--net", "--"];
  }

  /** Words that run a command on it. */
  inside(words: readonly string[]): readonly string[] {
    const namespaces = [
      "--mount",
      "--pid",
      "--net",
      "--uts",
      "--ipc",
      "--cgroup",
      "--root",
      "--wd",
    ];
    const path = "PATH=/usr/local/bin:/usr/bin:/usr/sbin";
    return [
      ...["nsenter", "--target", String(this.#pid), ...namespaces, "--"],
      ...["env", "-i", path, ...words],
    ];
  }

  /** Runs a command on it. */
  async run(...words: string[]): Promise<Outcome> {
    const [command, ...args] = this.inside(words);
    const { code, stdout, stderr } = await new Deno.Command(command!, { args, stdin: "null" })
      .output();
    const decoder = new TextDecoder();
    return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
  }

  /** Runs a command that has to succeed, and returns what it printed. */
  async do(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...words);
    if (code === 0) return stdout;
    throw new Error(`${words.join(" ")} on the machine: ${code}, ${stderr.trim()}`);
  }

  /** A property of a unit, as systemd shows it. */
  async show(unit: string, property: string): Promise<string> {
    return (await this.do("systemctl", "show", "--value", "--property", property, unit)).trim();
  }

  /** Resolves when the journal of a unit has so many lines that match. */
  async says(unit: string, pattern: RegExp, count = 1): Promise<void> {
    const [command, ...args] = this.inside([
      ...["journalctl", "--follow", "--no-tail", "--output", "cat", "--unit", unit],
    ]);
    const reader = new Deno.Command(command!, { args, stdin: "null", stdout: "piped" }).spawn();
    // What follows the journal outlives its nsenter, so that killing this ends no stream.
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), BOUND_MS);
    let text = "";
    try {
      const decoder = new TextDecoderStream();
      for await (const chunk of reader.stdout.pipeThrough(decoder, { signal: late.signal })) {
        text += chunk;
        if (text.split("\n").filter((line) => pattern.test(line)).length >= count) return;
      }
      throw new Error(`The journal of ${unit} has ended`);
    } catch (error) {
      if (!late.signal.aborted) throw error;
      throw new Error(`${unit} did not say ${pattern} ${count} times, but:\n${text}`);
    } finally {
      clearTimeout(timer);
      kill(reader);
      await reader.status;
    }
  }

  /** Resolves when a property of a unit is such a one. */
  async becomes(unit: string, property: string, test: (value: string) => boolean): Promise<void> {
    let value = "";
    await poll(
      () => `other ${property} of ${unit} than ${value}`,
      async () => test(value = await this.show(unit, property)),
      LOOK_AGAIN_MS,
    );
  }

  /** Ends it, and all that runs on it. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#remains.disposeAsync();
  }
}

/** Does what takes the most rights of all that starting a machine does. */
const TRY = `test -x /usr/lib/systemd/systemd || { echo "there is no systemd" >&2; exit 1; }
exec unshare --mount --pid --fork --uts --ipc --net --cgroup --propagation private sh -c '
  mount -t tmpfs tmpfs /tmp && mkdir /tmp/cgroup && mount -t cgroup2 cgroup2 /tmp/cgroup'`;

/** Why there can be no such machine here; null if there can. */
export async function whyNoSystemd(): Promise<string | null> {
  if (!HAS_PERMISSIONS) return NO_PERMISSIONS;
  if (Deno.build.os !== "linux") return "systemd is there on Linux only";
  if (Deno.uid() !== 0) return "a machine with systemd takes root";
  const { success, stderr } = await new Deno.Command("sh", { args: ["-c", TRY] }).output();
  if (success) return null;
  return `no systemd can be started here: ${new TextDecoder().decode(stderr).trim()}`;
}

async function start(
  folder: string,
  files: Readonly<Record<string, string>>,
  executable: string,
): Promise<Deno.ChildProcess> {
  const copied = join(folder, "files");
  for (const [path, text] of Object.entries(files)) {
    await Deno.mkdir(dirname(join(copied, path)), { recursive: true });
    await Deno.writeTextFile(join(copied, path), text);
  }
  const root = join(folder, "root");
  await Deno.mkdir(root);
  return new Deno.Command("sh", {
    args: [SCRIPT, copied, executable, root, basename(folder)],
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
}

/** What each machine needs to start. */
async function basicFiles(): Promise<Record<string, string>> {
  const files: Record<string, string> = {
    "etc/passwd": "root:x:0:0:root:/:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n",
    "etc/group": "root:x:0:\nnogroup:x:65534:\n",
    "etc/machine-id": `${crypto.randomUUID().replaceAll("-", "")}\n`,
    "etc/systemd/system/default.target": `[Unit]\nRequires=${JOURNAL[0]} multi-user.target\nAfter=${
      JOURNAL[0]
    } multi-user.target\n`,
  };
  for (const target of TARGETS) files[`etc/systemd/system/${target}.target`] = "[Unit]\n";
  for (const unit of JOURNAL) {
    files[`etc/systemd/system/${unit}`] = await Deno.readTextFile(join(SYSTEM_UNITS, unit));
  }
  return files;
}

/** The number of the machine's systemd outside of it, as soon as that has started all. */
async function firstProcess(child: Deno.ChildProcess): Promise<number> {
  const late = setTimeout(() => void child.stdin.close().catch(() => {}), BOUND_MS);
  try {
    const lines = child.stdout.pipeThrough(new TextDecoderStream());
    for await (const line of lines) return Number(line);
    const text = await new Response(child.stderr).text();
    throw new Error(text.trim().split("\n")[0] || "it doesn't start");
  } finally {
    clearTimeout(late);
  }
}

async function end(child: Deno.ChildProcess): Promise<void> {
  await child.stdin.close().catch(() => {}); // It is closed already.
  await inTime(child.status, "shutdown of the machine");
  if (!child.stderr.locked) await child.stderr.cancel();
}

function kill(child: Deno.ChildProcess): void {
  try {
    child.kill("SIGKILL");
  } catch (error) {
    // It has ended by itself.
    if (!(error instanceof TypeError || error instanceof Deno.errors.NotFound)) throw error;
  }
}
