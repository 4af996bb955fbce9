/** Finds this machine's Chromium. */

import { join } from "node:path";

/** As Debian and others name it. */
const NAMES = ["chromium", "chromium-browser", "google-chrome"];

/**
 * Features useless to a browser without a window. The address bar's suggestions are pages of
 * their own, which take longer to start than a report. The others are from Playwright's list, which
 * this one replaces: those that would change a page, or use the network.
 */
const DISABLED_FEATURES: readonly string[] = [
  ...["WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "WebUIOmniboxFullPopup"],
  ...["AimEnabled", "AvoidUnnecessaryBeforeUnloadCheckSync", "DestroyProfileOnBrowserClose"],
  ...["DialMediaRouteProvider", "GlobalMediaControls", "HttpsUpgrades", "LensOverlay"],
  ...["MediaRouter", "NetworkTimeServiceQuerying", "OptimizationHints", "PaintHolding"],
  ...["ThirdPartyStoragePartitioning", "Translate"],
];

/** No network of its own, and the same picture on every machine. */
export const CHROMIUM_ARGS: readonly string[] = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-background-networking",
  `--disable-features=${DISABLED_FEATURES.join(",")}`,
];

/** The path of the browser; null if there is none. */
export async function findChromium(): Promise<string | null> {
  const folders = (Deno.env.get("PATH") ?? "").split(":").filter((folder) => folder !== "");
  for (const name of NAMES) {
    for (const folder of folders) {
      const path = join(folder, name);
      const found = await Deno.stat(path).catch(() => null);
      if (found?.isFile) return path;
    }
  }
  return null;
}
