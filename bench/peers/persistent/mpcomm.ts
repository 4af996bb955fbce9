/**
 * mpcomm as its users run it: a coordinator and ten participants, all of them real processes with
 * stores and logs; a publisher that speaks the documented protocol, in the name of one of them.
 */

import { encodeFrame } from "../../../src/codec/framing.ts";
import { decodeValue, encodeValue } from "../../../src/codec/msgpack.ts";
import { decodeCoordinatorReply } from "../../../src/persistent/wire/persistent_messages.ts";
import type { CoordinatorStatus } from "../../../src/persistent/wire/persistent_messages.ts";
import { NatsCluster } from "../../../tests/persistent/nats_cluster.ts";
import { endServer, startService } from "./broker.ts";
import { AckCounter, ByteStream, join, lost } from "./byte_stream.ts";
import { EXECUTABLE } from "./executable.ts";
import { bodies, frames } from "./frames.ts";
import { linesOf } from "./lines.ts";
import {
  type Contender,
  freePort,
  isPayload,
  now,
  PAYLOAD_BYTES,
  payloadOf,
  type Publisher,
  type Service,
  type Subscriber,
  SUBSCRIBERS,
} from "./measurement.ts";
import { describeServers } from "./nats.ts";

/** How long nobody looks whether all have everything, in milliseconds. */
const LOOK_MS = 1;

const encoder = new TextEncoder();

/**
 * The publisher writes and reads bytes, as that of each other system does: how the answer `ok` begins,
 * and a request up to its payload, with an ID as long as those of `msend --stdin`.
 */
const OK = encodeValue({ type: "ok", request: "", seq: 0, store: "" }).slice(0, 9);
const DIGITS = 8;
const MSEND_HEAD = encodeFrame({
  ...{ type: "msend", request: `${crypto.randomUUID()}-${"#".repeat(DIGITS)}`, id: idOf(0) },
  payload: payloadOf(0),
}).slice(0, -PAYLOAD_BYTES);
const DIGITS_AT = MSEND_HEAD.indexOf("#".charCodeAt(0));

/**
 * mpcomm with its own participants, which write what comes to disk; and with subscribers that keep
 * no log, as those of the brokers don't.
 */
export function mpcomm(isReplicated = false, executable = EXECUTABLE): Contender[] {
  const { setup, acknowledged } = isReplicated
    ? describeServers(3)
    : { setup: "a file", acknowledged: "on disk" as const };
  const begin = (folder: string) =>
    isReplicated ? startReplicated(folder, executable) : startCoordinator(folder, executable);
  return [{
    ...{ system: "mpcomm", acknowledged, setup: `${setup}; participants with logs on disk` },
    start: async (folder) => await withParticipants(await begin(folder), folder, executable),
  }, {
    ...{ system: "mpcomm", acknowledged, setup: `${setup}; subscribers without logs` },
    async start(folder) {
      const { coordinator, port } = await begin(folder);
      return await startService("mpcomm", coordinator, port, () => connect(port));
    },
  }];
}

/** A coordinator that listens, with all that it needs. */
interface Started {
  readonly coordinator: Deno.ChildProcess | AsyncDisposable;
  readonly port: number;
}

async function withParticipants(
  { coordinator, port }: Started,
  folder: string,
  executable: string,
): Promise<Service> {
  const onlooker = new Onlooker(port);
  const subscribers: Participant[] = [];
  for (let i = 0; i < SUBSCRIBERS; i++) {
    subscribers.push(new Participant(i, port, folder, onlooker, executable));
  }
  const service = {
    subscribers,
    connect: () => connect(port),
    async [Symbol.asyncDispose]() {
      await Promise.all(subscribers.map((subscriber) => subscriber.end()));
      await onlooker.close();
      await endServer(coordinator);
    },
  };
  try {
    await Promise.all(subscribers.map((subscriber) => subscriber.ready()));
  } catch (error) {
    await service[Symbol.asyncDispose]();
    throw error;
  }
  return service;
}

/** Starts a coordinator with a file in this folder, or with another store. */
export async function startCoordinator(
  folder: string,
  executable = EXECUTABLE,
  store = ["--store", `${folder}/messages.db`],
  ready = "listening",
) {
  const port = freePort();
  const coordinator = start(executable, [
    ...["coordinator", "--listen", `127.0.0.1:${port}`, "--td", "3600"],
    ...[...store, "--json", "--quiet"],
  ]);
  const events = linesOf(coordinator.stdout);
  await untilEvent(events, ({ event }) => event === ready);
  void drain(events);
  return { coordinator, port };
}

/** Three servers and three coordinators. Clients talk to the one that leads. */
async function startReplicated(folder: string, executable: string): Promise<Started> {
  const all = new AsyncDisposableStack();
  const cluster = all.use(await NatsCluster.start({ env: {} }, folder));
  const ports: number[] = [];
  while (ports.length < 3) {
    const { coordinator, port } = await startCoordinator(
      folder,
      executable,
      cluster.words(),
      "role",
    );
    all.defer(() => endServer(coordinator));
    ports.push(port);
  }
  return { coordinator: all, port: ports[0]! };
}

function start(executable: string, args: readonly string[]) {
  return new Deno.Command(executable, {
    args: [...args],
    stdin: "null",
    stdout: "piped",
    stderr: "inherit",
  })
    .spawn();
}

