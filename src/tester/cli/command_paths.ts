/** Finds the files and folders that a command in a roster names. */

import { existsSync } from "node:fs";
import { basename, dirname, relative, resolve } from "node:path";

export interface CommandPaths {
  /** The absolute paths that exist. An executable of a toolchain stands for the toolchain. */
  readonly paths: readonly string[];
  /** The file or folder of the program, which may be missing. Null if the command doesn't show it. */
  readonly program: string | null;
  /** An operand with the student's name, as in `./run ada`, if the program may be a launcher. */
  readonly launched: string | null;
}

export const SOURCE_FILE = /\.(?:py|[cm]?[jt]s|jar|java|go|rb|sh|c|cc|cpp|rs|pl|php|lua|exs|clj)$/;

const KERNEL_PATH = /^\/(?:dev(?!\/shm\/)|proc|sys)\b/;

/** The words after which a program's folder follows. */
const BEFORE_FOLDER = /^(?:cd|-C|-cp|-classpath|--class-path)$/;
const CLASS_PATH = /^(?:-cp|-classpath|--class-path)$/;
const BEFORE_MODULE = /^(?:-m|java)$/;

/** Whether a file's name has all words of the student's name, or only such words. */
export function isNamedAfter(fileName: string, student: string): boolean {
  const wordsOf = (text: string): string[] =>
    text.normalize().toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [text];
  const [file, name] = [wordsOf(fileName), wordsOf(student)];
  return name.every((word) => file.includes(word)) || file.includes(name.join("")) ||
    file.every((word) => name.includes(word));
}

export function findCommandPaths(
  command: readonly string[],
  folder: string,
  student: string,
): CommandPaths {
  const paths: string[] = [];
  let program: string | null = null;
  let launched: string | null = null;
  const isStudents = (path: string): boolean =>
    relative(folder, path).split(/[/\\]/).some((name) => isNamedAfter(name, student));
  // An earlier command may have built a file, and the words after a module are its arguments.
  let isSettled = false;
  const commands = splitShellScript(command);
  for (const words of commands) {
    let found: string | undefined;
    for (const [index, word] of words.entries()) {
      if (index === 0 && !/[/=]/.test(word) && !SOURCE_FILE.test(word)) continue; // It's on the PATH.
      const previous = words[index - 1] ?? "";
      const named = resolveWord(word, previous, folder);
      const classPath = CLASS_PATH.test(words[index - 2] ?? "") ? previous : "";
      named.push(
        ...resolveWord(classPath, "", folder).flatMap((base) => resolveWord(word, "java", base)),
      );
      const existing = named.filter((path) => existsSync(path) && !KERNEL_PATH.test(path));
      paths.push(...existing.map((path) => findToolchain(path, folder) ?? path));
      const isModule = BEFORE_MODULE.test(previous);
      const isOperand = !/^-|[=:{*$]/.test(word) && !KERNEL_PATH.test(word) &&
        !/^(?:-o|>)$/.test(previous);
      const looksLikeProgram = SOURCE_FILE.test(word) ||
        word.includes("/") && commands.length === 1 ||
        isModule && named.some(isStudents);
      if (BEFORE_FOLDER.test(previous)) {
        found ??= named.find((path) => isNamedAfter(basename(path), student)) ?? existing[0] ??
          named[0];
      } else if (isOperand && !isInterpreter(words.slice(index), folder)) {
        const mayLaunch = found && !isSettled && !previous.startsWith("-") && !isStudents(found);
        if (mayLaunch) launched ??= [...existing, ...named].find(isStudents) ?? null;
        found ??= existing[0] ?? (looksLikeProgram ? named[0] : undefined);
        isSettled ||= isModule && found === undefined;
      }
      if (/^(?:cd|-C)$/.test(previous)) folder = named[0] ?? folder;
    }
    if (!isSettled) program = found ?? program;
    isSettled ||= !/^(?:cd|\.|source|export|set)$/.test(words[0] ?? "");
  }
  return { paths, program, launched };
}

/** Whether a word only runs the program, as `venv/bin/python` does, even if it isn't installed. */
function isInterpreter([word = "", ...args]: readonly string[], folder: string): boolean {
  const path = resolve(folder, word);
  if (existsSync(path)) return findToolchain(path, folder) !== null;
  return !SOURCE_FILE.test(word) &&
    args.some((arg) => SOURCE_FILE.test(arg) && existsSync(resolve(folder, arg)));
}

/** Returns the simple commands of `sh -c SCRIPT`, or else the command itself. */
function splitShellScript(command: readonly string[]): (readonly string[])[] {
  const start = command.findIndex((word, index) =>
    /^(?:.*\/)?(?:ba|da|z)?sh$/.test(word) && /^-\w*c$/.test(command[index + 1] ?? "")
  );
  if (start < 0) return [command];
  const scripts = (command[start + 2] ?? "").split(/[;&|()\n]+/).filter((text) => text.trim());
  const commands = scripts.map((text) =>
    Array.from(
      text.matchAll(/(?:[^\s'"<>]|'[^']*'|"[^"]*")+|>/g),
      ([word]) => word.replace(/['"]/g, ""),
    )
  );
  return [...commands, command.toSpliced(start, 3)];
}

/** Returns the paths that a word may stand for, as in `-cp a:b`, `LIB=a`, `a/*.c` or `-m a.b`. */
function resolveWord(word: string, previous: string, folder: string): string[] {
  if (word !== "" && existsSync(resolve(folder, word))) return [resolve(folder, word)];
  if (BEFORE_MODULE.test(previous) && /^\w[\w.]*$/.test(word) && !SOURCE_FILE.test(word)) {
    const module = resolve(folder, ...word.split("."));
    return [module, `${module}.py`, `${module}.class`];
  }
  return word.replace(/^[^/]*?=/, "").split(/[:,]/)
    .map((part) => part.replace(/[^/]*[*{$].*/s, ""))
    .filter((part) => part !== "")
    .map((part) => resolve(folder, part));
}

/** Returns the folder of an installation such as a venv, if the path is one of its executables. */
function findToolchain(path: string, folder: string): string | null {
  const prefix = dirname(dirname(path));
  // `~/.local` also has the user's data.
  const isInstalled = basename(dirname(path)) === "bin" && basename(prefix) !== ".local";
  return isInstalled && prefix !== folder && existsSync(`${prefix}/lib`) ? prefix : null;
}

export function isFolder(path: string): boolean {
  return existsSync(`${path}/.`);
}
