import { memberPartsOf } from '../../../assembly/index.ts'
import { present } from '../../../core/index.ts'
import type { EngineStatus, Invariant, Milliseconds, NodeId, Ports } from '../../../core/index.ts'
import type { StoreOperation } from '../../../history/index.ts'
import { defaultMemberOptions } from '../../../member/index.ts'
import { declareCheck, roundTripWithProgress, virtualDigests } from '../../../simulator/index.ts'
import type { Answer, Check, Plan, RunContext, Service, Situation, SubjectRun } from '../../../simulator/index.ts'
import { Budget, type ReplicatedStore, type StoreContext, type StoreObserver } from '../../../store/index.ts'
import { removedStopped } from '../../raft/membership-situations.ts'
import { amongHonest } from '../checks/among-honest.ts'
import { noHoleWithoutDamage, nothingUnwritten, type MayRepair } from '../checks/durability-invariants.ts'
import type { HistoryJudge } from '../checks/judge-history.ts'
import { MembershipChangesCheck } from '../checks/membership-changes-check.ts'
import type { QuorumAfterChange } from '../checks/quorum-after-change.ts'
import { CheckedMember } from '../checks/checked-member.ts'
import { ReadChecks } from '../checks/read-checks.ts'
import { WriteOrder } from '../checks/write-order.ts'
import { startHealthChecks } from '../checks/start-health-checks.ts'
import { checkNames, declareStoreChecks } from '../checks/store-checks.ts'
import { StoreLiveness } from '../checks/store-liveness.ts'
import { checkStoresAgree } from '../checks/stores-agree.ts'
import { countingDurable } from '../engine-observer.ts'
import { settingsOf } from '../old-replay-files.ts'
import type { ObservedEngine, StoreMember, StoreSettings, TestedEngine } from '../tested-engine.ts'
import type { WatchesAndLocks } from '../watches-and-locks/watches-and-locks.ts'
import type { EngineAdminOperation } from './admin-operations.ts'
import { Administrator } from './administrator.ts'
import { Bootstrap } from './bootstrap.ts'
import { DecidedMembership, type KnownMemberships } from './decided-membership.ts'
import { depthGoals } from './depth-goals.ts'
import { optionsForAdminOperations } from './member-settings.ts'
import { Reverts } from './reverts.ts'
import { SimulatedStore } from './simulated-store.ts'
import { StoreClients } from './store-client.ts'
import { StruckStore } from './struck-store.ts'

/**
 * One simulated run of a cluster: production members that replicate the key-value store with a log engine (Raft,
 * Multi-Paxos or PBFT), and their clients. This class wires those parts to the checks, most of which are in
 * `../checks`.
 *
 * The simulator drives the run. It calls `member` to create each process, `submit` and `administer` to deliver
 * requests, `changed` after each event, and `judge` at the end. It provides the `stage`, to which the checks report.
 * `stage.world` has the machines and links. A "node" is one of those machines, with its disk, and its `member` is the
 * process that runs on it, if any. The type `Node` is something else: the view of an engine that the invariants read.
 *
 * The run follows a `Plan`, which fixes its settings and faults in advance. Some terms:
 *
 * - An "errand" is an admin operation, such as adding a member.
 * - A "strike" is a fault that waits for a particular moment, such as an election.
 * - A "liar" is a Byzantine member.
 * - A "revert" is a fault that replaces a member's disk by an older copy.
 */
export class StoreRun<Message, Durable, Node extends MayRepair> implements SubjectRun<
  StoreMember<Message, Durable>,
  Node
