import type { Clocked, NodeId, SubprotocolEnvironment } from '../../core/index.ts'
import { AccrualDetector, initialAccrualState, type AccrualOptions, type AccrualState } from './accrual.ts'
import { initialDetectorState, type DetectorClass, type DetectorState, type FailureDetector } from './detector.ts'
import { GossipDetector, type GossipOptions } from './gossip.ts'
import { HeartbeatDetector, initialHeartbeatState, type HeartbeatOptions, type HeartbeatState } from './heartbeat.ts'
import type { DetectorMessage } from './messages.ts'
import { PerfectDetector, type PerfectOptions } from './perfect.ts'
import { initialRingState, RingDetector, type RingOptions, type RingState } from './ring.ts'

/** Selects a detector for `makeDetector`, with its options. `gossip` is a `GossipDetector` over a `RingDetector`. */
export type DetectorOptions =
  | ({ readonly kind: 'heartbeat' } & HeartbeatOptions)
  | ({ readonly kind: 'accrual' } & AccrualOptions)
  | ({ readonly kind: 'perfect' } & PerfectOptions)
  | ({ readonly kind: 'ring' } & RingOptions)
  | ({ readonly kind: 'gossip' } & RingOptions & GossipOptions)

export type DetectorKind = DetectorOptions['kind']

/** What each detector guarantees, and under which assumptions. */
export const promises: Readonly<Record<DetectorKind, DetectorClass>> = {
  heartbeat: HeartbeatDetector.promises,
  accrual: AccrualDetector.promises,
  perfect: PerfectDetector.promises,
  ring: RingDetector.promises,
  gossip: GossipDetector.promises,
}

/** The state of a detector created by `makeDetector`. Store it in the outer protocol's state. */
export interface Detection {
  /** The state of the detector whose suspicions the protocol sees. */
  readonly output: DetectorState
  /** The state of the ring detector that a `gossip` detector wraps. The other kinds leave it unused. */
  readonly inner: DetectorState
}

const initialStates: Readonly<Record<DetectorKind, DetectorState>> = {
  heartbeat: initialHeartbeatState,
  accrual: initialAccrualState,
  perfect: initialDetectorState,
  ring: initialRingState,
  gossip: initialDetectorState,
}

/** Returns the initial state for a detector that `makeDetector` creates. */
export function initialDetection(kind: DetectorKind): Detection {
  return { output: { ...initialStates[kind] }, inner: { ...initialRingState } }
}

/**
 * Creates the failure detector that `options.kind` selects. `currentState` must return the `Detection` object, created
 * by `initialDetection`, from the outer protocol's current state.
 */
export function makeDetector(
  env: SubprotocolEnvironment<DetectorMessage> & Clocked,
  nodes: readonly NodeId[],
  options: DetectorOptions,
  currentState: () => Detection,
): FailureDetector {
  // `initialDetection` has created the state for this same kind, which makes the casts safe.
  switch (options.kind) {
    case 'heartbeat':
      return new HeartbeatDetector(env, nodes, options, () => currentState().output as HeartbeatState)
    case 'accrual':
      return new AccrualDetector(env, nodes, options, () => currentState().output as AccrualState)
    case 'perfect':
      return new PerfectDetector(env, nodes, options, () => currentState().output)
    case 'ring':
      return new RingDetector(env, nodes, options, () => currentState().output as RingState)
    case 'gossip': {
      const ring = new RingDetector(env, nodes, options, () => currentState().inner as RingState)
      return new GossipDetector(env, nodes, ring, options, () => currentState().output)
    }
  }
}
