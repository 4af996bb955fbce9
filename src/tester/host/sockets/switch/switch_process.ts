/**
 * The life of the switch process, which is PID 1 in new user, PID, mount and network namespaces.
 *
 * It exits when its stdin closes, even if that is because the tester was killed. However it ends,
 * the kernel then kills all programs in its PID namespace, and frees the interfaces and mounts.
 */

import { randomInt } from "node:crypto";
import { assert } from "../../../../base/assert.ts";
import { libc, SIG_IGN } from "../../../../os/libc.ts";
import { machineOf } from "../../../protocol/sockets/addresses.ts";
import { setUpError } from "../network_support.ts";
import { CaptureFile } from "./capture_file.ts";
import {
  ControlReader,
  encodeControl,
  type NetworkSettings,
  type Opened,
  type SwitchCommand,
  type SwitchReply,
} from "./control_messages.ts";
import {
  countLoopbackPackets,
  createHosts,
  type HostNamespaces,
  readCounter,
} from "./host_namespaces.ts";
import { enterSandbox, mountProc, mountReadOnlyRoot, mountResolverFiles } from "./mounts.ts";
import { SwitchHost } from "./switch_host.ts";

const SIGCHLD = 17;
const READ_BYTES = 65_536;

/** Below the default of `kernel.pid_max`. */
const MAX_FIRST_PID = 30_000;

export function runSwitch(): void {
  // The event loop never runs, so the kernel has to reap orphans.
  libc("signal")(SIGCHLD, SIG_IGN);
  try {
    const [first] = readCommands(() => {});
    if (first?.kind === "open") serve(first.settings);
  } catch (error) {
    reply({ kind: "failed", message: (error as Error).message });
  }
}

function serve(settings: NetworkSettings): void {
  const capture = settings.captureFile === null ? null : new CaptureFile(settings.captureFile);
  const { opened, host } = setUp(settings, capture);
  reply(opened);
  for (const command of readCommands(() => host.runUntilInput())) {
    assert(command.kind !== "open", "a network is opened once");
    if (command.kind === "startClock") host.startClock(command.cuts);
    else host.handleRequest(command);
  }
  const readCounters = (read: (namespaces: HostNamespaces) => number): number[] =>
    opened.namespaces.map((each, i) => machineOf(settings.hosts, i) === i ? read(each) : 0);
  const record = {
    ...host.close(readCounters((each) => readCounter(each, "Udp", "InDatagrams"))),
    hitCaptureLimit: capture?.hitLimit ?? false,
    receiveBufferDrops: readCounters((each) => readCounter(each, "Udp", "RcvbufErrors")),
    loopbackPackets: readCounters(countLoopbackPackets),
    accepted: readCounters((each) =>
      readCounter(each, "Udp", "InDatagrams") + readCounter(each, "Tcp", "PassiveOpens")
    ),
  };
  for (const message of host.flights.finish()) write(message);
  reply({ kind: "closed", record });
}

function setUp(
  settings: NetworkSettings,
  capture: CaptureFile | null,
): { opened: Opened; host: SwitchHost } {
  const { hosts, sandbox, readOnlyRoot } = settings;
  try {
    const pid = Number(Deno.readLinkSync("/proc/self"));
    mountResolverFiles(hosts);
    mountProc();
    randomizePids();
    const namespaces = createHosts(hosts);
    if (sandbox) enterSandbox(sandbox, readOnlyRoot!);
    if (readOnlyRoot !== undefined) mountReadOnlyRoot(readOnlyRoot);
    return {
      opened: { kind: "opened", pid, namespaces },
      host: new SwitchHost(settings, capture, (sighting) => reply({ kind: "sighting", sighting })),
    };
  } catch (error) {
    throw setUpError((error as Error).message);
  }
}

/** Concurrent networks share /tmp, where programs such as Java name files after their PIDs. */
function randomizePids(): void {
  try {
    Deno.writeTextFileSync("/proc/sys/kernel/ns_last_pid", String(randomInt(MAX_FIRST_PID)));
  } catch {
    // Not every kernel has this setting, and the network works without it.
  }
}

/** One read may return several commands, so `awaitInput` comes before each read. */
function* readCommands(awaitInput: () => void): Generator<SwitchCommand, undefined> {
  const reader = new ControlReader<SwitchCommand>();
  const buffer = new Uint8Array(READ_BYTES);
  for (;;) {
    awaitInput();
    const length = Deno.stdin.readSync(buffer);
    if (length === null) return;
    yield* reader.push(buffer.subarray(0, length));
  }
}

function reply(message: SwitchReply): void {
  write(encodeControl(message));
}

function write(bytes: Uint8Array): void {
  let unwritten = bytes;
  while (unwritten.length > 0) unwritten = unwritten.subarray(Deno.stdout.writeSync(unwritten));
}