> {
  readonly invariants: readonly Invariant<Node>[]
  /** The coverage goals: states that a campaign of many runs must reach at least once. */
  readonly situations: readonly Situation<Node>[]
  /** The longest round trip with which the cluster must still make progress. */
  readonly roundTripMax: Milliseconds
  /** How long the run must go on after its faults have ended. Only the check of leader priorities needs any time. */
  readonly calmTime: Milliseconds = 0
  /** The object through which the simulator carries out strikes. Undefined if the plan has none. */
  readonly strikeTarget: StruckStore<Message, Durable> | undefined
  /** Checks that a membership change leaves a working quorum. Undefined if the members do not share their health. */
  protected readonly quorumCheck: QuorumAfterChange<StoreMember<Message, Durable>> | undefined
  private readonly tested: TestedEngine<Message, Durable, Node>
  private readonly plan: Plan
  private readonly settings: StoreSettings
  private readonly stage: RunContext<StoreMember<Message, Durable>>
  private readonly judgeHistory: HistoryJudge
  /**
   * Each node's observer, which lasts across restarts. It creates the node's engine at each start, counts those starts
   * (`incarnation`), and provides the invariants' view of the engine (`node`) and the memberships in its log (`known`).
   */
  private readonly observed = new Map<NodeId, ObservedEngine<Message, Durable, Node>>()
  /** Each node's store, from its latest start. */
  private readonly stores = new Map<NodeId, ReplicatedStore>()
  private readonly clients: StoreClients
  private readonly administrator: Administrator<Message, Durable>
  /** Checks the responses to membership changes. */
  private readonly changesCheck = new MembershipChangesCheck()
  /** Receives the violation if the stores of two honest members differ. */
  private readonly storesAgree: Check
  /** Tracks the newest decided membership. */
  private readonly decidedMembership = new DecidedMembership()
  /** The clients that use watches, leases and locks. Undefined unless the settings ask for them. */
  private readonly extraClients: WatchesAndLocks | undefined
  private readonly liars: ReadonlySet<NodeId>
  /** Tells each member how to find its cluster, as an operator's configuration would. */
  private readonly bootstrap: Bootstrap<StoreMember<Message, Durable>>
  /** Tracks the members whose disks were reverted, and whether they have noticed. */
  private readonly reverts: Reverts
  /** Checks that a quorum has confirmed each read before it is served. */
  private readonly readChecks: ReadChecks
  private readonly writeOrder: WriteOrder
  private readonly liveness: StoreLiveness<Message, Durable>

  /**
   * `tested` is the engine with its invariants and coverage goals. The last two arguments are passed in, and not
   * imported, so that a bundle without them can omit their code.
   */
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

    // Besides the engine's own invariants: it must persist its state, and only a damaged disk may lose synced records.
    const invariants = [
      ...tested.invariants,
      nothingUnwritten,
      noHoleWithoutDamage((id) => stage.world.node(id).disk.isDamaged),
    ]
    this.invariants =
      this.liars.size === 0 ? invariants : invariants.map((invariant) => amongHonest(invariant, this.liars))

    this.plan = plan
    this.reverts = new Reverts({
      world: stage.world,
      check: declareCheck(stage, checkNames.reverts),
      isByzantine: tested.engine.faultModel.isByzantine,
      persisted: (id) => this.observed.get(id)?.persisted ?? 0,
    })
    this.strikeTarget = plan.strikes && new StruckStore(stage.world, tested, this.reverts, this.liars)

    this.settings = settingsOf(plan) as StoreSettings
    this.bootstrap = new Bootstrap(stage.world, plan.nodes, this.settings)

    const { electionTimeout, watermarks } = { ...defaultMemberOptions, ...this.settings.member }
    this.roundTripMax = roundTripWithProgress(electionTimeout)
    // Members share their health only with the `watermarks` option. Older replay files have it turned off.
    if (watermarks === true) {
      const { faultModel } = tested.engine
      const priorities = this.settings.leaderPriorities
      const health = startHealthChecks(stage, plan, { faultModel, electionTimeout, liars: this.liars, priorities })
      this.quorumCheck = health.quorumCheck
      this.calmTime = health.calmTime
    }
    this.administrator = new Administrator(stage, { changesCheck: this.changesCheck, quorumCheck: this.quorumCheck })

    this.stage = stage
    this.readChecks = this.createReadChecks()
    this.writeOrder = new WriteOrder(stage, tested.engine.faultModel)
    this.judgeHistory = judgeHistory

    this.clients = new StoreClients(stage.now, this.settings.valueBytesMax)
    if (this.settings.watchesAndLocks === true) {
      const Clients = present(ExtraClients, 'watchesAndLocks requires a subject that was created with these clients')
      this.extraClients = new Clients(plan, stage, this.clients, tested.liars)
    }
    this.liveness = this.createLiveness()

    this.situations = this.createSituations()
  }

  /** Returns the coverage goals: the engine's own, and those that only the run can see. */
  private createSituations(): readonly Situation<Node>[] {
    // A goal's `watch` returns the function that says, after each event, whether the goal is reached.
    const repairDemanded = {
      name: 'a bare quorum had to finish a repair',
      watch: () => () => this.liveness.coreSelection.demandedRepairs.length > 0,
    }
    const hasDepthGoals = this.plan.strikes !== undefined && !this.tested.engine.faultModel.isByzantine
    const goalsOfStrikes = hasDepthGoals ? depthGoals<Node>((id) => this.statusOf(id)) : []
    const situations = [...this.tested.situations, repairDemanded, ...goalsOfStrikes]
    if (this.plan.errands.length === 0) return situations

    const { nodes } = this.stage.world
    const hasRemovedMemberHalted = (): boolean => [...nodes.values()].some(({ halted }) => halted?.code === 'removed')
    const removedMemberHalts = { name: removedStopped, watch: () => hasRemovedMemberHalted }
    return [...situations, ...this.tested.membershipSituations, removedMemberHalts]
  }

  /** Returns undefined unless the member's engine is running. */
  private statusOf(id: NodeId): EngineStatus | undefined {
    const { member } = this.stage.world.node(id)
    return member?.state.runsEngine === true ? member.status : undefined
  }

  private createLiveness(): StoreLiveness<Message, Durable> {
    return new StoreLiveness(this.stage.world, {
      plan: this.plan,
      settings: this.settings,
      faultModel: this.tested.engine.faultModel,
      roundTripMax: this.roundTripMax,
      commandsPerSync: this.tested.commandsPerSync?.(this.plan.settings) ?? Infinity,
      commandsPerRepair: this.tested.commandsPerRepair?.(this.plan.settings) ?? 0,
      liars: this.liars,
      decidedMembership: this.decidedMembership,
      reverts: this.reverts,
      observed: this.observed,
      extraClients: this.extraClients,
      isElectionBlocked: (core) => this.tested.isElectionBlocked?.(core.flatMap((id) => this.node(id) ?? [])) === true,
      submit: (id, client, operation, answer) => this.submit(id, client, operation, answer),
    })
  }

  private createReadChecks(): ReadChecks {
    const { stage, tested, liars } = this
    const { world } = stage
    const { faultModel } = tested.engine
    // The cluster tolerates f Byzantine members, and `witnesses` returns f + 1. With more liars than f, reads are not
    // safe, so these checks are switched off. The clients' history is still judged at the end.
    const areLiarsTolerated = liars.size < faultModel.witnesses(this.plan.nodes.length)

    return new ReadChecks({
      // The checks report to the stage. To switch them off, give them a context that ignores violations instead.
      ...(areLiarsTolerated ? stage : { violation: () => undefined }),
      faultModel,
      liars,
      // The number of the current event, by which the checks tell what happened first.
      event: () => world.trace.count,
      status: (id) => this.statusOf(id),
      // The voters whose quorum must confirm a read at this member.
      electorate: (id) => {
        const { node } = present(this.observed.get(id), `${id} has started`)
        const member = present(world.node(id).member, `${id} is running`)
        return tested.electorate?.(node) ?? member.status.membership
      },
    })
  }

  /** Creates a member's process, at its first start or after a crash. */
  member(id: NodeId, ports: Ports, diskId: string): StoreMember<Message, Durable> {
    const observed = this.observed.get(id) ?? this.tested.observe(id, this.settings)
    this.observed.set(id, observed)

    // Normally `observed` creates the new engine, so the invariants see it. But a reverted member has forgotten
    // votes or entries, and the invariants would blame its engine for that. Until such a member has noticed its loss,
    // it therefore gets a throwaway observer, and `observed` keeps the state from before the revert.
    const currentObserver = this.reverts.hasUnnoticedLoss(id) ? this.tested.observe(id, this.settings) : observed

    const { engine } = this.tested
    // The budget limits the time and memory that a Byzantine member's command can make the store use.
    const budget = engine.faultModel.isByzantine ? new Budget() : undefined
    const machine = new SimulatedStore(() => this.stage.world.spendApplyTime(id), budget)
    this.stores.set(id, machine)

    const options = this.settings.member
    const parts = memberPartsOf<Message, Durable, StoreContext>({
      engine: {
        ...engine,
        create: (env) => {
          // Wrap the engine's environment twice: to observe its reads, and to count its durable records. `member` does
          // not exist yet, but is created below, before the engine writes its first record.
          const watchedEnv = this.readChecks.watching(env)
          const [countedEnv, durableCount] = countingDurable(watchedEnv, () => member.journal)
          return currentObserver.engine(countedEnv, durableCount)
        },
      },
      ports,
      machine,
      // Fast hashes in place of SHA-256, which would dominate the run time.
      digests: engine.faultModel.isByzantine ? virtualDigests : undefined,
      settings: {
        ...options,
        ...(this.plan.errands.length > 0 && optionsForAdminOperations(options)),
        // Any cluster ID will do, as long as all members have the same.
        cluster: '00000000000000c1',
        self: id,
        ...this.bootstrap.optionsOf(id, this.decidedMembership.newest),
        leaderPriority: this.settings.leaderPriorities?.[id] ?? 0,
        // If the initial membership lists an ID for this disk, the member must use that one.
        diskId: this.bootstrap.namedDisk(id) ?? diskId,
      },
    })

    // The production member, extended to report to two checks. With each message (frame) that it handles, it reports
    // the number of the event in which that message was sent.
    const frameSent = (): number => this.stage.world.node(id).lastFrameSent
    const member: StoreMember<Message, Durable> = new CheckedMember(parts, this.readChecks, this.writeOrder, frameSent)

    // Introduce the new process to the parts of the run that follow it.
    const extraObservers = this.extraClients?.began(id, member, machine) ?? []
    machine.observe(this.revisionChecker(id), ...extraObservers)
    this.reverts.started(id, member)
    this.strikeTarget?.started(id, member, machine)
    return member
  }

  /** Returns a store observer, which checks that all honest members make the same changes in a revision. */
  private revisionChecker(id: NodeId): StoreObserver {
    return {
      changed: (revision, changes) => {
        const difference = this.liars.has(id) ? undefined : this.clients.changed(id, revision, changes)
        if (difference !== undefined) this.storesAgree.fail(difference)
      },
    }
  }

  /** Returns a node as the invariants see it, or undefined until its engine has started for the first time. */
  node(id: NodeId): Node | undefined {
    const observed = this.observed.get(id)
    return observed === undefined || observed.incarnation === 0 ? undefined : observed.node
  }

  /** Called after each event at a node. Returns false if the invariants need not be checked again. */
  changed(id: NodeId): boolean {
    this.reverts.changed(id)
    this.readChecks.observe(id)
    this.strikeTarget?.observe(id)

    const observed = this.observed.get(id)
    // The observer tells whether anything that the invariants read has changed since the last call.
    if (observed?.changed() === false) return false
    if (observed !== undefined && this.plan.errands.length > 0) this.checkMemberships(observed.known)
    return true
  }

  /** Passes the memberships in one member's log to the quorum check, and notes any that is newly decided. */
  private checkMemberships(known: KnownMemberships): void {
    for (const { membership } of known.memberships) this.quorumCheck?.logged(membership, this.decidedMembership.newest)
    this.decidedMembership.learnFrom(known)
  }

  /** Submits a client's operation at a member. A node without a process does not respond. */
  submit(id: NodeId, client: string, operation: unknown, answer: (how: Answer, response: string) => void): void {
    const { member } = this.stage.world.node(id)
    const machine = present(this.stores.get(id), `${id} has a store`)
    if (member === undefined) return
    // Nothing is promised to the clients of a Byzantine member, so its responses are kept out of the history.
    if (this.liars.has(id)) {
      answer('rejected', 'it lies')
      return
    }

    const request = operation as StoreOperation
    this.clients.submit(member, machine, client, request, (how, response) => {
      // The acknowledgment of a write is one of the moments for which a strike can wait.
      if (how === 'ok' && request.type !== 'get') this.strikeTarget?.moments.report('acknowledged', id)
      answer(how, response)
    })
  }

  /** Submits an admin operation at a member. A node without a process does not respond. */
  administer(id: NodeId, operation: unknown, answer: (how: Answer) => void): void {
    this.administrator.submit(id, operation as EngineAdminOperation, answer)
  }

  /** Called when a client stops waiting for its operation. */
  abandoned(client: string): void {
    this.clients.abandoned(client)
  }

  /**
   * Called when the simulator copies a member's disk. Returns a function that it calls later, to ask whether it may
   * revert to that copy. If the function returns true, it has also recorded the revert.
   */
  diskCopied(id: NodeId): () => boolean {
    return this.reverts.diskCopied(id)
  }

  /** Whether a member has a valid cause to halt with this error code. */
  mayHalt(id: NodeId, code: string): boolean {
    // A Byzantine member may halt for any reason but one: if it took its own forgeries for a sign that its disk was
    // reverted, it would stop attacking.
    if (this.liars.has(id) && code !== 'reverted') return true

    const node = this.stage.world.node(id)
    // `suffered` has the types of the faults that have hit this disk, and `isDamaged` is true if one of them has harmed
    // synced data. `mayFailByDisk` is true if one of them, such as a failed sync, excuses a halt for a disk error.
    const { suffered, isDamaged } = node.disk
    switch (code) {
      case 'disk':
        return node.mayFailByDisk
      case 'lost-disk':
        return suffered.has('wipe')
      case 'removed':
        return this.changesCheck.isRemoved(id, this.decidedMembership.newest)
      case 'corrupt':
      case 'reverted':
      case 'incompatible':
        return isDamaged
      default:
        return false
    }
  }

  // The liveness check. Once the faults have ended, the simulator heals a "core" of members, and demands that they
  // make progress. `StoreLiveness` answers its questions.

  /** Chooses the core, which is a quorum. Returns undefined if there is none. */
  core(candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    return this.liveness.coreSelection.choose(candidates)
  }

  /** The extra time that the core gets, for members that must catch up. */
  catchUpTime(core: readonly NodeId[]): Milliseconds {
    return this.liveness.catchUpTime(core)
  }

  /** Whether a member is working, and so can be in the core. */
  takesPart(id: NodeId): boolean {
    return this.liveness.coreSelection.takesPart(id)
  }

  /** Whether the plan has taken a member out for the rest of the run, so that its absence is no error. */
  mayBeMissing(id: NodeId): boolean {
    return this.liveness.coreSelection.mayBeMissing(id)
  }

  /** Whether the core has made progress, and its members agree. */
  settled(core: readonly NodeId[]): boolean {
    return this.liveness.settled(core)
  }

  /** The current cluster, for the check of outages. Undefined while its membership may still change. */
  service(): Service | undefined {
    return this.liveness.service()
  }

  /** Describes what a member is waiting for, for the report of a violation. */
  waitsFor(id: NodeId): string {
    return this.liveness.waitsFor(id)
  }

  // The final checks

  judge(): void {
    const isHonestAndRunning = (id: NodeId): boolean =>
      !this.liars.has(id) && this.stage.world.node(id).member !== undefined
    const comparedStores = [...this.stores].filter(([id]) => isHonestAndRunning(id))
    checkStoresAgree(comparedStores, this.storesAgree)

    this.extraClients?.judge()
    this.changesCheck.judge(this.decidedMembership.newest, this.stage)
    this.judgeHistory(this.clients.recorder.history(), this.stage)
  }
}
