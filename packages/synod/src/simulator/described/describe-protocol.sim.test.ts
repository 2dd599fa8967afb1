import { expect, test } from 'vitest'
import { describeProtocol, drawPlan, simulate } from '../index.ts'

// JavaScript users have no type check. So a mistake in the argument of `describeProtocol` must be reported by name, and
// must neither pass nor look like a bug in the protocol.

/** Describes a protocol that does nothing. `fields` override the description's, and `methods` the protocol's. */
function describeIdleProtocol(fields: object, methods: object = {}) {
  const nothing = (): void => undefined
  const make = () => ({ state: {}, restore: nothing, start: nothing, receive: nothing, timeout: nothing, ...methods })
  return describeProtocol({ name: 'idle', make, sizes: [1], pace: 10, ...fields })
}

const anAsyncFunction = async (): Promise<boolean> => false
const inputs = { propose: () => 1 }

test.each<{ fields: object; error: string }>([
  { fields: { invariant: [] }, error: 'describeProtocol has no option `invariant`: did you mean `invariants`?' },
  { fields: { recover: false }, error: 'describeProtocol has no option `recover`: did you mean `recovers`?' },
  { fields: { faults: ['power-failure'] }, error: 'each of `faults` must be one of "partition", "loss",' },
  { fields: { invariants: [{ name: 'p', broken: anAsyncFunction }] }, error: '"p" needs the function `watch`' },
  {
    fields: { sizes: 3 },
    error: 'describeProtocol: `sizes` must be an array of cluster sizes, such as [3, 5], but got 3',
  },
  { fields: { sizes: [] }, error: '`sizes` must be an array of cluster sizes' },
  { fields: { sizes: [3, '5'] }, error: 'but got [3, "5"]' },
  {
    fields: { quorum: 3 },
    error: '`quorum` must be a function such as (nodes) => nodes - 1, or "all that work", but got 3',
  },
  { fields: { name: undefined }, error: '`name` must be a string, but got undefined' },
  { fields: { inputs: { propose: 7 } }, error: '`inputs.propose` must be a function, but got 7' },
  { fields: { byzantine: 1 }, error: '`byzantine` must be an object such as { tolerates:' },
  { fields: { byzantine: {} }, error: '`tolerates` must be a function' },
  { fields: { byzantine: { tolerates: () => 1, froge: anAsyncFunction } }, error: '`byzantine` has no option `froge`' },
])('a description with $fields is refused', ({ fields, error }) => {
  expect(() => describeIdleProtocol(fields)).toThrow(error)
})

test.each<{ message: string; fields: object; methods?: object }>([
  { message: 'the protocol has no method "propose"', fields: { inputs } },
  { message: 'the input "propose" returned a promise', fields: { inputs }, methods: { propose: anAsyncFunction } },
  { message: 'the handler "receive" is async', fields: {}, methods: { receive: anAsyncFunction } },
  { message: 'the invariant "p" returned false', fields: { invariants: [{ name: 'p', watch: () => () => false }] } },
  {
    message: 'the invariant "p" returned a promise',
    fields: { invariants: [{ name: 'p', watch: () => anAsyncFunction }] },
  },
  {
    message: 'the coverage goal "p" returned a promise',
    fields: { situations: [{ name: 'p', watch: () => anAsyncFunction }] },
  },
  { message: 'the function "settled" returned a promise', fields: { settled: anAsyncFunction } },
])('a run fails because $message', ({ message, fields, methods }) => {
  const subject = describeIdleProtocol(fields, methods)

  const { violation } = simulate(subject, drawPlan(subject, 1, { without: 'all' }))

  expect(violation?.message).toContain(message)
})
