/** The lesson on persistent multicast. */

import { type Lesson, multicastAt, yesOrNo } from "./lesson.ts";

export const PERSISTENT_LESSON: Lesson = {
  id: "td",
  title: "Offline members and td",
  setting: "persistent?peers=2&regions=eu-central-1,sa-east-1,us-east-1",
  speed: 2,
  tasks: [
    {
      text: "p0 and p1 have registered with a coordinator, which stores each message and sends " +
        "it to both. A member that returns within td, here one second, gets all that it " +
        "missed. The diagram shades the last td.",
      panels: ["map", "logs"],
      moves: [
        { machine: 1, action: "Disconnect" },
        { playUntilMs: 1400 },
        multicastAt(0),
        { playUntilMs: 1700 },
      ],
    },
    {
      text: "p1 has been offline for less than td, and has missed p0's message #1.",
      panels: ["map", "inside"],
      card: 1,
      prediction: yesOrNo("Will it get #1 if it reconnects now?", "Yes"),
      moves: [{ machine: 1, action: "Reconnect" }, { playUntilMs: 2300 }],
    },
    {
      text: "p1 returned within td, so it got #1. Now keep p1 offline for longer than td, " +
        "while p0 multicasts twice.",
      panels: ["map", "logs"],
      moves: [
        { machine: 1, action: "Disconnect" },
        { playUntilMs: 2500 },
        multicastAt(0),
        { playUntilMs: 3700 },
        multicastAt(0),
        { playUntilMs: 4000 },
      ],
    },
    {
      text: "p1 has been offline for longer than td. #2 has left the shaded span, and #3 is " +
        "still in it.",
      panels: ["map", "logs"],
      prediction: {
        question: "Which will p1 get?",
        choices: ["Both", "Only #3", "Neither"],
        answer: "Only #3",
      },
      moves: [{ machine: 1, action: "Reconnect" }, { playUntilMs: 4400 }],
    },
  ],
  conclusion: {
    text: "p1 got only #3, and its log shows that it missed #2. A member that returns within " +
      "td misses nothing. After a longer absence, it gets only the messages of the last " +
      "td.",
    panels: ["logs", "code"],
  },
};
