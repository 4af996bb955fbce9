import assert from "node:assert/strict";
import { DeployedHosts } from "../lab/cli/deploy/deployed_hosts.ts";
import { ioTest } from "../permissions.ts";
import { SystemdMachine, whyNoSystemd } from "./systemd_machine.ts";

const reason = await whyNoSystemd();
const skipped = reason === null ? "" : ` (skipped: ${reason})`;

ioTest(`what is deployed where systemd is are transient units${skipped}`, {
  ignore: reason !== null,
}, async () => {
  await using site = await DeployedHosts.create(1);
  await using machine = await SystemdMachine.boot({}, "/bin/true");
  // Every login gets there.
  const shell = machine.inside(["env", "HOME=/var/lib", "sh", "-c"]);
  await site.atLogin("a", `exec ${shell.join(" ")} "$3"`);
  await site.deploy(0, "up");
  for (const unit of ["mpcomm-deploy-0-manager", "mpcomm-deploy-0-peer"]) {
    assert.equal(await machine.show(unit, "ActiveState"), "active");
    assert.equal(await machine.show(unit, "Transient"), "yes");
    // All of its processes end with it, and as who they began.
    assert.equal(await machine.show(unit, "KillMode"), "mixed");
    assert.equal(await machine.show(unit, "TimeoutStopUSec"), "10s");
    assert.equal(await machine.show(unit, "User"), "0");
  }
  const { stdout } = await site.deploy(3, "run", "--seed", "3");
  assert.match(stdout, /^option: 3$/m);

  await machine.do("systemctl", "kill", "--signal", "KILL", "mpcomm-deploy-0-peer");
  await machine.becomes("mpcomm-deploy-0-peer", "ActiveState", (state) => state === "inactive");
  assert.match((await site.deploy(1, "status")).stdout, /^a: the peer isn't running$/m);
  await site.deploy(0, "up");
  await site.deploy(0, "down");
  const units = ["systemctl", "list-units", "--all", "--plain", "-q", "mpcomm*"];
  assert.equal(await machine.do(...units), "");
  assert.equal((await machine.do("ls", "/var/lib")).includes("mpcomm"), false);
});
