import { printable } from 'synod/internal/core'
import { conditions, type Condition } from 'synod/internal/member'
import type { Member } from '../../proto/message-types.ts'
import { titleOfMember, type MemberStatus } from './member-status.ts'

// Works out how many more failures a cluster tolerates, for `synod status` and `synod doctor`.

export interface ReportedHealth {
  /** How many more voters may fail before writes stop. Negative if writes have stopped. */
  readonly tolerance: number
  /** A sentence for each voter that is not healthy. Learners do not affect the tolerance. */
  readonly reasons: readonly string[]
}

/**
 * Works out the cluster's health from the members' reports.
 *
 * Each member reports a "condition" for every member, such as `healthy` or `unreachable`, and the resulting tolerance.
 * One member's report may be wrong, because that member is cut off or Byzantine, so the report with the median
 * tolerance is used. Returns undefined if nobody reports conditions, as with etcd.
 */
export function reportedHealth(
  statuses: readonly MemberStatus[],
  members: readonly Member[],
): ReportedHealth | undefined {
  const reportsByTolerance = statuses
    .flatMap(({ response }) => response ?? [])
    .filter((report) => report.conditions.length > 0)
    .toSorted((a, b) => a.tolerance - b.tolerance)
  const medianResponse = reportsByTolerance[Math.floor(reportsByTolerance.length / 2)]
  if (medianResponse === undefined) return undefined

  const isLearner = (id: bigint): boolean => members.some((member) => member.id === id && member.isLearner)
  const reasons = medianResponse.conditions
    .filter(({ id, condition }) => condition !== 'healthy' && !isLearner(id))
    .map(({ id, condition }) => `${printable(titleOfMember(id, members))} ${conditionText(condition)}`)

  return { tolerance: medianResponse.tolerance, reasons: reasons.toSorted() }
}

function conditionText(condition: string): string {
  return isCondition(condition) ? conditions[condition].text : `has the condition ${printable(condition)}`
}

/** Whether this release knows the condition. A later release may report new ones. */
function isCondition(text: string): text is Condition {
  return Object.hasOwn(conditions, text)
}
