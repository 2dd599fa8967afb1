import { defaultEngine, faultModels, type EngineName } from '../../assembly/names/index.ts'
import {
  choose,
  present,
  random,
  sha256,
  simpleMembership,
  type NodeId,
  type Ports,
  type RandomState,
} from '../../core/index.ts'
import { isSame, MachineCode, type EffectOf, type Machine, type StorageMachine } from '../../machine/index.ts'
import { defaultMemberOptions, writeContact } from '../../member/index.ts'
import { nodeModules, wrapPlatform } from '../../replicate/ambient/platform-wrappers.ts'
import type { Perform } from '../../replicate/leader/effects.ts'
import type { MachineMember } from '../../replicate/local-member.ts'
import type { MemberHost } from '../../replicate/member-host.ts'
import type { MachineApi, SystemLimits } from '../../machine/index.ts'
import { Replica } from '../../replicate/replica.ts'
import { Replicated } from '../../replicate/replicated.ts'
import { drawBottlenecks, Draws, VirtualSignatures, World } from '../../simulator/index.ts'
import { smallMemberOptions } from '../member-world.ts'
import { Disturbances } from './disturbances.ts'
import { IdleTime } from './idle-time.ts'
import type { Fault } from './repeatable.ts'
import { ScenarioClock } from './scenario-clock.ts'
import { strictMachine } from './strict-machine.ts'

/** The state machine and the cluster that `SimulatedReplicas` runs. */
export interface SimulatedReplicasOptions<State, Command, Result, Piece, Effect = never> {
  /** The state machine to test. It may be of any kind that `replicate` accepts. */
  readonly machine: Machine<State, Command, Result, Piece> | StorageMachine<State, Command, Result, Effect>
  /** The machine with which the members start, until `upgrade` or `deploy` gives them `machine`. */
  readonly upgradeFrom?: Machine<unknown, never, unknown> | StorageMachine<unknown, never, unknown, unknown>
  /** Performs the state machine's effects, as in `replicate`. */
  readonly perform?: Perform<EffectOf<Result> | NoInfer<Effect>>
  /** As in `replicate`, in simulated milliseconds. */
  readonly effectTimeout?: number
  /** As in `replicate`, in simulated milliseconds. */
  readonly keyRetention?: number
  /** The consensus engine. Default: `raft`. */
  readonly engine?: EngineName
  /** The members' names. Default: a, b and c. PBFT needs at least four. */
  readonly members?: readonly string[]
  /** Set this to false to disable random crashes and partitions. Default: true. */
  readonly disturbances?: boolean
  /** @internal The members that have the option `holdUpgrade` at their next start. */
  readonly holding?: ReadonlySet<string>
  /** @internal The limits on keys, clients, timers and events. */
  readonly limits?: SystemLimits
}

type Deployed = Machine<unknown, never, unknown> | StorageMachine<unknown, never, unknown, unknown>

/** The simulation starts on 1 January 2030. */
const epoch = 1_893_456_000_000
/** How often the simulation checks whether the members have reached the state that it waits for. */
const pollEveryMs = 20
/** Slow links and disks, so that most faults hit commands in flight. */
const slow = {
  latency: { kind: 'stragglers', min: 1, max: 10, straggle: 100 },
  syncTime: { kind: 'uniform', min: 1, max: 10 },
} as const
/** A short wait (`patience`) before a proposal is repeated, so that retries overlap with their first attempts. */
const shortTimeout = { proposals: { ...defaultMemberOptions.proposals, patience: 200 } }
/** How long the final comparison waits for lagging members. Without a quorum, they never catch up. */
const catchUpMs = 10_000
/** The limit on a scenario's duration. It is in the world's time, so it does not count the idle time that is skipped. */
const longestScenario = 600_000
/** The number of microtasks to run between events, so that code after an `await` continues immediately. */
const ticksPerEvent = 20
const timing = { electionTimeoutMin: 150, heartbeatInterval: 15, maxMessageBytes: 4096 }
/**
 * Each seed makes some members slow. These are the limits on how long they take to apply a command or to sync, which are
 * low because a scenario needs progress throughout. Round trips get no further delay, since `slow` has that.
 */
const bottleneckLimits = { apply: 12, sync: 5, roundTrip: 0 }
/** Byzantine agreement takes more rounds, each as long as the slowest member of a quorum. */
const byzantineTiming = { electionTimeoutMin: 800, heartbeatInterval: 100 }

