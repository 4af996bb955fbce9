/**
 * A lint plugin that finds the mutants of a file, because `deno lint` is the only way for a script
 * to use Deno's parser. Each diagnostic's message is an {@linkcode Edit} in JSON.
 */

/** The ways to mutate: negate a condition, replace it by a constant, or delete a statement. */
export const KINDS = ["negate", "true", "false", "statement"] as const;
export type Kind = typeof KINDS[number];

/** One change to a file. The offsets are indices into its text. */
export interface Edit {
  readonly kind: Kind;
  readonly start: number;
  readonly end: number;
}

type Node = Deno.lint.Node;

const COMPARISONS = new Set(["===", "!==", "<", "<=", ">", ">="]);
const TAKES_PREDICATE = new Set(["filter", "some", "every", "find", "findLast", "findIndex"]);

function isAndOr(node: Node): boolean {
  return node.type === "LogicalExpression" && node.operator !== "??";
}

function create(context: Deno.lint.RuleContext): Deno.lint.LintVisitor {
  const seen = new Set<string>();

  /** Parents are visited first, so the most specific rule for a node wins. */
  function report(node: Node, kinds: readonly Kind[]): void {
    const [start, end] = node.range;
    if (seen.has(`${start}-${end}`)) return;
    seen.add(`${start}-${end}`);
    for (const kind of kinds) {
      context.report({ node, message: JSON.stringify({ kind, start, end } satisfies Edit) });
    }
  }

  /** A compound condition isn't mutated as a whole, because its operands are. */
  function condition(node: Node, kinds: readonly Kind[] = ["negate", "true", "false"]): void {
    if (!isAndOr(node) && node.type !== "Literal") report(node, kinds);
  }

  return {
    IfStatement: (node) => condition(node.test),
    ConditionalExpression: (node) => condition(node.test),
    LogicalExpression(node) {
      if (!isAndOr(node)) return;
      // The neutral element deletes an operand.
      const neutral = node.operator === "&&" ? "true" : "false";
      condition(node.left, ["negate", neutral]);
      condition(node.right, ["negate", neutral]);
    },
    BinaryExpression(node) {
      if (COMPARISONS.has(node.operator)) condition(node);
    },
    CallExpression({ callee, arguments: [predicate] }) {
      if (callee.type !== "MemberExpression" || callee.property.type !== "Identifier") return;
      if (!TAKES_PREDICATE.has(callee.property.name)) return;
      if (predicate?.type !== "ArrowFunctionExpression") return;
      if (predicate.body.type !== "BlockStatement") condition(predicate.body);
    },
    ExpressionStatement: (node) => report(node, ["statement"]),
  };
}

export default { name: "mutate", rules: { mutants: { create } } } satisfies Deno.lint.Plugin;
