import { expect, test } from 'vitest'
import { signPayment } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import { StakeWorld } from '../../lab/proof-of-stake/stake-world.ts'
import { proofOfStakeBlocks } from './block.ts'

test('a proposer that equivocates but votes honestly is slashed, and finality continues', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  world.pass(9)
  const { chain, state } = world.node('a')
  const { block } = present(chain.tree.get(chain.head), 'the head is in the tree')
  const { producer } = block
  const parent = present(chain.at(7), 'the chain has nine blocks')
  const content = { ...block, parent, votes: [] }
  const rival = proofOfStakeBlocks.sign(state.ledger.chain, content, world.signatures.port(producer))
  for (const id of world.ids)
    world.ask(id, (node) => node.receive({ type: 'blocks', blocks: [rival], wanted: rival.id }, producer))
  world.pass(16)
  expect(chain.tree.get(chain.head)?.stakes[producer]).toBe(0)
  expect(state.decided.length).toBeGreaterThan(9)
})

test('a block is rejected if a payment was not signed by its sender', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  world.pass(2)
  const { chain, state } = world.node('a')
  const { block } = present(chain.tree.get(chain.head), 'the head is in the tree')
  const { chain: name } = state.ledger
  const isAccepted = (signer: string, amount: number): boolean => {
    const payment = { chain: name, from: 'b', to: 'c', amount, sequence: 1, expiry: 100 }
    const payments = [signPayment(payment, world.signatures.port(signer))]
    const rival = proofOfStakeBlocks.sign(name, { ...block, payments }, world.signatures.port(block.producer))
    world.ask('a', (node) => node.receive({ type: 'blocks', blocks: [rival], wanted: rival.id }, 'b'))
    return chain.tree.get(rival.id) !== undefined
  }
  expect([isAccepted('c', 1), isAccepted('b', 2)]).toEqual([false, true])
})
