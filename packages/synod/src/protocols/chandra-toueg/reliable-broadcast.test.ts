import { expect, test } from 'vitest'
import type { NodeId } from '../../core/index.ts'
import { initialBroadcastState, ReliableBroadcast, type BroadcastMessage } from './reliable-broadcast.ts'
import { valueOf } from '../../../test/fixtures/chandra-toueg/chandra-toueg-script.ts'

// Goal: pitfall L10: a process relays a message before delivering it. Method: record the order of one process's
// actions, and let a sender crash after its first message.

/** Creates a process that logs its actions, in order, to `actions`. Its messages go only to the list `out`. */
function createProcess(self: NodeId, actions: string[], out: [NodeId, BroadcastMessage][] = []): ReliableBroadcast {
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
    (value) => actions.push(`delivers ${Buffer.from(value.bytes).toString()}`),
    () => state,
  )
}

const message = { origin: 'a', sequence: 1, value: valueOf('red') }

test('a process relays a message before it delivers it', () => {
  const actions: string[] = []

  createProcess('b', actions).receive(message)

  expect(actions).toEqual(['to a', 'to c', 'delivers red'])
})

test('a process delivers each message once', () => {
  const actions: string[] = []
  const b = createProcess('b', actions)

  b.receive(message)
  b.receive(message)
  b.receive({ ...message, sequence: 2 })

  expect(actions.filter((action) => action.startsWith('delivers'))).toHaveLength(2)
})

test('if one process delivers a message, all do, even if the sender crashed during the broadcast', () => {
  const sentByA: [NodeId, BroadcastMessage][] = []
  const sentByB: [NodeId, BroadcastMessage][] = []
  const actionsOfC: string[] = []
  const a = createProcess('a', [], sentByA)
  const b = createProcess('b', [], sentByB)
  const c = createProcess('c', actionsOfC)

  // a crashes after its message to b, so its message to c is lost.
  a.broadcast(valueOf('red'))
  for (const [to, original] of sentByA) if (to === 'b') b.receive(original)
  for (const [to, relayed] of sentByB) if (to === 'c') c.receive(relayed)

  expect(actionsOfC).toContain('delivers red')
})
