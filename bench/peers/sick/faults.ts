/** The ways in which one member of three is sick. */

import { pause } from "../../../src/os/pause.ts";
import { end, type Machines, type Wire } from "../machines/machines.ts";
import type { Victim } from "./systems.ts";

export const REPLICAS = 3;

/** An unstable member is stopped for longer than either system waits for a silent one. */
const STOPPED_MS = 2000;
const RUNNING_MS = 3000;

/** What a fault acts on. */
export interface Target {
  readonly machines: Machines;
  readonly victim: Victim;
  readonly folder: string;
}

/** A fault of one member. */
export interface Fault {
  readonly what: string;
  /** The size of the values that are written, if it needs larger ones than usual. */
  readonly valueBytes?: number;
  /** Injects it, and resolves after `ms`. Throws if it had no effect. */
  inject(target: Target, ms: number): Promise<void>;
}

/** By their names for `--scenes`. */
export const FAULTS: Readonly<Record<string, Fault>> = {
  "healthy": { what: "is healthy", inject: (_, ms) => pause(ms) },
  "distant": badLinks("is 80 ms away (round trip)", { delayMs: 40 }),
  "lossy": badLinks("loses 20 % of its packets", { lossRate: 0.2 }),
  "sync-700": slowSyncs(700),
  "sync-1200": slowSyncs(1200),
  "unstable": {
    what: `is stopped for ${STOPPED_MS / 1000} s in every ${(STOPPED_MS + RUNNING_MS) / 1000}`,
    async inject({ victim }, ms) {
      const endsAt = performance.now() + ms;
      const wait = (most: number) => pause(Math.min(most, endsAt - performance.now()));
      while (performance.now() < endsAt) {
        Deno.kill(victim.memberPid, "SIGSTOP");
        await wait(STOPPED_MS);
        Deno.kill(victim.memberPid, "SIGCONT");
        await wait(RUNNING_MS);
      }
    },
  },
  "hung": {
    what: "has a hung program",
    // A hung program does no harm until its member has 16 MiB for it, which takes 17 s.
    valueBytes: 100_000,
    async inject({ victim }, ms) {
      Deno.kill(victim.programPid, "SIGSTOP");
      await pause(ms);
    },
  },
};

/** In both directions, between the victim and the other replicas. */
function badLinks(what: string, wire: Wire): Fault {
  return {
    what,
    async inject({ machines, victim }, ms) {
      const sick = victim.index + 1;
      for (let other = 1; other <= REPLICAS; other++) {
        if (other === sick) continue;
        await machines.rewire(sick, other, wire);
        await machines.rewire(other, sick, wire);
      }
      await pause(ms);
    },
  };
}

function slowSyncs(delayMs: number): Fault {
  return {
    what: `takes ${delayMs / 1000} s to sync`,
    async inject({ victim, folder }, ms) {
      const log = `${folder}/strace.log`;
      const tracer = new Deno.Command("strace", {
        args: [
          "--quiet=all",
          "--follow-forks",
          `--attach=${victim.memberPid}`,
          `--output=${log}`,
          "--trace=fsync,fdatasync",
          `--inject=fsync,fdatasync:delay_exit=${delayMs * 1000}`,
        ],
      }).spawn();
      await pause(ms);
      await end(tracer);
      const trace = await Deno.readTextFile(log);
      if (!trace.includes("DELAYED")) throw new Error("strace has delayed no sync");
    },
  };
}
