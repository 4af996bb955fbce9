/**
 * What runs cost before: in a campaign whose JSON the user has kept, or usually.
 *
 * @module
 */

import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { readTextFile } from "../../core/host/files.ts";
import type { CampaignCosts } from "./cost_tally.ts";

/** Room for the output of a campaign with `--each`. */
const LONGEST_FILE_BYTES = 2 ** 26;

/** What distinguishes campaigns that can be compared. */
interface Simulated {
  readonly protocol: string;
  readonly order?: string;
}

/** The usual costs of default swarms; null where none are known. `deno run -A scripts/usual_costs.ts` makes
 * them. */
export async function usualCosts({ protocol, order }: Simulated): Promise<CampaignCosts | null> {
  const { default: usual } = await import("./usual_costs.json", { with: { type: "json" } });
  const name = order === undefined ? protocol : `${protocol} ${order}`;
  return (usual as unknown as Readonly<Record<string, CampaignCosts>>)[name] ?? null;
}

/** Reads the costs of the last campaign in a file with the output of `--json`.
 *
 * @throws {UsageError} if there is none of this protocol and order. */
export async function readCosts(path: string, simulated: Simulated): Promise<CampaignCosts> {
  const text = await readTextFile(path, LONGEST_FILE_BYTES).catch((error) => {
    throw inputError(error, "--compare");
  });
  return parseCosts(text, path, simulated);
}

/** Reads the costs of the last campaign in the text of such a file.
 *
 * @throws {UsageError} if there is none of this protocol and order. */
export function parseCosts(
  text: string,
  path: string,
  { protocol, order }: Simulated,
): CampaignCosts {
  const what = order === undefined ? protocol : `${protocol} --order ${order}`;
  for (const [i, line] of [...text.split(/\r\n?|\n/).entries()].reverse()) {
    const campaign = parseLine(line.trim(), `${path}:${i + 1}`);
    if (campaign?.event !== "simulation") continue;
    if (campaign.protocol !== protocol || campaign.order !== order) {
      throw new UsageError(`--compare: ${path} isn't from simulate ${what}`);
    }
    if (areCosts(campaign.costs)) return campaign.costs;
    throw new UsageError(`--compare: ${path} is from a version that didn't measure costs`);
  }
  throw new UsageError(`--compare: ${path} isn't the output of simulate ${what} --json`);
}

/** Null for text for people, which may be among the objects. */
function parseLine(line: string, place: string): Readonly<Record<string, unknown>> | null {
  if (!line.startsWith("{")) return null;
  try {
    return JSON.parse(line);
  } catch {
    // It may be the last campaign, and then an earlier one must not be taken for it.
    throw new UsageError(`--compare: ${place}: expected one JSON object a line, as --json writes`);
  }
}

function areCosts(costs: unknown): costs is CampaignCosts {
  if (typeof costs !== "object" || costs === null) return false;
  return Object.values(costs as Partial<CampaignCosts>).every((figures) =>
    isCount(figures?.runs) && Number.isFinite(figures.median) && Number.isFinite(figures.p95) &&
    Array.isArray(figures.above) &&
    figures.above.every((pair) =>
      Array.isArray(pair) && Number.isFinite(pair[0]) && isCount(pair[1]) && pair[1] <= figures.runs
    )
  );
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
