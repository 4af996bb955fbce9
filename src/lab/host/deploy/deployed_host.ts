/**
 * Manages the processes that `mpcomm deploy` leaves running on a host. All files are in
 * `~/mpcomm-deploy`:
 *
 * - `bin/mpcomm`, and `cache/` for the files that it unpacks;
 * - `run/`: each process's start script, PID, events and group secret;
 * - `log/`: the output of the processes;
 * - `out/`: the results of the latest run.
 *
 * Each process's parent is a shell that runs the start script. The script's path identifies the
 * process even if its PID has been reused.
 *
 * Every command reads this state first, so it can resume after an interruption. A daemon would have
 * to be installed, updated and secured. The lab's supervisor doesn't fit either: it must leave
 * nothing behind, whereas a deployment must never stop by itself.
 */

import { skipPreamble } from "../../../net/relay_frames.ts";
import { OWN_HOST_VARIABLE } from "../../../net/own_addresses.ts";
import { commandLine, shellQuote } from "../../../os/shell_quote.ts";
import { closeInput, writeText } from "../launcher.ts";
import { rethrowWithHint } from "../remote_executable.ts";
import { type RemoteExecutable, type RemoteLauncher, SECRET_OPTION } from "../remote_launcher.ts";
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

export interface DeployedHostOptions {
  readonly claim: Claim;
  /** Whether to take over processes that other inventories started. */
  readonly isForced: boolean;
  /** The host's advertised address, which the host itself may be unable to reach. */
  readonly address: string;
}

export class DeployedHost {
  readonly #ssh: SshHost;
  readonly #address: string;
  /** The shell functions prepended to every script. */
  readonly #shellLibrary: string;

  constructor(ssh: SshHost, { claim, isForced, address }: DeployedHostOptions) {
    this.#ssh = ssh;
    this.#address = address;
    this.#shellLibrary = SHELL_LIBRARY + claimFunctions(claim, isForced);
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
      `ps -ww -o args= -p $$ | awk 1 | grep -q . || {
  echo "can't list processes there: install procps and awk" >&2; exit 1
}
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
   * Returns a launcher for processes that outlive the connection. Starting a running process again
   * with the same options has no effect.
   *
   * @param executableHash The executable's hash. A process that runs a different executable is
   * restarted.
   * @param isRunInProgress If true, no process may be restarted.
   * @param secret The group's secret, as a line of a secret file.
   */
  createLauncher(
    executableHash: string,
    isRunInProgress: boolean,
    secret: string,
  ): RemoteLauncher {
    const closeStdin = (child: Deno.ChildProcess) => void closeInput(child);
    return {
      ...this.executable,
      spawn: (args) => {
        const role = args[0]!;
        const redirections = `>run/${role}.json 2>>log/${role}.log`;
        const script = `# ${executableHash}\n${this.#buildStartScript(role, args, redirections)}`;
        const child = this.#ssh.spawn(`${this.#shellLibrary}lock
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
  is_running ${role} || { tail -n 20 log/${role}.log >&2; exit 1; }
  short_sleep
done`);
        void writeText(child, `${secret}\n`);
        return child;
      },
      terminate: closeStdin,
      interrupt: closeStdin,
      explainTransportError: (code, stderr) => this.#ssh.explainTransportError(code, stderr),
    };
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
    const bytes = new TextEncoder().encode(`${secret}\n`);
    const output = await this.#ssh.run(this.#shellLibrary + commands, { bytes });
    return output.trimEnd().split("\n").at(-1)!;
  }

  async startRun(id: string, args: readonly string[], secret: string): Promise<void> {
    const resultsFile = args.includes("--json") ? "run.jsonl" : "table.txt";
    const redirections = `>${resultsFile} 2>stderr.txt`;
    const script = `${this.#buildStartScript("compare", args, redirections)}
echo "$code" 1<>code.new && mv code.new code`;
    const bytes = new TextEncoder().encode(`${secret}\n`);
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
    await this.#ssh.run(this.#shellLibrary + commands, { bytes });
  }

  /**
   * Streams the latest run's output from the beginning, and returns its exit code.
   *
   * @throws {Error} if the connection breaks.
   */
  async follow(onOutput: (to: "stdout" | "stderr", bytes: Uint8Array) => Promise<void>) {
    const child = this.#ssh.spawn(this.#shellLibrary + FOLLOW_SCRIPT);
    await Promise.all((["stdout", "stderr"] as const).map(async (name) => {
      for await (const bytes of skipPreamble(child[name])) await onOutput(name, bytes);
    }));
    const { code, signal } = await child.status;
    if (signal === null && await this.#ssh.explainTransportError(code, "") === null) return code;
    throw new Error(
      "the connection broke, but the run continues: run the same command again to follow it",
    );
  }

  /** Returns the files of the latest run as a tar archive. */
  readResults(): AsyncGenerator<Uint8Array> {
    return this.#ssh.read(`${this.#shellLibrary}cd out && exec tar -cf - ./*`);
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

  /**
   * Returns the start script of a process. The script runs until the process exits, and forwards
   * SIGTERM to the process.
   */
  #buildStartScript(role: string, args: readonly string[], redirections: string): string {
    return `umask 077
cd "\${0%/run/*}" || exit 1
export HOME="\${PWD%/*}" XDG_CACHE_HOME="$PWD/cache" TMPDIR="$PWD/cache/tmp"
export ${OWN_HOST_VARIABLE}=${shellQuote(this.#address)}
mpcomm=$PWD/bin/mpcomm secret=$PWD/run/${role}.secret
date -u +%Y-%m-%dT%H:%M:%SZ >run/${role}.since
echo "$$" >run/${role}.pid
${role === "compare" ? "cd out && mv id.new id" : ""}
"$mpcomm" ${commandLine(args)} ${SECRET_OPTION} "$secret" </dev/null ${redirections} & child=$!
trap 'kill "$child"' TERM
wait "$child"
code=$?
while kill -0 "$child" 2>/dev/null; do wait "$child"; code=$?; done`;
  }

  /** Runs a script and returns its output. `prelude` runs before the shared functions. */
  async #runAndRead(script: string, prelude = ""): Promise<string> {
    const output = this.#ssh.read(prelude + this.#shellLibrary + script);
    return await new Response(ReadableStream.from(output)).text();
  }
}
