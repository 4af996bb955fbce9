/**
 * Simulates the requests that `GroupRegistration` and `Registration` send to the manager: a process
 * registers, renews its lease, reports its view, and reads the member list.
 */

import type { Millis } from "../../base/process.ts";
import { isSameAddress, type RecordedProcess } from "../../manager/protocol/group_record.ts";
import type { Registrant, Registry } from "../../manager/protocol/registry.ts";
import type { Contact } from "../../multicast/protocol/discovery/named_group_events.ts";
import type { ManagerProcess, MemberProcess, MemberWorld } from "./member_world.ts";

const GROUP_NAME = "group";

/**
 * How often a process reads the member list: while it searches for other members, and while it is
 * the first member of a view.
 */
const DISCOVERY_POLL_MS: Millis = 500;
const FIRST_MEMBER_POLL_MS: Millis = 2000;

/**
 * Processes that were proven dead are remembered as long as the member list is read at least this
 * often.
 */
const DEATH_RETENTION_MS: Millis = 5000;

/** The initial and the maximum delay before a failed request is retried. */
const INITIAL_RETRY_MS: Millis = 250;
const MAX_RETRY_MS: Millis = 3000;

/** Within this time, all members that can reach a restarted manager have registered again. */
const LIST_COMPLETE_AFTER_MS: Millis = MAX_RETRY_MS + 500;

/** Returns a member's name in the manager's list. */
export function toRegistryName(name: string): string {
  return `${GROUP_NAME}/${name}`;
}

export class SimulatedRegistration {
  readonly #world: MemberWorld;
  readonly #manager: ManagerProcess;
  readonly #member: MemberProcess;
  readonly #registrant: Registrant;
  #leaseId: string | null = null;
  #leaseCount = 0;
  /** Whether another process has registered under the same name. */
  #isReplaced = false;
  #failureCount = 0;
  /** The contacts that were proven dead. They are included in every `ContactList`. */
  #deadContacts: readonly Contact[] = [];
  #listReadAt: Millis = -Infinity;

