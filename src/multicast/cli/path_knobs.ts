/**
 * The knobs of a simulated path.
 *
 * @module
 */

import { bitRate } from "../../core/cli/values/bit_rate.ts";
import { byteSize, duration } from "../../core/cli/values/quantities.ts";
import { word } from "../../core/cli/values/words.ts";
import type { Order } from "../../core/protocol/process.ts";
import { KnobSet, type KnobsOf } from "../../simulation/cli/knobs.ts";
import {
  count,
  DELIVERY_KNOBS,
  memorySize,
  onOrOff,
  packetSize,
  payload,
} from "../../simulation/cli/shared_knobs.ts";
import { COMPANIONS, type PathOptions, PLAIN_PATH } from "../simulator/path_options.ts";

/** The knobs for the path, and what else is on it. */
export const PATH_KNOBS = {
  "--rate": ["bytesPerSecond", bitRate(), "What it carries in a second, in each direction"],
  "--delay": ["delayMs", duration({ minMs: 0, maxMs: 2000 }), "One-way delay"],
  "--jitter": [
    "jitterMs",
    duration({ minMs: 0, maxMs: 2000 }),
    "The delay of each datagram varies by up to this, so they overtake each other",
  ],
  "--queue": [
    "queueBytes",
    memorySize,
    "What can wait in front of it; the rest is lost (default: as much as is on its way there and " +
    "back at this rate)",
  ],
  "--mtu": [
    "mtuBytes",
    packetSize,
    "The largest packet, with its headers; larger ones are lost in silence",
  ],
  "--loss": DELIVERY_KNOBS["--loss"],
  "--beside": [
    "beside",
    word({ metavar: "FLOW", noun: "flow", known: COMPANIONS }),
    "What else is on the path: nothing, tcp (a connection that always has something to send) or " +
    "group (another one)",
  ],
  "--cut": [
    "cutMs",
    duration({ minMs: 0, maxMs: 600_000 }),
    "How long nothing passes in the end, before ten more seconds",
  ],
  "--one-way-cut": [
    "isCutOneWay",
    onOrOff,
    "Whether the cut only stops what is sent to the first process, which can still send",
  ],
} satisfies KnobsOf<PathOptions>;

/** The knobs for the group, whose processes multicast as much as they may. */
export const PATH_LOAD_KNOBS = {
  "--peers": ["processes", count(2, 100), "Processes; there is such a path between any two"],
  "--payload": payload,
  "--datagram": [
    "maxDatagramBytes",
    byteSize({ min: 200, max: 65_487 }),
    "Largest datagram; longer messages are split into fragments",
  ],
  "--busy": [
    "busyMs",
    duration({ minMs: 0, maxMs: 1000 }),
    "How long the second process takes for each datagram; meanwhile others wait in a buffer as " +
    "large as Linux's",
  ],
  "--time": [
    "lastsMs",
    duration({ minMs: 10_000, maxMs: 3_600_000 }),
    "How long they do; what the first quarter was like doesn't count (default: 20s, beside tcp " +
    "100s)",
  ],
} satisfies KnobsOf<PathOptions>;

/** All knobs. */
export const ALL_PATH_KNOBS = new KnobSet<PathOptions>(PATH_KNOBS, PATH_LOAD_KNOBS);

/** What makes a run smaller the lower it is, and the least that makes sense. */
export const PATH_SIZES = { "--peers": 2, "--time": 10_000 };

/** A path with the default value of every knob. */
export function plainPath(seed: number, order: Order): PathOptions {
  return { ...PLAIN_PATH, seed, order };
}
