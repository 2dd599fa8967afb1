import { expect, test } from 'vitest'
import {
  Echo,
  echoFaults,
  echoSubject,
  planWithAttacks,
  type Env,
} from '../../../test/fixtures/simulator/echo-broadcast.ts'
import { assert, encodeUtf8, present, type NodeId, type Signs } from '../../core/index.ts'
import { describeProtocol, simulate } from '../index.ts'

// Checks how the simulator treats a Byzantine node: it gets its inputs and its own signing key, but no check applies to
// it. The protocol is an echo broadcast among four nodes. In each plan, a client tells node a to broadcast 1000.
// `planWithAttacks({ b: 'silent' })` makes b Byzantine with the attack `silent`, and leaves the other nodes honest.

/** A safe quorum among four nodes. */
const quorum = 3

test('a Byzantine node may fail its own assertions, but an honest node may not', () => {
  class FailsOnBroadcast extends Echo {
    override broadcast(): void {
      assert(false, 'nobody broadcasts')
    }
  }
  const subject = echoSubject({ Protocol: FailsOnBroadcast })

  // Node a fails the assertion in both runs.
  const withByzantineA = simulate(subject, planWithAttacks({ a: 'omit' }))
  const withHonestA = simulate(subject, planWithAttacks({ b: 'omit' }))

  expect(withByzantineA.violation).toBeUndefined()
  expect(withHonestA.violation?.message).toContain('nobody broadcasts')
})

// An input is a method of the protocol that clients call, such as `broadcast`. The simulator wraps a Byzantine node in
// a class of its own. An input must reach the protocol even if its name is one that such a wrapper might use itself.
test.each(['run', 'remember', 'first'])('a Byzantine node accepts an input method called %s', (method) => {
  const calls: number[] = []
  const subject = describeProtocol({
    name: 'echo',
    make: (env: Env, nodes: readonly NodeId[]) =>
      Object.assign(new Echo(env, nodes, quorum), { [method]: (value: number) => calls.push(value) }),
    inputs: { [method]: () => 1 },
    byzantine: echoFaults,
  })
  const operations = [{ at: 200, client: 'client', node: 'a', operation: { [method]: 1000 } }]

  const { violation } = simulate(subject, { ...planWithAttacks({ a: 'replay' }), operations })

  expect(violation).toBeUndefined()
  expect(calls).toEqual([1000])
})

/** Runs the broadcast with a silent node b. Returns what the simulator gave to the protocol and its invariant. */
function runWithSilentB() {
  const checkedNodes = new Set<NodeId>()
  const signers = new Map<NodeId, Signs>()
  const subject = describeProtocol({
    name: 'echo',
    make: (env: Env, nodes: readonly NodeId[], _settings: unknown, signer: Signs) => {
      signers.set(env.self, signer)
      return new Echo(env, nodes, quorum)
    },
    inputs: { broadcast: () => 1 },
    invariants: [{ name: 'seen', watch: () => (node) => void checkedNodes.add(node.id) }],
    byzantine: echoFaults,
  })

  // A `patience` above 0 turns the liveness check on.
  const { progress } = simulate(subject, { ...planWithAttacks({ b: 'silent' }), patience: 1000 })
  return { checkedNodes, signers, progress }
}

test('a Byzantine node is exempt from the invariants and from the liveness check', () => {
  const { checkedNodes, progress } = runWithSilentB()

  expect(checkedNodes).toEqual(new Set(['a', 'c', 'd']))
  // The core is the set of nodes that must make progress.
  expect(progress?.core).toEqual(['a', 'c', 'd'])
})

test('a Byzantine node signs only as itself', () => {
  const { signers } = runWithSilentB()
  const statement = encodeUtf8('a has sent 1')

  const signatureOfB = present(signers.get('b'), 'b has started').sign(statement)

  expect(signers.get('c')?.verify('a', statement, signatureOfB)).toBe(false)
  expect(signers.get('c')?.verify('b', statement, signatureOfB)).toBe(true)
})
