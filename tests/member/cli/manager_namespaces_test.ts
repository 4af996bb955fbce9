import assert from "node:assert/strict";
import { type Machine, Machines, whyNoNamespaces } from "../../cli/network_namespaces.ts";
import { assertRefused, RunningProcess, runToEnd } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const ignore = await whyNoNamespaces() !== null;

/** Three machines with one home. The last one runs the manager. */
class Site extends AsyncDisposableStack {
  readonly home = this.use(new TemporaryFolder());
  machines!: Machines;

  static async create(): Promise<Site> {
    const site = new Site();
    site.machines = site.use(await Machines.create(3));
    return site;
  }

  get address(): string {
    return `${this.machines.all[2]!.address}:5678`;
  }

  start({ prefix }: Machine, ...words: string[]): RunningProcess {
    const env = { XDG_STATE_HOME: `${this.home}` };
    return this.use(RunningProcess.start(words, { prefix, env }));
  }

  async manager(...words: string[]): Promise<RunningProcess> {
    const machine = this.machines.all[2]!;
    const manager = this.start(machine, "manager", "--listen", this.address, "--json", ...words);
    await manager.event("listening");
    return manager;
  }

  member(machine: number, name: string): RunningProcess {
    const words = ["member", "--manager", this.address, "--group", "g", "--name", name];
    return this.start(this.machines.all[machine]!, ...words, "--from-now-on");
  }
}

function siteTest(name: string, run: (site: Site) => Promise<void>): void {
  ioTest({
    name,
    ignore,
    async fn() {
      await using site = await Site.create();
      await run(site);
    },
  });
}

function untilView(member: RunningProcess, ...names: string[]) {
  return member.event(
    "view",
    ({ members }) => `${(members as string[]).toSorted()}` === `${names}`,
  );
}

async function kill(...processes: RunningProcess[]): Promise<void> {
  for (const process of processes) process.kill("SIGKILL");
  for (const process of processes) await process.end();
}

siteTest(
  "a restarted manager prevents a second group while the first is unreachable",
  async (site) => {
    const manager = await site.manager();
    const a = site.member(0, "a");
    const b = site.member(0, "b");
    for (const member of [a, b]) await untilView(member, "a", "b");
    await site.machines.part(1);
    await kill(manager);
    const restarted = await site.manager();
    await restarted.complaint(/may still be alive: 2/);

    const list = site.start(site.machines.all[1]!, "manager", "list", "--manager", site.address);
    await list.complaint(/g\/a \(198\.18\.0\.1:\d+\) is silent, but may still be alive/);

    const c = site.member(1, "c");
    await c.event("waiting", (event) => `${(event.for as string[]).toSorted()}` === "a,b");
    // Longer than a restarted manager's list is incomplete.
    await new Promise((resolve) => setTimeout(resolve, 6000));
    assert.deepEqual(c.events("view"), []);
    await site.machines.join();
    await untilView(c, "a", "b", "c");
    assert.equal(c.events("view").length, 1);
  },
);

siteTest("after kill -9 of everything, a group starts again without an operator", async (site) => {
  const manager = await site.manager();
  const a = site.member(0, "a");
  const b = site.member(0, "b");
  for (const member of [a, b]) await untilView(member, "a", "b");
  await kill(manager, a, b);
  await site.manager();
  const again = site.member(0, "a");
  const c = site.member(0, "c");
  for (const member of [again, c]) await untilView(member, "a", "c");
});

siteTest(
  "a member restarted at its forwarded address proves its predecessor dead",
  async (site) => {
    await site.manager();
    const machine = site.machines.all[2]!;
    const words = ["member", "--manager", site.address, "--group", "g", "--from-now-on", "--name"];
    const forwarded = ["a", "--listen", "127.0.0.1:7000", "--advertise", "localhost:7000"];
    const a = site.start(machine, ...words, ...forwarded);
    // In its own PID namespace, b can't ask the kernel about a.
    const prefix = [
      ...machine.prefix,
      "unshare",
      "--pid",
      "--fork",
      "--mount-proc",
      "--kill-child",
    ];
    const b = site.start({ ...machine, prefix }, ...words, "b");
    for (const member of [a, b]) await untilView(member, "a", "b");
    await kill(a);
    await b.event("cut-off");
    await untilView(site.start(machine, ...words, ...forwarded), "a", "b");
  },
);

siteTest("--fresh lets a group start although the first one can't be reached", async (site) => {
  const manager = await site.manager();
  await untilView(site.member(0, "a"), "a");
  await site.machines.part(1);
  await kill(manager);
  await site.manager("--fresh");
  await untilView(site.member(1, "b"), "b");
});

siteTest(
  "managers with one address and home in two namespaces have separate files",
  async (site) => {
    const listens = ["0.0.0.0:5678", "127.0.0.1:5679"];
    for (const machine of site.machines.all.slice(0, 2)) {
      for (const listen of listens) {
        const manager = site.start(machine, "manager", "--listen", listen, "--json");
        await manager.event("listening");
        const address = listen.replace("0.0.0.0", "127.0.0.1");
        site.start(machine, "member", "--manager", address, "--group", "g");
        await manager.event("member");
        manager.kill("SIGTERM");
        await manager.end();
      }
    }
    assert.equal([...Deno.readDirSync(`${site.home}/mpcomm/manager`)].length, 4);
  },
);

ioTest("a manager with a damaged state file exits with code 2", async () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/state`, "{");
  const ending = await runToEnd([
    "manager",
    "--listen",
    "127.0.0.1:0",
    "--state",
    `${folder}/state`,
  ]);
  assertRefused(ending, 2, /state: damaged.*--fresh/);
});
