import type { NodeId } from 'synod/internal/core'
import type { Event, Past } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'
import { lostBlocks, newTip, switched } from '../parts/blockchain-events.ts'
import type { StakeLook } from './look.ts'

// Narrates proof of stake in the playground, by comparing a validator's visible state (its look) with the previous one.
// In a `phrase` template, an array such as `${[id]}` is shown as highlighted member names.

const whyLost = phrase`Only blocks that are not final can be discarded. Payments that are still valid wait for another block.`

/** Describes a validator's change. `past.isNew` is true once in a run for each name, so news is reported only once. */
export function stakeEvents(id: NodeId, now: StakeLook, before: StakeLook, past: Past): readonly Event[] {
  // If the validator has discarded blocks, it has switched to another branch.
  const events = [...switched(id, lostBlocks(now, before), 'a branch with more votes', whyLost)]

  const proposedBlock = newTip(id, now, before, past)
  if (proposedBlock !== undefined) events.push({ phrase: phrase`${[id]} proposes ${proposedBlock}`, tone: 'leads' })

  for (const guilty of now.slashed)
    if (past.isNew(`slashed ${guilty}`))
      events.push({
        phrase: phrase`${[guilty]} is slashed and loses its stake`,
        why: phrase`It signed two conflicting votes, or two blocks for one slot. A later block contains the evidence.`,
        tone: 'broken',
        isKeyEvent: true,
      })

  return [...events, ...finalityEvents(id, now, before.decided, past)]
}

/**
 * Reports that a validator has finalized blocks, if it is the first to do so. If it has finalized a block that
 * conflicts with an already final one, reports that instead, once in a run.
 */
function finalityEvents(id: NodeId, now: StakeLook, finalHeightBefore: number, past: Past): readonly Event[] {
  const { decided: finalHeight, blocks } = now

  // `past.isNew` remembers each height and each block that any validator has finalized. Comparing the two answers
  // reveals a conflict:
  //
  //                                     first for the height   first for the block
  //   a finalizes block X at height 8   yes                    yes                   progress
  //   b finalizes block X at height 8   no                     no                    nothing new
  //   c finalizes block Y at height 8   no                     yes                   a conflict
  const newlyFinal = blocks
    .filter(({ height }) => height > finalHeightBefore && height <= finalHeight)
    .map(({ key, height }) => ({
      height,
      isFirstForHeight: past.isNew(`final ${height}`),
      isFirstForBlock: past.isNew(`final ${key}`),
    }))
  const conflict = newlyFinal.find(({ isFirstForHeight, isFirstForBlock }) => isFirstForBlock && !isFirstForHeight)
  if (conflict !== undefined && past.isNew('conflict'))
    return [
      {
        phrase: phrase`${[id]} finalizes a different block ${conflict.height}`,
        why: phrase`Two conflicting blocks are final. This takes an inactivity leak, or a third of the stake breaking the rules.`,
        tone: 'broken',
        isKeyEvent: true,
      },
    ]

  if (!newlyFinal.some(({ isFirstForHeight }) => isFirstForHeight)) return []

  return [
    {
      phrase: phrase`${[id]} finalizes block ${finalHeight}`,
      why: phrase`Two thirds of the stake have voted for this checkpoint, and then for a later one that builds on it.`,
      tone: 'calm',
      isKeyEvent: true,
    },
  ]
}
