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
   * Describes state that the node has in memory but not on disk, although all its records are durable. Undefined if
   * there is no such state.
   */
  readonly unwritten: string | undefined
}

/**
 * Only disk damage may lose durable records, so the log must be intact after any crash or power failure. A journal that
 * mistook a torn tail for a hole would ask its peers for records that never existed, which would hide the bug.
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
 * A member's state must match what it would recover at its next start. Otherwise it could lose acknowledged entries,
 * because recovery discards all records after one that does not fit.
 */
export const nothingUnwritten: Invariant<MayRepair> = {
  name: 'the disk tells what a member knows',
  watch:
    () =>
    ({ id, unwritten }) =>
      unwritten === undefined ? undefined : `${id} knows ${unwritten}`,
}
