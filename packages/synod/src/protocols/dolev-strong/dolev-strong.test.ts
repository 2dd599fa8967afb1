import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { Ed25519Signatures } from '../../runtime/index.ts'
import { LockStepRun, messagesOf, type Envelope } from '../../../test/fixtures/lock-step/lock-step-run.ts'
import { countersigned } from '../lock-step/index.ts'
import { DolevStrong } from './dolev-strong.ts'
import type { Message } from './messages.ts'

// Goal: all honest nodes decide the same value. A broadcast takes (n − 1)² messages with an honest sender, and always
// fewer than 2n(n − 1). Method: run groups of up to ten nodes in rounds.
//
// In a `LockStepRun`, `send` returns the honest nodes' messages for one round, `deliver` ends that round, and `sent`
// counts those messages. `messagesOf(n, value, create)` returns that count for a run of the nodes n0, n1 and so on.

test("with real Ed25519 signatures, all nodes decide the sender's value", () => {
  const nodes = ['a', 'b', 'c']
  const keyPairs = new Map(nodes.map((id) => [id, generateKeyPairSync('ed25519')]))
  const publicKeys = Object.fromEntries([...keyPairs].map(([id, { publicKey }]) => [id, publicKey]))
  const run = new LockStepRun(nodes, 'red', ({ self }) => {
    const pair = present(keyPairs.get(self), 'each node has a key')
    const signatures = new Ed25519Signatures(pair.privateKey, publicKeys)
    return new DolevStrong(Object.assign(signatures, { self }), nodes, { instance: 'real', sender: 'a', faults: 1 })
  })

  while (!run.isOver) run.deliver(run.send())

  expect([...run.decisions().values()]).toEqual(['red', 'red', 'red'])
  expect(run.sent).toBe((nodes.length - 1) ** 2)
})

const sizes = [2, 3, 4, 5, 7, 10]

test.each(sizes)('n = %i: a broadcast from an honest sender takes (n − 1)² messages', (n) => {
  const messagesTolerating = (faults: number): number =>
    messagesOf(n, 'red', (env, nodes) => new DolevStrong(env, nodes, { instance: 'counted', sender: 'n0', faults }))

  expect(messagesTolerating(1)).toBe((n - 1) ** 2)
  expect(messagesTolerating(n - 1)).toBe((n - 1) ** 2)
})

test.each(sizes)(
  'n = %i: a sender that signs a different value for each node causes fewer than 2n(n − 1) messages',
  (n) => {
    const nodes = Array.from({ length: n }, (_, i) => `n${i}`)
    // The scope is signed together with each value, so it must match the options of the honest nodes below.
    const scope = { protocol: 'dolev-strong', instance: 'counted', sender: 'n0' }
    // The sender is a traitor, which the test plays itself. So the value that an honest sender would have is empty.
    const traitors = ['n0']
    const run = new LockStepRun<unknown, Message>(
      nodes,
      '',
      (env) => new DolevStrong(env, nodes, { instance: 'counted', sender: 'n0', faults: n - 1 }),
      traitors,
    )

    const senderSigning = { self: 'n0', ...run.signatures.port('n0') }
    // The sender signs each receiver's own name as the value, so all values differ. `countersigned` adds its signature.
    const conflicting = nodes.slice(1).map((to): Envelope<Message> => {
      return { from: 'n0', to, message: countersigned(senderSigning, scope, { value: to, signatures: [] }) }
    })

    // In the first round, only the sender has anything to send.
    run.send()
    run.deliver(conflicting)
    while (!run.isOver) run.deliver(run.send())

    expect(new Set(run.decisions().values()).size).toBe(1)
    expect(run.sent).toBeLessThan(2 * n * (n - 1))
  },
)
