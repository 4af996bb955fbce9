/** The lesson on gossip. */

import { GOSSIP_SCENE } from "../scenes/gossip.ts";
import { type Lesson, yesOrNo } from "./lesson.ts";

export const GOSSIP_LESSON: Lesson = {
  id: "rumor",
  title: "Gossip",
  setting: `gossip?${GOSSIP_SCENE.opening}`,
  tasks: [
    {
      text: "p0 is about to start a rumor, called 0:1. It won't tell everybody, but push it to " +
        "one random partner, which does the same.",
      panels: ["map"],
      moves: [{ playUntilMs: 2330 }],
    },
    {
      text: "Five nodes are infected, and the arrows show by whom. A node stops pushing when a " +
        "partner already knows.",
      panels: ["map"],
      prediction: yesOrNo("Must the pushes reach everybody?", "No"),
      moves: [{ playUntilMs: 2520 }],
    },
    {
      text: "Every further push goes to a node that knows, so the rumor dies out without p5 and " +
        "p6. That is why nodes also compare their rumors now and then: anti-entropy.",
      panels: ["code"],
      moves: [{ playUntilMs: 2900 }],
    },
  ],
  conclusion: {
    text: "This is the rumor's infection tree. Pushes were fast, and anti-entropy, dashed, " +
      "reached the rest. Nobody had to tell everybody.",
    panels: ["map"],
  },
};
