/** Who looks on while something goes on, without a browser. */

import assert from "node:assert/strict";
import type { LiveMessage } from "../../../src/report/live_message.ts";

/** Looks on to the end; calls back at each message. */
export async function look(
  url: string,
  onMessage: (message: LiveMessage) => void = () => {},
): Promise<LiveMessage[]> {
  const messages: LiveMessage[] = [];
  const response = await fetch(new URL("events", url));
  assert.equal(response.status, 200);
  let text = "";
  for await (const piece of response.body!.pipeThrough(new TextDecoderStream())) {
    const events = (text + piece).split("\n\n");
    text = events.pop()!;
    for (const event of events) {
      const data = /^data: (.*)$/m.exec(event)?.[1];
      if (data === undefined) continue;
      messages.push(JSON.parse(data));
      onMessage(messages.at(-1)!);
    }
  }
  return messages;
}

/** The messages of one type. */
export function ofType<T extends LiveMessage["type"]>(messages: readonly LiveMessage[], type: T) {
  return messages.filter((message): message is Extract<LiveMessage, { type: T }> =>
    message.type === type
  );
}
