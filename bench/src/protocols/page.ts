// Reads the tables and formulas in docs/learn/protocols.md, which page.sim.test.ts compares with simulations.

/** One row of a table, by the names of its columns. */
export type Row = Readonly<Record<string, string>>

/** The first table after a heading, by the text in its first column. */
export function tableOf(page: string, heading: string): ReadonlyMap<string, Row> {
  const section = page.slice(page.indexOf(`## ${heading}\n`)).split(/\n## /, 1)[0] ?? ''
  const [head, , ...lines] = section.split('\n').filter((line) => line.startsWith('|'))
  const columns = cellsOf(head ?? '')
  return new Map(
    lines.map((line) => {
      const cells = cellsOf(line)
      return [cells[0] ?? '', Object.fromEntries(columns.map((column, i) => [column, cells[i] ?? '']))]
    }),
  )
}

function cellsOf(line: string): string[] {
  return line
    .split('|')
    .slice(1, -1)
    .map((cell) => cell.trim())
}

/**
 * The value of a formula in common notation: `3n(n − 1)`, `n²`, `⌊(n − 1)/2⌋`. It supports only n, integers, sums,
 * products, squares and quotients that are rounded down.
 */
export function valueOf(formula: string, n: number): number {
  const tokens = formula.match(/\d+|\S/g) ?? []
  let at = 0

  // A recursive descent parser. Each function evaluates one level of precedence, from the lowest to the highest.
  const take = (token: string): void => {
    if (tokens[at++] !== token) throw new Error(`${formula}: ${token} is missing at ${at}`)
  }

  const sum = (): number => {
    let value = product()
    while (tokens[at] === '+' || tokens[at] === '−') value += tokens[at++] === '+' ? product() : -product()
    return value
  }

  const product = (): number => {
    let value = square()
    while (/^[n(⌊\d]$|^\d+$/.test(tokens[at] ?? '')) value *= square()
    return value
  }

  const square = (): number => {
    const value = factor()
    if (tokens[at] !== '²') return value
    at++
    return value * value
  }

  const factor = (): number => {
    const token = tokens[at++] ?? ''
    if (token === 'n') return n
    if (token === '(') {
      const value = sum()
      take(')')
      return value
    }
    if (token === '⌊') {
      const value = sum()
      take('/')
      const divisor = factor()
      take('⌋')
      return Math.floor(value / divisor)
    }
    if (!/^\d+$/.test(token)) throw new Error(`${formula}: unexpected ${token}`)
    return Number(token)
  }

  const value = sum()
  if (at < tokens.length) throw new Error(`${formula}: unexpected ${tokens[at] ?? ''}`)
  return value
}
