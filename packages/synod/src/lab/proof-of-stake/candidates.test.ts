import { expect, test } from 'vitest'
import { signVote } from '../../protocols/proof-of-stake/index.ts'
import { StakeWorld } from './stake-world.ts'

// Goal: the fork choice may leave out an old branch only while that branch cannot win. Method: seven validators, of
// which too few run for finality.

test('votes alone bring back a branch that the fork choice has left out', () => {
  // c builds a rival branch, which loses and is later dropped from the candidates for the head.
  const absent = ['d', 'e', 'f', 'g']
  const world = new StakeWorld(['a', 'b', 'c', ...absent], { nodes: ['a', 'b', 'c'] })
  world.partition(['a', 'b'], ['c'])
  world.pass(24)
  const rival = world.node('c').chain.head
  world.heal()
  world.pass(80)
  const { state, chain } = world.node('a')
  expect(chain.tree.get(rival)).toBeDefined()
  expect(state.candidates?.places[rival]).toBeUndefined()

  // The four absent validators vote for it.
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
  world.partition(['a'])
  world.pass(1)

  expect(state.applied.map(({ id }) => id)).toContain(rival)
})
