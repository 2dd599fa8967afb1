import { expect, test } from 'vitest'
import { chainOptions } from '../../test/fixtures/delegated-proof-of-stake/producers.ts'
import { overlay } from '../core/index.ts'
import { rulesFor } from '../lab/proof-of-stake/stake-world.ts'
import { DelegatedProofOfStake } from '../protocols/delegated-proof-of-stake/index.ts'
import { ProofOfStake } from '../protocols/proof-of-stake/index.ts'
import { VirtualSignatures } from '../simulator/index.ts'
import { ManualWorld } from '../testing/manual-world.ts'

// Goal: a blockchain node whose signing key does not match its public key stops, instead of storing or sending what its
// peers would refuse. Method: a single node a, whose environment signs with another node's key.
// `overlay(env, wrongKey)` is `env` with its `sign` replaced. To stop, a node throws.

const signatures = new VirtualSignatures()
const wrongKey = { sign: (statement: Uint8Array) => signatures.port('someone else').sign(statement) }
const mismatch = 'the signing key of a does not match its public key'

test('a producer with the wrong key stops before it stores a block or a vote', () => {
  // a is the only producer, and has all of the stake.
  const options = chainOptions('a', { a: 1 })
  const world = new ManualWorld(['a'], (env, ids) => new DelegatedProofOfStake(overlay(env, wrongKey), ids, options))

  // Casting a vote needs a signature, and so does producing a block once time passes.
  expect(() => world.ask('a', (node) => node.elect(['a']))).toThrow(mismatch)
  expect(() => world.runFor(60_000)).toThrow(mismatch)

  world.sync('a')
  // The disk has only the record that a new chain writes at its start.
  expect(world.disk('a')).toEqual([{ type: 'readyRules', safeElectionsFrom: 0, readyProducersFrom: 0 }])
})

test('a validator with the wrong key stops', () => {
  const world = new ManualWorld(['a'], (env, ids) => new ProofOfStake(overlay(env, wrongKey), ids, rulesFor(ids)))

  expect(() => world.runFor(60_000)).toThrow(mismatch)
})
