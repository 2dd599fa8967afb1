import type { Milliseconds, NodeId, SubprotocolEnvironment } from '../../core/index.ts'
import type { Detection, DetectorMessage, FailureDetector } from '../failure-detectors/index.ts'

/**
 * Creates a node's failure detector. The algorithm's guarantees hold only if the detector is in the class that it
 * requires: ◊S for `ChandraToueg`, and S for `StrongConsensus`.
 */
export type DetectorMaker = (
  env: SubprotocolEnvironment<DetectorMessage>,
  nodes: readonly NodeId[],
  currentState: () => Detection,
) => FailureDetector

/** Options for `ChandraToueg` and `StrongConsensus`. */
export interface ChandraTouegOptions {
  readonly detector: DetectorMaker
  /** Minimum wait before resending a message, in milliseconds. The wait is random, up to `againMax`. */
  readonly againMin: Milliseconds
  /** Maximum wait before resending a message, in milliseconds. */
  readonly againMax: Milliseconds
}
