/**
 * Which group a process is in: it asks to be let into one, or begins one if that is up to it. If two
 * groups have begun, one gives way; and one that can't go on is given up.
 *
 * @module
 */

import { RetryTimer } from "../../../core/protocol/backoff.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import {
  figuresOf,
  type GroupCounts,
  type GroupFigures,
  NO_FIGURES,
} from "../views/group_figures.ts";
import { type GroupNews, LastingGroup, type LastingOutbox } from "../views/lasting_group.ts";
import { PATIENCE_MS } from "../views/member_watch.ts";
import { hasSameAddress, isSame, type Member, positionOf, type View } from "../views/view.ts";
import { isForwarded, type ViewMessage, type ViewNews } from "../views/view_messages.ts";
import type { Attendance } from "./attendance.ts";
import { Gathering } from "./gathering.ts";
import { GroupNumbers } from "./group_numbers.ts";
import type { Removal } from "./group_status.ts";
import { NameConflicts } from "./name_conflicts.ts";
import { Recovery } from "./recovery.ts";
import { giveWayAfterMs, isSmaller, type Side } from "./split_brain.ts";
import type { Awaited, Contact } from "./standing_news.ts";
import type { StandingGroupOptions, StandingOutbox } from "./standing_options.ts";
import type { StandingTeller } from "./standing_teller.ts";
import { Streaks } from "./streaks.ts";

/** How often the first member of a group looks for another one. */
const LOOK_AROUND_MS: Millis = 1000;

/** The same in a group of programs from a file. A member that restarts with another file may list no
 * running member, and must hear of the group before it starts an empty one. */
const ANNOUNCE_MS: Millis = 150;

/** A member that has given way to a second group stops if that one hasn't admitted it by then. Its program
 * would otherwise go on acting on a history that has lost. */
const MERGED_WITHIN_MS: Millis = 2500;

/** A process with another members file has adopted this one's list by then, if their terms agree. */
const ADOPTED_WITHIN_MS: Millis = 1000;

/** A joiner gives up its view if its providers have been unreachable for this long. Another joiner that
 * has received the state has taken over by then. */
const ORPHANED_MS: Millis = 3000;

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
  /** Whether the process has delivered something that would be lost with its state. */
  hasHistory(): boolean;
  /** The process has given way to a second group, which doesn't admit it. */
  failMerge(): void;
}

/** Finds a group for one process, as often as that is needed. */
export class GroupFinder {
  readonly #options: StandingGroupOptions;
  readonly #parts: GroupFinderParts;
  readonly #teller: StandingTeller;
  readonly #attendance: Attendance;
  readonly #lasting: LastingOutbox;
  readonly #gathering: Gathering;
  readonly #recovery: Recovery;
  readonly #numbers: GroupNumbers;
  readonly #lookAround: RetryTimer;
  readonly #relays = new RetryTimer(LOOK_AROUND_MS / 2, LOOK_AROUND_MS / 2);
  /** Limits the requests to groups with another list, whose answers may look like announcements. */
  readonly #inquiries = new RetryTimer(ANNOUNCE_MS / 2, ANNOUNCE_MS / 2);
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
  readonly #nameConflicts: NameConflicts;
  /** The processes that mean another group by the same name. */
  readonly #mismatches = new Streaks();
  /** The other groups of this name, by their numbers. */
  readonly #rivals = new Streaks();
  /** When it was last outside, or in a view whose state it has, or got some of that. */
  #settledAt: Millis = -Infinity;
  #statePartCount = 0;
  /** Since when it has waited for a state that no reachable member has. */
  #orphanedAt: Millis = Infinity;
  /** Since when another group has answered it, after its own has given way. */
  #mergingAt: Millis = Infinity;
  #isRefused = false;
  #now: Millis;

  /** Whether it comes from another group of the same name, and hasn't been in a view since. */
  isMerging = false;
  /** Whether the others may lack messages of this process from a group that it was excluded from. */
  hasUnconfirmed = false;

