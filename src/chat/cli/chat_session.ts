/** A user's chat session: runs commands and multicasts text. */

import type { ChatGenerator } from "../../cli/random_lines.ts";
import { pause } from "../../os/pause.ts";
import type { ChatEvent, ChatHost } from "../host/chat_host.ts";
import type { ChatGroup } from "../protocol/chat_group.ts";
import { MAX_LINE_BYTES } from "../wire/chat_messages.ts";
import { CHAT_COMMANDS, parseChatInput } from "./chat_input.ts";
import type { ChatOutput } from "./chat_output.ts";

/** The part of a chat member that a session uses. */
export interface ChatMember
  extends Pick<ChatHost, "memberStatuses" | "removeUnreachable" | "isClosed"> {
  readonly group: Pick<ChatGroup, "inFlightCount" | "unreachableNames">;
  act(action: (group: Pick<ChatGroup, "sendLine">) => void): void;
}

/** The delay before retrying a line while the send queue is full. */
const RETRY_MS = 20;

export interface ChatSessionOptions {
  readonly output: ChatOutput;
  /** Whether this member only votes on membership. */
  readonly isWitness?: boolean;
  /** The initial rate of generated lines; 0 means off. */
  readonly generatePerSecond: number;
  /** Creates a line generator that passes its lines to `sendLine`. */
  readonly createGenerator: (sendLine: (line: string) => void) => ChatGenerator;
}

/** The rate for `/start` if `--generate` was not given. */
const DEFAULT_LINES_PER_SECOND = 1;

/** Handles input lines from a user or a script. */
export class ChatSession {
  readonly output: ChatOutput;
  readonly #generator: ChatGenerator;
  readonly #isWitness: boolean;
  readonly #encoder = new TextEncoder();
  readonly #quitRequest = Promise.withResolvers<void>();
  readonly #linesPerSecond: number;
  /** Whether line generation is on. The generator starts only once the group has formed. */
  #isGenerating: boolean;
  #hasChatStarted = false;
  #rejectionReason: string | null = null;
  #hasEnded = false;
  #refusedCount = 0;
  /** Typed or pasted lines that are waiting for room in the send queue. */
  readonly #backlog: string[] = [];
  #member: ChatMember | null = null;

