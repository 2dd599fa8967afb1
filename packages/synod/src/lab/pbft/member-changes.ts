import type { NodeId } from '../../core/index.ts'
import { faultsOf, type PbftState } from '../../protocols/pbft/index.ts'

// What a simulated PBFT run can expect after membership changes. A "configuration" is one set of voters, and
// configurations are numbered in order. In a `PbftState`, the field `replicas` lists the voters of the current
// configuration. PBFT tolerates f faulty voters out of 3f + 1.

/**
 * The sets of voters that the cluster may have without any further request from an administrator. A change takes effect
 * in stages, so there are three: the current voters, those that have been agreed on to replace them, and the latter
 * together with the joining members that are ready to vote.
 */
export function possibleVoterSets({
  replicas: voters,
  next,
  membership,
  lastExecuted,
}: PbftState): (readonly NodeId[])[] {
  // `next` is a membership that has been agreed on, but is not in force yet.
  const nextVoters = next?.voters ?? voters
  // A joining member becomes a voter once a request of its own has been executed. `lastExecuted` has the number of each
  // member's last such request.
  const readyToVote = membership.joining.filter((id) => (lastExecuted[id] ?? 0) > 0)
  return [voters, nextVoters, [...nextVoters, ...readyToVote]]
}

/**
 * Whether a member that has missed a membership change can still verify a snapshot. It needs f + 1 of the voters that
 * it knows to be honest and running, and must be replaced if fewer remain. A joining member knows no voters yet, and
 * always counts as able.
 */
export function canVerify(self: NodeId, knownVoters: readonly NodeId[], honestRunning: readonly NodeId[]): boolean {
  const remaining = knownVoters.filter((id) => id !== self && honestRunning.includes(id))
  return knownVoters.length === 0 || remaining.length > faultsOf({ replicas: knownVoters })
}

/**
 * Whether a removal keeps PBFT's assumption intact. `voters` are the present voters, and `staying` are those that would
 * remain. If f of the present voters are faulty, PBFT needs 3f + 1 in all, so more than 2f honest ones must stay. With
 * seven voters of which two are faulty, that is all five honest ones.
 *
 * With one faulty voter, any removal may be requested, because the engine itself refuses to go below four voters.
 */
export function toleratesFaulty(
  staying: readonly NodeId[],
  voters: readonly NodeId[],
  faulty: readonly NodeId[],
): boolean {
  const faultyCount = voters.filter((id) => faulty.includes(id)).length
  return faultyCount <= 1 || staying.filter((id) => !faulty.includes(id)).length > 2 * faultyCount
}

/** The state of the replica that has executed the most. Ties go to the later configuration. */
export function newestOf(nodes: Iterable<{ readonly state: PbftState }>): PbftState {
  let newest: PbftState | undefined
  for (const { state } of nodes) if (newest === undefined || isLater(state, newest)) newest = state
  if (newest === undefined) throw new Error('no replica has started')
  return newest
}

function isLater(a: PbftState, b: PbftState): boolean {
  if (executedBy(a) === executedBy(b)) return a.configuration > b.configuration
  return executedBy(a) > executedBy(b)
}

/**
 * Returns the last executed sequence number, or -1 for a replica that has no membership yet. `log` has the executed
 * requests after the sequence number `compacted`.
 */
function executedBy({ compacted, log, membership }: PbftState): number {
  return membership.voters.length === 0 ? -1 : compacted + log.length
}
