import { isJoint, membersOf, voteResult, type NodeId, type RandomState } from '../../../core/index.ts'
import { chance, declareCheck, pick, shuffled, type Check } from '../../../simulator/index.ts'
import { quorumOfAll } from '../store/decided-membership.ts'
import type { Arena } from './arena.ts'
import { CalmPhase } from './calm-phase.ts'
import { contestChecks } from './check-names.ts'
import type { Weather } from './contest-network.ts'
import type { Contestant } from './contestant.ts'
import { electionTimeout, type ContestNode } from './contested-engine.ts'
import type { Requests } from './requests.ts'

/** How many election timeouts a cluster has for each demand. */
const patience = 60

const nearLinks: Weather = { delay: [0.1, 1], straggling: 0, duplicating: 0, bytesPerMillisecond: Infinity }
const weathers: readonly Weather[] = [
  nearLinks,
  nearLinks,
  // Equal delays make candidates collide, unless their timeouts differ.
  { ...nearLinks, delay: [1, 1] },
  // A round trip takes longer than the heartbeat interval.
  { ...nearLinks, delay: [13, 14] },
]
/** The slowest supported link, on which a large value takes longer than the election timeout. */
const narrowLinks: Weather = { ...nearLinks, bytesPerMillisecond: (1280 * 1024) / electionTimeout }

/**
 * The end of a contest, in which time passes as usual and the cluster must make progress. First only a bare quorum is
 * connected, and then everybody. Some contests stop after the first part, which is the harder one.
 */
export class Aftermath<Message, Durable, State, Node extends ContestNode<State>> {
  private readonly arena: Arena<Message, Durable, State, Node>
  private readonly requests: Requests<Message, Durable, State, Node>
  private readonly stream: RandomState
  private readonly progress: Check

  constructor(arena: Arena<Message, Durable, State, Node>, requests: Requests<Message, Durable, State, Node>) {
    this.arena = arena
    this.requests = requests
    this.stream = arena.stream
    this.progress = declareCheck(arena.context, 'progress')
  }

  run(): void {
    const { arena, stream } = this
    arena.network.weather =
      this.requests.largeValueCount > 0 && chance(stream, 0.7) ? narrowLinks : pick(stream, weathers)
    arena.isSyncAlwaysSlow = false
    for (const member of arena.members) {
      member.isDiskStalled = false
      arena.start(member)
      member.engine.setEligible?.(true)
    }
    arena.network.release(() => chance(stream, 0.3), arena.now)
    arena.run()

    // A member under repair does not vote, so the others may be too few.
    const quorum = this.drawQuorum()
    if (quorum === undefined) return

    const repairing = arena.members.filter(({ status }) => status.repairing && !status.unrepairable)
    const core = new Set([...quorum, ...repairing.map(({ id }) => id)])
    const outsiders = arena.members.filter(({ id }) => !core.has(id))
    const outsiderTerms = outsiders.map(({ status }) => status.term)
    this.connect(core)
    if (this.demandProgress(core) === 'blocked') return this.demandProgressOfAll()
    if (chance(stream, 0.3)) this.checkOutsiders(outsiders, outsiderTerms)
    if (chance(stream, 0.5)) return

    this.demandProgressOfAll()
    if (chance(stream, 0.5)) new CalmPhase(arena, this.requests).run()
  }

  /** A minimal set of intact members that has a majority of every membership that may still matter. */
  private drawQuorum(): readonly NodeId[] | undefined {
    const { members, reports } = this.arena
    const known = members.map(({ observer }) => observer.known)
    // A single voter decides alone. If it then loses a change of voters, its successors must wait for an operator.
    if (reports.memberships.isLostTo(known)) return undefined

    const voterSets = reports.memberships.pendingVoterSets(known)
    const intact = members.filter(({ status }) => !status.repairing).map(({ id }) => id)
    return quorumOfAll(shuffled(this.stream, intact), voterSets)
  }

  private connect(group: ReadonlySet<NodeId>): void {
    this.arena.context.log?.([...group].join(' '), 'are connected')
    // The others hear nobody, but in half of the contests they can still send.
    const areOthersHeard = chance(this.stream, 0.5)
    this.arena.network.connect((from, to) => (group.has(to) && (areOthersHeard || group.has(from)) ? 'open' : 'cut'))
  }

  private demandProgressOfAll(): void {
    const everybody = new Set(this.arena.members.map(({ id }) => id))
    this.connect(everybody)
    this.demandProgress(everybody)
  }

