import assert from "node:assert/strict";
import { parseOptions } from "../../../src/core/cli/parse_options.ts";
import { parseClass } from "../../../src/trial/cli/class_file.ts";
import { command } from "../../../src/trial/cli/test_command.ts";
import { testWords } from "../../../src/trial/cli/test_options.ts";
import { ioTest } from "../../permissions.ts";

/** Each test of a file as its name and its words. */
async function read(text: string, ...words: string[]): Promise<string[][]> {
  const options = parseOptions(command, [...words, "--grade", "class.txt"]);
  const assignments = await parseClass(text, "class.txt", options.workload, options);
  return assignments.map(({ name, test }) => [name, ...testWords(test).slice(1)]);
}

const ADA = ["ada", "g-set", "--link", "delay=1ms,loss=2%", "--", "python3", "my set.py", "a,b"];
const LINE = `--link delay=1ms,loss=2% -- python3 'my set.py' a,b`;

const FORMS: Readonly<Record<string, string>> = {
  "blanks": `# the class\nada   g-set   ${LINE}  # late\n`,
  "a title": `NAME WORKLOAD COMMAND\nada g-set ${LINE}\n`,
  "double quotes": `ada G-Set ${LINE.replaceAll("'", '"')}`,
  "a word processor": `ada: g-set ${LINE.replace(/'(.*)'/, "“$1”").replaceAll("--", "–")}`,
  "commas": `\ufeffname,workload,command\r\nada,g-set,"${LINE}"\r\n`,
  "commas without quotes": `name,workload,command\nada,g-set,${LINE}\n`,
  "semicolons and empty cells":
    `Class of 2026;;;\nProgram;Student;Task;\n${LINE};ada;g-set;\n;;;\n`,
  "tabs": `name\tworkload\tcommand\nada\tg-set\t${LINE}\n`,
  "a table": `| name | workload | command |\n|---|---|---|\n| ada | g-set | ${LINE} |\n`,
  "JSON": JSON.stringify([{ name: "ada", workload: "g-set", command: LINE }]),
  "JSON with words": JSON.stringify([{ name: "ada", workload: "g-set", command: ADA.slice(2) }]),
  "YAML": `- name: ada\n  workload: g-set\n  command: ${LINE}\n`,
};

for (const [form, text] of Object.entries(FORMS)) {
  ioTest(`a class can be written with ${form}`, async () => {
    assert.deepEqual(await read(text), [ADA]);
  });
}

Deno.test("a line adds to the options of the command line, which count where they mean something", async () => {
  const text = "ada echo,multicast ./a\nben multicast --order fifo --nodes 2 -- ./b -- x";
  assert.deepEqual(await read(text, "--order", "causal", "--nodes", "3"), [
    ["ada", "echo", "--nodes", "3", "--", "./a"],
    ["ada", "multicast", "--nodes", "3", "--order", "causal", "--", "./a"],
    ["ben", "multicast", "--nodes", "2", "--order", "fifo", "--", "./b", "--", "x"],
  ]);
});

Deno.test("with a workload on the command line, lines have only a name and a command", async () => {
  assert.deepEqual(await read("ada java -cp a:b Node\nben ./node", "kafka"), [
    ["ada", "kafka", "--", "java", "-cp", "a:b", "Node"],
    ["ben", "kafka", "--", "./node"],
  ]);
  await assert.rejects(read("ada kafka ./node", "kafka"), /class.txt:1: the file names workloads/);
});

const WRONG: Readonly<Record<string, RegExp>> = {
  "# nobody": /^class.txt: lists no programs$/,
  "ada echo": /^class.txt:1: expected NAME WORKLOAD COMMAND, found "ada echo"$/,
  "ada echo ./a\nben ecko ./b": /^class.txt:2: There is no workload "ecko": did you mean echo\?$/,
  "ada echo --nodes 2 ./a": /^class.txt:1: expected OPTIONS -- COMMAND/,
  "ada echo --nodes x -- ./a": /^class.txt:1: --nodes: expected a whole number/,
  "ada echo --order fifo -- ./a": /^class.txt:1: --order: is for multicast/,
  "ada echo ./a 'b": /^class.txt:1: a ' isn't closed$/,
  "ada echo cd ada && ./a": /^class.txt:1: && is for a shell: write sh -c/,
  "ada echo ./a\n\nada echo ./b": /^class.txt:3: "ada" has echo on line 1, too$/,
};

Deno.test("what is wrong with a class is said with its line", async () => {
  for (const [text, message] of Object.entries(WRONG)) {
    await assert.rejects(read(text), { message });
  }
});
