/**
 * The Terraform example: its form, and what its logic comes to, applied with a host that is none. The
 * arguments of the cloud's own resources are looked at by nobody here.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type InventoryHost, parseInventory } from "../../src/lab/cli/inventory/inventory_file.ts";
import { loadMachines } from "../../src/token_ring/cli/machines_file.ts";
import { runHere } from "../cli/run_here.ts";
import { HAS_PERMISSIONS, ioTest } from "../permissions.ts";

const CLOUD = fileURLToPath(new URL("../../examples/cloud/", import.meta.url));
const FOLDER = join(CLOUD, "terraform");
const REGIONS = ["us-east-1", "eu-central-1", "ap-northeast-1"];

/** Either will do. */
const TOOLS = ["terraform", "tofu"];
const tool = await findTool();
const skipped = tool === null ? ` (skipped: there is no ${TOOLS.join(" and no ")})` : "";

/**
 * In the place of `host/main.tf`: what it is told is kept, and its address isn't known before it is
 * there, just as with a cloud's.
 */
const NO_HOST = `
variable "common" {
  type = object({ architecture = string, public_key = string, ssh_from = list(string) })
}
variable "user_data" {
  type = string
}
variable "rules" {
  type = map(object({ protocol = string, port = number, address = string }))
}
output "address" {
  value = terraform_data.address.id
}
output "dns_name" {
  value = "ec2-\${terraform_data.address.id}.example.com"
}
resource "terraform_data" "address" {}
resource "terraform_data" "cloud_config" {
  count = var.user_data == null ? 0 : 1
  # Of the forms that YAML has, JSON is one that a test can read.
  input = { text = var.user_data, json = jsonencode(yamldecode(var.user_data)) }
}
resource "terraform_data" "rule" {
  for_each = var.rules
  input    = each.value
}
`;

ioTest(`Terraform can read the example, and would write it so${skipped}`, {
  ignore: tool === null,
}, async () => {
  await run(["fmt", "-check", "-diff", "-recursive"], FOLDER);
});

ioTest(
  `its ports are open to the hosts that need them alone, and mpcomm reads its inventory${skipped}`,
  { ignore: tool === null },
  async () => {
    await using folder = await withoutCloud();
    await run(["init", "-input=false"], folder.path);
    await folder.apply();
    const inventory = await folder.inventory();
    assert.deepEqual(inventory.map(({ region }) => region), [
      REGIONS[0],
      ...REGIONS.slice(1).toSorted(),
    ]);
    assert.deepEqual(folder.opened(), needed(inventory, 5678, 5680));
    const [first] = inventory;
    assert.ok(first!.host.startsWith("admin@"));
    assert.equal(first!.peer.port, 5680);

    // Ports of nodes, and their machines file.
    assert.equal(folder.output("machines"), "");
    await folder.apply("-var", "node_port=7400");
    const between = inventory.flatMap((to) =>
      inventory.flatMap((from) =>
        ["tcp", "udp"].map((protocol) => `${to.region} ${protocol}/7400 from ${addressOf(from)}`)
      )
    );
    assert.deepEqual(
      folder.opened(),
      [...needed(inventory, 5678, 5680), ...between].toSorted(),
    );
    const machines = join(folder.path, "machines.txt");
    await Deno.writeTextFile(machines, folder.output("machines"));
    const nodes = await loadMachines(machines, assert.fail);
    assert.equal(nodes.length, REGIONS.length);
    for (const { name, address } of nodes) {
      const host = inventory.find(({ region }) => region === name)!;
      assert.deepEqual(address, { host: `ec2-${addressOf(host)}.example.com`, port: 7400 });
    }

    // With services, a cloud-config for each host, by its own name and the addresses of all.
    assert.equal(folder.cloudConfigs().size, 0);
    const example = await Deno.readTextFile(join(FOLDER, "service.example.tfvars"));
    const settings = example.replace('"tokenring"', '"gossip"');
    await Deno.writeTextFile(join(folder.path, "service.tfvars"), settings);
    await folder.apply("-var-file", "service.tfvars");
    const configs = folder.cloudConfigs();
    assert.deepEqual([...configs.keys()], REGIONS.toSorted());
    for (const [region, config] of configs) {
      const files = new Map(config.write_files.map(({ path, content }) => [path, content]));
      assert.equal(
        files.get("/etc/mpcomm/setup.env"),
        `SERVICE=mpcomm-gossip@${region}\nURL=https://example.com/mpcomm-linux-x86_64\n` +
          `SHA256=${"0".repeat(64)}\nFIREWALL=none\n`,
      );
      assert.equal(files.get("/etc/mpcomm/machines.txt"), folder.output("machines"));
      const unit = "mpcomm-gossip@.service";
      assert.equal(
        files.get(`/etc/systemd/system/${unit}`),
        await Deno.readTextFile(join(CLOUD, "systemd", unit)),
      );
      assert.equal(files.has("/etc/nftables.conf"), false);
      assert.deepEqual(config.runcmd, [["/usr/local/sbin/mpcomm-setup"]]);
    }

    // Other ports.
    await folder.apply("-var", "manager_port=6000", "-var", "peer_port=6001");
    const other = await folder.inventory();
    assert.deepEqual([other[0]!.manager.port, other[2]!.peer.port], [6000, 6001]);
    assert.deepEqual(folder.opened(), needed(other, 6000, 6001));
  },
);

