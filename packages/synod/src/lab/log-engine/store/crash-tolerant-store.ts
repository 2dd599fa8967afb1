import { majority, random, type Milliseconds, type NodeId, type RandomState } from '../../../core/index.ts'
import { pick, type Subject } from '../../../simulator/index.ts'
import { engineAdministration } from './admin-operations.ts'
import { drawOperation, pace } from './store-workload.ts'

type Conditions =
  | 'sizes'
  | 'pace'
  | 'durable'
  | 'frail'
  | 'runsMembers'
  | 'operation'
  | 'administration'
  | 'outages'
  | 'strikes'

/** The cluster sizes, workload and faults with which both Raft and Multi-Paxos are simulated. */
export const crashTolerantStore: Pick<Subject, Conditions> = {
  sizes: [1, 2, 3, 3, 3, 4, 5, 5, 7],
  pace,
  durable: true,
  // Only a minority of disks may lose data.
  frail: (nodes) => nodes - majority(nodes),
  runsMembers: true,
  operation: drawOperation,
  administration: engineAdministration,
  outages: true,
  strikes: true,
}

/** Usually returns production's timeout. Shorter ones cost many more events per hour, without adding new kinds. */
export function drawElectionTimeout(stream: RandomState): Milliseconds {
  return random(stream) < 0.8 ? pace : pick(stream, [pace / 2, pace / 5])
}

/** A large cluster needs larger segments, because each one begins with two lists of all members. */
export function drawSegmentBytes(stream: RandomState, nodes: readonly NodeId[]): number {
  return Math.max(Math.ceil(nodes.length / 8), pick(stream, [1, 2, 4, 16])) * 16 * 1024
}
