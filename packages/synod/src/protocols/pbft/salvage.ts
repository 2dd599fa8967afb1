import type { SalvagedLog } from '../../core/index.ts'
import { fold, lose } from './durable.ts'
import { decidedOf, type Folding, type PbftState } from './state.ts'
import { nullRequest } from './statements.ts'

/**
 * Called in disaster recovery, when a cluster is rebuilt from this replica alone. Returns the executed requests after
 * the snapshot, followed by the pre-prepared ones up to the first gap. Another replica may have executed the latter and
 * responded to its clients. A request without effect appears as undefined, and `omitted` counts the pre-prepared
 * requests after the gap.
 */
export function salvage(pbft: Folding): SalvagedLog {
  const { state } = pbft
  const base = state.snapshot?.id.index ?? 0
  // If the log begins after the snapshot's end, the record of a newer snapshot was lost, and the requests between the
  // two are gone. Treat that like any other loss of data.
  if (state.compacted > base) lose(state)

  const decided = decidedOf(state)
  const slots = { ...state.slots }
  decideAccepted(pbft, slots)

  const commands = state.log
    .slice(base - state.compacted)
    .map(({ request, executed }) => (executed && request?.content === 'operations' ? request.command : undefined))
  const later = Object.entries(slots).filter(
    ([sequence, slot]) => Number(sequence) > decidedOf(state) && slot.accepted !== undefined,
  )
  return { commands, decided, omitted: later.length }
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
    if (request === undefined && digest !== nullRequest) break

    // There are no commits to prove this decision, and applying the record does not check for them.
    fold(pbft, { type: 'decided', certificate: { view, sequence, digest, commits: [] }, request })
    // During a repair, the record may have been ignored.
    if (decidedOf(state) < sequence) break
  }
}
