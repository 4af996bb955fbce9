import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { ioTest } from "../../../permissions.ts";
import { AWAY, DeployedHosts } from "./deployed_hosts.ts";

/** Three hosts, and helpers for their folders. */
async function createSite() {
  const site = await DeployedHosts.create(3);
  const path = (host: string, name = "") => `${site.hosts.home(host)}/mpcomm-assignments/${name}`;
  const inventory = `${site.hosts.folder}/vms.txt`;
  return Object.assign(site, {
    path,
    read: (host: string, name: string) => Deno.readTextFileSync(path(host, name)),
    install(code: number, network = "203.0.113", ...options: string[]) {
      Deno.writeTextFileSync(
        inventory,
        `a east manager,compare address=${network}.1
b east peer address=${network}.2 name=ben
c west peer address=${network}.3 port=5690
`,
      );
      return site.deploy(code, "install", "--inventory", inventory, ...options);
    },
  });
}

ioTest("install gives each host its own files, and says what to type there", async () => {
  await using site = await createSite();
  await site.atLogin("b", "printf 'a greeting without a line break'");
  const { stdout } = await site.install(0);
  for (const host of "abc") {
    assert.equal(site.read(host, "machines.txt"), "ben 203.0.113.2:5680\nwest 203.0.113.3:5690\n");
    assert.equal(site.read(host, "group.key"), site.read("a", "group.key"));
    assert.equal(Deno.statSync(site.path(host, "group.key")).mode! & 0o077, 0);
    assert.equal(existsSync(site.path(host, "coordinator.conf")), host === "a");
    assert.equal(existsSync(site.path(host, "participant.conf")), host !== "a");
  }
  assert.equal(site.read("b", "participant.conf"), "ben\nben.log\n203.0.113.1:5678\n");
  assert.match(stdout, /^ +b +\.\/mpcomm peer --manager 203.0.113.1:5678 --name ben$/m);
  assert.match(stdout, /^ +c +\.\/mpcomm peer .* --advertise 203.0.113.3:5690$/m);
  assert.match(stdout, /^ +c +\.\/mpcomm participant .* join 5690/m);
  assert.match(stdout, /gossip ben --neighbors --add west/);
  assert.deepEqual(await site.processes(), []);
  await site.deploy(0, "up");
  await site.deploy(0, "down");
  assert.ok(existsSync(site.path("a", "bin/mpcomm")));
});

ioTest("installing again updates the addresses, and loses nothing of the user's", async () => {
  await using site = await createSite();
  await site.install(0);
  const secret = site.read("a", "group.key");
  Deno.removeSync(site.path("a"), { recursive: true });
  Deno.writeTextFileSync(site.path("b", "ben.log"), "a message");
  for (const edit of ["first", "second"]) {
    Deno.writeTextFileSync(site.path("b", "machines.txt"), edit);
    const { stderr } = await site.install(0, "192.0.2");
    assert.match(stderr, /^[^\n]* b: your version is saved as machines.txt.saved-\d\n$/);
  }
  assert.equal(site.read("b", "machines.txt.saved-1"), "first");
  assert.equal(site.read("b", "machines.txt.saved-2"), "second");
  assert.equal(site.read("b", "ben.log"), "a message");
  for (const host of "abc") {
    assert.equal(site.read(host, "group.key"), secret);
    assert.match(site.read(host, "machines.txt"), /^ben 192.0.2.2:5680/);
  }
});

ioTest("install names an unreachable host, and later gives all one secret", async () => {
  await using site = await createSite();
  await site.install(0);
  const oldSecret = site.read("a", "group.key");
  for (const host of "bc") Deno.removeSync(site.path(host), { recursive: true });
  await site.atLogin("a", AWAY);
  const { stdout, stderr } = await site.install(1, "192.0.2", "--json");
  assert.match(stderr, /^mpcomm deploy: a: .*refused$/m);
  const events = stdout.trim().split("\n").map((line) => JSON.parse(line));
  const installed = events.filter(({ event }) => event === "installed");
  assert.deepEqual(installed.map(({ host }) => host).sort(), ["b", "c"]);
  const secret = site.read("b", "group.key");
  await site.atLogin("a", ":");
  await site.install(0);
  for (const host of "abc") assert.equal(site.read(host, "group.key"), secret);
  assert.equal(site.read("a", "group.key.saved-1"), oldSecret);
});

ioTest("install refuses hosts that would overwrite each other's files", async () => {
  await using site = await createSite();
  await site.install(0);
  Deno.removeSync(site.path("c"), { recursive: true });
  Deno.symlinkSync(site.path("b"), site.path("c").slice(0, -1));
  assert.match((await site.install(1)).stderr, /same machine as [bc], or shares its home folder/);
});
