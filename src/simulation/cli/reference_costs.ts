/** Loads the costs to compare with: the baseline, or the JSON output of an earlier campaign. */

import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { readTextFile } from "../../os/files.ts";
import type { CampaignCosts } from "./cost_tally.ts";

/** Large enough for the output of a campaign with `--each`. */
const MAX_FILE_BYTES = 2 ** 26;

/** Two campaigns are comparable if these fields are equal. */
interface CampaignKind {
  readonly protocol: string;
  readonly order?: string;
  readonly variant?: string;
}

/** Returns the name under which a simulator's baseline is recorded. */
export function baselineName({ protocol, order, variant }: CampaignKind): string {
  return [protocol, order, variant].filter((word) => word !== undefined).join(" ");
}

/**
 * Returns the baseline costs of the fixed scenarios, or null if there are none. To record them, run
 * `deno run -A scripts/baseline_costs.ts`.
 */
export async function loadBaselineCosts(kind: CampaignKind): Promise<CampaignCosts | null> {
  const { default: baseline } = await import("./baseline_costs.json", { with: { type: "json" } });
  const name = baselineName(kind);
  return (baseline as unknown as Readonly<Record<string, CampaignCosts>>)[name] ?? null;
}

/**
 * Reads the costs of the last campaign from a file that contains the output of `--json`.
 *
 * @throws {UsageError} if the file has no campaign of this protocol and order.
 */
export async function readCosts(path: string, kind: CampaignKind): Promise<CampaignCosts> {
  const text = await readTextFile(path, MAX_FILE_BYTES).catch((error) => {
    throw inputError(error, "--compare");
  });
  return parseCosts(text, path, kind);
}

/**
 * Returns the costs of the last campaign in the output of `--json`.
 *
 * @throws {UsageError} if the text has no campaign of this protocol and order.
 */
export function parseCosts(
  text: string,
  path: string,
  { protocol, order, variant }: CampaignKind,
): CampaignCosts {
  const commandArgs = [protocol, order && `--order ${order}`, variant].filter(Boolean).join(" ");
  for (const [i, line] of [...text.split(/\r\n?|\n/).entries()].reverse()) {
    const campaign = parseLine(line.trim(), `${path}:${i + 1}`);
    if (campaign?.event !== "simulation") continue;
    if (
      campaign.protocol !== protocol || campaign.order !== order || campaign.variant !== variant
    ) {
      throw new UsageError(`--compare: ${path} isn't from simulate ${commandArgs}`);
    }
    if (isCampaignCosts(campaign.costs)) return campaign.costs;
    throw new UsageError(`--compare: ${path} is from a version that didn't measure costs`);
  }
  throw new UsageError(`--compare: ${path} isn't the output of simulate ${commandArgs} --json`);
}

/** Parses a JSON line. Returns null for a line of plain text, since the output may contain both. */
function parseLine(line: string, location: string): Readonly<Record<string, unknown>> | null {
  if (!line.startsWith("{")) return null;
  try {
    return JSON.parse(line);
  } catch {
    // Don't skip the line: if it holds the last campaign, an earlier campaign would be used
    // instead.
    throw new UsageError(
      `--compare: ${location}: expected one JSON object per line, as --json writes`,
    );
  }
}

function isCampaignCosts(costs: unknown): costs is CampaignCosts {
  if (typeof costs !== "object" || costs === null) return false;
  return Object.values(costs as Partial<CampaignCosts>).every((stats) =>
    isCount(stats?.runs) && Number.isFinite(stats.median) && Number.isFinite(stats.p95) &&
    Array.isArray(stats.above) &&
    stats.above.every((pair) =>
      Array.isArray(pair) && Number.isFinite(pair[0]) && isCount(pair[1]) && pair[1] <= stats.runs
    )
  );
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
