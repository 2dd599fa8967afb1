import { transferSyncs, type NodeId } from '../../core/index.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import { followers, informSuccessor, isActive, progressOf } from './proposing.ts'

/**
 * Leadership transfer: the leader stops proposing, and the target starts an election once it has caught up. Without
 * `to`, the leader chooses the target. Returns false if no transfer has begun.
 */
export function transfer(paxos: MultiPaxosContext, to: NodeId | undefined): boolean {
  const { state, env, options } = paxos
  if (state.role !== 'leader') return false

  const target = to ?? mostCaughtUp(paxos)
  if (target === undefined || target === env.self || !state.activeMembership.membership.voters.includes(target))
    return false

  state.transfer = target
  // Beyond an election timeout, allow for a slow link: its round trips, and the time that its queued messages need.
  const roundTrip = env.roundTrip?.(target) ?? 0
  const backlog = env.backlog?.(target) ?? 0
  const timeout = options.electionTimeoutMin + 2 * roundTrip + backlog
  // A timer takes a minimum and a maximum delay. If this one fires, `endTransfer` gives up.
  env.setTimer('transfer', timeout, timeout)
  // The handover also takes a few disk syncs (`transferSyncs`). If disks are slow, the host extends the timer for them.
  env.allowForSyncs?.('transfer', transferSyncs)

  // Tell the target what is decided. If it has caught up already, it can take over at once.
  informSuccessor(paxos, target)
  continueTransfer(paxos)
  return true
}

/**
 * The voter that has decided the most, to hand leadership to. Only _active_ voters count, which are those that have
 * responded recently. Returns undefined if no other voter is active.
 */
export function mostCaughtUp(paxos: MultiPaxosContext): NodeId | undefined {
  let best: NodeId | undefined
  for (const follower of followers(paxos)) {
    if (!paxos.state.activeMembership.membership.voters.includes(follower)) continue

    const progress = progressOf(paxos, follower)
    if (isActive(progress) && (best === undefined || progress.decided > progressOf(paxos, best).decided))
      best = follower
  }
  return best
}

/**
 * Tells the target to campaign, once all proposals are decided both here and on the target. This is called after each
 * of the target's acknowledgements, and also at each heartbeat in case the message was lost.
 */
export function continueTransfer(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.role !== 'leader' || state.transfer === undefined) return

  const targetProgress = state.progress[state.transfer]
  const hasUndecidedProposals = state.nextSlot !== state.decided + 1
  if (targetProgress === undefined || hasUndecidedProposals || targetProgress.decided < state.decided) return

  // `promised` is this leader's ballot.
  env.sendAhead(state.transfer, { type: 'handOver', ballot: state.promised })
}

/** The target did not take over within an election timeout, so the leader resumes. */
export function endTransfer(paxos: MultiPaxosContext): void {
  paxos.state.transfer = undefined
}
