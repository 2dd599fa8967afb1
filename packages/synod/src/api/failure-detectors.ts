/**
 * Failure detectors to embed in other protocols. Each reports the processes that it suspects, and declares its
 * completeness and accuracy guarantees.
 *
 * This program shows that a detector cannot tell a crash from a partition. It withdraws the wrong suspicion, and keeps
 * the right one. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { DetectorProcess } from 'synod/failure-detectors'
 * import { ManualWorld } from 'synod/testing'
 *
 * const heartbeats = { intervalMin: 100, intervalMax: 120, timeout: 500, growth: 100, grace: 10 }
 * const world = new ManualWorld(['a', 'b', 'c'], (env, ids) => {
 *   return new DetectorProcess(env, ids, { kind: 'heartbeat', ...heartbeats })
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
 * To embed a detector in your own protocol, keep the result of `initialDetection` in its state, and call
 * `makeDetector`. Forward the detector's messages and timers to it, as `DetectorProcess` does.
 *
 * See protocols/failure-detectors/README.md for the algorithm.
 *
 * @module
 */
export { type AccrualOptions, type AccrualState } from '../protocols/failure-detectors/accrual.ts'
export { detectorCodec } from '../protocols/failure-detectors/codec.ts'
export { DetectorProcess } from '../protocols/failure-detectors/detector-process.ts'
export type {
  DetectorProcessEnvironment,
  DetectorProcessState,
} from '../protocols/failure-detectors/detector-process.ts'
export { initialDetectorState } from '../protocols/failure-detectors/detector.ts'
export type { DetectorClass, DetectorState, FailureDetector } from '../protocols/failure-detectors/detector.ts'
export { GossipDetector, type GossipOptions } from '../protocols/failure-detectors/gossip.ts'
export type { HeartbeatInterval } from '../protocols/failure-detectors/heartbeat-listener.ts'
export { initialHeartbeatState } from '../protocols/failure-detectors/heartbeat.ts'
export type { HeartbeatOptions, HeartbeatState } from '../protocols/failure-detectors/heartbeat.ts'
export { initialDetection, makeDetector } from '../protocols/failure-detectors/kinds.ts'
export type { Detection, DetectorOptions } from '../protocols/failure-detectors/kinds.ts'
export type { DetectorMessage, Life } from '../protocols/failure-detectors/messages.ts'
export { type PerfectOptions } from '../protocols/failure-detectors/perfect.ts'
export type { ArrivalOptions, Distribution } from '../protocols/failure-detectors/phi.ts'
export { RingDetector, type RingOptions, type RingState } from '../protocols/failure-detectors/ring.ts'
export { AccrualDetector, HeartbeatDetector, PerfectDetector } from './legacy/adapters/failure-detectors.ts'
export * from './legacy/failure-detectors.ts'
