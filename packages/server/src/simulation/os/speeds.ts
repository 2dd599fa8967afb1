import { aPositiveNumber, checkValue } from 'synod/internal/core'
import type { RandomState, Rule, Rules } from 'synod/internal/core'
import { between } from 'synod/internal/simulator'
import type { Bottleneck } from 'synod/internal/simulator'

/** The machine on which the scenario itself runs. Random faults and slow links spare it. */
export const scenarioHost = 'test'

/** The speeds of links and disks. Each is one number for all, or a function of the names of members and processes. */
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
}

/** One direction of the link between two machines. */
export interface LinkSpeed {
  /** The one-way delay, in milliseconds. */
  readonly latency: number
  /** Whether `latency` replaces the network's random latency. Otherwise the two add up. */
  readonly isExact: boolean
  readonly bytesPerMs: number
}

const aTime: Rule = {
  expected: 'a finite number of milliseconds, 0 or greater',
  accepts: (value) => Number.isFinite(value) && Number(value) >= 0,
}
const valueRules: Rules<SpeedOptions> = { latency: aTime, bandwidth: aPositiveNumber, syncTime: aTime }

function orFunction({ expected, accepts }: Rule): Rule {
  return { expected: `${expected}, or a function`, accepts: (value) => typeof value === 'function' || accepts(value) }
}

export const speedRules: Rules<SpeedOptions> = {
  latency: orFunction(valueRules.latency),
  bandwidth: orFunction(valueRules.bandwidth),
  syncTime: orFunction(valueRules.syncTime),
}

/** Every packet takes some time, or a loop of calls would stop the clock. */
const latencyMin = 0.005
/** One megabit per second, in bytes per millisecond. */
const bytesPerMsPerMegabit = 125

/**
 * The speeds of the links and disks of one run. They come from the options of `simulateCluster`, or from the
 * bottlenecks, the slow links and disks that `synod simulate server` draws for a seed. An option takes precedence.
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
    const latencyFloor = isExact ? latencyMin : 0
    if (from === to || [from, to].includes(scenarioHost))
      return { latency: latencyFloor, isExact, bytesPerMs: Infinity }

    const planned = this.bottlenecks
      .filter((bottleneck) => bottleneck.type === 'link')
      .find((link) => link.between.includes(from) && link.between.includes(to))
    const latency = this.option('latency', from, to) ?? (planned?.roundTrip ?? 0) / 2
    const megabits = this.option('bandwidth', from, to) ?? planned?.megabits ?? Infinity
    return { latency: Math.max(latencyFloor, latency), isExact, bytesPerMs: bytesPerMsPerMegabit * megabits }
  }

  /** Returns the function that draws the duration of a sync. */
  ofDisk(name: string): (random: RandomState) => number {
    const exact = name === scenarioHost ? undefined : this.option('syncTime', name)

    let extra = 0
    for (const bottleneck of this.bottlenecks)
      if (bottleneck.type === 'sync' && bottleneck.node === name) extra += bottleneck.time

    return (random) => exact ?? between(random, 0.2, 3) + extra
  }

  /** The option's value for these hosts, or undefined if it is not set. */
  private option(name: keyof SpeedOptions, ...hosts: string[]): number | undefined {
    const given: number | ((...hosts: string[]) => number) | undefined = this.options[name]
    if (typeof given !== 'function') return given

    const value = given(...hosts)
    checkValue(`simulateCluster: the result of ${name}("${hosts.join('", "')}")`, value, valueRules[name])
    return value
  }
}
