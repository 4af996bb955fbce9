/** The bugs that students write, and the harmless ways in which right solutions differ. */

/** A variant without one of the first three fields is right, and must pass. */
interface Variant {
  /** It is wrong, and fails exactly these checks. */
  fails?: string[];
  /** The checks that the same bug fails in some runs only. */
  mayFail?: string[];
  /** It is wrong, but the result lists this rule as not checked. */
  unchecked?: RegExp;
  /** The set-up may be to blame, for this reason. */
  inconclusive?: RegExp;
  /** What the result of a wrong one says, followed by the stderr that it quotes. */
  shows?: RegExp;
  isInCi?: boolean;
}

export interface Assignment {
  /** The arguments of each role's solution. */
  roles: Record<string, string>;
  /** The columns of grades.csv. Spreadsheets rely on their names and their order. */
  checks: string[];
  /** By the traits that its program in `solutions` gets as arguments. */
  variants: Record<string, Variant>;
}

/** The rows of the table of textbook bugs, over UDP and over TCP. CI runs each of them. */
export function overBothTransports(rows: Record<string, Variant>): Record<string, Variant> {
  return Object.fromEntries(
    Object.entries(rows).flatMap(([traits, variant]) =>
      [traits, `tcp ${traits}`.trim()].map((key) => [key, { ...variant, isInCi: true }])
    ),
  );
}
