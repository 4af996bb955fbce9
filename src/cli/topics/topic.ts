/**
 * A help topic as structured text, from which both the terminal's help and the man page are
 * generated.
 */

import type { Examples } from "../command.ts";

/** A term, such as an option, and its explanation. */
export type TermDefinition = readonly [term: string, text: string];

export type Block =
  | { readonly type: "heading"; readonly text: string }
  | { readonly type: "paragraph"; readonly text: string }
  | { readonly type: "items"; readonly items: readonly TermDefinition[] }
  /** Preformatted lines. */
  | { readonly type: "lines"; readonly lines: readonly string[] }
  | { readonly type: "examples"; readonly examples: Examples };

/** A topic. Each topic module exports these properties. */
export interface Topic {
  /** One line. */
  readonly title: string;
  readonly blocks: readonly Block[];
}

export function heading(text: string): Block {
  return { type: "heading", text };
}

export function paragraph(text: string): Block {
  return { type: "paragraph", text };
}

export function items(...items: readonly TermDefinition[]): Block {
  return { type: "items", items };
}

export function lines(...lines: readonly string[]): Block {
  return { type: "lines", lines };
}

export function examples(examples: Examples): Block {
  return { type: "examples", examples };
}

/** Returns a topic's list of references. */
export function papers(...papers: readonly TermDefinition[]): readonly Block[] {
  return [heading("Papers"), items(...papers)];
}
