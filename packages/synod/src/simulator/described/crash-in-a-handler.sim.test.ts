import { expect, test } from 'vitest'
import type { Invariant, NodeId } from '../../core/index.ts'
import {
  describeProtocol,
  drawPlan,
  jsonCommand,
  shrink,
  simulate,
  type ParticipantEnvironment,
  type ParticipantNode,
  type Plan,
} from '../index.ts'

type Environment = ParticipantEnvironment<string, never>

/** The node with the input tells its peers, and then decides. They decide what they are told. */
const description = {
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
  sizes: [4],
  quorum: () => 3,
  faults: ['crash'],
  inputs: { propose: () => 'red' },
} as const

const subject = describeProtocol(description)

const senderDecidesFirst: Invariant<ParticipantNode<unknown>> = {
  name: 'a decides first',
  watch: () => (node, nodes) => {
    const isUndecided = nodes.some(({ id, decided }) => id === 'a' && decided.length === 0)
    return isUndecided && node.decided.length > 0 ? `${node.id} has decided first` : undefined
  },
}

function planWithCrashAfter(messages: number): Plan {
  return {
    ...drawPlan(subject, 1, { without: 'all', duration: 2000 }),
    operations: [{ at: 1000, client: 'client', node: 'a', operation: { propose: 'red' } }],
    faults: [{ type: 'crash', at: 900, for: 500, node: 'a', messages }],
    patience: 0,
  }
}

test.each([
  { messages: 0, deciders: [] },
  { messages: 1, deciders: ['b'] },
  { messages: 3, deciders: ['a', 'b', 'c', 'd'] },
])('a crash after $messages messages stops the handler at the next one', ({ messages, deciders }) => {
  const decided: NodeId[] = []

  const { violation } = simulate(subject, planWithCrashAfter(messages), {
    log: (_at, id, _level, message) => {
      if (message === 'decides') decided.push(id)
    },
  })

  expect(violation).toBeUndefined()
  expect(decided.toSorted()).toEqual(deciders)
})

test('a decision that came before the unsent message counts', () => {
  const decidesAndTells = describeProtocol({
    ...description,
    make: (env: Environment, nodes: readonly NodeId[]) => ({
      ...description.make(env, nodes),
      propose(value: string) {
        env.decide(1, 0, jsonCommand(value))
        for (const id of nodes) if (id !== env.self) env.send(id, value)
      },
    }),
    invariants: [senderDecidesFirst],
  })

  const { violation, fired } = simulate(decidesAndTells, planWithCrashAfter(1))

  expect(fired.get('crash')).toBe(1)
  expect(violation).toBeUndefined()
})

test('shrinking leaves enough nodes for the crash', () => {
  const strict = describeProtocol({ ...description, invariants: [senderDecidesFirst] })

  const shrunk = shrink(strict, planWithCrashAfter(1), senderDecidesFirst.name)

  // Three nodes would fail too, but the quorum can spare none of them.
  expect(shrunk?.plan.nodes).toHaveLength(4)
})
