import { decidedOf, nullRequest, type PbftNode, type PbftState } from '../../protocols/pbft/index.ts'
import type { Situation } from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'

/** A replica. `incarnation` is the number of times that it has started. */
type Node = PbftNode & { readonly incarnation: number }

/**
 * The coverage goals of a PBFT simulation campaign: situations that some run must reach, or the campaign would prove
 * little. `whenever` makes a goal that is reached as soon as its condition holds at a replica.
 */
export const pbftSituations: readonly Situation<Node>[] = [
  // `newView` is the message with which the replica's current view began. The first view has none.
  whenever('a view after the first', ({ state }) => state.newView !== undefined),
  // `failedViews` counts the view changes since the replica last made progress. More than one means that a view came
  // and went without any.
  whenever('a view that was skipped', ({ state }) => (state.newView?.view ?? 0) > 1 && state.failedViews > 1),
  whenever('a new view with requests of the old one', ({ state }) => (state.newView?.prePrepares.length ?? 0) > 0),
  whenever(
    'a gap filled with a null request',
    ({ state }) => state.newView?.prePrepares.some(({ digest }) => digest === nullRequest) === true,
  ),
  // `stable` is the latest checkpoint on which a quorum has agreed. Its `sequence` is its position in the log.
  whenever('a stable checkpoint', ({ state }) => state.stable.sequence > 0),
  whenever('behind the stable checkpoint', ({ state }) => decidedOf(state) < state.stable.sequence),
  whenever('a snapshot of others replaced the log', ({ state }) => hasInstalledSnapshot(state)),
  whenever('a request ordered twice is executed once', ({ state }) => endsWithSkippedRequest(state)),
  // `changing` is set while the replica waits for a new view to start.
  whenever(
    'a view change goes on after a restart',
    ({ state, incarnation }) => incarnation > 1 && state.changing !== undefined,
  ),
  { name: 'a replica that lost records votes again', watch: watchRepairs },
]

/** Returns a condition that holds at a replica which was under repair earlier in the run, and no longer is. */
function watchRepairs(): (node: Node) => boolean {
  const damaged = new Set<string>()
  return ({ id, state }) => {
    if (state.repair !== undefined) damaged.add(id)
    return state.repair === undefined && damaged.has(id)
  }
}

/** Whether the last decided request was not executed, because it had been executed before. */
function endsWithSkippedRequest({ log }: PbftState): boolean {
  const last = log.at(-1)
  return last?.request !== undefined && !last.executed
}

/**
 * Whether the replica has just installed a peer's snapshot. An empty log shows that, because a replica keeps some
 * requests after taking a snapshot of its own.
 */
function hasInstalledSnapshot({ snapshot, log }: PbftState): boolean {
  return snapshot !== undefined && log.length === 0
}
