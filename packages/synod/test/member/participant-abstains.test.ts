import { expect, test } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import {
  defaultDelegatedProofOfStakeOptions,
  DelegatedProofOfStake,
} from '../../src/protocols/delegated-proof-of-stake/index.ts'
import { defaultProofOfStakeOptions, ProofOfStake } from '../../src/protocols/proof-of-stake/index.ts'
import { ManualWorld } from '../../src/testing/manual-world.ts'

// Goal: a blockchain node that abstains signs nothing, even in its own turns, and still follows the chain. A joining
// node abstains while its disk is not registered with the cluster.
// Method: node d of four abstains, and the test records which nodes sign. `state.decided` lists a node's final blocks.

const ids = ['a', 'b', 'c', 'd']
const stakes = { a: 1_000_000, b: 1_000_000, c: 1_000_000, d: 1_000_000 }

/** Makes the environment note its node in `signers` when it signs. */
function recordingSigners<Env extends { readonly self: NodeId; sign(statement: Uint8Array): Uint8Array }>(
  env: Env,
  signers: Set<NodeId>,
): Env {
  const sign = env.sign.bind(env)
  return Object.assign(env, {
    sign: (statement: Uint8Array) => {
      signers.add(env.self)
      return sign(statement)
    },
  })
}

test('a validator that abstains signs neither blocks nor votes', () => {
  const defaults = defaultProofOfStakeOptions
  const options = { ...defaults, genesis: { ...defaults.genesis, stakes }, slotsPerEpoch: 4 }
  const signers = new Set<NodeId>()
  const world = new ManualWorld(ids, (env, nodes) => {
    const node = new ProofOfStake(recordingSigners(env, signers), nodes, options)
    if (env.self === 'd') node.abstain()
    return node
  })

  // Six epochs of four slots.
  world.runFor(24 * options.blockInterval)

  expect([...signers].toSorted()).toEqual(['a', 'b', 'c'])
  expect(world.node('d').state.decided).not.toEqual([])
})

test('a producer that abstains misses its turns', () => {
  const defaults = defaultDelegatedProofOfStakeOptions
  const options = { ...defaults, genesis: { ...defaults.genesis, stakes, schedule: ids }, producers: 4 }
  const signers = new Set<NodeId>()
  const world = new ManualWorld(ids, (env, nodes) => {
    const node = new DelegatedProofOfStake(recordingSigners(env, signers), nodes, options)
    if (env.self === 'd') node.abstain()
    return node
  })

  // Four turns for each of the four producers.
  world.runFor(16 * options.blockInterval)

  expect([...signers].toSorted()).toEqual(['a', 'b', 'c'])
  expect(world.node('d').state.decided).not.toEqual([])
})
