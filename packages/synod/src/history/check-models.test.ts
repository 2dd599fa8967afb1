import { expect, test } from 'vitest'
import { check, determinize, Recorder, set } from './index.ts'
import type { Model } from './index.ts'

// The linearizability checker works with custom models, and notices one that breaks its contract. A model's `step`
// returns the next state, or undefined if the result is impossible. A recorder's methods take the client, the time, and
// the operation or its result.

test('knossos#25, #26: an infinite model is evaluated only in the states that are reached', () => {
  let stepCalls = 0
  const counter: Model<'increment', number, number> = {
    name: 'counter',
    initial: 0,
    step(count, _, result) {
      stepCalls++
      return result === undefined || result === count + 1 ? count + 1 : undefined
    },
    encode: String,
    describe: (_, result) => `increment → ${result ?? '?'}`,
  }

  const recorder = new Recorder<'increment', number>('counter')
  for (let i = 1; i <= 100; i++) {
    recorder.invoke('a', 2 * i, 'increment')
    recorder.ok('a', 2 * i + 1, i)
  }
  recorder.invoke('b', 300, 'increment')
  recorder.unknown('b', 301, 'timeout')

  expect(check(recorder.history(), counter).outcome).toBe('linearizable')
  // One step for each completed increment. The unknown one is never needed.
  expect(stepCalls).toBe(100)
})

test('a pure operation that changes the state is reported as a bug in the model', () => {
  // A pure operation is one that only reads. This model wrongly claims that of every operation, even `add`.
  const wrong = { ...set(), isPure: () => true }
  const recorder = new Recorder<{ type: 'add'; value: number }, null>('set')
  recorder.invoke('a', 0, { type: 'add', value: 1 })
  recorder.ok('a', 1, null)

  expect(() => check(recorder.history(), wrong)).toThrow('model: a pure operation must not change the state')
})

test('a non-deterministic model follows every choice', () => {
  // `steps` lists all states that an operation may lead to. After a toss, the coin may show either side.
  const coin = determinize<'toss' | 'look', string | null, string>({
    name: 'coin',
    initial: 'heads',
    steps: (side, operation, result) => {
      if (operation === 'toss') return ['heads', 'tails']
      return result === undefined || result === side ? [side] : []
    },
    encode: (side) => side,
    describe: (operation, result) => `${operation} → ${result ?? '?'}`,
  })

  const verdictAfterSeeing = (...sides: string[]): string => {
    const recorder = new Recorder<'toss' | 'look', string | null>('coin')
    recorder.invoke('a', 0, 'toss')
    recorder.ok('a', 1, null)
    for (const [i, side] of sides.entries()) {
      recorder.invoke('a', 2 * i + 2, 'look')
      recorder.ok('a', 2 * i + 3, side)
    }
    return check(recorder.history(), coin).outcome
  }

  expect(verdictAfterSeeing('heads')).toBe('linearizable')
  expect(verdictAfterSeeing('tails', 'tails')).toBe('linearizable')
  expect(verdictAfterSeeing('tails', 'heads')).toBe('not-linearizable')
})
