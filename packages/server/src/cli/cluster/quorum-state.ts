import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { Member } from '../../proto/message-types.ts'
import { repairingError } from '../../proto/status-errors.ts'
import { isHeardByPeers, type MemberStatus } from './member-status.ts'

// Works out whether a cluster has a quorum, and has the advice that `synod status` and `synod doctor` give if not.

export const lostQuorumAdvice: string =
  'keep the running members up and start the missing ones; do not remove any. Only if they are lost for good, recover ' +
  'from a surviving directory with `synod snapshot save FILE --data-dir DIR` or `synod start --force-new-cluster` ' +
  '(docs/operate/disaster-recovery.md)'

/** What to do if too many voters need a repair. A member that has lost records cannot vote until peers resend them. */
export function stalledRepairAdvice({ isByzantine }: { readonly isByzantine: boolean }): string {
  const cause =
    'a repair needs a quorum of the other voters, so start any that are down. If all are running and this persists, ' +
    'too many have lost records'

  if (isByzantine) {
    return (
      `${cause}, as after a restore of all volumes. A PBFT cluster then needs a disaster recovery: stop all members, ` +
      'and recover from the one with the newest data (docs/operate/disaster-recovery.md#recover-from-one-member)'
    )
  }
  return (
    `${cause}. After a restore of their volumes, start every voter with --accept-reverted-majority=NAME and a ` +
    'new NAME, which loses the writes since the newest copy. Otherwise recover from the one with the newest data ' +
    '(docs/operate/disaster-recovery.md)'
  )
}

/** What to do about a member for which `isWaitingForQuorum` is true. */
export const waitingAdvice: string =
  'keep it running, and start the other members: it reports its status once it has caught up with a quorum. If all are ' +
  'running and this persists, see docs/operate/troubleshooting.md'

/** Which voters are running, as far as this command can tell. It says whether a lost quorum needs a recovery. */
export interface QuorumState {
  readonly voters: number
  /** Voters that are known to be running. */
  readonly running: number
  /** Running voters that have no vote until their peers have repaired them. */
  readonly repairing: number
  /** The size of a quorum. */
  readonly needed: number
  /** Too few voters are known to be running, and no member's report suggests otherwise. */
  readonly isLost: boolean
}

/**
 * `statuses` are the results of asking each endpoint for its status, with a `response` if it gave one. `members` is the
 * cluster's membership.
 */
export function quorumOf(statuses: readonly MemberStatus[], members: readonly Member[]): QuorumState {
  const responses = statuses.flatMap(({ response }) => response ?? [])
  const voters = members.filter(({ isLearner }) => !isLearner)

  // A voter is running if it has responded, if it has at least refused the request, or if a peer hears from it.
  const isRunning = ({ id, clientUrls }: Member): boolean =>
    responses.some(({ header }) => header.memberId === id) ||
    statuses.some(({ url = '', refuses }) => refuses === true && clientUrls.includes(url)) ||
    isHeardByPeers(id, statuses)
  const isRepairing = ({ id }: Member): boolean =>
    responses.some(({ header, errors }) => header.memberId === id && errors.includes(repairingError))
  const running = voters.filter(isRunning).length
  const repairing = voters.filter(isRepairing).length

  // The size of a quorum depends on the engine's fault model: whether it tolerates only crashes, or Byzantine faults.
  const needed = reportedFaultModel(responses[0]?.engine).quorum(voters.length)

  // With most engines, a leader steps down when it loses its quorum. So if there is a leader, a quorum probably exists,
  // even if this command cannot reach it. PBFT's leader stays in place without a quorum, so it proves nothing.
  const hasLeaderWithQuorum = responses.some(
    ({ leader, engine }) => leader !== 0n && !reportedFaultModel(engine).isByzantine,
  )

  return {
    voters: voters.length,
    running,
    repairing,
    needed,
    isLost: voters.length > 0 && running < needed && !hasLeaderWithQuorum,
  }
}
