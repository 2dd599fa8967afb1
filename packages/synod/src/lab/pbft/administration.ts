import { choose, present, type MembershipChange, type NodeId, type RandomState } from '../../core/index.ts'
import type { Administration, AdminOperation } from '../../simulator/index.ts'
import { pace } from '../log-engine/store/store-workload.ts'

// The membership changes in the plan of a simulated PBFT run.

const addedNodesMax = 6

/**
 * A change that an administrator requests. Under PBFT, a quorum of the voters must consent to a change, so normally all
 * voters are asked. If `few` is true, only the first voter and the faulty ones are asked.
 */
export interface RequestedChange {
  readonly change: MembershipChange
  readonly few: boolean
  /** If true, the voters that are asked are one short of a quorum. */
  readonly isOneShort?: boolean
}

/** Draws the additions and removals of members that a run makes while other faults are being injected. */
export const pbftAdministration: Administration = {
  draw: (stream, times, { nodes: initialNodes }) => {
    // This list grows whenever `drawChange` draws an addition.
    const allNodes = [...initialNodes]
    return times.map((at) => {
      const addedCount = allNodes.length - initialNodes.length
      return drawChange(stream, at, allNodes, addedCount)
    })
  },
  describe: (operation) => {
    const { change, few, isOneShort = false } = operation as RequestedChange
    return `${few || isOneShort ? 'a few' : 'all'} consent: ${change.type} ${change.id}`
  },
}

/**
 * Draws the addition or removal of a member. `allNodes` lists all nodes so far, of which `addedCount` were added after
 * the start. A newly added node is appended to it.
 *
 * In the result, `newcomers` are the machines to start for the change, and `operation` is the `RequestedChange`.
 */
function drawChange(stream: RandomState, at: number, allNodes: NodeId[], addedCount: number): AdminOperation {
  const oneIn = (n: number): boolean => choose(stream, n) === 0

  const few = oneIn(5)
  // Every operation must list the nodes that may receive it. PBFT's runs ignore this list, and ask the voters instead.
  const nodes = [...allNodes]
  const nodeToRemove = present(allNodes[choose(stream, allNodes.length)], 'a cluster has nodes')
  // A new machine starts within one `pace`, which is a second. With null, it never starts.
  const startDelayMs = oneIn(10) ? null : choose(stream, pace)

  const isRemoval = addedCount >= addedNodesMax || oneIn(2)
  if (isRemoval) {
    const removal = { type: 'remove', id: nodeToRemove }
    return { at, nodes, type: 'remove', newcomers: [], operation: { change: removal, few } }
  }

  const id = `n${addedCount + 1}`
  allNodes.push(id)
  const type = oneIn(4) ? 'addLearner' : 'addVoter'
  // `contact` is a member's metadata. This one has only its format version.
  const change = { type, id, contact: '{"v":1}' }
  return { at, nodes, type, newcomers: [{ id, after: startDelayMs }], operation: { change, few } }
}
