/** Which versions of Deno can run mpcomm. This module must itself work in the older ones. */

const MIN_MAJOR = 2;
const MIN_MINOR = 9;

/** The version that is tested, as in `package.json`. */
const TESTED_VERSION = "2.9.6";

/** Returns a one-line error message if this Deno is too old, or else null. */
export function describeOldDeno(version: string = Deno.version.deno): string | null {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  if (major > MIN_MAJOR || (major === MIN_MAJOR && minor >= MIN_MINOR)) return null;
  return `needs Deno ${MIN_MAJOR}.${MIN_MINOR} or newer, and this is ${version}: ` +
    `run 'deno upgrade', or write 'npx -y deno@${TESTED_VERSION}' for 'deno'`;
}
