import { choose, present, random, type NodeId, type RandomState } from '../../../core/index.ts'
import {
  chance,
  pick,
  type Administration,
  type AdministrationContext,
  type AdminOperation,
} from '../../../simulator/index.ts'
import { describeOperation, type EngineAdminOperation } from './admin-operations.ts'

// Draws the admin operations of a simulated Raft or Multi-Paxos run: membership changes and leadership transfers. This
// happens before the run, when nobody knows which of them will succeed. So most operations list candidates in `of`, and
// later apply to the first one for which they make sense.
//
// Some runs also have "strikes": faults that wait for a particular moment, such as a membership change.

/** The kind of an operation, which is in its field `type`. */
type Kind = EngineAdminOperation['type']

/** The kinds for runs without strikes. A kind that is listed more often is drawn more often. */
const kinds: readonly Kind[] = [
  'addVoter',
  'addVoter',
  'addVoter',
  'addLearner',
  'addLearner',
  'promote',
  'promote',
  'demote',
  'remove',
  'remove',
  'removeLeader',
  'removeDown',
  'replace',
  'replace',
  'replace',
  'update',
  'transfer',
  'transfer',
]

/**
 * The kinds for runs with strikes. A strike needs a change that really happens, so these lists suit the cluster's
 * expected state: it has `few` voters, it has so `many` that it can spare one, or it has a learner to promote.
 */
const kindsWithStrikes = {
  few: ['addVoter', 'addVoter', 'addLearner', 'addLearner', 'demote', 'replace', 'remove'],
  many: ['remove', 'remove', 'demote', 'demote', 'removeLeader', 'replace', 'replace', 'addVoter'],
  withLearner: ['promote', 'promote', 'replace'],
} as const satisfies Record<string, readonly Kind[]>

/** All names under which operations are counted. */
export const adminOperationTypes: readonly Kind[] = [...new Set(kinds)]

/** The most nodes that one run creates beyond its initial ones. */
const addedNodesMax = 12

/** An operation lists up to this many nodes to which it may be sent. */
const recipientsMax = 4
/** The typical time for which a change is still in progress, in milliseconds. */
const changeDuration = 50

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
  /** The time of the latest `replace` operation. */
  private replacedAt = -Infinity
  /** An estimate of the cluster's size after the operations so far. Used only in runs with strikes. */
  private readonly expected: { voters: number; learners: number }

  constructor(stream: RandomState, context: AdministrationContext) {
    this.stream = stream
    this.context = context
    this.known = [...context.nodes]
    this.expected = { voters: context.nodes.length, learners: 0 }
  }

  /** Draws the operation for the time `at`, with the nodes to send it to and the new nodes that it needs. */
  adminOperation(at: number): AdminOperation {
    const hasStrikes = this.context.hasStrikes === true
    const type = hasStrikes ? this.drawKindWithStrikes() : this.drawKindWithoutStrikes(at)
    // The operation may be sent to any of a few nodes. An added node may not have joined yet, and would reject it. A
    // strike needs the change to happen, so runs with strikes send only to initial nodes.
    const nodes = this.shuffled(hasStrikes ? this.context.nodes : this.known).slice(0, recipientsMax)

    // Drawing an operation adds the nodes that it creates to `known`.
    const knownBefore = new Set(this.known)
    const operation = this.drawOperation(type)
    const added = this.known.filter((id) => !knownBefore.has(id))
    this.updateExpectedSize(operation)

    const newcomers = added.map((id) => ({ id, after: this.drawStartDelay() }))
    return { at, nodes, type, newcomers, operation }
  }

  /** Draws a kind that is likely to take effect, and to keep the cluster near its size. */
  private drawKindWithStrikes(): Kind {
    const { stream, expected } = this
    if (expected.learners > 0 && chance(stream, 0.7)) return pick(stream, kindsWithStrikes.withLearner)
    return pick(stream, expected.voters > 3 ? kindsWithStrikes.many : kindsWithStrikes.few)
  }

  /** Assumes that the operation takes effect. `removeLeader` and `removeDown` are not counted. */
  private updateExpectedSize(operation: EngineAdminOperation): void {
    const { expected } = this
    const { type } = operation

    if (type === 'addVoter' || type === 'promote') expected.voters++
    if (type === 'demote' || type === 'remove') expected.voters--
    if (type === 'addLearner' || type === 'demote') expected.learners++
    if (type === 'promote') expected.learners--
    if (type !== 'replace') return

    // A `replace` leaves at least one of the old voters, and promotes either all learners or none.
    const leaving = Math.min(operation.count, expected.voters - 1)
    const promoted = operation.promoted.length === 0 ? 0 : expected.learners
    expected.voters += operation.added.length + promoted - leaving
    expected.learners += (operation.demoted ? leaving : 0) - promoted
  }

  /**
   * Draws a kind from `kinds`. A `replace` goes through a joint membership, in which both the old and the new voters
   * count. Just after one, a leadership transfer is preferred, so that a new leader has to finish that change.
   */
  private drawKindWithoutStrikes(at: number): Kind {
    const isReplacing = at - this.replacedAt < changeDuration
    const isTransfer = isReplacing && random(this.stream) < 0.7
    const type = isTransfer
      ? 'transfer'
      : present(kinds[choose(this.stream, kinds.length)], 'the list of operation kinds must not be empty')
    if (type === 'replace') this.replacedAt = at
    return type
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