ioTest(`hosts in one region have their own names and rules${skipped}`, {
  ignore: tool === null,
}, async () => {
  await using folder = await withoutCloud();
  await run(["init", "-input=false"], folder.path);
  await folder.apply(
    "-var",
    'regions=["us-west-2","us-east-1","us-west-2"]',
    "-var",
    "node_port=7400",
  );
  const inventory = await folder.inventory();
  assert.deepEqual(inventory.map(({ region }) => region), ["us-west-2", "us-east-1", "us-west-2"]);
  assert.deepEqual(
    folder.output("machines").trimEnd().split("\n"),
    inventory.map((host) => `${host.name} ec2-${addressOf(host)}.example.com:7400`).toSorted(),
  );
  // The modules are named after the default regions.
  const byModule = inventory.map((host, i) => ({ ...host, region: REGIONS[i] }));
  const opened = folder.opened().filter((rule) => !rule.includes("/7400 "));
  assert.deepEqual(opened, needed(byModule, 5678, 5680));
  for (const regions of ['["us-east-1"]', '["us-east-1a","us-east-1b","us-west-2"]']) {
    await assert.rejects(folder.apply("-var", `regions=${regions}`), /regions is a list of three/);
  }
});

ioTest(
  "the page's commands change no file that git keeps, and use options that there are",
  async () => {
    const commands = readmeCommands();
    const [, written] = /terraform output -raw inventory > (\S+)$/m.exec(commands)!;
    const ignored = await Deno.readTextFile(join(FOLDER, ".gitignore"));
    assert.ok(ignored.split("\n").includes(written!), `${written} is ignored by git`);
    const [, words] = /^\.\.\/deploy\.sh (.* )all /m.exec(commands)!;
    assert.ok(words!.includes(`-i ${written} `));
    const { stdout } = await new Deno.Command(join(CLOUD, "deploy.sh"), { args: ["-h"] }).output();
    const help = new TextDecoder().decode(stdout) +
      (await runHere(["deploy", "--help-all"])).stdout;
    const options = words!.match(/(?<= |^)-[-\w]+/g)!;
    assert.ok(options.includes("--wait"));
    for (const option of options) assert.match(help, new RegExp(`^  ${option}\\b`, "m"));
  },
);

