/**
 * The messages on connections that show whether a process still lives; see host/lifelines.ts.
 *
 * @module
 */

import { MAX_SEQ } from "../protocol/frame.ts";
import { type ProcessIdentity, processIdentity } from "../../core/wire/process_identity.ts";
import { integer, messages, optional, type Shape } from "../../core/wire/validation.ts";

/** Asks a process for a sign once it is this member of this group, and to keep the connection. */
export interface Watch {
  readonly type: "watch";
  /** A number that only the group knows: 1 to 2^48 - 1. */
  readonly group: number;
  readonly id: number;
  /** What the member said in `here`, on an earlier connection. */
  readonly identity?: ProcessIdentity | undefined;
}

/** I'm the one. */
export interface Here {
  readonly type: "here";
  /** Lets a member on the same machine prove that this process has exited. */
  readonly identity?: ProcessIdentity | undefined;
}

/** The process with that identity ran on my machine, and has exited. */
export interface Exited {
  readonly type: "exited";
}

/** The fields of a {@linkcode Watch}. */
export const watchFields: Shape<Omit<Watch, "type">> = {
  group: integer(1, 2 ** 48 - 1),
  id: integer(0, MAX_SEQ),
  identity: optional(processIdentity),
};

/** Types a decoded request.
 *
 * @throws {TypeError} naming the invalid field. */
export const decodeWatch: (value: unknown) => Watch = messages<Watch>({ watch: watchFields });

/** Types a decoded answer.
 *
 * @throws {TypeError} naming the invalid field. */
export const decodeHere: (value: unknown) => Here | Exited = messages<Here | Exited>({
  exited: {},
  here: { identity: optional(processIdentity) },
});
