/** Creates DOM elements. */

/**
 * An attribute's value. `true` sets an attribute without a value, and `false` and `null` omit the
 * attribute. A function is added as an event listener: the attribute `onclick` listens for `click`.
 */
export type AttributeValue = string | number | boolean | null | ((event: Event) => void);

/** A child of an element; null adds nothing. */
export type Child = Node | string | null;

/** Creates an element: `h("a", { href: "#made" }, "Reproduce this")`. */
export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Readonly<Record<string, AttributeValue>> = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) setAttribute(element, name, value);
  for (const child of children) if (child !== null) element.append(child);
  return element;
}

function setAttribute(element: HTMLElement, name: string, value: AttributeValue): void {
  if (typeof value === "function") element.addEventListener(name.slice("on".length), value);
  else if (value === true) element.setAttribute(name, "");
  else if (value !== false && value !== null) element.setAttribute(name, String(value));
}

const SVG_NAMESPACE = "http://www.w3.org/2000/svg";

export function svgElement(
  tag: string,
  attributes: Readonly<Record<string, string | number | boolean>>,
  ...children: readonly (Node | string)[]
): SVGElement {
  const element = document.createElementNS(SVG_NAMESPACE, tag) as SVGElement;
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children);
  return element;
}

export function button(text: string, onclick: () => void): HTMLButtonElement {
  return h("button", { type: "button", onclick }, text);
}

/** Creates a button whose text is a symbol or too short. `label` says what it does. */
export function labelledButton(
  text: string,
  label: string,
  onclick: () => void,
): HTMLButtonElement {
  return h("button", { type: "button", "aria-label": label, title: label, onclick }, text);
}

/** Creates a button that looks like a link. */
export function linkButton(text: string, onclick: () => void): HTMLButtonElement {
  return h("button", { type: "button", class: "link", onclick }, text);
}

/** Creates a section of the page with its heading. `id` is the anchor for links to the section. */
export function sectionElement(
  id: string,
  title: string,
  ...children: readonly Child[]
): HTMLElement {
  const heading = h("h2", { id: `${id}-headline` }, title);
  return h("section", { id, "aria-labelledby": heading.id }, heading, ...children);
}

/** Creates a box that scrolls if its content is too large. It takes the focus, for the arrow keys. */
export function scrollBox(label: string, content: Child, className = ""): HTMLElement {
  const attributes = {
    class: `scroll ${className}`,
    tabindex: 0,
    role: "group",
    "aria-label": label,
  };
  return h("div", attributes, content);
}

/** Creates the head of a table from the titles of its columns. */
export function tableHead(titles: readonly string[]): HTMLTableSectionElement {
  return h("thead", {}, h("tr", {}, ...titles.map((title) => h("th", { scope: "col" }, title))));
}

/** Creates a row of a table, whose first cell is its header. */
export function tableRow(header: Child, cells: readonly Child[]): HTMLTableRowElement {
  const dataCells = cells.map((cell) => h("td", {}, cell));
  return h("tr", {}, h("th", { scope: "row" }, header), ...dataCells);
}

/** Creates a table with a caption that only screen readers get. */
export function captionedTable(
  className: string,
  caption: string,
  ...sections: readonly HTMLElement[]
): HTMLTableElement {
  const captionElement = h("caption", { class: "visually-hidden" }, caption);
  return h("table", { class: className }, captionElement, ...sections);
}

/** What each key does, by the key's name. */
export type KeyActions = Readonly<Record<string, () => void>>;

/** Runs the action of a pressed key, if it has one. The browser keeps its own shortcuts. */
export function runKeyAction(event: KeyboardEvent, actions: KeyActions): void {
  const action = actions[event.key];
  if (action === undefined || event.ctrlKey || event.altKey || event.metaKey) return;
  event.preventDefault();
  action();
}

/** Calls back once, when the element is in the document and has a size, so that it can scroll. */
export function whenLaidOut(element: HTMLElement, callback: () => void): void {
  const observer = new ResizeObserver(() => {
    if (element.clientWidth === 0) return;
    observer.disconnect();
    callback();
  });
  observer.observe(element);
}
