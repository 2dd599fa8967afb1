/**
 * Describes a failure to the reader who must find its cause.
 *
 * @module
 */
import type { Difference, Failure } from './compare.ts'
import { describeValue } from './outcome.ts'
import { memberNames, memberOf, usesUrl, type Call, type Round, type Statement } from './scenario.ts'

/** Lists at most the last `roundsMax` rounds, and then the difference. */
export function describeFailure({ scenario, difference }: Failure, roundsMax: number): string {
  const rounds = scenario.map((round, index) => [`round ${index + 1}`, ...indented(linesOfRound(round))])
  return [...rounds.slice(-roundsMax).flat(), '', ...linesOfDifference(difference)].join('\n')
}

function linesOfDifference(difference: Difference): string[] {
  if (difference.type === 'breakdown') return [difference.message]

  const { client, call, expected, actual } = difference
  const lines = [`${nameOf(client)} gets another outcome than on a file:`, ...indented(linesOfCall(call))]

  for (let index = 0; index < Math.max(expected.length, actual.length); index++) {
    if (expected[index] === actual[index]) continue
    lines.push(`outcome ${index}`, `  file:  ${expected[index] ?? 'none'}`, `  Synod: ${actual[index] ?? 'none'}`)
  }
  return lines
}

function linesOfRound({ bursts, report, handover }: Round): string[] {
  const lines: string[] = []

  if (handover !== undefined)
    lines.push(`${memberNames[handover.member]} becomes the leader ${handover.isAwaited ? 'first' : 'meanwhile'}`)
  if (report !== undefined)
    lines.push(`${nameOf(report.client)} reads the earlier state`, ...indented(report.statements.map(lineOf)))

  for (const { client, reconnects, calls } of bursts)
    lines.push(`${nameOf(client)}${reconnects ? ', after reconnect()' : ''}`, ...indented(calls.flatMap(linesOfCall)))
  return lines
}

function linesOfCall(call: Call): string[] {
  const lines = call.statements.map(lineOf)
  if (call.type === 'execute') return lines

  const title = call.type === 'transaction' ? `transaction (${call.mode}, ${call.ending})` : call.type
  return [title, ...indented(lines)]
}

function lineOf({ sql, args = [] }: Statement): string {
  return args.length === 0 ? sql : `${sql} -- ${args.map(describeValue).join(', ')}`
}

function nameOf(client: number): string {
  return usesUrl(client) ? `client ${client} at the URL` : `client ${client} on ${memberNames[memberOf(client)]}`
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`)
}
