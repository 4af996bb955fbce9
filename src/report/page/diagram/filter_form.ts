/** The form that filters processes and messages. */

import { MessageFilter } from "../../model/message_filter.ts";
import { button, h } from "../elements.ts";

export interface Filter {
  readonly hiddenProcesses: ReadonlySet<number>;
  readonly messages: MessageFilter;
}

export const NO_FILTER: Filter = { hiddenProcesses: new Set(), messages: MessageFilter.ALL };

/** The processes and messages to choose from. */
export interface FilterChoices {
  /** The display names of the processes, and their names in the data. */
  readonly labels: readonly string[];
  readonly names: readonly string[];
  /** Whether the sender has any message in the range. */
  hasMessages(sender: number, first: number, last: number): boolean;
}

export class FilterForm {
  readonly element: HTMLElement;
  readonly #processCheckboxes = h("div", { class: "diagram-processes" });
  readonly #messagesInput: HTMLInputElement;
  readonly #error = h("span", { class: "alarm", role: "alert", id: "diagram-filter-error" });
  readonly #onChange: (filter: Filter) => void;
  #choices: FilterChoices = { labels: [], names: [], hasMessages: () => true };
  #filter = NO_FILTER;

  constructor(onChange: (filter: Filter) => void) {
    this.#onChange = onChange;
    this.#messagesInput = h("input", {
      type: "text",
      placeholder: "all",
      size: 16,
      spellcheck: "false",
      autocomplete: "off",
      "aria-describedby": "diagram-filter-help diagram-filter-error",
      oninput: () => this.#applyMessagesInput(),
    });
    this.element = h(
      "details",
      { class: "diagram-filter" },
      h("summary", {}, "Filter"),
      h(
        "div",
        { class: "diagram-filter-parts" },
        h(
          "fieldset",
          {},
          h("legend", {}, "Processes"),
          this.#processCheckboxes,
          this.#createButtons(),
        ),
        h(
          "p",
          {},
          h("label", {}, "Messages ", this.#messagesInput),
          " ",
          h(
            "span",
            { id: "diagram-filter-help", class: "muted" },
            "2:17 is message 17 of process 2, 2:10-20 a range, 2 all its messages; separate " +
              "several with commas",
          ),
          " ",
          this.#error,
        ),
      ),
    );
  }

  /** Sets up the form for a run, with `filter` as its initial state. */
  setChoices(choices: FilterChoices, filter = NO_FILTER): void {
    this.#choices = choices;
    this.set(filter);
  }

  /** Changes the filter without notifying the listener. */
  set(filter: Filter): void {
    this.#filter = filter;
    this.#messagesInput.value = filter.messages.text;
    this.#showError(null);
    this.#processCheckboxes.replaceChildren(
      ...this.#choices.labels.map((label, p) => this.#createCheckbox(label, p)),
    );
  }

  get filter(): Filter {
    return this.#filter;
  }

  #createCheckbox(label: string, process: number): HTMLElement {
    const checkbox = h("input", {
      type: "checkbox",
      checked: !this.#filter.hiddenProcesses.has(process),
      onchange: () => {
        const hidden = new Set(this.#filter.hiddenProcesses);
        if (checkbox.checked) hidden.delete(process);
        else hidden.add(process);
        this.#setHiddenProcesses(hidden);
      },
    });
    return h("label", {}, checkbox, ` ${label}`);
  }

  #createButtons(): HTMLElement {
    return h(
      "span",
      {},
      button("All", () => this.#setHiddenProcesses(new Set())),
      " ",
      button("None", () => this.#setHiddenProcesses(new Set(this.#choices.labels.keys()))),
    );
  }

  #setHiddenProcesses(hiddenProcesses: ReadonlySet<number>): void {
    this.#filter = { ...this.#filter, hiddenProcesses };
    this.#processCheckboxes.querySelectorAll("input").forEach((checkbox, process) => {
      checkbox.checked = !hiddenProcesses.has(process);
    });
    this.#onChange(this.#filter);
  }

  #applyMessagesInput(): void {
    try {
      const { names, hasMessages } = this.#choices;
      const messages = MessageFilter.parse(this.#messagesInput.value, names, hasMessages);
      this.#filter = { ...this.#filter, messages };
      this.#showError(null);
      this.#onChange(this.#filter);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.#showError(error.message);
    }
  }

  #showError(reason: string | null): void {
    this.#error.textContent = reason === null ? "" : `${reason}.`;
    this.#messagesInput.setAttribute("aria-invalid", String(reason !== null));
  }
}