  /**
   * The group must decide a new command, serve a read, and complete its repairs and membership changes. It is excused
   * only if it is `blocked` in the way that the manual describes, and has to wait for an absent member.
   */
  demandProgress(group: ReadonlySet<NodeId>): 'progressed' | 'blocked' | 'failed' {
    const { arena } = this
    const missing = this.awaitProgress(group)
    this.progress.markInForce()
    if (missing === undefined) return 'progressed'

    const nodes = [...group].map((id) => arena.member(id).observer.node)
    const isAnyAbsent = group.size < arena.members.length
    if (isAnyAbsent && arena.engine.tested.isElectionBlocked?.(nodes) === true) return 'blocked'

    this.progress.fail(`${patience} election timeouts after ${[...group].join(', ')} were connected, ${missing}`)
    return 'failed'
  }

  /** Returns what is still missing when the time is over, or undefined. */
  private awaitProgress(group: ReadonlySet<NodeId>): string | undefined {
    const { arena, requests } = this
    const { log, reads } = arena.reports
    // On other links, a constant load could keep a member from ever catching up.
    const isBusy = arena.network.weather === nearLinks && chance(this.stream, 0.4)
    const probes: number[] = []
    const readIds: number[] = []

    const whatIsMissing = (): string | undefined => {
      const probeIndex = probes.map((probe) => log.indexOf(probe)).find((index) => index !== undefined)
      if (probeIndex === undefined) return 'no new command is decided'
      if (!readIds.some((read) => reads.served.has(read))) return 'no read is served'
      return this.whoLags(group, probeIndex)
    }

    for (let periods = 0; periods < 4 * patience; periods++) {
      const missing = whatIsMissing()
      if (missing === undefined) return undefined

      const leader = this.leaderIn(group)
      // A member under repair proposes empty commands once it follows a leader, each after it has decided the last.
      const isRepairAsking = arena.members.some(
        ({ status }) =>
          status.repairing && status.leader !== undefined && status.decided >= (leader?.status.decided ?? 0),
      )
      if (leader !== undefined && (isBusy || isRepairAsking || missing === 'no new command is decided')) {
        const probe = requests.propose(leader)
        if (probe !== undefined) probes.push(probe)
      }
      if (leader !== undefined && !readIds.some((read) => reads.served.has(read))) readIds.push(requests.read(leader))

      arena.run({ time: electionTimeout / 4 })
    }
    return whatIsMissing()
  }

  private leaderIn(group: ReadonlySet<NodeId>): Contestant<Message, Durable, Node> | undefined {
    const leaders = this.arena.members.filter(({ id, isLeading }) => isLeading && group.has(id))
    return leaders.toSorted((a, b) => a.status.term - b.status.term).at(-1)
  }

  /** Describes what the leader's members in the group have not completed, or returns undefined. */
  private whoLags(group: ReadonlySet<NodeId>, probeIndex: number): string | undefined {
    const leader = this.leaderIn(group)
    if (leader === undefined) return 'nobody leads'

    const { membership, committedMembership } = leader.status
    const isChanging = membership !== committedMembership || isJoint(membership)
    if (isChanging || membership.joining.some((id) => group.has(id))) return 'a membership change is incomplete'
    if (!membership.voters.includes(leader.id)) return `${leader.id} leads, although it is not a voter`

    for (const id of membersOf(membership)) {
      if (!group.has(id)) continue
      const { status } = this.arena.member(id)
      if (status.repairing && status.unrepairable) continue
      if (status.repairing) return `the repair of ${id} waits for ${status.repairWaitsFor}`
      if (status.decided < probeIndex) return `${id} has decided only ${status.decided} of ${probeIndex} entries`
    }
    return undefined
  }

  /**
   * Lets time pass, and checks the members outside the core, which hear nobody. One that led must step down, or its
   * clients would wait forever. None may raise its term, or it would depose the leader on its return.
   */
  private checkOutsiders(
    outsiders: readonly Contestant<Message, Durable, Node>[],
    termsBefore: readonly number[],
  ): void {
    const { arena } = this
    const check = declareCheck(arena.context, contestChecks.isolation)
    arena.run({ time: 3 * electionTimeout })

    for (const [i, { id, status }] of outsiders.entries()) {
      const { voters, outgoing } = status.membership
      const electorates = status.electorates ?? [{ voters, outgoing }]
      const mayNeedNobody = electorates.some((electorate) => voteResult(electorate, { [id]: true }) === 'won')
      if (mayNeedNobody) continue

      check.markInForce()
      if (status.leading) check.fail(`${id} still leads, although it has heard nobody for three election timeouts`)
      if (status.term !== termsBefore[i]) check.fail(`${id} has entered term ${status.term}, although it hears nobody`)
    }
  }
}
