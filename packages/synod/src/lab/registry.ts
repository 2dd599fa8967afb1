import type { Explorable } from '../explorer/index.ts'
import { benOrEntry } from './ben-or/index.ts'
import { byzantineGeneralsEntry } from './byzantine-generals/index.ts'
import { chandraTouegEntry } from './chandra-toueg/index.ts'
import { delegatedProofOfStakeEntry } from './delegated-proof-of-stake/index.ts'
import { dolevStrongEntry } from './dolev-strong/index.ts'
import { failureDetectorsEntry } from './failure-detectors/index.ts'
import { multiPaxosEntry } from './multi-paxos/index.ts'
import { paxosEntry } from './paxos/index.ts'
import { pbftEntry } from './pbft/index.ts'
import { proofOfStakeEntry } from './proof-of-stake/index.ts'
import { proofOfWorkEntry } from './proof-of-work/index.ts'
import type { ProtocolEntry, RegisteredSubject } from './protocol-entry.ts'
import { raftEntry } from './raft/index.ts'

/**
 * All protocols, in the order in which the commands list them. Every other list of protocols is derived from this one.
 */
const registry: readonly ProtocolEntry[] = [
  raftEntry,
  multiPaxosEntry,
  pbftEntry,
  paxosEntry,
  benOrEntry,
  failureDetectorsEntry,
  chandraTouegEntry,
  byzantineGeneralsEntry,
  dolevStrongEntry,
  proofOfWorkEntry,
  proofOfStakeEntry,
  delegatedProofOfStakeEntry,
]

/**
 * The subjects (systems under test) that `synod simulate` offers by itself, as opposed to those that a user supplies.
 */
export const ownSubjects: readonly RegisteredSubject[] = registry.flatMap(({ subjects }) => subjects)

/** Likewise, the models that `synod explore` offers by itself. */
export const ownModels: readonly Explorable[] = registry.flatMap(({ models }) => models)
