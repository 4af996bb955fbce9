/** The lesson on persistent multicast. */

import { type Lesson, multicastAt, yesOrNo } from "./lesson.ts";

export const PERSISTENT_LESSON: Lesson = {
  id: "td",
  title: "Offline members and td",
  setting: "persistent?peers=2&regions=eu-central-1,sa-east-1,us-east-1",
  speed: 2,
  tasks: [
    {
      text: "A coordinator passes each message on to all members. For one that is offline, it " +
        "keeps the message for a time td, here one second.",
      panels: ["map", "logs"],
      moves: [
        { machine: 1, action: "Disconnect" },
        { playUntilMs: 1400 },
        multicastAt(0),
        { playUntilMs: 1700 },
      ],
    },
    {
      text: "p1 has missed message #1.",
      panels: ["map", "inside"],
      card: 1,
      prediction: yesOrNo("Will it get #1 if it reconnects now?", "Yes"),
      moves: [{ machine: 1, action: "Reconnect" }, { playUntilMs: 2300 }],
    },
    {
      text: "#1 was less than td old. Now keep p1 away for longer, and multicast early and " +
        "late.",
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
      text: "p1 has been away for longer than td. #2 is now older than td, and #3 isn't.",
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
    text: "After a longer absence, a member gets only the messages of the last td. p1 got #3, " +
      "and is told that #2 is gone.",
    panels: ["logs", "code"],
  },
};
