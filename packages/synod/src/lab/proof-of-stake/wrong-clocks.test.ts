import { describe, expect, test } from 'vitest'
import { StakeWorld } from './stake-world.ts'

// Goal: a wrong clock causes no vote for a future epoch, and the chain resumes once the clock is corrected.
// Method: validators in lockstep. `pass(n)` lets n slots go by, and `clockErrors` says by how many milliseconds each
// clock is ahead. A slot lasts for `blockInterval`. A node's `applied` blocks are its chain, and its `decided` blocks
// are the final ones.
//
// A validator that voted for a future epoch could not vote again until that epoch came. So it votes only within two
// epochs of a slot that is _confirmed_, by the signatures of two thirds of the stake or by its own timers.

const four = ['a', 'b', 'c', 'd']

/** A node that was away for more than `absenceMax` epochs waits until it is given a checkpoint to trust. */
const rules = { slotsPerEpoch: 2, absenceMax: 4 }

describe('a clock that is far ahead', () => {
  /** Sets the clocks of a and b 1,000 slots ahead, calls `during`, and corrects the clocks 8 slots later. */
  function runWithTwoClocksAhead(world: StakeWorld, during: () => void = () => undefined): void {
    for (const id of ['a', 'b']) world.clockErrors.set(id, 1000 * world.rules.blockInterval)
    during()
    world.pass(8)
    world.clockErrors.clear()
  }

  test('causes no vote, and its blocks are dropped after the correction', () => {
    const world = new StakeWorld(four, { rules })
    world.pass(8)
    runWithTwoClocksAhead(world)
    const { state, chain } = world.node('a')
    expect(chain.tree.get(chain.head)?.block.slot).toBeGreaterThan(1000)

    world.pass(1)
    expect(chain.tree.byArrival().filter(({ block }) => block.slot > 1000)).toEqual([])
    const height = state.applied.length
    world.pass(12)

    // New blocks have become final. That needs the votes of a or b, so they cannot both have voted for a future epoch.
    expect(state.decided.length).toBeGreaterThan(height)
    // `produced` is the slot of a's latest block, so a has produced one since the correction.
    expect(state.produced).toBeLessThan(1000)
  })

  test('at startup does not leave the node waiting for a checkpoint', () => {
    // After the restart, a seems to have been away for 500 epochs. By the corrected clock, it is far below the limit.
    const world = new StakeWorld(four, { rules: { ...rules, absenceMax: 16 } })
    world.pass(8)
    runWithTwoClocksAhead(world, () => {
      for (const id of ['a', 'b']) world.crash(id)
      for (const id of ['a', 'b']) world.start(id)
    })
    expect(world.node('a').state.awaitsCheckpoint).toBe(true)

    world.pass(1)

    expect(world.node('a').state.awaitsCheckpoint).toBe(false)
  })

  test('is believed once it has kept its time for as long as the jump', () => {
    // a starts alone at slot 40, with the confirmed slot at 0. Its timers gain one slot on the clock in each slot, so
    // the gap shrinks to two epochs (4 slots) after about 36 slots. `signed` lists its votes.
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
  // Whenever a timer fires for the start of a slot, the clock shows that half of the slot is over already.
  for (const id of world.ids) world.clockErrors.set(id, world.rules.blockInterval / 2)

  world.pass(24)

  expect(world.node('a').state.decided.length).toBeGreaterThan(8)
})
