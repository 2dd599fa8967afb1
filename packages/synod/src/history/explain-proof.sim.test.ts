import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { explainViolation } from '../../test/fixtures/history/explain-violation.ts'
import { check, modelOf, parseHistory, Recorder } from './index.ts'
import type { Call, History, Model, RegisterOperation, RegisterResult, StoreOperation, StoreResult } from './index.ts'
import { Meter } from './limits.ts'
import { arrange } from './checking/problem.ts'
import { Search } from './checking/search.ts'

// The explanation of a non-linearizable history has a _proof_: a minimal set of calls that have no valid order,
// whatever became of the other calls. The _blocked_ call is the first whose response no order explains.
//
// A recorder's methods take the client, the time, and the operation or its result.

const folder = join(import.meta.dirname, '../../testdata/histories')

function readHistory(name: string): History {
  return parseHistory(readFileSync(join(folder, name), 'utf8'))
}

/** Returns the calls up to the blocked call's response. All but the `required` ones get an unknown outcome. */
function withOthersUnknown(calls: readonly Call[], required: readonly Call[], blocked: Call): Call[] {
  return calls.flatMap((call): Call[] => {
    const isInvokedLater = call.invoked > blocked.returned
    if (isInvokedLater) return []
    const isStillInFlight = call.returned > blocked.returned
    if (isStillInFlight) return [{ ...call, outcome: 'unknown', returned: Infinity }]
    return [required.includes(call) ? call : { ...call, outcome: 'unknown' }]
  })
}

/** Like `check`, but for calls instead of a history. The search may leave out any call with an unknown outcome. */
function hasNoValidOrder(calls: readonly Call[], model: Model<unknown, unknown, unknown>): boolean {
  const noLimits = new Meter({})
  return new Search(arrange(calls, model), model, noLimits).run(Infinity) === 'not-linearizable'
}

describe.each(['register-stale-read.jsonl', 'appends-stale-read.jsonl'])('%s', (name) => {
  const history = readHistory(name)
  const { explanation } = explainViolation(history)

  test('has a minimal proof that holds whether or not the other calls took effect', () => {
    const model = modelOf(history)
    const verdict = check(history, model)
    if (verdict.outcome !== 'not-linearizable') throw new Error(verdict.outcome)
    const { blocked, proof } = explanation

    const isRefutedBy = (required: readonly Call[]): boolean =>
      hasNoValidOrder(withOthersUnknown(verdict.calls, required, blocked), model)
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

  recorder.invoke('a', 0, { type: 'write', value: 1 })
  recorder.ok('a', 1, null)
  recorder.invoke('b', 1.5, { type: 'write', value: 0 })
  recorder.ok('b', 2, null)

  // This failed compare-and-swap is a trap for the search. It changes nothing, so it seems safe to put it first in the
  // order. But it began after `write 1` had returned, so that would rule out the write. The read of 1 would then look
  // impossible for the wrong reason, and b would be missing from the proof.
  recorder.invoke('c', 3, { type: 'cas', from: 5, to: 6 })
  recorder.ok('c', 4, false)

  // The stale read: b has overwritten this value.
  recorder.invoke('d', 5, { type: 'read' })
  recorder.ok('d', 6, 1)
  recorder.ok('long', 9, 0)

  const { explanation } = explainViolation({ ...recorder.history(), initial: 0 })

  expect(explanation.proof.map(({ client }) => client)).toEqual(['b', 'd'])
})

describe('a proof for the store model is self-contained', () => {
  // The put by b times out, but a watch (the client "observer") sees that it created revision 2. The put by a claims
  // revision 2 as well.
  const historyWithPut = (when: 'before' | 'after'): History => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    const put = (time: number): void => {
      recorder.invoke('a', time, { type: 'put', key: 'k', value: '1' })
      recorder.ok('a', time + 1, { type: 'put', revision: 2 })
    }

    recorder.invoke('b', 0, { type: 'put', key: 'k', value: '2' })
    recorder.unknown('b', 0, 'timeout')
    if (when === 'before') put(0)
    recorder.observed(3, 2, [{ type: 'put', key: 'k', value: '2' }])
    if (when === 'after') put(4)
    return recorder.history()
  }

  test.each([
    { when: 'before', clients: ['a', 'observer'] },
    { when: 'after', clients: ['observer', 'a'] },
  ] as const)(
    'it includes the response that rules out an unknown write, $when the observation',
    ({ when, clients }) => {
      const { explanation } = explainViolation(historyWithPut(when))

      expect(explanation.proof.map(({ client }) => client)).toEqual(clients)
    },
  )
})
