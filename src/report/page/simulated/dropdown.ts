/** A labelled drop-down list. */

import { h } from "../elements.ts";

/** A drop-down list. Its value is the index of the selected item. */
export interface Dropdown {
  readonly element: HTMLElement;
  /** Null if nothing is selected. */
  readonly value: number | null;
  /** Selects an item and calls the change listener. */
  select(value: number): void;
}

/** Creates a drop-down list. `emptyText` labels the item that selects nothing. */
export function createDropdown(
  label: string,
  emptyText: string,
  itemTexts: readonly string[],
  onChange: () => void,
): Dropdown {
  const select = h(
    "select",
    { onchange: onChange },
    h("option", { value: "" }, emptyText),
    ...itemTexts.map((text, i) => h("option", { value: i }, text)),
  );
  return {
    element: h("label", { class: "choice" }, `${label} `, select),
    get value() {
      return select.value === "" ? null : Number(select.value);
    },
    select(value) {
      select.value = String(value);
      onChange();
    },
  };
}