ioTest(
  `settings that make no sense are refused${skipped}`,
  { ignore: tool === null },
  async () => {
    await using folder = await withoutCloud();
    await run(["init", "-input=false"], folder.path);
    // All that is wrong with variables is said at once.
    const wrong = 'service={kind="manager",url="https://x/$(id)",sha256="0"}';
    const refused = folder.apply("-var", "ssh_from=[]", "-var", "architecture=mips", "-var", wrong);
    await assert.rejects(refused, ({ message }) => {
      const said = unbroken(message);
      for (const complaint of COMPLAINTS) assert.match(said, complaint);
      return true;
    });
    for (const range of ["home", "2001:db8::/32"]) {
      const refused = folder.apply("-var", `ssh_from=["${range}"]`);
      await assert.rejects(refused, /ssh_from is a list of IPv4 ranges/, range);
    }
    // So is what doesn't go together.
    const service = `service={kind="gossip",url="https://x/y",sha256="${"0".repeat(64)}"}`;
    await assert.rejects(folder.apply("-var", service, "-var", "peer_port=5678"), ({ message }) => {
      assert.match(unbroken(message), /service wants a node_port/);
      assert.match(unbroken(message), /have to differ/);
      return true;
    });
  },
);

/** The errors for invalid variables, one per case. */
const COMPLAINTS = [
  /ssh_from is a list of IPv4 ranges/,
  /architecture is x86_64 or arm64/,
  /kind of service is gossip or tokenring/,
  /url of service begins with/,
  /sha256 of service is 64 hex digits/,
];

/** Text that Terraform has set in lines. */
function unbroken(text: string): string {
  return text.replaceAll(/\s*\n[│\s]*/g, " ");
}

ioTest("a host gets its cloud-config compressed, and is replaced when that changes", async () => {
  const text = await Deno.readTextFile(join(FOLDER, "host/main.tf"));
  const data =
    /^ {2}user_data_base64 += var\.user_data == null \? null : base64gzip\(var\.user_data\)$/m;
  assert.match(text, data);
  assert.match(text, /^ {2}user_data_replace_on_change = true$/m);
});

ioTest("a host opens ssh to who may, the ports of its rules, and nothing else", async () => {
  const text = await Deno.readTextFile(join(FOLDER, "host/main.tf"));
  const rules = text.match(/^resource "aws_vpc_security_group_ingress_rule".*?^}/gms)!;
  assert.equal(rules.length, 2);
  const values = rules.map((rule) => {
    const names = ["for_each", "cidr_ipv4", "ip_protocol", "from_port", "to_port"];
    return names.map((name) => new RegExp(`^  ${name} += (.*)$`, "m").exec(rule)![1]);
  });
  assert.deepEqual(values, [
    ["toset(var.common.ssh_from)", "each.value", '"tcp"', "22", "22"],
    [
      "var.rules",
      '"${each.value.address}/32"',
      "each.value.protocol",
      "each.value.port",
      "each.value.port",
    ],
  ]);
  // Nor by rules of the older kind.
  assert.doesNotMatch(text, /^ *ingress\b|aws_security_group_rule/m);
});

function addressOf({ host }: InventoryHost): string {
  return host.slice("admin@".length);
}

/** The region of a resource, by whose name its module goes. */
function regionOf(address: string): string {
  return /^module\.(\w+)\./.exec(address)![1]!.replaceAll("_", "-");
}

/** What has to be open between hosts: "REGION protocol/port from ADDRESS", sorted. */
function needed(hosts: readonly InventoryHost[], manager: number, peer: number): string[] {
  const open: string[] = [];
  for (const to of hosts) {
    for (const from of hosts) {
      const opens = (port: string) => open.push(`${to.region} ${port} from ${addressOf(from)}`);
      if (to.roles.has("manager")) opens(`tcp/${manager}`);
      if (!to.roles.has("peer")) continue;
      if (from.roles.has("peer")) opens(`udp/${peer}`);
      if (from.roles.has("peer") || from.roles.has("compare")) opens(`tcp/${peer}`);
    }
  }
  return open.toSorted();
}

