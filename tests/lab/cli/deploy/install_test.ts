import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { newSecret } from "../../../../src/net/secret_file.ts";
import { ioTest } from "../../../permissions.ts";
import { AWAY, DeployedHosts } from "./deployed_hosts.ts";

const SECRET = ".config/mpcomm/secret";

/** Writes a private file with its folders. */
function write(path: string, text: string): void {
  Deno.mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  Deno.writeTextFileSync(path, text, { mode: 0o600 });
}

/** Three hosts, and helpers for their folders. */
async function createSite() {
  const site = await DeployedHosts.create(3);
  const path = (host: string, name = "") => `${site.hosts.home(host)}/mpcomm-assignments/${name}`;
  const inventory = `${site.hosts.folder}/vms.txt`;
  return Object.assign(site, {
    path,
    read: (host: string, name: string) => Deno.readTextFileSync(path(host, name)),
    secret: (host: string, file = SECRET) =>
      Deno.readTextFileSync(`${site.hosts.home(host)}/${file}`),
    /** Gives a host a secret of its own, as any command does. */
    giveSecret(host: string, secret = `${newSecret(null)}\n`) {
      write(`${site.hosts.home(host)}/${SECRET}`, secret);
      return secret;
    },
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
  await site.atLogin("c", `echo "$3" >>'${site.hosts.folder}/scripts'`);
  const { stdout, stderr } = await site.install(0);
  assert.equal(stderr, "");
  assert.doesNotMatch(stdout + Deno.readTextFileSync(`${site.hosts.folder}/scripts`), /secret-1-/);
  assert.ok(!existsSync(`${site.ownHome}/${SECRET}`));
  for (const host of "abc") {
    assert.equal(site.read(host, "machines.txt"), "ben 203.0.113.2:5680\nwest 203.0.113.3:5690\n");
    assert.equal(site.secret(host), site.secret("a"));
    assert.equal(Deno.statSync(`${site.hosts.home(host)}/${SECRET}`).mode! & 0o077, 0);
    assert.equal(Deno.readLinkSync(site.path(host, "mpcomm")), "bin/mpcomm");
    assert.equal(existsSync(site.path(host, "coordinator.conf")), host === "a");
    assert.equal(existsSync(site.path(host, "participant.conf")), host !== "a");
  }
  assert.equal(site.read("b", "participant.conf"), "ben\nben.log\n203.0.113.1:5678\n");
  assert.match(
    stdout,
    /^ +b +env MPCOMM_OWN_HOST=203.0.113.2 \.\/mpcomm peer --manager 203.0.113.1:5678 --name ben$/m,
  );
  assert.match(stdout, /^ +c +env \S+ \.\/mpcomm peer .* --advertise 203.0.113.3:5690$/m);
  assert.match(stdout, /^ +c +env \S+ \.\/mpcomm participant .* join 5690/m);
  assert.match(stdout, /gossip ben --neighbors --add west/);
  assert.deepEqual(await site.processes(), []);
  await site.deploy(0, "up");
  await site.deploy(0, "down");
  assert.ok(existsSync(site.path("a", "bin/mpcomm")));
});

ioTest("installing again updates the addresses, and loses nothing of the user's", async () => {
  await using site = await createSite();
  await site.install(0);
  const secret = site.secret("a");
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
    assert.equal(site.secret(host), secret);
    assert.match(site.read(host, "machines.txt"), /^ben 192.0.2.2:5680/);
  }
});

ioTest("install names an unreachable host, and later gives all one secret", async () => {
  await using site = await createSite();
  await site.install(0);
  const oldSecret = site.secret("a");
  for (const host of "bc") {
    Deno.removeSync(site.path(host), { recursive: true });
    Deno.removeSync(`${site.hosts.home(host)}/${SECRET}`);
  }
  await site.atLogin("a", AWAY);
  const { stdout, stderr } = await site.install(1, "192.0.2", "--json");
  assert.match(stderr, /^mpcomm deploy: a: .*refused$/m);
  const events = stdout.trim().split("\n").map((line) => JSON.parse(line));
  const installed = events.filter(({ event }) => event === "installed");
  assert.deepEqual(installed.map(({ host }) => host).sort(), ["b", "c"]);
  const secret = site.secret("b");
  await site.atLogin("a", ":");
  await site.install(0);
  for (const host of "abc") assert.equal(site.secret(host), secret);
  assert.equal(site.secret("a", `${SECRET}.saved-1`), oldSecret);
});

