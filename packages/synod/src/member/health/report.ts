import { Malformed, readOptional, writeOptional } from '../../core/index.ts'
import type { Index, NodeId, Reader, Writer } from '../../core/index.ts'
import { reportedConditions, type ReportedCondition } from './condition.ts'

/** What a member reports about itself as a possible leader. */
export interface Candidacy {
  /** Leadership moves to the healthy voter with the highest priority. */
  readonly priority: number
  /**
   * The member asks not to be made the leader, for example because it cannot save snapshots. Its priority is ignored.
   */
  readonly declines: boolean
  /**
   * The member gave up leadership, or is about to, because an operator asked it to. That does not count as a failure.
   */
  readonly wasAskedToTransfer: boolean
}

/** What a member reports to its peers about itself, in response to a health query or when its condition changes. */
export interface HealthReport {
  /**
   * Says which query this report answers:
   *
   * - undefined: none. The member sent the report unasked.
   * - 0: a routine query.
   * - Any other number: the _survey_ with that ID, which is a stricter query that also tests the member's disk.
   */
  readonly survey: number | undefined
  readonly condition: ReportedCondition
  /** The index of the last log entry that the sender has applied. */
  readonly applied: Index
  /** The size of the sender's data, if its host reports one. */
  readonly sizeBytes: number | undefined
  /** The members that have stopped responding to the sender. */
  readonly silent: readonly NodeId[]
  readonly candidacy: Candidacy
}

export function writeHealthReport(report: HealthReport, out: Writer): void {
  writeOptional(report.survey, (survey) => out.u53(survey), out)
  out.u8(reportedConditions.indexOf(report.condition))
  out.u53(report.applied)
  writeOptional(report.sizeBytes, (size) => out.u53(size), out)
  out.nodes(report.silent)
  out.u53(report.candidacy.priority)
  out.flag(report.candidacy.declines)
  out.flag(report.candidacy.wasAskedToTransfer)
}

export function readHealthReport(input: Reader): HealthReport {
  const survey = readOptional(input, () => input.u53())
  const condition = reportedConditions[input.u8()]
  if (condition === undefined) throw new Malformed('a health report without a known condition')

  return {
    survey,
    condition,
    applied: input.u53(),
    sizeBytes: readOptional(input, () => input.u53()),
    silent: input.nodes(),
    candidacy: { priority: input.u53(), declines: input.flag(), wasAskedToTransfer: input.flag() },
  }
}
