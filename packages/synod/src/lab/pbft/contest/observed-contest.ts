import type { NodeId } from '../../../core/index.ts'
import type { ContestContext } from '../../../simulator/index.ts'
import type { Checks } from './checks.ts'
import type { Setup } from './conditions.ts'
import type { DecidedHistory } from './decided-history.ts'
import type { Evidence } from './evidence.ts'
import type { Replica } from './replica.ts'

/** What the referees know of a contest, and where they report. */
export interface ObservedContest {
  readonly conditions: Setup
  readonly context: ContestContext
  readonly checks: Checks
  readonly history: DecidedHistory
  readonly evidence: Evidence
  readonly replicas: ReadonlyMap<NodeId, Replica>
}
