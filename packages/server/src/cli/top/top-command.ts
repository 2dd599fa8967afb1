import { printable } from 'synod/internal/core'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { rpc } from '../../proto/codec.ts'
import type { Client } from '../client.ts'
import { askTarget, targetsOf, titleOf } from '../cluster/targets.ts'
import type { Target, TargetOptions } from '../cluster/targets.ts'
import { withLocalClient } from '../local-client.ts'
import { printJson, printLine, printWarning } from '../../terminal/output.ts'
import { clusterLoad } from './cluster-load.ts'
import type { Measure } from './cluster-load.ts'
import { asJson, asText, type Report } from './top-report.ts'

export interface TopOptions extends TargetOptions {
  readonly sort?: Measure
  /** The number of rows in each table. */
  readonly limit: number
  /** The report covers at least this many of the last seconds. */
  readonly seconds: number
}

/** `synod top`: prints the heaviest sources of load on the members, and the prefixes that store the most data. */
export async function top(options: TopOptions): Promise<number> {
  const { reports, failures } = await withLocalClient(options, async (client) =>
    askMembers(client, await targetsOf(client, options), options.seconds),
  )
  const [firstReport] = reports
  if (firstReport === undefined) throw new CommandError(failures.join('\n'))

  const load = clusterLoad(reports, options.sort, options.limit)
  // Only the first member that responded has counted the stored data.
  const storedData = {
    stored: firstReport.stored.toSorted((a, b) => b.bytes - a.bytes).slice(0, options.limit),
    storedRevision: firstReport.storedRevision,
  }

  if (options.json === true) {
    printJson(asJson(reports, load, storedData))
  } else {
    printLine(asText(reports, load, storedData, options))
  }

  for (const failure of failures) printWarning(`a member's load is not included: ${failure}`)
  return failures.length === 0 ? exitCodes.ok : exitCodes.failed
}

/** Asks each target, which is an endpoint or a member, for its load. Returns an error message for each that fails. */
async function askMembers(
  client: Client,
  targets: readonly Target[],
  seconds: number,
): Promise<{ reports: Report[]; failures: string[] }> {
  const reports: Report[] = []
  const failures: string[] = []
  const collectFrom = async (target: Target, { countStored }: { readonly countStored: boolean }): Promise<void> => {
    const call = rpc('/etcdserverpb.Maintenance/Load', { seconds, stored: countStored })
    const result = await askTarget(client, target, ...call)
    if ('error' in result) {
      failures.push(`${titleOf(target)}: ${explainedFailure(result.error)}`)
      return
    }

    // Two endpoints may lead to the same member, whose load must count only once.
    const isNewMember = reports.every(({ header }) => header.memberId !== result.answer.header.memberId)
    if (!isNewMember) return

    const name = printable(target.member?.name ?? '')
    reports.push({ ...result.answer, member: name === '' ? titleOf(target) : name })
  }

  // All members store the same keys, so only one needs to count them. Ask one member at a time to do that, until one
  // has responded. Then ask all remaining members at once, only for their load.
  const remainingCalls: Promise<void>[] = []
  for (const target of targets) {
    if (reports.length === 0) await collectFrom(target, { countStored: true })
    else remainingCalls.push(collectFrom(target, { countStored: false }))
  }
  await Promise.all(remainingCalls)
  return { reports, failures }
}

function explainedFailure(error: string): string {
  if (error.includes('unknown method')) return 'it cannot report its load: it runs etcd, or an earlier release of Synod'
  return error.includes('permission denied') ? `${error} (synod top needs the root role)` : error
}
