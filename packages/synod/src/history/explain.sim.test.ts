import { describe, expect, test } from 'vitest'
import { explainViolation } from '../../test/fixtures/history/explain-violation.ts'
import { check, explain, Recorder, register, verdictText } from './index.ts'
import type { KeyValueOperation, Model, RegisterOperation, RegisterResult } from './index.ts'
import { keyValue } from './index.ts'

// A violation of linearizability comes with a readable explanation, which has three main parts:
//
// - The _blocked_ call is the first whose response no order of the calls explains.
// - The _window_ is a minimal set of calls around it that have no valid order, given the states `before` them.
// - The _proof_ is such a set too, but begins from the initial state.
//
// `explainViolation` returns the explanation, and the report that `synod check` prints. A recorder's methods take the
// client, the time, and the operation or its result.

describe('a stale read', () => {
  // The values 1 to 50 are each written and read back. Then a late read returns 7.
  const recorder = new Recorder<RegisterOperation, RegisterResult>('register')
  for (let i = 1; i <= 50; i++) {
    recorder.invoke('writer', 10 * i, { type: 'write', value: i })
    recorder.ok('writer', 10 * i + 5, null)
    recorder.invoke('reader', 10 * i + 6, { type: 'read' })
    recorder.ok('reader', 10 * i + 7, i)
  }
  recorder.invoke('late', 600, { type: 'read' })
  recorder.ok('late', 610, 7)
  const { explanation, text } = explainViolation(recorder.history())

  test("is the only call in the window, which starts from the register's last value", () => {
    expect(explanation.window).toEqual([explanation.blocked])
    // `possible` has the states when the blocked call returned, and `others` counts the calls outside the window.
    expect(explanation).toMatchObject({ blocked: { client: 'late' }, before: ['50'], possible: ['50'], others: 100 })
  })

  test('is proved by an earlier read of a newer value', () => {
    expect(explanation.proof).toMatchObject([
      { client: 'reader', result: 50 },
      { client: 'late', result: 7 },
    ])
  })

  test('is described in the report', () => {
    expect(text).toContain('not linearizable: 101 operations')
    expect(text).toContain('No order explains read → 7 by client late:')
    expect(text).toContain('✗  600   610  late    read → 7')
    expect(text).toContain('Possible states before these operations: 50')
  })
})

test('with too many configurations to track, the explanation starts from the initial state', () => {
  const recorder = new Recorder<KeyValueOperation, string | null>('key-value')
  // A configuration is one way to order the calls so far. Eight concurrent appends have 40,320 orders, each with a
  // state of its own, but at most 10,000 are tracked.
  for (let i = 0; i < 8; i++) recorder.invoke(`c${i}`, 0, { type: 'append', key: 'k', value: `${i}` })
  for (let i = 0; i < 8; i++) recorder.ok(`c${i}`, 1, null)
  recorder.invoke('r', 2, { type: 'get', key: 'k' })
  recorder.ok('r', 3, 'no')
  const verdict = check(recorder.history(), keyValue())
  if (verdict.outcome !== 'not-linearizable') throw new Error(verdict.outcome)

  const explanation = explain(verdict, keyValue())

  expect(explanation.window).toContainEqual(explanation.blocked)
  // The key starts as the empty string. The states at the blocked call's response are not known.
  expect(explanation).toMatchObject({ before: ['""'], possible: [] })
})

test('a long window shows only its last fifty operations', () => {
  // Take the explanation of a single impossible read, and replace its window with 60 copies of that read.
  const recorder = new Recorder<RegisterOperation, RegisterResult>('register')
  recorder.invoke('a', 0, { type: 'read' })
  recorder.ok('a', 1, 1)
  const { explanation } = explainViolation(recorder.history())
  const verdict = check(recorder.history(), register(0))
  const window = Array.from({ length: 60 }, (_, i) => ({ ...explanation.blocked, invoked: i, returned: i + 0.5 }))

  const text = verdictText(verdict, register(0) as Model<unknown, unknown, unknown>, { ...explanation, window })

  // One mention is in the headline.
  expect(text.match(/read → 1/g)).toHaveLength(1 + 50)
  expect(text).toContain('… 10 earlier operations')
  expect(text).toContain('59    59.5  a       read → 1')
})
