/** Types the steps that `deploy install` prints into terminals on VMs behind NAT, again and again. */

import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import type { Program } from "../cli/processes.ts";
import { poll } from "../waiter.ts";
import { type StudentVms, studentVmTest } from "./student_vms.ts";

interface Step {
  readonly host: string;
  readonly command: string;
  readonly input: readonly string[];
}

/** What each command prints when the next step may be typed. */
const READY = {
  manager: /Group manager at/,
  peer: /waits for a comparison server/,
  compare: /Messages per peer/,
  chat: /Waiting for|You are/,
  coordinator: /Coordinator at/,
  participant: /or `join`/,
  // The first node is alone for long enough to say so.
  tokenring: /waiting for \w|1 of 3|Token \d/,
  gossip: /to spread a rumor/,
};

/** What the first word of a typed line leads to. */
const REPLIES = {
  20: /all 3 processes delivered the same 60 messages/,
  hello: /: hello/,
  join: /ok: joined/,
  msend: /is stored/,
  lock: /You have the lock/,
  unlock: /the lock is released/,
  say: /hello \(hops 0\)/,
};

/** An error or a warning, or an explanation of routes that the user can do nothing about. */
const COMPLAINT = /^mpcomm[ \w]*:.*|warning.*|NAT.*|on a cloud VM.*/m;

const PROMPT = "[shell]";

/** A terminal with an ssh session. */
class Session {
  readonly program: Program;
  /** The length of the output when the last command was typed. */
  #start = 0;

  constructor(vms: StudentVms, host: string) {
    this.program = vms.start("ssh", "-F", vms.hosts.config, "-tt", host).program;
  }

  /** What the last command has printed. */
  get text(): string {
    return stripVTControlCharacters(this.program.stdout.slice(this.#start)).replaceAll("\r", "\n");
  }

  async until(pattern: RegExp, offset = 0): Promise<RegExpExecArray> {
    await this.program.prints(() => pattern.test(this.text.slice(offset)));
    return pattern.exec(this.text.slice(offset))!;
  }

  async untilShell(): Promise<void> {
    await this.program.prints(() => this.text.includes(PROMPT));
  }

  async type(command: string): Promise<void> {
    this.#start = this.program.stdout.length;
    await this.program.type(`${command}\r`);
  }

  async start({ command }: Step): Promise<void> {
    await this.type(command);
    await this.until(READY[/\.\/mpcomm (\w+)/.exec(command)![1]]);
  }

  async typeInput({ input }: Step): Promise<void> {
    for (const line of input) {
      const offset = this.text.length;
      await this.program.type(`${line}\r`);
      await this.until(REPLIES[line.split(" ")[0]], offset);
    }
  }
}

/** Runs `install`, and reads its output as a person would. */
async function install(vms: StudentVms) {
  const [ada, ben, cem] = vms.logins;
  const text = await vms.install(`${ada} us-east-1 manager,compare,peer name=ada
${ben} us-east-1 peer name=ben
${cem} us-west-2 peer name=cem
`);
  assert.match(text, /Ctrl-C .* from the last to the first/);
  const [, enterFolder] = /log in to the host and type: (.*)/.exec(text)!;
  const assignments = text.split("\n\n").slice(2).map((section) =>
    Array.from(
      section.matchAll(/^ {2}(\S+) +(.*?)(?: +# type: (.*))?$/gm),
      ([, host, command, input]): Step => ({ host, command, input: input?.split(", then ") ?? [] }),
    )
  );
  assert.deepEqual(assignments.map(({ length }) => length), [5, 3, 4, 3, 3]);

  async function logIn(host: string, stack: AsyncDisposableStack): Promise<Session> {
    const session = new Session(vms, host);
    stack.use(session.program);
    // The quotes keep the echo of this line from looking like the prompt.
    await session.type(`stty cols 200 rows 50; ${enterFolder}; PS1='['shell']'`);
    await session.untilShell();
    return session;
  }

  /** Types an assignment's steps, and returns their terminals. */
  async function run(steps: readonly Step[], stack: AsyncDisposableStack): Promise<Session[]> {
    const sessions = await Promise.all(steps.map(({ host }) => logIn(host, stack)));
    for (const [i, step] of steps.entries()) await sessions[i].start(step);
    for (const [i, step] of steps.entries()) await sessions[i].typeInput(step);
    if (/ (chat|gossip) /.test(steps[0].command)) {
      for (const session of sessions) {
        for (const name of ["ada", "ben", "cem"]) await session.until(new RegExp(`${name}: hello`));
      }
    }
    return sessions;
  }

  return { assignments, logIn, run };
}

function assertNoComplaint({ text }: Session): void {
  assert.equal(COMPLAINT.exec(text)?.[0], undefined, text);
}

async function untilAllHaveExited(vms: StudentVms): Promise<void> {
  await poll(() => "the end of all processes", async () => !(await vms.listProcesses()).length);
}

studentVmTest(
  "the printed steps work again after Ctrl-C, and after a dropped session",
  async (vms) => {
    const { assignments, run } = await install(vms);
    for (const ending of ["Ctrl-C", "dropped session", "Ctrl-C"]) {
      for (const steps of assignments) {
        await using stack = new AsyncDisposableStack();
        const sessions = await run(steps, stack);
        if (ending === "Ctrl-C") {
          for (const session of sessions.toReversed()) {
            await session.program.type("\x03");
            await session.untilShell();
          }
        }
        sessions.forEach(assertNoComplaint);
        await stack.disposeAsync(); // This kills ssh.
        await untilAllHaveExited(vms);
      }
    }
  },
);

studentVmTest(
  "after a session hangs, the retyped step says how to end the old one",
  async (vms) => {
    const { assignments, logIn, run } = await install(vms);
    for (const steps of assignments) {
      await using stack = new AsyncDisposableStack();
      const sessions = await run(steps, stack);
      const index = steps.findLastIndex(({ host }) => host === vms.logins[2]);
      const step = steps[index];

      const second = await logIn(step.host, stack);
      await second.type(step.command);
      const [, remedy] = await second.until(/ has it\..*?run:\s+(kill \d+)\s/s);
      // A participant waits for its log.
      if (step.command.includes("participant")) await second.program.type("quit\r");
      await second.untilShell();
      assertNoComplaint(sessions[index]);

      await second.type(remedy);
      await second.untilShell();
      await sessions[index].untilShell();
      await second.start(step);
      await second.typeInput(step);
      if (step.command.includes(" peer ")) await sessions.at(-1)!.typeInput(steps.at(-1)!);
      assertNoComplaint(second);
      await stack.disposeAsync();
      await untilAllHaveExited(vms);
    }
  },
);
