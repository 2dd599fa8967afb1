import type { MarkdownRenderer } from 'vitepress'

// A phone is too narrow for columns with long names in them. There, each row of a table becomes a block with one cell
// below the other, and a cell shows the heading of its column.

type Token = ReturnType<MarkdownRenderer['parse']>[number]

export const tableStyles: string = `@media (max-width: 640px) {
  .vp-doc table thead, .vp-doc table td:empty { display: none }
  .vp-doc table :is(tbody, tr, td) { display: block }
  .vp-doc table tr { padding: 8px }
  .vp-doc table td { padding: 2px 0; border: none; text-align: left !important; overflow-wrap: anywhere }
  .vp-doc table td:first-child { font-weight: 600 }
  .vp-doc table td[data-heading]::before { content: attr(data-heading) ': '; color: var(--vp-c-text-2) }
}`

/** Gives each cell the heading of its column as the attribute `data-heading`, except where the column has none. */
export function labelTableCells(tokens: readonly Token[]): void {
  let headings: string[] = []
  let column = 0

  for (const [index, token] of tokens.entries()) {
    if (token.type === 'table_open') headings = []
    if (token.type === 'tr_open') column = 0
    if (token.type === 'th_open') headings.push(textOf(tokens[index + 1]))
    if (token.type !== 'td_open') continue

    // The first cell is the title of its block.
    const heading = column === 0 ? '' : (headings[column] ?? '')
    if (heading !== '') token.attrSet('data-heading', heading)
    column++
  }
}

function textOf(inline: Token | undefined): string {
  const parts = inline?.children ?? []
  return parts.map(({ content }) => content).join('')
}
