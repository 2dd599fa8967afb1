import { expect, test } from 'vitest'
import type { NodeId } from '../../core/index.ts'
import { describeProtocol, drawPlan, jsonCommand, simulate, type ParticipantEnvironment } from '../index.ts'

type Environment = ParticipantEnvironment<string, never>

/** The node with the input tells its peers, and then decides. They decide what they are told. */
const subject = describeProtocol({
  name: 'announcement',
  make: (env: Environment, nodes: readonly NodeId[]) => ({
    state: {},
    propose(value: string) {
      for (const id of nodes) if (id !== env.self) env.send(id, value)
      env.decide(1, 0, jsonCommand(value))
    },
    receive: (value: string) => env.decide(1, 0, jsonCommand(value)),
    restore() {},
    start() {},
    timeout() {},
  }),
  sizes: [3],
  faults: ['crash'],
  inputs: { propose: () => 'red' },
})

test.each([
  { messages: 0, deciders: [] },
  { messages: 1, deciders: ['b'] },
  { messages: 2, deciders: ['a', 'b', 'c'] },
])('a crash after $messages messages stops the handler at the next one', ({ messages, deciders }) => {
  const plan = {
    ...drawPlan(subject, 1, { without: 'all', duration: 2000 }),
    operations: [{ at: 1000, client: 'client', node: 'a', operation: { propose: 'red' } }],
    faults: [{ type: 'crash', at: 900, for: 500, node: 'a', messages } as const],
    patience: 0,
  }
  const decided: NodeId[] = []

  const { violation } = simulate(subject, plan, {
    log: (_at, id, _level, message) => {
      if (message === 'decides') decided.push(id)
    },
  })

  expect(violation).toBeUndefined()
  expect(decided.toSorted()).toEqual(deciders)
})
