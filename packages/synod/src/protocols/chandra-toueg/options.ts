import type { Milliseconds, NodeId, SubprotocolEnvironment } from '../../core/index.ts'
import type { Detection, DetectorMessage, FailureDetector } from '../failure-detectors/index.ts'

/**
 * Creates a node's failure detector. Both algorithms need every crashed node to be suspected in the end. In addition,
 * `StrongConsensus` needs some correct node that is never suspected (class S). For `ChandraToueg`, that has to hold
 * only from some point on (class ◊S).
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
