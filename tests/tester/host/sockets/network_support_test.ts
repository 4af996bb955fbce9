import assert from "node:assert/strict";
import {
  findNetworkTools,
  setUpError,
} from "../../../../src/tester/host/sockets/network_support.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";

const DENIED = "mount: Permission denied";
const APPARMOR = { "/proc/sys/kernel/apparmor_restrict_unprivileged_userns": "1" };
const DOCKER = { "/.dockerenv": "" };

const SYSTEMS: [name: string, cause: string, files: object, advice: RegExp][] = [
  ["WSL 1", DENIED, { "/proc/sys/kernel/osrelease": "4.4.0-19041-Microsoft" }, /--set-version/],
  ["WSL 2", DENIED, { "/proc/sys/kernel/osrelease": "6.6-microsoft-standard-WSL2" }, /allows/],
  ["Ubuntu 24.04", DENIED, APPARMOR, /sysctl -w kernel.apparmor_restrict_unprivileged_userns=0$/],
  ["Debian 10", DENIED, { "/proc/sys/kernel/unprivileged_userns_clone": "0" }, /clone=1$/],
  ["Docker", DENIED, DOCKER, /seccomp=unconfined .*apparmor=.*systempaths=.*untested/],
  ["Docker on Ubuntu", DENIED, { ...DOCKER, ...APPARMOR }, /--privileged, and .* outside it$/],
  ["a kernel without veth", "add a veth pair: Operation not supported", DOCKER, /modprobe veth$/],
  ["Linux 5.10", "syscall: Function not implemented", {}, /Linux 5.12 or later/],
  ["a low limit", "open: Too many open files", {}, /ulimit -n$/],
  ["a bare /etc", "No such file or directory: realpath '/etc/hosts'", {}, /touch .etc.hosts$/],
  ["an old util-linux", "unshare: unrecognized option '--keep-caps'", {}, /2.35 or later$/],
];

for (const [name, cause, files, advice] of SYSTEMS) {
  Deno.test(`a network that fails on ${name} gets its cause and advice`, () => {
    const { message } = setUpError(cause, (path) => files[path] ?? null);
    assert.ok(message.includes(cause));
    assert.match(message, advice);
  });
}

Deno.test("macOS and Windows are told how to get Linux", async () => {
  await assert.rejects(findNetworkTools("darwin"), /needs Linux.*virtual machine/);
  await assert.rejects(findNetworkTools("windows"), /needs Linux.*WSL 2/);
});

testWith("POSIX files")("a missing tool is named with its package", async () => {
  using folder = new TemporaryFolder();
  await assert.rejects(findNetworkTools("linux", `${folder}`), /unshare .*install util-linux/);
});
