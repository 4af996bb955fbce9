/**
 * A process of a group without a manager. Its arguments are its ports; it says when it is ready.
 */

import { PeerHost } from "../../../src/peer/host/peer_host.ts";

const [port, controlPort] = Deno.args.map(Number);
const listen = { host: "127.0.0.1", port: port! };
const own = { topology: null, region: null, link: null };
const peer = await PeerHost.open({ listen, controlPort: controlPort!, ...own });
Deno.stdout.writeSync(new TextEncoder().encode("ready\n"));
await peer.quit;
await peer.close();
