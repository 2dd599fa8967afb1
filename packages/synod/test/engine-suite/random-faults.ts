// Draws the disk damage and the membership changes for a random test run of a log engine, such as Raft.

import { choose, present, type MembershipChange, type NodeId, type RandomState } from '../../src/core/index.ts'
import type { EngineMember } from './engine-member.ts'

/**
 * May make a stopped member's newest snapshot or some of its durable records unreadable, possibly including the last
 * record. Returns what was lost, or undefined if nothing was.
 */
export function damageDisk<State, Message, Durable>(
  member: EngineMember<State, Message, Durable>,
  stream: RandomState,
): 'snapshot lost' | 'records lost' | undefined {
  // Few members get as far as a snapshot, so one that has a snapshot loses it three times in four.
  if (choose(stream, 4) < 3 && member.engine.status.snapshot !== undefined) {
    member.snapshotUnreadable = true
    return 'snapshot lost'
  }

  if (choose(stream, 2) === 0) {
    // Lose one to three consecutive records. The journal's first record is spared.
    const first = 1 + choose(stream, Math.max(1, member.journal.length - 1))
    const last = first + choose(stream, 3)
    for (let position = last; position >= first; position--) {
      if (position < member.journal.length) member.unreadable.add(position)
    }
    return 'records lost'
  }

  // A transient fault may end, so that the records become readable again.
  if (choose(stream, 3) === 0) member.unreadable.clear()
  return undefined
}

/** The names of the nodes that a membership change may add. */
const spareNames = ['f', 'g', 'h']
const changeTypes = ['addVoter', 'addVoter', 'addLearner', 'promote', 'demote', 'remove', 'update'] as const

/**
 * Draws one to three changes, for known nodes and for new ones. Many are invalid, and the engine must refuse those.
 * A change's `contact` (the member's metadata) only has to be different each time, so it counts up from `firstContact`.
 */
export function drawChanges(
  stream: RandomState,
  knownNodes: readonly NodeId[],
  firstContact: number,
): MembershipChange[] {
  const nodes = [...new Set([...knownNodes, ...spareNames])]
  const changes: MembershipChange[] = []
  const count = 1 + choose(stream, 3)
  for (let i = 0; i < count; i++) {
    const id = present(nodes[choose(stream, nodes.length)], 'the drawn index is within the nodes')
    const type = present(changeTypes[choose(stream, changeTypes.length)], 'the drawn index is within the types')
    changes.push({ type, id, contact: `${firstContact + i}` })
  }
  return changes
}
