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
      text: "Three nodes share a lock, say for a printer, and only one may use it at a time. " +
        "They pass one token around a ring, and only its holder may use the lock.",
      panels: ["map", "code"],
      moves: [{ playUntilMs: 1400 }],
    },
    {
      text: "The token has gone round, and is back at p0. p2 is about to request the lock.",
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
      text: "The token visits each node in turn. p2 was granted the lock, and keeps the token " +
        "while it prints. What if p0 wants the lock too, and p2 crashes?",
      panels: ["map", "logs"],
      moves: [{ machine: 0, action: "Request the lock" }, { machine: 2, action: "Crash" }],
    },
    {
      text: "The token is lost with p2, and p0's request waits. But p2's print job is a " +
        "separate process, which may still be running.",
      panels: ["map", "inside"],
      card: 0,
      prediction: yesOrNo("May p0 create a new token at once?", "No"),
      moves: [{ playUntilMs: 2600 }],
    },
    {
      text: "p2 had a lease: p0 and p1 promised not to replace the token for a while. The print " +
        "job must stop before their promises run out.",
      panels: ["inside", "code"],
      card: 0,
      moves: [{ playUntilMs: 3900 }],
    },
    {
      text: "The job stopped, and the promises ran out. Then p0 asked for votes. With p1's vote " +
        "it had a majority, and created a new token, which starts epoch 2.",
      panels: ["inside", "code"],
      card: 0,
      moves: [{ playUntilMs: 4000 }],
    },
  ],
  conclusion: {
    text: "p0 has the lock. Each grant has a fencing number, and a new token continues above all " +
      "earlier ones. p0's number is higher than p2's, so a printer can refuse a late page from p2.",
    panels: ["map", "logs"],
  },
};
