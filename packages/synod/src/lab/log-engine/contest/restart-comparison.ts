import type { Index } from '../../../core/index.ts'
import type { RepairNode, RepairView } from '../checks/repair-view.ts'

/** A start from a copy of a member's disk. */
interface Restart<State> {
  readonly after: State
  /** Whether the copy may rightly need a repair that the member does not. */
  readonly mayHaveLostRecords: boolean
  /** The decided index that the copy must know. */
  readonly recordedDecided: Index
}

/** Describes what a restart has lost of a member's durable state, or returns undefined if it has everything. */
export function compareAfterRestart<State, Node>(
  view: RepairView<State, Node>,
  { state, durable: before }: Pick<RepairNode<State>, 'state' | 'durable'>,
  { after, mayHaveLostRecords, recordedDecided }: Restart<State>,
): string | undefined {
  const wasIntact = view.stage(before) === 'intact'
  if (view.stage(after) !== 'intact') return wasIntact && !mayHaveLostRecords ? 'needs a repair' : undefined
  if (!wasIntact) {
    // A segment head can show the end of a repair before the record of that end is durable.
    const isComplete = view.stage(state) === 'intact' && view.lastIndex(after) >= (view.lostThrough(before) ?? 0)
    if (!isComplete) return 'forgets that it is under repair'
  }

  if (view.term(after) < view.term(before)) return `starts in term ${view.term(after)}, after ${view.term(before)}`
  if (view.decided(after) < recordedDecided)
    return `has decided ${view.decided(after)}, although it recorded ${recordedDecided}`

  const first = Math.max(view.compacted(before), view.compacted(after)) + 1
  for (let index = first; index <= view.lastIndex(before); index++) {
    const entry = view.entry(before, index)
    if (entry !== undefined && entry !== view.entry(after, index)) return `lacks its durable entry ${index}`
  }
  return undefined
}
