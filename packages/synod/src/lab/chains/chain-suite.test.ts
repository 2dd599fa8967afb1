import { describe, expect, test } from 'vitest'
import { moneyIn, onPayment, type ChainBlock, type Exchanges } from '../../chain/index.ts'
import { choose, present, seeded, type NodeId, type Protocol } from '../../core/index.ts'
import type * as Delegated from '../../protocols/delegated-proof-of-stake/index.ts'
import type * as Stake from '../../protocols/proof-of-stake/index.ts'
import type * as Work from '../../protocols/proof-of-work/index.ts'
import { ProducerWorld } from '../delegated-proof-of-stake/producer-world.ts'
import type { SimulatedProducer } from '../delegated-proof-of-stake/simulated-producer.ts'
import { MiningWorld } from '../../../test/fixtures/proof-of-work/mining-script.ts'
import type { SimulatedValidator } from '../proof-of-stake/simulated-validator.ts'
import { StakeWorld } from '../proof-of-stake/stake-world.ts'
import type { SimulatedMiner } from '../proof-of-work/simulated-miner.ts'
import { paymentOf } from './account-owner.ts'
import type { ChainWorld } from './chain-world.ts'

// Goal: check the guarantees that all blockchains share, whatever their fork choice rule. Method: a random sequence of
// payments, partitions and power failures, with all checks after each step.
//
// Each node has a `tree` of the blocks that it knows. Its chain (`applied`) is the branch that ends at `chain.head`,
// and its `ledger` has the balances after that block. It builds new blocks from its pool of pending payments.

const ids: readonly NodeId[] = ['a', 'b', 'c', 'd']
const reward = 50
const initialBalance = 10

/** What a random run has covered. */
interface Played {
  readonly reorganizations: number
  readonly payments: number
}

/**
 * Checks each node's ledger. Nodes that have the same head must have the same ledger, even if one of them got there by
 * undoing another branch. So `ledgers` keeps the first ledger that was seen for each head, as text.
 */
function checkLedgers<P extends Protocol<unknown, M, D> & Exchanges<B, V>, M, D, B extends ChainBlock, V>(
  world: ChainWorld<P, M, D, B, V>,
  ledgers: Map<string, string>,
): void {
  for (const { state, chain } of world.nodes) {
    const accounts = ids.map((id) => state.ledger.accounts[id])
    const ledger = JSON.stringify([Object.keys(state.ledger.accounts).length, accounts, state.ledger.rewards])
    const known = ledgers.get(chain.head) ?? ledger
    ledgers.set(chain.head, known)
    expect(ledger, 'undoing and redoing blocks restores the ledger exactly').toBe(known)

    const moneyIssued = initialBalance * ids.length + reward * state.ledger.height
    expect(moneyIn(state.ledger), 'only block rewards create money').toBe(moneyIssued)
    expect(chain.tree.get(chain.head)?.height, 'the tip is valid').toBe(state.ledger.height)
  }
}

/** Counts how often a node has replaced blocks of its chain. */
class Reorganizations {
  count = 0
  /** The IDs of the blocks in each node's chain at the previous step. */
  private readonly previousChains = new Map<NodeId, readonly string[]>()

  observe(node: NodeId, chain: readonly { readonly id: string }[]): void {
    const blockIds = chain.map(({ id }) => id)
    const previous = this.previousChains.get(node) ?? []
    const hasReplacedBlock = previous.some((id, i) => blockIds[i] !== undefined && blockIds[i] !== id)
    if (hasReplacedBlock) this.count++
    this.previousChains.set(node, blockIds)
  }
}

/**
 * Runs the random steps and checks each one. `grow` advances time, which may produce a block. The type parameters are
 * the chain's protocol class, message, durable record, block, and the value that it keeps for each branch.
 */
function play<P extends Protocol<unknown, M, D> & Exchanges<B, V>, M, D, B extends ChainBlock, V>(
  world: ChainWorld<P, M, D, B, V>,
  grow: (id: NodeId) => void,
  seed: number,
): Played {
  const stream = seeded(seed)
  const ledgers = new Map<string, string>()
  const reorganizations = new Reorganizations()

  for (let step = 0; step < 60; step++) {
    const id = present(ids[choose(stream, ids.length)], 'there are four nodes')
    switch (choose(stream, 10)) {
      case 0:
        // Cut off the first one to three nodes from the others.
        world.partition(ids.slice(0, 1 + choose(stream, 3)), [])
        break
      case 1:
        world.heal()
        break
      case 2:
        world.crash(id)
        world.start(id)
        break
      case 3: {
        // The node signs a payment to a random node, and submits it.
        const order = { to: choose(stream, ids.length), amount: 1 + choose(stream, 5) }
        world.ask(id, (node) => void onPayment(node, paymentOf(node, world.signatures.port(id), order)))
        break
      }
      default:
        grow(id)
    }
    world.deliverAll()
    checkLedgers(world, ledgers)
    for (const { env, state } of world.nodes) reorganizations.observe(env.self, state.applied)
  }

  // Without faults, the nodes converge.
  world.heal()
  for (let step = 0; step < 30; step++) grow(present(ids[step % ids.length], 'there are four nodes'))
  expect(new Set(world.nodes.map(({ chain }) => chain.head)).size, 'all agree in the end').toBe(1)
  // All nodes are honest, so none may have received a block that it had to mark as invalid.
  for (const { state } of world.nodes) expect(state.tree.invalid, 'a block from the pool is valid').toEqual({})

  const blocks = world.nodes.flatMap(({ state }) => Object.values(state.tree.entries).map(({ block }) => block))
  return { reorganizations: reorganizations.count, payments: blocks.flatMap(({ payments }) => payments).length }
}

const chains: Readonly<Record<string, (seed: number) => Played>> = {
  'proof of work': (seed) => {
    const world = new MiningWorld(ids)
    return play<SimulatedMiner, Work.Message, Work.Durable, Work.Block, Work.Branch>(
      world,
      (id) => world.mine(id),
      seed,
    )
  },
  'proof of stake': (seed) => {
    const world = new StakeWorld(ids)
    return play<SimulatedValidator, Stake.Message, Stake.Durable, Stake.Block, Stake.Branch>(
      world,
      () => world.pass(1),
      seed,
    )
  },
  'delegated proof of stake': (seed) => {
    const world = new ProducerWorld(ids)
    return play<SimulatedProducer, Delegated.Message, Delegated.Durable, Delegated.Block, Delegated.Branch>(
      world,
      () => world.pass(1),
      seed,
    )
  },
}

describe.each(Object.entries(chains))('%s', (_, run) => {
  test('rollback is exact, blocks built from the pool are valid, and a restart leaves a valid tip', () => {
    const runs = [1, 2, 3].map((seed) => run(seed))

    // `play` has made the checks. These two make sure that the runs gave them something to check.
    expect(runs.reduce((sum, { reorganizations }) => sum + reorganizations, 0)).toBeGreaterThan(0)
    expect(runs.reduce((sum, { payments }) => sum + payments, 0)).toBeGreaterThan(0)
  })
})
