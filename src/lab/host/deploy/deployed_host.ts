/**
 * Manages processes that keep running on a host without a connection. All files are in
 * `~/mpcomm-deploy` for `mpcomm deploy`, and in a temporary folder for `mpcomm lab`:
 *
 * - `bin/mpcomm`, and `cache/` for the files that it unpacks (a lab uses the host's cache);
 * - `run/`: each process's start script, PID, events and group secret;
 * - `log/`: the output of the processes;
 * - `out/`: the results of the latest run.
 *
 * Each process's parent is a shell that runs the start script. The script's path identifies the
 * process even if its PID has been reused.
 *
 * Every command reads this state first, so it can resume after an interruption. A daemon would have
 * to be installed, updated and secured.
 */

import { skipPreamble } from "../ssh/preamble.ts";
import { OWN_HOST_VARIABLE } from "../../../net/own_addresses.ts";
import { commandLine, shellQuote } from "../../../os/shell_quote.ts";
import { startProgram } from "../../../os/subprocess.ts";
import { extractErrorLine, findLine, readTail } from "../child_output.ts";
import { type RemoteExecutable, rethrowWithHint } from "../remote_executable.ts";
import type { SshHost } from "../ssh/ssh_host.ts";
import { type Claim, claimFunctions } from "./claims.ts";
import {
  DEPLOY_FOLDER,
  FOLLOW_SCRIPT,
  INSPECT_SCRIPT,
  NOT_DEPLOYED_ERROR,
  REMOVE_SCRIPT,
  SHELL_LIBRARY,
} from "./deployed_scripts.ts";
import { type DeployedRun, type DeploymentState, parseDeploymentState } from "./deployed_state.ts";
import { ATTACHED_LINE, HEARTBEAT_SCRIPT, startWatchdogScript } from "./expiry_scripts.ts";

const CHECK_PS_SCRIPT = `ps -ww -o args= -p $$ | awk 1 | grep -q . || {
  echo "can't list processes there: install procps and awk" >&2; exit 1
}`;

/** The location of a deployment that ends with its lab. */
export interface TemporaryLocation {
  /** The name of its folder in the host's temporary folder. */
  readonly folderName: string;
  /** The path of mpcomm on the host. */
  readonly executable: string;
}

export interface ServerOptions {
  /** The group's secret, as a line of a secret file; null if the group is open. */
  readonly secret: string | null;
  /** A process that runs an executable with another hash is restarted. */
  readonly executableHash: string;
  /** If true, no process may be restarted. */
  readonly isRunInProgress: boolean;
  /** How often the process is restarted after it exits. */
  readonly maxRestarts?: number;
}

export interface RunOptions {
  /** See {@linkcode ServerOptions.secret}. */
  readonly secret: string | null;
  /** Environment variables for the comparison server. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Whether stderr goes to the file of stdout, which keeps the two in order. */
  readonly mergesOutput?: boolean;
}

export type OutputName = "stdout" | "stderr";

export interface DeployedHostOptions {
  readonly claim: Claim;
  /** Whether to take over processes that other inventories started. */
  readonly isForced: boolean;
  /** The host's advertised address, which the host itself may be unable to reach. */
  readonly address: string;
  readonly temporary?: TemporaryLocation;
}

export class DeployedHost {
  readonly #ssh: SshHost;
  readonly #address: string;
  readonly #temporary: TemporaryLocation | undefined;
  /** The folder, as a word for the shell. */
  readonly #folder: string;
  /** The start of every script: it defines the shared functions, and enters the folder. */
  readonly #shellLibrary: string;

  /** Returns a handle to a temporary deployment, which no other inventory can share. */
  static temporary(ssh: SshHost, address: string, temporary: TemporaryLocation): DeployedHost {
    const claim: Claim = { keys: ["lab", "lab"], owner: "a lab" };
    return new DeployedHost(ssh, { claim, isForced: true, address, temporary });
  }

