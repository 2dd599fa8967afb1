import type { Index, Invariant, NodeId } from '../../../core/index.ts'
import type { RepairNode, RepairView } from './repair-view.ts'

// The invariant for the end of a repair, in which a member that has lost journal records fetches them from its peers.
// Ending too early does harm only if further faults follow at the right moment. So the invariant does not wait for the
// harm, but checks what the member has when it ends the repair. For example:
//
// 1. c has the entries 1 to 9 on its disk, and the cluster has decided those up to 7.
// 2. c restarts without the entries 5 to 9, and begins a repair.
// 3. The invariant is violated if c ends the repair before it has recovered entry 7. It does not ask for 8 and 9.
//
// `view` reads the state of Raft or Multi-Paxos. An invariant's `watch` returns the function that checks a node after
// each event, and describes a violation if it finds one. `precondition` says when it is really put to the test.
// A member's `stage` is 'intact' unless it is being repaired, and its log is known to be complete up to `recovered`.

/** When a member votes again, it has every decided entry that it had before its loss. */
export function repairsRecoverDecided<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
): Invariant<Node> {
  return {
    name: 'a repair recovers what was decided',
    precondition: ({ state }) => view.stage(state) !== 'intact',
    watch: () => {
      /**
       * Each member's `durable` state from before its loss. It needs no copy: the restart at which the loss shows
       * creates a new object, so this one no longer changes.
       */
      const lastIntactDisks = new Map<NodeId, State>()
      /**
       * The repairs in progress. `decidedAtLoss` is the highest index that was decided when the loss was noticed.
       * `incarnation` is the latest start of the member in which it was seen repairing.
       */
      const repairs = new Map<NodeId, { readonly incarnation: number; readonly decidedAtLoss: Index }>()
      let highestDecided = 0

      // `incarnation` increases at each restart. `state` is in memory, and `durable` is what is safely on disk.
      return ({ id, incarnation, state, durable }, nodes) => {
        highestDecided = Math.max(highestDecided, view.decided(state))

        const repair = repairs.get(id)
        if (view.stage(state) !== 'intact') {
          // Note a new repair, or a restart during one. A restart continues the repair, so `decidedAtLoss` stays.
          if (repair?.incarnation !== incarnation)
            repairs.set(id, { incarnation, decidedAtLoss: repair?.decidedAtLoss ?? highestDecided })
          return undefined
        }

        // The member is intact, so remember its disk in case of a later loss.
        const diskBeforeLoss = lastIntactDisks.get(id)
        lastIntactDisks.set(id, durable)
        repairs.delete(id)

        // Go on only if a repair has just ended: at its previous event, the member was repairing, and it has not
        // restarted since. Its disk from before the loss must be known too.
        if (diskBeforeLoss === undefined || repair?.incarnation !== incarnation) return undefined

        // The repair ended too early if the first entry that the member lacks was decided, and was on that disk.
        const firstMissing = view.recovered(state) + 1
        const wasDecided = firstMissing <= repair.decidedAtLoss
        if (!wasDecided || !hasDecidedEntry(view, diskBeforeLoss, firstMissing, nodes)) return undefined
        return `${id} ends its repair without the decided entry ${firstMissing}, which it had before`
      }
    },
  }
}

/** Whether this disk held the entry that was decided at `index`, in its log or in its snapshot. */
function hasDecidedEntry<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
  disk: State,
  index: Index,
  nodes: readonly Node[],
): boolean {
  if (index <= view.compacted(disk)) return true

  // The disk's entry may have been overwritten before it was decided. So some member must have decided this very entry.
  const entry = view.entry(disk, index)
  return (
    entry !== undefined && nodes.some(({ state }) => view.decided(state) >= index && view.entry(state, index) === entry)
  )
}
