import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { createServer } from "node:net";
import { nkeys } from "@nats-io/transport-node";
import { type Address, formatAddress } from "../../../src/base/address.ts";
import { NatsLink } from "../../../src/coordinator/host/replication/nats_connection.ts";
import {
  type FileVariable,
  readCredentials,
} from "../../../src/coordinator/host/replication/nats_login.ts";
import { type Program, RunningProcess } from "../../cli/processes.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { CAN_SYNC, NATS_SERVER, NatsCluster, WITHOUT_SYNC } from "../../persistent/nats_cluster.ts";
import { makeCertificates, openssl, Operator, seedOf } from "../../persistent/nats_keys.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const WITH_SERVER = { ignore: NATS_SERVER === null };

type Env = Record<string, string>;

/** The arguments of a coordinator whose servers are at these addresses. */
function words(servers: readonly Address[], scheme = "nats://"): string[] {
  const store = `${scheme}${servers.map(formatAddress)}`;
  const monitor = `127.0.0.1:${freePort()}`;
  const options = `--listen 127.0.0.1:0 --td 60 --json --store ${store} --monitor ${monitor}`;
  return ["coordinator", ...options.split(" "), ...WITHOUT_SYNC];
}

/** Asserts that a coordinator can log in. Returns its output. */
async function getsIn({ addresses }: NatsCluster, env: Env): Promise<string> {
  await using coordinator = RunningProcess.start(words(addresses), { env });
  await coordinator.event("role");
  await coordinator.type("status\n");
  await coordinator.event("status");
  return coordinator.stdout + coordinator.stderr;
}

/** Asserts that a coordinator ends with exit code 2 and this reason; returns its stderr. */
async function isRefused({ addresses }: NatsCluster, env: Env, reason: RegExp): Promise<string> {
  await using coordinator = RunningProcess.start(words(addresses), { env });
  const { code, stderr } = await coordinator.end();
  assert.match(stderr, reason);
  assert.equal(code, 2);
  return stderr;
}

function storeFails(coordinator: Program, reason: RegExp) {
  return coordinator.event("store", (event) => reason.test(`${event.reason}`));
}

function write(folder: TemporaryFolder, name: string, contents: string | Uint8Array): string {
  Deno.writeFileSync(`${folder}/${name}`, Buffer.from(contents));
  return `${folder}/${name}`;
}

/** As Notepad saves it. */
function fromWindows(text: string): string {
  return `\ufeff${text.trim().replaceAll("\n", "\r\n")}`;
}

ioTest("a password, a token and an nkey come from files", WITH_SERVER, async () => {
  using folder = new TemporaryFolder();
  const user = nkeys.createUser();
  const logins: [string, FileVariable, string, string][] = [
    ['user: ada, password: "s3cret"', "NATS_PASSWORD_FILE", "s3cret", "s3crex"],
    ['token: "s3cret"', "NATS_TOKEN_FILE", "s3cret", "s3crex"],
    [
      `users: [{ nkey: ${user.getPublicKey()} }]`,
      "NATS_NKEY",
      seedOf(user),
      seedOf(nkeys.createUser()),
    ],
  ];
  for (const [config, variable, right, wrong] of logins) {
    await using cluster = await NatsCluster.start({ size: 1, more: `authorization { ${config} }` });
    const env = (secret: string) => ({
      ...(variable === "NATS_PASSWORD_FILE" && { NATS_USER: "ada" }),
      [variable]: write(folder, "secret", `\ufeff${secret}\r\n`),
    });
    assert.ok(!(await getsIn(cluster, env(right))).includes(right));
    assert.ok(!(await isRefused(cluster, env(wrong), /the server refuses the /)).includes(wrong));
    const misplaced = { ...env(right), [variable]: right };
    assert.ok(!(await isRefused(cluster, misplaced, /must name a file/)).includes(right));
    await isRefused(cluster, {}, /refuses a connection without a login/);
  }
});

ioTest(
  "a credentials file logs in, and is read again when it has expired",
  WITH_SERVER,
  async () => {
    using folder = new TemporaryFolder();
    const operator = new Operator();
    await using cluster = await NatsCluster.start({ size: 1, more: operator.config });
    const env = (creds: string) => ({
      NATS_CREDS: write(folder, "user.creds", fromWindows(creds)),
    });
    assert.doesNotMatch(await getsIn(cluster, env(operator.creds())), /eyJ|SU[A-Z2-7]{9}/);
    const copy = ["coordinator", "migrate", "--from", cluster.url(), "--to", `${folder}/copy.db`];
    await using migration = RunningProcess.start(copy, { env: env(operator.creds()) });
    assert.equal((await migration.end()).code, 0);
    await isRefused(cluster, env(operator.creds(1000)), /JWT expired at 1970-01-01T00:16:40/);
    await isRefused(cluster, env(new Operator().creds()), /NATS_CREDS: .*the account is unknown/);

    await using coordinator = RunningProcess.start(words(cluster.addresses), {
      env: env(operator.creds()),
    });
    await coordinator.event("role");
    env(operator.creds(1000));
    await cluster.killServer(0);
    await cluster.startServer(0, { more: new Operator().config });
    await storeFails(coordinator, /refuses the login in NATS_CREDS: its JWT expired/);
    await cluster.killServer(0);
    env(operator.creds());
    await cluster.startServer(0, { more: operator.config });
    await coordinator.event("store", ({ works }) => works === true);
  },
);

