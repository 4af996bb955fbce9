/** The menu of a machine or a link. Time stops while it is open. */

import { button, h } from "../../report/page/elements.ts";
import type { Action } from "../model/actions.ts";
import type { Player } from "./player.ts";

const SCREEN_MARGIN_PX = 8;

const FOCUS_STEPS: Readonly<Record<string, number>> = { ArrowDown: 1, ArrowUp: -1 };

export class ActionMenu {
  /** It is modal, so the time and the scenario that its actions are based on can't change. */
  readonly element = h("dialog", { class: "menu" });
  readonly #player: Player;

  constructor(player: Player) {
    const { element } = this;
    this.#player = player;
    element.addEventListener("click", () => element.close());
    element.addEventListener("close", () => player.isHeld = element.open);
    element.addEventListener("keydown", (event) => this.#moveFocus(event));
    addEventListener("hashchange", () => element.close());
  }

  /** Opens the menu at the element that got the event. */
  open(title: string, actions: readonly Action[], event: Event): void {
    const { element } = this;
    this.#player.isHeld = true;
    element.ariaLabel = title;
    element.replaceChildren(
      h("strong", {}, title),
      ...actions.map((action) => button(action.label, () => this.#player.perform(action))),
      actions.length === 0 ? h("p", {}, "The run is ending. Go back in time to act.") : "",
    );
    element.showModal();
    const { x, y, width, height } = (event.currentTarget as Element).getBoundingClientRect();
    const { clientWidth, clientHeight } = document.documentElement;
    element.style.left = keepOnScreen(x + width / 2, element.offsetWidth, clientWidth);
    element.style.top = keepOnScreen(y + height / 2, element.offsetHeight, clientHeight);
  }

  #moveFocus(event: KeyboardEvent): void {
    const step = FOCUS_STEPS[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const buttons = [...this.element.querySelectorAll("button")];
    const index = buttons.findIndex((each) => each === document.activeElement);
    buttons.at((index + step) % buttons.length)?.focus();
  }
}

function keepOnScreen(position: number, size: number, screenSize: number): string {
  return `${
    Math.max(SCREEN_MARGIN_PX, Math.min(position, screenSize - size - SCREEN_MARGIN_PX))
  }px`;
}
