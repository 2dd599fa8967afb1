import { setTimeout as sleep } from 'node:timers/promises'
import { format } from 'node:util'
import { connect } from '@synod/client'
import type { Client, ConnectOptions } from '@synod/client'
import { aNonNegativeNumber, aString, checkOptions } from 'synod/internal/core'
import type { Rules } from 'synod/internal/core'
import { withResolvers } from 'synod/internal/runtime'
import { bottleneckText, Draws, VirtualBottlenecks } from 'synod/internal/simulator'
import type { Bottleneck } from 'synod/internal/simulator'
import { FaultInjector } from './fault-injector.ts'
import { checkFaultType, faultKinds, faultText } from './faults.ts'
import type { FaultType } from './fault-types.ts'
import { Leadership } from './leadership.ts'
import { clientUrlOf } from './member-configs.ts'
import { MemberProgram } from './member-program.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { terminate } from './node/lifecycle.ts'
import { raiseException } from './node/uncaught-errors.ts'
import { checkTurn } from './node/real-io.ts'
import { Operator, pollMs } from './operator.ts'
import { EventLoop } from './os/event-loop.ts'
import { Machine } from './os/machine.ts'
import type { Program, Site } from './os/machine.ts'
import { Network, retransmissionMs } from './os/network.ts'
import { running } from './os/process.ts'
import type { Process } from './os/process.ts'
import { scenarioHost, Speeds } from './os/speeds.ts'
import type { SpeedOptions } from './os/speeds.ts'
import { seconds } from './timeline/lines.ts'
import { StoreHistory } from './timeline/store-history.ts'
import { Timeline } from './timeline/timeline.ts'
import { waitsOf } from './timeline/waiting.ts'
import type { InjectOptions, World } from './world.ts'

/** The valid values for each option of `inject`. */
const injectRules: Rules<InjectOptions> = {
  duration: aNonNegativeNumber,
  peer: aString,
  offset: { expected: 'an integer', accepts: Number.isSafeInteger },
}

/** Throws a `TypeError` for arguments of `world.inject` that are invalid whatever the state of the world. */
function checkInjectArguments(type: FaultType, target: string, options: InjectOptions, memberCount: number): void {
  if (typeof target !== 'string')
    throw new TypeError('world.inject needs the name of a member or process, such as "m1" or `await world.leader()`')

  checkOptions('world.inject', options, injectRules)
  checkFaultType(type, memberCount)

  if (options.peer !== undefined && faultKinds[type].affects !== 'links')
    throw new TypeError(`peer applies only to network faults, not to ${type}`)
  if (options.offset !== undefined && type !== 'clock-jump')
    throw new TypeError(`offset applies only to clock-jump, not to ${type}`)
  if (target === scenarioHost) throw new TypeError('the scenario cannot have faults: use world.process')
}

/**
 * The `World` that the scenario of one seed receives. It builds the simulation's machines, network and timeline, and
 * starts a member for each configuration.
 *
 * The interface `World` documents the methods for users' scenarios. The other public members are for Synod's own tests.
 */
export class SimulatedWorld implements World {
  readonly seed: number
  readonly members: readonly string[]
  readonly endpoints: readonly string[]
  /** What all machines share: the event loop, the network, the timeline and the random generators. */
  readonly site: Site
  readonly faults: FaultInjector
  readonly leadership: Leadership
  /** The program of each member's machine, by the member's name. */
  private readonly programs = new Map<string, MemberProgram>()
  private readonly operator: Operator

  /**
   * `configs` has one configuration for each member. `plannedBottlenecks` lists the links, disks and state machines
   * that are slow for the whole run.
   */
  constructor(
    seed: number,
    configs: readonly ServerConfig[],
    plannedBottlenecks: readonly Bottleneck[] = [],
    speedOptions: SpeedOptions = {},
  ) {
    const loop = new EventLoop()
    const draws = new Draws(seed)
    this.seed = seed
    this.members = configs.map(({ name }) => name)
    this.endpoints = this.members.map(clientUrlOf)

    const bottlenecks = new VirtualBottlenecks(plannedBottlenecks, draws)
    const speeds = new Speeds(speedOptions, plannedBottlenecks)
    const network = new Network(loop.schedule, draws.for('network'), speeds)
    const timeline = new Timeline(loop)
    const history = new StoreHistory(loop, timeline)
    this.site = {
      loop,
      draws,
      bottlenecks,
      speeds,
      network,
      timeline,
      history,
      machines: new Map(),
      sideEffects: new Map(),
    }

    this.leadership = new Leadership(this.programs, timeline)
    this.operator = new Operator(this.site, this.programs, () => this.leadership.current())
    this.faults = new FaultInjector(this.site, this.operator)

    for (const bottleneck of plannedBottlenecks) timeline.note('bottleneck', bottleneckText(bottleneck), 'fault')
    for (const config of configs) {
      const program = new MemberProgram(config, (text) => timeline.note(config.name, text))
      this.programs.set(config.name, program)
      this.addMachine(config.name, program)
    }
  }

  private addMachine(name: string, program: Program): void {
    const { machines, network } = this.site
    // A link is normally created by its first connection. Create the links now, so that an invalid speed setting throws
    // here. During a connection attempt, that error would look like a network failure.
    for (const other of machines.keys()) {
      network.link(other, name)
      network.link(name, other)
    }
    machines.set(name, new Machine(this.site, name, program))
  }

