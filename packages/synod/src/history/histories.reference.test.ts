import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, inject, test } from 'vitest'
import { present } from '../core/index.ts'
import { check, IncrementalChecker, modelOf, parseHistories, parseHistory } from './index.ts'
import type { History } from './index.ts'

// There are two checkers of linearizability. `check` searches a complete history, and `IncrementalChecker` is fed one
// event at a time.
//
// Goal: both reproduce published verdicts, and the search stays within a budget of steps. Method: three sets of
// histories from the tests of Porcupine, another checker:
//
// - 102 logs of a compare-and-set register, from Jepsen's tests of etcd 2.0.
// - 6 histories of a key-value store with append, with 1, 10 and 50 clients.
// - 9 small cases.

declare module 'vitest' {
  export interface ProvidedContext {
    /** The folder of each set of published data, by its name. */
    readonly published: Readonly<Record<string, string>>
  }
}

const folder = inject('published')['histories'] ?? ''

interface Expected {
  readonly name: string
  readonly history: History
  readonly verdict: string
}

function read(...path: string[]): string {
  return readFileSync(join(folder, ...path), 'utf8')
}

// Each line of this file has a log's name and its verdict.
const jepsen: Expected[] = read('jepsen-etcd', 'expected.tsv')
  .split('\n')
  .flatMap((line) => {
    const [name = '', verdict = ''] = line.split('\t')
    return name.endsWith('.log') ? [{ name, history: parseHistory(read('jepsen-etcd', name)), verdict }] : []
  })

// A file's name gives its verdict, as in `c10-ok.txt` for 10 clients.
const keyValues: Expected[] = readdirSync(join(folder, 'linearizability'))
  .filter((name) => name.endsWith('.txt'))
  .map((name) => {
    const verdict = name.endsWith('-ok.txt') ? 'linearizable' : 'not-linearizable'
    return { name, history: parseHistory(read('linearizability', name)), verdict }
  })

// One file holds all small cases. `parseHistories` does not return their verdicts, so the file is also read as JSON.
const smallCasesText = read('porcupine-cases', 'cases.json')
const smallVerdicts = JSON.parse(smallCasesText) as { name: string; linearizable: boolean }[]
const smallCases: Expected[] = parseHistories(smallCasesText).map((history, i) => ({
  name: history.name ?? '',
  history,
  verdict: smallVerdicts[i]?.linearizable === true ? 'linearizable' : 'not-linearizable',
}))

const all = [...jepsen, ...keyValues, ...smallCases]

function historyNamed(wanted: string): History {
  const found = all.find(({ name }) => name === wanted)
  return present(found, `${wanted} exists`).history
}

test('all 102 + 6 + 9 histories are there', () => {
  expect(jepsen).toHaveLength(102)
  expect(keyValues).toHaveLength(6)
  expect(smallCases).toHaveLength(9)
  expect(jepsen.filter(({ verdict }) => verdict === 'linearizable')).toHaveLength(23)
})

describe('the search checks', () => {
  test.each(all)('$name: $verdict', ({ history, verdict }) => {
    expect(check(history, modelOf(history)).outcome).toBe(verdict)
  })

  test('all of them in at most five million steps', () => {
    const steps = all.map(({ history }) => check(history, modelOf(history)).steps)

    expect(steps.reduce((sum, count) => sum + count, 0)).toBeLessThanOrEqual(5_000_000)
  })

  test('the violation among 50 clients in at most 100,000 steps', () => {
    const history = historyNamed('c50-bad.txt')

    expect(check(history, modelOf(history)).steps).toBeLessThanOrEqual(100_000)
  })
})

/** Feeds the events one by one, and expects each verdict to be that of the search on the events so far. */
function expectAgreementAfterEachEvent(name: string, history: History): void {
  const checker = new IncrementalChecker(modelOf(history))
  for (const [i, event] of history.events.entries()) {
    const verdict = checker.feed(event)
    const prefix = { ...history, events: history.events.slice(0, i + 1) }
    expect(verdict, `${name}, event ${i + 1}`).toBe(check(prefix, modelOf(history)).outcome)
  }
}

describe('the incremental checker agrees', () => {
  // The checker keeps every _configuration_, which is one way in which the events so far may have taken effect. With
  // fifty clients that append to the same keys there are too many, and the verdict may be "unknown".
  const tooLarge = new Set(['c50-ok.txt', 'c50-bad.txt'])

  test.each(all.filter(({ name }) => !tooLarge.has(name)))('on $name: $verdict', ({ history, verdict }) => {
    const checker = new IncrementalChecker(modelOf(history))
    for (const event of history.events) checker.feed(event)

    expect(checker.verdict).toBe(verdict)
  })

  test.each(all.filter(({ name }) => tooLarge.has(name)))(
    'on $name, unless it reaches its limit',
    ({ history, verdict }) => {
      const configurationsMax = 1000
      const checker = new IncrementalChecker(modelOf(history), configurationsMax)
      for (const event of history.events) checker.feed(event)

      expect([verdict, 'unknown']).toContain(checker.verdict)
    },
  )

  test('after each event of the small cases', () => {
    for (const { name, history } of smallCases) expectAgreementAfterEachEvent(name, history)
  })

  test('after each event of a non-linearizable history', () => {
    expectAgreementAfterEachEvent('etcd_000.log', historyNamed('etcd_000.log'))
  })
})
