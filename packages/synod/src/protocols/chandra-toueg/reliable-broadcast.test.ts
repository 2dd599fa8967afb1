import { expect, test } from 'vitest'
import type { NodeId } from '../../core/index.ts'
import { initialBroadcastState, ReliableBroadcast, type BroadcastMessage } from './reliable-broadcast.ts'
import { valueOf } from '../../../test/fixtures/chandra-toueg/chandra-toueg-script.ts'

// Goal: pitfall L10: a process relays a message before delivering it. Method: record the order of one process's
// actions, and let a sender crash after its first message.

/** Creates a process that logs its actions, in order, to `actions`. */
function process(self: NodeId, actions: string[], out: [NodeId, BroadcastMessage][] = []): ReliableBroadcast {
  const state = { ...initialBroadcastState }
  const send = (to: NodeId, message: BroadcastMessage): void => {
    actions.push(`to ${to}`)
    out.push([to, message])
  }
  const nothing = (): void => undefined
  const env = { self, send, sendAhead: send, setTimer: nothing, clearTimer: nothing, choose: () => 0 }
  return new ReliableBroadcast(
    env,
    ['a', 'b', 'c'],
    ({ origin }) => actions.push(`delivers ${origin}`),
    () => state,
  )
}

const message = { origin: 'a', sequence: 1, value: valueOf('red') }

test('relays, and only then delivers', () => {
  const actions: string[] = []
  process('b', actions).receive(message)
  expect(actions).toEqual(['to a', 'to c', 'delivers red'])
})

test('delivers once', () => {
  const actions: string[] = []
  const b = process('b', actions)
  b.receive(message)
  b.receive(message)
  b.receive({ ...message, sequence: 2 })
  expect(actions.filter((what) => what.startsWith('delivers'))).toHaveLength(2)
})

test('if one process delivers a message, all do, even if the sender crashed during the broadcast', () => {
  const out: [NodeId, BroadcastMessage][] = []
  process('a', []).broadcast(valueOf('red'))
  const [actions, actionsOfC]: [string[], string[]] = [[], []]
  process('b', actions, out).receive(message)
  const c = process('c', actionsOfC)
  for (const [to, relayed] of out) if (to === 'c') c.receive(relayed)
  expect(actionsOfC).toContain('delivers red')
})
