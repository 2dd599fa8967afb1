import {
  choose,
  membersOf,
  present,
  random,
  type Membership,
  type MembershipChange,
  type NodeId,
  type RandomState,
} from '../../../core/index.ts'
import {
  chance,
  pick,
  type Administration,
  type AdministrationContext,
  type AdminOperation,
} from '../../../simulator/index.ts'

// The admin operations of simulated Raft and Multi-Paxos runs: membership changes and leadership transfers. They are
// handled in two stages:
//
// 1. Before the run, `engineAdministration` draws them at random, and they become part of the run's plan.
// 2. During the run, `changesOf` turns each into the membership changes that are valid at that time.
//
// Some runs also have "strikes": faults that wait for a particular moment, such as a membership change.

/**
 * An admin operation. When it is drawn, nobody knows which earlier operations will have succeeded. So most kinds do not
 * name one node, but list candidates in `of`. The operation applies to the first candidate for which it makes sense.
 */
export type EngineAdminOperation =
  | { readonly type: 'addVoter' | 'addLearner'; readonly id: NodeId }
  /** Promotes a learner. */
  | { readonly type: 'promote'; readonly of: readonly NodeId[] }
  /** Makes a voter a learner. */
  | { readonly type: 'demote'; readonly of: readonly NodeId[] }
  /** Removes any member, the leader, or a member that is down. */
  | { readonly type: 'remove' | 'removeLeader' | 'removeDown'; readonly of: readonly NodeId[] }
  /**
   * Several changes at once: removes `count` of the voters in `of` (or demotes them, if `demoted` is true), promotes
   * the learners in `promoted`, and adds the nodes in `added` as voters.
   */
  | {
      readonly type: 'replace'
      readonly of: readonly NodeId[]
      readonly count: number
      readonly demoted: boolean
      readonly promoted: readonly NodeId[]
      readonly added: readonly NodeId[]
    }
  /** Updates a member's metadata, which is called its `contact`. */
  | { readonly type: 'update'; readonly of: readonly NodeId[]; readonly contact: string }
  /** Transfers leadership to another voter. With an empty list, it goes to the most up-to-date one. */
  | { readonly type: 'transfer'; readonly of: readonly NodeId[] }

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
/** A cluster of this size skips `addVoter` and `addLearner` operations. */
const membersMax = 8
/** An operation lists up to this many nodes to which it may be sent. */
const recipientsMax = 4
/** The typical time for which a change is still in progress, in milliseconds. */
const changeDuration = 50
/** The metadata of an added member: only a format version, and no addresses. */
const newMemberContact = '{"v":1}'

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
    const isTransfer = at - this.replacedAt < changeDuration && random(this.stream) < 0.7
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

/** The cluster when an operation arrives: the receiving member's view of it, and which nodes are down. */
export interface ClusterView {
  readonly membership: Membership
  readonly leader: NodeId | undefined
  readonly isDown: (id: NodeId) => boolean
}

/** Returns the membership changes for an operation, or an empty list if no candidate is valid. */
export function changesOf(
  adminOperation: Exclude<EngineAdminOperation, { type: 'transfer' }>,
  { membership, leader, isDown }: ClusterView,
): readonly MembershipChange[] {
  const { voters, learners } = membership
  const members = membersOf(membership)
  // Returns a list with the first valid ID, or an empty list.
  const firstOf = (ids: readonly NodeId[], isValid: (id: NodeId) => boolean): NodeId[] =>
    ids.filter(isValid).slice(0, 1)
  const remove = (id: NodeId): MembershipChange => ({ type: 'remove', id })

  switch (adminOperation.type) {
    case 'addVoter':
    case 'addLearner':
      if (members.length >= membersMax) return []
      return [{ type: adminOperation.type, id: adminOperation.id, contact: newMemberContact }]
    case 'promote':
      return firstOf(adminOperation.of, (id) => learners.includes(id)).map((id) => ({ type: 'promote', id }))
    case 'demote':
      return firstOf(adminOperation.of, (id) => voters.includes(id)).map((id) => ({ type: 'demote', id }))
    case 'remove':
      return firstOf(adminOperation.of, (id) => members.includes(id)).map(remove)
    case 'removeLeader':
      return adminOperation.of.filter((id) => id === leader).map(remove)
    case 'removeDown':
      return firstOf(adminOperation.of, (id) => members.includes(id) && isDown(id)).map(remove)
    case 'replace': {
      // At least one of the voters stays.
      const leavingCount = Math.min(adminOperation.count, voters.length - 1)
      const leaving = adminOperation.of.filter((id) => voters.includes(id)).slice(0, leavingCount)
      const promoted = adminOperation.promoted.filter((id) => learners.includes(id))
      return [
        ...leaving.map((id): MembershipChange => ({ type: adminOperation.demoted ? 'demote' : 'remove', id })),
        ...promoted.map((id): MembershipChange => ({ type: 'promote', id })),
        ...adminOperation.added.map((id): MembershipChange => ({ type: 'addVoter', id, contact: newMemberContact })),
      ]
    }
    case 'update':
      return firstOf(adminOperation.of, (id) => members.includes(id)).map((id) => ({
        type: 'update',
        id,
        contact: adminOperation.contact,
      }))
  }
}

function describeOperation(adminOperation: EngineAdminOperation): string {
  const of = 'of' in adminOperation ? adminOperation.of.join(', ') : ''
  switch (adminOperation.type) {
    case 'addVoter':
      return `add ${adminOperation.id} as a voter`
    case 'addLearner':
      return `add ${adminOperation.id} as a learner`
    case 'promote':
      return `promote a learner, the first of ${of}`
    case 'demote':
      return `demote a voter, the first of ${of}`
    case 'remove':
      return adminOperation.of.length === 1 ? `remove ${of}` : `remove a member, the first of ${of}`
    case 'removeLeader':
      return `remove the leader, if it is one of ${of}`
    case 'removeDown':
      return `remove a member that is down, the first of ${of}`
    case 'replace': {
      const promoted =
        adminOperation.promoted.length === 0 ? '' : `; promote all learners of ${adminOperation.promoted.join(', ')}`
      const added = adminOperation.added.length === 0 ? '' : `; add ${adminOperation.added.join(', ')} as voters`
      const leaving = adminOperation.count === 1 ? 'a voter' : `${adminOperation.count} voters`
      const how = adminOperation.demoted ? `demote ${leaving}` : `remove ${leaving}`
      return `in one change: ${how}, the first of ${of}${promoted}${added}`
    }
    case 'update':
      return `set a member's metadata to ${adminOperation.contact}, the first of ${of}`
    case 'transfer':
      return adminOperation.of.length === 0
        ? 'transfer leadership'
        : `transfer leadership to another voter, the first of ${of}`
    default:
      throw new TypeError(`unknown admin operation: ${JSON.stringify(adminOperation satisfies never)}`)
  }
}
