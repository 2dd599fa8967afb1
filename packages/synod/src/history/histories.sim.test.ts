import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { check, IncrementalChecker, modelOf, parseHistory } from './index.ts'
import type { History } from './index.ts'

// Goal: both linearizability checkers, the search (`check`) and the incremental one, give the right verdict on hundreds
// of operations, and the search stays within its step budget. Method: recorded clients, with and without one stale
// read. `npm run reference` adds the histories of Porcupine and Jepsen.

const folder = join(import.meta.dirname, '../../testdata/histories')

function read(name: string): History {
  return parseHistory(readFileSync(join(folder, name), 'utf8'))
}

describe.each([
  { name: 'register-right.jsonl', verdict: 'linearizable', steps: 1_000 },
  { name: 'register-stale-read.jsonl', verdict: 'not-linearizable', steps: 1_000 },
  { name: 'appends-right.jsonl', verdict: 'linearizable', steps: 200_000 },
  { name: 'appends-stale-read.jsonl', verdict: 'not-linearizable', steps: 10_000 },
])('$name: $verdict', ({ name, verdict, steps }) => {
  const history = read(name)

  test(`by the search, in at most ${steps} steps`, () => {
    const found = check(history, modelOf(history))

    expect(found.outcome).toBe(verdict)
    expect(found.steps).toBeLessThanOrEqual(steps)
  })

  test('by the incremental checker, unless it reaches its limit', () => {
    const configurationsMax = 10_000
    const checker = new IncrementalChecker(modelOf(history), configurationsMax)
    for (const event of history.events) checker.feed(event)

    // The correct history of concurrent appends needs more configurations than the limit allows.
    const reachesLimit = name === 'appends-right.jsonl'
    expect(checker.verdict).toBe(reachesLimit ? 'unknown' : verdict)
  })
})

test.each(['register-right.jsonl', 'register-stale-read.jsonl'])('%s: both agree after each event', (name) => {
  const history = read(name)
  const checker = new IncrementalChecker(modelOf(history))

  for (const [i, event] of history.events.entries()) {
    const prefix = { ...history, events: history.events.slice(0, i + 1) }
    expect(checker.feed(event), `event ${i + 1}`).toBe(check(prefix, modelOf(history)).outcome)
  }
})
