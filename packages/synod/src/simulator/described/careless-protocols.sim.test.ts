import { expect, test } from 'vitest'
import { describeProtocol, drawPlan, jsonCommand, simulate, type ParticipantEnvironment } from '../index.ts'

type Environment = ParticipantEnvironment<never, never>

/** Describes one node whose input is a list of colors, and plans a short run without faults. */
function prepare(propose: (colors: string[], env: Environment) => void) {
  const subject = describeProtocol({
    name: 'colors',
    make: (env: Environment) => ({
      state: {},
      propose: (colors: string[]) => propose(colors, env),
      restore() {},
      start() {},
      timeout() {},
      receive() {},
    }),
    sizes: [1],
    decidesOnce: true,
    inputs: { propose: () => ['red'] },
  })
  const operations = [{ at: 100, client: 'c', node: 'a', operation: { propose: ['red'] } }]
  const plan = { ...drawPlan(subject, 1, { without: 'all', duration: 200 }), operations, patience: 0 }
  return { subject, plan }
}

test('a protocol that modifies its input does not change the plan', () => {
  const { subject, plan } = prepare((colors) => void colors.pop())

  simulate(subject, plan)

  expect(plan.operations[0]?.operation).toEqual({ propose: ['red'] })
})

test('a modified input does not count as proposed', () => {
  const { subject, plan } = prepare((colors, env) => {
    colors.push('blue')
    env.decide(1, 0, jsonCommand(colors))
  })

  expect(simulate(subject, plan).violation?.invariant).toBe('validity')
})
