import type { Interner } from '../interner.ts'
import { Symmetry, type Renaming } from '../symmetry.ts'
import type { EnvironmentOf, Participant, System } from './system.ts'
import type { Transitions } from './transitions.ts'

/**
 * Builds the symmetry reduction of an `ActorSpace`, which merges states that differ only in node names.
 *
 * A state is an array of integers. Its first _slots_ hold the ID of each node's state, the ID of the history, and the
 * used budget. From `bitsStart` on, it has a bit for each message in flight.
 */
export function createSymmetry<P extends Participant, Env extends EnvironmentOf<P>, History>(
  { network, nodes }: System<P, Env, History>,
  transitions: Transitions<P, Env, History>,
  histories: Interner<History>,
  bitsStart: number,
): Symmetry {
  if (network !== 'set' && network !== 'multiset')
    throw new RangeError(`symmetry requires a set or multiset network, not ${network}`)

  const historySlot = nodes.length
  // Translate each permutation of the node names into one of slots and IDs.
  const renamings = transitions.renamings.map((names): Renaming => ({
    // Where the content of a slot moves.
    slot: (slot) => names.slot(slot),
    // The new ID of the value in a slot.
    component: (id, slot) => {
      const isNodeSlot = slot < historySlot
      if (isNodeSlot) {
        const renamedNode = names.image(transitions.image(id))
        return transitions.component(names.slot(slot), renamedNode)
      }

      // The budget and an absent history contain no names.
      if (slot > historySlot || histories.size === 0) return id
      return histories.number(names.rename(histories.value(id)))
    },
    // The new ID of a message.
    item: (envelope) => transitions.envelopes.renamed(envelope, names),
  }))

  return new Symmetry(bitsStart, renamings)
}