  constructor(options: ChatSessionOptions) {
    const { output, isWitness = false, generatePerSecond, createGenerator } = options;
    this.output = output;
    this.#isWitness = isWitness;
    this.#isGenerating = generatePerSecond > 0;
    this.#linesPerSecond = generatePerSecond || DEFAULT_LINES_PER_SECOND;
    this.#generator = createGenerator((line) => {
      // A generated line is dropped if the send queue is full.
      this.#tryMulticast(line);
    });
  }

  /** Resolves when the session ends, for example on `/quit`. */
  get quit(): Promise<void> {
    return this.#quitRequest.promise;
  }

  /** The reason why the chat rejected this member, if it did. */
  get rejectionReason(): string | null {
    return this.#rejectionReason;
  }

  attach(member: ChatMember): void {
    this.#member = member;
    this.#maybeStartGenerator();
  }

  handleEvent(event: ChatEvent): void {
    if (event.type === "failed" || (event.type === "warning" && event.isNameTaken)) {
      this.#rejectionReason = event.reason;
      return this.end();
    }
    if (event.type === "view") this.#hasChatStarted = true;
    const isLine = event.type === "deliver" || event.type === "earlier";
    if (!(isLine && this.#isWitness)) this.output.report(event);
    this.#maybeStartGenerator();
  }

  /**
   * Handles a line that the user typed. Text is queued while the send queue is full; commands run
   * immediately.
   */
  handleTypedLine(line: string): void {
    const inFlightBefore = this.#inFlight;
    const mustWait = this.#backlog.length > 0 && parseChatInput(line).type === "text";
    if (mustWait || !this.#tryHandleLine(line)) {
      if (this.#backlog.push(line) === 1) void this.#drainBacklog();
    } else if (!this.#hasChatStarted && this.#inFlight > inFlightBefore) {
      this.output.notice("The line will be sent when the chat starts");
    }
  }

  /** The number of input lines that were refused. */
  get refusedCount(): number {
    return this.#refusedCount + this.output.rejectedCount;
  }

  /** The number of typed lines that the chat has not accepted yet. */
  get backlogLength(): number {
    return this.#backlog.length;
  }

  /**
   * Handles a line from a script, waiting for room in the send queue if necessary. `/quit` waits
   * for the chat to start if there are unsent lines.
   */
  async handleScriptLine(line: string, stop: AbortSignal): Promise<void> {
    const { type, command } = { command: null, ...parseChatInput(line) };
    const isQuit = type === "command" && command === "quit";
    for (;;) {
      const mustDelayQuit = isQuit && !this.#hasChatStarted && this.#inFlight > 0;
      if (this.#hasEnded || stop.aborted || !mustDelayQuit && this.#tryHandleLine(line)) return;
      await pause(RETRY_MS, stop);
    }
  }

  setGenerating(isOn: boolean): void {
    if (this.#isWitness) return this.output.printWarning("a witness can't send lines");
    this.#isGenerating = isOn;
    if (!isOn) this.#generator.stop();
    this.#maybeStartGenerator();
    this.output.reportGenerating(isOn ? this.#linesPerSecond : 0);
  }

  listMembers(): void {
    this.output.printMembers(this.#member?.memberStatuses ?? []);
  }

  async startWithoutUnreachable(): Promise<void> {
    const names = this.#member?.group.unreachableNames(performance.now()) ?? [];
    this.output.reportRemoval(names);
    if (names.length > 0) this.output.reportSpared(await this.#member!.removeUnreachable());
  }

  /** Ends the session, like `/quit`. */
  end(): void {
    this.#hasEnded = true;
    this.#isGenerating = false;
    this.#generator.stop();
    this.#quitRequest.resolve();
  }

  async #drainBacklog(): Promise<void> {
    while (this.#backlog.length > 0 && !this.#hasEnded) {
      if (this.#tryHandleLine(this.#backlog[0]!)) this.#backlog.shift();
      else await pause(RETRY_MS);
    }
  }

  get #inFlight(): number {
    return this.#member?.group.inFlightCount ?? 0;
  }

  /**
   * Handles one input line. Returns false if the line must be retried because the send queue is
   * full.
   */
  #tryHandleLine(line: string): boolean {
    if (this.#hasEnded) return true;
    const input = parseChatInput(line);
    switch (input.type) {
      case "empty":
        return true;
      case "invalid":
        return this.#refuse(input.reason);
      case "command":
        void CHAT_COMMANDS.find(input.command)!.run(this, "");
        return true;
      case "text":
        return this.#trySendText(input.text);
    }
  }

  #trySendText(text: string): boolean {
    if (this.#isWitness) return this.#refuse("a witness can't send lines; not sent");
    if (this.#encoder.encode(text).length > MAX_LINE_BYTES) {
      return this.#refuse(`a line must not exceed ${MAX_LINE_BYTES} bytes; not sent`);
    }
    return this.#tryMulticast(text);
  }

  #refuse(reason: string): true {
    this.#refusedCount++;
    this.output.printWarning(reason);
    return true;
  }

  #maybeStartGenerator(): void {
    if (this.#isGenerating && this.#hasChatStarted && this.#member !== null) {
      this.#generator.start(this.#linesPerSecond);
    }
  }

  /** Multicasts text. Returns false if the send queue is full or no member is attached yet. */
  #tryMulticast(text: string): boolean {
    if (this.#member === null) return false;
    if (this.#member.isClosed) throw new Error("A member that has left can't send lines");
    try {
      this.#member.act((group) => group.sendLine(text));
      return true;
    } catch (error) {
      if (error instanceof RangeError) return false;
      throw error;
    }
  }
}
