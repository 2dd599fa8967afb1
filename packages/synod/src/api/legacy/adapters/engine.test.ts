import { expect, test, vi } from 'vitest'
import { byzantineFaults, crashFaults, isByzantineEngine, overlay, simpleMembership } from '../../../core/index.ts'
import { defaultPbftOptions } from '../../../protocols/pbft/index.ts'
import { currentEngine, type Distrust, type LogEngine } from './engine.ts'
import { Pbft } from './pbft.ts'

// Checks how `currentEngine` adapts engines of earlier releases, in which the field `distrust` marked a Byzantine engine.

type AnyEngine = LogEngine<unknown, unknown, unknown>

const newPbft = (): Pbft => new Pbft({ self: 'a' } as Pbft['env'], defaultPbftOptions)

/** An engine with only the members that the test reads. */
function wrapper(members: Partial<AnyEngine>): AnyEngine {
  return { status: newPbft().status, ...members } as AnyEngine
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

test.each<[string, (distrust: Distrust) => AnyEngine]>([
  ['a wrapper', (distrust) => wrapper({ distrust })],
  ['a frozen wrapper', (distrust) => Object.freeze(wrapper({ distrust }))],
  ['an engine that inherits crash faults', (distrust) => wrapper({ distrust, faultModel: crashFaults })],
  ['a modified PBFT', (distrust) => Object.assign(newPbft(), { distrust })],
])('%s with `distrust` is Byzantine', (_, create) => {
  const inner = newPbft()
  const publish = vi.fn<Distrust['publish']>(() => true)
  const engine = currentEngine(create(overlay(inner.distrust, { publish })))
  inner.restore(inner.bootstrap(simpleMembership(['a', 'b', 'c', 'd'])))
  expect(isByzantineEngine(engine) && [engine.witnesses, engine.publishContact('moved', 7)]).toEqual([2, true])
  expect(publish.mock.calls).toEqual([['moved', 7]])
})

test('an engine whose methods contradict its fault model is refused', () => {
  expect(() => currentEngine(wrapper({ faultModel: byzantineFaults }))).toThrow('a Byzantine engine needs')
  const mislabeled = Object.assign(newPbft(), { faultModel: undefined, distrust: undefined })
  expect(() => currentEngine(mislabeled)).toThrow('a Byzantine engine needs')
})
