/** Runs mpcomm with Deno's Windows build. WINDOWS_DENO names the command that `.ci/wine` makes. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { BUNDLE_FLAGS } from "../../src/os/self_command.ts";
import { commandLine } from "../../src/os/shell_quote.ts";
import { ProcessTag, type Program } from "../cli/processes.ts";
import { effort } from "../effort.ts";
import { isFree } from "../free_ports.ts";
import { optionalEnv } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { unpackBuiltProgram } from "../scripts/built_program.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { poll } from "../waiter.ts";
import * as smoke from "./smoke.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const DENO = optionalEnv("WINDOWS_DENO") ?? "";

/** The default suite's tests of code that differs on Windows. */
const PLATFORM_TESTS = [
  "tests/os/file_lock_test.ts",
  "tests/os/process_identity_test.ts",
  "tests/member/host/storage/snapshot_files_test.ts",
  "tests/participant/host/log_rotation_test.ts",
  "tests/token_ring/host/ring_vote_file_test.ts",
];

class WineWorkspace extends smoke.Workspace {
  #idle!: AsyncDisposableStack;

  /** Wine's services inherit the pipes and variables of its first program, so that is an idle one. */
  async startWine(): Promise<void> {
    this.#idle = this.resources.use(new AsyncDisposableStack());
    const idle = this.#idle.use(new Deno.Command(DENO, {
      args: ["eval", "console.log(); await Deno.stdin.read(new Uint8Array(1))"],
      stdin: "piped",
      stdout: "piped",
      stderr: "null",
    }).spawn());
    this.#idle.defer(() => idle.stdin.close());
    for await (const _ of idle.stdout) break;
  }

  /**
   * If a program is killed during a call on a socket, Wine's server leaks that socket. The port is
   * free again once the server has exited, which it does soon after its last program.
   */
  override async kill(...programs: Program[]): Promise<void> {
    await super.kill(...programs);
    await this.#idle.disposeAsync();
    await poll(`release of the ports ${this.ports}`, () => this.ports.every(isFree), 100);
    await this.startWine();
  }
}

let bundle: { folder: TemporaryFolder; main: string } | undefined;
Deno.test.afterAll(() => {
  bundle?.folder[Symbol.dispose]();
  bundle = undefined;
});

/** The bundle starts several times faster than the sources, which the campaign `large` runs. */
function mpcommUnderWine(): string[] {
  if (effort(1) > 1) return [DENO, "run", "-qA", `Z:${ROOT}main.ts`];
  if (bundle === undefined) {
    const folder = new TemporaryFolder();
    bundle = { folder, main: unpackBuiltProgram(`${folder}/program`) };
  }
  return [DENO, "run", ...BUNDLE_FLAGS, `Z:${bundle.main}`];
}

function wineTest(name: string, check: (space: smoke.Workspace) => Promise<void>): void {
  testWith("WINDOWS_DENO, from .ci/wine", DENO !== "")(`under Wine, ${name}`, async () => {
    await using space = new WineWorkspace(mpcommUnderWine());
    await space.startWine();
    await check(space);
  });
}

/** Starts `deno task lab` on a pseudo-terminal, for which Wine makes a console. */
function startLabInConsole(space: smoke.Workspace, options: string, tag: ProcessTag): Program {
  const lab = `${commandLine([DENO])} task lab --order lamport ${smoke.LONG_TIMEOUT}`;
  const script = `stty rows 60 cols 150; exec ${lab} ${options}`;
  const env = { ...tag.env, SHELL: "/bin/sh", TERM: "xterm" };
  return space.spawn(["script", "-qec", script, "/dev/null"], { cwd: ROOT, env });
}

async function assertEndsWithTable(lab: Program, expectedCode: number): Promise<void> {
  const { code, stdout } = await lab.end();
  assert.match(stripVTControlCharacters(stdout), /rounds\s*out\s*of\s*order/);
  assert.equal(code, expectedCode, stdout);
}

wineTest("task lab shows its table in a console, and leaves no process", async (space) => {
  const tag = new ProcessTag();
  await assertEndsWithTable(startLabInConsole(space, "--peers 2 --messages 5", tag), 0);
  await tag.settle(0);
});

wineTest("Ctrl-C ends a lab with the table so far, and leaves no process", async (space) => {
  const tag = new ProcessTag();
  const lab = startLabInConsole(space, "--peers 2 --messages 100000", tag);
  await lab.output(/delivered/);
  await lab.type("\x03");
  await assertEndsWithTable(lab, 130);
  await tag.settle(0);
});

wineTest("lab writes its logs and its report", smoke.checkLab);
wineTest("manager, peer, compare and report run an experiment", smoke.checkOrderedMulticast);
wineTest("a coordinator and a participant resume after a kill", smoke.checkPersistentMulticast);
wineTest("a chat of two goes on when one leaves", smoke.checkChat);
wineTest("a durable group locks its folders, and resumes after a kill", smoke.checkDurableGroup);
wineTest("a ring grants its lock, also after a kill", smoke.checkTokenRing);
wineTest("a rumor spreads", smoke.checkGossip);
wineTest("simulate, judge and playground work", smoke.checkOfflineCommands);

wineTest("the tests of locks, files and processes pass", async (space) => {
  const words = [DENO, "test", "-A", "--no-check", "--config=deno.json", ...PLATFORM_TESTS];
  const { code, stdout, stderr } = await space.spawn(words, { cwd: ROOT }).end();
  assert.equal(code, 0, stdout + stderr);
});
