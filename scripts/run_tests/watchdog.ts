/**
 * Ends the hangs that a test's timeout can't: in a blocking call, while a module loads, or because
 * a leaked process keeps the output open.
 */

/** Collects a child's stdout and then its stderr. Kills it if it prints nothing for `silenceMs`. */
export async function outputUntilSilent(
  child: Deno.ChildProcess,
  silenceMs: number,
): Promise<Deno.CommandStatus & { readonly output: string }> {
  const readers = [child.stdout, child.stderr].map((stream) =>
    stream.pipeThrough(new TextDecoderStream()).getReader()
  );
  let isRunning = true;
  let note = "";
  const exit = child.status.finally(() => isRunning = false);
  const giveUp = () => {
    if (isRunning) {
      note = `\nerror: Killed after ${silenceMs} ms without output, at the last test above\n`;
      child.kill("SIGKILL");
    }
    for (const reader of readers) void reader.cancel();
  };
  let timer = setTimeout(giveUp, silenceMs);
  const texts = await Promise.all(readers.map(async (reader) => {
    let text = "";
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      text += chunk.value;
      clearTimeout(timer);
      timer = setTimeout(giveUp, silenceMs);
    }
    return text;
  }));
  const status = await exit;
  clearTimeout(timer);
  return { ...status, output: texts.join("") + note };
}
