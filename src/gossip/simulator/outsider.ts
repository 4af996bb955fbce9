/**
 * A node of an unrelated network. It gets the messages that arrive where no process runs, as if it
 * had taken over that address, and must not take their senders for members. Its network has the same
 * names, at other addresses.
 */

import { Random } from "../../base/random.ts";
import type { Contact } from "../protocol/contacts.ts";
import { GossipNode } from "../protocol/gossip_node.ts";
import type { GossipOutbox } from "../protocol/gossip_options.ts";
import type { GossipMessage } from "../protocol/messages.ts";
import type { GossipSettings } from "./gossip_simulation_options.ts";

/** Processes that start at different times have different incarnations. */
const PROCESS = { run: 0, incarnation: 2 ** 40 };

/** The outsider's output is discarded, so that it doesn't affect the run. */
const SILENT_OUTBOX: GossipOutbox = {
  send() {},
  checkPort() {},
  deliver() {},
  peerChanged() {},
  neighborChanged() {},
  displaced() {},
  ready() {},
  left() {},
};

export class Outsider {
  readonly #node: GossipNode;

  constructor(settings: GossipSettings, self: Contact, machines: readonly Contact[]) {
    this.#node = new GossipNode(
      { ...settings, ...self, ...PROCESS },
      SILENT_OUTBOX,
      new Random(0),
      0,
    );
    this.#node.setMachines(machines.map(({ name }) => ({ name, address: `other-${name}:1` })));
  }

  get knowsAnyMember(): boolean {
    return this.#node.members.length > 1;
  }

  receive(message: GossipMessage): void {
    this.#node.receive(message, 0);
  }
}
