import { choose, random, type NodeId, type RandomState } from '../../../core/index.ts'
import type { Administration, AdministrationContext, AdminOperation } from '../../../simulator/index.ts'
import { describeOperation, type EngineAdminOperation } from './admin-operations.ts'
import { kinds, KindsWithoutStrikes, KindsWithStrikes, type Kind } from './operation-kinds.ts'

// Draws the admin operations of a simulated Raft or Multi-Paxos run: membership changes and leadership transfers. This
// happens before the run, when nobody knows which of them will succeed. So most operations list candidates in `of`, and
// later apply to the first one for which they make sense.
//
// Some runs also have "strikes": faults that wait for a particular moment, such as a membership change.

/** All names under which operations are counted. */
export const adminOperationTypes: readonly Kind[] = [...new Set(kinds)]

/** The most nodes that one run creates beyond its initial ones. */
const addedNodesMax = 12

/** An operation lists up to this many nodes to which it may be sent. */
const recipientsMax = 4

/** Tells the simulator how to draw an operation for each of the given times, and how to describe one. */
export const engineAdministration: Administration = {
  draw(stream, times, context) {
    const generator = new OperationGenerator(stream, context)
    return times.map((at) => generator.adminOperation(at))
  },
  describe: (operation) => describeOperation(operation as EngineAdminOperation),
}

/** Generates a sequence of admin operations. */
class OperationGenerator {
  private readonly stream: RandomState
  private readonly context: AdministrationContext
  /** All nodes that may exist by now: the initial ones, and those that earlier operations add. */
  private readonly known: NodeId[]
  /** The number in the name of the last added node. They are named n1, n2 and so on. */
  private addedNodes = 0
  private readonly kindsWithoutStrikes = new KindsWithoutStrikes()
  private readonly kindsWithStrikes: KindsWithStrikes

  constructor(stream: RandomState, context: AdministrationContext) {
    this.stream = stream
    this.context = context
    this.known = [...context.nodes]
    this.kindsWithStrikes = new KindsWithStrikes(context.nodes.length, context.lasting.length)
  }

  /** Draws the operation for the time `at`, with the nodes to send it to and the new nodes that it needs. */
  adminOperation(at: number): AdminOperation {
    const hasStrikes = this.context.hasStrikes === true
    const type = hasStrikes ? this.kindsWithStrikes.draw(this.stream) : this.kindsWithoutStrikes.draw(this.stream, at)
    // The operation may be sent to any of a few nodes. An added node may not have joined yet, and would reject it. A
    // strike needs the change to happen, so runs with strikes send only to initial nodes.
    const nodes = this.shuffled(hasStrikes ? this.context.nodes : this.known).slice(0, recipientsMax)

    // Drawing an operation adds the nodes that it creates to `known`.
    const knownBefore = new Set(this.known)
    const operation = this.drawOperation(type)
    const added = this.known.filter((id) => !knownBefore.has(id))
    // Runs with strikes choose the next kind from an estimate of the number of voters and learners. Update that.
    this.kindsWithStrikes.assumeEffectOf(operation)

    const newcomers = added.map((id) => ({ id, after: this.drawStartDelay() }))
    const awaitsStrike = this.context.timesOfStrikes?.includes(at) === true
    return { at, nodes, ...(awaitsStrike && { awaitsStrike }), type, newcomers, operation }
  }

  /** Draws the delay before a new machine starts, or null if it never does. */
  private drawStartDelay(): number | null {
    const draw = random(this.stream)
    // `pace` is the run's time scale. Of all machines, 5% never start, and 15% take five times as long as usual.
    const usualDelay = random(this.stream) * this.context.pace
    if (draw < 0.05) return null
    return Math.round(draw < 0.2 ? 5 * usualDelay : usualDelay)
  }

  private drawOperation(type: Kind): EngineAdminOperation {
    const { stream, known, context } = this
    // The plan lets some nodes lose their disks, and nodes with reliable disks must always outnumber those. So the plan
    // names reliable nodes that must never be removed: the `lasting` ones.
    const removable = (): NodeId[] => this.shuffled(known.filter((id) => !context.lasting.includes(id)))

    switch (type) {
      case 'addVoter':
      case 'addLearner':
        // Once the run may create no more nodes, shrink the cluster instead.
        return this.addedNodes >= addedNodesMax ? { type: 'remove', of: removable() } : { type, id: this.newNodeId() }
      case 'promote':
        return { type, of: this.shuffled(known) }
      case 'demote':
      case 'remove':
      case 'removeLeader':
      case 'removeDown':
        return { type, of: removable() }
      case 'replace': {
        // Several changes at once. One to three voters (`count`) are removed, or become learners if `demoted` is true.
        // At most as many new voters are `added`, and the learners in `promoted` become voters.
        const of = removable()
        // Nobody knows yet which nodes will be learners. To promote all of those, list every node.
        const promoted = random(stream) < 0.6 ? [...known] : []
        const count = 1 + choose(stream, 3)
        const addedCount = Math.min(choose(stream, count + 1), addedNodesMax - this.addedNodes)
        const added = Array.from({ length: addedCount }, () => this.newNodeId())
        const demoted = random(stream) < 0.3
        return { type, of, count, demoted, promoted, added }
      }
      case 'update':
        // The address is made up, and is never contacted.
        return {
          type,
          of: this.shuffled(known),
          contact: JSON.stringify({ v: 1, peerUrls: [`http://m:${known.length}`] }),
        }
      case 'transfer':
        // Without candidates, the leader chooses its successor.
        return { type, of: random(stream) < 0.5 ? [] : this.shuffled(known) }
    }
  }

  private shuffled(ids: readonly NodeId[]): NodeId[] {
    const remaining = [...ids]
    const result: NodeId[] = []
    while (remaining.length > 0) result.push(...remaining.splice(choose(this.stream, remaining.length), 1))
    return result
  }

  /** Adds a node to `known`, and returns its ID. An ID that an initial node already has is skipped. */
  private newNodeId(): NodeId {
    this.addedNodes++
    const id = `n${this.addedNodes}`
    if (this.known.includes(id)) return this.newNodeId()
    this.known.push(id)
    return id
  }
}
