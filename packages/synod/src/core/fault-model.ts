import type { FaultModel } from './contract.ts'
import { majority } from './quorum.ts'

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
