/**
 * Replicated programs in virtual time. Each keeps a list of all multicast messages, which only its
 * group's callbacks change.
 */

import type { Millis } from "../../../src/base/process.ts";
import { type Program, ProgramGroup } from "../../../src/member/protocol/program_group.ts";
import type { Snapshot } from "../../../src/member/protocol/replica_log.ts";
import { stateCodec } from "../../../src/member/wire/replica_state.ts";
import type { NamedGroupEvent } from "../../../src/multicast/protocol/discovery/named_group_events.ts";
import type { Member } from "../../../src/multicast/protocol/views/view.ts";
import {
  type VirtualNamedGroupOptions,
  VirtualNamedGroupWorld,
  VirtualProcess,
} from "../../multicast/protocol/discovery/virtual_named_group.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A message that a program multicast, and when it saw the delivery. */
export interface Operation {
  readonly text: string;
  readonly start: Millis;
  /** Infinity if it never did. */
  end: Millis;
}

/** A program's read, in lengths of lists. */
export interface Read {
  /** The longest list of any program when the read was requested. */
  readonly needed: number;
  /** The reader's list when the read was answered. */
  seen: number | null;
}

/** The programs' options. */
export interface ProgramSettings {
  logBytes?: number;
  keepsLog?: boolean;
  maxCallAge?: number;
  listId?: number;
  settingsHash?: number;
  isAddressForwarded?: boolean;
  isWatched?: (member: Member) => boolean;
}

/** A program and its member. */
export class VirtualProgram extends VirtualProcess<ProgramGroup> {
  readonly #world: VirtualPrograms;
  readonly #snapshots: Snapshot[] = [];
  /** Its state. */
  list: string[] = [];
  readonly operations: Operation[] = [];
  readonly reads: Read[] = [];
  readonly expired: number[] = [];
  readonly events: NamedGroupEvent[] = [];
  /** How often it received a state, and how often it was asked for a snapshot. */
  restored = 0;
  asked = 0;
  isLeaving = false;
  refusesBootstrap = false;

  constructor(world: VirtualPrograms, self: Member, settings: ProgramSettings) {
    const program: Program = {
      callListener: {
        startedAt: world.now,
        maxAge: settings.maxCallAge ?? Infinity,
        onExpired: (seq) => this.expired.push(seq),
      },
      deliver: (sender, own, _isText, content) => this.#hear(sender, own, decoder.decode(content)),
      restore: (snapshot, own) => {
        this.restored++;
        this.list = snapshot === null ? [] : JSON.parse(decoder.decode(snapshot.content));
        for (const operation of this.operations.slice(0, own)) this.#end(operation);
      },
      requestSnapshot: () => {
        this.asked++;
        const content = encoder.encode(JSON.stringify(this.list));
        this.#snapshots.push({ isJson: true, content });
      },
      onReadable: (count) => {
        for (const read of this.reads.slice(0, count)) read.seen ??= this.list.length;
      },
      onEvent: (event) => {
        this.events.push(event);
        if (event.type === "bootstrap" && this.refusesBootstrap) this.group.refuseBootstrap();
      },
    };
    super(
      world,
      self,
      (place, network, now) =>
        new ProgramGroup(
          {
            ...place,
            codec: stateCodec,
            keepsLog: true,
            mayBootstrap: () => {
              if (this.refusesBootstrap) this.group.refuseBootstrap();
              return !this.refusesBootstrap;
            },
            ...settings,
          },
          program,
          network,
          now,
        ),
    );
    this.#world = world;
  }

  /** The members of its latest view. */
  get members(): readonly string[] {
    return this.events.findLast((event) => event.type === "view")?.members ?? [];
  }

  /** Multicasts a text, unless it is leaving. */
  say(text: string): void {
    if (this.isLeaving) return;
    this.operations.push({ text, start: this.#world.now, end: Infinity });
    this.group.submit(true, encoder.encode(text));
  }

  read(): Read {
    const needed = Math.max(...this.#world.processes.map(({ list }) => list.length));
    this.reads.push({ needed, seen: null });
    this.group.requestRead();
    return this.reads.at(-1)!;
  }

  leave(): void {
    this.isLeaving = true;
    this.group.leave();
  }

  /** Provides the requested snapshots. */
  answer(): void {
    for (const snapshot of this.#snapshots.splice(0)) this.group.acceptSnapshot(snapshot);
  }

  #hear(sender: string, own: number, text: string): void {
    this.list.push(text);
    if (sender === this.name && this.operations[own - 1]?.text === text) {
      this.#end(this.operations[own - 1]!);
    }
  }

  #end(operation: Operation): void {
    operation.end = Math.min(operation.end, this.#world.now);
  }
}

/** Programs and the network between them. */
export class VirtualPrograms extends VirtualNamedGroupWorld<VirtualProgram> {
  /** The options of programs that start from now on. */
  settings: ProgramSettings;

  constructor(options: VirtualNamedGroupOptions = {}, settings: ProgramSettings = {}) {
    super(options, (world, self) => {
      const programs = world as VirtualPrograms;
      return new VirtualProgram(programs, self, programs.settings);
    });
    this.settings = settings;
  }
}
