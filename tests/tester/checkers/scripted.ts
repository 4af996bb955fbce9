/** Hand-written records of test runs. */

import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import { checkRun } from "../../../src/tester/checkers/check_run.ts";

// deno-lint-ignore no-explicit-any
type Any = any;

/** Builds a record in which, by default, each request is answered before the next is sent. */
export class Script {
  readonly requests: Any[] = [];
  readonly deliveries: Any[] = [];
  readonly crashes: Any[] = [];
  #now = 0;
  #isFinal = false;

  /** @param answer Its fields; the code of an error; or null for none. */
  ask(
    node: number,
    body: { type: string; [field: string]: unknown },
    answer: object | number | null = {},
    more = {},
  ) {
    const isCode = typeof answer === "number";
    this.requests.push({
      client: `c${node}`,
      node,
      id: this.requests.length,
      body,
      requestedAt: this.#now += 10,
      isFinal: this.#isFinal,
      deliveriesBefore: this.deliveries.length,
      outcome: answer === null || answer === 13 ? "unknown" : isCode ? "failed" : "ok",
      answer: isCode
        ? { type: "error", code: answer }
        : answer && { type: `${body.type}_ok`, ...answer },
      answeredAt: answer === null ? Infinity : this.#now + 5,
      ...more,
    });
    return this;
  }

  deliver(node: number, ...messages: unknown[]) {
    for (const message of messages) this.deliveries.push({ node, message, at: this.#now += 10 });
    return this;
  }

  crash(process: number) {
    this.crashes.push({ process, atMs: this.#now += 10 });
    return this;
  }

  /** Marks the following requests as final. */
  finally() {
    this.#isFinal = true;
    return this;
  }

  get record(): Any {
    const { requests, deliveries, crashes } = this;
    return {
      nodes: 3,
      requests,
      deliveries,
      traffic: { messages: 1, lost: 0, cut: 0, duplicated: 0 },
      plan: { ...EMPTY_FAULT_PLAN, crashes },
      healedAt: this.#now,
      endedAt: this.#now + 10,
      nodeError: null,
    };
  }

  check(workload: string, claims = {}) {
    const defaults = { order: ["total"], isolation: "strict-serializable", timeoutMs: 5000 };
    return checkRun(this.record, { workload, availability: 0, ...defaults, ...claims } as Any);
  }

  /** "right", or the property that decides, and its sentence. */
  verdict(workload: string, claims = {}): string {
    const { reason } = this.check(workload, claims);
    return reason === null ? "right" : `${reason.property}: ${reason.sentence}`;
  }
}
