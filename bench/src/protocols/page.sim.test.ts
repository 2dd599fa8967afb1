import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { detectors, lockStep, logEngines, singleDecision, pbft } from './contenders.ts'
import { tableOf, valueOf, type Row } from './page.ts'

// docs/learn/protocols.md has formulas for the cost of each protocol without faults. They are compared with counts from a
// simulated world for each cluster size up to this one. The page's plain numbers are those of one such size.

const largest = 7
const page = readFileSync(join(import.meta.dirname, '../../../docs/learn/protocols.md'), 'utf8')
const sizes = Array.from({ length: largest - 1 }, (_, i) => i + 2)

function cell(row: Row, column: string): string {
  const text = row[column]
  if (text === undefined) throw new Error(`there is no column ${column}`)
  return text
}

/** The value of a column's formula for each size. */
function documented(row: Row, column: string): number[] {
  return sizes.map((n) => valueOf(cell(row, column), n))
}

/** Returns the row's example values, each with its cluster size. */
function examples(row: Row): (readonly [n: number, value: number])[] {
  return Object.entries(row).flatMap(([column, text]) => {
    const [, n] = /^n = (\d+)$/.exec(column) ?? []
    return n === undefined ? [] : [[Number(n), Number(text)] as const]
  })
}

describe('one decision', () => {
  const rows = tableOf(page, 'One decision')

  test('each protocol that decides once has its row', () => {
    expect([...rows.keys()]).toEqual(Object.keys(singleDecision))
  })

  test.each(Object.entries(singleDecision))('%s costs what the page says', (name, { cost }) => {
    const row = rows.get(name) ?? {}
    const costs = sizes.map((n) => cost(n))

    expect(costs.map(({ messages }) => messages)).toEqual(documented(row, 'messages'))
    expect(costs.map(({ asked }) => asked.delays)).toEqual(documented(row, 'delays'))
    expect(costs.map(({ all }) => all.delays)).toEqual(documented(row, 'until all know'))
    expect(costs.map(({ all }) => all.syncs)).toEqual(documented(row, 'syncs'))
    expect(examples(row)).toEqual(examples(row).map(([n]) => [n, cost(n).messages]))
    expect(examples(row)).not.toEqual([])
  })
})

describe('a log', () => {
  const rows = tableOf(page, 'A log')

  test.each(Object.entries(logEngines))('%s costs what the page says', (_, { costs }) => {
    const measured = sizes.map((n) => costs(n))
    expect([...rows.keys()]).toEqual(Object.keys(measured[0] ?? {}))

    for (const [what, row] of rows) {
      const ofOperation = measured.flatMap((byOperation) => byOperation[what] ?? [])
      expect(ofOperation.map(({ messages }) => messages)).toEqual(documented(row, 'messages'))
      expect(ofOperation.map(({ steps }) => steps.delays)).toEqual(documented(row, 'delays'))
      expect(ofOperation.map(({ steps }) => steps.syncs)).toEqual(documented(row, 'syncs'))
      expect(examples(row)).toEqual(examples(row).map(([n]) => [n, costs(n)[what]?.messages]))
    }
  })
})

test('PBFT has the documented cost and fault tolerance', () => {
  const row = tableOf(page, 'A Byzantine log').get('PBFT') ?? {}
  const survived = tableOf(page, 'Fault tolerance').get('PBFT') ?? {}
  for (const n of sizes.filter((size) => size >= 4)) {
    const { messages, asked, all } = pbft.cost(n)
    const expected = ['messages', 'delays', 'syncs'].map((column) => valueOf(cell(row, column), n))
    expect([n, messages, asked.delays, all.syncs]).toEqual([n, ...expected])

    // A decision needs a quorum. With n = 6, that tolerates two crashed replicas, but only one Byzantine replica.
    const f = valueOf(cell(survived, 'f'), n)
    const silent = Math.floor((n - f - 1) / 2)
    expect([n, pbft.decidesWithout(n, silent), pbft.decidesWithout(n, silent + 1)]).toEqual([n, true, false])
  }
})

describe('synchronous rounds', () => {
  const rows = tableOf(page, 'Synchronous rounds')

  test('each algorithm has its row', () => {
    expect([...rows.keys()]).toEqual(Object.keys(lockStep))
  })

  test.each(Object.entries(lockStep))('%s costs what the page says', (name, { least, cost }) => {
    const row = rows.get(name) ?? {}
    const costs = new Map(sizes.filter((n) => n >= least).map((n) => [n, cost(n)]))
    for (const [n, { messages, rounds }] of costs)
      expect([n, messages, rounds]).toEqual([n, valueOf(cell(row, 'messages'), n), Number(cell(row, 'rounds'))])

    const written = examples(row).filter(([n]) => n >= least)
    expect(written).toEqual(written.map(([n]) => [n, (costs.get(n) ?? cost(n)).messages]))
  })
})

describe('failure detectors', () => {
  const rows = tableOf(page, 'Failure detectors')

  test('each detector has a row', () => {
    expect([...rows.keys()]).toEqual(Object.keys(detectors))
  })

  test.each(Object.entries(detectors))('%s sends the documented number of messages', (name, messages) => {
    const row = rows.get(name) ?? {}
    expect(sizes.map((n) => messages(n))).toEqual(documented(row, 'messages per interval'))
    expect(examples(row)).toEqual(examples(row).map(([n]) => [n, messages(n)]))
  })
})

describe('fault tolerance', () => {
  const rows = tableOf(page, 'Fault tolerance')

  test.each(Object.entries({ ...singleDecision, ...logEngines }))(
    '%s tolerates exactly the documented number of crashes',
    (name, { decidesWithout }) => {
      const row = rows.get(name) ?? rows.get(name.split(',')[0] ?? '') ?? {}
      for (const n of sizes) {
        const survived = valueOf(cell(row, 'f'), n)
        expect([n, decidesWithout(n, survived)]).toEqual([n, true])
        if (survived + 1 < n) expect([n, decidesWithout(n, survived + 1)]).toEqual([n, false])
      }
    },
  )
})

test('formulas are evaluated as mathematical notation', () => {
  const formulas = ['3n(n − 1)', 'n²(n − 1)', '(n − 1)(n + 3)', '5(n − 1) + 1', '⌊(n − 1)/2⌋', '2n', '12']
  expect(formulas.map((formula) => valueOf(formula, 4))).toEqual([36, 48, 21, 16, 1, 8, 12])
  expect(() => valueOf('n − x', 4)).toThrow('n − x: unexpected x')
  expect(() => valueOf('n)', 4)).toThrow('n): unexpected )')
})
