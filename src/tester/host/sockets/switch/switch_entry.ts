/** The entry point that runs mpcomm as the switch of a virtual network. */

/** An internal option that isn't shown in the help. */
export const SWITCH_OPTION = "--switch";

/** The switch mounts over files in /etc, so it must not run outside its namespaces. */
export function isSwitch(args: readonly string[]): boolean {
  return args.length === 1 && args[0] === SWITCH_OPTION && Deno.pid === 1;
}

export async function runSwitchAndExit(): Promise<never> {
  const { runSwitch } = await import("./switch_process.ts");
  runSwitch();
  Deno.exit(0);
}
