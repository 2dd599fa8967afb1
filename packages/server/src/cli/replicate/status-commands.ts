// `synod replicate status` and `stop-statement`, which reach a member at its client address or at its URL.

import { Rejected, Unknown } from 'synod/internal/core'
import { statusAtUrl, stopAtUrl, type UrlEndpoint } from 'synod/internal/libsql/admin'
import type { ClusterStatus, RunningStatement, StatementActivity } from 'synod/internal/replicate/admin'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { printWarning, reader } from '../../terminal/output.ts'
import { withMembers, type AdminOptions, type Connections } from './admin-session.ts'
import { isUnsupported } from './data-calls.ts'
import { fetchStatus, printResult } from './replicate-commands.ts'
import { statementsText, statusText } from './status-text.ts'
import { endpointOf, type UrlOptions } from './url-flags.ts'

export interface StatusOptions extends Omit<AdminOptions, 'endpoints'>, UrlOptions {
  readonly url?: string
  readonly endpoints?: string
}

/** Only `synod/libsql` has statements, and release 0.5.0 does not report them. */
type FullStatus = ClusterStatus | (ClusterStatus & StatementActivity)

/** A member waits this long for its peers, in addition to `--dial-timeout`. */
const peersMs = 2000
/** A longer timer would fire at once. */
const timerMsMax = 2 ** 31 - 1

export async function status(options: StatusOptions): Promise<number> {
  const { url } = options
  const report =
    url === undefined ? await statusAtEndpoints(clusterOf(options)) : await askUrl(url, options, statusAtUrl)

  const parts = 'statements' in report ? [statusText(report), statementsText(report)] : [statusText(report)]
  printResult(options, report, parts.join('\n'))
  return report.problem === null ? exitCodes.ok : exitCodes.failed
}

async function statusAtEndpoints(options: AdminOptions): Promise<FullStatus> {
  const report = await withMembers(options, async (members): Promise<FullStatus> => {
    const clusterStatus = await fetchStatus(members)
    if (clusterStatus.replicates === undefined) return clusterStatus

    const activity = await callNewMember(members, 'statements')
    return activity === undefined ? clusterStatus : { ...clusterStatus, ...(activity as StatementActivity) }
  })
  return withLeadersArchive(report, options)
}

/** Only the leader knows the archive's lag, so it is asked too, at the address that it has published. */
async function withLeadersArchive(clusterStatus: FullStatus, options: AdminOptions): Promise<FullStatus> {
  const { archive, leader, reportedBy, members } = clusterStatus
  const endpoints = members.find(({ name }) => name === leader)?.clientAddress ?? undefined
  if (archive === undefined || leader === reportedBy || endpoints === undefined) return clusterStatus

  try {
    const leadersStatus = await withMembers({ ...options, endpoints }, fetchStatus)
    if (leadersStatus.archive === undefined)
      printWarning(`nothing is archived: the leader lacks the option \`archive\``)
    return { ...clusterStatus, archive: leadersStatus.archive ?? archive }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    const [reason] = error.message.split('\n')
    printWarning(`cannot ask the leader for the archive's lag: ${reason}. Name it first in --endpoints`)
    return clusterStatus
  }
}

export async function stopStatement(id: string, options: StatusOptions): Promise<number> {
  const stopped = await requestStop(id, options).catch((error: unknown) => {
    const mayHaveStopped = error instanceof CommandError && error.cause instanceof Unknown
    throw mayHaveStopped ? new CommandError(error.message, exitCodes.unknown) : error
  })
  if (stopped === null)
    throw new CommandError(`statement ${id} is not running: it has ended, and may have committed`, exitCodes.notFound)

  reader.hasWrittenToCluster = true
  const text = `Statement ${id} stopped after ${stopped.seconds.toFixed(1)} s`
  printResult(options, { stopped }, stopped.sql === '' ? text : `${text}: ${stopped.sql}`)
  return exitCodes.ok
}

async function requestStop(id: string, options: StatusOptions): Promise<RunningStatement | null> {
  const { url } = options
  if (url !== undefined) return askUrl(url, options, async (endpoint, signal) => stopAtUrl(endpoint, id, signal))

  const stopped = await withMembers(clusterOf(options), async (members) =>
    callNewMember(members, 'stopStatement', { id }),
  )
  if (stopped === undefined)
    throw new CommandError('no member in --endpoints runs a release of Synod with this command: upgrade them')
  return stopped as RunningStatement | null
}

function clusterOf(options: StatusOptions): AdminOptions {
  const { endpoints } = options
  if (endpoints === undefined) throw new UsageError('name the cluster with --endpoints or --url')
  return { ...options, endpoints }
}

/** Asks the first member whose release has the operation. Returns undefined if there is none. */
async function callNewMember(members: Connections, operation: string, input?: object): Promise<unknown> {
  for (const member of members) {
    try {
      return await member.call(operation, input)
    } catch (error) {
      if (!isUnsupported(error, operation)) throw error
    }
  }
  return undefined
}

async function askUrl<Result>(
  url: string,
  options: StatusOptions,
  ask: (endpoint: UrlEndpoint, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const endpoint = endpointOf(url, options)
  const timeLimit = Math.min(endpoint.dialTimeout + peersMs, timerMsMax)
  const signal = AbortSignal.timeout(timeLimit)

  try {
    return await ask(endpoint, signal)
  } catch (cause) {
    if (!(cause instanceof Rejected || cause instanceof Unknown)) throw cause

    const timedOut = `${endpoint.url.href} has not responded for ${timeLimit} ms: try another member`
    throw new CommandError(signal.aborted ? timedOut : cause.message, exitCodes.failed, { cause })
  }
}
