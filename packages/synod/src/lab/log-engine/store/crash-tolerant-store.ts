// The simulation settings that Raft and Multi-Paxos share. Both protocols tolerate crashes, and both are tested by
// replicating a key-value store.
//
// The simulator turns each seed into a _plan_: a cluster size, settings, client operations and faults. The functions
// named `draw…` make random choices for a plan, and take their random numbers from `stream`.

import { majority, random, type Milliseconds, type NodeId, type RandomState } from '../../../core/index.ts'
import { pick, type Subject } from '../../../simulator/index.ts'
import { engineAdministration } from './draw-admin-operations.ts'
import { drawOperation, pace } from './store-workload.ts'

type SharedField =
  | 'sizes'
  | 'pace'
  | 'durable'
  | 'frail'
  | 'runsMembers'
  | 'operation'
  | 'administration'
  | 'outages'
  | 'strikes'

/** A `Subject` describes a system under test to the simulator. Each protocol adds its own fields to these. */
export const crashTolerantStore: Pick<Subject, SharedField> = {
  // Each plan picks one of these cluster sizes. The usual sizes are repeated to make them more likely.
  sizes: [1, 2, 3, 3, 3, 4, 5, 5, 7],
  // The time scale: one second, like production's election timeout. Latencies and the durations of faults derive from
  // it.
  pace,
  // The nodes have disks, so the simulator also injects power failures and disk faults.
  durable: true,
  // How many nodes may lose the data on their disks. A majority must keep theirs.
  frail: (nodeCount) => nodeCount - majority(nodeCount),
  // Each node runs a complete cluster member, as in production, and not only the consensus protocol.
  runsMembers: true,
  // Generates the clients' requests to the store.
  operation: drawOperation,
  // Generates membership changes and leadership transfers.
  administration: engineAdministration,
  // Some plans end with an outage of a minority of the nodes.
  outages: true,
  // Some plans have "strikes": scripted faults that hit at a chosen moment instead of a random time.
  strikes: true,
}

/**
 * Four in five plans use the same election timeout as production, and the others use a shorter one. Short timeouts are
 * kept rare because they add many events to a run, but no new kinds of event.
 */
export function drawElectionTimeout(stream: RandomState): Milliseconds {
  const productionTimeout = pace
  if (random(stream) < 0.8) return productionTimeout
  return pick(stream, [productionTimeout / 2, productionTimeout / 5])
}

/**
 * Draws the size of a segment, which is one file of a member's journal. Every segment begins with two lists of all
 * members, so a large cluster needs larger segments: at least 16 KiB for every eight nodes.
 */
export function drawSegmentBytes(stream: RandomState, nodes: readonly NodeId[]): number {
  const minimumKiB = 16 * Math.ceil(nodes.length / 8)
  const drawnKiB = pick(stream, [16, 32, 64, 256])
  return Math.max(minimumKiB, drawnKiB) * 1024
}
