import assert from "node:assert/strict";
import { ioTest } from "../permissions.ts";
import { type SshHost, SshHosts, whyNoSshHosts } from "./ssh_hosts.ts";

const reason = await whyNoSshHosts();
const skipped = reason === null ? "" : ` (skipped: ${reason})`;

ioTest(
  `hosts are reached from the laptop, and have files and processes of their own${skipped}`,
  { ignore: reason !== null },
  async () => {
    await using hosts = await SshHosts.create(2);
    const [first, second] = hosts.all;
    for (const { files, processes } of await Promise.all(hosts.all.map(contents))) {
      assert.deepEqual([files, processes], [[], []]);
    }
    // The shell's child becomes the sleep a little later.
    const script = `hostname >~/name; touch /tmp/a; sleep 1000 >~/out 2>&1 &
      until grep -q ^sleep /proc/$!/cmdline; do :; done`;
    await ssh(hosts, first!.name, script);
    assert.equal(await first!.read(`${first!.home}/name`), "host1\n");
    const { files, processes } = await contents(first!);
    assert.deepEqual(files, ["/tmp/a", `${first!.home}/name`, `${first!.home}/out`].toSorted());
    assert.deepEqual(processes, ["sleep 1000"]);
    assert.deepEqual(await contents(second!), { files: [], processes: [] });

    await first!.run("pkill", "sleep");
    assert.equal(await ssh(hosts, first!.machine.address, "pgrep sleep; cat ~/name"), "host1\n");
    await second!.plant("uname", "echo Plan9");
    assert.equal(await ssh(hosts, second!.name, "uname"), "Plan9\n");
  },
);

ioTest(
  `hosts can be cut off, and switched off${skipped}`,
  { ignore: reason !== null },
  async () => {
    await using hosts = await SshHosts.create(1);
    const [host] = hosts.all;
    await host!.unplug();
    await assert.rejects(ssh(hosts, host!.name, "true"), /No route to host|timed out/);
    await host!.plugIn();
    assert.equal(await ssh(hosts, host!.name, "echo here"), "here\n");
    await host!.powerOff();
    await assert.rejects(ssh(hosts, host!.name, "true"), /Connection refused/);
  },
);

async function contents(host: SshHost): Promise<{ files: string[]; processes: string[] }> {
  const processes = await host.processes();
  return { files: await host.files(), processes: processes.map(({ command }) => command) };
}

/** Runs a script on a host, and returns what it printed. */
async function ssh(hosts: SshHosts, host: string, script: string): Promise<string> {
  const [command, ...prefix] = hosts.laptop.prefix;
  const words = ["ssh", "-F", hosts.config, "-o", "BatchMode=yes", "-o", "ConnectTimeout=10"];
  const args = [...prefix, ...words, host, script];
  const { code, stdout, stderr } = await new Deno.Command(command!, { args }).output();
  const decoder = new TextDecoder();
  assert.notEqual(code, 255, decoder.decode(stderr));
  return decoder.decode(stdout);
}
