import { expect, test, vi } from 'vitest'
import { byzantineFaults, crashFaults, isByzantineEngine, overlay, simpleMembership } from '../../../core/index.ts'
import { defaultPbftOptions } from '../../../protocols/pbft/index.ts'
import { currentEngine } from './current-engine.ts'
import type { Distrust, LogEngine } from './engine.ts'
import { Pbft } from './pbft.ts'

// Checks how `currentEngine` adapts engines of earlier releases. Today, an engine declares a `faultModel`, and a
// Byzantine one has extra methods such as `publishContact`. It used to keep those in an object named `distrust`, where
// that method was called `publish`.

type AnyEngine = LogEngine<unknown, unknown, unknown>

const newPbft = (): Pbft => new Pbft({ self: 'a' } as Pbft['env'], defaultPbftOptions)

/** A user's own engine, with only the fields that the test reads. */
function wrapper(fields: Partial<AnyEngine>): AnyEngine {
  return { status: newPbft().status, ...fields } as AnyEngine
}

test('an engine without `distrust` or a fault model is crash-tolerant, and keeps its identity', () => {
  const given = wrapper({})
  expect(currentEngine(given)).toBe(given)
  expect(currentEngine(given).faultModel).toBe(crashFaults)
})

test('PBFT needs no adapter', () => {
  const pbft = newPbft()
  expect(currentEngine(pbft)).toBe(pbft)
})

test.each<{ name: string; create: (distrust: Distrust) => AnyEngine }>([
  { name: 'a wrapper', create: (distrust) => wrapper({ distrust }) },
  { name: 'a frozen wrapper', create: (distrust) => Object.freeze(wrapper({ distrust })) },
  {
    name: 'an engine that inherits crash faults',
    create: (distrust) => wrapper({ distrust, faultModel: crashFaults }),
  },
  { name: 'a modified PBFT', create: (distrust) => Object.assign(newPbft(), { distrust }) },
])('$name with `distrust` is Byzantine', ({ create }) => {
  // Borrow the `distrust` of a real engine. `overlay` forwards everything to it, except that `publish` is a spy.
  const inner = newPbft()
  const publish = vi.fn<Distrust['publish']>(() => true)
  const engine = currentEngine(create(overlay(inner.distrust, { publish })))
  if (!isByzantineEngine(engine)) throw new Error('the adapted engine is not Byzantine')

  // The adapter must read `witnesses` anew each time. That is f + 1, so it becomes 2 once the engine has four replicas.
  inner.restore(inner.bootstrap(simpleMembership(['a', 'b', 'c', 'd'])))
  expect(engine.witnesses).toBe(2)

  // It forwards the new method to the old one, with the result and the arguments: a member's metadata and a number.
  expect(engine.publishContact('moved', 7)).toBe(true)
  expect(publish.mock.calls).toEqual([['moved', 7]])
})

test('an engine whose methods contradict its fault model is refused', () => {
  expect(() => currentEngine(wrapper({ faultModel: byzantineFaults }))).toThrow('a Byzantine engine needs')

  // The reverse: an engine with the Byzantine methods that does not declare itself Byzantine.
  const mislabeled = Object.assign(newPbft(), { faultModel: undefined, distrust: undefined })
  expect(() => currentEngine(mislabeled)).toThrow('a Byzantine engine needs')
})
