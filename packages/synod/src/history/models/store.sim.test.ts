import { describe, expect, test } from 'vitest'
import { recordRealStore } from '../../../test/fixtures/history/store-histories.ts'
import { present } from '../../core/index.ts'
import { check, IncrementalChecker, store } from '../index.ts'
import type { History, HistoryEvent, StoreOperation, StoreResult } from '../index.ts'

// The model `store()`, against which histories are checked, agrees with Synod's real `Store`, and detects wrong
// responses. The two share no code.
//
// `recordRealStore` runs random operations from concurrent clients, and returns their history. With `lostOneIn`, some
// get no response. With `observe`, the history also has each revision's changes, as a watch would see them.

// The checker searches for an order of the operations that explains all responses. `verdict.steps` counts the steps of
// that search, and the option `steps` limits them. The bounds on them below catch a search that has become slow.

/** Returns the history with one event replaced: the last one for which `replace` returns a replacement. */
function tampered(
  history: History<StoreOperation, StoreResult>,
  replace: (event: HistoryEvent<StoreOperation, StoreResult>) => HistoryEvent<StoreOperation, StoreResult> | undefined,
): History<StoreOperation, StoreResult> {
  const replacements = history.events.map(replace)
  const at = replacements.findLastIndex((replacement) => replacement !== undefined)
  const replacement = present(replacements[at], 'the history has an event to replace')
  return { ...history, events: history.events.with(at, replacement) }
}

const seeds = Array.from({ length: 15 }, (_, i) => i + 1)

describe("the real store's histories are linearizable", () => {
  test.each(seeds)('seed %i, no response lost', (seed) => {
    const verdict = check(recordRealStore({ seed, operations: 300, clients: 6 }), store())

    expect(verdict.outcome).toBe('linearizable')
    // At most twelve steps of the search for each operation.
    expect(verdict.steps).toBeLessThan(300 * 12)
  })

  test.each(seeds)('seed %i, every tenth response lost, its revisions observed', (seed) => {
    for (const observe of ['at once', 'at the end'] as const) {
      const verdict = check(recordRealStore({ seed, operations: 300, clients: 6, lostOneIn: 10, observe }), store())
      expect(verdict.outcome).toBe('linearizable')
      // With lost responses, the search may take twice as many steps.
      expect(verdict.steps).toBeLessThan(300 * 24)
    }
  })

  test.each(seeds)('seed %i, every tenth response lost, nothing observed', (seed) => {
    const verdict = check(recordRealStore({ seed, operations: 200, clients: 4, lostOneIn: 10 }), store(), {
      steps: 1_000_000,
    })
    expect(verdict.outcome).toBe('linearizable')
  })

  test('five thousand operations in at most twelve steps each', () => {
    const history = recordRealStore({ seed: 1, operations: 5000, clients: 10, lostOneIn: 50, observe: 'at the end' })

    const verdict = check(history, store())
    expect(verdict.outcome).toBe('linearizable')
    expect(verdict.steps).toBeLessThan(5000 * 12)
  })

  test('the incremental checker agrees', () => {
    for (const seed of seeds.slice(0, 5)) {
      const checker = new IncrementalChecker(store())
      const { events } = recordRealStore({ seed, operations: 200, clients: 4, lostOneIn: 40, observe: 'at once' })
      for (const event of events) checker.feed(event)

      expect(checker.verdict, `seed ${seed}`).toBe('linearizable')
    }
  })
})

function expectNotLinearizable(history: History<StoreOperation, StoreResult>): void {
  expect(check(history, store(), { steps: 1_000_000 }).outcome).toBe('not-linearizable')
}

describe('a history of the real store is not linearizable with one wrong response', () => {
  test.each(seeds)('seed %i: a read of an older revision that claims to be current', (seed) => {
    const history = recordRealStore({ seed, operations: 200, clients: 4 })

    const wrong = tampered(history, (event) => {
      if (event.type !== 'ok' || event.result.type !== 'get' || event.result.kvs.length === 0) return undefined
      // Go back far enough to miss writes that were acknowledged before the read began.
      return { ...event, result: { ...event.result, revision: event.result.revision - 20 } }
    })

    expectNotLinearizable(wrong)
  })

  test.each(seeds)('seed %i: two writes with the same revision', (seed) => {
    const history = recordRealStore({ seed, operations: 200, clients: 4 })

    const wrong = tampered(history, (event) => {
      if (event.type !== 'ok' || event.result.type !== 'put') return undefined
      return { ...event, result: { ...event.result, revision: event.result.revision - 1 } }
    })

    expectNotLinearizable(wrong)
  })

  test('a key with the wrong version', () => {
    const history = recordRealStore({ seed: 1, operations: 200, clients: 4 })

    const wrong = tampered(history, (event) => {
      if (event.type !== 'ok' || event.result.type !== 'get') return undefined
      const [first, ...others] = event.result.kvs
      if (first === undefined) return undefined
      return { ...event, result: { ...event.result, kvs: [{ ...first, version: first.version + 1 }, ...others] } }
    })

    expectNotLinearizable(wrong)
  })
})
