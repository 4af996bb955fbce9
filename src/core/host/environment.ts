/**
 * Keeps the user's environment apart from mpcomm's own.
 *
 * Deno reads its variables before any code runs, so the launcher (`scripts/start.sh`, or the
 * parent of a copy) hides them, and says what it has changed:
 *
 * ```text
 * MPCOMM_OWN_VARIABLES  the names of the variables that it has set, separated by spaces
 * MPCOMM_USER_<NAME>    the user's value of a variable that it has unset or replaced
 * MPCOMM_ENVIRON_<n>    optional: the whole environment before the shell changed it, in base64. A shell
 *                       drops names such as `a.b`, and sets PWD, SHLVL and others. An entry that is only
 *                       a name stands for a variable that the shell has passed on unchanged.
 * ```
 *
 * {@linkcode separateEnvironment} moves all of that into memory. What stays in the process's
 * environment is the user's, and children inherit it byte for byte.
 *
 * @module
 */

import { environmentBytes, exactText, splitAtNul } from "./process_bytes.ts";
import { isRuntimeVariable } from "./runtime_variables.ts";

/** Environment variables by name. */
export type Variables = Readonly<Record<string, string>>;

const OWN_VARIABLES = "MPCOMM_OWN_VARIABLES";
const USER_PREFIX = "MPCOMM_USER_";
const ENVIRON_PREFIX = "MPCOMM_ENVIRON_";
const EQUALS_SIGN = 0x3d;

/** Without the second one, Deno adds itself to PATH as `node` if there is no Node.js. */
const OWN_DEFAULTS = [["DENO_NO_UPDATE_CHECK", "1"], ["DENO_DISABLE_NODE_SHIM", "1"]] as const;

/** The variables that were set for mpcomm. */
const own = new Map<string, string>(OWN_DEFAULTS);
/** The user's runtime variables. */
const hidden = new Map<string, string>();
/** The entries of MPCOMM_ENVIRON_<n>, if there are any. */
let snapshot: Uint8Array[] | null = null;

/** Leaves only the user's variables in the environment, without those that Deno would obey. Call it
 * once, at the start: changing the environment isn't safe while other threads read it. */
export function separateEnvironment(): void {
  const current = new Map(Object.entries(Deno.env.toObject()));
  const user = current.has(OWN_VARIABLES) ? undoLauncher(current) : undoDeno(current);
  for (const [name, value] of user) {
    if (isRuntimeVariable(name)) hidden.set(name, value);
    else if (current.get(name) !== value) Deno.env.set(name, value);
  }
  for (const name of current.keys()) {
    if (!user.has(name) || hidden.has(name)) Deno.env.delete(name);
  }
}

/** Returns the user's variables, given those that a launcher or a parent has left. */
function undoLauncher(current: ReadonlyMap<string, string>): Map<string, string> {
  const user = new Map(current);
  user.delete(OWN_VARIABLES);
  for (const name of current.get(OWN_VARIABLES)!.split(" ")) {
    const value = current.get(name);
    if (value !== undefined) own.set(name, value);
    user.delete(name);
  }
  for (const [name, value] of current) {
    if (!name.startsWith(USER_PREFIX)) continue;
    user.delete(name);
    user.set(name.slice(USER_PREFIX.length), value);
  }
  let base64 = "";
  for (let n = 0; own.has(ENVIRON_PREFIX + n); n++) {
    base64 += own.get(ENVIRON_PREFIX + n);
    own.delete(ENVIRON_PREFIX + n);
  }
  if (base64 === "") return user;
  snapshot = withValues(splitAtNul(Uint8Array.fromBase64(base64)));
  // Of two entries with one name, getenv(3) finds the first.
  return new Map(snapshot.map(parseEntry).filter((entry) => entry !== null).reverse());
}

/** Replaces each entry that is only a name with the variable that this process has received. */
function withValues(entries: Uint8Array[]): Uint8Array[] {
  if (entries.every((entry) => entry.includes(EQUALS_SIGN))) return entries;
  const decoder = new TextDecoder();
  const received = new Map<string, Uint8Array>();
  for (const entry of environmentBytes() ?? []) {
    received.set(decoder.decode(entry.subarray(0, entry.indexOf(EQUALS_SIGN))), entry);
  }
  return entries.map((entry) => {
    if (entry.includes(EQUALS_SIGN)) return entry;
    const name = decoder.decode(entry);
    const hiddenEntry = received.get(USER_PREFIX + name)?.subarray(USER_PREFIX.length);
    return hiddenEntry ?? received.get(name) ?? entry;
  });
}

/** Returns the user's variables, if the user has started Deno directly. */
function undoDeno(current: ReadonlyMap<string, string>): Map<string, string> {
  const user = new Map(current);
  // Copies find the packages of the source tree there.
  const cache = current.get("DENO_DIR");
  if (cache !== undefined) own.set("DENO_DIR", cache);
  const path = current.get("PATH");
  if (user.delete("DENO_NODE_SHIM_ACTIVE") && path !== undefined) {
    user.set("PATH", path.replace(/^[^:]*\/node_compat_bin(?::|$)/, ""));
  }
  return user;
}

/** Null if it isn't `NAME=VALUE` in UTF-8. */
function parseEntry(bytes: Uint8Array): [name: string, value: string] | null {
  const text = exactText(bytes) ?? "";
  const at = text.indexOf("=");
  return at > 0 ? [text.slice(0, at), text.slice(at + 1)] : null;
}

/** The value of a variable that may have been set for mpcomm alone. */
export function ownVariable(name: string): string | undefined {
  return own.get(name) ?? Deno.env.get(name);
}

/** What another program needs besides the inherited variables to have the user's environment. */
export function hiddenVariables(): Variables {
  return Object.fromEntries(hidden);
}

/** The user's environment, except for the {@linkcode binaryVariables}. */
export function userEnvironment(): Variables {
  return { ...Deno.env.toObject(), ...hiddenVariables() };
}

/** What a copy of mpcomm needs besides the inherited variables.
 *
 * @param more Variables for the copy alone, which it reads with {@linkcode ownVariable}. */
export function copyVariables(more: Variables = {}): Variables {
  const variables = { ...Object.fromEntries(own), ...more };
  variables[OWN_VARIABLES] = Object.keys(variables).join(" ");
  for (const [name, value] of hidden) variables[USER_PREFIX + name] = value;
  return variables;
}

/** A variable of the user that isn't text. */
export interface BinaryVariable {
  /** With U+FFFD for invalid bytes. */
  readonly name: string;
  /** Whether children inherit it, also through a shell. */
  readonly isInherited: boolean;
}

/** The user's variables that aren't UTF-8. Only Linux shows them. */
export function binaryVariables(): BinaryVariable[] {
  const entries = (snapshot ?? environmentBytes() ?? []).filter((it) => exactText(it) === null);
  return entries.map((entry) => {
    const name = new TextDecoder().decode(entry).split("=", 1)[0]!;
    return { name, isInherited: /^[A-Za-z_]\w*$/.test(name) && hasBinaryValue(name) };
  });
}

function hasBinaryValue(name: string): boolean {
  try {
    Deno.env.get(name);
    return false;
  } catch (error) {
    return error instanceof Deno.errors.InvalidData;
  }
}
