import { choose, majority, membersOf, type NodeId, type RandomState } from '../../../core/index.ts'
import { chance, pick, shuffled, within } from '../../../simulator/index.ts'
import type { Arena } from './arena.ts'
import type { LinkState } from './contest-network.ts'
import type { Contestant } from './contestant.ts'
import { electionTimeout, type ContestNode } from './contested-engine.ts'
import { DepthGoals } from './depth-goals.ts'
import { forgetAcknowledgement } from './episodes/forgotten-acknowledgement.ts'
import { ForgottenChanges } from './episodes/forgotten-changes.ts'
import { damageReplacedSuffix } from './episodes/replaced-suffix.ts'
import type { Requests } from './requests.ts'
import { drawMoves } from './themes.ts'

/**
 * The adversary of a contest. It plays several rounds, each of which begins with an election that it arranges, and goes
 * on with random moves. After a move it lets events happen, but often stops just when some member has changed its role
 * or made a decision. The next move therefore hits the moments that are too short for a fault at a random time.
 */
export class Scheduler<Message, Durable, State, Node extends ContestNode<State>> {
  private readonly arena: Arena<Message, Durable, State, Node>
  private readonly requests: Requests<Message, Durable, State, Node>
  private readonly stream: RandomState
  /** The members whose disks may lose data. Each is chosen at its first loss, and so may be a newcomer. */
  private readonly frail: Contestant<Message, Durable, Node>[] = []
  /** Often only one, because a cluster with too few intact members does nothing more. */
  private readonly frailMax: number
  /** The state of the links that a move breaks. */
  private readonly brokenLink: LinkState
  /** The share of large commands. */
  private largeShare = 0
  /** The share of membership changes that add a voter. */
  private growth: number
  /** The members that have led, most recent last. */
  private readonly leaders: Contestant<Message, Durable, Node>[] = []
  /** The member whose event has ended the last pause, and so is in an interesting state. */
  private focus: Contestant<Message, Durable, Node> | undefined

  constructor(arena: Arena<Message, Durable, State, Node>, requests: Requests<Message, Durable, State, Node>) {
    const { stream } = arena
    this.arena = arena
    this.requests = requests
    this.stream = stream
    this.brokenLink = pick<LinkState>(stream, ['cut', 'holding'])
    this.growth = pick(stream, [0.1, 0.5, 0.7])
    this.frailMax = pick(stream, [1, 1, 2, Infinity])
  }

  play(): void {
    const { stream } = this
    const goals = new DepthGoals(this.arena)
    const nextMove = drawMoves(stream)
    const movesMax = pick(stream, [3, 8, 20, 50])
    const hasLargeValues = chance(stream, 0.15)

    const hasEpisode = chance(stream, 0.35)
    const roundCount = within(stream, 1, hasEpisode ? 2 : Math.floor(90 / (movesMax + 6)))
    const episodeRound = hasEpisode ? within(stream, 1, roundCount) : undefined

    for (let rounds = roundCount; rounds > 0; rounds--) {
      if (rounds === episodeRound) this.playEpisode()

      // Large values matter if they are still undecided at the end, when the links become narrow.
      if (hasLargeValues && rounds <= 2) this.largeShare = 0.5

      this.elect()
      for (let moves = within(stream, 1, movesMax); moves > 0; moves--) {
        this[nextMove()]()
        this.proceed()
        goals.look()
      }
    }

    // What is unfinished now is what the cluster has to recover from.
    if (chance(stream, 0.5)) this.leaveUnfinished()
  }

  /** An _episode_ is a history of many steps that random moves almost never produce. It starts from a working cluster. */
  private playEpisode(): void {
    const { arena, requests, stream } = this
    for (const member of arena.members) member.isDiskStalled = false
    this.recover()

    const leader = arena.leader()
    if (leader === undefined) return

    const kind = choose(stream, 10)
    if (kind === 0) forgetAcknowledgement(arena, requests, leader)
    else if (kind === 1) damageReplacedSuffix(arena, requests, leader)
    else new ForgottenChanges(arena, requests, leader).play()
  }

  /** Ends with entries that a leader cannot decide, or with an election that is in progress. */
  private leaveUnfinished(): void {
    const { arena, stream } = this
    const leader = arena.leader()

    if (leader !== undefined && chance(stream, 0.7)) {
      arena.network.impair((_, to) => to === leader.id, 'cut')
      this.propose()
      arena.run()
      return
    }

    this.elect(1)
    arena.network.connect(() => 'cut')
  }

