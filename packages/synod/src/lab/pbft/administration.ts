import { choose, present, type MembershipChange, type NodeId, type RandomState } from '../../core/index.ts'
import type { Administration, AdminOperation } from '../../simulator/index.ts'
import { pace } from '../log-engine/store/store-workload.ts'

// The membership changes in the plan of a simulated PBFT run. `choose(stream, n)` draws an integer below n.

const addedNodesMax = 6

/**
 * A change that an administrator requests from all voters. If `few` is true, only the first voter and the faulty ones
 * are asked.
 */
export interface RequestedChange {
  readonly change: MembershipChange
  readonly few: boolean
}

/** Draws the additions and removals of members that a run makes while other faults are being injected. */
export const pbftAdministration: Administration = {
  // Draws one change for each of the given times. `drawChange` appends the nodes that it adds to `allNodes`.
  draw: (stream, times, { nodes }) => {
    const allNodes = [...nodes]
    return times.map((at) => drawChange(stream, at, allNodes, allNodes.length - nodes.length))
  },
  describe: (operation) => {
    const { change, few } = operation as RequestedChange
    return `${few ? 'a few' : 'all'} consent: ${change.type} ${change.id}`
  },
}

/**
 * Draws the addition or removal of a member. `allNodes` lists all nodes so far, of which `addedCount` were added after
 * the start. A newly added node is appended to it.
 */
function drawChange(stream: RandomState, at: number, allNodes: NodeId[], addedCount: number): AdminOperation {
  const few = choose(stream, 5) === 0
  const nodes = [...allNodes]
  const existing = present(allNodes[choose(stream, allNodes.length)], 'a cluster has nodes')
  // The delay before a new machine starts. One in ten never does.
  const startDelay = choose(stream, 10) === 0 ? null : choose(stream, pace)

  if (addedCount >= addedNodesMax || choose(stream, 2) === 0) {
    const removal = { type: 'remove', id: existing }
    return { at, nodes, type: 'remove', newcomers: [], operation: { change: removal, few } }
  }

  const id = `n${addedCount + 1}`
  allNodes.push(id)
  const type = choose(stream, 4) === 0 ? 'addLearner' : 'addVoter'
  // `contact` is a member's metadata. This one has only its format version.
  const change = { type, id, contact: '{"v":1}' }
  return { at, nodes, type, newcomers: [{ id, after: startDelay }], operation: { change, few } }
}
