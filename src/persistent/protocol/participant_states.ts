/**
 * The states of a participant, as a table: what each command and outcome does in each state. The
 * diagram in the documentation is made from it.
 *
 * @module
 */

/** A participant's state in its own view. States ending in "ing" wait for an answer. */
export const PARTICIPANT_STATES = [
  "unregistered",
  "registering",
  "online",
  "disconnecting",
  "offline",
  "reconnecting",
  "deregistering",
  "deregistered",
] as const;

/** A participant's state in its own view. */
export type ParticipantState = (typeof PARTICIPANT_STATES)[number];

/** The commands a participant takes. */
export const COMMANDS = [
  "join",
  "register",
  "deregister",
  "disconnect",
  "reconnect",
  "msend",
] as const;

/** A command a participant takes. */
export type CommandName = (typeof COMMANDS)[number];

/** What a command does: either sends a request and enters this state until it is answered, or is
 * refused for this reason. A command that `queues` sends nothing for now. */
export type CommandRow = Readonly<
  Record<
    CommandName,
    { readonly waits: ParticipantState; readonly queues?: true } | { readonly refused: string }
  >
>;

const refused = (reason: string) => ({ refused: reason });
const waits = (state: ParticipantState) => ({ waits: state });

const NO_MEMBER = refused("not registered: join first");
const DEREGISTERED = refused("deregistered: join first");
/** Asks to come back. The coordinator says if it has no such member, which then registers. */
const JOINS = waits("reconnecting");
const BUSY: CommandRow = all(refused("still waiting for the answer to another command"));

/** What commands do. */
export const COMMAND_TABLE: Readonly<Record<ParticipantState, CommandRow>> = {
  unregistered: {
    join: JOINS,
    register: waits("registering"),
    deregister: NO_MEMBER,
    disconnect: NO_MEMBER,
    reconnect: NO_MEMBER,
    msend: NO_MEMBER,
  },
  registering: BUSY,
  online: {
    join: refused("already online"),
    register: refused("already registered: deregister first"),
    deregister: waits("deregistering"),
    disconnect: waits("disconnecting"),
    reconnect: refused("already online: disconnect first"),
    msend: waits("online"),
  },
  disconnecting: BUSY,
  offline: {
    join: JOINS,
    register: waits("registering"),
    deregister: waits("deregistering"),
    disconnect: refused("already offline"),
    reconnect: waits("reconnecting"),
    msend: { waits: "offline", queues: true },
  },
  reconnecting: BUSY,
  deregistering: BUSY,
  deregistered: {
    join: JOINS,
    register: waits("registering"),
    deregister: DEREGISTERED,
    disconnect: DEREGISTERED,
    reconnect: DEREGISTERED,
    msend: DEREGISTERED,
  },
};

/** Where the answer `ok` leads from a waiting state. Any other answer, or none, leads back to the
 * state before the command, unless the coordinator says that the participant is in another. */
export const OK_TABLE: Readonly<Partial<Record<ParticipantState, ParticipantState>>> = {
  registering: "online",
  disconnecting: "offline",
  reconnecting: "online",
  deregistering: "deregistered",
};

/** In these states messages may come, so the participant listens: even before it asks, and until it is
 * told that it has left. */
export const LISTENING: ReadonlySet<ParticipantState> = new Set(
  ["registering", "reconnecting", "online", "disconnecting", "deregistering"] as const,
);

function all(what: CommandRow[CommandName]): CommandRow {
  return Object.fromEntries(COMMANDS.map((command) => [command, what])) as CommandRow;
}