ioTest(
  "a client certificate logs in; a missing or rejected one is named",
  WITH_SERVER,
  async () => {
    using folder = new TemporaryFolder();
    const more = await makeCertificates(`${folder}`, "verify: true");
    await using cluster = await NatsCluster.start({ size: 1, more });
    const NATS_CA = `${folder}/ca.pem`;
    const env = (name: string) => ({
      NATS_CA,
      NATS_CERT: `${folder}/${name}.pem`,
      NATS_KEY: `${folder}/${name}.key`,
    });
    const all = ["client.key", "ca.pem", "client.pem"]
      .map((name) => Deno.readTextFileSync(`${folder}/${name}`)).join("");
    await getsIn(cluster, { NATS_CA, NATS_CERT: write(folder, "all.pem", fromWindows(all)) });
    await Promise.all([
      isRefused(cluster, { NATS_CA }, /requires a client certificate: set NATS_CERT/),
      isRefused(cluster, env("outsider"), /rejects the client certificate in NATS_CERT/),
      isRefused(cluster, { ...env("client"), NATS_TLS_FIRST: "1" }, /unset NATS_TLS_FIRST/),
    ]);
    await using coordinator = RunningProcess.start(words(cluster.addresses), {
      env: env("client"),
    });
    await coordinator.event("role");
    await cluster.killServer(0);
    await cluster.startServer(0, { more: more.replace("/ca.pem", "/outsider.pem") });
    await storeFails(coordinator, /rejects the client certificate/);
    for (const end of ["pem", "key"]) {
      Deno.copyFileSync(`${folder}/outsider.${end}`, `${folder}/client.${end}`);
    }
    await coordinator.event("store", ({ works }) => works === true);
  },
);

ioTest("a server that wants TLS first is used, or named", { ignore: !CAN_SYNC }, async () => {
  using folder = new TemporaryFolder();
  const more = await makeCertificates(`${folder}`, "handshake_first: true, verify: true");
  await using cluster = await NatsCluster.start({ size: 1, more });
  const NATS_CA = `${folder}/ca.pem`;
  const env = { NATS_CA, NATS_CERT: `${folder}/client.pem`, NATS_KEY: `${folder}/client.key` };
  await getsIn(cluster, { ...env, NATS_TLS_FIRST: "true" });
  await isRefused(cluster, { NATS_CA, NATS_TLS_FIRST: "true" }, /requires a client certificate/);
  await Promise.all(
    [env, {}].map((one) => isRefused(cluster, one, /handshake first .*set NATS_TLS_FIRST=true/)),
  );
});

ioTest("an account that can't hold a store is named", WITH_SERVER, async () => {
  const accounts: [string, RegExp][] = [
    ["", /JetStream isn't enabled for the login's account/],
    ["jetstream { max_streams: 1 }", /max_streams/],
    ["jetstream { max_bytes_required: true }", /max_bytes_required/],
    ["jetstream: enabled, limits { max_payload: 65536 }", /max_payload is 65536/],
  ];
  const lines = accounts.map(([config], i) =>
    `A${i} { users: [{ user: u${i}, password: p }]\n${config} }`
  );
  await using cluster = await NatsCluster.start({
    size: 1,
    more: `accounts {${lines.join("\n")}}`,
  });
  for (const [i, [, reason]] of accounts.entries()) {
    await isRefused(cluster, { NATS_USER: `u${i}`, NATS_PASSWORD: "p" }, reason);
  }
  const { streams } = await (await fetch(`http://${formatAddress(cluster.monitors[0]!)}/jsz`))
    .json();
  assert.equal(streams, 0);
});

ioTest("each server's failure is named, and the others are waited for", WITH_SERVER, async () => {
  await using cluster = await NatsCluster.start({ size: 1, more: "authorization { token: t }" });
  const absent = { host: "127.0.0.1", port: freePort() };
  await using coordinator = startHere(words([...cluster.addresses, ...cluster.monitors, absent]));
  await coordinator.complaint(
    /:\d+: the server refuses .*:\d+: the program at this port isn't a NATS .*:\d+: no answer .*again/,
  );
});

