/**
 * Failure detectors to embed in other protocols. Each reports the processes that it suspects, and declares its
 * completeness and accuracy guarantees.
 *
 * ```ts
 * class Mine {
 *   state = { detection: initialDetection('heartbeat'), … }
 *   detector = makeDetector(subprotocolEnvironment(env, 'detector', (message) => ({ type: 'detector', message })), nodes, options, () => this.state.detection)
 *   start() { this.detector.start(incarnation) }
 *   // forward the detector's messages and timers to it, then check: if (this.detector.suspects(coordinator)) …
 * }
 * ```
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
