/**
 * Reads the b-tree pages of a damaged SQLite file (https://sqlite.org/fileformat2.html).
 *
 * SQLite can't reach the rows below a damaged interior page, and can't read any row if the header
 * or the schema is damaged. `node:sqlite` has neither `sqlite_dbpage` nor the recovery extension.
 * This module trusts nothing in the file, and returns null for anything that fails to parse.
 */

import type { Column } from "../sqlite/row_checksum.ts";
import { NO_WAL, PAGE_BYTES, readAt, readWal, type WalIndex } from "../../../os/sqlite_wal.ts";

/** A row on a page. */
export interface Cell {
  /** 0 in a table without rowids. */
  readonly rowid: number;
  /** Reads the columns, which may be on overflow pages. Returns null if they are damaged. */
  values(): Column[] | null;
}

export interface TreePage {
  readonly cells: readonly Cell[];
  /** The page numbers of the children, in key order. */
  readonly children: readonly number[];
  /** Whether cells and free space cover the page exactly. If not, cells may be missing. */
  readonly isIntact: boolean;
}

/** A page's use according to the pointer map or the freelist. */
export type PageUse =
  | { readonly type: "unknown" | "free" | "used" }
  | { readonly type: "child"; readonly parent: number };

const FILE_HEADER_BYTES = 100;
const PAGE_TYPE = { indexInterior: 2, tableInterior: 5, indexLeaf: 10, tableLeaf: 13 } as const;
const POINTER_TYPE = { root: 1, free: 2, child: 5 } as const;

/** A pointer map page has five bytes for each of the pages after it. */
const POINTERS_PER_MAP_PAGE = Math.floor(PAGE_BYTES / 5);

/**
 * The minimum and maximum number of bytes of an overflowing record that stay on the record's b-tree
 * page.
 */
const MIN_LOCAL_BYTES = Math.floor((PAGE_BYTES - 12) * 32 / 255) - 23;
const MAX_LOCAL_TABLE_BYTES = PAGE_BYTES - 35;
const MAX_LOCAL_INDEX_BYTES = Math.floor((PAGE_BYTES - 12) * 64 / 255) - 23;

/** The sizes of the serial types below 12: null, integers, a float, the constants 0 and 1. */
const SERIAL_TYPE_BYTES = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0];

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * A database and its write-ahead log, opened for reading without any lock. Closing any descriptor
 * of a file releases this process's SQLite locks on that file, so disposing of this object releases
 * them too.
 */
export class PageFile implements Disposable {
  readonly #files: DisposableStack;
  readonly #file: Deno.FsFile;
  readonly #walFile: Deno.FsFile | null;
  readonly #wal: WalIndex;
  readonly #fileBytes: number;
  #freelist: ReadonlySet<number> | null | undefined;
  #pointerMap: { readonly number: number; readonly bytes: Uint8Array | null } | undefined;

  /** @throws {Error} from Deno, if a file can't be opened. */
  constructor(path: string, usesWal: boolean = true) {
    using files = new DisposableStack();
    this.#file = files.use(Deno.openSync(path));
    this.#walFile = usesWal ? files.use(openIfExists(`${Deno.realPathSync(path)}-wal`)) : null;
    this.#wal = this.#walFile === null ? NO_WAL : readWal(this.#walFile);
    this.#fileBytes = this.#file.statSync().size;
    this.#files = files.move();
  }

  /** The number of the last page. */
  get pageCount(): number {
    return this.#wal.pageCount ?? Math.ceil(this.#fileBytes / PAGE_BYTES);
  }

  /** See {@linkcode WalIndex.damagedAt}. */
  get walDamagedAt(): number | null {
    return this.#wal.damagedAt;
  }

