import { expect, test, vi } from 'vitest'
import { describeProtocol, drawPlan, simulate } from './index.ts'

// JavaScript users have no type check. So a mistake in the argument of `describeProtocol` must be reported by name, and
// must neither pass nor look like a bug in the protocol.

/** Describes a protocol that does nothing. `change` overrides fields of the description, and `handlers` its methods. */
function described(change: object, handlers: object = {}) {
  const nothing = (): void => undefined
  const make = () => ({ state: {}, restore: nothing, start: nothing, receive: nothing, timeout: nothing, ...handlers })
  return describeProtocol({ name: 'idle', make, sizes: [1], pace: 10, ...change })
}

const anAsyncFunction = async (): Promise<boolean> => false
const inputs = { propose: () => 1 }

// Each row has the faulty fields, and a part of the error message.
test.each<[object, string]>([
  [{ invariant: [] }, 'describeProtocol has no option `invariant`: did you mean `invariants`?'],
  [{ faults: ['power-failure'] }, 'each of `faults` must be one of "partition", "loss",'],
  [{ invariants: [{ name: 'p', broken: anAsyncFunction }] }, '"p" needs the function `watch`'],
  [{ sizes: 3 }, 'describeProtocol: `sizes` must be an array of cluster sizes, such as [3, 5], but got 3'],
  [{ sizes: [] }, '`sizes` must be an array of cluster sizes'],
  [{ sizes: [3, '5'] }, 'but got [3, "5"]'],
  [{ quorum: 3 }, '`quorum` must be a function such as (nodes) => nodes - 1, or "all that work", but got 3'],
  [{ name: undefined }, '`name` must be a string, but got undefined'],
  [{ inputs: { propose: 7 } }, '`inputs.propose` must be a function, but got 7'],
  [{ byzantine: 1 }, '`byzantine` must be an object such as { tolerates:'],
  [{ byzantine: {} }, '`tolerates` must be a function'],
  [{ byzantine: { tolerates: () => 1, froge: anAsyncFunction } }, '`byzantine` has no option `froge`'],
])('a description with %j is refused', (change, message) => {
  expect(() => described(change)).toThrow(message)
})

test('any other unknown option causes a warning', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()

  // The table above refuses `invariant`, because that misspelling would leave the protocol without any checks. Here
  // `invariants` is set as well, so a warning is enough.
  described({ invariants: [], invariant: [], recover: false })

  expect(warn.mock.calls.map(([warning]) => warning)).toEqual([
    'describeProtocol has no option `invariant`: did you mean `invariants`?',
    'describeProtocol has no option `recover`: did you mean `recovers`?',
  ])
})

// Each row has a part of the violation's message, the fields of the description, and the protocol's methods.
test.each<[string, object, object?]>([
  ['the protocol has no method "propose"', { inputs }],
  ['the input "propose" returned a promise', { inputs }, { propose: anAsyncFunction }],
  ['the handler "receive" is async', {}, { receive: anAsyncFunction }],
  ['the invariant "p" returned false', { invariants: [{ name: 'p', watch: () => () => false }] }],
  ['the invariant "p" returned a promise', { invariants: [{ name: 'p', watch: () => anAsyncFunction }] }],
  ['the coverage goal "p" returned a promise', { situations: [{ name: 'p', watch: () => anAsyncFunction }] }],
  ['the function "settled" returned a promise', { settled: anAsyncFunction }],
])('a run fails because %s', (message, change, handlers) => {
  const subject = described(change, handlers)

  const { violation } = simulate(subject, drawPlan(subject, 1, { without: 'all' }))

  expect(violation?.message).toContain(message)
})
