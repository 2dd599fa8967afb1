import {
  choose,
  membersOf,
  type Index,
  type Membership,
  type MembershipChange,
  type NodeId,
  type ReadId,
} from '../../../core/index.ts'
import { pick, shuffled } from '../../../simulator/index.ts'
import type { Arena } from './arena.ts'
import type { Contestant } from './contestant.ts'
import type { ContestNode } from './contested-engine.ts'

/** The names of the members that join later. A name is never used again. */
const newcomerNames = ['p', 'q', 'r', 's']

/** All commands share these bytes, which nothing reads. The large one is above every fixed threshold of the engines. */
const smallValue = new Uint8Array(1)
const largeValue = new Uint8Array(2 * 1024 * 1024)
/** More would keep narrow links busy for longer than a cluster may take to recover. */
const largeValuesMax = 5

interface CommandOptions {
  readonly isLarge?: boolean
  /** The member at which the client waits. Default: the one that proposes. */
  readonly origin?: NodeId
}

/** What clients and an administrator ask of the engines in a contest. */
export class Requests<Message, Durable, State, Node extends ContestNode<State>> {
  largeValueCount = 0
  private readonly arena: Arena<Message, Durable, State, Node>
  private lastSequence = 0
  private readonly unusedNames = [...newcomerNames]

  constructor(arena: Arena<Message, Durable, State, Node>) {
    this.arena = arena
  }

  /** Returns the command's number, or undefined if the engine has rejected it. */
  propose(
    member: Contestant<Message, Durable, Node>,
    { isLarge = false, origin = member.id }: CommandOptions = {},
  ): number | undefined {
    const { arena } = this
    const bytes = isLarge && this.largeValueCount < largeValuesMax ? largeValue : smallValue
    if (bytes === largeValue) this.largeValueCount++

    this.lastSequence++
    const sequence = this.lastSequence
    const command = { origin, sequence, checksum: sequence, bytes }

    let isAccepted = false
    arena.context.log?.(member.id, `is asked to propose command ${sequence}`)
    arena.act(member, () => (isAccepted = member.engine.propose(command)))
    return isAccepted ? sequence : undefined
  }

  read(member: Contestant<Message, Durable, Node>): ReadId {
    const { arena } = this
    const { reads } = arena.reports
    let read = 0

    arena.context.log?.(member.id, 'is asked to read')
    arena.act(member, () => {
      read = reads.arrived(member.id)
      if (!member.engine.read(read)) reads.failed(read)

      // A leader also confirms a follower's read at once if the two of them are a quorum.
      const isAnyConfirmed = arena.members.some(
        ({ id }) => id !== member.id && member.engine.isConfirmedBy?.(id) === true,
      )
      if (isAnyConfirmed) arena.reports.confirmsRead(member.id)
    })
    return read
  }

  /** Asks a leader for a change. Returns its index, or undefined if it was refused. */
  change(leader: Contestant<Message, Durable, Node>, changes: readonly MembershipChange[]): Index | undefined {
    const { arena } = this
    let index: Index | undefined

    arena.context.log?.(leader.id, `is asked to ${changes.map(({ type, id }) => `${type} ${id}`).join(' and ')}`)
    arena.act(leader, () => {
      const outcome = leader.engine.change(changes)
      if ('index' in outcome) index = outcome.index
    })
    return index
  }

  /** Asks a leader for a random change of its membership. `growth` is the share of changes that add a voter. */
  changeAtRandom(leader: Contestant<Message, Durable, Node>, growth: number): void {
    const { arena } = this
    const { stream } = arena
    const { membership } = leader.status
    // Several changes at once need joint consensus.
    const count = choose(stream, 3) === 0 ? 2 : 1

    const changes = Array.from({ length: count }, () => {
      const grows = choose(stream, 100) < 100 * growth
      return grows ? this.drawGrowth(membership) : this.drawShrinking(membership, leader.id)
    })
    this.change(leader, changes.flat())
  }

  private drawGrowth({ learners }: Membership): MembershipChange[] {
    const { stream } = this.arena
    if (learners.length > 0 && choose(stream, 3) > 0) return [{ type: 'promote', id: pick(stream, learners) }]

    return this.addition(choose(stream, 3) === 0 ? 'addLearner' : 'addVoter')
  }

  /** Starts a new member, and returns the change that adds it. The list is empty once all names are used. */
  addition(type: 'addLearner' | 'addVoter'): MembershipChange[] {
    const { arena } = this
    const id = this.unusedNames.shift()
    if (id === undefined) return []

    arena.start(arena.add(id))
    return [{ type, id, contact: '' }]
  }

  private drawShrinking(membership: Membership, leader: NodeId): MembershipChange[] {
    const { stream } = this.arena
    const [anyMember = leader] = shuffled(stream, membersOf(membership))
    const id = choose(stream, 4) === 0 ? leader : anyMember
    return [{ type: choose(stream, 3) === 0 ? 'demote' : 'remove', id }]
  }
}
