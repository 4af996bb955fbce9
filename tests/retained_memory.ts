import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/**
 * Returns the bytes of the buffers that are still reachable. It collects garbage first, because
 * V8's own schedule depends on the heap that earlier tests have left.
 */
export function retainedBufferBytes(): number {
  // Plain `deno test` passes no V8 flags. This one applies to contexts that are created later.
  setFlagsFromString("--expose-gc");
  // Buffers are freed on a background thread, which the second collection waits for.
  runInNewContext("gc(); gc();");
  return Deno.memoryUsage().external;
}
