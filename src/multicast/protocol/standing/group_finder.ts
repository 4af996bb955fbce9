/**
 * Which group a process is in: it asks to be let into one, or begins one if that is up to it. If two
 * groups have begun, one gives way; and one that can't go on is given up.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { Repeat } from "../repeat.ts";
import {
  figuresOf,
  type GroupCounts,
  type GroupFigures,
  NO_FIGURES,
} from "../views/group_figures.ts";
import { type GroupNews, LastingGroup, type LastingOutbox } from "../views/lasting_group.ts";
import { PATIENCE_MS } from "../views/member_watch.ts";
import { isSame, type Member, positionOf } from "../views/view.ts";
import type { ViewMessage, ViewNews } from "../views/view_messages.ts";
import type { Attendance } from "./attendance.ts";
import { Gathering } from "./gathering.ts";
import { GroupNumbers } from "./group_numbers.ts";
import { isNamesake, Namesakes } from "./namesakes.ts";
import type { Contact } from "./standing_news.ts";
import type { StandingGroupOptions, StandingOutbox } from "./standing_options.ts";
import type { StandingTeller } from "./standing_teller.ts";

/** How often the first member of a group looks for another one. */
const LOOK_AROUND_MS: Millis = 1000;

/** What a finder needs from the rest of its process. */
export interface GroupFinderParts {
  readonly outbox: StandingOutbox;
  readonly teller: StandingTeller;
  readonly attendance: Attendance;
  /** Hears what happens in whichever group the process is in. */
  readonly inside: Pick<LastingOutbox, "deliver" | "save" | "restore" | "news">;
  /** What was multicast in the last group no longer counts. */
  forgotten(): void;
  /** Whether the process wants to leave, and has nothing more to say. */
  isDone(): boolean;
}

/** Finds a group for one process, as often as that is needed. */
export class GroupFinder {
  readonly #options: StandingGroupOptions;
  readonly #parts: GroupFinderParts;
  readonly #teller: StandingTeller;
  readonly #attendance: Attendance;
  readonly #lasting: LastingOutbox;
  readonly #gathering: Gathering;
  readonly #numbers: GroupNumbers;
  readonly #lookAround = new Repeat(LOOK_AROUND_MS, LOOK_AROUND_MS);
  #group: LastingGroup;
  /** What this process has done in earlier groups. */
  #before: GroupCounts = NO_FIGURES;
  /** The group that it was in last; 0 if that was none. */
  #former = 0;
  /** The number of the last view that it was in, if the group is careful: who knows most begins the next
   * one. Otherwise 0, and everybody says what the others lack. */
  #lastView = 0;
  #isOutside = true;
  /** Whether a careful group has just gone on without this process. */
  #isLeftOut = false;
  /** The run numbers of open channels. */
  readonly #runs = new Set<number>();
  /** Whether nobody can be in the group that this process looks for, unless they say so. */
  #mayFound = true;
  /** Those who ask for a member's name; this process may be one of them. */
  readonly #namesakes = new Namesakes();
  /** When it was last outside, or in a view whose state it has, or got some of that. */
  #settledAt: Millis = -Infinity;
  #statePartCount = 0;
  #isRefused = false;
  #now: Millis;

