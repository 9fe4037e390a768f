/**
 * Builds the page's elements. Strings become text nodes and are never parsed, so a key named `<script>` is only a name.
 */

export type Content = Node | string

export interface Column<Row> {
  readonly title: string
  /**
   * Classes of style.css: `number`, `text` (it wraps), `address` (it wraps on a phone), and `extra`, `minor` and
   * `wide` (ever smaller screens drop it).
   */
  readonly style?: string
  readonly cell: (row: Row) => Content | readonly Content[]
}

export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  className: string,
  ...content: readonly Content[]
): HTMLElementTagNameMap[Tag] {
  const made = document.createElement(tag)
  if (className !== '') made.className = className
  made.append(...content)
  return made
}

/** A message of kv, with each `command` in backticks shown as code. */
export function prose(text: string): Content[] {
  return text.split(/`([^`]+)`/).map((part, i) => (i % 2 === 0 ? part : element('code', 'inline', part)))
}

export function byId(id: string): HTMLElement {
  return document.getElementById(id)!
}

/** If `rows` is a string, it is shown as the reason why there are none. `ifEmpty` is shown for an empty list. */
export function table<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[] | string,
  ifEmpty: string,
): HTMLElement {
  if (typeof rows === 'string' || rows.length === 0)
    return element('p', 'muted', ...prose(typeof rows === 'string' ? rows : ifEmpty))
  const head = element('tr', '', ...columns.map(({title, style = ''}) => element('th', style, title)))
  const lines = rows.map((row) =>
    element('tr', '', ...columns.map(({style = '', cell}) => element('td', style, ...[cell(row)].flat()))),
  )
  return element('table', '', element('thead', '', head), element('tbody', '', ...lines))
}

/** Replaces the children of an element, unless they are the same: a selection in them must survive the next frame. */
export function show(id: string, ...content: readonly Content[]): void {
  const target = byId(id)
  const fresh = target.cloneNode() as HTMLElement
  fresh.append(...content)
  if (!fresh.isEqualNode(target)) target.replaceChildren(...fresh.childNodes)
}

/** A colour of style.css, for a canvas. */
export function themeColour(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`)
}
