/**
 * Keeps the user's environment apart from mpcomm's own.
 *
 * Deno reads its variables before any code runs. So the launcher (`scripts/start.sh`, or a parent
 * mpcomm process) hides them, and records what it has changed:
 *
 * ```text
 * MPCOMM_OWN_VARIABLES  the names of the variables that it has set, separated by spaces
 * MPCOMM_USER_<NAME>    the user's value of a variable that it has unset or replaced
 * MPCOMM_ENVIRON_<n>    optional: the whole environment before the shell changed it, in base64. A shell
 *                       drops names such as `a.b`, and sets PWD, SHLVL and others. An entry that is only
 *                       a name stands for a variable that the shell has passed on unchanged.
 * ```
 *
 * {@linkcode separateEnvironment} moves all of that into memory. The remaining environment is the
 * user's, and child processes inherit it byte for byte.
 */

import { decodeStrict, environmentBytes, splitAtNul } from "./process_bytes.ts";
import { isRuntimeVariable } from "./runtime_variables.ts";

export type Variables = Readonly<Record<string, string>>;

const OWN_NAMES_VARIABLE = "MPCOMM_OWN_VARIABLES";
const USER_PREFIX = "MPCOMM_USER_";
const ENVIRON_PREFIX = "MPCOMM_ENVIRON_";
const EQUALS_SIGN = 0x3d;

/**
 * Variables that mpcomm sets for itself by default. Without DENO_DISABLE_NODE_SHIM, Deno adds
 * itself to PATH as `node` if Node.js is missing.
 */
const OWN_DEFAULTS = [["DENO_NO_UPDATE_CHECK", "1"], ["DENO_DISABLE_NODE_SHIM", "1"]] as const;

/** The variables that were set for mpcomm itself. */
const ownValues = new Map<string, string>(OWN_DEFAULTS);
/** The user's variables that are hidden because they would affect Deno. */
const hiddenValues = new Map<string, string>();
/** The decoded entries of MPCOMM_ENVIRON_<n>, if present. */
let environSnapshot: Uint8Array[] | null = null;

/**
 * Restores the user's environment, except for variables that would affect Deno. Call it once at
 * startup, because changing the environment isn't safe while other threads read it.
 */
export function separateEnvironment(): void {
  const currentEnv = new Map(Object.entries(Deno.env.toObject()));
  const userEnv = currentEnv.has(OWN_NAMES_VARIABLE)
    ? undoLauncherChanges(currentEnv)
    : undoDenoChanges(currentEnv);
  for (const [name, value] of userEnv) {
    if (isRuntimeVariable(name)) hiddenValues.set(name, value);
    else if (currentEnv.get(name) !== value) Deno.env.set(name, value);
  }
  for (const name of currentEnv.keys()) {
    if (!userEnv.has(name) || hiddenValues.has(name)) Deno.env.delete(name);
  }
}

/** Recovers the user's variables from those that a launcher or a parent process passed. */
function undoLauncherChanges(currentEnv: ReadonlyMap<string, string>): Map<string, string> {
  const userEnv = new Map(currentEnv);
  userEnv.delete(OWN_NAMES_VARIABLE);
  for (const name of currentEnv.get(OWN_NAMES_VARIABLE)!.split(" ")) {
    const value = currentEnv.get(name);
    if (value !== undefined) ownValues.set(name, value);
    userEnv.delete(name);
  }
  for (const [name, value] of currentEnv) {
    if (!name.startsWith(USER_PREFIX)) continue;
    userEnv.delete(name);
    userEnv.set(name.slice(USER_PREFIX.length), value);
  }
  let base64 = "";
  for (let n = 0; ownValues.has(ENVIRON_PREFIX + n); n++) {
    base64 += ownValues.get(ENVIRON_PREFIX + n);
    ownValues.delete(ENVIRON_PREFIX + n);
  }
  if (base64 === "") return userEnv;
  environSnapshot = fillInValues(splitAtNul(Uint8Array.fromBase64(base64)));
  // If a name occurs twice, getenv(3) returns the first entry.
  return new Map(environSnapshot.map(parseEntry).filter((entry) => entry !== null).reverse());
}

/** Replaces each name-only entry with the variable that this process received. */
function fillInValues(entries: Uint8Array[]): Uint8Array[] {
  if (entries.every((entry) => entry.includes(EQUALS_SIGN))) return entries;
  const decoder = new TextDecoder();
  const receivedEntries = new Map<string, Uint8Array>();
  for (const entry of environmentBytes() ?? []) {
    receivedEntries.set(decoder.decode(entry.subarray(0, entry.indexOf(EQUALS_SIGN))), entry);
  }
  return entries.map((entry) => {
    if (entry.includes(EQUALS_SIGN)) return entry;
    const name = decoder.decode(entry);
    const hiddenEntry = receivedEntries.get(USER_PREFIX + name)?.subarray(USER_PREFIX.length);
    return hiddenEntry ?? receivedEntries.get(name) ?? entry;
  });
}

/** Recovers the user's variables when Deno was started directly. */
function undoDenoChanges(currentEnv: ReadonlyMap<string, string>): Map<string, string> {
  const userEnv = new Map(currentEnv);
  // Child mpcomm processes need this to find the source tree's packages.
  const denoDir = currentEnv.get("DENO_DIR");
  if (denoDir !== undefined) ownValues.set("DENO_DIR", denoDir);
  const path = currentEnv.get("PATH");
  if (userEnv.delete("DENO_NODE_SHIM_ACTIVE") && path !== undefined) {
    userEnv.set("PATH", path.replace(/^[^:]*\/node_compat_bin(?::|$)/, ""));
  }
  return userEnv;
}

/** Returns null unless the entry is `NAME=VALUE` in UTF-8. */
function parseEntry(bytes: Uint8Array): [name: string, value: string] | null {
  const text = decodeStrict(bytes) ?? "";
  const equalsIndex = text.indexOf("=");
  return equalsIndex > 0 ? [text.slice(0, equalsIndex), text.slice(equalsIndex + 1)] : null;
}

/** Returns a variable's value: the one that was set for mpcomm itself, or else the user's. */
export function ownVariable(name: string): string | undefined {
  return ownValues.get(name) ?? Deno.env.get(name);
}

/** Returns the variables to add to another program's environment, so that it equals the user's. */
export function hiddenVariables(): Variables {
  return Object.fromEntries(hiddenValues);
}

/** Returns the user's environment, except for the {@linkcode binaryVariables}. */
export function userEnvironment(): Variables {
  return { ...Deno.env.toObject(), ...hiddenVariables() };
}

/**
 * Returns the variables to add to the environment of a child mpcomm process.
 *
 * @param extra Variables for the child alone, which it reads with {@linkcode ownVariable}.
 */
export function childVariables(extra: Variables = {}): Variables {
  const variables = { ...Object.fromEntries(ownValues), ...extra };
  variables[OWN_NAMES_VARIABLE] = Object.keys(variables).join(" ");
  for (const [name, value] of hiddenValues) variables[USER_PREFIX + name] = value;
  return variables;
}

/** One of the user's environment variables that isn't valid UTF-8. */
export interface BinaryVariable {
  /** The name, with invalid bytes replaced by U+FFFD. */
  readonly name: string;
  /** Whether child processes inherit it, even through a shell. */
  readonly isInherited: boolean;
}

/** Returns the user's variables that aren't valid UTF-8. Only Linux exposes them. */
export function binaryVariables(): BinaryVariable[] {
  const entries = (environSnapshot ?? environmentBytes() ?? []).filter((entry) =>
    decodeStrict(entry) === null
  );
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
