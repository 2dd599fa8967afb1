import type { MemberIdentity } from '../../assembly/index.ts'
import { defaultEngine, faultModels } from '../../assembly/names/index.ts'
import {
  assert,
  choose,
  membersOf,
  present,
  random,
  readSwitch,
  Rejected,
  sha256,
  simpleMembership,
  type Logger,
  type NodeId,
  type Ports,
  type RandomState,
} from '../../core/index.ts'
import { MachineCode, type Machine, type StorageMachine } from '../../machine/index.ts'
import { defaultMemberOptions, writeContact, type MemberOptions } from '../../member/index.ts'
import { nodeModules, wrapPlatform } from '../../replicate/ambient/platform-wrappers.ts'
import { defaultTimeout } from '../../replicate/execution/abandonment.ts'
import { restoredMarker } from '../../replicate/base/lineage.ts'
import type { LocalMember, MachineMember } from '../../replicate/base/local-member.ts'
import type { MemberHost } from '../../replicate/base/member-host.ts'
import type { MachineApi } from '../../machine/index.ts'
import { nameIn } from '../../replicate/base/names.ts'
import type { PeerConnection } from '../../replicate/base/peer-failures.ts'
import { Replica } from '../../replicate/replica.ts'
import { Replicated } from '../../replicate/replicated.ts'
import { drawBottlenecks, Draws, VirtualSignatures, World, type VirtualDisk } from '../../simulator/index.ts'
import { smallMemberOptions } from '../member-world.ts'
import { Disturbances } from './disturbances.ts'
import { IdleTime } from './idle-time.ts'
import type { Fault } from './repeatable.ts'
import { ScenarioActivity } from './scenario-activity.ts'
import { ScenarioClock } from './scenario-clock.ts'
import type { CampaignReplicasOptions, SimulatedReplicasOptions } from './simulated-replicas-options.ts'
import {
  bottleneckLimits,
  byzantineTiming,
  crashFaultTiming,
  quickRetries,
  slowLinksAndDisks,
} from './simulated-timing.ts'
import { throwIfStatesDiffer } from './state-comparison.ts'
import { strictMachine } from './strict-machine.ts'
import { WallClocks } from './wall-clocks.ts'

/** Any state machine that a member can be started with. The public signatures spell this type out. */
type AnyMachineCode = Machine<unknown, never, unknown> | StorageMachine<unknown, never, unknown, unknown>

/** How often the simulation checks whether the members have reached the state that it waits for. */
const pollEveryMs = 20
/** How long the final comparison waits for lagging members. Without a quorum, they never catch up. */
const catchUpMs = 10_000
/**
 * The limit on a scenario's duration. It is in the world's time, so it does not count the idle time that is skipped.
 */
const scenarioMsMax = 600_000
/** The number of microtasks to run between events, so that code after an `await` continues immediately. */
export const microtasksPerEvent = 20

/**
 * A simulated cluster that replicates a state machine, as passed to a `simulateReplicas` scenario. It runs the
 * production code, with clocks, links and disks driven by a seed.
 *
 * The `world` simulates the members' computers, links and disks, event by event. The scenario's `clock` follows the
 * world's time, but skips ahead while the cluster is idle. An _incarnation_ is one run of a member from start to stop,
 * and the world numbers it with a `life`.
 *
 * Each incarnation has three layers. The _member_ runs consensus. The `Replica` around it runs the state machine. The
 * _handle_ around that is the public object that an application gets from `replicate`.
 *
 * The random crashes and partitions are called _disturbances_. A _fault_, in this class, is a bug that the run has
 * found.
 */
export class SimulatedReplicas<
  State,
  Command,
  Result,
  Piece = unknown,
  Effect = never,
  Api extends MachineApi = MachineApi,
