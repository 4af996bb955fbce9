/**
 * Finds the surviving rows in a damaged store.
 *
 * Each table's b-tree is walked from its root. Unreachable pages are found by scanning the file,
 * and are assigned to a table by their contents. Free pages are never used, nor are unreachable
 * pages that may be free: such pages can hold removed members, or the messages of a store that
 * `--fresh` has emptied.
 */

import type { Cell, PageFile, TreePage } from "./sqlite_pages.ts";
import { DECODERS, type Row, type RowKind, type StoreRows, TABLES } from "./store_rows.ts";

const ROW_KINDS = Object.keys(TABLES) as RowKind[];

/**
 * With `auto_vacuum`, root pages come right after the first pointer map page: first the roots of
 * the four tables that every store has, then the roots of a few other tables.
 */
const FIRST_ROOT_PAGE = 3;
const CORE_KINDS: readonly RowKind[] = ["name", "members", "messages", "answers"];
const MAX_ROOTS = 10;

/** No real b-tree is deeper. */
const MAX_TREE_DEPTH = 20;

/** The surviving pages of a table. */
interface Table {
  /** The pages that have rows, each with its median key. */
  readonly pages: { readonly number: number; readonly key: number }[];
  /** Where rows may be missing. */
  readonly holes: Set<"start" | "middle" | "end">;
}

/** A page's position in its b-tree. */
interface TreePosition {
  readonly parent: number | null;
  readonly depth: number;
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

const ROOT_POSITION: TreePosition = { parent: null, depth: 0, isFirst: true, isLast: true };

/**
 * Reads every page once to assign it to a table. Returns the rows, which are read from the file
 * again on demand.
 */
export function salvageRows(file: PageFile): StoreRows {
  const visited = new Set<number>();
  const roots = findRootsInSchema(file) ?? findRootsByContents(file);
  const tables = new Map<RowKind, Table>();
  for (const kind of ROW_KINDS) {
    const root = roots.get(kind);
    tables.set(
      kind,
      root === undefined ? { pages: [], holes: new Set() } : walkTree(file, root, visited),
    );
  }
  for (let number = FIRST_ROOT_PAGE; number <= file.pageCount; number++) {
    if (visited.has(number) || ["free", "unknown"].includes(file.pageUse(number).type)) continue;
    const page = file.readTreePage(number);
    const kind = page && detectKind(page);
    const table = kind && tables.get(kind);
    if (table && table.holes.size > 0) table.pages.push({ number, key: medianKey(page) });
  }
  return (kind) => readRows(file, tables.get(kind)!);
}

/** Returns the root page of each table by name, or null unless the whole schema is readable. */
export function readSchemaTables(file: PageFile): Map<unknown, number> | null {
  const tables = new Map<unknown, number>();
  for (const row of readRows(file, walkTree(file, 1, new Set()))) {
    if (typeof row?.[3] !== "number") return null;
    // The name is stored twice, so a mismatch reveals damage.
    if (row[0] === "table" && row[1] !== row[2]) return null;
    tables.set(row[1], row[3]);
  }
  return tables;
}

function findRootsInSchema(file: PageFile): Map<RowKind, number> | null {
  const tables = readSchemaTables(file);
  const roots = new Map<RowKind, number>();
  for (const kind of ROW_KINDS) {
    const root = TABLES[kind].map((name) => tables?.get(name)).find((root) => root !== undefined);
    if (root !== undefined) roots.set(kind, root);
  }
  const isPlausible = CORE_KINDS.every((kind) => roots.has(kind)) &&
    new Set(tables!.values()).size === tables!.size &&
    [...roots.values()].every((root) =>
      root >= FIRST_ROOT_PAGE && root < FIRST_ROOT_PAGE + tables!.size
    );
  return isPlausible ? roots : null;
}

/**
 * Finds the root pages without using the schema. A table that isn't found is given the unreadable
 * page 0 as its root, unless the table is certain to be empty.
 */
function findRootsByContents(file: PageFile): Map<RowKind, number> {
  const roots = new Map<RowKind, number>();
  let isAnyUnknown = false;
  for (let i = 0; i < MAX_ROOTS; i++) {
    const isCore = i < CORE_KINDS.length;
    const { pages, holes } = walkTree(file, FIRST_ROOT_PAGE + i, new Set());
    const kind = pages.values().map(({ number }) => detectKind(file.readTreePage(number)!)).find(
      Boolean,
    );
    if (kind && CORE_KINDS.includes(kind) === isCore && !roots.has(kind)) {
      roots.set(kind, FIRST_ROOT_PAGE + i);
    } else if (isCore && pages.length + holes.size > 0) isAnyUnknown = true;
  }
  for (const kind of ROW_KINDS) if (isAnyUnknown && !roots.has(kind)) roots.set(kind, 0);
  return roots;
}

function walkTree(file: PageFile, root: number, visited: Set<number>): Table {
  const table: Table = { pages: [], holes: new Set() };
  const visit = (number: number, { parent, depth, isFirst, isLast }: TreePosition): void => {
    const use = file.pageUse(number);
    const isInvalid = visited.has(number) || use.type === "free" || depth > MAX_TREE_DEPTH;
    const page = isInvalid ? null : file.readTreePage(number);
    const isMisplaced = use.type === "child" && use.parent !== parent;
    const isEmptyChild = parent !== null && page?.cells.length === 0 && page.children.length === 0;
    if (page === null || !page.isIntact || isMisplaced || isEmptyChild) {
      table.holes.add("middle");
      if (isFirst) table.holes.add("start");
      if (isLast) table.holes.add("end");
    }
    // Skip a misplaced page: it is visited from its real parent, or found by the scan for
    // unreachable pages.
    if (page === null || isMisplaced) return;
    visited.add(number);
    if (page.cells.length > 0) table.pages.push({ number, key: medianKey(page) });
    for (const [i, child] of page.children.entries()) {
      visit(child, {
        parent: number,
        depth: depth + 1,
        isFirst: isFirst && i === 0,
        isLast: isLast && i === page.children.length - 1,
      });
    }
  };
  visit(root, ROOT_POSITION);
  return table;
}

function* readRows(file: PageFile, { pages, holes }: Table): Generator<Row | null> {
  if (holes.has("start")) yield null;
  for (const [i, { number }] of pages.toSorted((one, other) => one.key - other.key).entries()) {
    for (const cell of file.readTreePage(number)?.cells ?? []) yield readRow(cell);
    // One null stands for all holes in the middle. Gaps in the keys show where they are.
    if (i === 0 && holes.size > 0 && pages.length > 1) yield null;
  }
  if (holes.has("end") || holes.size > 0 && pages.length <= 1) yield null;
}

/**
 * Reads a cell's columns. An `INTEGER PRIMARY KEY` column is stored as null, and its value is the
 * rowid.
 */
function readRow(cell: Cell): Row | null {
  const row = cell.values();
  return row?.[0] === null ? row.with(0, cell.rowid) : row;
}

function detectKind({ cells }: TreePage): RowKind | undefined {
  for (const cell of cells) {
    const row = readRow(cell);
    const kind = ROW_KINDS.find((kind) => DECODERS[kind](row) !== null);
    if (kind !== undefined) return kind;
  }
  return undefined;
}

function medianKey({ cells }: TreePage): number {
  return cells.map(({ rowid }) => rowid).sort((one, other) => one - other)[cells.length >> 1]!;
}
