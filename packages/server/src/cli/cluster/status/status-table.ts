import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { Member, StatusResponse } from '../../../proto/message-types.ts'
import { table } from '../../../terminal/output.ts'
import { size } from '../../../base/size.ts'
import { faultModelIn, reportLabel, whyNoStatus, type StatusReport } from './status-report.ts'

// The table that `synod status` prints.

/** Formats the table, which has one row for each report. */
export function statusTable(reports: readonly StatusReport[], members: readonly Member[]): string {
  const rows = reports.map((report) => reportRow(report, whyNoStatus(report, reports, members)))
  return table([columnsOf(reports), ...rows])
}

function columnsOf(reports: readonly StatusReport[]): string[] {
  // Engines have different words for a leader's period of office, such as Raft's "term" and PBFT's "view".
  const { terms: vocabulary } = faultModelIn(reports)
  const termHeading = vocabulary.term.toUpperCase()
  return ['MEMBER', 'ENDPOINT', 'ROLE', termHeading, 'APPLIED', 'REVISION', 'SIZE']
}

/** One row of the table. For a member without a status, `noStatusReason` takes the place of the role. */
function reportRow(report: StatusReport, noStatusReason: string): string[] {
  const { url: endpoint = '-', response } = report
  if (response === undefined) return [reportLabel(report), endpoint, noStatusReason, '-', '-', '-', '-']

  const { header, raftTerm, raftIndex, raftAppliedIndex, dbSize } = response
  // Shows how many of the committed entries are applied, such as "95 of 100" if the member lags.
  const applied = raftAppliedIndex === raftIndex ? String(raftIndex) : `${raftAppliedIndex} of ${raftIndex}`
  return [
    reportLabel(report),
    endpoint,
    roleOf(response),
    String(raftTerm),
    applied,
    String(header.revision),
    size(dbSize),
  ]
}

function roleOf({ header, leader, isLearner, engine }: StatusResponse): string {
  const { leader: leaderWord, follower: followerWord } = reportedFaultModel(engine).terms
  if (leader === header.memberId) return leaderWord
  // A member that knows no leader reports the ID 0.
  if (leader === 0n) return `no ${leaderWord}`
  return isLearner ? 'learner' : followerWord
}
