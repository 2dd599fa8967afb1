import type { NodeId } from 'synod/internal/core'
import { commonLength, type State } from './contract.ts'

/**
 * Clients keep sending commands, so even in a healthy cluster a follower's log lags behind the leader's, and committing
 * lags behind the log. Only a lag of more than this many entries counts as stuck. When a cluster is really stuck, the
 * lag has grown to dozens of entries by the time that the run fails.
 */
const backlogMax = 5

const electionAdvice =
  'Every follower and candidate needs a running election timer, which a refused vote must not restart. Only the leader’s heartbeats may keep it from firing (§5.2).'
const replicationAdvice =
  'A leader must keep resending entries, and a late or duplicated reply must not leave nextIndex in the wrong place (§5.3).'
const commitAdvice =
  'A successful reply raises matchIndex. The leader then sets commitIndex to the highest entry of its own term that a majority has, which commits all earlier entries too. The search for that entry must not stop at one from an earlier term (§5.3, §5.4.2).'
const followerAdvice =
  'Every AppendEntries carries leaderCommit, even a heartbeat, and a follower that accepts it raises its own commitIndex (§5.3).'
const applyAdvice = 'Whenever commitIndex advances, a node calls env.decide for each entry up to it (§5.3).'

/**
 * Tells a student why a random run of their Raft made no progress. `states` has the final states of the nodes that
 * could reach each other. A command needs five steps: a leader is elected, replicates the command, and commits it, then
 * the followers learn of the commit, and all nodes apply the command. The hint names the first step that is stuck.
 */
export function progressHint(states: ReadonlyMap<NodeId, State>): string {
  const latestTerm = Math.max(...Array.from(states.values(), ({ currentTerm }) => currentTerm))
  const elected = [...states].find(([, { role, currentTerm }]) => role === 'leader' && currentTerm === latestTerm)
  if (elected === undefined) return `These nodes have no leader in term ${latestTerm}. ${electionAdvice}`
  const [leaderId, leader] = elected

  for (const [id, { log }] of states) {
    const missing = leader.log.length - commonLength(leader.log, log)
    if (missing > backlogMax) return `${id} lacks ${missing} entries of its leader ${leaderId}. ${replicationAdvice}`
  }

  if (leader.log.length - leader.commitIndex > backlogMax)
    return `The leader ${leaderId} has replicated its log, but has not committed entry ${leader.commitIndex + 1}. ${commitAdvice}`

  for (const [id, { commitIndex }] of states) {
    if (leader.commitIndex - commitIndex > backlogMax)
      return `The leader has committed entry ${leader.commitIndex}, but ${id}’s commitIndex is ${commitIndex}. ${followerAdvice}`
  }

  return `The logs are replicated and committed, but not every node has applied them. ${applyAdvice}`
}
