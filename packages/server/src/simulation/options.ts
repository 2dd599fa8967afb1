import { defaultEngine } from 'synod/internal/assembly/names'
import type { EngineName } from 'synod/internal/assembly/names'
import { anArray, anIntegerFrom, checkOptions, oneOf } from 'synod/internal/core'
import type { Rules } from 'synod/internal/core'
import { checkFaultType, defaultFaultTypes } from './faults.ts'
import type { FaultType } from './fault-types.ts'
import { memberConfigs, simulatedEngines } from './member-configs.ts'
import { speedRules } from './os/speeds.ts'
import type { SpeedOptions } from './os/speeds.ts'
import type { Setup } from './run.ts'

/** Options for `simulateCluster`. */
export interface SimulateClusterOptions extends SpeedOptions {
  /** The number of members. Use 0 if the scenario runs only `replicate()`. Default: 3. */
  readonly members?: number
  /**
   * The members' consensus engine: `raft` or `multi-paxos`. For PBFT, run `replicate()` in processes that are named
   * after loopback addresses, because TLS is not simulated. Default: `raft`.
   */
  readonly engine?: EngineName
  /** The number of consecutive seeds to run. Default: 20, or 1 if `seed` is given. */
  readonly seeds?: number
  /** The first seed. Default: 1. */
  readonly seed?: number
  /**
   * Replays `seed` once, with only the random faults that have these numbers. A failure's message lists the numbers to
   * use. `seeds` then has no effect.
   */
  readonly onlyFaults?: readonly number[]
  /**
   * The types of random faults. With an empty list there are only scripted faults. Default: all types except
   * `clock-jump`, `compaction`, `replace-member` and `restore`.
   */
  readonly faults?: readonly FaultType[]
  /** Types of random faults in addition to `faults`, such as those that are off by default. */
  readonly extraFaults?: readonly FaultType[]
  /** With `full`, a failure's timeline shows every call. Default: `folded`. */
  readonly timeline?: 'folded' | 'full'
  /** A seed fails if its scenario takes longer than this, in milliseconds of simulated time. Default: 600,000. */
  readonly timeLimit?: number
  /** Stops the simulation, which then rejects with an `AbortError` that names the seed. */
  readonly signal?: AbortSignal
  /**
   * A test with several seeds runs its first seed twice, and every fiftieth after it. This says how a difference
   * between the two runs is reported. With `off`, no passing seed is repeated. Default: `warn`.
   */
  readonly determinism?: 'warn' | 'fail' | 'off'
}

const defaultMembers = 3

/** For each option, which values are valid. JavaScript callers have no compiler to check that. */
const rules: Rules<SimulateClusterOptions> = {
  members: anIntegerFrom(0),
  engine: oneOf(...simulatedEngines),
  seeds: anIntegerFrom(1),
  seed: anIntegerFrom(0),
  onlyFaults: {
    expected: 'an array of fault numbers',
    accepts: (value) => Array.isArray(value) && value.every(anIntegerFrom(0).accepts),
  },
  faults: { ...anArray, expected: 'an array of fault types' },
  extraFaults: { ...anArray, expected: 'an array of fault types' },
  timeline: oneOf('folded', 'full'),
  timeLimit: anIntegerFrom(1),
  signal: { expected: 'an AbortSignal', accepts: (value) => value instanceof AbortSignal },
  determinism: oneOf('warn', 'fail', 'off'),
  ...speedRules,
}

/** Checks the options of `simulateCluster`. If one is invalid, throws a `TypeError` that says what to change. */
export function checkSimulateOptions(options: SimulateClusterOptions): void {
  checkOptions('simulateCluster', options, rules)

  if (options.onlyFaults !== undefined && options.seed === undefined)
    throw new TypeError('onlyFaults needs the seed that the faults belong to')
  for (const type of randomFaultTypes(options)) checkFaultType(type, options.members ?? defaultMembers)
}

/** The types of random faults that the options ask for. */
export function randomFaultTypes({
  faults = defaultFaultTypes,
  extraFaults = [],
}: SimulateClusterOptions): FaultType[] {
  return [...faults, ...extraFaults]
}

/** Turns the options of `simulateCluster` into what all of its seeds have in common, with the defaults filled in. */
export function setupOf(options: SimulateClusterOptions, scenario: Setup['scenario']): Setup {
  const { members = defaultMembers, engine = defaultEngine, timeLimit = 600_000, signal } = options
  const hasFullTimeline = options.timeline === 'full'

  return {
    configs: memberConfigs(members, engine),
    faults: randomFaultTypes(options),
    // The options include the `SpeedOptions`.
    speeds: options,
    timeLimit,
    hasFullTimeline,
    signal,
    scenario,
  }
}