> {
  readonly members: readonly NodeId[]
  /** A description of the first bug that was found in the state machine or a member. It makes the run fail. */
  fault: string | undefined
  /** If that bug is an exception from the state machine's `apply`, the exception, for its stack trace. */
  private faultCause: Error | undefined
  private readonly options: CampaignReplicasOptions<State, Command, Result, Piece, Effect>
  private readonly initialMembers: readonly NodeId[]
  /** The same list as `members`, which `join` extends. */
  private readonly allMembers: NodeId[]
  private readonly world: World<MachineMember>
  private readonly clock: ScenarioClock
  /** The date and time that each member sees, which `skewClock` can make wrong. */
  private readonly wallClocks: WallClocks
  /** Is told what the scenario does, in order to notice if it hangs. */
  private readonly activity: ScenarioActivity
  /** Decides when the cluster is idle, so that `clock` may skip ahead. */
  private readonly idleTime: IdleTime
  /** The replica of each member's latest incarnation. */
  private readonly replicas = new Map<NodeId, Replica>()
  /** For each of those replicas, the public object through which the scenario uses it. */
  private readonly handles = new Map<NodeId, Replicated<State, Command, Result, Api>>()
  /** The incarnations with an archive that were closed. Their timers go on, as they may still wait for the store. */
  private readonly closedLives = new Set<string>()
  /** The members whose computers have lost power, and have not started since. */
  private readonly poweredOff = new Set<NodeId>()
  /** When the last `pause` ends, and the members have had time to resume. No time is skipped before that. */
  private pausedUntil = 0
  /** The members that `deploy` has given other code. */
  private readonly deployedMachines = new Map<NodeId, AnyMachineCode>()
  /** Set when a member logs that a migration has failed, so that `upgrade` can throw. */
  private failedMigration: Error | undefined
  private readonly disturbances: Disturbances<MachineMember> | undefined
  /** The source of the scenario's random choices. */
  private readonly stream: RandomState
  private readonly signatures = new VirtualSignatures()
  /** The member that is running a command, or has run the latest one. */
  private commandMember: NodeId | undefined

  constructor(options: SimulatedReplicasOptions<State, Command, Result, Piece, Effect>, seed: number) {
    this.options = options
    // Make `Temporal.Now` and the random functions of `crypto` deterministic inside commands, as `replicate` does.
    wrapPlatform(nodeModules())
    this.initialMembers = options.members ?? ['a', 'b', 'c']
    this.allMembers = [...this.initialMembers]
    this.members = this.allMembers

    this.world = new World({
      ...slowLinksAndDisks,
      // On top of the slow links and disks, each seed makes some members slow to apply commands or to sync.
      bottlenecks: drawBottlenecks(new Draws(seed), this.members, { limits: bottleneckLimits }),
      seed,
      nodes: this.members,
      member: (...parts) => this.makeMember(...parts),
      log: (member, level, message) => {
        if (level === 'warn' || level === 'error') options.observer?.warned(member, message)
      },
    })

    this.stream = this.world.draws.for('scenario')
    this.clock = new ScenarioClock(this.world.schedule)
    this.wallClocks = new WallClocks(this.clock, this.members)
    this.activity = new ScenarioActivity(this.world, this.clock)
    this.idleTime = new IdleTime({
      clock: this.clock,
      activity: this.activity,
      world: this.world,
      running: () => this.runningReplicas().map(([, replica]) => replica),
      isDisturbed: () => this.disturbances?.isDisturbing === true || this.world.now < this.pausedUntil,
      clusterTime: () => this.wallClocks.majorityTime(),
    })

    if (readSwitch('disturbances', options.disturbances ?? true))
      this.disturbances = new Disturbances(this.world, {
        crash: (member, power) => this.endProcess(member, power),
        start: (member) => this.startProcess(member),
        disturbed: options.observer?.disturbed,
      })

    for (const [member, files] of this.options.directories?.files ?? []) this.world.node(member).disk.revert(files)
    for (const node of this.members) this.start(node)
  }

  /** Builds a member each time that the world starts its process. `ports` are its simulated disk, network and clock. */
  private makeMember(self: NodeId, ports: Ports, diskId: string): MachineMember {
    const { engine = defaultEngine, perform, effectTimeout, commandTimeLimit, keyRetention } = this.options
    const checkedMachine = this.checkedMachineOf(self)
    const { isByzantine } = faultModels[engine]

    // Free the storage of the member's previous incarnation.
    this.replicas.get(self)?.machine.close()

    const replica = new Replica({
      engine,
      ports,
      code: new MachineCode(checkedMachine),
      settings: { ...this.memberOptions, ...this.identityOf(self), diskId },
      timing: isByzantine ? byzantineTiming : crashFaultTiming,
      // A Byzantine engine signs and hashes its messages.
      ...(isByzantine && { signatures: this.signatures.port(self), digests: { digest: sha256 } }),
      description: { name: nameIn(self), clientUrls: [] },
      host: this.hostOf(self, ports),
      isRestored: this.world.node(self).disk.files.has(restoredMarker),
      perform,
      holdUpgrade: this.options.holding?.has(self),
      limits: this.options.limits,
      archive: this.options.archive,
      connections: () => this.failedConnectionsOf(self),
      effectTimeout,
      commandTimeLimit,
      keyRetention,
      log: this.loggerOf(self),
      timeout: this.options.timeouts?.call ?? defaultTimeout(commandTimeLimit),
    })

    replica.signals.replayDiffered.on((index) => {
      this.fault ??= `${self}: the writes of a command at index ${index} have changed other rows than the command did`
    })

    this.replicas.set(self, replica)
    this.handles.set(self, this.handleOf(self, replica))
    return replica.member
  }

  /** Returns what a real transport would find out about the peers whose processes have ended, or are paused. */
  private failedConnectionsOf(self: NodeId): Map<NodeId, PeerConnection> {
    const { world } = this
    const connections = new Map<NodeId, PeerConnection>()

    for (const peer of this.members) {
      if (peer === self || this.poweredOff.has(peer) || world.link(`${self}>${peer}`).isCut) continue

      if (!world.isUp(peer)) connections.set(peer, { failure: { reason: 'it is not running', process: 'ended' } })
      else if (world.node(peer).busyUntil > world.now)
        connections.set(peer, { failure: { reason: 'it is busy or paused', process: 'blocked' } })
    }
    return connections
  }

  /** Small limits make even a short run take snapshots. Quick retries overlap with their first attempts. */
  private get memberOptions(): Partial<MemberOptions> {
    const small = present(smallMemberOptions.snapshots, 'the small options have limits for snapshots')
    const { keepsLog, timeouts, snapshotChunkBytes: chunkBytes = small.chunkBytes } = this.options

    const snapshots = keepsLog === true ? defaultMemberOptions.snapshots : { ...small, chunkBytes }
    const proposals = { ...quickRetries.proposals, ...(timeouts && { patience: timeouts.proposal }) }
    return { ...smallMemberOptions, proposals, snapshots }
  }

  private identityOf(self: NodeId): MemberIdentity {
    // Any cluster ID will do, as long as all members have the same.
    const cluster = this.options.directories?.cluster ?? '00000000000000c1'
    // A contact normally holds a member's name and addresses. The simulated network needs no addresses.
    const contacts = Object.fromEntries(this.initialMembers.map((name) => [name, writeContact({ name })]))

    if (!this.initialMembers.includes(self)) return { self, cluster, introducers: contacts }
    return { self, cluster, membership: simpleMembership(this.initialMembers, contacts) }
  }

  /** Returns the code that the member is to run, wrapped in checks that find nondeterminism and similar bugs. */
  private checkedMachineOf(self: NodeId): ReturnType<typeof strictMachine> {
    const machine = this.deployedMachines.get(self) ?? this.options.upgradeFrom ?? this.options.machine
    const reportFault: Fault = (message, cause) => {
      if (this.fault !== undefined) return
      this.fault = `${self}: ${message}`
      this.faultCause = cause
    }
    // Each command takes simulated time, and more of it on a slow member.
    const spendTime = (): void => {
      this.commandMember = self
      this.world.spendApplyTime(self)
    }
    return strictMachine(machine, reportFault, spendTime)
  }

  private loggerOf(self: NodeId): Logger {
    const warn = (message: string): void => this.options.observer?.warned(self, message)
    const error = (message: string, fields?: object): void => {
      warn(message)
      this.noticeFailedMigration(message, fields)
    }
    return { debug: ignore, info: ignore, warn, error }
  }

  /** Receives the errors that replicas log. Only a failed migration matters, and no other has a `version` field. */
  private noticeFailedMigration(message: string, fields: object = {}): void {
    if ('version' in fields && 'error' in fields)
      this.failedMigration = new Error(`${message}\n${String(fields.error)}`, { cause: fields.error })
  }

  /**
   * Returns the clocks, timers and random numbers of a replica's simulated computer. The host belongs to the member's
   * current incarnation. Once that has ended, the host ignores calls into the member, and its timers do not ring.
   */
  private hostOf(self: NodeId, ports: Ports): MemberHost {
    const { world, clock } = this
    // `lives(life)` is true for as long as the incarnation with this number runs.
    const { life } = world.node(self)
    const isAlive = (): boolean => world.node(self).lives(life)
    const seeds = world.draws.for(`seeds of ${self}`)

    let isEntered = false
    const runEntered = (call: () => void): void => {
      isEntered = true
      try {
        call()
      } finally {
        isEntered = false
      }
    }

    return {
      runtime: 'the simulator',
      // `world.act` runs the call as an event of the member's computer.
      enter: (call) => {
        // The world would queue a nested call, but a real member halts.
        assert(!isEntered, 'calls into a member are never nested')
        if (isAlive()) world.act(self, () => runEntered(call))
      },
      // The replica lives on the scenario's time: its computer's clock, plus the idle time that has been skipped.
      now: () => ports.clock.now() + clock.skipped,
      startTimer: (delay, ring) =>
        clock.start('alarm', delay, () => {
          if (isAlive() || this.closedLives.has(`${self} ${life}`)) ring()
        }),
      wallClock: () => this.wallClocks.timeAt(self),
      seed: () => `${self} ${life} ${random(seeds)} ${random(seeds)}`,
      random: () => ports.random(),
    }
  }

  private runningReplicas(): [NodeId, Replica][] {
    return [...this.replicas].filter(([member]) => this.world.isUp(member))
  }

  /** Wraps a replica in the object that `replicate` would return. A simulation has no server and no statistics. */
  private handleOf(self: NodeId, replica: Replica): Replicated<State, Command, Result, Api> {
    const { world } = this
    const { writeBackup } = this.options
    const { life } = world.node(self)
    return new Replicated(replica, {
      scheme: 'http',
      ...(writeBackup && { writeBackup }),
      counters: () => ({ leaderChanges: 0, journalBytes: 0, journalSyncs: 0, journalSyncSeconds: 0 }),
      stop: async (graceMs) => {
        // Ask the member to stop. If it crashes meanwhile, it never calls back, so also wait for the replica to close.
        const stopped = new Promise((resolve) => world.act(self, () => replica.member.stopAndSave(graceMs, resolve)))
        await Promise.race([stopped, replica.closed])

        if (replica.archiver !== undefined) this.closedLives.add(`${self} ${life}`)

        // If the process is still alive, end it. Otherwise tell the replica why it has ended.
        if (world.node(self).lives(life)) world.kill(self)
        else replica.halted(world.node(self).halted)
      },
    })
  }

  /** Returns a member's replica. Without an argument, the seed chooses one of the running members. */
  replica(member?: NodeId): Replicated<State, Command, Result, Api> {
    if (member !== undefined) this.checkMember(member)

    const candidates = member === undefined ? this.defaultCandidates() : [member]
    // Even a single candidate is drawn. Skipping that draw would change the run of every seed.
    const chosen = candidates[choose(this.stream, candidates.length)] ?? ''
    return present(this.handles.get(chosen), `there is a member ${chosen}`)
  }

  /** Returns the running members. If there is none, it returns the first member, whose calls will fail. */
  private defaultCandidates(): readonly (NodeId | undefined)[] {
    const running = this.members.filter((member) => this.world.isUp(member))
    return running.length > 0 ? running : [this.members[0]]
  }

  private checkMember(member: NodeId): void {
    if (!this.members.includes(member))
      throw new TypeError(`member ${member} does not exist: the members are ${this.members.join(', ')}`)
  }

  /** @internal The time that has been simulated, in milliseconds. Idle time that was skipped does not count. */
  get now(): number {
    return this.world.now
  }

  /** @internal The time that a majority of the members' wall clocks has reached, in milliseconds since 1970. */
  get timeOfDay(): number {
    return this.wallClocks.majorityTime()
  }

  /** @internal What a wall clock without skew shows, in milliseconds since 1970. */
  get trueTime(): number {
    return this.wallClocks.trueTime
  }

  /** @internal Lets the scenario propose any operation in a member's name, as a faulty member can. */
  localMember(member: NodeId): Pick<LocalMember, 'submit' | 'incarnation'> {
    return present(this.replicas.get(member), `there is a member ${member}`).local
  }

  /** Returns a random integer below `alternatives`, determined by the seed. */
  choose(alternatives: number): number {
    return choose(this.stream, alternatives)
  }

  /**
   * Waits in simulated time. The time in which the cluster is idle is skipped, so a month costs little more than a
   * minute.
   */
  async sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => {
      this.clock.start('sleep', milliseconds, () => {
        this.activity.woke()
        resolve()
      })
    })
  }

  /**
   * @internal Call this inside a command, to block the member that runs it for this much simulated time. A command that
   * runs on every member is run twice as a check, and so blocks each of them twice.
   */
  block(milliseconds: number): void {
    this.world.spend(present(this.commandMember, '`block` is called inside a command'), milliseconds)
  }

  /** Sets a member's wall clock ahead of the true time by this many milliseconds, or behind it if they are negative. */
  skewClock(member: NodeId, milliseconds: number): void {
    this.checkMember(member)
    this.activity.changed()
    this.wallClocks.skew(member, milliseconds)
  }

  /** Kills a member. Unless `power` is false, its computer also loses power, and with it unsynced writes. */
  crash(member: NodeId, power = true): void {
    this.checkMember(member)
    this.activity.changed()
    this.endProcess(member, power)
  }

  private endProcess(member: NodeId, power: boolean): void {
    if (!this.world.isUp(member)) return
    if (power) this.poweredOff.add(member)
    if (power) this.world.powerCut(member)
    else this.world.kill(member)
    // Tell the replica, so that its pending calls fail. Only a member that stops by itself has a halt reason.
    const haltReason = undefined
    const replica = this.replicas.get(member)
    replica?.stopped(haltReason)
    // A local read may be waiting for a replay that will never end.
    replica?.member.replay.stop()
  }

  /** @internal Cuts the links to a member, and unless it `canSend` those from it. Returns a function that restores them. */
  isolate(member: NodeId, { canSend }: { readonly canSend: boolean }): () => void {
    this.activity.changed()
    const others = this.members.filter((other) => other !== member)
    const incoming = others.map((other) => `${other}>${member}`)
    const outgoing = others.map((other) => `${member}>${other}`)
    const names = canSend ? incoming : [...incoming, ...outgoing]

    const cut = { cut: true }
    for (const name of names) this.world.link(name).impair(cut)
    return () => {
      for (const name of names) this.world.link(name).restore(cut)
    }
  }

  /** @internal Keeps a member's process from handling any event for this long, as a slow statement does. */
  pause(member: NodeId, milliseconds: number): void {
    this.activity.changed()
    this.world.spend(member, milliseconds)
    this.pausedUntil = Math.max(this.pausedUntil, this.world.node(member).busyUntil + catchUpMs)
  }

  /** Restarts a member. Does nothing if it is running. */
  start(member: NodeId): void {
    this.checkMember(member)
    this.activity.changed()
    this.startProcess(member)
  }

  private startProcess(member: NodeId): void {
    this.poweredOff.delete(member)
    if (!this.world.isUp(member)) this.world.start(member)
  }

  /** Kills a member, and starts it with other code from now on. The default is the option `machine`. */
  deploy(
    member: NodeId,
    machine: Machine<unknown, never, unknown> | StorageMachine<unknown, never, unknown, unknown> = this.options.machine,
  ): void {
    this.deployedMachines.set(member, machine)
    this.crash(member, false)
    this.start(member)
  }

  /** @internal Returns the ID that `addMember` has given to this name, once a running member knows it as committed. */
  idOfAdded(name: string): NodeId | undefined {
    const ids = this.runningReplicas().flatMap(([, { member }]) => membersOf(member.status.committedMembership))
    return ids.find((id) => nameIn(id) === name)
  }

  /** @internal Starts an added member on a new computer with an empty disk. It appears in `members` under its ID. */
  join(id: NodeId, machine: AnyMachineCode): void {
    this.allMembers.push(id)
    this.world.add(id)
    this.deploy(id, machine)
  }

  /**
   * Performs a rolling upgrade from the option `upgradeFrom` to `machine`, and waits until all members have switched.
   * Propose commands while it runs, to test the period in which both are deployed. Throws if the migration throws,
   * or is refused.
   */
  async upgrade(): Promise<void> {
    this.failedMigration = undefined
    for (const member of this.members) {
      this.deploy(member)
      await this.sleep(200 + this.choose(800))
    }

    // The last of the versions in a replica's code is the newest.
    const hasOldVersion = ({ machine, parts }: Replica): boolean => machine.state.version !== parts.code.versions.at(-1)
    while ([...this.replicas.values()].some(hasOldVersion)) {
      if (this.failedMigration !== undefined) throw this.failedMigration
      this.throwIfMigrationIsRefused()
      await this.sleep(pollEveryMs)
    }
  }

  /** Members never propose a migration that is refused, so a wait for it would not end. */
  private throwIfMigrationIsRefused(): void {
    for (const [, { machine, parts }] of this.runningReplicas()) {
      const newestVersion = parts.code.versions.at(-1) ?? 0
      const refusal = machine.state.refusalOfSwitch(newestVersion)
      if (refusal !== undefined) throw new Error(`the cluster cannot switch to version ${newestVersion}: ${refusal}`)
    }
  }

  /** Looks for members that have stopped by themselves. Such a stop is a bug, and makes the run fail. */
  private noticeHalts(): void {
    for (const [member, replica] of this.replicas) {
      const { halted } = this.world.node(member)
      if (halted === undefined || replica.state.name === 'stopped') continue

      this.fault ??= `${member} has stopped: ${halted.message}`
      replica.stopped(halted)
    }
  }

  /** Ends all random crashes and partitions, starts every member, and waits until all have the same state. */
  async heal(): Promise<void> {
    this.disturbances?.end()
    for (const member of this.members) this.start(member)

    // A read returns only once its replica has caught up with the cluster.
    for (const handle of this.handles.values()) await withUsualTimeout(this, async () => handle.read())

    // `commands` is the number of commands that a replica has applied or rejected. Wait until it is the same on all.
    const commandCounts = (): number[] => [...this.replicas.values()].map(({ machine }) => machine.state.commands)
    while (new Set(commandCounts()).size > 1) await this.sleep(pollEveryMs)
  }

  /** Runs the simulation until the scenario ends. Rejects with the scenario's error, or with the first `fault`. */
  async play(scenario: (replicas: this) => Promise<void>): Promise<void> {
    try {
      await this.run(scenario)
      // The final comparison also waits in simulated time, so it runs like a second scenario.
      await this.run(async () => this.compareStates(), this.world.now + scenarioMsMax)
    } finally {
      for (const { machine } of this.replicas.values()) machine.close()
    }
  }

  /**
   * Throws if two running members have different states after the same command. Members also compare their states
   * periodically, but the scenario may have ended before the next time. A member that the scenario stopped stays down.
   */
  private async compareStates(): Promise<void> {
    this.disturbances?.end()

    // Let lagging members catch up. Do not wait with `this.sleep`: `activity` counts its calls to detect a scenario
    // that polls forever, and these waits are not the scenario's.
    const commandCounts = (): number[] => this.runningReplicas().map(([, { machine }]) => machine.state.commands)
    const until = this.world.now + catchUpMs
    while (this.world.now < until && new Set(commandCounts()).size > 1)
      await new Promise<void>((resolve) => this.clock.start('sleep', pollEveryMs, resolve))

    throwIfStatesDiffer(this.runningReplicas())
  }

  /**
   * Starts the scenario, and handles one simulated event after another until it has ended or there is a `fault`. Throws
   * if neither has happened by the world's time `until`.
   */
  private async run(scenario: (replicas: this) => Promise<void>, until = scenarioMsMax): Promise<void> {
    // The scenario cannot be awaited, because it makes progress only while the loop below runs events. Instead, it sets
    // `outcome` when it ends: to an empty object if it has succeeded, or else to its error.
    let outcome: { readonly error?: unknown } | undefined
    scenario(this).then(
      () => (outcome = {}),
      (error: unknown) => (outcome = { error }),
    )

    const { schedule } = this.world
    for (;;) {
      this.noticeHalts()
      for (let turn = 0; turn < microtasksPerEvent; turn++) await Promise.resolve()
      if (outcome !== undefined || this.fault !== undefined) break

      // Skip ahead if the cluster is idle, and then handle the next event, unless none is due before `until`.
      this.idleTime.review()
      const hasStepped = schedule.step(until)
      if (!hasStepped)
        throw new Error(
          'the scenario has not ended after ten simulated minutes in which the cluster was busy: look for an endless ' +
            'loop, or sleep through fewer timers',
        )
    }

    const { fault, faultCause: cause } = this
    if (fault !== undefined) throw new Error(fault, cause && { cause })
    if (outcome !== undefined && 'error' in outcome) throw outcome.error
  }
}

