/** What a program can and can't do under `--grade`. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { assertRefused, runToEnd } from "../../cli/processes.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { PROGRAMS, PYTHON, pythonTest } from "./python.ts";

const PYTHON_WORDS = PYTHON.join(" ");

/** Each failed assertion ends the program, and its line is then in the grade. */
const PRELUDE = `
import os, socket, subprocess, sys
def fails(action):
    try:
        action()
    except OSError:
        return True
def unreadable(path): return fails(lambda: open(path).read())
def unwritable(path): return fails(lambda: open(path, "a"))
def run(command): return subprocess.run(command, shell=True, stdout=sys.stderr).returncode
`;

const ECHO = `
import json
for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "echo": body.get("echo")}
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": reply}), flush=True)
`;

const SCENARIO = {
  roles: [{ name: "peer", command: `${PYTHON_WORDS} node.py` }],
  script: [{ check: "it ran", host: "peer", has: ["finished"] }],
};

function write(root, files) {
  for (const [path, text] of Object.entries<string>(files)) {
    Deno.mkdirSync(dirname(`${root}/${path}`), { recursive: true });
    const mode = text.startsWith("#!") ? 0o755 : 0o644;
    Deno.writeTextFileSync(`${root}/${path}`, text, { mode });
  }
}

/** Runs the body in a folder with a home, and a class in which ben has a solution. */
function sandboxTest(name, body) {
  testWith("user namespaces")(name, async () => {
    using folder = new TemporaryFolder();
    const root = Deno.realPathSync(`${folder}`);
    write(root, {
      "home/answers.txt": "private",
      "home/.config/mpcomm/secret": "private",
      "class/ben/node.py": PRELUDE + ECHO,
    });
    await body(root);
  });
}

async function grade(root, args, options = {}) {
  const { env, ...rest } = { env: {}, ...options };
  const cache = Deno.env.get("XDG_CACHE_HOME") ?? `${Deno.env.get("HOME")}/.cache`;
  const timeout = args.includes("--timeout") ? [] : ["--timeout", "60s"];
  const ending = await runToEnd(
    ["test", ...args.split(" "), ...timeout, "--grade", "class.txt", "--json"],
    { cwd: `${root}/class`, env: { HOME: `${root}/home`, XDG_CACHE_HOME: cache, ...env }, ...rest },
  );
  const grades = ending.events.filter(({ event }) => event === "grade");
  // deno-lint-ignore no-explicit-any
  return { ...ending, of: (student): any => grades.find(({ name }) => name === student) };
}

const KINDS = {
  JSON: { args: "echo", line: `ada ${PYTHON_WORDS} ada/node.py`, ending: ECHO, own: "ada" },
  socket: {
    args: "sockets --scenario roles.json",
    line: "ada ada",
    ending: 'print("finished"); input()',
    own: ".",
  },
};

