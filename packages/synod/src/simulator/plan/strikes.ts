// The data types of strikes. A strike is a short script in a simulator's plan. Each of its steps may wait for a moment,
// such as an election, and then performs an action on a member that it names by role, such as crashing the leader.

import type { Milliseconds, NodeId } from '../../core/index.ts'
import { lossyNodes, type Fault } from './faults.ts'

/**
 * The events of a cluster for which a step can wait. Each happens at one member, which is "it" in this list.
 *
 * - `campaign`: it is the first to enter a new term. Its requests for votes have not left yet.
 * - `vote`: it has followed another member into a new term, and has synced that.
 * - `elected`, `deposed`: it has begun or ceased to lead.
 * - `handover`: it has begun to transfer its leadership.
 * - `changeLogged`, `changeCommitted`: it is the first to use a new membership, or to know that one is committed.
 * - `stored`: it follows a leader, and has synced new entries.
 * - `decided`: it is the first to decide an entry.
 * - `acknowledged`: it has acknowledged a client's write.
 * - `snapshot`: it has taken or installed a snapshot.
 * - `started`: its consensus engine has started.
 * - `repairBegan`, `repaired`: it has begun or finished recovering lost data from its peers.
 */
export const moments = [
  'campaign',
  'vote',
  'elected',
  'deposed',
  'handover',
  'changeLogged',
  'changeCommitted',
  'stored',
  'decided',
  'acknowledged',
  'snapshot',
  'started',
  'repairBegan',
  'repaired',
] as const

export type Moment = (typeof moments)[number]

/**
 * The roles by which a step names members.
 *
 * - `actor`: the member at which the strike's latest moment happened.
 * - `leader`: the latest leader. `firstLeader` is the one when the strike began.
 * - `candidate`: the member that was the first to enter the latest term.
 * - `follower`: a voter other than `firstLeader` and `frail`. It is the same one throughout the strike.
 * - `learner`: a learner if there is one, and otherwise `follower`.
 * - `leaving`: a voter that the latest membership change removes or demotes, and otherwise `follower`.
 * - `frail`: the member whose disk the strike may damage.
 */
export const roles = ['actor', 'leader', 'firstLeader', 'candidate', 'follower', 'learner', 'leaving', 'frail'] as const

export type Role = (typeof roles)[number]

/** The links between a group of members and the other members. */
export interface AimedLinks {
  readonly group: readonly Role[]
  /** Adds random voters to the group, until it has the largest minority or the smallest majority of the voters. */
  readonly fill?: 'minority' | 'majority'
  /** `out` selects the messages from the group, and `in` those to it. */
  readonly direction: 'both' | 'in' | 'out'
  /** Selects only the links with this member. */
  readonly only?: Role
  /** Spares the links with this member. */
  readonly except?: Role
}

/**
 * What a step does. `for` is how long its effect lasts, such as the time until a crashed member starts again. An action
 * that names a role which no member has is skipped.
 */
export type Action =
  /**
   * The member is killed, loses power, is paused, or has a disk that hangs. A member whose disk may be damaged crashes
   * instead of losing power.
   */
  | { readonly type: 'crash' | 'powerCut' | 'stall' | 'stalledDisk'; readonly target: Role; readonly for: Milliseconds }
  /** The member keeps running, but its state machine applies no command. */
  | { readonly type: 'stalledApply'; readonly target: Role; readonly for: Milliseconds }
  /** Cuts the links. With `resets`, the connections are closed first, so both sides notice at once. */
  | (AimedLinks & { readonly type: 'partition'; readonly resets: boolean; readonly for: Milliseconds })
  /**
   * Holds the messages that are sent within `window`, and releases them in order after `for`. If the window is shorter,
   * later messages overtake them. With `copies`, they also arrive on time.
   */
  | (AimedLinks & {
      readonly type: 'hold'
      readonly window: Milliseconds
      readonly copies: boolean
      readonly for: Milliseconds
    })
  /** `heal` ends the strike's partitions early, and `release` its holds. */
  | { readonly type: 'heal' | 'release' }
  /** The frail member crashes, and its journal loses what its last `syncs` syncs wrote. It notices the loss. */
  | { readonly type: 'truncation'; readonly syncs: number; readonly for: Milliseconds }
  /**
   * The frail member crashes. `copy` then copies its disk. A later `revert` restarts it on that copy, if the system
   * under test can tolerate the loss.
   */
  | { readonly type: 'copy' | 'revert'; readonly for: Milliseconds }
  /** The leader transfers its leadership. */
  | { readonly type: 'transfer'; readonly target: Role }
  /** The member gets the plan's next admin operation that `awaitsStrike`, such as a membership change. */
  | { readonly type: 'admin'; readonly target: Role }
  /** Clients send random operations to one member. Each has one in flight at most. Default: five `clients`. */
  | {
      readonly type: 'requests'
      readonly target: Role
      readonly count: number
      readonly every: Milliseconds
      readonly clients?: number
    }
  /** For this long, a client reads from every member right after each moment, except after `stored`. */
  | { readonly type: 'reads'; readonly for: Milliseconds }

/** An action, and what it waits for once the previous step is done. */
export type Step = Action & {
  /** The moment to wait for first, if any. */
  readonly on?: Moment
  /** The moment counts only if it happens at this member. */
  readonly of?: Role
  /** A further delay before the action. */
  readonly after?: Milliseconds
}

/**
 * A sequence of faults that are triggered by events and aimed by role. The bugs of a consensus protocol need a fault at
 * one member within a few milliseconds of an event, which faults at random times rarely achieve.
 */
export interface Strike {
  readonly at: Milliseconds
  /** The steps that are still waiting after this time are dropped. */
  readonly for: Milliseconds
  /** The member whose disk the steps may damage. */
  readonly frail?: NodeId
  readonly steps: readonly Step[]
}

/** Returns the nodes on which a plan's faults and strikes may destroy durable data. */
export function frailNodesOf(plan: {
  readonly faults: readonly Fault[]
  readonly strikes?: readonly Strike[]
}): NodeId[] {
  const struck = (plan.strikes ?? []).flatMap(({ frail }) => frail ?? [])
  return [...new Set([...lossyNodes(plan.faults), ...struck])]
}
