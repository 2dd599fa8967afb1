import { expect, test } from 'vitest'
import { present, type NodeId } from '../../core/index.ts'
import type { Block, Durable } from '../../protocols/proof-of-stake/index.ts'
import { SimulatedValidator } from './simulated-validator.ts'
import { StakeWorld } from './stake-world.ts'

// Goal: ten times as many blocks cost at most twelve times as much, with and without finality. Method: count how often
// the nodes read an entry of the block tree or a field of a vote, which every search through either must do.
//
// Time is divided into slots, each for one block, and `world.pass(n)` lets n of them go by. In a node's state,
// `applied` lists the blocks of its current chain. `take(block)` gives a node a block as if a peer had sent it.

const shortRunSlots = 60
const growthMax = 12

/** Only a and b run. If c and d are validators too, half of the stake is absent, and no block becomes final. */
const chains = [
  { name: 'with finality', validators: ['a', 'b'] },
  { name: 'without finality', validators: ['a', 'b', 'c', 'd'] },
]

/** Counts the reads of the objects that it watches. */
class Meter {
  reads = 0

  watchTree({ state }: SimulatedValidator): void {
    state.tree.entries = this.counted(state.tree.entries)
  }

  /** A copy of the record whose votes count their reads. */
  watchRecord(record: Durable): Durable {
    if (record.type === 'signed') return { ...record, vote: this.counted(record.vote) }
    if (record.type !== 'block') return record
    return { ...record, block: { ...record.block, votes: record.block.votes.map((vote) => this.counted(vote)) } }
  }

  private counted<Target extends object>(target: Target): Target {
    return new Proxy(target, {
      get: (object, key) => {
        this.reads++
        return Reflect.get(object, key)
      },
    })
  }
}

function worldOf(validators: readonly NodeId[]): StakeWorld {
  return new StakeWorld(validators, {
    nodes: ['a', 'b'],
    // Validators vote once per epoch, so short epochs give many votes. A node keeps votes for `evidenceAge` epochs, and
    // may catch up however long it was absent.
    rules: { slotsPerEpoch: 2, evidenceAge: 4, absenceMax: Infinity },
  })
}

function chainOf({ state, chain }: SimulatedValidator): Block[] {
  return state.applied.map(({ id }) => present(chain.tree.get(id), 'the tree has the chain').block)
}

/** Runs this many slots. The two validators are partitioned for two slots in every twelve. */
function costOfRunning(world: StakeWorld, slots: number): number {
  const meter = new Meter()
  for (const node of world.nodes) meter.watchTree(node)
  for (let slot = 0; slot < slots; slot += 12) {
    world.partition(['a'], ['b'])
    world.pass(2)
    world.heal()
    world.pass(10)
  }
  return meter.reads
}

/** Starts a node from a's disk. */
function costOfRestart(world: StakeWorld): number {
  const a = world.node('a')
  const meter = new Meter()
  const restarted = new SimulatedValidator(a.env, [], world.rules)
  meter.watchTree(restarted)
  for (const record of world.disk('a')) restarted.restore(meter.watchRecord(record))
  restarted.start()
  expect(restarted.chain.head).toBe(a.chain.head)
  return meter.reads
}

/** Gives a's chain to a new node. That node abstains, which means that it signs no blocks or votes of its own. */
function costOfCatchUp(world: StakeWorld): number {
  const a = world.node('a')
  const meter = new Meter()
  const empty = new SimulatedValidator(a.env, [], world.rules)
  empty.abstain()
  meter.watchTree(empty)
  empty.start()
  for (const block of chainOf(a)) empty.take(block)
  expect(empty.chain.head).toBe(a.chain.head)
  return meter.reads
}

/** The cost of each way to reach a chain of this many slots. */
function costsOf(validators: readonly NodeId[], slots: number): Record<'running' | 'restart' | 'catchUp', number> {
  const world = worldOf(validators)
  const running = costOfRunning(world, slots)
  return { running, restart: costOfRestart(world), catchUp: costOfCatchUp(world) }
}

test.each(chains)('the cost of running, restart and catch-up is linear $name', ({ validators }) => {
  const small = costsOf(validators, shortRunSlots)
  const large = costsOf(validators, 10 * shortRunSlots)

  for (const way of ['running', 'restart', 'catchUp'] as const)
    expect(large[way] / small[way], way).toBeLessThanOrEqual(growthMax)
})

test('the cost of receiving a long rival branch is linear', () => {
  const costOf = (slots: number): number => {
    const world = worldOf(['a', 'b'])
    world.partition(['a'], ['b'])
    world.pass(slots)

    const meter = new Meter()
    const a = world.node('a')
    meter.watchTree(a)
    for (const block of chainOf(world.node('b'))) expect(a.take(block)).toBe(true)
    return meter.reads
  }

  expect(costOf(10 * shortRunSlots) / costOf(shortRunSlots)).toBeLessThanOrEqual(growthMax)
})
