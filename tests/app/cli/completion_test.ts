import assert from "node:assert/strict";
import { COMMANDS } from "../../../main.ts";
import { suggestNext } from "../../../src/app/cli/completion_command.ts";
import { runToEnd } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { writeExecutable } from "../../executable_file.ts";
import { ioTest } from "../../permissions.ts";

/** A partial command line, and the completions of its last word. */
const SUGGESTIONS: readonly (readonly [words: readonly string[], texts: readonly string[]])[] = [
  [[""], [
    "lab",
    "deploy",
    "manager",
    "peer",
    "compare",
    "judge",
    "test",
    "chat",
    "member",
    "coordinator",
    "participant",
    "log",
    "tokenring",
    "gossip",
    "playground",
    "simulate",
    "secret",
    "report",
    "help",
    "man",
    "completion",
  ]],
  [["--"], ["--help", "--help-all", "--version"]],
  [["co"], ["compare", "coordinator", "completion"]],
  [["lab", "--pe"], ["--peers"]],
  [["lab", "--order", ""], ["none", "fifo", "causal", "lamport", "sequencer"]],
  [
    ["lab", "--order", "none,"],
    ["none,fifo", "none,causal", "none,lamport", "none,sequencer"],
  ],
  [["lab", "--order=l"], ["--order=lamport"]],
  [["lab", "--link", "loss=1%,d"], ["loss=1%,delay=", "loss=1%,duplicate="]],
  [["manager", ""], ["list"]],
  [["manager", "list", "--m"], ["--manager"]],
  [["peer", "--region", "us-"], ["us-east-1", "us-west-2"]],
  [["compare", "--logs", "d", "--m"], []],
  [["compare", "--manager", "a:1", "--m"], ["--manager", "--messages", "--metrics"]],
  [["report", "logs", "--o"], ["--out", "--order"]],
  [["report", "logs", "--order", "f"], ["fifo"]],
  [["chat", "ada", "--m"], ["--machines", "--manager", "--metrics"]],
  [["chat", "--manager", "a:1", "--generate", "o"], ["off"]],
  [["participant", "--ta"], ["--take-over"]],
  [["tokenring", "--name", "a", "l"], ["lock"]],
  [["tokenring", "ada", "l"], ["lock"]],
  [["tokenring", "lock", "--t"], ["--try", "--timeout"]],
  [["gossip", "--mode", "pu"], ["push", "pull", "push-pull"]],
  [["gossip", "--anti-entropy", "o"], ["off"]],
  [["simulate", "order", "--lo"], ["--loss"]],
  [["test", "sockets", "--del"], ["--deliveries"]],
  [["help", "test", ""], ["sockets"]],
  [["completion", ""], ["bash", "zsh", "fish"]],
  [["help", "o"], ["order"]],
  [["help", "s"], ["security", "simulate", "secret"]],
  [["help", "manager", ""], ["list"]],
  [["help", "order", ""], []],
  [["man", "--j"], ["--json"]],
  [["nothing", ""], []],
];

ioTest("commands, options and values are completed", async () => {
  for (const [words, texts] of SUGGESTIONS) {
    const found = (await suggestNext(words, COMMANDS))
      .map((suggestion) => suggestion.kind === "literal" ? suggestion.text : suggestion.type);
    assert.deepEqual(found, texts, words.join(" "));
  }
});

ioTest("every command is completed", async () => {
  for (const name of Object.keys(COMMANDS)) {
    const words = name.split(" ");
    const offered = (await suggestNext(words.with(-1, ""), COMMANDS))
      .flatMap((suggestion) => suggestion.kind === "literal" ? [suggestion.text] : []);
    assert.ok(offered.includes(words.at(-1)!), name);
  }
});

ioTest("names of files and folders are left to the shell", async () => {
  const kinds = async (words: readonly string[]) =>
    (await suggestNext(words, COMMANDS)).map((suggestion) =>
      suggestion.kind === "file" ? suggestion.type : suggestion.text
    );
  assert.deepEqual(await kinds(["lab", "--topology", ""]), ["aws-2020", "lan", "file"]);
  assert.deepEqual(await kinds(["compare", "--logs", ""]), ["directory"]);
  assert.deepEqual(await kinds(["report", ""]), ["directory"]);
  assert.deepEqual(await kinds(["report", "logs", "--shiviz", ""]), ["file"]);
});

for (const shell of ["bash", "zsh", "fish"]) {
  ioTest(`there is a script for ${shell} that asks this program`, async () => {
    const { code, stdout, stderr } = await runHere(["completion", shell]);
    assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
    assert.ok(stdout.length > 500);
    assert.match(stdout, new RegExp(`'?completion'? '?${shell}'? '?next'? '?--'?`));
    const json = await runHere(["completion", shell, "--json"]);
    assert.deepEqual(JSON.parse(json.stdout), {
      event: "completion",
      shell,
      script: stdout.slice(0, -1),
    });
  });
}

ioTest("a real process offers the same completions as the in-process program", async () => {
  const words = ["completion", "bash", "next", "--", "lab", "--order", "la"];
  const { code, stdout, stderr } = await runToEnd(words);
  assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
  assert.match(stdout, /lamport/);
  assert.equal(stdout, (await runHere(words)).stdout);
});

ioTest("arguments that don't come from the completion script are rejected", async () => {
  for (const words of ["zsh", "zsh --json", "next", "lab next"]) {
    const { code, stdout, stderr } = await runHere(["completion", "bash", ...words.split(" ")]);
    assert.deepEqual([code, stdout], [2, ""]);
    const [stray] = words.split(" ");
    assert.equal(stderr, `mpcomm completion: unexpected argument "${stray}"\n`);
  }
});

