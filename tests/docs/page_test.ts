import assert from "node:assert/strict";
import { numbersBeside, readPage } from "./page.ts";

const PAGE = `# A page

Nothing to type.

## First

\`people.txt\`:

\`\`\`text
ada  127.0.0.1:7001
\`\`\`

\`\`\`sh
mpcomm chat --peers people.txt \\
  --name ada    # in its own terminal
echo "one # two"
# a remark alone
false    # a remark, exit code 1
\`\`\`

It prints

\`\`\`text
one
\`\`\`

## Second

- In a list:

  \`\`\`sh
  mpcomm lab
  mpcomm man
  \`\`\`

  The first one prints

  \`\`\`text
  much
  \`\`\`

A log:

\`\`\`text
1
\`\`\`

\`\`\`json
{}
\`\`\`
`;

Deno.test("a page is read as somebody reads it who types what it says", () => {
  const plain = { exitCode: 0 };
  assert.deepEqual(readPage(PAGE), [
    {
      heading: "First",
      steps: [
        { type: "file", name: "people.txt", text: "ada  127.0.0.1:7001\n" },
        {
          type: "run",
          lines: [
            { ...plain, command: "mpcomm chat --peers people.txt --name ada", line: 15 },
            { ...plain, command: 'echo "one # two"', line: 16 },
            { ...plain, command: "false", exitCode: 1, line: 18 },
          ],
        },
        { type: "output", text: "one\n", ofFirst: false, line: 23 },
      ],
    },
    {
      heading: "Second",
      steps: [
        {
          type: "run",
          lines: [
            { ...plain, command: "mpcomm lab", line: 32 },
            { ...plain, command: "mpcomm man", line: 33 },
          ],
        },
        { type: "output", text: "much\n", ofFirst: true, line: 38 },
        { type: "illustration", text: "1\n", line: 44 },
      ],
    },
  ]);
});

Deno.test("a block that doesn't say what it holds is refused", () => {
  for (const language of ["", "bash", "shell session", "txt"]) {
    const page = `# A page\n\n\`\`\`${language}\nmpcomm lab --no-such\n\`\`\`\n`;
    assert.throws(() => readPage(page), /^SyntaxError: line 3: what does "```/, language);
  }
  assert.deepEqual(readPage("<!-- example: hello -->\n\n```\n97 01\n```\n"), []);
});

Deno.test("a fact is looked for in the sentence or row that has its key word", () => {
  const page = [
    "A chat has 1000 lines. A node stores 100,000 rumors in 64",
    "MiB, for one day or six seconds. It has 3 states.",
    "",
    "| 75 | The lock is taken. Try again in 1.5s. |",
    "| 76 | The lock is lost after 20 ms.         |",
    "",
    "```text",
    "A node stores 7 rumors.",
    "```",
  ].join("\n");
  assert.deepEqual(numbersBeside(page, /stores/), [100_000, 64 * 2 ** 20, 6000]);
  assert.deepEqual(numbersBeside(page, /taken/), [75, 1500]);
  assert.deepEqual(numbersBeside(page, /lost/), [76, 20]);
  assert.deepEqual(numbersBeside(page, /ring/), []);
});