  connect(options?: ConnectOptions): Client {
    if (this.members.length === 0) throw new TypeError('there is no cluster to connect to, because members is 0')
    return connect(this.endpoints, options)
  }

  process<Result>(name: string, main: () => Promise<Result>): Promise<Result> {
    const isHostName = typeof name === 'string' && /^[a-z\d][a-z\d.-]*$/.test(name)
    if (!isHostName || typeof main !== 'function')
      throw new TypeError('process(name, main) needs a host name in lowercase, such as "worker-1", and a function')
    if (this.site.machines.has(name)) throw new TypeError(`a member or process is already named ${name}`)

    const { promise, resolve } = withResolvers<Result>()
    let starts = 0

    // The machine calls this in each new process: once now, and again after every crash.
    const runInProcess = async (process: Process): Promise<void> => {
      process.runsUserCode = true
      process.onUncaught = (error) => raiseException(process, error)
      starts++
      if (starts > 1) this.site.timeline.note(name, 'restarted')

      const result = await main()
      // Fail the seed if `main` was resumed by something outside the simulation, such as the read of a real file.
      checkTurn(process)
      resolve(result)
    }
    this.addMachine(name, { main: runInProcess, terminate })
    return promise
  }

  inject(type: FaultType, target: string, options: InjectOptions = {}): () => void {
    checkInjectArguments(type, target, options, this.members.length)

    const { duration = Infinity, peer, offset } = options
    const fault = {
      type,
      offset,
      target: this.machine(target),
      peer: peer === undefined ? undefined : this.machine(peer),
    }
    const obstacle = this.faults.obstacleTo(type, fault.target)
    if (obstacle !== undefined) throw new TypeError(`cannot inject ${type} at ${target}: ${obstacle}`)

    const random = this.site.draws.for(`scripted fault at ${this.site.loop.now}`)
    const timelineLabel = 'fault'
    return this.faults.begin(fault, duration, timelineLabel, random)
  }

  /**
   * Gives every member `--accept-reverted-majority` from its next start on. That flag lets a cluster go on after the
   * disks of most members were replaced with older copies. `restoreName` is the flag's value, if it has one.
   */
  acceptRevertedMajority(restoreName?: string): void {
    this.reconfigure({ acceptRevertedMajority: true, restoreName })
  }

  /** Gives every member these settings from its next start on. */
  reconfigure(settings: Partial<ServerConfig>): void {
    for (const program of this.programs.values()) program.reconfigure(settings)
  }

  machine(name: string): Machine {
    const { machines } = this.site
    const machine = machines.get(name)
    if (machine !== undefined) return machine

    throw new TypeError(`no member or process is named ${name}: expected one of ${[...machines.keys()].join(', ')}`)
  }

  /**
   * Starts the seed's random faults of these types. Each random fault has a number that identifies it within the seed.
   * A replay can list some of these numbers in `only`, and then all other faults are left out.
   */
  startFaults(types: readonly FaultType[], only: readonly number[] | undefined): void {
    this.faults.start(types, only, () => {
      const leader = this.leadership.current()
      return leader === undefined ? undefined : this.site.machines.get(leader)
    })
  }

  async compact(): Promise<void> {
    if (this.members.length === 0) throw new TypeError('there is nothing to compact, because members is 0')

    // The procedure is a generator that yields whenever it has to wait.
    const procedure = this.operator.compact()
    while (procedure.next().done !== true) await sleep(pollMs)
  }

  async heal(): Promise<void> {
    this.faults.heal()

    // Ending a fault does not undo its effects at once. TCP has to retransmit what was dropped, and some faults take
    // time to finish, such as the replacement of a member. A fault's `end` is `Infinity` until it has finished.
    const unfinished = this.faults.active
    await sleep(retransmissionMs)
    while (unfinished.some(({ end }) => end === Infinity)) await sleep(pollMs)
    await this.waitForLeader(this.members.length)
  }

  async leader(): Promise<string> {
    if (this.members.length === 0) throw new TypeError('there is no leader, because members is 0')
    return this.waitForLeader(this.leadership.majority)
  }

  /** Waits until one leader has `followerCount` followers, including itself, and returns its name. */
  async waitForLeader(followerCount: number): Promise<string> {
    // A world without members has no leader to wait for.
    if (followerCount === 0) return ''

    for (;;) {
      const leader = this.leadership.followedBy(followerCount)
      if (leader !== undefined) return leader
      await sleep(pollMs)
    }
  }

  log(text: string): void {
    // `running` knows the simulated process whose code is executing now.
    const author = running.getStore()?.host.name ?? scenarioHost
    // A JavaScript caller may pass any value, which `format` turns into text.
    this.site.timeline.note(author, format('%s', text), 'log')
  }

  /** For the report at the time limit: what each process waits for, and what may be in the way. */
  waits(): string[] {
    const processes = [...this.site.machines.values()].filter((machine) => !this.operator.isMember(machine))
    const isLeaderless = this.members.length > 0 && this.leadership.current() === undefined

    return [
      ...processes.flatMap(waitsOf),
      ...(isLeaderless ? ['the cluster has no leader'] : []),
      ...this.faults.active.map((fault) => `${faultText(fault)} has lasted since ${seconds(fault.start)}`),
    ]
  }
}
