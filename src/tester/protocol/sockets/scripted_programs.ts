/** What a script needs from the run in which it is performed. */

import type { Millis } from "../../../base/process.ts";
import type { Diagnostic } from "../replies.ts";
import type { NetworkRequest, TextSource } from "./script.ts";
import type { Sighting } from "./word_watch.ts";

export interface ScriptRules {
  /** How long a program may take to read a line, or to meet a check. */
  readonly timeoutMs: Millis;
  /** How long a role may take to get ready, and a program to read its first line. */
  readonly readyTimeoutMs: Millis;
  /** The longest delay of a link. */
  readonly delayMs: Millis;
  /** Whether the logs are compared. If not, the run ends with its script. */
  readonly comparesLogs: boolean;
}

/** What a script does to the programs, and what it sees of them. */
export interface ScriptedPrograms {
  type(program: number, line: string): void;
  stop(program: number): void;
  /** Ends the run, because the script doesn't fit this program. */
  reject(program: number, diagnostic: Diagnostic): void;
  /** Ends the run if an uncaught exception in some program may explain that the logs are empty. */
  blameException(): void;
  /** Whether its log is a file, or is selected by a pattern. Either may be the wrong one. */
  hasIndirectLog(program: number): boolean;
  logsToStderr(program: number): boolean;
  hasUnreadInput(program: number): boolean;
  /** Whether it has exited with code 0. */
  hasExited(program: number): boolean;
  /** When any program's log last grew. */
  lastGrowthAt(): Millis;
  read(program: number, source: TextSource): string;
  stderrTail(program: number): string;
  /** Whether its host has a UDP socket or a TCP listener on the port. */
  isPortOpen(program: number, port: number): boolean;
  /** Whether its host has any socket with the port, at either end. */
  isPortUsed(program: number, port: number): boolean;
  /** A number that changes whenever a host sends or receives a packet. */
  countPackets(): number;
  /** Whether some program is running on a processor, or waiting for one. */
  isAnyRunnable(): boolean;
  /** The number of the first host with its address, for which its packets count. */
  machineOf(program: number): number;
  request(request: NetworkRequest): void;
  /** Whether some request is still on its way to the switch. */
  hasPendingRequests(): boolean;
  /** The packets that had a watched word. The list grows. */
  readonly sightings: readonly Sighting[];
}