  constructor(options: StandingGroupOptions, parts: GroupFinderParts, now: Millis) {
    const { self, kind, isCareful } = options;
    const { outbox } = parts;
    this.#options = options;
    this.#parts = parts;
    this.#teller = parts.teller;
    this.#attendance = parts.attendance;
    this.#now = now;
    this.#gathering = new Gathering({ isStatic: kind === "static", isCareful }, now);
    this.#numbers = new GroupNumbers(options.list);
    this.#lasting = {
      ...parts.inside,
      open: (run, members, place) => {
        this.#isOutside = false;
        this.#runs.add(run);
        return outbox.open(run, members, place);
      },
      close: (run) => {
        this.#runs.delete(run);
        outbox.close(run);
      },
      tell: (to, message) => this.#tell(to, message),
      multicasted: () => {},
      received: () => {},
      news: (news) => this.#hear(news),
    };
    this.#group = this.#makeGroup(self);
  }

  /** The group that the process is in, or asks to be let into. Any input may replace it. */
  get group(): LastingGroup {
    return this.#group;
  }

  get isOutside(): boolean {
    return this.#isOutside;
  }

  /** Whether somebody else has its name, so that nobody will let it in. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /** Whether it is the member that looks for another group. */
  get isFirst(): boolean {
    return this.#members.length > 0 && isSame(this.#members[0]!, this.#group.self);
  }

  /** Those of this group, with the counts of earlier ones. */
  get figures(): GroupFigures {
    return figuresOf(this.#group, this.#before);
  }

  /** Who may be in the group. */
  get contacts(): readonly Contact[] {
    return this.#gathering.contacts;
  }

  /** Those of whom it matters whether anybody is at their addresses. */
  doubted(now: Millis): readonly Contact[] {
    const isStuck = this.#isOutside || this.#attendance.cutOff.length > 0;
    return isStuck && this.#options.isCareful ? this.#gathering.doubted(this.#group.self, now) : [];
  }

  /** Nobody is at this contact's address. */
  vacate(contact: Contact, now: Millis): void {
    this.#gathering.vacate(contact, now);
  }

  /** Sets who may be in the group. */
  meet(contacts: readonly Contact[], isComplete: boolean): void {
    if (!this.#gathering.meet(contacts, isComplete)) return;
    if (this.#isOutside) this.#ask([]);
    else if (this.isFirst) this.#lookElsewhere();
  }

  /** Takes in a message about views. Returns false if nobody in this group can have sent it. */
  receive(message: ViewMessage, now: Millis): boolean {
    const { group, from, news } = message;
    if (from.id === this.#group.self.id) return true;
    if (!this.#numbers.includes(group)) {
      if (this.#gathering.contacts.some(({ name }) => name === from.name)) {
        this.#teller.warn(`${from.name} ${this.#difference}`);
      }
      // So that it is told the same.
      if (news.type === "join" && this.#options.isCareful) this.#tellInside([from]);
      return true;
    }
    if (news.type === "join") return this.#receiveJoin(message, now);
    if (news.type === "inside" && !this.#isForGroup(message, news.members, now)) return true;
    return this.#group.receive(message, now);
  }

  /** Begins a turn: the group delivers what it can. */
  advance(now: Millis): void {
    this.#now = now;
    this.#group.advance(now);
  }

  /** Ends a turn: the group sends what is due, and another is looked for if need be. */
  tick(now: Millis): void {
    this.#group.tick(now);
    this.#former = this.#group.view?.group ?? this.#former;
    if (this.#options.isCareful) this.#lastView = this.#group.view?.number ?? this.#lastView;
    if (this.#isForsaken(now)) this.#change([], now);
    if (this.#isLeftOut) this.#startOver();
    if (this.#isOutside) this.#gather(now);
    else if (this.isFirst && this.#lookAround.due(now)) this.#lookElsewhere();
  }

  get #members(): readonly Member[] {
    return this.#group.view?.members ?? [];
  }

  #hear(news: GroupNews): void {
    if (news.type === "view") this.#mayFound = false;
    if (news.type === "outside") {
      this.#isOutside = true;
      this.#isLeftOut = this.#options.isCareful;
    }
    this.#parts.inside.news(news);
    if (news.type !== "view") return;
    // Two of one name may have come at the same time.
    const first = news.members.findIndex(({ name }) => name === this.#group.self.name);
    if (first < positionOf(this.#group.self, news.members)) this.#tellTaken();
  }

  #makeGroup(self: Member): LastingGroup {
    const { order, fragmentBytes, patienceMs = PATIENCE_MS, paths } = this.#options;
    const mayGoOn = (survivors: readonly Member[]) => this.#mayGoOn(survivors);
    const options = { order, fragmentBytes, patienceMs, mayGoOn, ...paths };
    return new LastingGroup(self, options, this.#lasting);
  }

  /** Whether these may go on when most members have died at once. The others may have gone on without them
   * before, and live on in those who came later. */
  #mayGoOn(survivors: readonly Member[]): boolean {
    const asking = this.#group.asking(this.#now);
    return this.#options.isCareful && !this.#gathering.isOutdated(this.#lastView, asking) &&
      this.#gathering.areAll([...survivors, ...asking], this.#now);
  }

  /** Has nothing more to do with the group that it was in. */
  #forget(self: Member): void {
    for (const run of this.#runs) this.#lasting.close(run);
    this.#isOutside = true;
    this.#former = 0;
    this.#parts.forgotten();
    this.#before = figuresOf(this.#group, this.#before);
    this.#group = this.#makeGroup(self);
  }

  /** Asks these, and all whom it knows of, to be let in. */
  #ask(members: readonly Member[]): void {
    const others = this.#gathering.others([this.#group.self]);
    this.#group.join([...members, ...this.#attendance.members, ...others]);
  }

  /** Whether its group can't go on: whoever has let this process in has gone before giving it the state;
   * or most have died, and in a careful group, somebody outside knows more than those who are left. */
  #isForsaken(now: Millis): boolean {
    const { view, statePartCount } = this.#group;
    const isGoingOn = this.#isOutside || view !== null || statePartCount !== this.#statePartCount;
    if (isGoingOn) this.#settledAt = now;
    this.#statePartCount = statePartCount;
    if (this.#isOutside) return false;
    if (now - this.#settledAt >= this.#options.toldWithinMs) return true;
    if (!this.#options.isCareful) return this.#group.isForsaken;
    return this.#attendance.cutOff.length > 0 &&
      this.#gathering.isOutdated(this.#lastView, this.#group.asking(now));
  }

  /** Forgets how far its former group had got. If most had died there, it may have delivered something that
   * today's group doesn't have. */
  #startOver(): void {
    this.#isLeftOut = false;
    this.#forget(this.#group.self);
    this.#ask([]);
  }

  /** Gives up its group, and looks for another one. */
  #change(members: readonly Member[], now: Millis): void {
    this.#forget({ ...this.#group.self, life: this.#group.self.life + 1 });
    this.#mayFound = true;
    this.#gathering.begin(now);
    this.#ask(members);
  }

  /** Shows those who may be in another group who is in this one. It is about no view of theirs, and no
   * answer: they may not be heard here. */
  #lookElsewhere(): void {
    const members = this.#members;
    for (const other of this.#gathering.others(members)) {
      this.#say(other, 0, { type: "inside", members });
    }
  }

  /** Begins a group, if that is up to this process. */
  #gather(now: Millis): void {
    const { self } = this.#group;
    const isFirst = !this.#attendance.hasBegun;
    const asking = this.#group.asking(now);
    const isGivingUp = isFirst && this.#parts.isDone();
    const mayFound = !isGivingUp && (this.#mayFound || asking.length > 0);
    this.#gathering.note(self, this.#lastView);
    const founders = mayFound ? this.#gathering.founders(self, asking, isFirst, now) : null;
    if (founders !== null) {
      this.#found(this.#numbers.draw(this.#options.random), founders, now);
      this.#tellInside(asking);
      if (isFirst) this.#tellUnanswered([self, ...founders, ...asking]);
    } else if (isFirst || this.#options.isCareful) {
      this.#teller.waiting(this.#gathering.awaited(self, asking, now));
    }
  }

  #found(number: number, members: readonly Member[], now: Millis): void {
    if (this.#former !== 0) this.#forget(this.#group.self);
    this.#group.found(number, members, now, this.#lastView + 1);
  }

  /** Others may be in a group that this process can't find. */
  #tellUnanswered(heard: readonly Member[]): void {
    const names = this.#gathering.others(heard).map(({ name }) => name);
    if (names.length > 0) this.#teller.tell({ type: "unanswered", names });
  }

  /** Somebody asks to be let in. */
  #receiveJoin(message: ViewMessage, now: Millis): boolean {
    const { from, group: wanted } = message;
    const group = this.#group;
    this.#gathering.note(from, message.view);
    const isNew = this.#isOutside && !group.asking(now).some((other) => isSame(other, from));
    const isAny = wanted === this.#numbers.any;
    if (!isAny && group.view !== null && group.view.group !== wanted) {
      this.#tellInside([from]); // Perhaps there is no other group any more.
      return true;
    }
    const namesake = this.#members.find((member) => isNamesake(member, from));
    // A member that can't be heard is taken for dead if somebody comes in its name.
    if (namesake !== undefined && this.#attendance.cutOff.includes(namesake)) group.end(namesake);
    else if (namesake !== undefined) return this.#refuse(from, now);
    group.receive({ ...message, group: isAny ? 0 : wanted }, now);
    if (isNew) this.#say(from, 0, { type: "join", heard: [] });
    return true;
  }

  /** Shows a process that its name is taken. */
  #refuse(from: Member, now: Millis): boolean {
    this.#tellInside([{ ...from, name: "" }]); // A list has the other one's address for this name.
    if (this.#namesakes.ask(from.id, now)) {
      this.#teller.warn(`somebody else called ${from.name} tried to join, and was refused`);
    }
    return true;
  }

  /** Takes in who is in a group. Returns whether it is for the group too. */
  #isForGroup({ group: number, view, from }: ViewMessage, members: readonly Member[], now: Millis) {
    const { self } = this.#group;
    if (this.#isOutside) {
      this.#gathering.hear(from, members, view > 0, now);
      if (members.some((member) => isNamesake(member, self))) {
        if (this.#namesakes.ask(self.id, now)) this.#tellTaken();
        return false;
      }
      this.#namesakes.forget(self.id);
      if (positionOf(self, members) !== -1) {
        // It is in the group already. How its view began is told by others, unless it is the first one.
        if (view === 1) this.#found(number, members, now);
        return false;
      }
      if (this.#former !== 0 && number !== this.#former) {
        this.#forget(self);
        this.#ask(members);
      }
      return true;
    }
    const current = this.#group.view;
    if (current === null || number === current.group) return true;
    // Two groups have begun, and one is enough: the larger one, or the one with the lower number.
    const difference = members.length - current.members.length || current.group - number;
    if (difference > 0) this.#change(members, now);
    else this.#tellInside([from]);
    return false;
  }

  /** What keeps out those who mean another group by the same name. */
  get #difference(): string {
    const { isCareful, kind } = this.#options;
    if (!isCareful) return "has a different list of members, or a different manager";
    const list = kind === "static" ? "a different list of members, " : "a different ";
    return `has ${list}--order or --from-now-on: they must be the same for all`;
  }

  #tellTaken(): void {
    this.#isRefused = true;
    const { noun } = this.#options;
    this.#teller.warn(
      `${this.#group.self.name} is already in the ${noun}; choose another name`,
      true,
    );
  }

  #tellInside(to: readonly Member[]): void {
    const { view } = this.#group;
    if (view === null) return;
    const { number, members } = view;
    for (const other of to) this.#say(other, number, { type: "inside", members });
  }

  #say(to: Member, view: number, news: ViewNews): void {
    this.#tell(to, { group: this.#group.view?.group ?? 0, view, from: this.#group.self, news });
  }

  /** Whoever asks to be let into any group means one of its list, and says which view it was in last. */
  #tell(to: Member, message: ViewMessage): void {
    this.#parts.outbox.tell(to, {
      ...message,
      group: message.group || this.#numbers.any,
      view: message.news.type === "join" ? this.#lastView : message.view,
    });
  }
}