function ignore(): void {}

// The campaigns need these too. As methods and options of the class, they would be part of the public type.

export function campaignReplicas<State, Command, Result, Piece, Effect = never>(
  options: CampaignReplicasOptions<State, Command, Result, Piece, Effect>,
  seed: number,
): SimulatedReplicas<State, Command, Result, Piece, Effect> {
  return new SimulatedReplicas(options, seed)
}

/** Returns a member's disk, so that the scenario can copy it or fill it. */
export function diskOf<State, Command, Result>(
  replicas: SimulatedReplicas<State, Command, Result>,
  member: NodeId,
): VirtualDisk {
  return replicas['world'].node(member).disk
}

/** Begins the random crashes and partitions again, after `heal`. */
export function resumeDisturbances<State, Command, Result>(replicas: SimulatedReplicas<State, Command, Result>): void {
  replicas['disturbances']?.resume()
}

/** Repeats a read that the option `timeouts` has ended early, until the usual timeout has passed. */
export async function withUsualTimeout<Value>(
  clock: { readonly now: number },
  read: () => Promise<Value>,
): Promise<Value> {
  const deadline = clock.now + defaultTimeout()

  for (;;) {
    try {
      return await read()
    } catch (error) {
      const hasTimedOut = error instanceof Rejected && error.detail.code === 'no-leader'
      if (!hasTimedOut || clock.now >= deadline) throw error
    }
  }
}