  /** Starts registering the process with the manager. */
  constructor(world: MemberWorld, manager: ManagerProcess, member: MemberProcess) {
    const { contact: { name, host, port }, id, number } = member;
    this.#world = world;
    this.#manager = manager;
    this.#member = member;
    this.#registrant = {
      name: toRegistryName(name),
      udp: { host, port },
      control: { host, port: 20_000 + number },
      id,
      isAddressForwarded: world.options.addressing === "forwarded",
    };
    this.#refreshAfter(0);
  }

  /** Reports the process's new view to the manager. */
  report(): void {
    this.#member.after(this.#world.network.roundTripMs, () => {
      const registry = this.#manager.connectFrom(this.#member.machine);
      if (registry !== null) this.#reportView(registry);
    });
  }

  /** Releases the lease, if the manager is reachable. */
  close(): void {
    if (this.#leaseId === null) return;
    const { name, id } = this.#registrant;
    this.#manager.connectFrom(this.#member.machine)?.deregister(name, this.#leaseId, this.#now, id);
  }

  get #now(): Millis {
    return this.#world.time.nowMs;
  }

  #refreshAfter(delayMs: Millis): void {
    const { options: { leaseMs }, network, processRandom } = this.#world;
    this.#member.after(delayMs + network.roundTripMs, () => {
      const registry = this.#manager.connectFrom(this.#member.machine);
      this.#failureCount = registry === null ? this.#failureCount + 1 : 0;
      if (registry !== null) this.#refresh(registry);
      const retryMs = Math.min(INITIAL_RETRY_MS * 2 ** (this.#failureCount - 1), MAX_RETRY_MS);
      this.#refreshAfter(registry === null ? retryMs * processRandom.between(0.5, 1) : leaseMs / 3);
    });
  }

  #refresh(registry: Registry<Registrant>): void {
    if (this.#leaseId === null) return this.#registerFirstTime(registry);
    if (!this.#isReplaced) {
      const { type } = registry.renew(this.#registrant.name, this.#leaseId, this.#now);
      this.#isReplaced = type === "replaced";
      if (type === "unknown") this.#register(registry);
    }
    this.#reportView(registry);
  }

  #registerFirstTime(registry: Registry<Registrant>): void {
    if (this.#isNameTaken(registry)) {
      return this.#member.exit("failed", `${this.#member.name} is already in the group`);
    }
    this.#register(registry);
    this.#pollAfter(0);
  }

  /** Returns whether another process is registered under this name, and replies to requests. */
  #isNameTaken(registry: Registry<Registrant>): boolean {
    const { processes, network } = this.#world;
    const registration = registry.members(this.#now)
      .find(({ registrant }) => registrant.name === this.#registrant.name);
    const other = processes.find(({ id }) => id === registration?.registrant.id);
    if (other === undefined || isSameAddress(other.contact, this.#member.contact)) return false;
    return other.isRunning && !other.isPaused && other.isAddressable &&
      network.canConnect(this.#member.machine, other.machine);
  }

  #register(registry: Registry<Registrant>): void {
    this.#leaseId = `${this.#member.number}.${++this.#leaseCount}`;
    this.#isReplaced = false;
    registry.register(this.#registrant, this.#leaseId, this.#now);
    this.#world.record({ event: "registered", process: this.#member.number });
  }

  #reportView(registry: Registry<Registrant>): void {
    const view = this.#member.group?.view ?? null;
    if (view === null) return;
    const members = view.members.map(({ name, host, port, id }) => ({
      name: toRegistryName(name),
      udp: { host, port },
      id,
    }));
    registry.report(
      this.#registrant,
      { group: view.group, number: view.number, members },
      this.#now,
    );
  }

  #pollAfter(delayMs: Millis): void {
    this.#member.after(delayMs + this.#world.network.roundTripMs, () => {
      const registry = this.#manager.connectFrom(this.#member.machine);
      if (registry !== null && this.#needsList) this.#readList(registry);
      this.#pollAfter(DISCOVERY_POLL_MS);
    });
  }

  get #needsList(): boolean {
    const { group, id } = this.#member;
    if (group === null || group.isSearching || this.#isReplaced) return true;
    return group.members[0]!.id === id && this.#now - this.#listReadAt >= FIRST_MEMBER_POLL_MS;
  }

  #readList(registry: Registry<Registrant>): void {
    const now = this.#now;
    if (now - this.#listReadAt > DEATH_RETENTION_MS) this.#deadContacts = [];
    this.#listReadAt = now;
    const registered = registry.members(now).map(({ registrant }) => registrant);
    const isNameFree = registered.every(({ name }) => name !== this.#registrant.name);
    if (this.#isReplaced && isNameFree) this.#register(registry);
    const entries = [...registered, ...registry.listLost(GROUP_NAME, now)];
    const dead = entries.filter((entry) => this.#isProvenDead(entry));
    for (const { name, udp, id } of dead) registry.forget({ by: "proof", name, udp, id }, now);
    this.#world.counts.proofs += dead.length;
    const contacts = entries.filter((entry) => !dead.includes(entry))
      .map((entry) => this.#toContact(entry));
    this.#deadContacts = [
      ...this.#deadContacts,
      ...dead.map(({ name, udp, id }) => this.#toContact({ name, udp, id })),
    ];
    const isComplete = this.#manager.uptimeMs >= LIST_COMPLETE_AFTER_MS;
    const list = { contacts, dead: this.#deadContacts, isComplete, listedAt: now };
    this.#member.after(this.#world.network.roundTripMs / 2, () => this.#member.setContacts(list));
  }

  /**
   * Returns whether the local kernel proves that this process has exited. After a power loss, the
   * kernel has no record of the process.
   */
  #isProvenDead({ id }: RecordedProcess): boolean {
    const other = this.#world.processes.find((process) => process.id === id);
    return other?.machine === this.#member.machine && !other.isRunning && !other.hasLostPower;
  }

  #toContact({ name, udp, id, isSuperseded }: RecordedProcess): Contact {
    const contact = { name: name.slice(GROUP_NAME.length + 1), host: udp.host, port: udp.port, id };
    return isSuperseded && id !== this.#member.id ? { ...contact, isSuperseded } : contact;
  }
}