for (const [kind, { args, line, ending, own }] of Object.entries(KINDS)) {
  sandboxTest(`a ${kind} program reaches only its own files and the toolchains`, async (root) => {
    using tcp = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    using _unix = Deno.listen({ transport: "unix", path: `${root}/socket` });
    using _abstract = Deno.listen({ transport: "unix", path: `\0${root}` });
    const checks = `
assert not unreadable("${root}/class/ada/node.py") and not unwritable("${own}/output")
assert unwritable("${root}/class/ada/node.py") and unwritable("/usr/new") and unwritable("/etc/new")
for path in "class/ben/node.py", "class/class.txt", "home/answers.txt", "home/.config/mpcomm/secret":
    assert unreadable("${root}/" + path) and unreadable("/proc/1/root${root}/" + path), path
for path in "../ben/node.py", "../../home/answers.txt", "stolen", "folder/answers.txt":
    assert unreadable("${own}/" + path), path
assert os.listdir(os.environ["HOME"]) == ["bin"] and run("tool") == 0
for folder in os.environ["HOME"], "/tmp", "/var/tmp", "/dev/shm", "/run":
    assert not unwritable(folder + "/${root.split("/").at(-1)}.new"), folder
assert unreadable("/etc/shadow") and unwritable("/proc/sys/kernel/hostname")
assert "CapEff:\\t0000000000000000" in open("/proc/self/status").read()
assert run("unshare --user true") != 0 and fails(lambda: os.fstat(9))
assert "TOKEN" not in os.environ and run("grep -qs TOKE[N]= /proc/*/environ") != 0
assert fails(lambda: os.kill(${Deno.pid}, 0)) or os.getpid() == ${Deno.pid}
assert len(os.listdir("/dev/pts")) <= 2
assert fails(lambda: socket.create_connection(("127.0.0.1", ${tcp.addr.port})))
for path in "${root}/socket", "\\0${root}":
    assert fails(lambda: socket.socket(socket.AF_UNIX).connect(path)), path
`;
    write(root, {
      "class/ada/node.py": PRELUDE + checks + ending,
      "class/ada/unshare": "#!/bin/sh\nexit 1",
      "class/roles.json": JSON.stringify(SCENARIO),
      "class/class.txt": line,
      "home/bin/tool": "#!/bin/sh\n",
    });
    Deno.symlinkSync("../ben/node.py", `${root}/class/ada/stolen`);
    Deno.symlinkSync(`${root}/home`, `${root}/class/ada/folder`);
    const PATH = [`${root}/home/bin`, `${root}/home`, `${root}/class`, ".", "/usr/bin:/bin"];
    const { of, stderr } = await grade(root, args, {
      env: { TOKEN: "private", PATH: PATH.join(":") },
      prefix: ["sh", "-c", `exec "$@" 9<${root}/home/answers.txt`, "sh"],
    });
    assert.equal(of("ada")?.verdict, "right", `${stderr}${of("ada")?.stderr.join("\n")}`);
    assert.ok(!existsSync(`${root}/class/ada/output`));
    assert.ok(!existsSync(`${root}.new`));
  });
}

sandboxTest(
  "a failure names the sandbox or the signal, and --no-sandbox lifts it",
  async (root) => {
    write(root, {
      "class/ada/node.py": `exec(open("${root}/class/ben/node.py").read())`,
      "class/cem/node.py": "import os; os.kill(os.getpid(), 11)",
      "class/class.txt": ["ada", "ben", "cem"].map((name) =>
        `${name} ${PYTHON_WORDS} ${name}/node.py`
      )
        .join("\n"),
    });
    const { of } = await grade(root, "echo");
    assert.deepEqual([of("ada").verdict, of("ben").verdict], ["wrong", "right"]);
    assert.match(of("ada").advice, /sandbox.*\(ada\)/);
    assert.match(of("cem").sentence, /killed by SIGSEGV/);
    assert.doesNotMatch(of("ada").command, /sandbox|nsenter/);
    assert.equal((await grade(root, "echo --no-sandbox")).of("ada").verdict, "right");
  },
);

sandboxTest("a student's scenario can't make mpcomm read or run more", async (root) => {
  const role = {
    name: "peer",
    command: ["sh", "-c", `rm -r logs; ln -s ${root}/home logs; cat words; exec sleep 600`],
    files: { words: { append: ["finished"] } },
    log: { file: "logs/answers.txt" },
    environment: { LD_DEBUG: "libs", LD_DEBUG_OUTPUT: `${root}/escaped` },
  };
  const script = [{ check: "it ran", host: "peer", of: "output", has: ["finished"] }];
  write(root, {
    "class/ada/roles.json": JSON.stringify({ roles: [role], script }),
    "class/ada/logs/old": "",
    "class/class.txt": "name,folder,options\nada,ada,--scenario roles.json",
  });
  Deno.symlinkSync(`${root}/home/answers.txt`, `${root}/class/ada/words`);
  const { of, stderr } = await grade(root, "sockets --out out");
  const read = (path) => Deno.readTextFileSync(`${root}/class/${of("ada").out}/${path}/peer.log`);
  assert.equal(read("node-stdout"), "finished\n", stderr);
  assert.equal(read("node-deliveries"), "");
  assert.ok(!Deno.readDirSync(root).some(({ name }) => name.startsWith("escaped")));
});

