import { describe, expect, test } from 'vitest'
import type { Checkpoint } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import { StakeWorld } from './stake-world.ts'

// Goal: a chain resumes after a long outage, a mistyped checkpoint or a wrong clock. Method: validators in lockstep,
// mostly with two slots per epoch. `pass(n)` lets n slots go by. A checkpoint names an epoch and the ID, or `root`, of
// the block at which that epoch begins.

const four = ['a', 'b', 'c', 'd']
/** A node that was away for more than `absenceMax` epochs waits until it is given a checkpoint to trust. */
const rules = { slotsPerEpoch: 2, absenceMax: 4 }

function decidedAt(world: StakeWorld, id: NodeId): number {
  return world.node(id).state.decided.length
}

function trust(world: StakeWorld, id: NodeId, checkpoint: Checkpoint): boolean {
  let isAccepted = false
  world.ask(id, (node) => {
    isAccepted = node.trust(checkpoint)
  })
  return isAccepted
}

/** Stops these nodes, and restarts them after the slots have passed. */
function stopFor(world: StakeWorld, ids: readonly NodeId[], slots: number): void {
  for (const id of ids) world.crash(id)
  world.pass(slots)
  for (const id of ids) world.start(id)
}

function restart(world: StakeWorld, ids: readonly NodeId[]): void {
  stopFor(world, ids, 0)
}

describe('a trusted checkpoint', () => {
  test('may be old if all validators were stopped', () => {
    const world = new StakeWorld(four, { rules })
    world.pass(10)
    stopFor(world, four, 1000)
    const before = decidedAt(world, 'a')

    const accepted = four.map((id) => trust(world, id, world.node(id).state.finalized))
    world.pass(16)

    expect(accepted).toEqual([true, true, true, true])
    expect(decidedAt(world, 'a')).toBeGreaterThan(before + 4)
  })

  test('can be corrected after a restart, and may be many responses ahead', () => {
    // With two blocks per response, d needs many responses to reach the checkpoint.
    const world = new StakeWorld(four, { rules: { ...rules, responseBlocksMax: 2 } })
    world.pass(8)
    stopFor(world, ['d'], 30)
    const { finalized } = world.node('a').state
    const mistyped = { ...finalized, root: 'f'.repeat(64) }
    expect(trust(world, 'd', mistyped)).toBe(true)
    restart(world, ['d'])

    expect(trust(world, 'd', finalized)).toBe(true)
    world.pass(2)

    expect(world.node('d').state.decided).toEqual(world.node('a').state.decided)
    // Now that d has caught up, it needs no checkpoint.
    expect(trust(world, 'd', finalized)).toBe(false)
  })

  test('is refused if it is malformed, in the future, or conflicts with a decided block', () => {
    const world = new StakeWorld(['a'], { rules })
    world.pass(12)
    stopFor(world, ['a'], 20)
    const root = 'f'.repeat(64)

    // After 32 slots, the current epoch is 16. The block of epoch 1 is decided, and has another ID.
    expect(trust(world, 'a', { epoch: 10, root: 'abc' })).toBe(false)
    expect(trust(world, 'a', { epoch: 17, root })).toBe(false)
    expect(trust(world, 'a', { epoch: 1, root })).toBe(false)
    expect(world.node('a').state.awaitsCheckpoint).toBe(true)
  })
})

describe('a clock that is far ahead', () => {
  /** Sets the clocks of a and b 1,000 slots ahead, calls `during`, and corrects the clocks 8 slots later. */
  function misleadTwo(world: StakeWorld, during: () => void = () => undefined): void {
    for (const id of ['a', 'b']) world.clockErrors.set(id, 1000 * world.rules.blockInterval)
    during()
    world.pass(8)
    world.clockErrors.clear()
  }

  test('causes no vote, and its blocks are dropped after the correction', () => {
    const world = new StakeWorld(four, { rules })
    world.pass(8)
    misleadTwo(world)
    const { state, chain } = world.node('a')
    expect(chain.tree.get(chain.head)?.block.slot).toBeGreaterThan(1000)

    world.pass(1)
    expect(chain.tree.byArrival().filter(({ block }) => block.slot > 1000)).toEqual([])
    const height = state.applied.length
    world.pass(12)

    expect(state.decided.length).toBeGreaterThan(height)
    // `produced` is the slot of a's latest block, so a has produced one since the correction.
    expect(state.produced).toBeLessThan(1000)
  })

  test('at startup does not leave the node waiting for a checkpoint', () => {
    const world = new StakeWorld(four, { rules: { ...rules, absenceMax: 16 } })
    world.pass(8)
    misleadTwo(world, () => restart(world, ['a', 'b']))
    expect(world.node('a').state.awaitsCheckpoint).toBe(true)

    world.pass(1)

    expect(world.node('a').state.awaitsCheckpoint).toBe(false)
  })

  test('is believed once it has kept its time for as long as the jump', () => {
    // a starts alone at slot 40, and nothing confirms that time. It may not vote until its timers have counted nearly
    // that many slots. `signed` lists its votes.
    const world = new StakeWorld(four, { nodes: ['a'], rules: { slotsPerEpoch: 2 }, slot: 40 })
    const { signed } = world.node('a').state

    world.pass(30)
    expect(signed).toEqual([])

    world.pass(10)
    expect(signed).not.toEqual([])
  })
})

test('validators whose timers are always half a slot late still finalize blocks', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  for (const id of world.ids) world.clockErrors.set(id, world.rules.blockInterval / 2)

  world.pass(24)

  expect(world.node('a').state.decided.length).toBeGreaterThan(8)
})
