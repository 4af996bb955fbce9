/** The line that a message is in a participant's log. */

import { LineBuffer } from "../../../src/os/line_buffer.ts";
import { MessageLineWriter } from "../../../src/participant/host/participant_log_line.ts";
import type { Message } from "../../../src/persistent/protocol/messages.ts";

/** The line, with its line break. */
export function formatMessageLine(message: Message): string {
  const lines = new LineBuffer();
  new MessageLineWriter(lines).write(message);
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(lines.take());
}
