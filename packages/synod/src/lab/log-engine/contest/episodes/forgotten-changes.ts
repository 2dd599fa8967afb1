import {
  isJoint,
  majority,
  membersOf,
  type MembershipChange,
  type NodeId,
  type RandomState,
} from '../../../../core/index.ts'
import { chance, pick, within } from '../../../../simulator/index.ts'
import type { Arena } from '../arena.ts'
import type { Contestant } from '../contestant.ts'
import { electionTimeout, type ContestNode } from '../contested-engine.ts'
import type { Requests } from '../requests.ts'

/** The ways in which the membership moves on. Those that are listed twice are drawn twice as often. */
const steps = [
  'addVoter',
  'addVoter',
  'promoteTwo',
  'promoteTwo',
  'replaceVoter',
  'dropVoter',
  'dropAllOthers',
  'dropLeader',
] as const

/**
 * An episode in which a repair is most likely to trust the wrong peers:
 *
 * 1. Some members fall behind, while the membership moves on.
 * 2. One member, the _victim_, loses all records since before those changes. Others may lose records too.
 * 3. The victim first meets its old peers, which know as little as it does.
 */
export class ForgottenChanges<Message, Durable, State, Node extends ContestNode<State>> {
  private readonly arena: Arena<Message, Durable, State, Node>
  private readonly requests: Requests<Message, Durable, State, Node>
  private readonly stream: RandomState
  private readonly victim: Contestant<Message, Durable, Node>
  /** The other members at the start of the episode. */
  private readonly oldPeers: readonly NodeId[]
  /** Where each journal ended at the start of the episode. */
  private readonly journalEnds: ReadonlyMap<NodeId, number>
  /** The old peers that are cut off. */
  private readonly absent = new Set<NodeId>()
  /** The old peers that have missed an entry, and cannot fetch it. They still acknowledge later ones. */
  private readonly gapped = new Set<NodeId>()

  constructor(
    arena: Arena<Message, Durable, State, Node>,
    requests: Requests<Message, Durable, State, Node>,
    leader: Contestant<Message, Durable, Node>,
  ) {
    const { stream } = arena
    const { membership } = leader.status
    this.arena = arena
    this.requests = requests
    this.stream = stream

    this.victim = chance(stream, 0.5) ? leader : arena.member(pick(stream, membership.voters))
    this.oldPeers = membersOf(membership).filter((id) => id !== this.victim.id)
    this.journalEnds = new Map(arena.members.map(({ id, disk }) => [id, disk.end]))
  }

  play(): void {
    const { stream } = this
    this.connect()
    if (chance(stream, 0.4)) this.leaveGap()

    for (let count = within(stream, 1, 4); count > 0; count--) {
      if (chance(stream, 0.6)) this.cutOffSparePeer()
      this[pick(stream, steps)]()
      if (chance(stream, 0.2)) this.handOver()
    }

    // What is decided now is the hardest to find out about later.
    for (const id of this.gapped) this.cutOff(id)
    if (chance(stream, 0.5)) this.cutOffSparePeer()
    this.decideCommands()

    this.meetOldPeers(this.damage())
  }

  // Falling behind

  private connect(): void {
    const { arena, absent, gapped } = this
    arena.network.connect((from, to, type) => {
      const wouldFillGap = gapped.has(from) && type === arena.engine.catchUpRequest
      return absent.has(from) || absent.has(to) || wouldFillGap ? 'cut' : 'open'
    })
  }

  private cutOff(id: NodeId): void {
    this.arena.context.log?.(id, 'is cut off')
    this.absent.add(id)
    this.connect()
  }

  /** Returns an old peer without which the leader still has a quorum, if there is one. */
  private drawSparePeer(): NodeId | undefined {
    const leader = this.arena.leader()
    if (leader === undefined) return undefined

    const { voters } = leader.status.membership
    const present = voters.filter((id) => !this.absent.has(id))
    const isSpare = (id: NodeId): boolean => !voters.includes(id) || present.length > majority(voters.length)
    const spare = this.oldPeers.filter((id) => id !== leader.id && !this.isBehind(id) && isSpare(id))
    return spare.length === 0 ? undefined : pick(this.stream, spare)
  }

  private isBehind(id: NodeId): boolean {
    return this.absent.has(id) || this.gapped.has(id)
  }

  private cutOffSparePeer(): void {
    const id = this.drawSparePeer()
    if (id !== undefined) this.cutOff(id)
  }

  private leaveGap(): void {
    const id = this.drawSparePeer()
    if (id === undefined || this.arena.engine.catchUpRequest === undefined) return

    this.cutOff(id)
    this.decideCommands()

    this.arena.context.log?.(id, 'is connected, but cannot fetch what it has missed')
    this.absent.delete(id)
    this.gapped.add(id)
    this.connect()
  }

  // Moving on

  private addVoter(): void {
    this.change(this.requests.addition('addVoter'))
  }

  /** Two new voters at once can form a quorum with only one of the old ones. */
  private promoteTwo(): void {
    this.change(this.addLearners(2))
  }

