/** The lesson on the token ring. */

import { RING_SCENE } from "../scenes/ring.ts";
import { type Lesson, yesOrNo } from "./lesson.ts";

export const RING_LESSON: Lesson = {
  id: "ring",
  title: "A token ring",
  setting: `tokenring?${RING_SCENE.opening}`,
  speed: 2,
  tasks: [
    {
      text: "Three nodes share a printer, which only one may use at a time. They pass one token " +
        "around a ring. Watch it go round.",
      panels: ["map", "code"],
      moves: [{ playUntilMs: 1400 }],
    },
    {
      text: "The token is back at p0, and p2 wants the printer's lock.",
      panels: ["map", "inside"],
      card: 2,
      prediction: {
        question: "Who gets the token next?",
        choices: ["p1", "p2"],
        answer: "p1",
      },
      moves: [{ machine: 2, action: "Request the lock" }, { playUntilMs: 2000 }],
    },
    {
      text: "The token never skips a node, so everybody gets a turn. p2 keeps it while it uses " +
        "the lock, and others must wait. But what if p2 crashes now?",
      panels: ["map", "logs"],
      moves: [{ machine: 0, action: "Request the lock" }, { machine: 2, action: "Crash" }],
    },
    {
      text: "The token is lost, but p2's print job may still be running.",
      panels: ["map", "inside"],
      card: 0,
      prediction: yesOrNo("May p0 create a new token at once?", "No"),
      moves: [{ playUntilMs: 2600 }],
    },
    {
      text: "p2 had a lease: the others promised to wait for a while, and its job must stop " +
        "before then. Watch p0's promise run out.",
      panels: ["inside", "code"],
      card: 0,
      moves: [{ playUntilMs: 4000 }],
    },
  ],
  conclusion: {
    text: "A majority voted for a new token, of epoch 2, and p0 has the lock. Each grant has " +
      "a fencing number, made of its epoch and a count. p0's is higher than p2's, so the " +
      "printer can refuse a late page.",
    panels: ["map", "logs"],
  },
};
