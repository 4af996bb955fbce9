/** VMs behind NAT whose public DNS names resolve to private addresses inside their region. */

import assert from "node:assert/strict";
import { runToEnd } from "../cli/processes.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { setFirewall, whyNoFirewall } from "./firewall.ts";
import { SshHosts, whyNoSshHosts } from "./ssh_hosts.ts";
import { moveBehindNat, privateAddress } from "./vpc.ts";

const reason = await whyNoSshHosts() ?? await whyNoFirewall();
const skipped = reason === null ? "" : ` (skipped: ${reason})`;

ioTest(`public DNS names need a firewall that admits private addresses too${skipped}`, {
  ignore: reason !== null,
}, async () => {
  using folder = new TemporaryFolder();
  await using hosts = await SshHosts.create(3);
  const vms = hosts.all.map(({ machine }) => machine);
  const region = vms.slice(0, 2);
  await moveBehindNat([hosts.laptop, ...vms], region);
  for (const host of hosts.all) {
    const lines = vms.map((vm, i) => {
      const isNear = vm === host.machine || region.includes(vm) && region.includes(host.machine);
      return `${isNear ? privateAddress(vm) : vm.address} vm${i}.test`;
    });
    const script = `printf '%s\\n' "$@" >/tmp/names && mount --bind /tmp/names /etc/hosts`;
    await host.run("sh", "-c", script, "-", "127.0.0.1 localhost", ...lines);
  }
  const inventory = `${folder}/hosts.txt`;
  Deno.writeTextFileSync(
    inventory,
    `${hosts.all[0].name} east manager,compare,peer address=vm0.test
${hosts.all[1].name} east peer address=vm1.test
${hosts.all[2].name} west peer address=vm2.test
`,
  );
  const admit = (sources: string[]) =>
    Promise.all(vms.map((vm) =>
      setFirewall(
        vm,
        "in ct state established,related accept",
        "in tcp dport 22 accept",
        `in ip saddr { ${sources.join(", ")} } th dport { 5678, 5680 } accept`,
        "in drop",
      )
    ));
  const lab = (...args: string[]) =>
    runToEnd(
      ["lab", "--inventory", inventory, "--ssh-config", hosts.config, ...args],
      hosts.laptop,
    );
  const publicAddresses = vms.map(({ address }) => address);

  await admit(publicAddresses);
  const check = await lab("--check-hosts");
  assert.equal(check.code, 1, check.stderr);
  const cause = `vm0.test resolves to ${
    privateAddress(vms[0])
  }, so the firewall must admit private`;
  assert.match(check.stdout, new RegExp(`^5678/tcp is closed: .*${cause}`, "m"));

  await admit([...publicAddresses, "172.31.0.0/16"]);
  const run = await lab("--messages", "5", "--order", "lamport");
  assert.equal(run.code, 0, run.stderr);
  assert.match(run.stdout, /all 3 processes delivered the same 15 messages/);
  assert.doesNotMatch(run.stderr, /warning/);
});