async function untilEvent(
  lines: AsyncIterator<string>,
  matches: (event: { readonly event: string; readonly [key: string]: unknown }) => boolean,
): Promise<void> {
  for (;;) {
    const { value, done } = await lines.next();
    if (done) throw new Error("mpcomm has ended");
    if (matches(JSON.parse(value))) return;
  }
}

async function drain(lines: AsyncIterable<string>): Promise<void> {
  for await (const _ of lines) { /* Nobody wants to know. */ }
}

/**
 * A participant's process. Its output goes to a shell's `>/dev/null`, as that of a service does; what
 * it has is in its log.
 */
class Participant implements Subscriber {
  readonly #onlooker: Onlooker;
  readonly #id: string;
  readonly #log: string;
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;

  constructor(
    number: number,
    port: number,
    folder: string,
    onlooker: Onlooker,
    executable: string,
  ) {
    this.#onlooker = onlooker;
    this.#id = idOf(number);
    this.#log = `${folder}/${this.#id}.log`;
    const args = [
      ...["participant", "--id", this.#id, "--log", this.#log],
      ...["--coordinator", `127.0.0.1:${port}`, "--exec", "register", "--quiet"],
    ];
    this.#child = new Deno.Command(executable, {
      args,
      stdin: "piped",
      stdout: "null",
      stderr: "inherit",
    }).spawn();
    this.#input = this.#child.stdin.getWriter();
  }

  /** Resolves when it is connected. */
  async ready(): Promise<void> {
    await this.#onlooker.until(({ members }) =>
      members.some(({ id, connected }) => id === this.#id && connected)
    );
  }

  async received(count: number): Promise<number> {
    // What it has acknowledged is in its log.
    await this.#onlooker.until(({ lastSeq, members }) =>
      lastSeq >= count && members.some(({ id, backlog }) => id === this.#id && backlog === 0)
    );
    return now();
  }

  async leave(): Promise<void> {
    await this.#type("disconnect");
    await this.#onlooker.until(({ members }) =>
      members.some(({ id, state }) => id === this.#id && state === "offline")
    );
  }

  comeBack(): Promise<void> {
    return this.#type("reconnect");
  }

  async verify(count: number): Promise<void> {
    const lines = (await Deno.readTextFile(this.#log)).split("\n").filter((line) =>
      line !== "" && !line.startsWith("#")
    );
    if (lines.length !== count) throw new Error(`${this.#log} has ${lines.length} of ${count}`);
    for (const [i, line] of lines.entries()) {
      const [seq, , , text] = line.split("\t");
      const bytes = encoder.encode(text);
      if (Number(seq) !== i + 1 || !isPayload(bytes, 0, bytes.length, i)) {
        throw new Error(`${this.#log}: line ${i + 1} is not message ${i}`);
      }
    }
  }

  async end(): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#input.close().catch(() => {/* It has ended before. */});
    await this.#child.status;
  }

  async #type(command: string): Promise<void> {
    await this.#input.write(encoder.encode(`${command}\n`));
  }
}

function idOf(number: number): string {
  return `sub${number}`;
}

/** Asks a coordinator for its status. The connection is kept, so that asking disturbs little. */
class Onlooker {
  readonly #stream: Promise<ByteStream>;
  /** The question under way: ten that wait look at one answer. */
  #asked: PromiseWithResolvers<CoordinatorStatus> | null = null;

  constructor(port: number) {
    this.#stream = ByteStream.connect(port, frames((value) => this.#answer(value)));
  }

  /** Resolves when a status is like this. */
  async until(holds: (status: CoordinatorStatus) => boolean): Promise<void> {
    while (!holds(await this.#status())) {
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
  }

  async close(): Promise<void> {
    (await this.#stream).close();
  }

  async #status(): Promise<CoordinatorStatus> {
    const stream = await this.#stream;
    if (this.#asked === null) stream.write(encodeFrame({ type: "status" }));
    this.#asked ??= Promise.withResolvers();
    return await Promise.race([this.#asked.promise, lost(stream)]);
  }

  #answer(value: unknown): void {
    const reply = decodeCoordinatorReply(value);
    if (reply.type !== "status") throw new Error(JSON.stringify(reply));
    this.#asked?.resolve(reply);
    this.#asked = null;
  }
}

async function connect(port: number): Promise<Publisher> {
  const acks = new AckCounter();
  let count = 0;
  const stream = await ByteStream.connect(
    port,
    bodies((bytes, begin, end) => {
      for (let i = 0; i < OK.length; i++) {
        if (bytes[begin + i] === OK[i]) continue;
        throw new Error(JSON.stringify(decodeValue(bytes.slice(begin, end))));
      }
      count++;
    }, () => {
      acks.add(count);
      count = 0;
    }),
  );
  return {
    send(number) {
      // The request's ID ends with the message's number, which its payload begins with.
      const payload = payloadOf(number);
      for (let i = 0; i < DIGITS; i++) MSEND_HEAD[DIGITS_AT + i] = payload[i]!;
      stream.write(join([MSEND_HEAD, payload]));
    },
    acknowledged: (count) => Promise.race([acks.reach(count), lost(stream)]),
    close: () => {
      stream.close();
      return stream.ended;
    },
  };
}
