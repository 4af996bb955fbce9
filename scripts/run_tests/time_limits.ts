/**
 * The time limits of tests. Each is longer than the one before, which has the better message.
 *
 * They grow with `MPCOMM_EFFORT`. `MPCOMM_TEST_BOUND_MS` sets the first, and the others follow.
 */

function numberFromEnv(variable: string): number | undefined {
  const { state } = Deno.permissions.querySync({ name: "env", variable });
  return state === "granted" && Number(Deno.env.get(variable)) || undefined;
}

/** One wait. The longest are for whole runs of mpcomm, on a machine that other tests keep busy. */
export const BOUND_MS: number = Math.ceil(
  numberFromEnv("MPCOMM_TEST_BOUND_MS") ??
    180_000 * Math.max(1, numberFromEnv("MPCOMM_EFFORT") ?? 1),
);

/** One test, with time for a wait that fails and for another in its clean-up. */
export const TEST_TIMEOUT_MS: number = Math.ceil(2.5 * BOUND_MS);

/** The time without output from `deno test`, which prints a line for each test. */
export const SILENCE_TIMEOUT_MS: number = 3 * BOUND_MS;