  /** Lets no, a few or all pending events happen, or those up to the next change of some member's condition. */
  private proceed(): void {
    const { arena, stream } = this
    const kind = choose(stream, 8)
    if (kind === 0) return

    if (kind === 1) arena.run({ events: within(stream, 1, 10) })
    else if (kind <= 4) this.runUntilChange()
    else arena.run()
  }

  private runUntilChange(time?: number): void {
    const { arena } = this
    const conditions = arena.members.map(conditionOf)

    const until = (): boolean => {
      this.focus = arena.members.find((member, i) => conditionOf(member) !== conditions[i])
      return this.focus !== undefined && choose(this.stream, 3) > 0
    }
    arena.run({ until, ...(time !== undefined && { time }) })
  }

  // Choosing members

  private anyMember(): Contestant<Message, Durable, Node> {
    const { focus, stream, arena } = this
    return focus !== undefined && chance(stream, 0.5) ? focus : pick(stream, arena.members)
  }

  /** Any member that believes that it leads. It may have been deposed. */
  private anyLeader(): Contestant<Message, Durable, Node> | undefined {
    const leaders = this.arena.members.filter(({ isLeading }) => isLeading)
    if (leaders.length === 0) return undefined
    return chance(this.stream, 0.5) ? this.arena.leader() : pick(this.stream, leaders)
  }

  /** Returns a member with as many of its voters as make a group of this size. */
  private groupAround(member: Contestant<Message, Durable, Node>, size: (voters: number) => number): Set<NodeId> {
    const { voters, outgoing } = member.status.membership
    const group = new Set([member.id])

    for (const electorate of [voters, outgoing]) {
      const wanted = size(electorate.length)
      for (const id of shuffled(this.stream, electorate)) {
        const present = electorate.filter((voter) => group.has(voter)).length
        if (present < wanted) group.add(id)
      }
    }
    return group
  }

  // Elections

  /**
   * Connects a candidate with a bare majority, and lets it campaign. It stops as soon as the candidate leads, or
   * with the probability `interruption` already when some member enters a new term.
   */
  private elect(interruption = 0.15): void {
    const { arena, stream } = this

    for (let attempts = 3; attempts > 0; attempts--) {
      const candidate = this.drawCandidate()
      const group = this.groupAround(candidate, chance(stream, 0.8) ? majority : (voters) => voters)
      arena.context.log?.(candidate.id, `is to be elected by ${[...group].join(', ')}`)
      this.connectOnly(group)
      for (const id of group) this.prepareForElection(arena.member(id))

      // The first campaign may only teach the candidate the current term.
      for (let campaigns = 2; campaigns > 0 && !candidate.isLeading; campaigns--) {
        arena.fire(candidate, 'election')
        if (chance(stream, 0.2)) this.startRival(candidate)
        if (chance(stream, interruption)) return this.runUntilChange()
        arena.run({ until: () => candidate.isLeading })
      }
      if (!candidate.isLeading) continue

      this.leaders.push(candidate)
      this.focus = candidate
      if (chance(stream, 0.5)) this.limitLeader()
      return this.proceed()
    }
  }

  /** Lets another member campaign at the same time, probably for the same term. */
  private startRival(candidate: Contestant<Message, Durable, Node>): void {
    const { arena, stream } = this
    const rival = pick(stream, arena.members)
    if (rival === candidate || rival.isLeading) return

    arena.network.impair((from, to) => from === rival.id || to === rival.id, 'open')
    arena.fire(rival, 'election')
    arena.run({ events: within(stream, 4, 20) })
    arena.network.impair((from) => from === rival.id, 'holding')
  }

  /** A leader that returns has the most to disagree about, so earlier leaders are preferred. */
  private drawCandidate(): Contestant<Message, Durable, Node> {
    const { stream, leaders, arena } = this
    const earlier = leaders.slice(0, -1)
    if (earlier.length > 0 && chance(stream, 0.4)) return pick(stream, earlier)

    // So has a removed member, above all if it has missed its removal or a restart makes it forget that.
    const members = membersOf(arena.reports.memberships.newest ?? arena.member('a').status.membership)
    const removed = arena.members.filter(({ id, status }) => !members.includes(id) && status.lastIndex > 0)
    if (removed.length > 0 && chance(stream, 0.3)) {
      const candidate = pick(stream, removed)
      if (!candidate.status.committedMembership.voters.includes(candidate.id)) arena.crash(candidate)
      return candidate
    }

    const others = arena.members.filter((member) => member !== leaders.at(-1))
    return pick(stream, others.length > 0 && chance(stream, 0.8) ? others : arena.members)
  }