/** The block of commands in the example's README. */
function readmeCommands(): string {
  const page = Deno.readTextFileSync(join(FOLDER, "README.md"));
  return /^```sh\n(.*?)^```/ms.exec(page)![1]!;
}

/** What a test looks at in a cloud-config. */
interface CloudConfig {
  readonly write_files: readonly { readonly path: string; readonly content: string }[];
  readonly runcmd: readonly (readonly string[])[];
}

/** What Terraform has made. */
interface Resource {
  readonly address: string;
  readonly values: { readonly input: Readonly<Record<string, unknown>> };
}

/** The example without a cloud, in a folder of its own. */
async function withoutCloud() {
  const parent = await Deno.makeTempDir({ prefix: "mpcomm-terraform-" });
  const path = join(parent, "terraform");
  await Deno.mkdir(path);
  await Deno.copyFile(join(CLOUD, "cloud-init.yaml"), join(parent, "cloud-init.yaml"));
  for (const name of ["main.tf", "variables.tf", "outputs.tf", "group/main.tf"]) {
    await Deno.mkdir(join(path, "group"), { recursive: true });
    const text = await Deno.readTextFile(join(FOLDER, name));
    // No provider: a host that is none needs none.
    await Deno.writeTextFile(join(path, name), text.replaceAll(/^ *providers = .*\n/gm, ""));
  }
  await Deno.mkdir(join(path, "host"));
  await Deno.writeTextFile(join(path, "host/main.tf"), NO_HOST);
  await Deno.writeTextFile(join(path, "key.pub"), "ssh-ed25519 AAAA\n");
  let resources: readonly Resource[] = [];
  let outputs: Readonly<Record<string, { readonly value: string }>> = {};
  return {
    path,
    async apply(...options: string[]) {
      const usual = ["-var", "ssh_public_key_file=key.pub", "-var", 'ssh_from=["198.51.100.7/32"]'];
      await run(["apply", "-auto-approve", "-input=false", ...usual, ...options], path);
      const { values } = JSON.parse(await run(["show", "-json"], path));
      const modules: readonly { resources: readonly Resource[] }[] =
        values.root_module.child_modules;
      resources = modules.flatMap(({ resources }) => resources);
      outputs = values.outputs;
    },
    async inventory() {
      return (await parseInventory(this.output("inventory"), "inventory.txt")).hosts;
    },
    output(name: string) {
      return outputs[name]!.value;
    },
    opened() {
      const rules = resources.filter(({ address }) => address.includes(".rule["));
      return rules.map(({ address, values: { input } }) => {
        return `${regionOf(address)} ${input.protocol}/${input.port} from ${input.address}`;
      }).toSorted();
    },
    /** The cloud-configs by their regions. */
    cloudConfigs() {
      const found = resources.filter(({ address }) => address.includes(".cloud_config["));
      return new Map(found.map(({ address, values: { input } }) => {
        assert.match(String(input.text), /^#cloud-config\n/);
        return [regionOf(address), JSON.parse(String(input.json)) as CloudConfig];
      }));
    },
    [Symbol.asyncDispose]: () => Deno.remove(parent, { recursive: true }),
  };
}

/** Runs Terraform, which has to succeed, and returns what it printed. */
async function run(args: readonly string[], cwd: string): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(tool!, {
    args: [...args],
    cwd,
    env: { TF_IN_AUTOMATION: "1", NO_COLOR: "1", CHECKPOINT_DISABLE: "1" },
    stdin: "null",
  }).output();
  const decoder = new TextDecoder();
  if (success) return decoder.decode(stdout);
  throw new Error(`${tool} ${args[0]}: ${decoder.decode(stdout)}${decoder.decode(stderr)}`);
}

async function findTool(): Promise<string | null> {
  if (!HAS_PERMISSIONS) return null;
  for (const name of TOOLS) {
    try {
      if ((await new Deno.Command(name, { args: ["-version"] }).output()).success) return name;
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
  }
  return null;
}
