import { expect, test } from 'vitest'
import { describeProtocol, drawPlan, shrink } from '../index.ts'

// `shrink(subject, plan, name)` searches for a smaller plan (the script of a simulated run) that still violates the
// named check. These tests cover what it reports about that search, and which limits it respects. `describeProtocol`
// turns a toy protocol into a system under test (a subject), and `without: 'all'` draws a plan without faults.

const idleHandlers = { restore() {}, start() {}, timeout() {}, receive() {} }

test.each([true, false])('shrinking tells whether `enough` stopped it early: %s', (isEnough) => {
  // The invariant `idle` fails as soon as a node gets an input. The plan's one operation gives it one.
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

  // `enough` is called before each run of the search, and stops the search by returning true.
  const shrunk = shrink(subject, plan, 'idle', { enough: () => isEnough })

  expect(shrunk?.stoppedEarly).toBe(isEnough)
})

test('a lack of progress is not shrunk below the smallest cluster size', () => {
  // This protocol never decides, so it fails the check `progress` at any size. But shrinking must stop at 3 nodes, the
  // smallest of the default cluster sizes.
  const subject = describeProtocol({ name: 'idle', make: () => ({ state: {}, ...idleHandlers }) })
  const plan = drawPlan(subject, 1, { nodes: 5, without: 'all', duration: 100 })

  const shrunk = shrink(subject, plan, 'progress')

  expect(shrunk?.plan.nodes).toHaveLength(3)
})
