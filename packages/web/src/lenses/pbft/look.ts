import type { NodeId } from 'synod/internal/core'
import { decidedOf, primaryOf, type PbftNode, type PbftState } from 'synod/internal/protocols/pbft'
import type { Cell, Look } from '../../recording/lens.ts'
import { requestText, type Vote } from './labels.ts'

// Turns a PBFT replica's state into its _look_: what the playground's picture draws for that replica.

/** A replica's progress with one sequence number. */
export interface SlotLook {
  readonly sequence: number
  /** The request of the accepted pre-prepare. */
  readonly accepted: { readonly digest: string; readonly text: string } | undefined
  /** The signers of the pre-prepare and of the matching prepares. The primary comes first. */
  readonly prepares: readonly NodeId[]
  /** The signers of the matching commits. */
  readonly commits: readonly NodeId[]
  /** The text of the request, once the replica has executed it. */
  readonly executed: string | undefined
}

/** A replica's visible state. */
export interface PbftLook extends Look {
  readonly view: number
  /** Whether it has asked for a view change that has not finished. */
  readonly isChanging: boolean
  /** The last sequence number that it has executed. */
  readonly executed: number
  readonly slots: readonly SlotLook[]
}

/** Only the latest sequence numbers are shown. */
const cellsMax = 12

export function lookOf({ id, state }: PbftNode): PbftLook {
  const { view } = state
  const lastExecuted = decidedOf(state)
  const primary = primaryOf(state, view)
  const isChanging = state.changing !== undefined

  // Show the latest sequence numbers that the replica knows of. `firstCell` counts those before them.
  const lastSequence = Math.max(lastExecuted, ...Object.keys(state.slots).map(Number))
  const firstCell = Math.max(0, lastSequence - cellsMax)
  const slots = Array.from({ length: lastSequence - firstCell }, (_, i) => slotLook(state, firstCell + i + 1))

  return {
    ...statusOf(isChanging, primary === id),
    number: `view ${view}`,
    cells: slots.map(cellOf),
    firstCell,
    fields: { 'view (v)': view, primary, 'last executed': lastExecuted, 'low watermark (h)': state.stable.sequence },
    facts: [`view ${view}`, ...slots.flatMap((slot) => factsOf(state, slot))],
    view,
    isChanging,
    executed: lastExecuted,
    slots,
  }
}

/** The style and text of a replica. */
function statusOf(isChangingView: boolean, isPrimary: boolean): Pick<Look, 'role' | 'words'> {
  if (isChangingView) return { role: 'asks', words: 'view change' }
  return isPrimary ? { role: 'leads', words: 'primary' } : { role: 'follows', words: 'backup' }
}

/**
 * A slot holds the work on one sequence number: the `accepted` pre-prepare, and the votes so far (`prepares` and
 * `commits`). Once there are enough votes, they become a certificate (`prepared` and `committed`).
 */
type Slot = Partial<PbftState['slots'][number]>

function slotLook(state: PbftState, sequence: number): SlotLook {
  const slot: Slot = state.slots[sequence] ?? {}
  const { accepted, requests = {} } = slot
  // An executed request is in the log, which starts after the sequence number `compacted`.
  const executedEntry = state.log[sequence - state.compacted - 1]

  return {
    sequence,
    accepted: accepted && { digest: accepted.digest, text: requestText(requests[accepted.digest]) },
    // The primary sends no prepare. Its pre-prepare counts as one.
    prepares: accepted === undefined ? [] : [primaryOf(state, accepted.view), ...prepareSigners(slot)],
    commits: commitSigners(slot, executedEntry?.certificate ?? slot.committed),
    executed: executedEntry && requestText(executedEntry.request),
  }
}

/** The backups that have prepared the accepted request. A certificate from an earlier view does not count. */
function prepareSigners({ accepted, prepared, prepares = {} }: Slot): readonly NodeId[] {
  const hasCurrentCertificate = prepared !== undefined && prepared.view === accepted?.view
  return hasCurrentCertificate ? prepared.prepares.map(({ signer }) => signer) : votersFor(accepted, prepares)
}

/** The signers of the commit certificate, or of the matching commits so far if there is none yet. */
function commitSigners({ accepted, commits = {} }: Slot, certificate: Slot['committed']): readonly NodeId[] {
  if (certificate !== undefined) return certificate.commits.map(({ signer }) => signer)

  // Commits can arrive without a pre-prepare. Then count those that agree with the first commit.
  return votersFor(accepted ?? Object.values(commits)[0], commits)
}

/** The replicas whose votes name the same view and request as the proposal. */
function votersFor(proposal: Vote | undefined, votes: { readonly [id: NodeId]: Vote }): readonly NodeId[] {
  return Object.entries(votes)
    .filter(([, { view, digest }]) => view === proposal?.view && digest === proposal.digest)
    .map(([id]) => id)
}

/** The facts by which a lesson can select replicas to outline. */
function factsOf(state: PbftState, { sequence, accepted }: SlotLook): readonly string[] {
  const facts: string[] = []
  if (accepted !== undefined) facts.push(`accepted ${sequence} ${accepted.text}`)
  if (state.slots[sequence]?.prepared !== undefined) facts.push(`prepared ${sequence}`)
  return facts
}

function cellOf({ accepted, executed }: SlotLook): Cell | undefined {
  const text = executed ?? accepted?.text
  return text === undefined ? undefined : { text, note: '', isFirm: executed !== undefined }
}
