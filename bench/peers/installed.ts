/** Which of the other systems for ordered multicast are installed. */

import { JAR } from "./machines/jgroups.ts";
import { missing } from "./measurement.ts";
import { complain } from "./output.ts";

const OTHERS = new Map([
  ["corosync", {
    programs: ["corosync", "corosync-cmapctl"],
    files: ["/usr/include/corosync/cpg.h"],
    packages: "corosync libcpg-dev",
  }],
  ["jgroups", {
    programs: ["java", "javac"],
    files: [JAR],
    packages: "libjgroups-java default-jdk-headless",
  }],
]);

/** Returns the systems that are installed, and says on stderr how to install the others. */
export async function installed(systems: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  for (const system of systems) {
    const other = OTHERS.get(system);
    const absent = other === undefined ? [] : await missing(other.programs, other.files);
    if (absent.length === 0) found.push(system);
    else {
      complain(`Skipping ${system} (no ${absent.join(", ")}): apt-get install ${other!.packages}`);
    }
  }
  return found;
}
