import assert from "node:assert/strict";
import { RING_SLOTS } from "../../../../src/tester/host/sockets/switch/packet_socket.ts";
import { signalOf } from "../../../../src/tester/host/supervised_process.ts";
import { MAX_HOSTS } from "../../../../src/tester/protocol/sockets/addresses.ts";
import { canRun, has, testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { poll } from "../../../waiter.ts";
import {
  finish,
  openNetwork,
  outputOf,
  PYTHON,
  run,
  spawn,
  start,
  whenReady,
} from "./python_hosts.ts";

const isSupported = has("user namespaces") && canRun(PYTHON, "--version");
const test = testWith("user namespaces and Python", isSupported);

const ECHO = "s = udp(7); print(); s.sendto(*s.recvfrom(65535))";
const DAEMON = `
if os.fork() == 0: os.setsid(); print()
time.sleep(600)`;

/** Runs a tester in its own process, after a shell script in new user and mount namespaces. */
function spawnTester(code, script = "", userOptions = ["--map-root-user"]) {
  const module = JSON.stringify(import.meta.resolve("./python_hosts.ts"));
  const tester = [Deno.execPath(), "eval", `import * as hosts from ${module}; ${code}`];
  const args = [...userOptions, "--mount", "sh", "-ec", `${script}\nexec "$@"`, "sh", ...tester];
  return new Deno.Command("unshare", { args, detached: true, stdout: "piped" }).spawn();
}

async function whenInState(pid, state) {
  const isInState = async () =>
    (await Deno.readTextFile(`/proc/${pid}/stat`)).includes(`) ${state} `);
  await poll(`state ${state} of process ${pid}`, isInState, 1);
}

test("hosts of unrelated subnets share a low port, and only their datagrams travel", async () => {
  await using network = await openNetwork({ delayMs: 20 });
  const server = await start(network, 2, ECHO);
  const reply = await run(
    network,
    0,
    `
s = udp(7); began = time.monotonic()
s.sendto(b"hi\\x1b", ("api.test", 7))
print(s.recvfrom(9)[1], time.monotonic() - began >= 0.04)`,
  );
  assert.equal(reply, "('203.0.113.255', 7) True");
  await outputOf(server);
  await network.startClock([]);
  const { flights, hosts, links } = await network.close();
  assert.ok(flights.every(({ sentAt, endedAt }) => sentAt < endedAt && endedAt < 0));
  assert.deepEqual(flights.map(({ from, to }) => [from, to]), [["a", "api.test"], [
    "api.test",
    "a",
  ]]);
  assert.deepEqual(flights[0].body, {
    type: "udp",
    data: "hi.",
    bytes: 3,
    src: "192.0.2.1:7",
    dest: "203.0.113.255:7",
  });
  assert.deepEqual(hosts.map(({ received }) => received), [1, 0, 1]);
  assert.deepEqual(links[0].map(({ received }) => received), [0, 0, 1]);
});

test("the largest datagram arrives in fragments, and counts once", async () => {
  await using network = await openNetwork({ jitterMs: 2 });
  const server = await start(network, 1, ECHO);
  await run(
    network,
    0,
    `
s = udp(); data = os.urandom(65507)
s.sendto(data, ("b", 7))
assert s.recv(65535) == data`,
  );
  await outputOf(server);
  const { traffic, hosts } = await network.close();
  assert.equal(traffic.messages, 90);
  assert.deepEqual(hosts[0], { sent: 1, received: 1 });
});

test("TCP carries megabytes over a lossy link", async () => {
  await using network = await openNetwork({ delayMs: 1, lossRate: 0.005 });
  const data = "bytes(range(256)) * 20000";
  const server = await start(
    network,
    1,
    `
s = create_server(("", 443)); print()
assert s.accept()[0].makefile("rb").read() == ${data}`,
  );
  await run(network, 0, `create_connection(("b", 443)).sendall(${data})`);
  await outputOf(server);
  const { traffic, overload } = await network.close();
  assert.ok(traffic.lost > 0);
  assert.equal(overload.kernelDrops, 0);
});

test("broadcasts and multicasts arrive once, and a subnet's stay in it", async () => {
  await using network = await openNetwork();
  const listeners = await Promise.all([0, 1, 2].map((host) =>
    start(
      network,
      host,
      `
s = udp(7)
s.setsockopt(IPPROTO_IP, IP_ADD_MEMBERSHIP, inet_aton("239.1.2.3") + bytes(4)); print()
print(*sorted(s.recv(99).decode() for _ in range(${host === 2 ? 2 : 3})))`,
    )
  ));
  await run(
    network,
    0,
    `
s = udp(); s.setsockopt(SOL_SOCKET, SO_BROADCAST, 1)
for to in "192.0.2.255", "239.1.2.3", "255.255.255.255": s.sendto(to[:3].encode(), (to, 7))`,
  );
  assert.deepEqual(await Promise.all(listeners.map(outputOf)), [
    "192 239 255",
    "192 239 255",
    "239 255",
  ]);
  const { traffic, hosts } = await network.close();
  assert.deepEqual([traffic.messages, hosts.map(({ received }) => received)], [5, [0, 3, 2]]);
});

test("a broadcast or multicast that nobody listens to isn't received", async () => {
  await using network = await openNetwork();
  await run(
    network,
    0,
    `
s = udp(); s.setsockopt(SOL_SOCKET, SO_BROADCAST, 1)
for to in "192.0.2.255", "239.1.2.3": s.sendto(b"x", (to, 7))`,
  );
  assert.deepEqual((await network.close()).hosts.map(({ received }) => received), [0, 0, 0]);
});

test("a program finds its own address, user and folder without any packet", async () => {
  using folder = new TemporaryFolder();
  await using network = await openNetwork();
  const output = await run(
    network,
    1,
    `
s = udp(); s.connect(("198.51.100.1", 80))
print(s.getsockname()[0], gethostbyname_ex(gethostname()))
print(os.getuid(), os.getcwd(), os.readlink("/proc/self") == str(os.getpid()))
s = udp(7)
for to in "localhost", "b": s.sendto(b"", (to, 7)); s.recv(1)
try: gethostbyname("nobody.test")
except gaierror as error: print(error.errno == EAI_NONAME)`,
    `${folder}`,
  );
  assert.deepEqual(output.split("\n"), [
    "192.0.2.2 ('b', [], ['192.0.2.2'])",
    `${Deno.uid()} ${Deno.realPathSync(`${folder}`)} True`,
    "True",
  ]);
  const { traffic, unknownAddresses } = await network.close();
  assert.deepEqual([traffic.messages, unknownAddresses], [0, []]);
});

test("the sockets of the machine's resolvers are hidden", async () => {
  const tester = spawnTester(
    `await using network = await hosts.openNetwork();
    const code = "print(os.listdir('/run/nscd'), os.listdir('/run/systemd/resolve'))";
    console.log(await hosts.run(network, 0, code));`,
    "mount -t tmpfs none /run; mkdir -p /run/nscd/socket /run/systemd/resolve/io.systemd.Resolve",
  );
  assert.equal(await outputOf(tester), "[] []");
});

const REMOUNT_PROC = "mount -o remount,bind,noatime /proc";

testWith(
  "user namespaces and root",
  isSupported && canRun("unshare", "--mount", "sh", "-c", REMOUNT_PROC),
)(
  "a network opens where /proc is mounted noatime, as in WSL",
  async () => {
    await outputOf(spawnTester("await (await hosts.openNetwork()).close()", REMOUNT_PROC, []));
  },
);

test("only the hosts see the read-only root", async () => {
  using folder = new TemporaryFolder();
  const readOnlyRoot = Deno.makeTempDirSync();
  Deno.writeTextFileSync(`${folder}/file`, "kept");
  await using network = await openNetwork({}, { readOnlyRoot });
  const output = await run(
    network,
    0,
    `
path = "${readOnlyRoot}${folder}/file"
try: open(path, "w")
except OSError as error: print(error.strerror, open(path).read())`,
  );
  assert.equal(output, "Read-only file system kept");
  Deno.removeSync(readOnlyRoot); // This fails unless it is empty.
});

test("a network closes even if nobody reaps its programs", async () => {
  await using network = await openNetwork();
  const parent = await start(network, 0, DAEMON);
  parent.kill("SIGSTOP");
  await whenInState(parent.pid, "T");
  await network.close();
  parent.kill("SIGCONT");
  assert.equal(signalOf((await finish(parent)).code), "SIGKILL");
});

const FAILING_CLIENT = `
import errno
for to in "b", "198.51.100.1":
    for kind in SOCK_STREAM, SOCK_DGRAM:
        try: s = socket(type=kind); s.connect((to, 9)); s.send(b"x"); s.recv(1)
        except OSError as error: print(errno.errorcode[error.errno], end=" ")`;

test("closed ports and unknown addresses fail without a retry, and are reported", async () => {
  await using network = await openNetwork();
  assert.equal(
    await run(network, 0, FAILING_CLIENT),
    "ECONNREFUSED ECONNREFUSED ECONNREFUSED EHOSTUNREACH",
  );
  const { closedPorts, unknownAddresses, hosts } = await network.close();
  const list = (failures) =>
    failures.map((it) => `${it.from} ${it.protocol} ${it.address}:${it.port}`);
  assert.deepEqual(list(closedPorts), ["0 tcp 192.0.2.2:9", "0 udp 192.0.2.2:9"]);
  assert.deepEqual(list(unknownAddresses), ["0 tcp 198.51.100.1:9", "0 udp 198.51.100.1:9"]);
  assert.equal(hosts[1].received, 0);
});

testWith("user namespaces and tshark", isSupported && canRun("tshark", "--version"))(
  "tshark reads the capture",
  async () => {
    using folder = new TemporaryFolder();
    const captureFile = `${folder}/packets.pcap`;
    await using network = await openNetwork({}, { captureFile });
    await run(network, 0, FAILING_CLIENT);
    await network.close();
    const args = ["-nr", captureFile, "-Tfields", "-Eoccurrence=f", "-eip.src", "-eip.proto"];
    const { success, stdout } = await new Deno.Command("tshark", { args }).output();
    assert.ok(success);
    assert.deepEqual(
      new Set(new TextDecoder().decode(stdout).trim().split("\n")),
      new Set([
        "192.0.2.1\t6",
        "192.0.2.1\t17",
        "192.0.2.2\t6",
        "192.0.2.2\t1",
        "198.51.100.1\t6",
        "198.51.100.1\t1",
      ]),
    );
  },
);

test("a disk that fills up under the capture fails the network", async () => {
  using folder = new TemporaryFolder();
  const tester = spawnTester(
    `const network = await hosts.openNetwork({}, { captureFile: "${folder}/a.pcap" });
    hosts.spawn(network, 0, "for _ in range(9): udp().sendto(bytes(60000), ('b', 7))");
    console.log((await network.failed).message);`,
    `mount -t tmpfs -o size=64k none "${folder}"`,
  );
  assert.equal(await outputOf(tester), `Cannot write ${folder}/a.pcap: no space left on device`);
});

test("a seed repeats a link's losses, and a partition drops everything", async () => {
  async function outcomes(seed, ...cuts) {
    await using network = await openNetwork({ lossRate: 0.5 }, { seed });
    await network.startClock(cuts);
    await run(network, 0, `for _ in range(40): udp().sendto(b"x", ("b", 7))`);
    return (await network.close()).flights.filter(({ from }) => from === "a")
      .sort((a, b) => a.sentRank - b.sentRank).map(({ outcome }) => outcome);
  }
  const first = await outcomes(1);
  assert.deepEqual(await outcomes(1), first);
  assert.notDeepEqual(await outcomes(2), first);
  const cut = { parts: [[0], [1]], fromMs: 0, untilMs: Infinity };
  assert.deepEqual(await outcomes(1, cut), Array(40).fill("cut"));
});

test("a stalled switch counts what it lost and delayed", async () => {
  await using network = await openNetwork({}, { keepsFlights: false });
  const server = await start(network, 1, "s = udp(7); print(); time.sleep(600)");
  Deno.kill(network.switchPid, "SIGSTOP");
  await whenInState(network.switchPid, "T");
  await run(
    network,
    0,
    `
s = udp()
for _ in range(${RING_SLOTS + 100}): s.sendto(b"x", ("192.0.2.2", 7))
time.sleep(0.1)`,
  );
  Deno.kill(network.switchPid, "SIGCONT");
  const { overload, receiveBufferDrops } = await network.close();
  assert.deepEqual(overload, { kernelDrops: 100, queueDrops: 0, latePackets: RING_SLOTS });
  assert.deepEqual(receiveBufferDrops.map((drops) => drops > 0), [false, true, false]);
  await finish(server);
});

test("the largest network connects its first and last host", async () => {
  const hosts = Array.from(
    { length: MAX_HOSTS },
    (_, i) => ({ name: `n${i}`, address: `192.0.2.${i}` }),
  );
  await using network = await openNetwork({}, { hosts });
  const server = await start(network, 0, ECHO);
  await run(network, MAX_HOSTS - 1, `s = udp(); s.sendto(b"x", ("n0", 7)); s.recv(1)`);
  await outputOf(server);
});

test("a wrapped program's exit code or signal is passed on", async () => {
  await using network = await openNetwork();
  assert.equal((await finish(spawn(network, 0, "sys.exit(42)"))).code, 42);
  for (const signal of ["SIGKILL", "SIGTERM", "SIGSEGV"]) {
    const child = spawn(network, 0, `os.kill(os.getpid(), signal.${signal})`);
    assert.equal(signalOf((await finish(child)).code), signal);
  }
});

test("a wrapped program may signal its own process group", async () => {
  await using network = await openNetwork();
  await run(
    network,
    0,
    "signal.signal(signal.SIGTERM, signal.SIG_IGN); os.kill(0, signal.SIGTERM)",
  );
});

test("a wrapped program can be stopped and resumed", async () => {
  await using network = await openNetwork();
  const server = await start(network, 1, ECHO);
  const pid = Number(Deno.readTextFileSync(`/proc/${server.pid}/task/${server.pid}/children`));
  for (let round = 0; round < 20; round++) {
    Deno.kill(-server.pid, "SIGSTOP");
    await whenInState(pid, "T");
    Deno.kill(-server.pid, "SIGCONT");
    await whenInState(pid, "S");
  }
  await run(network, 0, `udp().sendto(b"x", ("b", 7))`);
  await outputOf(server);
});

test("a killed switch is an error, and takes daemons with it", async () => {
  await using network = await openNetwork();
  const program = await start(network, 0, DAEMON);
  Deno.kill(network.switchPid, "SIGKILL");
  assert.equal(signalOf((await finish(program)).code), "SIGKILL");
  assert.match((await network.failed).message, /switch was killed/);
  await assert.rejects(network.close(), /no verdict \(SIGKILL\)$/);
});

test("a killed tester leaves no daemon", async () => {
  const command = [PYTHON, "-uc", `import os, time${DAEMON}`];
  const tester = await whenReady(spawnTester(`
    const network = await hosts.openNetwork();
    const [command, ...args] = network.wrap(0, ${JSON.stringify(command)}, "/");
    new Deno.Command(command, { args, detached: true }).spawn();`));
  tester.kill("SIGKILL");
  await finish(tester);
});

test("Ctrl-C reaches the tester, but not its switch", async () => {
  const tester = await whenReady(spawnTester(`
    const network = await hosts.openNetwork();
    Deno.addSignalListener("SIGINT", async () => {
      console.log(await hosts.run(network, 0, "print(gethostname())"));
      await network.close();
    });
    console.log();`));
  Deno.kill(-tester.pid, "SIGINT");
  assert.equal(await outputOf(tester), "a");
});

test("exhausted namespaces get one line of advice, at any step", async () => {
  const messageWith = (kind, limit) =>
    outputOf(spawnTester(
      "await hosts.openNetwork().catch(({ message }) => console.log(message));",
      `echo ${limit} >/proc/sys/user/max_${kind}_namespaces`,
    ));
  assert.match(await messageWith("user", 0), /^Cannot .*sysctl -w user.max_user_namespaces=.*$/);
  assert.match(await messageWith("net", 2), /^Cannot .*: raise the limits in .*$/);
});
