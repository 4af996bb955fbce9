/**
 * The settings of a participant.
 *
 * @module
 */

import type { Door } from "../../core/host/door.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { MemberId } from "../protocol/messages.ts";
import type { Coordinators } from "./coordinator_choice.ts";
import type { Rotation } from "./log_parts.ts";
import type { ParticipantEvent } from "./participant_news.ts";

/** How a participant takes part. */
export interface ParticipantHostOptions {
  readonly id: MemberId;
  /** Its log, created if missing. */
  readonly log: string;
  /** When the log begins a new file; never by default. */
  readonly rotate?: Rotation | undefined;
  readonly coordinator: Coordinators;
  /** Where to listen; port 0 for any. By default any port of the address used to reach the
   * coordinator. */
  readonly listen?: Address;
  /** Where the coordinator should connect, if not to where it listens. Port 0 is that port. */
  readonly advertise?: Address;
  /** Whether to open no port, and get messages over an outbound connection from the start. */
  readonly noListen?: boolean;
  /** Whether it may replace another process with the same ID. */
  readonly takeOver: boolean;
  /** How long to try to reach the coordinator per command, in milliseconds. */
  readonly patienceMs: Millis;
  /** The same for the commands that go online.
   *
   * @default {patienceMs} */
  readonly startPatienceMs?: Millis;
  /** The longest time to be online but unconnected before asking the coordinator how it sees this member,
   * in milliseconds.
   *
   * @default {5000} */
  readonly unconnectedMs?: Millis;
  /** How long the coordinator may be silent before its connection is closed, in milliseconds.
   *
   * @default {10000} */
  readonly silentMs?: Millis;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
  readonly onEvent: (event: ParticipantEvent) => void;
}