  /** Brings a member into a state in which it listens to candidates. */
  private prepareForElection(member: Contestant<Message, Durable, Node>): void {
    const { arena, stream } = this
    if (member.isLeading && chance(stream, 0.3)) arena.crash(member)
    if (member.isLeading) arena.act(member, () => member.engine.resign())

    arena.start(member)
    arena.fire(member, 'lease')
    if (chance(stream, 0.9)) member.isDiskStalled = false
  }

  private unsettleLeader(): void {
    const { arena, stream } = this
    const leader = this.anyLeader()
    const other = this.anyMember()

    if (leader !== undefined && chance(stream, 0.7)) {
      arena.context.log?.(leader.id, `is asked to hand over to ${other.id}`)
      arena.act(leader, () => leader.engine.transfer(other.id))
    } else if (other.isUp) {
      arena.context.log?.(other.id, 'suspects its leader')
      arena.act(other, () => other.engine.suspectLeader?.())
    }
  }

  // Links

  private connectOnly(group: ReadonlySet<NodeId>): void {
    // The members outside the group may reach each other, so that a rival goes on there.
    const connectsOthers = chance(this.stream, 0.5)
    const isOpen = (from: NodeId, to: NodeId): boolean =>
      group.has(from) ? group.has(to) : connectsOthers && !group.has(to)
    this.arena.network.connect((from, to) => (isOpen(from, to) ? 'open' : this.brokenLink))
  }

  /** Lets a leader reach only a minority or a bare majority, which may in turn be unable to respond. */
  private limitLeader(): void {
    const { arena, stream } = this
    const leader = this.anyLeader()
    if (leader === undefined) return this.elect()

    const group = this.groupAround(leader, (voters) => within(stream, 1, majority(voters)))
    const isDeaf = chance(stream, 0.25)
    arena.context.log?.(leader.id, `reaches only ${[...group].join(', ')}${isDeaf ? ', and hears nobody' : ''}`)
    this.connectOnly(group)
    if (isDeaf) arena.network.impair((_, to) => to === leader.id, this.brokenLink)
  }

  private breakLinks(): void {
    const { id } = this.anyMember()
    const peer = pick(this.stream, this.arena.members).id
    const [text, isAffected] = pick<readonly [string, (from: NodeId, to: NodeId) => boolean]>(this.stream, [
      ['is cut off', (from, to) => from === id || to === id],
      ['hears nobody', (_, to) => to === id],
      ['reaches nobody', (from) => from === id],
      [`does not reach ${peer}`, (from, to) => from === id && to === peer],
    ])

    this.arena.context.log?.(id, text)
    this.arena.network.impair(isAffected, this.brokenLink)
  }

  /** Opens all links, perhaps except for those of one member, and lets the leaders notice. */
  private heal(): void {
    const { arena, stream } = this
    const absent = chance(stream, 0.4) ? pick(stream, arena.members).id : undefined
    arena.context.log?.(absent ?? 'all', absent === undefined ? 'are connected' : 'alone is cut off')
    arena.network.connect((from, to) => (from === absent || to === absent ? this.brokenLink : 'open'))

    for (const member of arena.members) {
      if (member.id !== absent) arena.start(member)
      arena.fire(member, 'heartbeat')
    }
  }

  /** Gives the cluster time to complete its repairs and changes, so that later moves meet what comes after those. */
  private recover(): void {
    const { arena } = this
    this.heal()
    if (arena.leader() === undefined) this.elect()

    this.heal()
    arena.run()
    this.propose()
    arena.run({ time: electionTimeout / 2 })
  }

  private toggleEligibility(): void {
    const member = this.anyMember()
    const isEligible = chance(this.stream, 0.5)
    this.arena.context.log?.(member.id, isEligible ? 'may lead' : 'may not lead')
    member.engine.setEligible?.(isEligible)
  }

  private releaseHeld(): void {
    const { arena, stream } = this
    const { id } = this.anyLeader() ?? this.anyMember()
    const share = pick(stream, [0.1, 0.5, 1])
    const isForOne = chance(stream, 0.5)
    arena.network.release(({ to }) => (!isForOne || to === id) && chance(stream, share), arena.now)
  }

  // Requests

  private propose(): void {
    const { stream } = this
    const leader = this.anyLeader()
    if (leader === undefined) return this.elect()

    const count = pick(stream, [1, 1, 2, 3, 8])
    for (let i = 0; i < count; i++) this.requests.propose(leader, { isLarge: chance(stream, this.largeShare) })
  }

  private read(): void {
    const leader = this.anyLeader()
    if (leader === undefined) return

    this.requests.read(leader)
    // Old responses must not confirm the read.
    if (chance(this.stream, 0.5)) this.arena.network.release(({ to }) => to === leader.id, this.arena.now)
  }

