/**
 * The participant's state machine as a transition table. The diagram in the documentation is
 * generated from it.
 */

/** The participant's local states. In those that end in "ing", it is waiting for a reply. */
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

export type ParticipantState = (typeof PARTICIPANT_STATES)[number];

export const COMMANDS = [
  "join",
  "register",
  "deregister",
  "disconnect",
  "reconnect",
  "msend",
] as const;

export type CommandName = (typeof COMMANDS)[number];

/**
 * The effect of each command in one state. A command either sends a request and enters the state
 * `waits` until the reply arrives, or is refused with a reason. A command that `queues` sends
 * nothing yet.
 */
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
/** `join` tries to reconnect first, and registers if the coordinator doesn't know the member. */
const JOINS = waits("reconnecting");
const BUSY: CommandRow = forAllCommands(refused("still waiting for the answer to another command"));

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

/**
 * The state that an `ok` reply leads to from each waiting state. After an error or a timeout, the
 * participant returns to its previous state, unless the coordinator reports a different one.
 */
export const OK_TABLE: Readonly<Partial<Record<ParticipantState, ParticipantState>>> = {
  registering: "online",
  disconnecting: "offline",
  reconnecting: "online",
  deregistering: "deregistered",
};

/**
 * The states in which messages may arrive. The participant listens from before its request until
 * its departure is confirmed.
 */
export const LISTENING: ReadonlySet<ParticipantState> = new Set(
  ["registering", "reconnecting", "online", "disconnecting", "deregistering"] as const,
);

function forAllCommands(effect: CommandRow[CommandName]): CommandRow {
  return Object.fromEntries(COMMANDS.map((command) => [command, effect])) as CommandRow;
}
