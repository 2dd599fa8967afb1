// Describes the lineages of an archive, for `synod replicate archive list` and `verify`.

import { aliveIn, conditionText, timeText } from 'synod/internal/replicate/archive/restore'
import type { Lineage, Point, Survey, Verification } from 'synod/internal/replicate/archive/restore'
import { size } from '../../base/size.ts'
import { table } from '../../terminal/output.ts'

/** Only `verify` replays the log, so the report of `list` has nothing but `problems`. */
export interface LineageReport extends Partial<Verification> {
  readonly lineage: Lineage
  readonly survey: Survey
  readonly problems: readonly string[]
  /** Why `verify` finds that recent writes may not be restorable. */
  readonly shortfall?: string | undefined
}

/** JSON has null where there is no point. */
export function pointJson(point: Point | undefined): { time: string; index: number } | null {
  return point === undefined ? null : { time: timeText(point.time), index: point.index }
}

export function lineageJson({ lineage, survey, problems, shortfall, notReplayed }: LineageReport): object {
  return {
    name: survey.lineage,
    bytes: survey.bytes,
    parent: lineage.parting === undefined ? null : { name: lineage.parting.parent, index: lineage.parting.index },
    supersededBy: lineage.supersededBy ?? null,
    lastWritten: pointJson(lineage.end),
    ranges: survey.ranges.map(({ from, to }) => ({ from: pointJson(from), to: pointJson(to) })),
    gaps: survey.gaps.map(({ after, before, damage }) => ({
      after: pointJson(after),
      before: pointJson(before),
      damage: damage ?? null,
    })),
    problems,
    shortfall,
    notReplayed,
  }
}

export function reportsText(reports: readonly LineageReport[], summary: string | undefined): string {
  const { length: aliveCount } = aliveIn(reports.map(({ lineage }) => lineage))
  const choice = aliveCount > 1 ? `${aliveCount} lineages are alive, so a restore must name one` : undefined

  const paragraphs = [...reports.map(lineageText), choice, summary]
  return paragraphs.filter((paragraph) => paragraph !== undefined).join('\n\n')
}

function lineageText({ lineage, survey, problems, shortfall, notReplayed = [] }: LineageReport): string {
  const rows: string[][] = []
  for (const [at, { from, to }] of survey.ranges.entries()) {
    const previous = survey.ranges[at - 1]
    if (previous !== undefined) rows.push(['  gap', timeText(previous.to.time), 'to', timeText(from.time)])
    rows.push(['  restorable', timeText(from.time), 'to', timeText(to.time), `(indexes ${from.index} to ${to.index})`])
  }

  const { parting } = lineage
  const lines = [`Lineage ${survey.lineage} (${size(survey.bytes)}), ${conditionText(lineage)}`]
  if (parting !== undefined) lines.push(`  continues ${parting.parent} from its index ${parting.index}`)
  lines.push(rows.length === 0 ? '  nothing can be restored' : table(rows))
  if (shortfall !== undefined) lines.push(`  incomplete: ${shortfall}`)
  else if (problems.length === 0 && survey.unreachableEnd !== undefined) lines.push(`  note: ${survey.unreachableEnd}`)
  for (const reason of notReplayed) lines.push(`  not replayed: ${reason}`)
  return [...lines, ...problems.map((problem) => `  damaged: ${problem}`)].join('\n')
}
