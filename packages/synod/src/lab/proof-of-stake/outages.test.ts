import { describe, expect, test } from 'vitest'
import type { Checkpoint } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import { StakeWorld } from './stake-world.ts'

// Goal: a chain resumes after a long outage or a mistyped checkpoint. Method: validators in lockstep, with two slots
// per epoch. `pass(n)` lets n slots go by. A checkpoint names an epoch and the ID, or `root`, of the block at which
// that epoch begins.

const four = ['a', 'b', 'c', 'd']

/** A node that was away for more than `absenceMax` epochs waits until it is given a checkpoint to trust. */
const rules = { slotsPerEpoch: 2, absenceMax: 4 }

function decidedBlocksOf(world: StakeWorld, id: NodeId): number {
  return world.node(id).state.decided.length
}

/** Tells a node to trust the checkpoint. Returns whether it accepts. */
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

describe('a trusted checkpoint', () => {
  test('may be old if all validators were stopped', () => {
    const world = new StakeWorld(four, { rules })
    world.pass(10)
    stopFor(world, four, 1000)
    const before = decidedBlocksOf(world, 'a')

    const accepted = four.map((id) => trust(world, id, world.node(id).state.finalized))
    world.pass(16)

    expect(accepted).toEqual([true, true, true, true])
    expect(decidedBlocksOf(world, 'a')).toBeGreaterThan(before + 4)
  })

  test('can be corrected after a restart, and may be many responses ahead', () => {
    // With two blocks per response, d needs many responses to reach the checkpoint.
    const world = new StakeWorld(four, { rules: { ...rules, responseBlocksMax: 2 } })
    world.pass(8)
    stopFor(world, ['d'], 30)
    const { finalized } = world.node('a').state
    const mistyped = { ...finalized, root: 'f'.repeat(64) }
    expect(trust(world, 'd', mistyped)).toBe(true)
    world.crash('d')
    world.start('d')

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