/**
 * A simulated cluster that replicates a state machine, as passed to a `simulateReplicas` scenario. It runs the
 * production code, with clocks, links and disks driven by a seed.
 *
 * The `world` simulates the machines, links and disks, event by event. The scenario's `clock` follows the world's time,
 * but skips ahead while the cluster is idle. An _incarnation_, or `life`, is one run of a member from start to stop.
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
  /** A description of the first error in a state machine or a member, if there was one. */
  fault: string | undefined
  /** The exception from `apply`, kept for its stack trace. */
  private faultCause: Error | undefined
  private readonly options: SimulatedReplicasOptions<State, Command, Result, Piece, Effect>
  private readonly world: World<MachineMember>
  private readonly clock: ScenarioClock
  private readonly idleTime: IdleTime
  /** Each member's latest incarnation: the handle that the scenario gets, and the replica behind it. */
  private readonly handles = new Map<NodeId, Replicated<State, Command, Result, Api>>()
  private readonly replicas = new Map<NodeId, Replica>()
  /** The members that `deploy` has given other code. */
  private readonly deployed = new Map<NodeId, Deployed>()
  /** How far `skewClock` has set each member's wall clock ahead, in milliseconds. */
  private readonly clockErrors = new Map<NodeId, number>()
  private failedMigration: Error | undefined
  private readonly disturbances: Disturbances<MachineMember> | undefined
  /** The source of the scenario's random choices. */
  private readonly stream: RandomState
  private readonly signatures = new VirtualSignatures()

  constructor(options: SimulatedReplicasOptions<State, Command, Result, Piece, Effect>, seed: number) {
    this.options = options
    // Make the platform's clock and random functions deterministic inside commands, as `replicate` does.
    wrapPlatform(nodeModules())
    this.members = options.members ?? ['a', 'b', 'c']

    this.world = new World({
      ...slow,
      bottlenecks: drawBottlenecks(new Draws(seed), this.members, { limits: bottleneckLimits }),
      seed,
      nodes: this.members,
      member: (...parts) => this.makeMember(...parts),
    })

    this.stream = this.world.draws.for('scenario')
    this.clock = new ScenarioClock(this.world.schedule)
    this.idleTime = new IdleTime({
      clock: this.clock,
      world: this.world,
      running: () => this.running().map(([, replica]) => replica),
      isDisturbed: () => this.disturbances?.isDisturbing === true,
      clusterTime: () => this.clusterTime(),
    })

    if (options.disturbances !== false)
      this.disturbances = new Disturbances(this.world, {
        crash: (member, power) => this.endProcess(member, power),
        start: (member) => this.startProcess(member),
      })
    for (const node of this.members) this.start(node)
  }

  private makeMember(self: NodeId, ports: Ports, diskId: string): MachineMember {
    const { engine = defaultEngine, perform, effectTimeout, keyRetention } = this.options
    const machine = this.deployed.get(self) ?? this.options.upgradeFrom ?? this.options.machine

    const fault: Fault = (message, cause) => {
      if (this.fault !== undefined) return
      this.fault = `${self}: ${message}`
      this.faultCause = cause
    }
    const strict = strictMachine(machine, fault, () => this.world.spendApplyTime(self))
    const { isByzantine } = faultModels[engine]

    // Free the storage of the member's previous incarnation.
    this.replicas.get(self)?.machine.close()
    const contacts = this.members.map((name) => [name, writeContact({ name })])
    const membership = simpleMembership(this.members, Object.fromEntries(contacts) as Record<NodeId, string>)
    const identity = { self, cluster: '00000000000000c1', membership, diskId }
    const logError = (message: string, fields: object = {}): void => {
      // Only the report of a failed migration has a version.
      if ('version' in fields && 'error' in fields)
        this.failedMigration = new Error(`${message}\n${String(fields.error)}`, { cause: fields.error })
    }

    const replica = new Replica({
      engine,
      ports,
      code: new MachineCode(strict),
      settings: { ...smallMemberOptions, ...shortTimeout, ...identity },
      timing: isByzantine ? byzantineTiming : timing,
      ...(isByzantine && { signatures: this.signatures.port(self), digests: { digest: sha256 } }),
      description: { name: self, clientUrls: [] },
      host: this.hostOf(self, ports),
      perform,
      holdUpgrade: this.options.holding?.has(self),
      limits: this.options.limits,
      effectTimeout,
      keyRetention,
      log: { debug: ignore, info: ignore, warn: ignore, error: logError },
      timeout: 30_000,
    })

    this.replicas.set(self, replica)
    this.handles.set(self, this.handleOf(self, replica))
    return replica.member
  }

  /** Connects a replica to its simulated machine. Calls reach only the incarnation in which the member was created. */
  private hostOf(self: NodeId, ports: Ports): MemberHost {
    const { world, clock } = this
    const { life } = world.node(self)
    const seeds = world.draws.for(`seeds of ${self}`)
    return {
      runtime: 'the simulator',
      enter: (call) => {
        if (world.node(self).lives(life)) world.act(self, call)
      },
      now: () => ports.clock.now() + clock.skipped,
      startTimer: (delay, ring) =>
        clock.start('alarm', delay, () => {
          if (world.node(self).lives(life)) ring()
        }),
      wallClock: () => this.wallClockOf(self),
      seed: () => `${self} ${life} ${random(seeds)} ${random(seeds)}`,
      random: () => ports.random(),
    }
  }

  private wallClockOf(member: NodeId): number {
    return Math.max(0, epoch + Math.floor(this.clock.now + (this.clockErrors.get(member) ?? 0)))
  }

  /** The time that a majority of the wall clocks has reached. */
  private clusterTime(): number {
    const latestFirst = this.members.map((member) => this.wallClockOf(member)).toSorted((a, b) => b - a)
    return present(latestFirst[Math.floor(latestFirst.length / 2)], 'a cluster has members')
  }

  private running(): [NodeId, Replica][] {
    return [...this.replicas].filter(([member]) => this.world.isUp(member))
  }

  private handleOf(self: NodeId, replica: Replica): Replicated<State, Command, Result, Api> {
    const { world } = this
    const { life } = world.node(self)
    return new Replicated(replica, {
      scheme: 'http',
      counters: () => ({ leaderChanges: 0, journalBytes: 0, journalSyncs: 0, journalSyncSeconds: 0 }),
      stop: async (graceMs) => {
        const stopped = new Promise((resolve) => world.act(self, () => replica.member.stopAndSave(graceMs, resolve)))
        // The member may crash meanwhile.
        await Promise.race([stopped, replica.closed])
        if (world.node(self).lives(life)) world.kill(self)
        else replica.halted(world.node(self).halted)
      },
    })
  }

  /** Returns a member's replica. Without an argument, the seed chooses one of the running members. */
  replica(member?: NodeId): Replicated<State, Command, Result, Api> {
    if (member !== undefined) this.checkMember(member)

    // If no member is running, the first one is returned, and its calls fail.
    const running = this.members.filter((each) => this.world.isUp(each))
    const isFreeChoice = member === undefined && running.length > 0
    const choices = isFreeChoice ? running : [member ?? this.members[0]]
    const chosen = choices[choose(this.stream, choices.length)] ?? ''
    return present(this.handles.get(chosen), `there is a member ${chosen}`)
  }

  private checkMember(member: NodeId): void {
    if (!this.members.includes(member))
      throw new TypeError(`member ${member} does not exist: the members are ${this.members.join(', ')}`)
  }

  /** Returns a random integer below `alternatives`, determined by the seed. */
  choose(alternatives: number): number {
    return choose(this.stream, alternatives)
  }

  /** Waits in simulated time. The time in which the cluster is idle is skipped, so a month costs little more than a minute. */
  async sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => {
      this.clock.start('sleep', milliseconds, () => {
        this.idleTime.woke()
        resolve()
      })
    })
  }

  /** Sets a member's wall clock ahead of the true time by this many milliseconds, or behind it if they are negative. */
  skewClock(member: NodeId, milliseconds: number): void {
    this.checkMember(member)
    this.idleTime.changed()
    this.clockErrors.set(member, milliseconds)
  }

  /** Kills a member. Unless `power` is false, its machine also loses power, and with it unsynced writes. */
  crash(member: NodeId, power = true): void {
    this.checkMember(member)
    this.idleTime.changed()
    this.endProcess(member, power)
  }

  private endProcess(member: NodeId, power: boolean): void {
    if (!this.world.isUp(member)) return
    if (power) this.world.powerCut(member)
    else this.world.kill(member)
    this.replicas.get(member)?.stopped(undefined)
  }

  /** Restarts a member. Does nothing if it is running. */
  start(member: NodeId): void {
    this.checkMember(member)
    this.idleTime.changed()
    this.startProcess(member)
  }

  private startProcess(member: NodeId): void {
    if (!this.world.isUp(member)) this.world.start(member)
  }

  /** Kills a member, and starts it with other code from now on. The default is the option `machine`. */
  deploy(
    member: NodeId,
    machine: Machine<unknown, never, unknown> | StorageMachine<unknown, never, unknown, unknown> = this.options.machine,
  ): void {
    this.deployed.set(member, machine)
    this.crash(member, false)
    this.start(member)
  }

  /**
   * Performs a rolling upgrade from the option `upgradeFrom` to `machine`, and waits until all members have switched.
   * Propose commands while it runs, to test the period in which both are deployed. Throws if the migration throws.
   */
  async upgrade(): Promise<void> {
    this.failedMigration = undefined
    for (const member of this.members) {
      this.deploy(member)
      await this.sleep(200 + this.choose(800))
    }

    const hasOldVersion = ({ machine, parts }: Replica): boolean => machine.state.version !== parts.code.versions.at(-1)
    while ([...this.replicas.values()].some(hasOldVersion)) {
      if (this.failedMigration !== undefined) throw this.failedMigration
      await this.sleep(pollEveryMs)
    }
  }

  /** A member that has stopped by itself is a fault of the run. */
  private noticeHalts(): void {
    for (const [member, replica] of this.replicas) {
      const { halted } = this.world.node(member)
      if (halted === undefined || replica.state.name === 'stopped') continue

      this.fault ??= `${member} has stopped: ${halted.message}`
      replica.stopped(halted)
    }
  }

  /** Ends all random faults, starts every member, and waits until all have the same state. */
  async heal(): Promise<void> {
    this.disturbances?.end()
    for (const member of this.members) this.start(member)

    const counts = (): number[] => [...this.replicas.values()].map(({ machine }) => machine.state.commands)
    for (const replica of this.handles.values()) await replica.read()
    while (new Set(counts()).size > 1) await this.sleep(pollEveryMs)
  }

  /** Runs the simulation until the scenario ends. Rejects with the scenario's error, or with the first `fault`. */
  async play(scenario: (replicas: this) => Promise<void>): Promise<void> {
    try {
      await this.run(scenario)
      await this.run(async () => this.compareStates(), this.world.now + longestScenario)
    } finally {
      for (const { machine } of this.replicas.values()) machine.close()
    }
  }

  /**
   * Throws if two running members have different states after the same command. The members compare their states
   * themselves, but the scenario may have ended before their next comparison. Members that it has stopped stay down.
   */
  private async compareStates(): Promise<void> {
    this.disturbances?.end()
    const counts = (): number[] => this.running().map(([, { machine }]) => machine.state.commands)

    const until = this.world.now + catchUpMs
    // Unlike `sleep`, this wait does not count as polling by the scenario.
    while (this.world.now < until && new Set(counts()).size > 1)
      await new Promise<void>((resolve) => this.clock.start('sleep', pollEveryMs, resolve))

    // Compute a checksum of each member's state. Its log index does not matter here.
    const digests = this.running().flatMap(([member, { machine }]) => {
      if (machine.state.commands === 0) return []
      machine.digests.begin(0)
      let digest = machine.digests.step()
      while (digest === undefined) digest = machine.digests.step()
      return { member, digest }
    })

    for (const { member, digest } of digests) {
      const other = digests.find((each) => each.digest.commands === digest.commands && !isSame(each.digest, digest))
      if (other === undefined) continue
      throw new Error(
        `${member} and ${other.member} have different states after command ${digest.commands}: check that ` +
          '`initial`, `apply` and the migrations depend only on their arguments',
      )
    }
  }

  /** Starts the scenario, and handles one simulated event after another until it has ended or there is a `fault`. */
  private async run(scenario: (replicas: this) => Promise<void>, until = longestScenario): Promise<void> {
    let outcome: { readonly error?: unknown } | undefined
    scenario(this).then(
      () => (outcome = {}),
      (error: unknown) => (outcome = { error }),
    )

    const { schedule } = this.world
    for (;;) {
      this.noticeHalts()
      for (let turn = 0; turn < ticksPerEvent; turn++) await Promise.resolve()
      if (outcome !== undefined || this.fault !== undefined) break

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
