/**
 * A node of an unrelated network. It gets the messages that arrive where no process runs, as if it
 * had taken over that address, and must not take their senders for members.
 */

import { Random } from "../../base/random.ts";
import { GossipNode } from "../protocol/gossip_node.ts";
import type { GossipOutbox } from "../protocol/gossip_options.ts";
import type { GossipMessage } from "../protocol/messages.ts";
import type { GossipSettings } from "./gossip_simulation_options.ts";

const IDENTITY = { name: "outsider", address: "outsider:1", run: 0, incarnation: 1 };

/** The outsider's output is discarded, so that it doesn't affect the run. */
const SILENT_OUTBOX: GossipOutbox = {
  send() {},
  checkPort() {},
  deliver() {},
  peerChanged() {},
  neighborChanged() {},
  displaced() {},
  left() {},
};

export class Outsider {
  readonly #node: GossipNode;

  constructor(settings: GossipSettings) {
    this.#node = new GossipNode({ ...settings, ...IDENTITY }, SILENT_OUTBOX, new Random(0), 0);
  }

  get knowsAnyMember(): boolean {
    return this.#node.members.length > 1;
  }

  receive(message: GossipMessage): void {
    this.#node.receive(message, 0);
  }
}
