/**
 * How the coordinator's machine calls a participant's.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import type { PersistentSimulation } from "./persistent_simulation.ts";
import {
  type ConnectionEnd,
  type Delivery,
  type DeliveryAnswer,
  type DeliveryConnection,
  SimulatedConnection,
} from "./simulated_connection.ts";

/** Makes a delivery connection. Whether anybody listens shows when the first words arrive. */
export function callParticipant(
  world: PersistentSimulation,
  coordinator: number,
  address: Address,
  end: ConnectionEnd<DeliveryAnswer>,
  onRefused: () => void,
): DeliveryConnection {
  let callee: ConnectionEnd<Delivery> | null = null;
  const machine = world.machineAt(address);
  const way = {
    machine: machine.number,
    coordinator,
    isFromCoordinator: true,
    onBreak: (isSilent: boolean) => world.watch.broken(machine.number, isSilent),
  };
  const connection: DeliveryConnection = new SimulatedConnection(world.net, way, end, {
    receive: (message) => {
      if (message.type === "open") callee = machine.accept(address.port, connection);
      if (callee === null) {
        onRefused();
        connection.end();
      } else callee.receive(message);
    },
    closed: () => callee?.closed(),
  });
  return connection;
}
