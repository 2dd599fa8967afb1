import type { FaultModel } from './contract.ts'
import { majority } from './quorum.ts'

// A fault model says how members may fail, and which numbers follow from that:
//
// - `quorum`: how many voters must agree to commit a command.
// - `witnesses`: how many members of a group must report the same thing, so that at least one of them is honest.
// - `initialMembers`: how many members a new cluster may have.
// - `terms`: the words that messages to operators use.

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
  // Any two quorums must share an honest voter. Two quorums of size q overlap in at least 2q − voters members, and this
  // is the smallest q for which that overlap is as large as `witnesses`.
  quorum: (voters) => Math.ceil((voters + byzantineFaults.witnesses(voters)) / 2),
  // One more than the number of members that may be faulty: 2 out of 4, or 3 out of 7.
  witnesses: (members) => Math.floor((members - 1) / 3) + 1,
  initialMembers: { min: 4, max: 13 },
  terms: { leader: 'primary', follower: 'backup', term: 'view', quorum: 'quorum' },
}
