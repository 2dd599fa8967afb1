import { majority } from './quorum.ts'

/** How the members of a cluster may fail, and the sizes that follow from it. */
export interface FaultModel {
  /**
   * If false, a member can only crash. The members elect a leader, forward their requests to it, and believe each other.
   *
   * If true, a member may send anything, so no single peer is believed. Members sign their messages, broadcast their
   * requests, lead in a fixed order, and change the membership only with the consent of a quorum.
   */
  readonly isByzantine: boolean
  /** Returns how many of `voters` must agree to commit a command. */
  readonly quorum: (voters: number) => number
  /** Returns how many of `peers` must report the same thing, so that at least one of the reports is honest. */
  readonly witnesses: (peers: number) => number
  /** How many members a new cluster may have. */
  readonly initialMembers: { readonly min: number; readonly max: number }
  /** The customary terms, for messages to operators. */
  readonly terms: Readonly<Record<'leader' | 'follower' | 'term' | 'quorum', string>>
}

/** The fault model of Raft and Multi-Paxos: fewer than half of the voters may crash. */
export const crashFaults: FaultModel = {
  isByzantine: false,
  quorum: majority,
  witnesses: () => 1,
  initialMembers: { min: 1, max: Infinity },
  terms: { leader: 'leader', follower: 'follower', term: 'term', quorum: 'majority' },
}

/** The fault model of PBFT: fewer than a third of the voters may behave arbitrarily. */
export const byzantineFaults: FaultModel = {
  isByzantine: true,
  // Any two quorums must share an honest voter.
  quorum: (voters) => Math.ceil((voters + byzantineFaults.witnesses(voters)) / 2),
  witnesses: (peers) => Math.floor((peers - 1) / 3) + 1,
  initialMembers: { min: 4, max: 13 },
  terms: { leader: 'primary', follower: 'backup', term: 'view', quorum: 'quorum' },
}
