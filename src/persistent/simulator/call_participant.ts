/** Opens a delivery connection from the coordinator's machine to a participant's. */

import type { Address } from "../../core/protocol/address.ts";
import type { Refusal } from "./firewalls.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import {
  type ConnectionEnd,
  type Delivery,
  type DeliveryAnswer,
  type DeliveryConnection,
  SimulatedConnection,
} from "./simulated_connection.ts";

export type { Refusal };

/**
 * Opens a delivery connection. Whether a process is listening only shows when the first message
 * arrives.
 */
export function callParticipant(
  world: PersistentWorld,
  coordinator: number,
  address: Address,
  end: ConnectionEnd<DeliveryAnswer>,
  onRefused: (refusal: Refusal) => void,
): DeliveryConnection {
  let callee: ConnectionEnd<Delivery> | null = null;
  const machine = world.machineAt(address);
  const route = {
    machine: machine.number,
    coordinator,
    isFromCoordinator: true,
    onBreak: (isSilent: boolean) => world.watch.broken(machine.number, isSilent),
    onRejected: () => onRefused("blocked"),
  };
  const connection: DeliveryConnection = new SimulatedConnection(world.net, route, end, {
    receive: (message) => {
      const block = callee === null ? machine.blockAt(address.host) : null;
      if (block === "drop") return;
      if (message.type === "open" && block === null) callee = machine.accept(address, connection);
      if (callee === null) {
        onRefused(block === null ? "absent" : "blocked");
        connection.end();
      } else callee.receive(message);
    },
    closed: () => callee?.closed(),
  });
  return connection;
}
