import { memberPartsOf, type Engine, type MemberIdentity, type MemberWithLeases } from '../../assembly/index.ts'
import {
  isJoint,
  membersOf,
  present,
  random,
  simpleMembership,
  Rejected,
  type Electorate,
  type Invariant,
  type LogEngine,
  type Membership,
  type Milliseconds,
  type NodeId,
  type Ports,
  type RandomState,
} from '../../core/index.ts'
import type { StoreOperation, StoreRequest } from '../../history/index.ts'
import { defaultMemberOptions, readContact, writeContact, type MemberOptions } from '../../member/index.ts'
import { declareCheck, roundTripWithProgress, virtualDigests } from '../../simulator/index.ts'
import type { Answer, Check, Plan, RunContext, Service, Situation, SubjectRun } from '../../simulator/index.ts'
import { Budget, type ReplicatedStore, type StoreContext, type StoreObserver } from '../../store/index.ts'
import { MembershipChangesCheck } from './membership-changes-check.ts'
import { DecidedMembership, quorumOfAll, type KnownMemberships } from './decided-membership.ts'
import { changesOf, type EngineAdminOperation } from './admin-operations.ts'
import { noHoleWithoutDamage, nothingUnwritten, type MayRepair } from './durability-invariants.ts'
import type { HistoryJudge } from './judge-history.ts'
import { removedStopped } from '../raft/situations.ts'
import { settingsOf } from './old-replay-files.ts'
import { PlacementCheck } from './placement-check.ts'
import { QuorumAfterChange } from './quorum-after-change.ts'
import { ReadCheckedMember } from './read-checked-member.ts'
import { ReadChecks } from './read-checks.ts'
import { checkReleasedVoters } from './released-voters.ts'
import { Reverts } from './reverts.ts'
import { SimulatedStore } from './simulated-store.ts'
import { checkNames, declareStoreChecks } from './store-checks.ts'
import { StoreClients } from './store-client.ts'
import { StruckStore } from './struck-store.ts'
import { storeService } from './store-service.ts'
import { countingDurable, type MemberEnvironment } from './engine-observer.ts'
import { ToleranceCheck } from './tolerance-check.ts'
import type { WatchesAndLocks } from './watches-and-locks.ts'

export type StoreMember<Message, Durable> = MemberWithLeases<Message, Durable, StoreContext>

/** A log engine under test, with its invariants and coverage goals. */
export interface TestedEngine<Message, Durable, Node extends MayRepair> {
  readonly engine: Engine<Message, Durable>
  readonly invariants: readonly Invariant<Node>[]
  readonly situations: readonly Situation<Node>[]
  /** Additional coverage goals for runs with membership changes. */
  readonly membershipSituations: readonly Situation<Node>[]
  /** The Byzantine members. Nothing is promised about them, or to their clients. */
  readonly liars?: readonly NodeId[]
  /** The voters whose quorum confirms a read at this node. Default: those of the membership in force. */
  electorate?(node: Node): Electorate
  /** Creates the observer for one member, with the plan's settings. */
  observe(id: NodeId, settings: unknown): ObservedEngine<Message, Durable, Node>
}

/** One member's engine as the invariants see it, across restarts. */
export interface ObservedEngine<Message, Durable, Node> {
  readonly node: Node
  readonly incarnation: number
  /** The number of records that it has persisted, in all incarnations. */
  readonly persisted: number
  /** The memberships that it knows, and how many of them are decided. */
  readonly known: KnownMemberships
  /** Describes the requests that it has outstanding, for violation messages. */
  readonly asks: string
  /** Whether anything that invariants and coverage goals read has changed since the last call. */
  changed(): boolean
  /** Creates the engine for a new incarnation. `count` returns how many of its records are durable. */
  engine(env: MemberEnvironment<Message, Durable>, count: () => number): LogEngine<unknown, Message, Durable>
}

const keys = ['a', 'b', 'c', 'd', 'e']
/** The time scale for election timeouts and similar intervals, in milliseconds. */
export const pace = 1000
/** Above the mean of the slowest network that a seed draws. */
const roundTrip = pace / 20
/** The maximum number of learners in runs with admin operations. */
const learnersMax = 3

