/**
 * Communication between a lab and its comparison server. The server signals when the peers may
 * start, and the lab supplies facts for the server's report.
 */

import { hasRemoteLab, LAB_SIGNALS, type LabSignal } from "../../cli/remote_lab.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";

/** The environment variable with the port for the start signal. */
export const START_PORT_VARIABLE = "MPCOMM_START_PORT";

/** Waits for the start signal, which is a connection to a local port. */
export class StartSignalListener implements Disposable {
  readonly #listener: Deno.TcpListener;
  /** Resolves when the signal arrives or the port is closed. */
  readonly signaled: Promise<void>;

  constructor() {
    this.#listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    this.signaled = this.#accept();
  }

  get port(): number {
    return this.#listener.addr.port;
  }

  [Symbol.dispose](): void {
    this.#listener.close();
  }

  async #accept(): Promise<void> {
    try {
      (await this.#listener.accept()).close();
    } catch {
      // Closed before the signal arrived.
    }
  }
}

/** Sends a signal to the lab, if one on another machine started this process. */
export async function signalRemoteLab(signal: LabSignal, terminal: Terminal): Promise<void> {
  if (hasRemoteLab()) await terminal.relay("stderr", Uint8Array.of(LAB_SIGNALS[signal]));
}

/** Sends the start signal to the lab that started this process, if there is one. */
export async function sendStartSignal(terminal: Terminal): Promise<void> {
  await signalRemoteLab("start", terminal);
  const port = Number(Deno.env.get(START_PORT_VARIABLE));
  if (!(port > 0)) return;
  try {
    (await Deno.connect({ hostname: "127.0.0.1", port })).close();
  } catch {
    // The lab has exited.
  }
}

/**
 * Resolves when the user presses Enter, which starts a run that waits for the live page. Never
 * resolves if the input ends or `stop` is aborted first.
 */
export async function untilEnter(terminal: Terminal, stop: AbortSignal): Promise<void> {
  if (await terminal.nextLine(stop) === null) await new Promise(() => {});
}

/** The environment variable that holds the {@linkcode LabProvenance}, as JSON. */
export const PROVENANCE_VARIABLE = "MPCOMM_PROVENANCE";

/** How the lab produced the run. The report shows this information. */
export interface LabProvenance {
  /** The lab's command line. */
  readonly command: string;
  /** Facts about the network. */
  readonly facts: readonly (readonly [name: string, value: string])[];
}

/** Reads the provenance from the environment, or returns null if no lab started this process. */
export function readLabProvenance(): LabProvenance | null {
  const text = Deno.env.get(PROVENANCE_VARIABLE);
  if (text === undefined) return null;
  try {
    const { command, facts } = JSON.parse(text);
    const isFact = (fact: unknown) => Array.isArray(fact) && fact.length === 2;
    const isValid = typeof command === "string" && Array.isArray(facts) && facts.every(isFact);
    return isValid ? { command, facts } : null;
  } catch {
    return null; // The value wasn't written by a lab.
  }
}
