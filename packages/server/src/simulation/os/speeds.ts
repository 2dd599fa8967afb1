import { aPositiveNumber, checkValue } from 'synod/internal/core'
import type { RandomState, Rule, Rules } from 'synod/internal/core'
import { between } from 'synod/internal/simulator'
import type { Bottleneck } from 'synod/internal/simulator'

/** The name of the machine that runs the scenario, the test's main function. Random faults and slow links spare it. */
export const scenarioHost = 'test'

/**
 * The speeds of links, disks and CPUs. Each is one number for all, or a function of the names of members and processes.
 */
export interface SpeedOptions {
  /**
   * The one-way delay between two members or processes, in milliseconds. It varies by 1%. Calls from the scenario
   * itself are not delayed. Default: random, up to 3.
   */
  readonly latency?: number | ((from: string, to: string) => number)
  /**
   * The megabits per second from one member or process to another, shared by their connections. Default: `Infinity`.
   */
  readonly bandwidth?: number | ((from: string, to: string) => number)
  /** The duration of a disk sync, in milliseconds. Default: random, up to 3. */
  readonly syncTime?: number | ((name: string) => number)
  /**
   * The megabytes per second that a member or process can handle. It is busy for a corresponding time, and runs no
   * other callback, whenever it reads from the network or writes to its data directory. Default: `Infinity`.
   */
  readonly cpuSpeed?: number | ((name: string) => number)
}

/** One direction of the link between two machines. */
export interface LinkSpeed {
  /** The one-way delay, in milliseconds. */
  readonly latency: number
  /** True if the test has set the latency. Otherwise the network adds a small random delay on top of `latency`. */
  readonly isExact: boolean
  readonly bytesPerMs: number
}

// The validation of `SpeedOptions`. A `Rule` tests a value, and says what it expects for the error message.

const aTime: Rule = {
  expected: 'a finite number of milliseconds, 0 or greater',
  accepts: (value) => Number.isFinite(value) && Number(value) >= 0,
}
/** The rules for a plain number, which also apply to what an option's function returns. */
const valueRules: Rules<SpeedOptions> = {
  latency: aTime,
  bandwidth: aPositiveNumber,
  syncTime: aTime,
  cpuSpeed: aPositiveNumber,
}

function orFunction({ expected, accepts }: Rule): Rule {
  return { expected: `${expected}, or a function`, accepts: (value) => typeof value === 'function' || accepts(value) }
}

/** The rules for the options themselves. */
export const speedRules: Rules<SpeedOptions> = {
  latency: orFunction(valueRules.latency),
  bandwidth: orFunction(valueRules.bandwidth),
  syncTime: orFunction(valueRules.syncTime),
  cpuSpeed: orFunction(valueRules.cpuSpeed),
}

/** Even if the test asks for no latency, a packet takes this long. Otherwise a loop of calls would stop the clock. */
const latencyMin = 0.005
/** One megabit per second, in bytes per millisecond. */
const bytesPerMsPerMegabit = 125
/** One megabyte per second, in bytes per millisecond. */
const bytesPerMsPerMegabyte = 1000

/**
 * Decides the speeds of the links, disks and CPUs of one run. Each value comes from the first of these that has one:
 *
 * 1. The options that the test has passed to `simulateCluster`.
 * 2. The bottlenecks, which are the slow links and disks that the campaign `server` picks at random for a run.
 * 3. The default, which is a fast link or disk, and a CPU that needs no time.
 */
export class Speeds {
  private readonly options: SpeedOptions
  private readonly bottlenecks: readonly Bottleneck[]

  constructor(options: SpeedOptions, bottlenecks: readonly Bottleneck[]) {
    this.options = options
    this.bottlenecks = bottlenecks
  }

  ofLink(from: string, to: string): LinkSpeed {
    const isExact = this.options.latency !== undefined
    // Without an exact latency no floor is needed, because the network then adds its own latency.
    const latencyFloor = isExact ? latencyMin : 0

    const isAlwaysFast = from === to || [from, to].includes(scenarioHost)
    if (isAlwaysFast) return { latency: latencyFloor, isExact, bytesPerMs: Infinity }

    const slowLink = this.bottlenecks
      .filter((bottleneck) => bottleneck.type === 'link')
      .find((link) => link.between.includes(from) && link.between.includes(to))
    const latency = this.option('latency', from, to) ?? (slowLink?.roundTrip ?? 0) / 2
    const megabits = this.option('bandwidth', from, to) ?? slowLink?.megabits ?? Infinity
    return { latency: Math.max(latencyFloor, latency), isExact, bytesPerMs: bytesPerMsPerMegabit * megabits }
  }

  /** Returns a function that draws how many milliseconds one sync takes on this machine's disk. */
  ofDisk(name: string): (random: RandomState) => number {
    const exactMs = name === scenarioHost ? undefined : this.option('syncTime', name)

    let bottleneckMs = 0
    for (const bottleneck of this.bottlenecks)
      if (bottleneck.type === 'sync' && bottleneck.node === name) bottleneckMs += bottleneck.time

    return (random) => exactMs ?? between(random, 0.2, 3) + bottleneckMs
  }

  /** Returns how many bytes this machine's CPU handles in a millisecond. */
  ofCpu(name: string): number {
    const megabytes = name === scenarioHost ? undefined : this.option('cpuSpeed', name)
    return bytesPerMsPerMegabyte * (megabytes ?? Infinity)
  }

  /**
   * The option's value for these hosts, or undefined if it is not set. A function is called, and its result checked.
   */
  private option(name: keyof SpeedOptions, ...hosts: string[]): number | undefined {
    const given: number | ((...hosts: string[]) => number) | undefined = this.options[name]
    if (typeof given !== 'function') return given

    const value = given(...hosts)
    checkValue(`simulateCluster: the result of ${name}("${hosts.join('", "')}")`, value, valueRules[name])
    return value
  }
}