/** Draws a client's operation on the store. */
export function drawOperation(stream: RandomState): StoreOperation {
  const number = (below: number): number => Math.floor(below * random(stream))
  const key = (): string => keys[number(keys.length)] ?? 'a'
  const value = (): string => String(number(10_000))
  const draw = number(100)
  if (draw < 40) return { type: 'put', key: key(), value: value() }
  if (draw < 75) return { type: 'get', key: key() }
  if (draw < 80) return { type: 'get', key: 'a', end: 'z' }
  if (draw < 87) return { type: 'delete', key: key() }
  if (draw < 98) {
    const [watched, written] = [key(), key()]
    const write: StoreRequest = { type: 'put', key: written, value: value() }
    const isNew = { key: watched, target: 'version', is: '=', operand: 0 } as const
    return { type: 'txn', compare: [isNew], success: [write], failure: [{ type: 'delete', key: watched }] }
  }
  // In most runs, this revision is far behind when the operation arrives.
  return { type: 'compact', revision: 2 + number(200) }
}

/** Enlarges the segments, because each begins with all uncompacted memberships and their metadata. */
function segmentsThatHoldMemberships({ segmentBytes = 0 }: Partial<MemberOptions>): Partial<MemberOptions> {
  const changes = { ...defaultMemberOptions.changes, learners: learnersMax }
  return { changes, segmentBytes: Math.max(segmentBytes, 128 * 1024) }
}

function describeMembership(membership: Membership): string {
  const { voters, outgoing, learners } = membership
  const joint = isJoint(membership) ? ` and ${outgoing.join(' ')}` : ''
  return `${voters.join(' ')}${joint}${learners.length === 0 ? '' : `, learners ${learners.join(' ')}`}`
}

/** A plan's member settings, which are the same for all engines. */
export interface StoreSettings {
  readonly member: Partial<MemberOptions>
  /**
   * Whether the initial membership includes the members' disk IDs. Otherwise each member first writes its disk ID to
   * the log, as in a cluster created by `synod start`.
   */
  readonly disksNamed?: boolean
  /** Adds clients that watch keys, renew leases and compete for a lock. Default: false. */
  readonly watchesAndLocks?: boolean
  /** The members' leader priorities, by ID. Default: 0 for each. */
  readonly leaderPriorities?: Readonly<Record<NodeId, number>>
}

/** Restricts an invariant to the honest nodes, because a Byzantine node's state is arbitrary. */
function amongHonest<Node extends MayRepair>(invariant: Invariant<Node>, liars: ReadonlySet<NodeId>): Invariant<Node> {
  return {
    ...invariant,
    watch: () => {
      const look = invariant.watch()
      let honest: readonly Node[] = []
      let seen = 0
      return (node, nodes) => {
        if (liars.has(node.id)) return undefined
        // A run only ever adds nodes.
        if (nodes.length !== seen) honest = nodes.filter(({ id }) => !liars.has(id))
        seen = nodes.length
        return look(node, honest)
      }
    },
  }
}

/** One run of a log engine inside production members, with the store and its clients. */
export class StoreRun<Message, Durable, Node extends MayRepair> implements SubjectRun<
  StoreMember<Message, Durable>,
  Node
