/**
 * Failure detectors for embedding in other protocols. Each reports the processes that it suspects, and states its
 * completeness and accuracy.
 *
 * @module
 */
export type { AccrualState } from './accrual.ts'
export { detectorCodec, readDetectorMessage, writeDetectorMessage } from './codec.ts'
export type { DetectorState, FailureDetector } from './detector.ts'
export { GossipDetector } from './gossip.ts'
export { HeartbeatDetector } from './heartbeat.ts'
export type { HeartbeatState } from './heartbeat.ts'
export type { HeartbeatInterval } from './heartbeat-listener.ts'
export { detectorInvariants } from './invariants.ts'
export { initialDetection, promises } from './kinds.ts'
export type { Detection, DetectorOptions } from './kinds.ts'
export type { DetectorMessage, Life } from './messages.ts'
export { PerfectDetector } from './perfect.ts'
export { arrived, later, noArrivals, phi } from './phi.ts'
export type { ArrivalOptions, Arrivals } from './phi.ts'
export { RingDetector } from './ring.ts'
export type { RingState } from './ring.ts'
export { DetectorProcess } from './detector-process.ts'
export type { DetectorProcessEnvironment, DetectorProcessState } from './detector-process.ts'
