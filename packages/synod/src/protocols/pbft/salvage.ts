import type { SalvagedLog } from '../../core/index.ts'
import { fold, lose } from './durable.ts'
import { decidedOf, type Folding, type PbftState } from './state.ts'
import { nullRequest } from './statements.ts'

/**
 * Returns the commands that can be saved when a cluster is rebuilt from this replica alone, after a disaster.
 *
 * These are the decided requests after the snapshot, followed by the undecided requests that this replica has accepted
 * from a primary. The undecided ones are included because another replica may have executed them and answered its
 * clients. They end at the first sequence number whose request is unknown, and `omitted` counts those beyond that gap.
 *
 * For example, the snapshot is at 10, the log is decided up to 12, and requests were accepted for 13 and 15. The result
 * has the commands for 11 to 13, `decided` is 12, and `omitted` is 1.
 *
 * The list has one item for each sequence number. The item is undefined if the state machine has nothing to run for it.
 * `pbft` is the replica's state, with what `fold` needs to apply a journal record to it. This function changes it.
 */
export function salvage(pbft: Folding): SalvagedLog {
  const { state } = pbft
  const snapshotIndex = state.snapshot?.id.index ?? 0

  // The log begins after `compacted`. If that is beyond the snapshot, the record of a newer snapshot was lost, and the
  // requests in between are gone. `lose` then discards the state, as after any other loss of data.
  if (state.compacted > snapshotIndex) lose(state)

  // `decidedOf` returns the last sequence number in the log. Note it now, before `decideAccepted` extends the log with
  // requests that were not really decided.
  const decided = decidedOf(state)
  // A slot holds the votes and requests for one sequence number. Deciding may discard slots, so work from a copy.
  const slots = { ...state.slots }
  decideAccepted(pbft, slots)

  // A request is not `executed` if it was a duplicate, for example. Content other than operations is member metadata.
  const commands = state.log
    .slice(snapshotIndex - state.compacted)
    .map(({ request, executed }) => (executed && request?.content === 'operations' ? request.command : undefined))
  const acceptedAfterGap = Object.entries(slots).filter(
    ([sequence, slot]) => Number(sequence) > decidedOf(state) && slot.accepted !== undefined,
  )
  return { commands, decided, omitted: acceptedAfterGap.length }
}

/** Treats the accepted requests as decided, in order, up to the first one that is missing. */
function decideAccepted(pbft: Folding, slots: PbftState['slots']): void {
  const { state } = pbft
  for (;;) {
    const slot = slots[decidedOf(state) + 1]
    const proposal = slot?.accepted ?? slot?.prepared
    if (slot === undefined || proposal === undefined) break

    const { view, sequence, digest } = proposal
    const request = slot.requests[digest]
    // The null request is a no-op, so there is nothing to store for it.
    const isRequestMissing = request === undefined && digest !== nullRequest
    if (isRequestMissing) break

    // Apply a made-up record of the decision. It has no commits to prove it, but `fold` does not check for them.
    fold(pbft, { type: 'decided', certificate: { view, sequence, digest, commits: [] }, request })

    // After a loss of data, `fold` ignores records. The loop would then never advance.
    const wasIgnored = decidedOf(state) < sequence
    if (wasIgnored) break
  }
}
