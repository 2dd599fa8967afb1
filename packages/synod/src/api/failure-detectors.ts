/**
 * Failure detectors to embed in other protocols. A failure detector tells a process which other processes it
 * _suspects_ of having crashed. Each detector declares two guarantees: its _completeness_ (which crashes it notices)
 * and its _accuracy_ (which mistakes it avoids).
 *
 * A detector cannot tell a crashed process from an unreachable one. In the following program, process a suspects both
 * kinds at first, and corrects its mistake when the network heals. Save the program as `example.mjs`, and run
 * `node example.mjs`.
 *
 * ```ts
 * import { DetectorProcess } from 'synod/failure-detectors'
 * import { ManualWorld } from 'synod/testing'
 *
 * // All times are in milliseconds.
 * const timing = {
 *   intervalMin: 100, // Send a heartbeat every 100 to 120 ms.
 *   intervalMax: 120,
 *   timeout: 500, // Suspect a process that is silent for this long.
 *   growth: 100, // After a wrong suspicion, lengthen that process's timeout by this much.
 *   grace: 10, // Before suspecting, allow this long to handle messages that have already arrived.
 * }
 *
 * // A `ManualWorld` is a simulated network. A `DetectorProcess` is a node that runs only a detector.
 * const world = new ManualWorld(['a', 'b', 'c'], (env, ids) => {
 *   return new DetectorProcess(env, ids, { kind: 'heartbeat', ...timing })
 * })
 * const { detector } = world.node('a')
 *
 * world.crash('b')
 * world.partition(['a'], ['c'])
 * world.runFor(1000)
 * console.log(`during the partition, a suspects ${detector.suspected.join(' and ')}`)
 *
 * world.heal()
 * world.runFor(1000)
 * console.log(`afterwards, a suspects ${detector.suspected.join(' and ')}`)
 *
 * // Prints:
 * // during the partition, a suspects b and c
 * // afterwards, a suspects b
 * ```
 *
 * To use a detector in your own protocol, follow the example of `DetectorProcess`:
 *
 * 1. Call `initialDetection` to create the detector's state, and keep the result in your protocol's state.
 * 2. Call `makeDetector` to create the detector.
 * 3. Pass the detector's messages and timeouts on to it.
 *
 * protocols/failure-detectors/README.md explains the algorithms.
 *
 * @module
 */
export { AccrualDetector, type AccrualOptions, type AccrualState } from '../protocols/failure-detectors/accrual.ts'
export { detectorCodec } from '../protocols/failure-detectors/codec.ts'
export {
  DetectorProcess,
  type DetectorProcessEnvironment,
  type DetectorProcessState,
} from '../protocols/failure-detectors/detector-process.ts'
export {
  initialDetectorState,
  type DetectorState,
  type FailureDetector,
} from '../protocols/failure-detectors/detector.ts'
export { GossipDetector, type GossipOptions } from '../protocols/failure-detectors/gossip.ts'
export {
  HeartbeatDetector,
  initialHeartbeatState,
  type HeartbeatOptions,
  type HeartbeatState,
} from '../protocols/failure-detectors/heartbeat.ts'
export {
  initialDetection,
  makeDetector,
  type Detection,
  type DetectorOptions,
} from '../protocols/failure-detectors/kinds.ts'
export type { DetectorMessage, Life } from '../protocols/failure-detectors/messages.ts'
export { PerfectDetector, type PerfectOptions } from '../protocols/failure-detectors/perfect.ts'
export { RingDetector, type RingOptions, type RingState } from '../protocols/failure-detectors/ring.ts'