  constructor(ssh: SshHost, { claim, isForced, address, temporary }: DeployedHostOptions) {
    this.#ssh = ssh;
    this.#address = address;
    this.#temporary = temporary;
    this.#folder = temporary ? `"\${TMPDIR:-/tmp}"/${temporary.folderName}` : `~/${DEPLOY_FOLDER}`;
    this.#shellLibrary = `${SHELL_LIBRARY}${claimFunctions(claim, isForced)}
cd -P ${this.#folder} 2>/dev/null || die '${NOT_DEPLOYED_ERROR}'
`;
  }

  /** Returns the state of the deployment, or null if the host has none. */
  async inspect(): Promise<DeploymentState | null> {
    try {
      return parseDeploymentState(await this.#runAndRead(INSPECT_SCRIPT));
    } catch (error) {
      if ((error as Error).message === NOT_DEPLOYED_ERROR) return null;
      throw error;
    }
  }

  /** Creates the deployment folder if necessary, and returns its unique ID. */
  async makeFolder(): Promise<string> {
    const folders = ["bin", "run", "log", "cache/tmp"].map((name) => `~/${DEPLOY_FOLDER}/${name}`);
    return await this.#runAndRead(
      `ln -s ${crypto.randomUUID()} run/host 2>/dev/null\nreadlink run/host`,
      `${CHECK_PS_SCRIPT}
umask 077
mkdir -p ${folders.join(" ")} || exit 1
`,
    ).catch(rethrowWithHint);
  }

  /** The location of the deployed executable. */
  get executable(): RemoteExecutable {
    const folder = `${this.#ssh.home}/${DEPLOY_FOLDER}`;
    return {
      file: `${folder}/bin/mpcomm`,
      environment: { XDG_CACHE_HOME: `${folder}/cache`, TMPDIR: `${folder}/cache/tmp` },
    };
  }

  /**
   * Creates the folder of a temporary deployment, and returns its path. It is removed, with its
   * processes, after `maxTicks` times `tickS` seconds without a heartbeat.
   */
  async makeTemporaryFolder(maxTicks: number, tickS: number): Promise<string> {
    return await this.#runAndRead(
      `${startWatchdogScript(maxTicks, tickS)}\nprintf %s "$PWD"`,
      `${CHECK_PS_SCRIPT}
command -v tar >/dev/null || { echo "tar isn't installed there" >&2; exit 1; }
umask 077
mkdir ${this.#folder} && cd ${this.#folder} && mkdir -p run log cache/tmp && cd || exit 1
`,
    );
  }

  /**
   * Opens the session through which a lab sends the lines `alive` and `end` to a temporary
   * deployment. Returns null if the deployment is gone.
   *
   * @throws {Error} with a one-line message, if the connection fails.
   */
  async openHeartbeatSession(): Promise<Deno.ChildProcess | null> {
    const session = this.#ssh.spawn(this.#shellLibrary + HEARTBEAT_SCRIPT);
    this.#ssh.closesStdinOnKill = true;
    const stderr = readTail(session.stderr);
    if (await findLine(session.stdout, (line) => line === ATTACHED_LINE || null)) return session;
    const reason = await this.#ssh.explainTransportError((await session.status).code, await stderr);
    if (reason !== null) throw new Error(reason);
    return null;
  }

  /** Stores a topology file, and returns its path on the host. */
  async storeTopology(bytes: Uint8Array): Promise<string> {
    const script = 'cat >cache/tmp/topology && echo "$PWD/cache/tmp/topology"';
    return lastLine(await this.#ssh.run(this.#shellLibrary + script, { bytes }));
  }

  /**
   * Starts a manager or a peer, and waits until it is listening. Starting a running process again
   * with the same options has no effect.
   *
   * @throws {Error} with the process's error message, if it exits first.
   */
  async startServer(args: readonly string[], options: ServerOptions): Promise<void> {
    const { secret, executableHash, isRunInProgress } = options;
    const role = args[0]!;
    const redirections = `</dev/null >run/${role}.json 2>>log/${role}.log`;
    const script = `# ${executableHash}\n${
      this.#buildStartScript([...args, "--json"], redirections, options)
    }`;
    const commands = `lock
script=${shellQuote(script)}
options() { grep '^"$mpcomm" '; }
read_secret ${role}
if ! is_running ${role}; then
  store_secret ${role}
  launch ${role} "$script"
elif [ "$(cat run/${role}.sh)" != "$script" ] || [ -n "$secret_changed" ]; then
  read_claims ${role}
  if [ -z "$other_owners" ]; then
    ${isRunInProgress ? "die 'a run is in progress, and this would change it'" : ""}
    stop_role ${role}
    store_secret ${role}
    launch ${role} "$script"
  elif [ -n "$secret_changed" ] ||
    [ "$(options <run/${role}.sh)" != "$(printf '%s\\n' "$script" | options)" ]; then
    die "its ${role} has other options, and belongs to $other_owners"
  fi
fi
claim ${role}
until grep '"listening"' run/${role}.json; do
  is_running ${role} || {
    { echo 'mpcomm ${role} exited immediately'; tail -n 20 log/${role}.log; } >&2
    exit 1
  }
  short_sleep
done`;
    await this.#runWithSecret(commands, secret);
  }

  /** Returns the peer's error message if it exited before it was listening, or else null. */
  async readPeerStartError(): Promise<string | null> {
    return extractErrorLine(
      await this.#runAndRead(
        `is_running peer || grep -q '"listening"' run/peer.json ||
  { echo 'mpcomm peer exited immediately'; tail -n 20 log/peer.log; }`,
      ),
    );
  }

  /**
   * Proposes the secret for a manager that hasn't started yet, and returns the agreed secret. A
   * secret that was stored earlier, by a concurrent invocation or before a reboot, takes
   * precedence.
   */
  async agreeOnSecret(secret: string): Promise<string> {
    const commands = `lock
read_secret manager
[ -s run/manager.next ] || cat >run/manager.next <<END || exit 1
$secret
END
cat run/manager.next`;
    return lastLine(await this.#runWithSecret(commands, secret));
  }

  async startRun(id: string, args: readonly string[], options: RunOptions): Promise<void> {
    const resultsFile = args.includes("--json") ? "run.jsonl" : "table.txt";
    const input = this.#temporary ? "<>../run/input" : "</dev/null";
    const redirections = `${input} >${resultsFile} 2>${options.mergesOutput ? "&1" : "stderr.txt"}`;
    const script = `${this.#buildStartScript(args, redirections, options)}
echo "$code" 1<>code.new && mv code.new code`;
    const commands = `lock
! is_running compare || die 'another run has just begun'
read_secret compare
store_secret compare
rm -rf out run/fate
mkdir out
: >out/${resultsFile} >out/stderr.txt
put out/id.new ${id}
put out/words ${shellQuote(commandLine(args))}
put out/code.new 1 # The exit code if the run is killed; the disk may be full by then.
launch compare ${shellQuote(script)}`;
    await this.#runWithSecret(commands, options.secret);
  }

  /** Writes to the stdin of a temporary deployment's comparison server. */
  async sendInput(text: string): Promise<void> {
    await this.#run(`printf %s ${shellQuote(text)} 1<>run/input`);
  }

  /**
   * Streams the latest run's output, and returns its exit code.
   *
   * @param offsets The numbers of bytes to skip. They are advanced as the output arrives.
   * @throws {Error} if the connection breaks, or the output can't be read.
   */
  async follow(
    onOutput: (to: OutputName, bytes: Uint8Array) => Promise<void>,
    offsets: Record<OutputName, number> = { stdout: 0, stderr: 0 },
  ): Promise<number> {
    const child = this.#ssh.spawn(`${this.#shellLibrary}
stdout_offset=${offsets.stdout} stderr_offset=${offsets.stderr}
${FOLLOW_SCRIPT}`);
    await Promise.all((["stdout", "stderr"] as const).map(async (name) => {
      for await (const bytes of skipPreamble(child[name])) {
        offsets[name] += bytes.length;
        await onOutput(name, bytes);
      }
    }));
    const { code, signal } = await child.status;
    if (signal !== null || await this.#ssh.explainTransportError(code, "") !== null) {
      throw new Error(
        "the connection broke, but the run continues: run the same command again to follow it",
      );
    }
    // The code of a failure may be the script's own, as on a host that can start no more processes.
    const run = code === 0 ? null : (await this.inspect())?.run;
    if (run && run.exitCode !== code) throw new Error("can't read the run's output to its end");
    return code;
  }

  /**
   * Copies the files of the latest run into a local folder.
   *
   * @param path The only file or folder to copy, relative to `out/`.
   * @throws {Error} with a one-line message, if the archive is incomplete or the disk is full.
   */
  async fetchResults(folder: string, path?: string): Promise<void> {
    const tar = startProgram("tar", {
      args: ["-xof", "-"],
      cwd: folder,
      stdin: "piped",
      stdout: "null",
      stderr: "piped",
    });
    const stderr = readTail(tar.stderr);
    const files = path === undefined ? "./*" : shellQuote(path);
    const archive = this.#ssh.read(`${this.#shellLibrary}cd out && exec tar -cf - ${files}`);
    const pipeError = await ReadableStream.from(archive).pipeTo(tar.stdin).then(
      () => null,
      (error) => error,
    );
    if (!(await tar.status).success) throw new Error((await stderr).split("\n")[0]);
    if (pipeError !== null) throw pipeError;
  }

  /** Removes files or folders of the latest run. The paths are relative to `out/`. */
  async removeResults(paths: readonly string[]): Promise<void> {
    await this.#run(`cd out && rm -rf ${commandLine(paths)}`);
  }

  async setFetchState(fetchState: DeployedRun["fetchState"]): Promise<void> {
    await this.#run(`put run/fate ${fetchState}`);
  }

  /** Returns the output of all processes. */
  async readLogs(): Promise<string> {
    return await this.#runAndRead(`for log in log/*.log out/stderr.txt; do
  name=\${log##*/} name=\${name%.*}
  [ "$name" != stderr ] || name=compare
  [ ! -s "$log" ] || sed "s/^/$name: /" "$log"
done`);
  }

  /** Stops the process of a role, unless another inventory claims it. */
  async stop(role: string): Promise<void> {
    await this.#run(
      `lock\nunclaim ${role}\nread_claims ${role}\n[ -n "$other_owners" ] || stop_role ${role}`,
    );
  }

  /**
   * Stops all processes and removes the folder, except for roles that other inventories claim.
   *
   * @returns The owners of the remaining roles, by role.
   */
  async remove(): Promise<ReadonlyMap<string, string>> {
    const output = await this.#runAndRead(REMOVE_SCRIPT);
    return new Map(output.matchAll(/^(\w+):(.*)$/gm).map(([, role, owner]) => [role!, owner!]));
  }

  async #run(script: string): Promise<void> {
    await this.#ssh.run(this.#shellLibrary + script);
  }

  /** Runs a script that reads the secret from stdin, and returns its output. */
  async #runWithSecret(script: string, secret: string | null): Promise<string> {
    const bytes = new TextEncoder().encode(`${secret ?? ""}\n`);
    return await this.#ssh.run(this.#shellLibrary + script, { bytes });
  }

  /**
   * Returns the start script of a process. The script runs until the process exits, and forwards
   * SIGTERM to the process. It always passes `--secret-file`, or the process would use the host's
   * own secret.
   */
  #buildStartScript(
    args: readonly string[],
    redirections: string,
    { secret, environment, maxRestarts = 0 }: RunOptions & Pick<ServerOptions, "maxRestarts">,
  ): string {
    const role = args[0]!;
    const variables = Object.entries({ ...environment, [OWN_HOST_VARIABLE]: this.#address })
      .map(([name, value]) => `${name}=${shellQuote(value)}`);
    const locateExecutable = this.#temporary
      ? `mpcomm=${shellQuote(this.#temporary.executable)}`
      : 'export HOME="${PWD%/*}" XDG_CACHE_HOME="$PWD/cache"; mpcomm=$PWD/bin/mpcomm';
    return `umask 077
cd "\${0%/run/*}" || exit 1
${locateExecutable}
export TMPDIR="$PWD/cache/tmp" ${variables.join(" ")}
secret=${secret === null ? "none" : `$PWD/run/${role}.secret`} restarts=${maxRestarts}
date -u +%Y-%m-%dT%H:%M:%SZ >run/${role}.since
echo "$$" >run/${role}.pid
${role === "compare" ? "cd out && mv id.new id" : ""}
while [ "$restarts" -ge 0 ]; do
"$mpcomm" ${commandLine(args)} --secret-file "$secret" ${redirections} & child=$!
trap 'restarts=0; kill "$child"' TERM
wait "$child"
code=$?
while kill -0 "$child" 2>/dev/null; do wait "$child"; code=$?; done
restarts=$((restarts - 1))
done`;
  }

  /** Runs a script and returns its output. `prelude` runs before the shared functions. */
  async #runAndRead(script: string, prelude = ""): Promise<string> {
    const output = this.#ssh.read(prelude + this.#shellLibrary + script);
    return await new Response(ReadableStream.from(output)).text();
  }
}

function lastLine(output: string): string {
  return output.trimEnd().split("\n").at(-1)!;
}
