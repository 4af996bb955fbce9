/** What benchmarks print: results on stdout, in Markdown, and progress and complaints on stderr. */

const encoder = new TextEncoder();

/** Prints a line of the results. */
export function write(line: string): void {
  Deno.stdout.writeSync(encoder.encode(`${line}\n`));
}

/** Says something that isn't a result. */
export function complain(line: string): void {
  Deno.stderr.writeSync(encoder.encode(`${line}\n`));
}

/** Prints a table. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): void {
  write(`| ${header.join(" | ")} |`);
  write(`|${" --- |".repeat(header.length)}`);
  for (const row of rows) write(`| ${row.join(" | ")} |`);
}