  /**
   * Whether the file ends within a page that isn't in the WAL. SQLite pads such a page with zeros.
   */
  get isTruncated(): boolean {
    const last = Math.ceil(this.#fileBytes / PAGE_BYTES);
    return last > 0 && last <= this.pageCount && this.read(last) === null;
  }

  /** Reads a page, numbered from 1. Returns null if it is missing or truncated. */
  read(number: number): Uint8Array | null {
    const offset = this.#wal.offsets.get(number);
    if (number < 1 || number > this.pageCount || offset === null) return null;
    const bytes = new Uint8Array(PAGE_BYTES);
    const isRead = offset === undefined
      ? readAt(this.#file, (number - 1) * PAGE_BYTES, bytes)
      : readAt(this.#walFile!, offset, bytes);
    return isRead ? bytes : null;
  }

  /** Parses a b-tree page. Returns null for any other kind of page. */
  readTreePage(number: number): TreePage | null {
    const bytes = this.read(number);
    const start = number === 1 ? FILE_HEADER_BYTES : 0;
    const isTree = Object.values<number | undefined>(PAGE_TYPE).includes(bytes?.[start]);
    return isTree ? this.#parseTree(bytes!, start) : null;
  }

  /** Distinguishes pages in use from free ones, which may still contain deleted rows. */
  pageUse(number: number): PageUse {
    const mapNumber = number - (number - 2) % (POINTERS_PER_MAP_PAGE + 1);
    if (number <= 2 || number === mapNumber) return { type: "used" };
    if (this.#pointerMap?.number !== mapNumber) {
      this.#pointerMap = { number: mapNumber, bytes: this.read(mapNumber) };
    }
    const { bytes } = this.#pointerMap;
    if (bytes !== null) {
      const at = 5 * (number - mapNumber - 1);
      const type = bytes[at];
      const parent = dataView(bytes).getUint32(at + 1);
      if (type === POINTER_TYPE.root && parent === 0) return { type: "used" };
      if (type === POINTER_TYPE.free && parent === 0) return { type: "free" };
      if (type === POINTER_TYPE.child && parent > 0 && parent < 2 ** 24) {
        return { type: "child", parent };
      }
    }
    if (this.#freelist === undefined) this.#freelist = this.#readFreelist();
    if (this.#freelist === null) return { type: "unknown" };
    return { type: this.#freelist.has(number) ? "free" : "used" };
  }

  [Symbol.dispose](): void {
    this.#files.dispose();
  }

  /** Returns null unless the whole freelist is readable. */
  #readFreelist(): Set<number> | null {
    const header = this.read(1);
    if (header === null || dataView(header).getUint16(16) !== PAGE_BYTES) return null;
    const freePages = new Set<number>();
    for (let trunk = dataView(header).getUint32(32); trunk !== 0;) {
      const bytes = freePages.has(trunk) ? null : this.read(trunk);
      if (bytes === null) return null;
      const view = dataView(bytes);
      freePages.add(trunk);
      const end = Math.min(PAGE_BYTES, 8 + 4 * view.getUint32(4));
      for (let at = 8; at < end; at += 4) freePages.add(view.getUint32(at));
      trunk = view.getUint32(0);
    }
    return freePages.size === dataView(header).getUint32(36) ? freePages : null;
  }

  #parseTree(bytes: Uint8Array, start: number): TreePage {
    const view = dataView(bytes);
    const type = bytes[start]!;
    const isInterior = type < PAGE_TYPE.indexLeaf;
    const pointersStart = start + (isInterior ? 12 : 8);
    const pointersEnd = pointersStart + 2 * view.getUint16(start + 3);
    const contentStart = view.getUint16(start + 5);
    const cells: Cell[] = [];
    const children: number[] = [];
    const extents = readFreeBlocks(view, view.getUint16(start + 1));
    let isIntact = pointersEnd <= contentStart;
    for (let at = pointersStart; at < Math.min(pointersEnd, PAGE_BYTES); at += 2) {
      const offset = view.getUint16(at);
      const reader = new ByteReader(bytes, offset);
      const isParsed = offset > at && tryParse(() => {
        if (isInterior) children.push(reader.uint32());
        if (type === PAGE_TYPE.tableInterior) reader.varint();
        else cells.push(this.#parseCell(reader, type === PAGE_TYPE.tableLeaf));
        return true;
      });
      if (isParsed) extents.push([offset, Math.max(offset + 4, reader.at)]);
      else isIntact = false;
    }
    if (isInterior) children.push(view.getUint32(start + 8));
    return {
      cells,
      children,
      isIntact: isIntact && coversPage(extents, contentStart, bytes[start + 7]!),
    };
  }

  #parseCell(reader: ByteReader, hasRowid: boolean): Cell {
    const size = reader.varint();
    const rowid = hasRowid ? reader.varint() : 0;
    const maxLocalBytes = hasRowid ? MAX_LOCAL_TABLE_BYTES : MAX_LOCAL_INDEX_BYTES;
    const surplus = MIN_LOCAL_BYTES + (size - MIN_LOCAL_BYTES) % (PAGE_BYTES - 4);
    const localBytes = reader.bytes(
      size <= maxLocalBytes ? size : surplus <= maxLocalBytes ? surplus : MIN_LOCAL_BYTES,
    );
    const overflowPage = localBytes.length < size ? reader.uint32() : 0;
    return {
      rowid,
      values: () =>
        tryParse(() => parseRecord(this.#assembleRecord(localBytes, size, overflowPage))),
    };
  }

  #assembleRecord(localBytes: Uint8Array, size: number, nextPage: number): Uint8Array {
    if (localBytes.length === size) return localBytes;
    const parts = new Map<number, Uint8Array>([[0, localBytes]]);
    for (
      let remainingBytes = size - localBytes.length;
      remainingBytes > 0;
      remainingBytes -= PAGE_BYTES - 4
    ) {
      const bytes = parts.has(nextPage) ? null : this.read(nextPage);
      if (bytes === null) throw new RangeError("An overflow page is missing");
      parts.set(nextPage, bytes.subarray(4, 4 + remainingBytes));
      nextPage = dataView(bytes).getUint32(0);
    }
    if (nextPage !== 0) throw new RangeError("The chain of overflow pages is too long");
    const record = new Uint8Array(size);
    let at = 0;
    for (const part of parts.values()) {
      record.set(part, at);
      at += part.length;
    }
    return record;
  }
}

/** A cursor that throws a RangeError if it reads past the end. */
class ByteReader {
  readonly #bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes;
    this.at = at;
  }

  bytes(count: number): Uint8Array {
    if (this.at + count > this.#bytes.length) throw new RangeError("Unexpected end of data");
    return this.#bytes.subarray(this.at, this.at += count);
  }

  uint32(): number {
    return dataView(this.bytes(4)).getUint32(0);
  }

  /** Reads a varint of up to eight bytes. Stores contain no nine-byte varints. */
  varint(): number {
    for (let value = 0, count = 0; count < 8 && this.at < this.#bytes.length; count++) {
      const byte = this.#bytes[this.at++]!;
      value = 128 * value + (byte & 0x7f);
      if (byte < 0x80) return value;
    }
    throw new RangeError("Unterminated varint");
  }
}

function parseRecord(record: Uint8Array): Column[] {
  const header = new ByteReader(record, 0);
  const headerEnd = header.varint();
  const body = new ByteReader(record, headerEnd);
  const values: Column[] = [];
  while (header.at < headerEnd) values.push(parseValue(header.varint(), body));
  if (header.at !== headerEnd || body.at !== record.length) {
    throw new RangeError("The columns don't match the record's size");
  }
  return values;
}

function parseValue(type: number, body: ByteReader): Column {
  if (type >= 12) {
    const bytes = body.bytes(Math.floor((type - 12) / 2));
    return type % 2 === 0 ? bytes : UTF8.decode(bytes);
  }
  if (type >= SERIAL_TYPE_BYTES.length) throw new RangeError("A column has a reserved type");
  const bytes = body.bytes(SERIAL_TYPE_BYTES[type]!);
  if (type === 0) return null;
  if (type === 7) return dataView(bytes).getFloat64(0);
  if (type > 7) return type - 8;
  return bytes.subarray(1).reduce((value, byte) => 256 * value + byte, bytes[0]! << 24 >> 24);
}

type Extent = readonly [start: number, end: number];

function readFreeBlocks(view: DataView, first: number): Extent[] {
  const blocks: Extent[] = [];
  for (
    let at = first, previousOffset = 0;
    at > previousOffset && at <= PAGE_BYTES - 4;
    at = view.getUint16(at)
  ) {
    blocks.push([at, at + view.getUint16(at + 2)]);
    previousOffset = at;
  }
  return blocks;
}

/**
 * Whether the extents cover a page from `start` to its end without overlapping, and leave exactly
 * `fragmentedBytes` uncovered.
 */
function coversPage(extents: readonly Extent[], start: number, fragmentedBytes: number): boolean {
  let at = start;
  for (const [from, to] of extents.toSorted(([one], [other]) => one - other)) {
    if (from < at) return false;
    fragmentedBytes -= from - at;
    at = to;
  }
  return at <= PAGE_BYTES && fragmentedBytes === PAGE_BYTES - at;
}

/** Returns null if `parse` finds malformed bytes. */
function tryParse<T>(parse: () => T): T | null {
  try {
    return parse();
  } catch (error) {
    if (error instanceof RangeError || error instanceof TypeError) return null;
    throw error;
  }
}

function dataView({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}

function openIfExists(path: string): Deno.FsFile | null {
  try {
    return Deno.openSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}