ioTest("a refused login is named although the server announces absent ones", async () => {
  const info = { proto: 1, version: "2.10.0", connect_urls: [`127.0.0.1:${freePort()}`] };
  const server = createServer((socket) => {
    socket.on("error", () => {}).write(`INFO ${JSON.stringify(info)}\r\n`);
    socket.once("data", () => socket.end("-ERR 'Authorization Violation'\r\n"));
  });
  const address = { host: "127.0.0.1", port: freePort() };
  await once(server.listen(address.port, address.host), "listening");
  await using _ = { [Symbol.asyncDispose]: async () => void await once(server.close(), "close") };
  await assert.rejects(
    NatsLink.open({ servers: [address], name: "mpcomm", isTls: false, token: "t" }),
    /refuses the user, password or token/,
  );
});

ioTest("a wrong login file is refused with the cause, and without its contents", async () => {
  using folder = new TemporaryFolder();
  await makeCertificates(`${folder}`);
  await openssl(`${folder}`, "pkey -in client.key -aes256 -passout pass:word -out pkcs8.key");
  await openssl(`${folder}`, "ec -in client.key -aes256 -passout pass:word -out legacy.key");
  await openssl(`${folder}`, "x509 -in client.pem -outform der -out client.der");
  const user = nkeys.createUser();
  const seed = seedOf(user);
  const creds = new Operator().creds();
  const key = Deno.readTextFileSync(`${folder}/client.key`);
  const contents = {
    "empty": "\n",
    "lines": "s3cret\ns3cret\n",
    "seed": seed,
    "public": user.getPublicKey(),
    "account": seedOf(nkeys.createAccount()),
    "mistyped": seed.slice(0, 9) + (seed[9] === "A" ? "B" : "A") + seed.slice(10),
    "half.creds": creds.slice(0, creds.indexOf("*")),
    "half.key": key.slice(0, 100),
    "damaged.key": key.replace(/\n.{8}/, "\n"),
  };
  for (const [name, text] of Object.entries(contents)) write(folder, name, text);
  const cases: [Env, RegExp][] = [
    [{ NATS_TOKEN_FILE: "empty" }, /the file is empty/],
    [{ NATS_PASSWORD_FILE: "lines" }, /expected one line/],
    [{ NATS_CREDS: "seed" }, /a seed alone goes in NATS_NKEY/],
    [{ NATS_CREDS: "half.creds" }, /no nkey seed/],
    [{ NATS_CREDS: creds }, /NATS_CREDS must name a file/],
    [{ NATS_NKEY: "public" }, /not the public key/],
    [{ NATS_NKEY: "account" }, /not a user seed/],
    [{ NATS_NKEY: "mistyped" }, /seed is damaged/],
    [{ NATS_CA: "ca.key" }, /no complete certificate .* only a private key/],
    [{ NATS_CERT: "client.pem" }, /NATS_KEY isn't/],
    [{ NATS_KEY: "client.key" }, /NATS_CERT isn't/],
    [{ NATS_CERT: "client.key", NATS_KEY: "client.pem" }, /swap them/],
    [{ NATS_CERT: "client.der", NATS_KEY: "client.key" }, /convert DER/],
    [{ NATS_CERT: "client.pem", NATS_KEY: "server.key" }, /doesn't belong to the certificate/],
    [{ NATS_CERT: "client.pem", NATS_KEY: "pkcs8.key" }, /the key is encrypted/],
    [{ NATS_CERT: "client.pem", NATS_KEY: "legacy.key" }, /the key is encrypted/],
    [{ NATS_CERT: "client.pem", NATS_KEY: "half.key" }, /no complete private key/],
    [{ NATS_CERT: "client.pem", NATS_KEY: "damaged.key" }, /the key is damaged/],
    [{ NATS_CERT: "client.pem", NATS_KEY: key }, /NATS_KEY must name a file/],
  ];
  for (const [names, reason] of cases) {
    const files = Object.entries(names).map(([variable, name]) => [variable, `${folder}/${name}`]);
    await assert.rejects(readCredentials({ files: Object.fromEntries(files) }), (error: Error) => {
      assert.match(error.message, reason);
      assert.doesNotMatch(error.message.replace(`${folder}`, ""), /s3cret|[A-Za-z\d]{20}/);
      return true;
    });
  }
});

ioTest("the password of a mistyped or misplaced URL is never shown", async () => {
  const start = ["coordinator", "--listen", "127.0.0.1:0", "--td", "60"];
  const url = "nats://ada:s3cret@127.0.0.1:1";
  for (
    const more of [
      ["--store", "nats://ada:s3cret"],
      ["--store", "nats://ada:s3cret/127.0.0.1"],
      ["--store", "nats://127.0.0.1/g?password=s3cret"],
      ["--store", ` ${url}`],
      ["--store", url.replace(":", "")],
      ["--store", url, "--store", url],
      [`--stor=${url}`],
      ["--monitor", url.replace(":1", ":x")],
      [url],
    ]
  ) {
    const { code, stdout, stderr } = await runHere([...start, ...more]);
    assert.equal(code, 2);
    assert.doesNotMatch(stdout + stderr, /s3cret/);
  }
});
