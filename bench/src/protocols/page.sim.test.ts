import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { detectors, lockStep, logEngines, singleDecision, pbft } from './contenders.ts'
import { tableOf, valueOf, type Row } from './page.ts'

// docs/learn/protocols.md has tables of formulas for each protocol's cost and fault tolerance, in terms of the cluster
// size n. These tests compare them with counts from simulations. Columns such as "n = 5" hold example message counts.
//
// A measured cost has the message delays and disk syncs until the participant that was `asked` knows the decision, and
// until `all` do. `decidesWithout(n, k)` tells whether n participants still decide if k of them have crashed.

const page = readFileSync(join(import.meta.dirname, '../../../docs/learn/protocols.md'), 'utf8')
const sizes = [2, 3, 4, 5, 6, 7]

function cell(row: Row, column: string): string {
  const text = row[column]
  if (text === undefined) throw new Error(`there is no column ${column}`)
  return text
}

/** The value of a column's formula for each size. */
function documented(row: Row, column: string): number[] {
  return sizes.map((n) => valueOf(cell(row, column), n))
}

/** Returns the row's example message counts, each with its cluster size. */
function examples(row: Row): { n: number; messages: number }[] {
  return Object.entries(row).flatMap(([column, text]) => {
    const [, n] = /^n = (\d+)$/.exec(column) ?? []
    return n === undefined ? [] : [{ n: Number(n), messages: Number(text) }]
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
    for (const { n, messages } of examples(row)) expect(cost(n).messages, `n = ${n}`).toBe(messages)
    expect(examples(row)).not.toEqual([])
  })
})

describe('a log', () => {
  const rows = tableOf(page, 'A log')

  test.each(Object.entries(logEngines))('%s costs what the page says', (_, { costs }) => {
    // The table has a row for each kind of operation, and it applies to every engine.
    const measured = sizes.map((n) => costs(n))
    expect([...rows.keys()]).toEqual(Object.keys(measured[0] ?? {}))

    for (const [operation, row] of rows) {
      const bySize = measured.flatMap((byOperation) => byOperation[operation] ?? [])
      expect(bySize.map(({ messages }) => messages)).toEqual(documented(row, 'messages'))
      expect(bySize.map(({ steps }) => steps.delays)).toEqual(documented(row, 'delays'))
      expect(bySize.map(({ steps }) => steps.syncs)).toEqual(documented(row, 'syncs'))
      for (const { n, messages } of examples(row)) expect(costs(n)[operation]?.messages, `n = ${n}`).toBe(messages)
    }
  })
})

describe('PBFT', () => {
  const pbftSizes = sizes.filter((n) => n >= 4)

  test.each(pbftSizes)('with %i replicas, it costs what the page says', (n) => {
    const row = tableOf(page, 'A Byzantine log').get('PBFT') ?? {}
    const { messages, asked, all } = pbft.cost(n)

    expect(messages).toBe(valueOf(cell(row, 'messages'), n))
    expect(asked.delays).toBe(valueOf(cell(row, 'delays'), n))
    expect(all.syncs).toBe(valueOf(cell(row, 'syncs'), n))
  })

  test.each(pbftSizes)('with %i replicas, it decides only while a quorum is left', (n) => {
    const row = tableOf(page, 'Fault tolerance').get('PBFT') ?? {}
    const f = valueOf(cell(row, 'f'), n)
    // A quorum has more than (n + f) / 2 replicas. With n = 6, that tolerates two crashes, although f is 1.
    const crashesMax = Math.floor((n - f - 1) / 2)

    expect(pbft.decidesWithout(n, crashesMax)).toBe(true)
    expect(pbft.decidesWithout(n, crashesMax + 1)).toBe(false)
  })
})

describe('synchronous rounds', () => {
  const rows = tableOf(page, 'Synchronous rounds')

  test('each algorithm has its row', () => {
    expect([...rows.keys()]).toEqual(Object.keys(lockStep))
  })

  test.each(Object.entries(lockStep))('%s costs what the page says', (name, { least: sizeMin, cost }) => {
    const row = rows.get(name) ?? {}
    const costs = new Map(sizes.filter((n) => n >= sizeMin).map((n) => [n, cost(n)]))
    for (const [n, { messages, rounds }] of costs) {
      expect(messages, `n = ${n}`).toBe(valueOf(cell(row, 'messages'), n))
      expect(rounds, `n = ${n}`).toBe(Number(cell(row, 'rounds')))
    }

    for (const { n, messages } of examples(row).filter(({ n }) => n >= sizeMin)) {
      const measured = costs.get(n) ?? cost(n)
      expect(measured.messages, `n = ${n}`).toBe(messages)
    }
  })
})

describe('failure detectors', () => {
  const rows = tableOf(page, 'Failure detectors')

  test('each detector has a row', () => {
    expect([...rows.keys()]).toEqual(Object.keys(detectors))
  })

  test.each(Object.entries(detectors))('%s sends the documented number of messages', (name, countMessages) => {
    const row = rows.get(name) ?? {}
    expect(sizes.map((n) => countMessages(n))).toEqual(documented(row, 'messages per interval'))
    for (const { n, messages } of examples(row)) expect(countMessages(n), `n = ${n}`).toBe(messages)
  })
})

describe('fault tolerance', () => {
  const rows = tableOf(page, 'Fault tolerance')

  test.each(Object.entries({ ...singleDecision, ...logEngines }))(
    '%s tolerates exactly the documented number of crashes',
    (name, { decidesWithout }) => {
      // A name such as "protocol, variant" may share the row of its protocol.
      const [protocol = name] = name.split(',')
      const row = rows.get(name) ?? rows.get(protocol) ?? {}
      for (const n of sizes) {
        const f = valueOf(cell(row, 'f'), n)
        expect(decidesWithout(n, f), `n = ${n}`).toBe(true)
        if (f + 1 < n) expect(decidesWithout(n, f + 1), `n = ${n}`).toBe(false)
      }
    },
  )
})