  constructor(options: StandingGroupOptions, parts: GroupFinderParts, now: Millis) {
    const { self, kind, isCareful } = options;
    const { outbox } = parts;
    this.#options = options;
    this.#parts = parts;
    this.#teller = parts.teller;
    this.#attendance = parts.attendance;
    this.#now = now;
    this.#gathering = new Gathering({ isStatic: kind === "static", isCareful }, now);
    const lookMs = isCareful && kind === "static" ? ANNOUNCE_MS : LOOK_AROUND_MS;
    this.#lookAround = new RetryTimer(lookMs, lookMs);
    this.#nameConflicts = new NameConflicts(isCareful);
    this.#recovery = new Recovery(this.#gathering);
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

  /** Whether it has lately seen a second group of its name. */
  get isSplit(): boolean {
    return this.#rivals.isAnyRunning(this.#now);
  }

  /** Whether it is the member that looks for another group. */
  get isFirst(): boolean {
    const first = this.#members.find((member) => !this.#attendance.cutOff.includes(member));
    return first !== undefined && isSame(first, this.#group.self);
  }

  /** Those of this group, with the counts of earlier ones. */
  get figures(): GroupFigures {
    return figuresOf(this.#group, this.#before);
  }

  /** Who may be in the group. */
  get contacts(): readonly Contact[] {
    return this.#gathering.contacts;
  }

  /** For whom the process waits, while it is outside or cut off. */
  awaited(now: Millis): Awaited {
    const { self, minority } = this.#group;
    const asking = this.#group.asking(now);
    if (minority === null) {
      const awaited = this.#gathering.awaited(self, asking, now);
      if (awaited.names.length > 0 || this.#gathering.isAnswered(now)) return awaited;
      return this.#recovery.awaitedOutside(asking);
    }
    const { cutOff } = this.#attendance;
    if (this.#options.isCareful) return this.#recovery.awaitedInside(minority, cutOff, asking);
    return { names: cutOff.map(({ name }) => name), reason: "unreachable" };
  }

  /** An operator declares the unreachable process of this name dead, and gives up what only it has
   * delivered. */
  remove(name: string, now: Millis): Removal {
    const { self, missed, minority, isOutside } = this.#group;
    const asking = this.#group.asking(now);
    const here = [self, ...minority?.survivors ?? this.#gathering.answering(now), ...asking];
    const members = missed.filter((member) => member.name === name);
    // If a process has replaced one of this name, the replacement isn't meant.
    const isReplaced = this.contacts.some((each) => each.name === name && each.isSuperseded);
    const contacts = this.#gathering.absent(here)
      .filter((contact) => contact.name === name && (contact.isSuperseded || !isReplaced));
    for (const member of members) this.#group.end(member);
    this.#gathering.markDead(contacts);
    const wasAwaited = this.#recovery.remove(name, members, here);
    if (members.length === 0 && contacts.length === 0 && !wasAwaited) {
      return here.some((member) => member.name === name) ? "reachable" : "unknown";
    }
    if (isOutside) this.#mayFound = true;
    return "removed";
  }

  /** The process with this name and address, and this ID if there is one, is proven dead. */
  confirmDead(contact: Contact): void {
    const isMeant = (other: Contact) =>
      other.name === contact.name && hasSameAddress(other, contact) &&
      (other.id === undefined || contact.id === undefined || other.id === contact.id);
    // The proof may be late, and about an earlier process at the address of a living member.
    for (const member of this.#group.missed.filter(isMeant)) this.#group.end(member);
    this.#gathering.markDead(this.contacts.filter(isMeant));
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
    if (news.type === "terms") this.#receiveTerms(message, news, now);
    else if (!this.#numbers.includes(group)) this.#receiveForeign(message, now);
    if (news.type === "terms" || !this.#numbers.includes(group)) return true;
    // Joiners without a state must not keep each other on the list of a group that has ended.
    if (news.type !== "join" || message.view > 0) this.#numbers.confirm(now);
    if (news.type === "join") return this.#receiveJoin(message, isForwarded(from, news.heard), now);
    if (news.type === "inside" && !this.#isForGroup(message, news.members, now)) return true;
    return this.#group.receive(message, now);
  }

  /** Begins a turn: the group delivers what it can. */
  advance(now: Millis): void {
    this.#now = now;
    this.#gathering.tick(now);
    this.#group.advance(now);
  }

  /** Ends a turn: the group sends what is due, and another is looked for if need be. */
  tick(now: Millis): void {
    this.#group.tick(now);
    this.#former = this.#group.view?.group ?? this.#former;
    if (this.#options.isCareful) this.#lastView = this.#group.view?.number ?? this.#lastView;
    if (this.#isForsaken(now)) this.#change(this.#laterMembers(now), now);
    if (this.#isLeftOut) this.#startOver();
    this.#watchMerge(now);
    if (this.#isOutside) this.#gather(now);
    else if (this.isFirst && this.#lookAround.due(now)) this.#lookElsewhere();
  }

  get #members(): readonly Member[] {
    return this.#group.view?.members ?? [];
  }

  /** Whether it is in a group of programs that can't deliver. */
  get #isWithoutQuorum(): boolean {
    return this.#options.isCareful && this.#attendance.cutOff.length > 0;
  }

  /** The members that it names to another group. Without a quorum that is only itself, so that a working
   * group doesn't give way to one that merely has a larger view. */
  get #side(): readonly Member[] {
    return this.#isWithoutQuorum && this.#members.length > 0 ? [this.#group.self] : this.#members;
  }

  #hear(news: GroupNews): void {
    if (news.type === "view") {
      this.#mayFound = this.isMerging = this.hasUnconfirmed = false;
      this.#recovery.reset();
      this.#gathering.forgetDead();
    }
    if (news.type === "outside") {
      this.#isOutside = true;
      this.#isLeftOut = this.#options.isCareful;
      this.isMerging ||= this.isSplit;
      this.#noteSuccessors(this.#group.successors);
    }
    this.#parts.inside.news(news);
    if (news.type !== "view") return;
    // Two of one name may have come at the same time.
    const first = news.members.findIndex(({ name }) => name === this.#group.self.name);
    if (first < positionOf(this.#group.self, news.members)) this.#tellTaken();
  }

  #makeGroup(self: Member): LastingGroup {
    const { order, fragmentBytes, patienceMs = PATIENCE_MS, paths, isAddressForwarded, isCareful } =
      this.#options;
    return new LastingGroup(self, {
      order,
      fragmentBytes,
      patienceMs,
      isAddressForwarded,
      mayGoOn: (minority) =>
        isCareful &&
        this.#recovery.mayGoOn(minority, this.#lastView, this.#group.asking(this.#now), this.#now),
      ...paths,
    }, this.#lasting);
  }

  /** These are in a later view than this process, whose own state is outdated, if it has any. */
  #noteSuccessors(members: readonly Member[]): void {
    if (this.#lastView > 0) this.#recovery.supersede(this.#group.self, members);
  }

  /** Has nothing more to do with the group that it was in. */
  #forget(self: Member): void {
    for (const run of this.#runs) this.#lasting.close(run);
    this.#isOutside = true;
    this.#former = 0;
    this.#attendance.cutOff = [];
    this.hasUnconfirmed ||= !this.#group.isSettled;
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
    this.#orphanedAt = this.#group.isOrphaned ? Math.min(this.#orphanedAt, now) : Infinity;
    if (this.#isOutside) return false;
    if (now - this.#orphanedAt >= ORPHANED_MS) return true;
    if (now - this.#settledAt >= this.#options.toldWithinMs) return true;
    if (!this.#options.isCareful) return this.#group.isForsaken;
    return this.#attendance.cutOff.length > 0 &&
      this.#gathering.isOutdated(this.#lastView, this.#group.asking(now));
  }

  /** The processes that ask to join, and were in a later view than this one. */
  #laterMembers(now: Millis): Member[] {
    return this.#group.asking(now).filter((other) =>
      this.#gathering.isOutdated(this.#lastView, [other])
    );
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
    if (members.length > 0) this.#noteSuccessors(members);
    this.isMerging ||= this.isSplit;
    this.#forget({ ...this.#group.self, life: this.#group.self.life + 1 });
    this.#mayFound = true;
    this.#gathering.begin(now);
    this.#ask(members);
  }

  /** Shows those who may be in another group who is in this one. It is about no view of theirs, and no
   * answer: they may not be heard here. */
  #lookElsewhere(): void {
    const members = this.#side;
    for (const other of this.#gathering.others(this.#members)) {
      this.#say(other, 0, { type: "inside", members });
    }
  }

  #watchMerge(now: Millis): void {
    const isWaiting = this.isMerging && this.#isOutside && this.#gathering.isAnswered(now);
    this.#mergingAt = isWaiting ? Math.min(this.#mergingAt, now) : Infinity;
    if (now - this.#mergingAt >= MERGED_WITHIN_MS && this.#parts.hasHistory()) {
      this.#parts.failMerge();
    }
  }

  /** Begins a group, if that is up to this process. */
  #gather(now: Millis): void {
    const { self } = this.#group;
    const isFirst = !this.#attendance.hasBegun;
    const asking = this.#group.asking(now);
    const isGivingUp = isFirst && this.#parts.isDone();
    const mayFound = !isGivingUp && (this.#mayFound || asking.length > 0) &&
      this.#recovery.awaitedOutside(asking).names.length === 0;
    if (this.#lastView === 0) this.#numbers.expire(now);
    this.#gathering.note(self, this.#lastView);
    const founders = mayFound ? this.#gathering.founders(self, asking, isFirst, now) : null;
    if (founders !== null) {
      this.#found(this.#numbers.draw(this.#options.random), founders, now);
      this.#tellInside(asking);
      if (isFirst) this.#tellUnanswered([self, ...founders, ...asking]);
    } else if (isFirst || this.#options.isCareful) {
      this.#teller.waiting(this.awaited(now));
    }
  }

  #found(number: number, members: readonly Member[], now: Millis): void {
    if (this.#former !== 0) this.#forget(this.#group.self);
    if (this.#options.isCareful && this.#lastView === 0) this.#teller.tell({ type: "bootstrap" });
    this.#group.found(number, members, now, this.#lastView + 1);
  }

  /** Others may be in a group that this process can't find. */
  #tellUnanswered(heard: readonly Member[]): void {
    const names = this.#gathering.others(heard).map(({ name }) => name);
    if (names.length > 0) this.#teller.tell({ type: "unanswered", names });
  }

  /** Somebody asks to be let in. */
  #receiveJoin(message: ViewMessage, isForwarded: boolean, now: Millis): boolean {
    const { from, group: wanted } = message;
    const group = this.#group;
    this.#gathering.note(from, message.view);
    const isNew = this.#isOutside && !group.asking(now).some((other) => isSame(other, from));
    const isAny = wanted === this.#numbers.any;
    if (!isAny && group.view !== null && group.view.group !== wanted) {
      this.#tellInside([from]); // Perhaps there is no other group any more.
      return true;
    }
    const holder = this.#nameConflicts.holder(from, isForwarded, this.#members);
    if (holder !== undefined && !this.#releaseName(holder)) return this.#refuse(from, holder, now);
    group.receive({ ...message, group: isAny ? 0 : wanted }, now);
    if (isNew) this.#sayJoin(from);
    return true;
  }

  /** Returns whether a joiner may have this member's name. A chat gives up a member that it is cut off
   * from, since two chats can merge. A group of programs needs a proof. */
  #releaseName(holder: Member): boolean {
    if (this.#options.isCareful) return this.#group.minority!.dead.includes(holder);
    const isCutOff = this.#attendance.cutOff.includes(holder);
    if (isCutOff) this.#group.suspect(holder);
    return isCutOff;
  }

  /** Shows a process that its name is taken. */
  #refuse(from: Member, holder: Member, now: Millis): boolean {
    this.#tellInside([{ ...from, name: "" }]); // A list has the other one's address for this name.
    if (this.#nameConflicts.refuse(from, holder, this.#group.self, now)) {
      this.#teller.warn(`somebody else called ${from.name} tried to join, and was refused`);
    }
    return true;
  }

  /** Takes in a message from a process with another list. */
  #receiveForeign({ from, view, news }: ViewMessage, now: Millis): void {
    const { isCareful } = this.#options;
    const isMismatch = !isCareful || this.#mismatches.observe(from.id, now) >= ADOPTED_WITHIN_MS;
    if (isMismatch && this.contacts.some(({ name }) => name === from.name)) {
      this.#teller.warn(`${from.name} ${this.#difference}`);
    }
    if (!isCareful) return;
    this.#group.withdraw(from);
    if (news.type === "join") this.#tellInside([from]); // So that it warns too.
    const isAnnouncement = news.type === "inside" && view === 0;
    if (news.type === "join" || isAnnouncement) this.#tellTerms([from], 0);
    // The sender's file lists this process. A request to join gets the terms of its group.
    if (isAnnouncement && this.#isOutside && this.#inquiries.due(now)) this.#sayJoin(from);
  }

  /** Takes in who is in a group with another members file. If all else agrees, it is this process's
   * group. */
  #receiveTerms(message: ViewMessage, news: ViewNews & { type: "terms" }, now: Millis): void {
    const { group, view, from } = message;
    const { terms, members } = news;
    if (terms !== this.#options.terms || this.#numbers.includes(group)) return;
    this.#mismatches.end(from.id);
    const current = this.#group.view;
    if (GroupNumbers.isAny(group)) {
      // The sender is outside too. The one that was in the later view will begin the group.
      const isAhead = (view - this.#lastView || this.#numbers.any - group) > 0;
      if (this.#isOutside && isAhead && !this.#gathering.isAnswered(now)) {
        this.#numbers.adopt(group, now);
        this.#forget(this.#group.self);
        this.#ask([]);
      }
    } else if (current !== null) {
      if (view === 0) this.#tellTerms(members, current.number);
      this.#relay(message, now);
      this.#confront(current, { group, members }, now);
    } else if (this.#isOutside && !this.#gathering.isAnswered(now)) {
      this.isMerging ||= this.#lastView > 0;
      this.#numbers.adopt(group, now);
      this.#gathering.hear(from, members, false, now);
      this.#noteSuccessors(members);
      this.#forget(this.#group.self);
      this.#ask(members);
    }
  }

  /** Takes in who is in a group. Returns whether it is for the group too. */
  #isForGroup(message: ViewMessage, members: readonly Member[], now: Millis): boolean {
    if (this.#isOutside) return this.#hearGroup(message, members, now);
    const { group, view, from } = message;
    const current = this.#group.view;
    if (current === null) return true;
    const isSameGroup = group === current.group;
    const isOurs = ({ id }: Member) => current.members.some((member) => member.id === id);
    const isTheirs = members.some(({ id }) => id === this.#group.self.id);
    // Two branches may share a joiner that both have admitted.
    if (isSameGroup && (isOurs(from) || isTheirs)) return true;
    // A group has two branches if an operator has removed living members. Usually the lower view number
    // only means that a member hasn't heard of the later views; either way, that side gives way.
    if (isSameGroup && view > current.number) {
      this.isMerging ||= !this.#isWithoutQuorum && !members.some(isOurs);
      return true;
    }
    // Only an announcement is answered, or two groups would answer each other for ever.
    const mayAnswer = !isSameGroup || !this.#isWithoutQuorum;
    if (view === 0 && mayAnswer) {
      for (const other of this.#options.isCareful ? members : [from]) {
        this.#say(other, current.number, { type: "inside", members: this.#side });
      }
    }
    if (isSameGroup && view < current.number && !this.#isWithoutQuorum) return true;
    if (this.#options.isCareful && !isSameGroup) this.#relay(message, now);
    this.#confront(current, { group, members }, now);
    return false;
  }

  /** The same while this process is outside. */
  #hearGroup({ group, view, from }: ViewMessage, members: readonly Member[], now: Millis): boolean {
    const { self } = this.#group;
    const { isCareful, isAddressForwarded = false } = this.#options;
    // The announcement of a group without a quorum says less than its answers do.
    const isAnswering = this.#gathering.answering(now).some(({ id }) => id === from.id);
    if (isCareful && view === 0 && isAnswering) return true;
    this.#gathering.hear(from, members, view > 0, now);
    if (view >= this.#lastView) this.#noteSuccessors(members);
    const holder = this.#nameConflicts.holder(self, isAddressForwarded, members);
    if (holder === undefined) this.#nameConflicts.end(self);
    else {
      if (this.#nameConflicts.refuse(self, holder, from, now)) this.#tellTaken();
      // A refusal goes to this process's own address, so it doesn't show that frames would arrive.
      if (isCareful) {
        this.#group.receive({ group, view: 0, from, news: { type: "inside", members } }, now);
      }
      return false;
    }
    if (positionOf(self, members) !== -1) {
      // It is in the group already. How its view began is told by others, unless it is the first one.
      if (view === 1) this.#found(group, members, now);
      return false;
    }
    if (this.#former !== 0 && group !== this.#former) {
      this.#forget(self);
      this.#ask(members);
    }
    return true;
  }

  /** Tells its own members of another group, which may reach only this one: their host names can lead
   * to members there. All must give way together, or the rest would lose their quorum, or admit it again. */
  #relay({ group, from, news }: ViewMessage, now: Millis): void {
    const { self, view } = this.#group;
    if (this.#members.some(({ id }) => id === from.id) || !this.#relays.due(now)) return;
    for (const member of this.#members) {
      if (member.id !== self.id) {
        this.#tell(member, { group, view: view!.number, from: self, news });
      }
    }
  }

  /** There is another group of this name, and one is enough. */
  #confront(own: View, other: Side, now: Millis): void {
    if (!this.#options.isCareful) {
      if (isSmaller(own, other)) this.#change(other.members, now);
      return;
    }
    const names = other.members.map(({ name }) => name).join(", ");
    this.#teller.warn(`${names} formed a second group of this name; one of the two will give way`);
    const hasHistory = this.#parts.hasHistory();
    const rank = this.#isWithoutQuorum ? "no quorum" : isSmaller(own, other) ? "smaller" : "larger";
    const afterMs = giveWayAfterMs(rank, hasHistory);
    // The sizes change as members give way. The winner must not follow the first of them at once.
    if (afterMs === Infinity) this.#rivals.end(other.group);
    if (this.#rivals.observe(other.group, now) < afterMs) return;
    if (!hasHistory) this.#lastView = 0;
    this.isMerging = true;
    this.#numbers.adopt(other.group, now);
    this.#change(other.members, now);
    this.#gathering.hear(other.members[0]!, other.members, false, now);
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
    const advice = this.#parts.hasHistory()
      ? "it replaced this process during a partition, and may lack what this one delivered there"
      : "choose another name";
    this.#teller.warn(`${this.#group.self.name} is already in the ${noun}; ${advice}`, true);
  }

  /** Tells processes with another members file who is in this group. They answer unless `view` is set. A former
   * member names itself and its last view. */
  #tellTerms(to: readonly Member[], view: number): void {
    const { terms, kind } = this.#options;
    if (terms === undefined || kind !== "static" || this.#lastView === 0) return;
    const isInside = this.#members.length > 0;
    const news = {
      type: "terms",
      terms,
      members: isInside ? this.#side : [this.#group.self],
    } as const;
    for (const other of to) this.#say(other, isInside ? view : this.#lastView, news);
  }

  #tellInside(to: readonly Member[]): void {
    const { view } = this.#group;
    if (view === null) return;
    const { number, members } = view;
    for (const other of to) this.#say(other, number, { type: "inside", members });
  }

  #sayJoin(to: Member): void {
    const heard = this.#options.isAddressForwarded ? [this.#group.self.id] : [];
    this.#say(to, 0, { type: "join", heard });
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
