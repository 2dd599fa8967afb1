import type { Interner } from '../interner.ts'
import { Symmetry, type Renaming } from '../symmetry.ts'
import type { EnvironmentOf, Participant, System } from './system.ts'
import type { Transitions } from './transitions.ts'

/**
 * Builds the symmetry reduction of an `ActorSpace`, which merges states that differ only in node names.
 *
 * A state is an array of integers. Large values are stored once in a table, and the state has only their IDs. With two
 * nodes, it looks like this:
 *
 *     slot 0      slot 1      slot 2     slot 3        from `bitsStart` on
 *     a's state   b's state   history    used budget   one bit for each message, set while it is in flight
 *
 * The history is what the properties remember of earlier events, and the budget counts events such as crashes.
 *
 * Swapping the names a and b swaps slots 0 and 1. It also changes each value that mentions a name, and so that value's
 * ID. To find the new ID, we look the value up, rename it, and get the ID of the result. `transitions` has the tables
 * for the nodes' states and the messages, and `histories` is the table for histories.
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
        // A node's state is called its image, and the ID of an image its component.
        const image = transitions.image(id)
        const renamedImage = names.image(image)
        return transitions.component(names.slot(slot), renamedImage)
      }

      // The budget and an absent history contain no names.
      if (slot > historySlot || histories.size === 0) return id

      const renamedHistory = names.rename(histories.value(id))
      return histories.number(renamedHistory)
    },
    // The new ID of a message.
    item: (envelope) => transitions.envelopes.renamed(envelope, names),
  }))

  return new Symmetry(bitsStart, renamings)
}
