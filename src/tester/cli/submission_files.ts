/**
 * Decides which of a class's files belong to each submission.
 *
 * A program sees its student's folder, and the other paths that its line names. In a folder that
 * the class shares, it sees only the entries that are neither a classmate's nor the teacher's.
 */

import { existsSync, lstatSync, readdirSync, readFileSync, statSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { basename, dirname, join, parse, relative, resolve } from "node:path";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { escapeControls } from "../../cli/quote.ts";
import { describeFileError, resolvePath } from "../../os/files.ts";
import { findCommandPaths, isFolder, isNamedAfter } from "./command_paths.ts";
import type { Submission } from "./roster.ts";
import { parseScenario } from "./sockets/scenario_file.ts";
import { hasScenario, type TestOptions } from "./test_options.ts";

export interface SubmissionFiles {
  /** The files and folders that its programs may read, as absolute paths without links. */
  readonly visible: readonly string[];
  /** What they must not read, even below a visible folder or a toolchain. Paths of the same kind. */
  readonly hidden: readonly string[];
  /** If nothing was handed in, a sentence that says what is missing. */
  readonly absence: string | null;
}

/** What a line of the roster names. */
interface Line {
  readonly name: string;
  /** The working folder, without links. */
  readonly folder: string;
  readonly program: string | null;
  readonly paths: readonly string[];
}

/** Entries that may hold other students' work or grades, such as `.git` and archives. */
const COLLECTION = /^\.|^__pycache__$|grades.*\.csv$|\.(?:html|xlsx?|ods|zip|tar|t?gz|xz|bz2|7z)$/i;

/** @throws {UsageError} If nobody has handed anything in, or a submission is unreadable. */
export function findSubmissionFiles(
  roster: string,
  submissions: readonly Submission[],
  { report, out, scenario }: TestOptions,
): Map<Submission, SubmissionFiles> {
  const classFolder = resolvePath(resolve(dirname(roster)));
  const lines = new Map(submissions.map((each) => [each, readLine(each, classFolder, scenario)]));
  const teachers = [roster, report, out].flatMap((path) => path ? resolvePath(resolve(path)) : []);
  const layout = new ClassLayout([...lines.values()], classFolder, teachers);
  const files = new Map([...lines].map(([submission, line]) => {
    const view = layout.findView(line);
    const hasCommand = submission.test.command.length > 0 || hasScenario(submission.test);
    const absence = hasCommand
      ? describeAbsence(line, view.visible, classFolder)
      : "there is no command";
    return [submission, { ...view, absence }];
  }));
  if (files.values().every(({ absence }) => absence !== null)) {
    const first = submissions[0]!;
    throw new UsageError(
      `${roster}:${first.line}: ${escapeControls(files.get(first)!.absence!)}, and nobody else ` +
        `has handed anything in: check the paths, which are relative to ${classFolder}`,
    );
  }
  return files;
}

function readLine(submission: Submission, classFolder: string, classScenario?: string): Line {
  const { name, test } = submission;
  const folder = resolvePath(submission.folder);
  if (!hasScenario(test)) return { name, folder, ...findCommandPaths(test.command, folder, name) };
  // A scenario in a student's folder may be the student's work, so it makes nothing visible.
  const isTeachers = test.scenario !== undefined &&
    (test.scenario === resolve(classScenario ?? "") || folder === classFolder ||
      !ancestors(test.scenario).includes(submission.folder));
  const commands = [
    ...test.roles.map(({ command }) => command),
    ...isTeachers ? readScenarioCommands(submission) : [],
  ];
  const paths = commands.flatMap((command) => findCommandPaths(command, folder, name).paths);
  // A role's file may be built first, or have another name in this student's solution.
  return { name, folder, program: null, paths: [folder, ...paths] };
}

function readScenarioCommands({ test: { scenario = "", roles } }: Submission): string[][] {
  try {
    return parseScenario(readFileSync(scenario, "utf8"), scenario, roles).roles.map((role) =>
      [...role.command, ...Object.values(role.environment)]
        .map((word) => word.replaceAll("{scenario}", () => resolvePath(dirname(scenario))))
    );
  } catch {
    return []; // Loading the scenario for its test reports the error.
  }
}

/** Knows whose files are where. */
class ClassLayout {
  readonly #classFolder: string;
  /** The roster and the folders of the results. */
  readonly #teachers: readonly string[];
  /** The folders that hold more than the class's files: the home, `/tmp` and their ancestors. */
  readonly #general = new Set([homedir(), tmpdir()].map(resolvePath).flatMap(ancestors));
  /** The paths that most students' lines name. They are nobody's own. */
  readonly #common: ReadonlySet<string>;
  /** For each file or folder, the students who have a path of their own there. */
  readonly #owners = new Map<string, Set<string>>();
  readonly #lines: readonly Line[];
  readonly #linesByAnchor: ReadonlyMap<string, readonly Line[]>;

  constructor(lines: readonly Line[], classFolder: string, teachers: readonly string[]) {
    this.#lines = lines;
    this.#classFolder = classFolder;
    this.#teachers = teachers;
    const users = new Map<string, Set<string>>();
    for (const { name, folder, paths } of lines) {
      for (const path of [folder, ...paths]) users.getOrInsert(path, new Set()).add(name);
    }
    const half = Math.max(1, new Set(lines.map(({ name }) => name)).size / 2);
    this.#common = new Set(users.keys().filter((path) => users.get(path)!.size > half))
      .add(classFolder);
    for (const [path, names] of users) {
      if (this.#common.has(path)) continue;
      // A compiler's output, such as `Ben$1.class`, has the stem of its source.
      for (const place of [...ancestors(path), stemOf(path)]) {
        for (const name of names) this.#owners.getOrInsert(place, new Set()).add(name);
      }
    }
    this.#linesByAnchor = Map.groupBy(lines, (line) => this.#findAnchor(line));
  }

  findView(line: Line): Omit<SubmissionFiles, "absence"> {
    // Students who run the same program are a team.
    const team = new Set(
      this.#lines.filter(({ name }) => name === line.name)
        .flatMap((own) => this.#linesByAnchor.get(this.#findAnchor(own))!.map(({ name }) => name)),
    );
    const hasClassmate = (path: string) => !(this.#owners.get(path)?.isSubsetOf(team) ?? true);
    const home = this.#findHome(line, hasClassmate);
    const named = line.paths.filter((path) =>
      (path === this.#classFolder || !this.#general.has(path)) &&
      !/^\/(?:dev|proc|sys)\b/.test(path)
    );
    const shown = new Set<string>();
    // Outer paths come first: a link inside a visible folder is a student's, and isn't followed.
    for (const path of [home, ...named].filter(existsSync).sort((a, b) => a.length - b.length)) {
      if (ancestors(path).some((each) => shown.has(each))) continue;
      const real = resolvePath(path);
      if (this.#isShared(real, hasClassmate)) {
        for (const entry of this.#listShared(real, line, home, team, hasClassmate)) {
          shown.add(entry);
        }
      } else if (isFolder(path) || this.#common.has(path) || !isLink(path)) shown.add(path);
    }
    const visible = [...new Set([...shown].map(resolvePath))];
    const needed = new Set([this.#classFolder, ...visible].flatMap(ancestors));
    const classmates = this.#linesByAnchor.keys().filter((path) =>
      hasClassmate(path) && !ancestors(path).some((each) => shown.has(each)) &&
      resolvePath(path) === path
    );
    return {
      visible,
      hidden: [...this.#teachers, ...classmates].filter((path) => !needed.has(path)),
    };
  }

  /** Returns the path that best tells a line's submission from the others. */
  #findAnchor({ folder, program, paths }: Line): string {
    const inside = paths.filter((path) => ancestors(path).includes(folder));
    const candidates = [...program === null ? [] : [program], ...inside];
    return [folder, ...candidates].find((path) => !this.#common.has(path)) ?? candidates[0] ??
      folder;
  }

  /** Returns the student's own folder, or else the shared folder that has the program. */
  #findHome(line: Line, hasClassmate: (path: string) => boolean): string {
    const anchor = this.#findAnchor(line);
    const ownFolders = (path: string) =>
      ancestors(path).filter((each) => isFolder(each) && !this.#isShared(each, hasClassmate));
    const hasSiblings = (path: string) =>
      hasClassmate(dirname(path)) &&
      (dirname(path) === this.#classFolder || !this.#general.has(dirname(path)));
    return [anchor, ...line.paths].flatMap(ownFolders).find((each) =>
      isNamedAfter(each, line.name)
    ) ??
      (anchor === line.folder ? anchor : ownFolders(anchor).find(hasSiblings)) ??
      (isFolder(anchor) ? anchor : dirname(anchor));
  }

  #isShared(path: string, hasClassmate: (path: string) => boolean): boolean {
    return isFolder(path) && (hasClassmate(path) || this.#general.has(path) ||
      [this.#classFolder, ...this.#teachers].some((each) => ancestors(each).includes(path)) ||
      existsSync(join(path, "grades.csv")));
  }

  /** Returns the entries of a shared folder that may be a library or the student's own. */
  #listShared(
    folder: string,
    line: Line,
    home: string,
    team: ReadonlySet<string>,
    hasClassmate: (path: string) => boolean,
  ): string[] {
    const classmates = this.#lines.filter(({ name }) => !team.has(name));
    const mayHaveLibraries = !this.#general.has(folder) && folder !== dirname(home);
    const isPrivate = (path: string) => existsSync(path) && (statSync(path).mode & 0o044) === 0;
    const hidesPrivate = !isPrivate(this.#findAnchor(line));
    return readdirSync(folder).filter((entry) => !COLLECTION.test(entry))
      .map((entry) => join(folder, entry))
      .filter((path) =>
        !hasClassmate(path) && !hasClassmate(stemOf(path)) && !this.#teachers.includes(path) &&
        !classmates.some(({ name }) => isNamedAfter(path, name)) &&
        !isLink(path) && !(hidesPrivate && isPrivate(path)) &&
        (!isFolder(path) || mayHaveLibraries && !this.#isShared(path, hasClassmate))
      );
  }
}

function describeAbsence(
  { folder, program }: Line,
  visible: readonly string[],
  classFolder: string,
): string | null {
  for (const path of program === null ? [folder] : [folder, program]) {
    const shown = relative(classFolder, path) || ".";
    try {
      // Hidden files, such as .git, are no solution.
      if (statSync(path).isDirectory() && readdirSync(path).every((name) => name.startsWith("."))) {
        return `the folder ${shown} is empty`;
      }
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (/^(?:ENOENT|ENOTDIR|ELOOP)$/.test(code ?? "")) return `${shown} doesn't exist`;
      throw inputError(error, escapeControls(shown), describeFileError(error));
    }
  }
  if (program === null || isFolder(program)) return null;
  return ancestors(resolvePath(program)).some((path) => visible.includes(path))
    ? null
    : `${relative(classFolder, program)} is only a link to a file outside the submission`;
}

/** Returns the folders above a path, from the root on, and the path itself. */
function ancestors(path: string): string[] {
  return dirname(path) === path ? [path] : [...ancestors(dirname(path)), path];
}

/** Returns a path without its extension. It ends with a dot, so that it isn't a folder's path. */
function stemOf(path: string): string {
  return join(dirname(path), `${parse(path).name.replace(/\$.*/s, "")}.`);
}

function isLink(path: string): boolean {
  return lstatSync(path).isSymbolicLink();
}
