import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { check, draw, explain, modelOf, parseHistory, Recorder, register, verdictText } from './index.ts'
import type {
  Call,
  Explanation,
  History,
  KeyValueOperation,
  Model,
  RegisterOperation,
  RegisterResult,
  StoreOperation,
  StoreResult,
} from './index.ts'
import { keyValue } from './index.ts'
import { Meter } from './limits.ts'
import { arrange } from './problem.ts'
import { Search } from './search.ts'

// Goal: a violation of linearizability comes with a readable explanation. Method: small histories, and recorded ones
// with a stale read. An explanation has three main parts:
//
// - The _blocked_ call is the first whose response no order of the calls explains.
// - The _window_ is a minimal set of calls around it that have no valid order, given the states `before` them.
// - The _proof_ is such a set too, but begins from the initial state.
//
// A recorder's methods take the client, the time, and the operation or its result.

const folder = join(import.meta.dirname, '../../testdata/histories')

function readHistory(name: string): History {
  return parseHistory(readFileSync(join(folder, name), 'utf8'))
}

/**
 * Checks a history that must not be linearizable. Returns the explanation, and the report that `synod check` prints.
 */
function explained(history: History): { explanation: Explanation; text: string } {
  const model = modelOf(history)
  const verdict = check(history, model)
  if (verdict.outcome !== 'not-linearizable') throw new Error(`the history is ${verdict.outcome}`)
  const explanation = explain(verdict, model)
  return { explanation, text: verdictText(verdict, model, explanation) }
}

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
  const { explanation, text } = explained(recorder.history())

  test("is the only call in the window, which starts from the register's last value", () => {
    expect(explanation.window).toEqual([explanation.blocked])
    // `possible` has the states when the blocked call returned, and `others` counts the calls outside the window.
    expect(explanation).toMatchObject({ blocked: { client: 'late' }, before: ['50'], possible: ['50'], others: 100 })
  })

  test('is proved by an earlier read of a newer value', () => {
    expect(explanation.proof.map(({ client, result }) => [client, result])).toEqual([
      ['reader', 50],
      ['late', 7],
    ])
  })

  test('is described in the report', () => {
    expect(text).toContain('not linearizable: 101 operations')
    expect(text).toContain('No order explains read → 7 by client late:')
    expect(text).toMatch(/✗ {2}600 {3}610 {2}late {4}read → 7/)
    expect(text).toContain('Possible states before these operations: 50')
  })
})

describe.each(['register-stale-read.jsonl', 'appends-stale-read.jsonl'])('%s', (name) => {
  const history = readHistory(name)
  const { explanation } = explained(history)

  test('has a minimal proof that holds whether or not the other calls took effect', () => {
    const model = modelOf(history)
    const verdict = check(history, model)
    if (verdict.outcome !== 'not-linearizable') throw new Error(verdict.outcome)
    const { blocked, proof } = explanation

    // Whether the `required` calls alone refute the history, up to the blocked call's response. All other calls get an
    // unknown outcome, so that the search may place them or leave them out.
    const isRefutedBy = (required: readonly Call[]): boolean => {
      const calls = verdict.calls.flatMap((call): Call[] => {
        if (call.invoked > blocked.returned) return []
        if (call.returned > blocked.returned) return [{ ...call, outcome: 'unknown', returned: Infinity }]
        return [required.includes(call) ? call : { ...call, outcome: 'unknown' }]
      })
      return new Search(arrange(calls, model), model, new Meter({})).run(Infinity) === 'not-linearizable'
    }
    // `isRefutedBy` compares calls by identity, so look up each call of the proof among this verdict's calls.
    const proofCalls = proof.map(
      (call) => verdict.calls.find(({ client, invoked }) => client === call.client && invoked === call.invoked) ?? call,
    )

    expect(proof.length).toBeGreaterThan(0)
    expect(proof.length).toBeLessThan(15)
    expect(isRefutedBy(proofCalls)).toBe(true)
    for (const i of proofCalls.keys()) expect(isRefutedBy(proofCalls.toSpliced(i, 1)), `without ${i}`).toBe(false)
  })
})

test('a proof includes the write that overwrote the stale value', () => {
  const recorder = new Recorder<RegisterOperation, RegisterResult>('register')
  // This read is in flight throughout.
  recorder.invoke('long', 0, { type: 'read' })
  const recordCall = (
    client: string,
    from: number,
    to: number,
    operation: RegisterOperation,
    result: RegisterResult,
  ): void => {
    recorder.invoke(client, from, operation)
    recorder.ok(client, to, result)
  }

  recordCall('a', 0, 1, { type: 'write', value: 1 }, null)
  recordCall('b', 1.5, 2, { type: 'write', value: 0 }, null)
  // This failed compare-and-swap changes nothing, so it fits anywhere. The proof may treat `write 1` as optional. If
  // the search then placed this call too early, it would conclude that `write 1` can no longer take effect.
  recordCall('c', 3, 4, { type: 'cas', from: 5, to: 6 }, false)
  // The stale read: b has overwritten this value.
  recordCall('d', 5, 6, { type: 'read' }, 1)
  recorder.ok('long', 9, 0)

  const { explanation } = explained({ ...recorder.history(), initial: 0 })

  expect(explanation.proof.map(({ client }) => client)).toEqual(['b', 'd'])
})

