import { describe, expect, test } from 'vitest'
import {
  finish,
  once,
  twoNodeSpace,
  verdict,
  type Env,
  type Script,
  type Scripted,
  type State,
  type SystemOverrides,
} from '../../../test/fixtures/explorer/scripted-nodes.ts'
import { randomWalk } from './random-walk.ts'
import { search } from './search.ts'
import { searchWithSleepSets } from './sleep-sets.ts'

// An `eventually` property is violated exactly if a fair run avoids it. A run is fair if every event that stays due
// does happen. Deliveries, timeouts, restarts and inputs are due, but losses and crashes are not.
//
// The nodes a and b run a script of handlers, such as `b ping`, and the property is that one of them becomes done.
// `verdict` searches that system, and returns `proven`, `unproven`, or the events of a counterexample. The events after
// `loop:` repeat forever, and if there are none, the run stays in its last state. In the script `once`, a sends one
// ping, and b is done when it arrives.
//
// `bounds` keeps a search finite. `losses` and `crashes` allow that many of each, by default one loss and no crash.
// `timeouts` and `fires` limit how often and when a timer may fire, and `within` limits the states that a node may enter.

const retry = (env: Env): void => {
  env.send('b', 'ping')
  env.setTimer('retry', 1, 1)
}
/** Like `once`, but a keeps sending the ping. */
const retrying: Script = { 'a start': retry, 'a retry': retry, 'b ping': finish }

describe('an eventually property', () => {
  test('holds if only an unfair run avoids it', () => {
    expect(verdict(once, { bounds: { losses: 0 } })).toBe('proven')
    expect(verdict(retrying)).toBe('proven')
    expect(verdict(retrying, { bounds: { losses: 2 } })).toBe('proven')
  })

  test('is violated by a deadlock after a loss, which needs no bound', () => {
    expect(verdict(once)).toEqual(['"ping" from a to b is lost', 'loop:'])
  })

  test('can rely on a message that a node sends to itself', () => {
    expect(verdict({ 'a start': (env) => env.send('a', 'ping'), 'a ping': finish })).toBe('proven')
  })

  test('still gets its loss after opening steps that lose messages', () => {
    const sendThree = (env: Env): void => ['one', 'two', 'ping'].forEach((message) => env.send('b', message))
    const before = [
      ['"one"', 'is lost'],
      ['"two"', 'is lost'],
    ]

    expect(verdict({ ...once, 'a start': sendThree }, { before })).toEqual(['"ping" from a to b is lost', 'loop:'])
  })

  test('is violated by a livelock, whose loop has every event that is due', () => {
    expect(verdict({ ...retrying, 'b ping': () => undefined })).toEqual([
      'loop:',
      'b receives "ping" from a',
      'a: the timer retry fires',
    ])
  })

  test('is violated by a message that is ignored because it came too early', () => {
    const script: Script = {
      ...once,
      'b start': (env) => env.setTimer('ready', 1, 1),
      'b ready': (_, state) => void (state.isReady = true),
      'b ping': (_, state) => void (state.isDone = state.isReady),
    }

    expect(verdict(script, { bounds: { losses: 0 } })).toEqual([
      'b receives "ping" from a',
      'b: the timer ready fires',
      'loop:',
    ])
  })

  test('is not helped by a timer without effect, or by luck', () => {
    // The timer keeps tossing a coin, which may always come up 0. Such a toss changes nothing, so the counterexample is
    // to stay in the first state.
    const toss = (env: Env, state: State): void => {
      state.isDone = env.choose(2) === 1
      if (!state.isDone) env.setTimer('toss', 1, 1)
    }

    expect(verdict({ 'a start': (env) => env.setTimer('toss', 1, 1), 'a toss': toss })).toEqual(['loop:'])
  })

  test('can rely on an input', () => {
    const inputs = [{ name: 'finish', call: (node: Scripted) => void (node.state.isDone = true) }]

    expect(verdict({}, { bounds: { inputs } })).toBe('proven')
  })

  test('can rely on a restart, unless crashed nodes stay down', () => {
    expect(verdict(retrying, { bounds: { crashes: 1 } })).toBe('proven')
    expect(verdict(retrying, { bounds: { crashes: 1 }, recovers: false })).toContain('b crashes')
  })

  test('must hold again after a crash', () => {
    expect(verdict(once, { bounds: { crashes: 1, losses: 0 } })).toEqual([
      'b receives "ping" from a',
      'b crashes',
      'b starts',
      'loop:',
    ])
  })

  test.each<{ why: string; bounds: NonNullable<SystemOverrides['bounds']> }>([
    { why: 'there are more losses than retries', bounds: { losses: 2, timeouts: { retry: 1 } } },
    { why: 'the timer may never fire', bounds: { losses: 1, fires: () => false } },
    { why: 'being done is out of bounds', bounds: { within: ({ isDone }) => !isDone, timeouts: { retry: 0 } } },
  ])('is unproven if a bound ends a run: $why', ({ bounds }) => {
    expect(verdict(retrying, { bounds })).toBe('unproven')
  })

  test('is unproven after any search that does not check it', () => {
    const reports = [
      search(twoNodeSpace(once), { maxStates: 1 }),
      randomWalk(twoNodeSpace(once)),
      searchWithSleepSets(twoNodeSpace(once)),
    ]

    for (const { findings, unproven } of reports) {
      expect(findings).toEqual([])
      expect(unproven).toEqual(['done'])
    }
  })

  test.each<SystemOverrides>([{ symmetric: true }, { network: 'duplicating' }, { bounds: { losses: 'any' } }])(
    'is refused with %o',
    (overrides) => expect(() => twoNodeSpace(once, overrides)).toThrow(/an `eventually` property/),
  )
})
