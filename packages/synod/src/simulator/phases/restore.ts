import { declareCheck, type Check, type CheckContext } from '../check.ts'
import type { Restore } from '../plan/faults.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { WorldOptions } from '../world.ts'

// A _restore_ is the last phase of some runs: most voters lose records, and the operator lets the cluster recover. That
// may lose acknowledged writes, which every other check forbids. So the subject runs it on a separate cluster.

export interface RestoreChecks {
  /** The cluster accepts writes again, unless it has a reason to refuse the recovery. */
  readonly continues: Check
  /** The recovered state is one that the cluster once had, and is as new as the disks allow. */
  readonly keepsPrefix: Check
  /** Damaged voters do not let the cluster continue from a voter that merely lagged. */
  readonly losesNothingToDamage: Check
  /** A disaster recovery from a single volume yields a state that the cluster once had. */
  readonly salvagesPrefix: Check
  /** A member whose history has forked from the cluster's does not continue it with the cluster's entries. */
  readonly keepsForksApart: Check
  /** No member is stopped or ignored as forked if it agrees with a quorum. */
  readonly haltsOnlyIfForked: Check
}

/** What a subject needs to run a restore. */
export interface RestoreContext {
  readonly restore: Restore
  readonly checks: RestoreChecks
  readonly log: WorldOptions<SimulatedNode>['log']
  /** Call this regularly, so that the run is not mistaken for a hang. */
  beat(): void
}

export function declareRestoreChecks(context: CheckContext): RestoreChecks {
  return {
    continues: declareCheck(context, 'a restored cluster continues'),
    keepsPrefix: declareCheck(context, 'a recovery keeps a prefix of the history'),
    losesNothingToDamage: declareCheck(context, 'damaged voters elect no stale one'),
    salvagesPrefix: declareCheck(context, 'a salvage keeps a prefix of the history'),
    keepsForksApart: declareCheck(context, 'no member mixes forked histories'),
    haltsOnlyIfForked: declareCheck(context, 'only a forked member halts as forked'),
  }
}
