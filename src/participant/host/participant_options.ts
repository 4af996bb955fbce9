/** The settings of a participant. */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { Coordinators } from "../../persistent/protocol/failover.ts";
import type { MemberId } from "../../persistent/protocol/messages.ts";
import type { Rotation } from "./log_rotation.ts";
import type { ParticipantEvent } from "./participant_events.ts";

export interface ParticipantHostOptions {
  readonly id: MemberId;
  /** The path of the log, which is created if it is missing. */
  readonly log: string;
  /** When to rotate the log. By default it is never rotated. */
  readonly rotate?: Rotation | undefined;
  readonly coordinator: Coordinators;
  /**
   * Where to listen; port 0 picks a free port. The default is a free port on the address used to
   * reach the coordinator.
   */
  readonly listen?: Address;
  /**
   * The address that the coordinator should connect to, if it isn't the listening address. Port 0
   * stands for the listening port.
   */
  readonly advertise?: Address;
  /** Whether to use an outbound connection from the start, instead of opening a port. */
  readonly noListen?: boolean;
  /** Whether this process may replace another one with the same ID. */
  readonly takeOver: boolean;
  /** How long each command tries to reach the coordinator. */
  readonly timeoutMs: Millis;
  /**
   * The timeout for the commands that start a session.
   *
   * @default {timeoutMs}
   */
  readonly startTimeoutMs?: Millis;
  /**
   * How long the participant may be online without a delivery connection before it polls the
   * coordinator's status.
   *
   * @default {5000}
   */
  readonly disconnectedPollMs?: Millis;
  /** How long the coordinator may be silent before the participant closes the connection. */
  readonly heartbeatTimeoutMs?: Millis;
  /** Authenticates peers. By default every peer is accepted. */
  readonly authenticator?: Authenticator | undefined;
  readonly onEvent: (event: ParticipantEvent) => void;
}
