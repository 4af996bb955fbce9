/** The interface through which simulated machines access their gossip simulation. */

import type { ProcessId } from "../../base/process.ts";
import type { FaultSpans } from "../../simulation/simulator/fault_spans.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { Untimed } from "../../simulation/simulator/world_simulation.ts";
import type { ExchangeLog } from "../history/exchange_steps.ts";
import type { GossipEvent, NodeIncarnation } from "../history/gossip_history.ts";
import type { Contact } from "../protocol/contacts.ts";
import type { GossipMessage, RumorId } from "../protocol/messages.ts";
import type { GossipFaultCounts } from "./gossip_faults.ts";
import type { GossipSimulationOptions } from "./gossip_simulation_options.ts";

/** A run in progress. `GossipSimulation` implements and documents these members. */
export interface GossipWorld {
  readonly options: GossipSimulationOptions;
  readonly time: VirtualTime;
  readonly spans: FaultSpans;
  readonly counts: GossipFaultCounts;
  readonly exchanges: ExchangeLog[];
  readonly isFaultPeriod: boolean;
  addressOf(node: ProcessId): string;
  readonly machines: readonly Contact[];
  onMoved(node: ProcessId, isSeed: boolean): void;
  nextRunNumber(): number;
  observe(observation: Untimed<GossipEvent>): void;
  recordSend(sender: NodeIncarnation, id: RumorId): void;
  recordAdd(node: ProcessId, contact: ProcessId): void;
  onProcessStart(node: ProcessId): void;
  transmit(from: ProcessId, address: string, message: GossipMessage): void;
  probeConnection(from: ProcessId, address: string): void;
  onExit(self: ProcessId): void;
  reportDefect(description: string): void;
}
