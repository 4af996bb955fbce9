import assert from "node:assert/strict";
import { connect } from "@nats-io/transport-node";
import { formatAddress } from "../../../../src/base/address.ts";
import { requireWriteAccess } from "../../../../src/coordinator/host/replication/nats_permissions.ts";
import { pause } from "../../../../src/os/pause.ts";
import { ioTest } from "../../../permissions.ts";
import { NATS_SERVER, NatsCluster } from "../../../persistent/nats_cluster.ts";

const WITH_SERVER = { ignore: NATS_SERVER === null };

ioTest("a missing permission is found even if the server is slow", WITH_SERVER, async () => {
  const more = `no_auth_user: u
    authorization { users: [{ user: u, password: p, permissions: { publish: { deny: "$KV.>" } } }] }`;
  await using cluster = await NatsCluster.start({ size: 1, syncs: false, more });
  const connection = await connect({ servers: cluster.addresses.map(formatAddress) });
  try {
    cluster.servers[0]!.kill("SIGSTOP");
    await Promise.all([
      assert.rejects(requireWriteAccess(connection, "g"), /lacks the permission .* \$KV\.g\./),
      pause(1000).then(() => cluster.servers[0]!.kill("SIGCONT")),
    ]);
  } finally {
    await connection.close();
  }
});
