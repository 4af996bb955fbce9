/** Where this Deno keeps its packages. */

/** The folder, for the variable DENO_DIR of a Deno that would otherwise have to fetch them again. */
export async function denoDir(): Promise<string> {
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["info", "--json"] }).output();
  const info: { denoDir: string } = JSON.parse(new TextDecoder().decode(stdout));
  return info.denoDir;
}
