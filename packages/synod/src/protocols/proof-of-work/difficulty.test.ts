import { expect, test } from 'vitest'
import { BlockTree, initialTree, targetOf, type BlockTreeState, type TreeEntry } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import type { Block } from './block.ts'
import { medianTime, nextBits } from './difficulty.ts'
import type { Branch } from './most-work.ts'
import type { DifficultyRules, Genesis } from './options.ts'

// Goal: the target tracks the hash rate using its own branch's timestamps, and false timestamps cannot inflate it.
// Method: blocks with chosen timestamps and no proof of work. A period has 12 blocks, which should be 600 s apart.
//
// A block's hash must not exceed its target, so a lower target is harder. `bits` is the target in compact form. After
// each period, the target is multiplied by the time that the period took, divided by the time that it should have
// taken. Timestamps are in seconds, but the durations in `rules` are in milliseconds.

type Entry = TreeEntry<Block, Branch>

const rules: DifficultyRules & { readonly genesis: Genesis } = {
  // These `bits` are the highest target that is allowed.
  genesis: { time: 0, bits: 0x2000_ffff, balances: {} },
  blockInterval: 600_000,
  period: 12,
  timedFrom: 'last-of-previous',
  aheadMax: 7_200_000,
}

class Branches {
  readonly state: BlockTreeState<Block, Branch>
  readonly tree: BlockTree<Block, Branch>
  private made = 0

  /** `bits` is the first block's target. The default is 256 times below the highest one, so it has room to rise. */
  constructor(bits = 0x1f00_ffff) {
    this.state = initialTree(blockAt('0', '', 0, bits), { work: 0n })
    this.tree = new BlockTree(() => this.state, { orphansMax: 0, derive: () => ({ work: 0n }) })
  }

  get first(): Entry {
    return this.state.entries['0'] as Entry
  }

  /** Adds a block with this timestamp and the required target. */
  after(parent: Entry, time: number, options = rules): Entry {
    const id = String(++this.made)
    const [entry] = this.tree.add(blockAt(id, parent.block.id, time, nextBits(parent, this.tree, options)))
    return entry as Entry
  }

  /** Adds `length` blocks that are `interval` seconds apart, and returns the last one. */
  chain({ length, interval, from = this.first }: { length: number; interval: number; from?: Entry }): Entry {
    let head = from
    for (let i = 0; i < length; i++) head = this.after(head, head.block.time + interval)
    return head
  }
}

function blockAt(id: string, parent: string, time: number, bits: number): Block {
  return { id, parent, time, bits, producer: '', payments: [], nonce: 0 }
}

/** The ratio of two blocks' targets. */
function ratio(entry: Entry, reference: Entry): number {
  const target = present(targetOf(entry.block.bits), 'the block has a target')
  const referenceTarget = present(targetOf(reference.block.bits), 'the block has a target')
  return Number((target * 1000n) / referenceTarget) / 1000
}

test('the target scales with the block interval, and changes only at the end of a period', () => {
  const branches = new Branches()
  const last = branches.chain({ length: 11, interval: 300 })
  expect(ratio(last, branches.first)).toBe(1)

  // The first period has only 11 intervals, so it took 11 × 300 s instead of 12 × 600 s. The timestamp of the new block
  // does not affect its own target.
  const anyTime = 4000
  expect(ratio(branches.after(last, anyTime), last)).toBeCloseTo(11 / 24, 2)
  // A second period at twice the intended speed halves the target again.
  const afterTwoPeriods = branches.chain({ length: 24, interval: 300 })
  expect(ratio(afterTwoPeriods, last)).toBeCloseTo(11 / 48, 2)
})

test('pitfall M6: each branch is retargeted from its own timestamps', () => {
  const branches = new Branches()
  const fork = branches.chain({ length: 6, interval: 600 })
  const fast = branches.chain({ length: 18, interval: 300, from: fork })
  const slow = branches.chain({ length: 18, interval: 1200, from: fork })

  // Each branch runs for one more period, at twice or at half the intended speed.
  const fastLater = branches.chain({ length: rules.period, interval: 300, from: fast })
  const slowLater = branches.chain({ length: rules.period, interval: 1200, from: slow })

  expect(ratio(fastLater, fast)).toBeCloseTo(1 / 2, 2)
  expect(ratio(slowLater, slow)).toBeCloseTo(2, 2)
})

test('pitfall M7: a minority of false timestamps does not control the median of the last eleven', () => {
  const branches = new Branches()
  let head = branches.chain({ length: 6, interval: 600 })

  const falseTime = 1_000_000
  for (let i = 0; i < 5; i++) head = branches.after(head, falseTime)

  // The median is the last of the six true timestamps.
  expect(medianTime(head, branches.tree)).toBe(6 * 600)
})

// If a period is timed from its own first block, as in Bitcoin, miners can backdate that block, so that every period
// seems long. Timing it from the last block of the previous period prevents that.
test('pitfall M5: a majority of miners cannot raise the target with a timewarp attack', () => {
  const targetGrowth = (timedFrom: DifficultyRules['timedFrom']): number => {
    const options = { ...rules, period: 24, timedFrom }
    // Start with a very low target, so that the highest allowed one does not limit its growth.
    const branches = new Branches(0x1d00_ffff)
    let head = branches.first
    const periods = 12
    for (let height = 1; height < periods * options.period; height++) {
      const realTime = 600 * height
      // The last block of each period has its true time, and all others the earliest that is allowed.
      const time = (height + 1) % options.period === 0 ? realTime : medianTime(head, branches.tree) + 1
      head = branches.after(head, time, options)
    }
    return ratio(head, branches.first)
  }

  expect(targetGrowth('first')).toBeGreaterThan(1000)
  expect(targetGrowth('last-of-previous')).toBeLessThan(1.1)
})
