import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { Transcript } from "../../../src/tester/host/transcript.ts";
import { findErrorLine } from "../../../src/tester/protocol/crash_output.ts";

/** What precedes the frames, one frame, and what follows. The exception's line has "cause". */
const CRASHES = {
  "Java": [
    'Exception in thread "main" java.lang.Error: cause\n',
    "\tat Hub.main(Hub.java:12)\n",
    "",
  ],
  "Python": [
    "Traceback (most recent call last):\n",
    '  File "a.py"\n    f()\n',
    "KeyError: cause\n",
  ],
  "Go": [
    "panic: cause\n\ngoroutine 1 [running]:\n",
    "main.f()\n\t/a.go:3 +0x1d\n",
    "exit status 2\n",
  ],
  "Node.js": ["Error: cause\n", "    at f (a.js:1:1) {\n", "  errno: -2\n}\n\nNode.js v20.1.0\n"],
  "C++": ["terminate called after throwing an instance of 'E'\n  what():  cause\n", "", ""],
};

function assertShowsCause(runtime, depth) {
  const [head, frame, tail] = CRASHES[runtime];
  const transcript = new Transcript(false, null);
  const stderr = "Error: retrying\n".repeat(20) + head + frame.repeat(depth) + tail;
  for (const node of [0, 1]) transcript.addStderr(node, Buffer.from(stderr), 0);
  const { lines } = transcript.stderrExcerpt(1)!;
  assert.match(findErrorLine(lines)!, /cause/, `${runtime} with ${depth} frames`);
}

Deno.test("the excerpt of a crash has the exception, above or below any number of frames", () => {
  for (const runtime of Object.keys(CRASHES)) {
    for (const depth of [1, 30]) assertShowsCause(runtime, depth);
  }
  for (const runtime of ["Java", "Python"]) assertShowsCause(runtime, 1024);
});
