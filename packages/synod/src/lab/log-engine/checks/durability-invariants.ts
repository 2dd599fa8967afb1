import type { Invariant, NodeId } from '../../../core/index.ts'

// Two invariants about a member's disk. `StoreRun` adds them to the invariants of every log engine. A "hole" is a
// stretch of durable records that recovery found missing, which the member then repairs from its peers.
//
// An invariant's `watch` returns the function that checks a node after each event. That function describes a
// violation, or returns undefined if there is none. `precondition` says when the invariant is really put to the test.

/** The part of a node that these invariants read, for any engine. */
export interface MayRepair {
  readonly id: NodeId
  /** The number of the member's starts so far: 1 until its first restart. */
  readonly incarnation?: number
  /** The engine's state in memory. `repair` is undefined unless a hole is being repaired. */
  readonly state: { readonly repair: unknown }
  /** The same state as a power failure would leave it. */
  readonly durable: { readonly repair: unknown }
  /**
   * Once all of a member's records are durable, its state in memory must equal the state on disk. If it does not, this
   * describes both, as in "A; its disk has B". Otherwise it is undefined.
   */
  readonly unwritten: string | undefined
}

/**
 * A crash or a power failure loses only records that were not yet durable, so it must never leave a hole. Suppose that
 * recovery mistook a half-written last record for a hole. The member would then ask its peers for records that never
 * existed, and the repair would hide that bug.
 */
export function noHoleWithoutDamage(isDamaged: (id: NodeId) => boolean): Invariant<MayRepair> {
  return {
    name: 'no hole on a disk that was never damaged',
    precondition: ({ id, incarnation = 1 }) => incarnation > 1 && !isDamaged(id),
    watch:
      () =>
      ({ id, state, durable }) => {
        const isRepairing = (state.repair ?? durable.repair) !== undefined
        if (!isRepairing || isDamaged(id)) return undefined

        return `${id} found a hole in its log, although its disk was never damaged`
      },
  }
}

/**
 * A member must write every change of its state to disk. If it skipped one, its later records would not fit the state
 * that recovery has rebuilt. Recovery would then discard those records, and acknowledged entries with them.
 */
export const nothingUnwritten: Invariant<MayRepair> = {
  name: 'the disk tells what a member knows',
  watch:
    () =>
    ({ id, unwritten }) =>
      unwritten === undefined ? undefined : `${id} knows ${unwritten}`,
}