> {
  readonly invariants: readonly Invariant<Node>[]
  readonly situations: readonly Situation<Node>[]
  readonly roundTripMax: Milliseconds
  readonly calmTime: Milliseconds = 0
  /** Undefined if the plan has no strikes. */
  readonly strikeTarget: StruckStore<Message, Durable> | undefined
  /** Undefined if the members do not share their health, as in older replay files. */
  protected readonly quorum: QuorumAfterChange<StoreMember<Message, Durable>> | undefined
  private readonly tested: TestedEngine<Message, Durable, Node>
  private readonly plan: Plan
  private readonly settings: StoreSettings
  private readonly stage: RunContext<StoreMember<Message, Durable>>
  private readonly judgeHistory: HistoryJudge
  private readonly observed = new Map<NodeId, ObservedEngine<Message, Durable, Node>>()
  private readonly machines = new Map<NodeId, ReplicatedStore>()
  private readonly clients: StoreClients
  private readonly changes = new MembershipChangesCheck()
  private readonly storesAgree: Check
  private readonly decided = new DecidedMembership()
  private readonly extraClients: WatchesAndLocks | undefined
  private probes = new Map<NodeId, 'pending' | 'ok'>()
  private demandedRepairs: readonly NodeId[] = []
  private readonly liars: ReadonlySet<NodeId>
  private readonly reverts: Reverts
  private readonly readChecks: ReadChecks

  constructor(
    tested: TestedEngine<Message, Durable, Node>,
    plan: Plan,
    stage: RunContext<StoreMember<Message, Durable>>,
    judgeHistory: HistoryJudge,
    ExtraClients: typeof WatchesAndLocks | undefined,
  ) {
    declareStoreChecks(stage, tested.engine.faultModel)
    this.storesAgree = declareCheck(stage, checkNames.stores)
    this.tested = tested
    this.liars = new Set(tested.liars)
    const invariants = [
      ...tested.invariants,
      nothingUnwritten,
      noHoleWithoutDamage((id) => stage.world.node(id).disk.isDamaged),
    ]
    this.invariants = this.liars.size === 0 ? invariants : invariants.map((one) => amongHonest(one, this.liars))
    this.plan = plan
    this.reverts = new Reverts({
      world: stage.world,
      check: declareCheck(stage, checkNames.reverts),
      isByzantine: tested.engine.faultModel.isByzantine,
      persisted: (id) => this.observed.get(id)?.persisted ?? 0,
    })
    this.strikeTarget = plan.strikes && new StruckStore(stage.world, this.reverts, this.liars)
    this.settings = settingsOf(plan) as StoreSettings
    const { electionTimeout, watermarks } = { ...defaultMemberOptions, ...this.settings.member }
    this.roundTripMax = roundTripWithProgress(electionTimeout)
    if (watermarks === true) {
      const { faultModel } = tested.engine
      this.quorum = new QuorumAfterChange(stage.world, faultModel, declareCheck(stage, checkNames.quorumAfterChange))
      new ToleranceCheck(stage, { faultModel, electionTimeout, liars: this.liars }).run()
      const priorities = this.settings.leaderPriorities
      if (priorities !== undefined) {
        const placement = new PlacementCheck(stage, plan, { electionTimeout, priorities })
        this.calmTime = placement.calmTime
        placement.run()
      }
    }
    this.stage = stage
    this.readChecks = this.createReadChecks()
    this.judgeHistory = judgeHistory
    this.clients = new StoreClients(stage.now)
    if (this.settings.watchesAndLocks === true) {
      const Clients = present(ExtraClients, 'watchesAndLocks requires a subject that was created with these clients')
      this.extraClients = new Clients(plan, stage, this.clients, tested.liars)
    }
    const { nodes } = stage.world
    const isStopped = (): boolean => [...nodes.values()].some(({ halted }) => halted?.code === 'removed')
    const stopped = { name: removedStopped, watch: () => isStopped }
    const repairDemanded = {
      name: 'a bare quorum had to finish a repair',
      watch: () => () => this.demandedRepairs.length > 0,
    }
    const situations = [...tested.situations, repairDemanded]
    const { membershipSituations } = tested
    this.situations = plan.errands.length === 0 ? situations : [...situations, ...membershipSituations, stopped]
  }

  private createReadChecks(): ReadChecks {
    const { stage, tested, liars } = this
    const { world } = stage
    const { faultModel } = tested.engine
    // With more Byzantine members than the protocol tolerates, only what the clients see is checked.
    const isTolerated = liars.size < faultModel.witnesses(this.plan.nodes.length)

    return new ReadChecks({
      ...(isTolerated ? stage : { violation: () => undefined }),
      faultModel,
      liars,
      event: () => world.trace.count,
      status: (id) => {
        const { member } = world.node(id)
        return member?.state.runsEngine === true ? member.status : undefined
      },
      electorate: (id) => {
        const { node } = present(this.observed.get(id), `${id} has started`)
        const member = present(world.node(id).member, `${id} is running`)
        return tested.electorate?.(node) ?? member.status.membership
      },
    })
  }

  member(id: NodeId, ports: Ports, diskId: string): StoreMember<Message, Durable> {
    const observed = this.observed.get(id) ?? this.tested.observe(id, this.settings)
    this.observed.set(id, observed)
    // The invariants would report what the fault itself has removed, so they keep their last view of such a member.
    const running = this.reverts.hasUnnoticedLoss(id) ? this.tested.observe(id, this.settings) : observed
    const { engine } = this.tested
    const machine = new SimulatedStore(
      () => this.stage.world.spendApplyTime(id),
      engine.faultModel.isByzantine ? new Budget() : undefined,
    )
    this.machines.set(id, machine)
    const agreement: StoreObserver = {
      changed: (revision, changes) => {
        const broken = this.liars.has(id) ? undefined : this.clients.changed(id, revision, changes)
        if (broken !== undefined) this.storesAgree.fail(broken)
      },
    }
    const options = this.settings.member
    const parts = memberPartsOf<Message, Durable, StoreContext>({
      engine: {
        ...engine,
        create: (env) => {
          const watched = this.readChecks.watching(env)
          return running.engine(...countingDurable(watched, () => member.journal))
        },
      },
      ports,
      machine,
      digests: engine.faultModel.isByzantine ? virtualDigests : undefined,
      settings: {
        ...options,
        ...(this.plan.errands.length > 0 && segmentsThatHoldMemberships(options)),
        cluster: '00000000000000c1',
        self: id,
        ...this.bootstrapOf(id),
        leaderPriority: this.settings.leaderPriorities?.[id] ?? 0,
        diskId: this.namedDisk(id) ?? diskId,
      },
    })
    const frameSent = (): number => this.stage.world.node(id).lastFrameSent
    const member: StoreMember<Message, Durable> = new ReadCheckedMember(parts, this.readChecks, frameSent)
    machine.observe(agreement, ...(this.extraClients?.began(id, member, machine) ?? []))
    this.reverts.started(id, member)
    this.strikeTarget?.started(id, member, machine)
    return member
  }

  /** Returns the initial membership or, for a node that is added later, the current members as its seed peers. */
  private bootstrapOf(id: NodeId): Pick<MemberIdentity, 'membership' | 'introducers'> {
    const { nodes } = this.plan
    if (nodes.includes(id)) {
      const named = nodes.flatMap((one) => {
        const disk = this.namedDisk(one)
        return disk === undefined ? [] : [[one, writeContact({ disk })] as const]
      })
      return { membership: simpleMembership(nodes, Object.fromEntries(named)) }
    }
    const { newest } = this.decided
    const members = newest === undefined ? nodes : membersOf(newest)
    return { introducers: Object.fromEntries(members.filter((other) => other !== id).map((other) => [other, ''])) }
  }

  /** A replaced disk's ID differs from the one in the initial membership. */
  private namedDisk(id: NodeId): string | undefined {
    const { world } = this.stage
    const isNamed = this.settings.disksNamed === true && this.plan.nodes.includes(id)
    return isNamed && !world.node(id).disk.suffered.has('wipe') ? world.diskIdOf(id, 1) : undefined
  }

  node(id: NodeId): Node | undefined {
    const observed = this.observed.get(id)
    return observed === undefined || observed.incarnation === 0 ? undefined : observed.node
  }

  changed(id: NodeId): boolean {
    this.reverts.changed(id)
    this.readChecks.observe(id)
    this.strikeTarget?.observe(id)
    const observed = this.observed.get(id)
    if (observed?.changed() === false) return false
    if (observed !== undefined && this.plan.errands.length > 0) this.checkMemberships(observed.known)
    return true
  }

  private checkMemberships(known: KnownMemberships): void {
    for (const { membership } of known.memberships) this.quorum?.logged(membership, this.decided.newest)
    this.decided.look(known)
  }

  submit(id: NodeId, client: string, operation: unknown, answer: (how: Answer, response: string) => void): void {
    const { member } = this.stage.world.node(id)
    const machine = present(this.machines.get(id), `${id} has a store`)
    if (member === undefined) return
    if (this.liars.has(id)) return answer('rejected', 'it lies')

    const request = operation as StoreOperation
    this.clients.submit(member, machine, client, request, (how, response) => {
      if (how === 'ok' && request.type !== 'get') this.strikeTarget?.moments.report('acknowledged', id)
      answer(how, response)
    })
  }

  administer(id: NodeId, operation: unknown, answer: (how: Answer) => void): void {
    const { member } = this.stage.world.node(id)
    if (member === undefined) return
    const request = operation as EngineAdminOperation
    const { leader, membership } = member.status
    if (request.type === 'transfer') {
      const to = request.of.find((voter) => voter !== leader && membership.voters.includes(voter))
      return this.transfer(leader ?? id, to, answer)
    }
    const isDown = (other: NodeId): boolean => !this.stage.world.isUp(other)
    const changes = changesOf(request, { leader, membership, isDown })
    if (changes.length === 0) return answer('rejected')
    this.changes.asked(changes)
    const answered = this.quorum?.requested(changes)
    member.change(changes, (outcome) => {
      const how = 'membership' in outcome ? 'ok' : outcome instanceof Rejected ? 'rejected' : 'unknown'
      if ('membership' in outcome) checkReleasedVoters(this.stage, changes, outcome.index)
      this.changes.answered(changes, how)
      answered?.(how)
      answer(how)
    })
  }

  /** Sends a leadership transfer to the node that the contacted member considers the leader. */
  private transfer(leader: NodeId, to: NodeId | undefined, answer: (how: Answer) => void): void {
    const { world } = this.stage
    if (!world.isUp(leader)) return answer('rejected')
    // The node may crash before it handles the request.
    world.schedule.after(10 * pace, () => answer('unknown'))
    world.act(leader, () => answer(world.node(leader).member?.transfer(to) === true ? 'ok' : 'rejected'))
  }

  abandoned(client: string): void {
    this.clients.abandoned(client)
  }

  diskCopied(id: NodeId): () => boolean {
    return this.reverts.diskCopied(id)
  }

  mayHalt(id: NodeId, code: string): boolean {
    // An adversary that took its own forgeries for a revert would stop attacking.
    if (this.liars.has(id) && code !== 'reverted') return true
    const node = this.stage.world.node(id)
    const { suffered, isDamaged } = node.disk
    switch (code) {
      case 'disk':
        return node.mayFailByDisk
      case 'lost-disk':
        return suffered.has('wipe')
      case 'removed':
        return this.changes.isRemoved(id, this.decided.newest)
      case 'corrupt':
      case 'reverted':
      case 'incompatible':
        return isDamaged
      default:
        return false
    }
  }

  /**
   * Chooses a quorum of the decided membership, and of every membership that may still take effect. Members under
   * repair are added to it, because a quorum of the others must be enough to repair them.
   */
  core(candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const healthy = candidates.filter((id) => this.takesPart(id))
    if (this.tested.engine.faultModel.isByzantine) return this.honestCore(healthy, candidates)
    const voterSets = this.plan.errands.length === 0 ? [this.plan.nodes] : this.decided.pendingVoterSets(this.alive())
    // Use a minimal core, whose nodes depend on the seed.
    const first = healthy.length === 0 ? 0 : this.plan.seed % healthy.length
    const quorum = quorumOfAll([...healthy.slice(first), ...healthy.slice(0, first)], voterSets)
    if (quorum === undefined) return undefined

    const damaged = this.underRepair(candidates).filter((id) => !this.isIgnoredLearner(id))
    this.demandedRepairs = damaged
    return [...quorum, ...damaged].toSorted()
  }

  /** A leader ignores a learner until it has published its disk, which it cannot do early in a repair. */
  private isIgnoredLearner(id: NodeId): boolean {
    const { newest } = this.decided
    return newest !== undefined && newest.learners.includes(id) && readContact(newest.contacts[id]).disk === undefined
  }

  private underRepair(candidates: readonly NodeId[]): NodeId[] {
    return candidates.filter((id) => {
      const { member, disk } = this.stage.world.node(id)
      return member?.status.repairing === true && !disk.hasMissedBlock
    })
  }

  /**
   * The Byzantine members stay connected. The honest ones must make progress, and repair damaged members, despite them.
   */
  private honestCore(healthy: readonly NodeId[], candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const [honest, faulty] = [healthy.filter((id) => !this.liars.has(id)), healthy.filter((id) => this.liars.has(id))]
    const size = this.tested.engine.faultModel.quorum(this.plan.nodes.length)
    // With more faulty members than the protocol tolerates, the run shows whether they can stop the others.
    if (this.plan.nodes.length - this.liars.size < size) return healthy
    if (honest.length < size) return undefined
    const first = this.plan.seed % honest.length
    const damaged = this.underRepair(candidates)
    this.demandedRepairs = damaged
    return [...honest.slice(first), ...honest.slice(0, first)].slice(0, size).concat(faulty, damaged).toSorted()
  }

  /**
   * No fixed time is enough for every log. A member must apply its backlog. In Byzantine mode it also verifies each
   * piece of the log before requesting the next, and a piece can be a single decision per round trip.
   */
  catchUpTime(core: readonly NodeId[]): Milliseconds {
    const { world } = this.stage
    const honest = core.filter((id) => !this.liars.has(id))
    const members = honest.flatMap((id) => world.node(id).member ?? [])
    const last = Math.max(0, ...members.map(({ status }) => status.lastIndex))
    const applying = members.map(({ applied, options }) => (last - applied) * world.bottlenecks.applyTime(options.self))
    // Some entries take several steps.
    const backlog = 2 * Math.max(0, ...applying)
    if (!this.tested.engine.faultModel.isByzantine) return backlog
    const decided = members.map(({ status }) => status.decided)
    return backlog + (Math.max(...decided) - Math.min(...decided)) * (roundTrip + world.bottlenecks.longestRoundTrip)
  }

  /** A member with a bad block that it cannot know about is excluded, because it halts when it writes there. */
  takesPart(id: NodeId): boolean {
    const { member, disk } = this.stage.world.node(id)
    if (this.reverts.isUnnoticed(id) || member?.state.lifecycle.type === 'reverted') return false
    return member?.phase === 'running' && !member.status.repairing && !disk.hasMissedBlock
  }

  /**
   * A node may be missing if its disk was damaged or replaced, if it was removed, or if it is an initial member that
   * has not yet met all the others.
   */
  mayBeMissing(id: NodeId): boolean {
    const { member, halted, disk } = this.stage.world.node(id)
    return this.liars.has(id) || disk.isDamaged || halted?.code === 'removed' || member?.phase === 'joining'
  }

  /** The memberships of all nodes that may still send messages, in the core or not. */
  private alive(): KnownMemberships[] {
    return [...this.observed].flatMap(([id, { known }]) =>
      this.stage.world.node(id).halted === undefined ? [known] : [],
    )
  }

  /**
   * Whether every core node has had a write acknowledged, and all have applied the same entries. There is one
   * exception: a quorum may follow a leader outside the core that some core nodes cannot reach. The core cannot depose
   * that leader (Ongaro §9.6), so one acknowledged write is then enough.
   */
  settled(all: readonly NodeId[]): boolean {
    const healthy = all.filter((id) => !this.liars.has(id))
    // Since the core was chosen, some of its nodes may have been removed, or may have failed to join.
    const { newest } = this.decided
    const known = newest === undefined ? healthy : membersOf(newest)
    // A member under repair may also find more damage, and halt. `mayHalt` has checked that it had a cause.
    const isGivenUp = (id: NodeId): boolean =>
      this.demandedRepairs.includes(id) && this.stage.world.node(id).halted !== undefined
    const core = healthy.filter((id) => known.includes(id) && !isGivenUp(id))
    const members = core.map((id) => this.stage.world.node(id).member)
    for (const id of core) if (!this.probes.has(id)) this.probe(id)
    const answered = core.filter((id) => this.probes.get(id) === 'ok')
    const outsiders = answered.filter((id) => {
      const leader = this.stage.world.node(id).member?.status.leader
      return leader !== undefined && !core.includes(leader)
    })
    // With rotating leadership, the core replaces a leader outside it.
    if (outsiders.length > 0 && !this.tested.engine.faultModel.isByzantine) return true
    if (members.some((member) => member?.status.repairing === true)) return false
    if (core.some((id) => this.extraClients?.hasLeases(id) === true)) return false
    return answered.length === core.length && new Set(members.map((member) => member?.applied)).size === 1
  }

  service(): Service | undefined {
    const { world } = this.stage
    const { isByzantine, quorum } = this.tested.engine.faultModel
    const isHealthy = (id: NodeId): boolean => world.isUp(id) && this.takesPart(id) && !this.liars.has(id)
    const statuses = [...world.nodes.keys()].filter(isHealthy).flatMap((id) => world.node(id).member?.status ?? [])
    const [newest] = statuses.toSorted((a, b) => b.decided - a.decided)
    // A member's consent to a change may take effect at any later time.
    if (newest === undefined || (isByzantine && this.plan.errands.length > 0)) return undefined
    const { membership, decided, lastIndex } = newest
    if (decided < lastIndex || isJoint(membership) || membership.joining.some(isHealthy)) return undefined
    const members = membership.voters.filter(isHealthy)
    const { latency } = this.plan
    const hasLongDelays = latency.kind === 'stragglers' && latency.straggle > this.roundTripMax
    const isLeaderStable = this.settings.leaderPriorities === undefined && this.liars.size === 0
    const spare = members.length - quorum(membership.voters.length)
    return storeService(world, members, { spare, isLeaderStable, hasLongDelays })
  }

  private probe(id: NodeId): void {
    const { world } = this.stage
    this.probes.set(id, 'pending')
    const client = `probe of ${id}`
    const operation = { type: 'put', key: 'probe', value: id }
    world.schedule.after(0, () =>
      world.act(id, () =>
        this.submit(id, client, operation, (how) => {
          if (how === 'ok') this.probes.set(id, 'ok')
          else world.schedule.after(pace / 4, () => this.probes.delete(id))
        }),
      ),
    )
  }

  waitsFor(id: NodeId): string {
    const { member, halted } = this.stage.world.node(id)
    if (member === undefined) return 'is not running'
    if (halted !== undefined) return `has halted (${halted.message})`
    const { term, leader, leading, decided, lastIndex, repairing } = member.status
    const role = leading ? 'leads' : `follows ${leader ?? 'nobody'}`
    const state = `${role} in term ${term}, decided ${decided} of ${lastIndex}, applied ${member.applied}`
    const asks = `${this.observed.get(id)?.asks ?? ''}${this.extraClients?.hasLeases(id) === true ? ', has leases' : ''}`
    const { membership } = member.status
    const electorate = this.plan.errands.length === 0 ? '' : `, of ${describeMembership(membership)}`
    return `${state}${electorate}${asks}${repairing ? ', is being repaired' : ''}${this.probes.get(id) === 'ok' ? '' : ', its write is unanswered'}`
  }

  judge(): void {
    this.checkStores()
    this.extraClients?.judge()
    this.changes.judge(this.decided.newest, this.stage)
    this.judgeHistory(this.clients.recorder.history(), this.stage)
  }

  /** Checks that stores at the same revision have the same hash. */
  private checkStores(): void {
    const sums = new Map<string, string>()
    for (const [id, machine] of this.machines) {
      if (this.liars.has(id) || this.stage.world.node(id).member === undefined) continue
      const hash = machine.store.hashKv(0)
      if ('type' in hash) continue
      let sum: number | undefined
      while (sum === undefined) sum = hash.step(1024 * 1024)
      const at = `${machine.store.revision} compacted ${machine.store.compacted}`
      if (sums.has(at)) this.storesAgree.inForce()
      const known = sums.get(at) ?? `${sum}`
      sums.set(at, known)
      if (known !== `${sum}`)
        this.storesAgree.fail(`at revision ${at}, the state of ${id} differs from that of other members`)
    }
  }
}