ioTest("install refuses hosts that would overwrite each other's files", async () => {
  await using site = await createSite();
  await site.install(0);
  Deno.removeSync(site.path("c"), { recursive: true });
  Deno.symlinkSync(site.path("b"), site.path("c").slice(0, -1));
  assert.match((await site.install(1)).stderr, /same machine as [bc], or shares its home folder/);
});

ioTest("hosts that are added get the group's secret, and keep a copy of theirs", async () => {
  await using site = await createSite();
  await site.install(0);
  const secret = site.secret("a");
  // One is new, the other has lost the group's secret, and both come from one image.
  Deno.removeSync(site.path("b"), { recursive: true });
  const other = site.giveSecret("c", site.giveSecret("b"));
  const { stdout, stderr } = await site.install(0, "192.0.2", "--json");
  for (const host of "abc") assert.equal(site.secret(host), secret);
  for (const host of "bc") {
    const copy = `${site.hosts.home(host)}/${SECRET}.saved-1`;
    assert.equal(Deno.readTextFileSync(copy), other);
    assert.ok(stderr.includes(copy) && stdout.includes(`"saved":["${copy}"]`), stderr);
  }
  assert.doesNotMatch(stdout + stderr, /secret-1-/);
});

ioTest("a first install keeps a secret that most hosts share, and spreads no other", async () => {
  await using shared = await createSite();
  shared.giveSecret("a");
  const secret = shared.giveSecret("c", shared.giveSecret("b"));
  await shared.install(0);
  for (const host of "abc") assert.equal(shared.secret(host), secret);

  await using single = await createSite();
  const own = single.giveSecret("a");
  write(`${single.ownHome}/${SECRET}`, own);
  await single.install(0);
  assert.notEqual(single.secret("b"), own);
  assert.equal(single.secret("a"), single.secret("b"));
  assert.equal(Deno.readTextFileSync(`${single.ownHome}/${SECRET}`), own);
});

ioTest("install on one of the hosts never replaces that machine's secret", async () => {
  await using site = await createSite();
  site.ownHome = site.hosts.home("b");
  const secret = site.giveSecret("b");
  await site.install(0);
  for (const host of "abc") assert.equal(site.secret(host), secret);
  const other = site.giveSecret("b");
  assert.match((await site.install(1)).stderr, /b: .* your own secret isn't the group's: move /);
  assert.deepEqual([site.secret("a"), site.secret("b")], [secret, other]);
});

ioTest("a folder of format 1 keeps its secret and files, and loses its wrapper", async () => {
  await using site = await createSite();
  const [secret, stray] = [`${newSecret(null)}\n`, `${newSecret(null)}\n`];
  const wrapper = '#!/bin/sh\nexport MPCOMM_SECRET_FILE=group.key\nexec bin/mpcomm "$@"\n';
  for (const host of "abc") {
    write(site.path(host, "group.key"), host === "a" ? stray : secret);
    write(site.path(host, ".generated/host"), `${host}\n`);
    for (const folder of [".", ".generated"]) {
      write(site.path(host, `${folder}/mpcomm`), wrapper);
      write(site.path(host, `${folder}/machines.txt`), "ben 192.0.2.2:5680\n");
    }
  }
  write(site.path("b", "ben.log"), "a message");
  write(site.path("c", "mpcomm"), "edited");
  site.giveSecret("c", site.giveSecret("b"));
  await site.install(0);
  for (const host of "abc") {
    assert.equal(site.secret(host), secret);
    assert.equal(Deno.readLinkSync(site.path(host, "mpcomm")), "bin/mpcomm");
    assert.ok(!existsSync(site.path(host, "group.key")));
    assert.ok(!existsSync(site.path(host, ".generated/mpcomm")));
    assert.equal(existsSync(site.path(host, "group.key.saved-1")), host === "a");
    assert.equal(existsSync(site.path(host, "mpcomm.saved-1")), host === "c");
  }
  assert.equal(site.read("a", "group.key.saved-1"), stray);
  assert.equal(site.read("b", "ben.log"), "a message");
  assert.equal((await site.install(0)).stderr, "");
  assert.equal(site.secret("a"), secret);
});

ioTest("install stores the secret in a host's XDG_CONFIG_HOME", async () => {
  await using site = await createSite();
  await site.atLogin("c", "export XDG_CONFIG_HOME=~/'my settings'");
  await site.install(0);
  assert.equal(site.secret("c", "my settings/mpcomm/secret"), site.secret("a"));
});

ioTest("install fails on a host whose commands would ignore the secret", async () => {
  await using site = await createSite();
  await site.atLogin("b", "export MPCOMM_SECRET_FILE=none");
  assert.match((await site.install(1)).stderr, /^mpcomm deploy: b: .* MPCOMM_SECRET_FILE is set/m);
});
