import type { Milliseconds } from '../../core/index.ts'
import type { DetectorOptions } from '../../protocols/failure-detectors/index.ts'
import type { AsJson } from '../simulation/as-json.ts'

// The failure detectors that simulated runs choose from, with their timing.

/** The detector of a run. */
export interface DetectorSettings {
  /** The name in the measurements. */
  readonly name: string
  readonly options: DetectorOptions
}

/** The time scale of a run's faults and of the detectors' timing. */
export const pace: Milliseconds = 1000
/** The time between two heartbeats. */
const heartbeatInterval = { intervalMin: pace / 20, intervalMax: pace / 10 }
/**
 * The accrual detector turns a silence into a level of suspicion, φ, based on the last `samples` intervals between
 * heartbeats. Until it has any, it assumes the `expected` interval, whose 77 ms are near the middle of the range
 * above. It assumes a standard deviation of at least `deviationMin`, and computes φ every `lookEvery` milliseconds.
 */
const accrualOptions = { expected: pace / 13, samples: 100, deviationMin: pace / 100, lookEvery: pace / 50 }
const timeouts: readonly Milliseconds[] = [150, 300, 600, 1200]
/** The values of φ at which the accrual detector suspects a process. */
const thresholds: readonly number[] = [1, 3, 8, 12]

/** The detectors that are compared, each with several timeouts. */
export const detectorSettings: readonly AsJson<DetectorSettings>[] = [
  ...timeouts.flatMap((timeout): AsJson<DetectorSettings>[] => {
    // The timeout rises by `growth` after each false suspicion. `grace` is a short last wait before a suspicion.
    const timing = { ...heartbeatInterval, timeout, growth: timeout / 4, grace: pace / 100 }
    const gossip = { gossipMin: heartbeatInterval.intervalMin, gossipMax: heartbeatInterval.intervalMax }
    return [
      { name: `heartbeat ${timeout} ms`, options: { kind: 'heartbeat', ...timing } },
      { name: `ring ${timeout} ms`, options: { kind: 'ring', ...timing } },
      { name: `gossip ${timeout} ms`, options: { kind: 'gossip', ...timing, ...gossip } },
    ]
  }),
  ...thresholds.flatMap((threshold): AsJson<DetectorSettings>[] =>
    (['normal', 'exponential'] as const).map((distribution) => ({
      name: `φ ${distribution} ${threshold}`,
      options: { kind: 'accrual', ...heartbeatInterval, ...accrualOptions, threshold, distribution },
    })),
  ),
]

/**
 * The perfect detector suspects a process whose heartbeat is more than `delayMax` late, and must never be wrong. Before
 * its liveness check, the simulator cuts all links for 4 × `pace`, so `delayMax` must be longer than that.
 */
export const perfectOptions: AsJson<DetectorOptions> = { kind: 'perfect', ...heartbeatInterval, delayMax: 6 * pace }