describe('a proof for the store model is self-contained', () => {
  // The put by b times out, but a watch (the client "observer") sees that it created revision 2. The put by a claims
  // revision 2 as well. `isPutLater` says whether a's put comes after the observation or before it.
  const history = (isPutLater: boolean): History => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    const put = (time: number): void => {
      recorder.invoke('a', time, { type: 'put', key: 'k', value: '1' })
      recorder.ok('a', time + 1, { type: 'put', revision: 2 })
    }

    recorder.invoke('b', 0, { type: 'put', key: 'k', value: '2' })
    recorder.unknown('b', 0, 'timeout')
    if (!isPutLater) put(0)
    recorder.observed(3, 2, [{ type: 'put', key: 'k', value: '2' }])
    if (isPutLater) put(4)
    return recorder.history()
  }

  test.each([false, true])('it includes the response that rules out an unknown write', (isPutLater) => {
    const { explanation } = explained(history(isPutLater))

    expect(explanation.proof.map(({ client }) => client)).toEqual(isPutLater ? ['observer', 'a'] : ['a', 'observer'])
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
  expect(explanation).toMatchObject({ before: ['""'], possible: [] })
})

test('a long window shows only its last fifty operations', () => {
  // Take the explanation of a single impossible read, and replace its window with 60 copies of that read.
  const recorder = new Recorder<RegisterOperation, RegisterResult>('register')
  recorder.invoke('a', 0, { type: 'read' })
  recorder.ok('a', 1, 1)
  const { explanation } = explained(recorder.history())
  const verdict = check(recorder.history(), register(0))
  const window = Array.from({ length: 60 }, (_, i) => ({ ...explanation.blocked, invoked: i, returned: i + 0.5 }))

  const text = verdictText(verdict, register(0) as Model<unknown, unknown, unknown>, { ...explanation, window })

  // One mention is in the headline.
  expect(text.match(/read → 1/g)).toHaveLength(1 + 50)
  expect(text).toContain('… 10 earlier operations')
  expect(text).toContain('59    59.5  a       read → 1')
})

describe('a timeline', () => {
  // A write completes and another times out. A read then returns 9, which nobody wrote, and a third write is rejected.
  const recorder = new Recorder<RegisterOperation, RegisterResult>('register')
  recorder.invoke('a', 0, { type: 'write', value: 1 })
  recorder.invoke('b', 0, { type: 'write', value: 2 })
  recorder.ok('a', 1, null)
  recorder.unknown('b', 1, 'timeout')
  recorder.invoke('a', 2, { type: 'read' })
  recorder.invoke('c', 2, { type: 'write', value: 3 })
  recorder.ok('a', 3, 9)
  recorder.rejected('c', 3, 'no leader')
  const history = recorder.history()
  const model = register(0)
  const verdict = check(history, model)

  test("has a lane for each client, and shows each operation's outcome", () => {
    const drawing = draw(history, model, verdict)
    expect(drawing.lanes).toEqual(['a', 'b', 'c'])
    expect(drawing.calls).toMatchObject([
      { lane: 0, text: 'write 1', from: 0, to: 1, outcome: 'ok' },
      { lane: 1, text: 'write 2', from: 0, outcome: 'unknown', reason: 'timeout' },
      { lane: 0, text: 'read → 9', mark: 'blocked' },
      { lane: 2, outcome: 'rejected' },
    ])
    expect(drawing.calls[1]).not.toHaveProperty('to')
  })

  test('has the longest partial linearization that contains each operation, with its states', () => {
    const { calls, partials, states } = draw(history, model, verdict)
    // A partial linearization is a valid order of some of the calls. This lists the steps of the one that contains a
    // call, each as "operation: state after it". `partial.states` begins with the initial state, hence the `i + 1`.
    const stepsThrough = (call: number): string[] | undefined => {
      const partial = partials[calls[call]?.partial ?? -1]
      return partial?.order.map((id, i) => `${calls[id]?.text ?? ''}: ${states[partial.states[i + 1] ?? -1] ?? ''}`)
    }

    const [writeOf1, writeOf2, blockedRead] = [0, 1, 2]
    expect(stepsThrough(writeOf1)).toHaveLength(2)
    expect(stepsThrough(writeOf2)).toContain('write 2: 2')
    expect(stepsThrough(blockedRead)).toBeUndefined()
  })

  test('of more than ten thousand operations shows only those around the violation', () => {
    const long = new Recorder<RegisterOperation, RegisterResult>('register')
    for (let i = 0; i < 12_000; i++) {
      long.invoke('a', 2 * i, { type: 'write', value: i })
      long.ok('a', 2 * i + 1, null)
    }
    long.invoke('a', 24_000, { type: 'read' })
    long.ok('a', 24_001, -1)

    const verdictOfLong = check(long.history(), model)
    const drawing = draw(long.history(), model, verdictOfLong)

    expect(drawing.operations).toBe(12_001)
    expect(drawing.calls.length).toBeLessThanOrEqual(10_000)
    expect(drawing.calls.some(({ mark }) => mark === 'blocked')).toBe(true)
  })
})
