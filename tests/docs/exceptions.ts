/** What the pages say and no test types, each with the reason. */

/** What isn't done as a page says. Each line or block has one reason. */
export interface Exception {
  /** What it begins with. */
  readonly start: string;
  readonly reason: string;
}

/** Pages of which no command can be run as it stands. */
export const PAGES_NOT_RUN: Readonly<Record<string, string>> = {
  "examples/README.md": "tests/app/cli/examples.ts does what it says, with each example",
  "examples/monitoring/README.md":
    "it takes Prometheus: tests/app/cli/monitoring_test.ts asks one what the dashboard asks",
  "examples/cloud/terraform/README.md":
    "its machines cost money: tests/cloud/terraform_test.ts looks at what would be made",
  "examples/cloud/systemd/README.md":
    "it takes a machine with systemd: tests/cloud/units_test.ts has one",
};

/** Command lines that can't be run as they stand. */
export const NOT_RUN: readonly Exception[] = [
  {
    start: "mpcomm test multicast --link loss=5% --faults cut -- ./node",
    reason: "it needs a student's program: the exercise types such lines with its skeleton",
  },
  {
    start: "mpcomm test sockets --assignment",
    reason: "it needs a class: tests/tester/cli/sockets/assignments_test.ts has solutions",
  },
  {
    start: "mpcomm test sockets --peers 3 --link",
    reason: "it needs a solution: tests/tester/cli/sockets/example_programs_test.ts runs it",
  },
  {
    start: "mpcomm test sockets --peers 3 --deliveries 60 --grade",
    reason: "it needs a class: examples/20_sockets grades one",
  },
  {
    start: "nats-server -c nats.conf",
    reason: "it takes three machines: examples/17_replicated does the same on one",
  },
  { start: "mpcomm coordinator --listen 10.0.0.1:", reason: "the same" },
  { start: "mpcomm participant --coordinator 10.0.0.1:", reason: "the same" },
  {
    start: "mpcomm coordinator migrate",
    reason: "it takes those machines: tests/coordinator/cli/migrate_test.ts has servers",
  },
  { start: "npx -y deno@2.9.6 task playground", reason: "it opens a browser" },
  { start: "npx -y deno@2.9.6 task test", reason: "it runs this very test" },
  { start: "npx -y deno@2.9.6 task compile", reason: "it builds the executable under test" },
  { start: "npx -y deno@2.9.6 task release", reason: "tests/scripts/release_test.ts makes it" },
  { start: "deno install -g", reason: "tests/scripts/deno_install_test.ts types it" },
  { start: "deno task bench:against", reason: "it is a benchmark, and takes minutes" },
  {
    start: "mpcomm lab --inventory",
    reason: "it takes hosts to log in to: tests/cloud/lab_inventory_test.ts has some",
  },
  {
    start: "mpcomm deploy --inventory",
    reason: "it takes hosts to log in to: tests/cloud/deploy_test.ts has some",
  },
  { start: "examples/cloud/deploy.sh", reason: "the same" },
  { start: "mpcomm deploy install", reason: "the same" },
  { start: "examples/cloud/assignments.sh", reason: "the same" },
  { start: "./deploy.sh", reason: "the same" },
  { start: "ssh-add ", reason: "the same" },
  { start: "ssh -t ubuntu@203.0.113.10 tmux ", reason: "the same" },
  { start: "scp ubuntu@203.0.113.10:mpcomm-deploy/", reason: "the same" },
  { start: "mpcomm manager list --manager 203.0.113.10:5678", reason: "the same" },
];

/** Blocks of text that are neither a file nor what a command prints. */
export const ILLUSTRATIONS: readonly Exception[] = [
  { start: "# store 66d8c408", reason: "docs/reference/stored-data.md: what a log looks like" },
  { start: "ben multicast ben:1", reason: "docs/trace.md: traced_process_test.ts has this scene" },
];
