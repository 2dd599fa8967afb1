import { expect, test } from 'vitest'
import { signVote } from '../../protocols/proof-of-stake/index.ts'
import { StakeWorld } from './stake-world.ts'

// The fork choice picks the head of a node's chain. To stay fast while nothing is finalized, it searches only the
// _candidates_, a recent part of the block tree.
//
// Goal: it may leave out an old branch only while that branch cannot win. Method: seven validators, of which only three
// run, which is too few for finality. `world.pass(n)` lets n time slots pass, and four slots make an epoch.

test('votes alone bring back a branch that the fork choice has left out', () => {
  // c builds a rival branch alone. After the partition, that branch loses, and falls far behind the head.
  const absent = ['d', 'e', 'f', 'g']
  const world = new StakeWorld(['a', 'b', 'c', ...absent], { nodes: ['a', 'b', 'c'] })
  world.partition(['a', 'b'], ['c'])
  world.pass(24)
  const rival = world.node('c').chain.head
  world.heal()
  world.pass(80)

  // The rival is still in a's tree, but is no longer among the candidates, whose IDs are the keys of `places`.
  const { state, chain } = world.node('a')
  expect(chain.tree.get(rival)).toBeDefined()
  expect(state.candidates?.places[rival]).toBeUndefined()

  // The four absent validators vote for it, and so outweigh the other three. The fork choice counts a vote's `head`.
  // A vote also links a `source` to a `target`, each an epoch with the ID of a block (`root`). The source here is the
  // genesis block, whose ID, `state.ledger.chain`, also identifies the chain in the signature.
  const source = { epoch: 0, root: state.ledger.chain }
  const target = { epoch: world.epoch, root: rival }
  for (const validator of absent) {
    const vote = signVote(
      state.ledger.chain,
      { validator, source, target, head: rival },
      world.signatures.port(validator),
    )
    world.ask('a', (node) => node.receive({ type: 'vote', vote }, 'b'))
  }

  // One slot later, and without hearing from anybody else, a's chain (`applied`) contains the rival.
  world.partition(['a'])
  world.pass(1)

  expect(state.applied.map(({ id }) => id)).toContain(rival)
})
