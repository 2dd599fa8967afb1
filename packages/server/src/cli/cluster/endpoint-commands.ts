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
  const all = await withClient(options, async (client) => {
    const targets = await targetsOf(client, options)
    return Promise.all(targets.map(async (target) => healthOf(client, target)))
  })

  if (options.json === true) {
    const endpoints = all.map(({ endpoint, ms, error }) => ({
      endpoint,
      health: error === undefined,
      took: durationText(ms),
      error,
    }))
    printJson({ endpoints })
  } else {
    for (const { endpoint, ms, error } of all) {
      if (error === undefined)
        printLine(`${endpoint} is healthy: successfully committed proposal: took = ${durationText(ms)}`)
      else printLine(`${endpoint} is unhealthy: ${error}`)
    }
  }

  return all.every(({ error }) => error === undefined) ? exitCodes.ok : exitCodes.failed
}

function durationText(ms: number): string {
  return `${ms.toFixed(3)}ms`
}

async function healthOf(client: Client, target: Target): Promise<Health> {
  const endpoint = titleOf(target)
  // Any key will do: a linearizable read succeeds only if the member can reach a quorum.
  const request = range(new TextEncoder().encode('health'))
  const read = await askTarget(
    client,
    target,
    '/etcdserverpb.KV/Range',
    (out) => writeRange(out, request),
    readRangeResponse,
  )

  // The wording is etcdctl's. A read that is denied for lack of permission does not make the member unhealthy.
  const failed = (error: string): Health => ({ endpoint, ms: 0, error: `failed to commit proposal: ${error}` })
  if ('error' in read && !read.error.includes(errors.permissionDenied.message)) return failed(read.error)

  const [alarms, status] = await Promise.all([
    askTarget(client, target, ...rpc('/etcdserverpb.Maintenance/Alarm')),
    askTarget(client, target, ...rpc('/etcdserverpb.Maintenance/Status')),
  ])
  // Listing the alarms needs a quorum too, so it replaces the read for a user who may not read the key.
  const confirmed = 'error' in read ? alarms : read
  if ('error' in confirmed) return failed(confirmed.error)
  const { ms } = confirmed

  const active = 'error' in alarms ? [] : alarms.answer.alarms.map(({ alarm }) => alarmName(alarm))
  if (active.length > 0) return { endpoint, ms, error: `Active Alarm(s): ${active.join(', ')}` }

  // A member whose disk hangs still serves reads.
  const problem = 'error' in status ? undefined : ownProblem(status.answer)
  return { endpoint, ms, error: problem === undefined ? undefined : printable(problem) }
}

export interface HashKvOptions extends TargetOptions {
  readonly rev?: number
}

/** Hashes all members at the same revision. Exits with 1 if they differ. */
export async function endpointHashKv(options: HashKvOptions): Promise<number> {
  const { targets, results } = await withLocalClient(options, async (client) => {
    const asked = await targetsOf(client, options)
    const revision = options.rev ?? (await commonRevision(client, asked))
    const call = rpc('/etcdserverpb.Maintenance/HashKV', { revision })
    const hashes = asked.map(async (target) => askTarget(client, target, ...call))
    return { targets: asked, results: await Promise.all(hashes) }
  })

  const endpoints = targets.map((target, i) => hashReport(titleOf(target), results[i]))
  if (options.json === true) printJson({ endpoints })
  else
    for (const result of endpoints)
      printLine(
        'error' in result
          ? `${result.endpoint} returned no hash: ${result.error}`
          : `${result.endpoint}, ${result.hash}`,
      )

  if (results.some((result) => 'error' in result)) return exitCodes.failed
  if (!hashesAgree(results))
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

type HashReport = { readonly endpoint: string } & ({ readonly error: string } | Omit<HashKvResponse, 'header'>)

function hashReport(endpoint: string, result: EndpointResult<HashKvResponse> | undefined): HashReport {
  if (result === undefined || 'error' in result) return { endpoint, error: result?.error ?? '' }

  // A member that has never compacted reports a `compactRevision` of -1, which is shown as 0.
  const { hash, hashRevision, compactRevision } = result.answer
  return { endpoint, hash, hashRevision, compactRevision: Math.max(0, compactRevision) }
}

/** Whether members with the same compaction revision have the same hash. Other hashes cannot be compared. */
function hashesAgree(results: readonly EndpointResult<HashKvResponse>[]): boolean {
  const hashByCompaction = new Map<number, number>()
  for (const result of results) {
    if ('error' in result) continue

    const { hash } = result.answer
    // Before the first compaction, some Synod releases report -1 and others 0. Treat the two as equal.
    const compactRevision = Math.max(0, result.answer.compactRevision)
    const expected = hashByCompaction.get(compactRevision) ?? hash
    if (hash !== expected) return false
    hashByCompaction.set(compactRevision, hash)
  }
  return true
}

/** Sends the request to each member. Synod members have nothing to defragment. */
export async function defrag(options: TargetOptions): Promise<number> {
  const results = await withClient(options, async (client) => {
    const asked = await targetsOf(client, options)
    const all = asked.map(async (target) => ({
      endpoint: titleOf(target),
      result: await askTarget(client, target, ...rpc('/etcdserverpb.Maintenance/Defragment')),
    }))
    return Promise.all(all)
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
