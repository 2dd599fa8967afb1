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

/**
 * The cluster sizes, workload and faults with which both Raft and Multi-Paxos are simulated. Each spreads these fields
 * into its `Subject`, the description of a system under test from which the simulator draws a plan for each seed.
 */
export const crashTolerantStore: Pick<Subject, Conditions> = {
  // A size is drawn as often as it is listed.
  sizes: [1, 2, 3, 3, 3, 4, 5, 5, 7],
  // The time scale in milliseconds, from which the durations of faults and the latencies derive.
  pace,
  // The nodes have disks, so power failures and disk faults are injected.
  durable: true,
  // The number of disks that may lose data: only a minority.
  frail: (nodes) => nodes - majority(nodes),
  // The nodes are production members, and not bare protocols.
  runsMembers: true,
  operation: drawOperation,
  administration: engineAdministration,
  // A plan may end with an outage of a minority, and may have strikes: faults that are aimed at a particular moment.
  outages: true,
  strikes: true,
}

/**
 * Usually returns production's election timeout, which equals `pace`. Shorter ones are rare, because they make a run
 * cost many more events without adding new kinds of event.
 */
export function drawElectionTimeout(stream: RandomState): Milliseconds {
  return random(stream) < 0.8 ? pace : pick(stream, [pace / 2, pace / 5])
}

/**
 * Draws the size of a journal segment. A large cluster needs larger segments, because each one begins with two lists of
 * all members: at least one unit for every eight nodes.
 */
export function drawSegmentBytes(stream: RandomState, nodes: readonly NodeId[]): number {
  const unit = 16 * 1024
  const unitsMin = Math.ceil(nodes.length / 8)
  return Math.max(unitsMin, pick(stream, [1, 2, 4, 16])) * unit
}
