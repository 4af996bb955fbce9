/** The rivals don't encrypt by default, so mpcomm doesn't either, unless a benchmark says so. */

/**
 * Opens the groups that are started from now on without `--secret-file`.
 *
 * @param executable The build to measure, if it may be of a revision that is open by default, and
 * would take `none` for a file.
 */
export function useOpenGroups(executable?: string): void {
  const isClosedByDefault = executable === undefined || hasOwnSecret(executable);
  Deno.env.set("MPCOMM_SECRET_FILE", isClosedByDefault ? "none" : "");
}

function hasOwnSecret(executable: string): boolean {
  const { stdout } = new Deno.Command(executable, { args: ["secret", "--help"] }).outputSync();
  return new TextDecoder().decode(stdout).includes("secret show");
}
