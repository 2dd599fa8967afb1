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
 * The list has one item for each sequence number. The item is undefined if the state machine has nothing to run for it.
 */
export function salvage(pbft: Folding): SalvagedLog {
  const { state } = pbft
  const snapshotIndex = state.snapshot?.id.index ?? 0

  // The log begins after `compacted`. If that is beyond the snapshot, the record of a newer snapshot was lost, and the
  // requests in between are gone. `lose` then discards the state, as after any other loss of data.
  if (state.compacted > snapshotIndex) lose(state)

  // The result says how far the log is really decided, so note that before `decideAccepted` extends the log.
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
