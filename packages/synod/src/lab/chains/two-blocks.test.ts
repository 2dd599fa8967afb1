import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { proofOfStakeBlocks, type Block } from '../../protocols/proof-of-stake/index.ts'
import { StakeWorld } from '../proof-of-stake/stake-world.ts'
import { spendAsProducer, spendAsValidator } from './two-blocks.ts'

// Goal: a producer that _equivocates_, by signing two blocks for one time slot, is detected and punished. In proof of
// stake it is _slashed_, which means that it loses its stake. Method: four complete nodes in lockstep.
//
// In each of its slots, an attacker signs one block that pays a merchant, and one that does not. `spendAsValidator`
// runs this attack on proof of stake, and `spendAsProducer` on delegated proof of stake. `paid` counts the payments
// that the merchant has seen, and `takenBack` those of them that the final chain lacks.

test('pitfall N18: a validator can double-spend by equivocating until it is slashed', () => {
  const unpunished = spendAsValidator({ slots: 60, punishment: false })
  const punished = spendAsValidator({ slots: 60, punishment: true })

  // Without punishment the attack works again and again. With it, the first attempt is also the last.
  expect(unpunished.takenBack).toBeGreaterThan(2)
  expect(punished.paid).toBe(1)
})

test('pitfall N18: a producer that equivocated is not elected again', () => {
  const unpunished = spendAsProducer({ slots: 40, punishment: false })
  const punished = spendAsProducer({ slots: 40, punishment: true })

  // The four producers take turns, so the attacker has 10 of the 40 slots.
  expect(unpunished).toEqual({ paid: 10, takenBack: 10 })
  // The attacker gets a second turn, because it leaves the schedule only once the block with the evidence is final.
  expect(punished.paid).toBe(2)
})

/** Signs a different block for the same slot, by leaving out the block's last vote. */
function rivalOf(world: StakeWorld, { payments, ...block }: Block): Block {
  // The signature is the producer's own, and covers the chain's ID (`ledger.chain`).
  const signer = world.signatures.port(block.producer)
  const votes = block.votes.slice(0, -1)
  return proofOfStakeBlocks.sign(world.node('a').state.ledger.chain, { ...block, payments, votes }, signer)
}

function stakes(world: StakeWorld): Readonly<Record<string, number>> {
  const { chain } = world.node('a')
  return present(chain.tree.get(chain.head), 'the head is in the tree').stakes
}

test('a second block for a finalized slot is evidence too, and survives a restart', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  // After 30 slots, the blocks below height 10 are long final.
  world.pass(30)
  const { state } = world.node('a')
  const old = Object.values(state.tree.entries).find(({ block, height }) => height < 10 && block.votes.length > 0)
  const block = present(old, 'an old block contains votes').block
  const rival = rivalOf(world, block)

  // Some peer x sends the rival block to a, which must still have the evidence (`equivocations`) after a restart.
  world.ask('a', (node) => node.receive({ type: 'blocks', blocks: [rival], wanted: rival.id }, 'x'))
  world.crash('a')
  world.start('a')
  expect(Object.keys(world.node('a').state.equivocations)).toEqual([block.producer])

  // A later block includes the evidence, and slashes only that producer.
  world.pass(12)
  expect(stakes(world)[block.producer]).toBe(0)
  expect(Object.values(stakes(world)).filter((stake) => stake === 0)).toHaveLength(1)
})
