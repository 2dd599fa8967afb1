// `synod endpoint health`, `synod endpoint hashkv` and `synod defrag`. Each sends its request to every "target"
// separately: the members in `--endpoints`, or all members with `--cluster`.

import { printable } from 'synod/internal/core'
import { errors } from 'synod/internal/store'
import { alarmName } from '../../proto/alarm-text.ts'
import { rpc } from '../../proto/codec.ts'
import type { Decoded } from '../../proto/message-types.ts'
import { range, writeRange, readRangeResponse } from 'synod/internal/wire'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { withClient } from '../client.ts'
import type { Client } from '../client.ts'
import { withLocalClient } from '../local-client.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { ownProblem } from './member-status.ts'
import { askTarget, targetsOf, titleOf } from './targets.ts'
import type { EndpointResult, Target, TargetOptions } from './targets.ts'

type HashKvResponse = Decoded<'HashKVResponse'>

interface Health {
  readonly endpoint: string
  /** How long the member took to respond. 0 if it failed to. */
  readonly ms: number
  /** Why the member is not healthy. Undefined if it is. */
  readonly error: string | undefined
}

/** Checks that each member serves a linearizable read and reports no problem, and that no alarm is active. */
export async function endpointHealth(options: TargetOptions): Promise<number> {
  const healths = await withClient(options, async (client) => {
    const targets = await targetsOf(client, options)
    return Promise.all(targets.map(async (target) => healthOf(client, target)))
  })

  if (options.json === true) {
    const endpoints = healths.map(({ endpoint, ms, error }) => ({
      endpoint,
      health: error === undefined,
      took: durationText(ms),
      error,
    }))
    printJson({ endpoints })
  } else {
    // The wording is etcdctl's, which speaks of a proposal although the check is a read.
    for (const { endpoint, ms, error } of healths) {
      if (error === undefined)
        printLine(`${endpoint} is healthy: successfully committed proposal: took = ${durationText(ms)}`)
      else printLine(`${endpoint} is unhealthy: ${error}`)
    }
  }

  return healths.every(({ error }) => error === undefined) ? exitCodes.ok : exitCodes.failed
}

function durationText(ms: number): string {
  return `${ms.toFixed(3)}ms`
}

async function healthOf(client: Client, target: Target): Promise<Health> {
  const endpoint = titleOf(target)
  // The wording is etcdctl's.
  const failed = (error: string): Health => ({ endpoint, ms: 0, error: `failed to commit proposal: ${error}` })

  // First, can the member reach a quorum? A linearizable read of any key proves that it can. If this user may not read
  // the key, that is not the member's fault, and the question stays open for now.
  const read = await readAnyKey(client, target)
  const isReadDenied = 'error' in read && read.error.includes(errors.permissionDenied.message)
  if ('error' in read && !isReadDenied) return failed(read.error)

  const [alarms, status] = await Promise.all([
    askTarget(client, target, ...rpc('/etcdserverpb.Maintenance/Alarm')),
    askTarget(client, target, ...rpc('/etcdserverpb.Maintenance/Status')),
  ])
  // Listing the alarms needs a quorum too, so it can stand in for the denied read.
  const quorumProof = isReadDenied ? alarms : read
  if ('error' in quorumProof) return failed(quorumProof.error)
  const { ms } = quorumProof

  // Second, does an alarm block writes?
  const active = 'error' in alarms ? [] : alarms.answer.alarms.map(({ alarm }) => alarmName(alarm))
  if (active.length > 0) return { endpoint, ms, error: `Active Alarm(s): ${active.join(', ')}` }

  // Third, does the member report a problem? The read does not show all: a member whose disk hangs still serves reads.
  const problem = 'error' in status ? undefined : ownProblem(status.answer)
  return { endpoint, ms, error: problem === undefined ? undefined : printable(problem) }
}

async function readAnyKey(client: Client, target: Target): Promise<EndpointResult<unknown>> {
  const request = range(new TextEncoder().encode('health'))
  return askTarget(client, target, '/etcdserverpb.KV/Range', (out) => writeRange(out, request), readRangeResponse)
}