/** Command lines, and the completions of their last words. */
const LINES: readonly (readonly [line: string, ...words: readonly string[]])[] = [
  ["mpcomm la", "lab"],
  ["mpcomm lab --help-", "--help-all"],
  ["mpcomm lab --order la", "lamport"],
  ["mpcomm simulate order --part", "--partition-max", "--partition-mode", "--partitions"],
  ["mpcomm help secu", "security"],
  ["mpcomm help t", "td", "test", "tokenring", "topology"],
  ["mpcomm help simulate pers", "persistent"],
  ["mpcomm coordinator my.c", "my.conf"],
  ["mpcomm compare --logs my-l", "my-logs/"],
  ["mpcomm lab --topology my-t", "my-topology.txt"],
];

/** How to query each shell. It prints the completions, or in zsh their common prefix. */
const SHELLS: Readonly<Record<string, string>> = {
  // Does what bash does when the user presses Tab.
  bash: `
    eval "$(mpcomm completion bash)"
    complete_line() {
      COMP_LINE="$*" COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
      COMP_POINT=\${#COMP_LINE}
      _mpcomm
      echo "\${COMPREPLY[*]}"
    }
    while read -r line; do complete_line $line; done
  `,
  // Presses Tab on a terminal, and then a key that prints the line and clears it.
  zsh: `
    zmodload zsh/zpty
    cat >setup.zsh <<'END'
      PROMPT= RPROMPT=
      autoload -Uz compinit && compinit -u -D
      eval "$(mpcomm completion zsh)"
      tell() { print -r -- "TOLD:$BUFFER:"; BUFFER= }
      zle -N tell && bindkey '^O' tell
      zle-line-init() { print -r READY }
      zle -N zle-line-init
END
    zpty shell 'TERM=dumb zsh -f -i'
    zpty -w shell 'source ./setup.zsh'
    zpty -r -m shell seen '*READY*'
    while read -r line; do
      zpty -w -n shell "$line"$'\\t\\x0f'
      zpty -r -m shell seen '*TOLD:*:*'
      seen=\${seen##*TOLD:}
      seen=\${\${seen%%:*}% }
      print -r -- "\${seen##* }"
    done
    zpty -d shell
  `,
  fish: `
    mpcomm completion fish | source
    while read line
      echo (complete -C "$line" | string split -f 1 \\t)
    end
  `,
};

for (const [shell, script] of Object.entries(SHELLS)) {
  ioTest({
    name: `${shell}, with the script, completes what is on its command line`,
    ignore: !await has(shell),
    fn: async () => {
      const folder = await makeFolder();
      const answering = answer(folder);
      try {
        const child = new Deno.Command(shell, {
          args: [
            ...shell === "bash" ? ["--norc"] : shell === "zsh" ? ["-f"] : ["-N"],
            "-c",
            script,
          ],
          cwd: folder,
          env: { HOME: folder, PATH: `${folder}:${Deno.env.get("PATH")}` },
          stdin: "piped",
          stdout: "piped",
          stderr: "piped",
        }).spawn();
        const writer = child.stdin.getWriter();
        await writer.write(new TextEncoder().encode(LINES.map(([line]) => `${line}\n`).join("")));
        await writer.close();
        const { stdout, stderr } = await child.output();
        const decoder = new TextDecoder();
        assert.equal(decoder.decode(stderr), "");
        const completed = decoder.decode(stdout).trimEnd().split("\n");
        const expected = LINES.map(([, ...words]) =>
          shell === "zsh" ? commonBeginning(words) : words.join(" ")
        );
        assert.deepEqual(completed.map((words) => words.split(" ").sort().join(" ")), expected);
      } finally {
        await Deno.writeTextFile(`${folder}/asked`, ""); // No more queries will come.
        await answering;
        await Deno.remove(folder, { recursive: true });
      }
    },
  });
}

function commonBeginning([first = "", ...others]: readonly string[]): string {
  let length = first.length;
  while (!others.every((word) => word.startsWith(first.slice(0, length)))) length--;
  return first.slice(0, length);
}

/**
 * A folder with files to complete, and a stub `mpcomm` that forwards to this process. Shells query
 * often, and a real process would answer the same.
 */
async function makeFolder(): Promise<string> {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-completion-" });
  const pipes = ["asked", "answer"].map((name) => `${folder}/${name}`);
  await new Deno.Command("mkfifo", { args: pipes }).output();
  writeExecutable(
    `${folder}/mpcomm`,
    `#!/bin/sh\nprintf '%s\\0' "$@" >'${pipes[0]}'\nexec cat '${pipes[1]}'\n`,
  );
  await Deno.writeTextFile(`${folder}/my.conf`, "");
  await Deno.writeTextFile(`${folder}/my-topology.txt`, "");
  await Deno.mkdir(`${folder}/my-logs`);
  return folder;
}

/** Answers the stub's queries until they stop. */
async function answer(folder: string): Promise<void> {
  for (;;) {
    const words = (await Deno.readTextFile(`${folder}/asked`)).split("\0").slice(0, -1);
    if (words.length === 0) return;
    const { code, stdout, stderr } = await runHere(words);
    assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
    await Deno.writeTextFile(`${folder}/answer`, stdout);
  }
}

async function has(shell: string): Promise<boolean> {
  try {
    return (await new Deno.Command(shell, { args: ["-c", "true"] }).output()).success;
  } catch {
    return false;
  }
}