sandboxTest("a node keeps its data across a restart, and its memory is limited", async (root) => {
  const remembers = `
if os.path.exists("started"): assert os.path.exists(os.environ["MPCOMM_DATA"] + "/state")
open(os.environ["MPCOMM_DATA"] + "/state", "w"), open("started", "w")`;
  write(root, {
    "class/ada/node.py": PRELUDE + remembers + ECHO,
    "class/cem/node.py": `${PRELUDE}data = b"x" * 2 ** 27; input(); input(); input()`,
    "class/class.txt": [
      `ada --crash 0@100ms --restart 0@200ms --stop 0@1s-1100ms --time 2s --availability 0% -- ` +
      `${PYTHON_WORDS} ada/node.py`,
      `cem --max-memory 64MiB -- ${PYTHON_WORDS} cem/node.py`,
    ].join("\n"),
  });
  const { of, stderr } = await grade(root, "echo");
  assert.equal(of("ada").verdict, "right", stderr);
  assert.match(of("cem").sentence, /MiB of memory/);
});

sandboxTest("a late student sees none of the files that were graded before", async (root) => {
  const checks = `import library\nassert unreadable("17.py") and unreadable("ben/node.py")`;
  write(root, {
    "class/library.py": "",
    "class/17.py": PRELUDE + ECHO,
    "class/18.py": PRELUDE + checks + ECHO,
    "class/class.txt": `ada ${PYTHON_WORDS} 17.py\nben ${PYTHON_WORDS} ben/node.py`,
  });
  await grade(root, "echo --time 1s --report pages");
  write(root, { "class/class.txt": `zoe python3 18.py` });
  const { of, stderr } = await grade(root, "echo --time 1s --report pages");
  assert.equal(of("zoe")?.verdict, "right", `${stderr}${of("zoe")?.stderr}`);
});

for (const [kind, { args, line, ending, own }] of Object.entries(KINDS)) {
  sandboxTest(`the time in which Go compiles a ${kind} program doesn't count`, async (root) => {
    write(root, {
      "class/ada/node.py": `${PRELUDE}run("${own}/pkg/tool/compile 7")\n${ending}`,
      "class/ada/pkg/tool/compile": "#!",
      "class/roles.json": JSON.stringify(SCENARIO),
      "class/class.txt": line,
    });
    Deno.copyFileSync("/bin/sleep", `${root}/class/ada/pkg/tool/compile`);
    const { of, stderr } = await grade(root, `${args} --timeout 3s`);
    assert.equal(of("ada")?.verdict, "right", `${stderr}${of("ada")?.sentence}`);
  });
}

sandboxTest("a virtual environment in the class folder works", async (root) => {
  const args = ["-m", "venv", "--without-pip", `${root}/class/venv`];
  assert.ok(new Deno.Command(PYTHON[0], { args }).outputSync().success);
  const [version] = Deno.readDirSync(`${root}/class/venv/lib`);
  const program = `${PRELUDE}import library\nassert unreadable("${root}/class/ben/node.py")${ECHO}`;
  write(root, {
    [`class/venv/lib/${version.name}/site-packages/library.py`]: "",
    "class/ada/node.py": program,
    "class/cem/node.py": program,
    "class/class.txt": "ada python3 ada/node.py\ncem venv/bin/python cem/node.py",
  });
  const env = { PATH: `${root}/class/venv/bin:/usr/bin:/bin` };
  const { code, stderr } = await grade(root, "echo", { env });
  assert.equal(code, 0, stderr);
});

pythonTest("without namespaces, --grade refuses, and names --no-sandbox", async () => {
  using folder = new TemporaryFolder();
  write(folder, {
    "home/bin/unshare": "#!/bin/sh\necho denied >&2; exit 1",
    "class/class.txt": `ada ${PYTHON_WORDS} ${PROGRAMS}/echo.py`,
  });
  const env = { PATH: `${folder}/home/bin:/usr/bin:/bin` };
  assertRefused(await grade(folder, "echo --report pages", { env }), 1, /isolate.*--no-sandbox/);
  assert.ok(!existsSync(`${folder}/class/pages`));
  assert.equal((await grade(folder, "echo --no-sandbox", { env })).code, 0);
});
