import assert from "node:assert/strict";
import { IS_FROM_SOURCE } from "../cli/mpcomm.ts";
import { ioTest } from "../permissions.ts";
import { Laptop } from "./laptop.ts";
import { output } from "./ssh_host.ts";
import { SshHosts, whyNoSshHosts } from "./ssh_hosts.ts";

const reason = IS_FROM_SOURCE ? "from source there is nothing to be copied" : await whyNoSshHosts();
const skipped = reason === null ? "" : ` (skipped: ${reason})`;

ioTest(
  `whatever is in the way of an ssh, both tools name it and what to do${skipped}`,
  { ignore: reason !== null },
  async () => {
    await using hosts = await SshHosts.create(2);
    await using laptop = await Laptop.create(hosts);
    const [first, second] = hosts.all;
    const { folder } = laptop;
    const key = hosts.config.replace(/config$/, "client_key");
    await Deno.copyFile(key, `${folder}/loose`);
    await Deno.chmod(`${folder}/loose`, 0o644);
    const keys = Array.from("abcdef", (name) => `${folder}/${name}`);
    for (const path of keys) {
      await output(["ssh-keygen", "-q", "-N", "", "-t", "ed25519", "-f", path]);
    }
    const { address } = first!.machine;
    const [type, changed] = (await Deno.readTextFile(`${keys[0]}.pub`)).split(" ");
    await Deno.writeTextFile(`${folder}/changed`, `${address} ${type} ${changed}\n`);
    const profile = "case $SSH_CLIENT in *:*) exit;; esac; echo No lab today; exit 255";
    await second!.run("sh", "-c", `echo '${profile}' >~/.bashrc`);
    const failures: Readonly<Record<string, readonly [settings: string, said: string]>> = {
      loose: [
        `IdentityFile ${folder}/loose`,
        `ssh ignores a key that others can read: chmod 600 ${folder}/loose`,
      ],
      many: [
        keys.map((path) => `IdentityFile ${path}`).join("\n"),
        "too many authentication failures: tell ssh's configuration which key is right, with " +
        "IdentityFile and IdentitiesOnly yes",
      ],
      locked: [
        "IdentityFile none",
        `root@${address}: Permission denied (publickey,keyboard-interactive): check the user and ` +
        "the key; for a .pem file or a key with a passphrase, run ssh-add KEY.pem first",
      ],
      changed: [
        `UserKnownHostsFile ${folder}/changed`,
        "its host key has changed since ssh last saw it: if that is right, remove the old one " +
        `with ssh-keygen -R ${address} -f ${folder}/changed`,
      ],
      behind: [
        `HostName ${second!.machine.address}\nProxyJump host1\nPort 23`,
        "its jump host can't connect to it: Connection refused",
      ],
      stranger: [
        "ProxyCommand ssh -F none -o BatchMode=yes -o UserKnownHostsFile=/dev/null -W %h:22 " +
        address,
        "ssh doesn't know the host key of its jump host: log in to that once",
      ],
      exits: [
        `HostName ${second!.machine.address6}`,
        "its shell exited immediately: does one of its startup files exit, such as ~/.bashrc?",
      ],
      refuses: [
        `HostName ${second!.machine.address}`,
        "its shell exited immediately with the message: No lab today",
      ],
    };
    // ssh would also try the key that is for all hosts.
    const usual = (await Deno.readTextFile(hosts.config)).replace(/^ *IdentityFile .*$/m, "");
    const config = Object.entries({ host1: [""], host2: failures.refuses!, ...failures }).map((
      [name, [settings]],
    ) =>
      `Host ${name}
${settings}
HostName ${address}
` +
      (settings!.includes("IdentityFile") ? "" : `IdentityFile ${key}
`)
    );
    await Deno.writeTextFile(hosts.config, config.join("") + usual);
    const lines = Object.keys(failures).map((name, i) =>
      `${name} r${i} ${i === 0 ? "manager,compare,peer" : "peer"} address=10.0.0.${i + 1}\n`
    );
    await Deno.writeTextFile(`${folder}/hosts.txt`, lines.join(""));
    const expected = Object.entries(failures).map(([name, [, said]]) => `${name}: ${said}`);
    const lab = await laptop.runToEnd(["--quiet"]);
    assert.deepEqual(
      lab.stderr.trimEnd().split("\n"),
      expected.map((line) => `mpcomm lab: ${line}`),
    );
    await using deploy = laptop.deploy("--quiet", "up");
    assert.deepEqual(
      (await deploy.end()).stderr.trimEnd().split("\n"),
      expected.map((line) => `mpcomm deploy: ${line}`),
    );

    // A home that mpcomm can't use.
    await laptop.inventory([second!]);
    const homes = {
      noexec: "programs can't be run from its home folder (is it mounted with noexec?): use an " +
        "account whose home allows it",
      "exec,size=4k": ".*No space left on device: mpcomm needs 150 MB in the home folder there",
      ro: "mkdir: .*: Read-only file system: mpcomm needs a home folder there that it can write to",
    };
    await second!.run("sh", "-c", "echo >~/.bashrc");
    for (const [options, said] of Object.entries(homes)) {
      await second!.run("mount", "-o", `remount,${options}`, second!.home);
      const { stderr } = await laptop.runToEnd(["--quiet"]);
      assert.match(stderr, new RegExp(`^mpcomm lab: host2: ${said.replace(/[(?)]/g, "\\$&")}\n$`));
    }
  },
);
