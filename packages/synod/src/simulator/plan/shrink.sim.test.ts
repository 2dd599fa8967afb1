import { expect, test } from 'vitest'
import { describeProtocol, drawPlan, shrink } from '../index.ts'

// Checks what `shrink` reports about its own search, and which limits that search respects.

const idleHandlers = { restore() {}, start() {}, timeout() {}, receive() {} }

test.each([true, false])('shrinking tells whether `enough` stopped it early: %s', (isEnough) => {
  // The invariant fails at the first input, so there is a plan to shrink.
  const subject = describeProtocol({
    name: 'failing',
    make: () => ({ state: {}, ask() {}, ...idleHandlers }),
    inputs: { ask: () => null },
    invariants: [{ name: 'idle', watch: () => (node) => (node.inputs.length > 0 ? 'it was asked' : undefined) }],
  })
  const plan = {
    ...drawPlan(subject, 1, { nodes: 2, duration: 4000, without: 'all' }),
    operations: [{ at: 1000, client: 'client', node: 'a', operation: { ask: null } }],
    // This turns the liveness check off.
    patience: 0,
  }

  const shrunk = shrink(subject, plan, 'idle', { enough: () => isEnough })

  expect(shrunk?.stoppedEarly).toBe(isEnough)
})

test('a lack of progress is not shrunk below the smallest cluster size', () => {
  // This protocol never decides, at any size. The default cluster sizes begin at 3.
  const subject = describeProtocol({ name: 'idle', make: () => ({ state: {}, ...idleHandlers }) })
  const plan = drawPlan(subject, 1, { nodes: 5, without: 'all', duration: 100 })

  const shrunk = shrink(subject, plan, 'progress')

  expect(shrunk?.plan.nodes).toHaveLength(3)
})
