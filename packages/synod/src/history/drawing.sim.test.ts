import { describe, expect, test } from 'vitest'
import { present } from '../core/index.ts'
import { check, draw, Recorder, register } from './index.ts'
import type { RegisterOperation, RegisterResult } from './index.ts'

// `draw` turns a history and its verdict into the data for a timeline. The _blocked_ call is the first whose response
// no order of the calls explains. A recorder's methods take the client, the time, and the operation or its result.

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
    // The write that timed out may take effect at any later time, so it has no end.
    expect(drawing.calls[1]).not.toHaveProperty('to')
  })

  test('has the longest partial linearization that contains each operation, with its states', () => {
    const { calls, partials, states } = draw(history, model, verdict)
    // A partial linearization is a valid order of some of the calls. This lists the steps of the one that contains a
    // call, each as "operation: state after it". A drawing refers to its calls, partials and states by their indexes.
    const stepsThrough = (callText: string): string[] | undefined => {
      const call = present(
        calls.find(({ text }) => text === callText),
        'the call is drawn',
      )
      const partial = call.partial === undefined ? undefined : partials[call.partial]
      if (partial === undefined) return undefined

      // `partial.states` begins with the initial state.
      const statesAfterSteps = partial.states.slice(1).map((index) => states[index])
      return partial.order.map((index, step) => `${calls[index]?.text}: ${statesAfterSteps[step]}`)
    }

    // The longest valid orders have the two writes that were not rejected. No order can explain the read.
    expect(stepsThrough('write 1')).toHaveLength(2)
    expect(stepsThrough('write 2')).toContain('write 2: 2')
    expect(stepsThrough('read → 9')).toBeUndefined()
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