  /** Walks down to one voter and up again, or wanders. */
  private changeMembership(): void {
    const leader = this.anyLeader()
    if (leader === undefined) return this.elect()

    if (leader.status.membership.voters.length === 1) this.growth = 0.8
    this.requests.changeAtRandom(leader, this.growth)
  }

  // Time

  /** Fires a timer of one member, or the same timer of all. */
  private fireTimers(): void {
    const { arena, stream } = this
    const member = this.anyMember()
    if (member.timers.size === 0) return

    const timer = pick(stream, [...member.timers.keys()])
    for (const other of chance(stream, 0.3) ? arena.members : [member]) arena.fire(other, timer)
  }

  private passTime(): void {
    const time = pick(this.stream, [0.3, 1, 3]) * electionTimeout
    if (chance(this.stream, 0.5)) this.runUntilChange(time)
    else this.arena.run({ time })
  }

  // Disks

  private compact(): void {
    const { arena, stream } = this
    const kept = pick(stream, [0, 0, 2, 100])

    for (const member of chance(stream, 0.4) ? arena.members : [this.anyMember()]) {
      if (!member.isUp) continue
      arena.context.log?.(member.id, `takes a snapshot, and keeps ${kept} entries`)
      arena.act(member, () => member.compact(kept))
    }
  }

  private recordDecided(): void {
    const { arena } = this
    for (const member of arena.members) {
      if (!member.isUp || member.status.repairing) continue
      const { decided } = member.status
      arena.act(member, () => member.engine.persistDecided?.())
      member.onceDurable(() => arena.restarts.decidedIsDurable(member.id, decided))
    }
  }

  private toggleDisk(): void {
    const member = this.anyMember()
    member.isDiskStalled = member.isUp && !member.isDiskStalled
    this.arena.context.log?.(member.id, member.isDiskStalled ? 'has a disk that hangs' : 'has a disk that works')
  }

  /** Cuts the power of one member or of all. Most come back at once. */
  private restart(): void {
    const { arena, stream } = this
    for (const member of chance(stream, 0.15) ? arena.members : [this.anyMember()]) {
      this.cutPower(member)
      if (chance(stream, 0.7)) arena.start(member)
    }
  }

  private cutPower(member: Contestant<Message, Durable, Node>): void {
    const { arena, stream } = this
    const { disk, engine } = member
    if (!member.isUp) return

    if (chance(stream, 0.2)) disk.mark(engine)
    if (disk.queued.length > 0 && chance(stream, 0.2)) disk.roll(engine)
    arena.crash(member, chance(stream, 0.5) ? 0 : choose(stream, disk.queued.length + 1))
  }

  private damage(): void {
    const { arena, stream } = this
    const frail = this.drawFrail()
    const { disk } = frail
    // A member that is repaired too rarely never shows what it does afterwards.
    const losesData = !frail.status.repairing || chance(stream, 0.3)
    const losesSnapshot = losesData && chance(stream, 0.3)

    if (losesSnapshot && frail.isUp && disk.snapshots.size === 0) {
      arena.act(frail, () => frail.compact(pick(stream, [0, 100])))
      arena.run()
    }
    this.cutPower(frail)

    if (losesData) {
      if (losesSnapshot) disk.snapshots.clear()
      const loss = losesSnapshot ? 'loses its snapshot' : disk.loseRecords(stream)
      arena.damaged(frail, loss)
    }

    arena.start(frail)
    this.focus = frail
    if (chance(stream, 0.4)) this.askPeers(frail)
  }

  private drawFrail(): Contestant<Message, Durable, Node> {
    const { frail, stream } = this
    const isAnother = frail.length === 0 || (frail.length < this.frailMax && chance(stream, 0.4))
    if (!isAnother) return pick(stream, frail)

    const member = this.anyMember()
    if (!frail.includes(member)) frail.push(member)
    return member
  }

  /** Lets a member under repair ask its peers again and again, while one of them is probably silent. */
  private askPeers(member: Contestant<Message, Durable, Node>): void {
    const { arena, stream } = this
    if (chance(stream, 0.7))
      this.connectOnly(this.groupAround(member, (voters) => within(stream, majority(voters), voters)))

    for (let tries = within(stream, 1, 3); tries > 0; tries--) {
      arena.run()
      arena.fire(member, 'repair')
    }
  }
}

/** A number that changes when a member enters a term, leads, decides, changes its voters, installs a snapshot or ends a repair. */
function conditionOf({ status }: Pick<Contestant<never, never, never>, 'status'>): number {
  const { term, leading, decided, repairing, compacted, membership } = status
  return 4 * (term + decided + compacted + 100 * membership.voters.length) + (leading ? 2 : 0) + (repairing ? 1 : 0)
}
