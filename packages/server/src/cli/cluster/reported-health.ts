import { printable } from 'synod/internal/core'
import { conditions, type Condition } from 'synod/internal/member'
import type { Member } from '../../proto/message-types.ts'
import { ownProblem, titleOfMember, type MemberStatus } from './member-status.ts'

// Works out how many more failures a cluster tolerates, for `synod status` and `synod doctor`.

export interface ReportedHealth {
  /** How many more voters may fail before writes stop. Negative if writes have stopped. */
  readonly tolerance: number
  /**
   * The voters whose condition is unknown, because their release predates conditions and they returned no status. The
   * tolerance assumes that they are healthy.
   */
  readonly unknown: readonly string[]
  /** A sentence for each voter that is not healthy. Learners do not affect the tolerance. */
  readonly reasons: readonly string[]
}

/**
 * Works out the cluster's health from the members' reports.
 *
 * Each member reports a "condition" for every member, such as `healthy` or `unreachable`, and the resulting tolerance.
 * One member's report may be wrong, because that member is cut off or Byzantine, so the report with the median
 * tolerance is used. Returns undefined if nobody reports conditions, as with etcd and with older Synod releases.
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

  let { tolerance } = medianResponse
  const unknown: string[] = []
  const reasons: string[] = []
  for (const { id, condition } of medianResponse.conditions) {
    const isLearner = members.some((member) => member.id === id && member.isLearner)
    if (condition === 'healthy' || isLearner) continue

    const title = printable(titleOfMember(id, members))
    if (condition !== 'unknown') {
      reasons.push(`${title} ${conditionText(condition)}`)
      continue
    }

    // The condition is unknown if the member runs an older release, which does not tell its peers how it is. The
    // reported tolerance then counts it as healthy. But the member does tell clients, so look at its own status.
    const selfReport = statuses.find(({ response }) => response?.header.memberId === id)?.response
    if (selfReport === undefined) {
      unknown.push(title)
    } else if (ownProblem(selfReport) !== undefined) {
      // The member may still be voting. So stop at 0, because a negative tolerance would claim an outage.
      if (tolerance > 0) tolerance--
      reasons.push(`${title} is not ready`)
    }
  }

  return { tolerance, unknown: unknown.toSorted(), reasons: reasons.toSorted() }
}

function conditionText(condition: string): string {
  return isCondition(condition) ? conditions[condition].text : `has the condition ${printable(condition)}`
}

/** Whether this release knows the condition. A later release may report new ones. */
function isCondition(text: string): text is Condition {
  return Object.hasOwn(conditions, text)
}