  private replaceVoter(): void {
    const promotion = this.addLearners(1)
    this.change([...promotion, ...this.departures(this.drawOtherVoter())])
  }

  /** Returns the changes that would promote the new learners. */
  private addLearners(count: number): MembershipChange[] {
    const additions = Array.from({ length: count }, () => this.requests.addition('addLearner')).flat()
    this.change(additions)

    // The leader learns from the responses to an entry that the learners have caught up.
    this.decideCommands()
    this.settle()
    return additions.map(({ id }) => ({ type: 'promote', id }))
  }

  private dropVoter(): void {
    this.drop(this.drawOtherVoter())
  }

  private dropAllOthers(): void {
    this.drop(this.otherVoters())
  }

  private dropLeader(): void {
    const leader = this.arena.leader()
    if (leader !== undefined) this.change(this.departures([leader.id]))
  }

  /** The voters that leave often miss their own departure, or all that follows it. */
  private drop(ids: readonly NodeId[]): void {
    const { arena, stream } = this
    this.request(this.departures(ids))

    if (chance(stream, 0.7)) {
      arena.run({ events: pick(stream, [0, 5, 15, 50]) })
      for (const id of ids) this.cutOff(id)
    }
    this.settle()
  }

  private otherVoters(): NodeId[] {
    const leader = this.arena.leader()
    return leader?.status.membership.voters.filter((id) => id !== leader.id && id !== this.victim.id) ?? []
  }

  /** Returns a list with at most one voter. */
  private drawOtherVoter(): NodeId[] {
    const others = this.otherVoters()
    return others.length === 0 ? [] : [pick(this.stream, others)]
  }

  private departures(ids: readonly NodeId[]): MembershipChange[] {
    return ids.map((id) => ({ type: chance(this.stream, 0.5) ? 'demote' : 'remove', id }))
  }

  private change(changes: readonly MembershipChange[]): void {
    this.request(changes)
    this.settle()
  }

  private request(changes: readonly MembershipChange[]): void {
    const leader = this.arena.leader()
    if (leader !== undefined && changes.length > 0) this.requests.change(leader, changes)
  }

  /** Lets a change complete. New members are contacted and promoted at heartbeats. */
  private settle(): void {
    const { arena } = this

    for (let heartbeats = 0; heartbeats < 6; heartbeats++) {
      arena.run()
      const leader = arena.leader()
      if (leader === undefined || this.isSettled(leader)) return

      arena.fire(leader, 'heartbeat')
    }
  }

  /** Whether the leader's change is complete, and every member that can keep up has done so. */
  private isSettled({ status }: Contestant<Message, Durable, Node>): boolean {
    const { membership, decided } = status
    const isLagging = (id: NodeId): boolean => !this.isBehind(id) && this.arena.member(id).status.decided < decided
    return membership.joining.length === 0 && !isJoint(membership) && !membersOf(membership).some(isLagging)
  }

  /** A new leader raises the term beyond what the old peers know. */
  private handOver(): void {
    const { arena } = this
    const leader = arena.leader()
    if (leader === undefined) return

    const successor = pick(this.stream, leader.status.membership.voters)
    arena.context.log?.(leader.id, `is asked to hand over to ${successor}`)
    arena.act(leader, () => leader.engine.transfer(successor))
    this.settle()
  }

  private decideCommands(): void {
    const { arena } = this
    const leader = arena.leader()
    if (leader === undefined) return

    for (let count = within(this.stream, 1, 3); count > 0; count--) {
      this.requests.propose(leader)
      arena.run()
    }
  }

  // Forgetting

  /** Damages the victim, and perhaps some old peers. Returns their IDs. */
  private damage(): NodeId[] {
    const { arena, stream, victim } = this
    const share = pick(stream, [0, 0.3, 0.6])
    const peers = this.oldPeers.filter(() => chance(stream, share)).map((id) => arena.member(id))
    const damaged = [victim, ...peers]

    for (const member of damaged) {
      const { id, disk } = member
      const since = this.journalEnds.get(id) ?? 0
      arena.crash(member)

      // A peer that loses only an early record still knows how long its log was, but not what it said.
      const losesAll = member === victim || chance(stream, 0.3)
      const loss = losesAll ? disk.loseSince(since) : disk.loseSince(since, within(stream, 1, 4))
      arena.damaged(member, loss)
    }
    return damaged.map(({ id }) => id)
  }

  private meetOldPeers(damaged: readonly NodeId[]): void {
    const { arena, stream } = this
    const meetsAll = chance(stream, 0.5)
    const group = new Set([...damaged, ...this.oldPeers.filter((id) => meetsAll || this.isBehind(id))])

    arena.context.log?.([...group].join(' '), 'are cut off from the others')
    arena.network.connect((from, to) => (group.has(from) === group.has(to) ? 'open' : 'cut'))
    for (const id of damaged) arena.start(arena.member(id))

    // A repair may give up on silent peers after a few timeouts.
    arena.run({ time: pick(stream, [0.3, 1.5, 4]) * electionTimeout })
  }
}
