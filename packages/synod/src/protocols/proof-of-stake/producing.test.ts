import { expect, test } from 'vitest'
import { signPayment } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import { StakeWorld } from '../../lab/proof-of-stake/stake-world.ts'
import { proofOfStakeBlocks } from './block.ts'

// What validators do with a block whose producer misbehaves. Time is divided into slots, in each of which one validator
// produces a block. Four validators run for some slots (`pass`). The test then signs a second block, the rival, in the
// name of a slot's producer. To sign two blocks for one slot is to equivocate, and to be slashed is to lose one's stake.
//
// `state.ledger.chain` is the chain's ID, which signatures cover. `state.decided` lists the final blocks.

test('a proposer that equivocates but votes honestly is slashed, and finality continues', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  world.pass(9)
  const { chain, state } = world.node('a')
  const { block } = present(chain.tree.get(chain.head), 'the head is in the tree')
  const { producer } = block

  // The producer of the head signs another block for the same slot, which builds on the older block at height 7.
  const parent = present(chain.at(7), 'the chain has nine blocks')
  const content = { ...block, parent, votes: [] }
  const rival = proofOfStakeBlocks.sign(state.ledger.chain, content, world.signatures.port(producer))

  // Every validator receives the rival, and so has the evidence.
  for (const id of world.ids)
    world.ask(id, (node) => node.receive({ type: 'blocks', blocks: [rival], wanted: rival.id }, producer))
  world.pass(16)

  // The producer has lost its stake, and blocks after the first nine have become final.
  expect(chain.tree.get(chain.head)?.stakes[producer]).toBe(0)
  expect(state.decided.length).toBeGreaterThan(9)
})

test('a block is rejected if a payment was not signed by its sender', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  world.pass(2)
  const { chain, state } = world.node('a')
  const { block } = present(chain.tree.get(chain.head), 'the head is in the tree')
  const { chain: chainId } = state.ledger

  /** Whether a stores a rival of its head block, with a payment from b that `signer` has signed. */
  const isAccepted = ({ signer, amount }: { signer: string; amount: number }): boolean => {
    const payment = { chain: chainId, from: 'b', to: 'c', amount, sequence: 1, expiry: 100 }

    const payments = [signPayment(payment, world.signatures.port(signer))]
    const rival = proofOfStakeBlocks.sign(chainId, { ...block, payments }, world.signatures.port(block.producer))
    world.ask('a', (node) => node.receive({ type: 'blocks', blocks: [rival], wanted: rival.id }, 'b'))
    return chain.tree.get(rival.id) !== undefined
  }

  // The amounts differ, so that the second rival is certainly another block than the rejected one.
  expect(isAccepted({ signer: 'c', amount: 1 }), "c signs b's payment").toBe(false)
  expect(isAccepted({ signer: 'b', amount: 2 }), 'b signs its own payment').toBe(true)
})