export interface HashKvOptions extends TargetOptions {
  readonly rev?: number
}

/** Hashes all members' data at the same revision. Exits with 1 if a member returns no hash, or if the hashes differ. */
export async function endpointHashKv(options: HashKvOptions): Promise<number> {
  // A "local" client works without a quorum.
  const reports = await withLocalClient(options, async (client) => {
    const targets = await targetsOf(client, options)
    const revision = options.rev ?? (await commonRevision(client, targets))
    const call = rpc('/etcdserverpb.Maintenance/HashKV', { revision })
    return Promise.all(
      targets.map(async (target) => hashReport(titleOf(target), await askTarget(client, target, ...call))),
    )
  })

  if (options.json === true) {
    printJson({ endpoints: reports })
  } else {
    for (const report of reports) {
      if ('error' in report) printLine(`${report.endpoint} returned no hash: ${report.error}`)
      else printLine(`${report.endpoint}, ${report.hash}`)
    }
  }

  if (reports.some((report) => 'error' in report)) return exitCodes.failed
  if (!hashesAgree(reports))
    throw new CommandError('the members differ: see docs/operate/troubleshooting.md#members-have-different-data')
  return exitCodes.ok
}

/** The newest revision that all responding members have. If none responds, returns 0, which means "current". */
async function commonRevision(client: Client, targets: readonly Target[]): Promise<number> {
  const call = rpc('/etcdserverpb.Maintenance/Status')
  const statuses = await Promise.all(targets.map(async (target) => askTarget(client, target, ...call)))
  const revisions = statuses.flatMap((status) => ('error' in status ? [] : status.answer.header.revision))
  return revisions.length === 0 ? 0 : Math.min(...revisions)
}

/** One member's hash, or why it returned none. */
type HashReport = { readonly endpoint: string } & ({ readonly error: string } | Omit<HashKvResponse, 'header'>)

function hashReport(endpoint: string, result: EndpointResult<HashKvResponse>): HashReport {
  if ('error' in result) return { endpoint, error: result.error }

  // Before the first compaction, some releases report a `compactRevision` of -1 and others 0. Use 0 for both.
  const { hash, hashRevision, compactRevision } = result.answer
  return { endpoint, hash, hashRevision, compactRevision: Math.max(0, compactRevision) }
}

/**
 * A hash covers the history since the last compaction. So only members that have compacted at the same revision must
 * have the same hash.
 */
function hashesAgree(reports: readonly HashReport[]): boolean {
  const hashByCompaction = new Map<number, number>()
  for (const report of reports) {
    if ('error' in report) continue

    const { hash, compactRevision } = report
    const expected = hashByCompaction.get(compactRevision) ?? hash
    if (hash !== expected) return false
    hashByCompaction.set(compactRevision, hash)
  }
  return true
}

/** Sends etcd's Defragment request to each member. Synod accepts it and does nothing, so that etcd's scripts work. */
export async function defrag(options: TargetOptions): Promise<number> {
  const results = await withClient(options, async (client) => {
    const targets = await targetsOf(client, options)
    const pending = targets.map(async (target) => ({
      endpoint: titleOf(target),
      result: await askTarget(client, target, ...rpc('/etcdserverpb.Maintenance/Defragment')),
    }))
    return Promise.all(pending)
  })

  if (options.json === true) {
    printJson({
      endpoints: results.map(({ endpoint, result }) =>
        'error' in result ? { endpoint, error: result.error } : { endpoint },
      ),
    })
  } else {
    for (const { endpoint, result } of results) {
      if ('error' in result) printLine(`Failed to defragment etcd member[${endpoint}]: ${result.error}`)
      else printLine(`Finished defragmenting etcd member[${endpoint}]`)
    }
  }

  return results.every(({ result }) => !('error' in result)) ? exitCodes.ok : exitCodes.failed
}
