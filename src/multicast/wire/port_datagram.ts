/**
 * The datagrams in which members exchange their side ports: the additional UDP ports at which they
 * receive. They are text, like probes, so that older members ignore them:
 *
 * ```ts
 * import { encodePortMessage } from "./port_datagram.ts";
 *
 * const request = encodePortMessage({ run: 0xc0ffee, from: 1, port: 7001, ports: null });
 * const reply = encodePortMessage({ run: 0xc0ffee, from: 2, port: 7001, ports: [41000, 41001] });
 * const text = new TextDecoder();
 * console.assert(text.decode(request) === "mpcomm ports? c0ffee 1 7001");
 * console.assert(text.decode(reply) === "mpcomm ports c0ffee 2 7001 41000 41001");
 * ```
 */

/** A request for a member's side ports, or the reply to it. */
export interface PortMessage {
  readonly run: number;
  /** The sender's process number. */
  readonly from: number;
  /** The port at which the request arrives. */
  readonly port: number;
  /** The sender's side ports in a reply; null in a request. */
  readonly ports: readonly number[] | null;
}

export const MAX_SIDE_PORTS = 15;

const PATTERN = /^mpcomm ports(\??) ([0-9a-f]{1,12}) (\d{1,10}) (\d{1,5})((?: \d{1,5})*)$/;
const MAX_MESSAGE_BYTES = 160;
const MAX_PORT = 65_535;

export function encodePortMessage(
  { run, from, port, ports }: PortMessage,
): Uint8Array<ArrayBuffer> {
  const fields = [
    ports === null ? "ports?" : "ports",
    run.toString(16),
    from,
    port,
    ...ports ?? [],
  ];
  return new TextEncoder().encode(`mpcomm ${fields.join(" ")}`);
}

/** Returns null if the datagram isn't a port message. */
export function decodePortMessage(datagram: Uint8Array): PortMessage | null {
  if (datagram.length > MAX_MESSAGE_BYTES) return null;
  const match = PATTERN.exec(new TextDecoder().decode(datagram));
  if (match === null) return null;
  const [, questionMark, run, from, port, portList] = match;
  const ports = portList!.split(" ").slice(1).map(Number);
  const arePortsValid = [Number(port), ...ports].every((value) => value > 0 && value <= MAX_PORT);
  const isRequest = questionMark === "?";
  if (!arePortsValid || ports.length > (isRequest ? 0 : MAX_SIDE_PORTS)) return null;
  return {
    run: parseInt(run!, 16),
    from: Number(from),
    port: Number(port),
    ports: isRequest ? null : ports,
  };
}
