import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { placeForSimulation } from '../../../../../packages/synod/src/libsql/storage/storage.ts'
import { Draws } from 'synod/internal/simulator'
import { keepTemporaryFilesIn } from '../../../../../packages/synod/src/sqlite/files/temporary-directory.ts'
import { Checks } from '../../checks.ts'
import { demandNoRepair } from '../../repairs.ts'
import { failureOf, type Failure, type Run } from '../../run.ts'
import { Timeline } from '../../timeline.ts'
import type { LibsqlCoverageGoal, LibsqlGuarantee } from '../guarantees.ts'
import type { LibsqlChecks } from '../history.ts'
import type { LibsqlPlan } from '../plan.ts'
import type { LibsqlReplicas } from '../trial.ts'
import type { TransitionPlan } from './plan.ts'
import { Scenarios } from './scenarios.ts'
import { SharedArchive } from './shared-archive.ts'

/** Runs a short plan. An import or a restore makes this thread's real disks fail, so no member may run there. */
export async function runTransition(
  plan: LibsqlPlan,
  transition: TransitionPlan,
  beat: (() => void) | undefined,
): Promise<Run<LibsqlGuarantee, LibsqlCoverageGoal>> {
  using resources = new DisposableStack()
  const place = placeForSimulation()
  const scratch = mkdtempSync(join(place, 'synod-'))
  resources.defer(() => rmSync(scratch, { recursive: true }))

  // SQLite has one such place for all threads. It would otherwise be a member's directory, which another run may remove.
  resources.defer(keepTemporaryFilesIn(place))

  const clusters: LibsqlReplicas[] = []
  const elapsed = (): number => clusters.reduce((sum, { now }) => sum + now, 0)
  const checks: LibsqlChecks = new Checks()
  const timeline = new Timeline(elapsed, beat)
  const archive = transition.hasArchive ? new SharedArchive(checks, timeline) : undefined
  const stream = new Draws(plan.seed).for('site')
  const scenarios = new Scenarios({
    plan,
    transition,
    stream,
    checks,
    timeline,
    archive,
    scratch,
    clusters,
    ledgers: [],
  })

  let failure: Failure | undefined
  try {
    await scenarios[transition.kind]()
    demandNoRepair(checks, timeline)
  } catch (error) {
    failure = failureOf(error, clusters.at(-1)?.fault)
  }
  return { duration: elapsed(), faults: timeline.faults, timeline: timeline.lines, checks, failure }
}
