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
  readonly ms: number
  /** Why it is not healthy. */
  readonly error: string | undefined
}

/** Checks that each member serves a linearizable read and reports no problem, and that no alarm is active. */
export async function endpointHealth(options: TargetOptions): Promise<number> {
  const all = await withClient(options, async (client) =>
    Promise.all((await targetsOf(client, options)).map(async (target) => healthOf(client, target))),
  )
  if (options.json === true) {
    const endpoints = all.map(({ endpoint, ms, error }) => ({
      endpoint,
      health: error === undefined,
      took: took(ms),
      ...(error === undefined ? {} : { error }),
    }))
    printJson({ endpoints })
  } else {
    for (const { endpoint, ms, error } of all) {
      if (error === undefined) printLine(`${endpoint} is healthy: successfully committed proposal: took = ${took(ms)}`)
      else printLine(`${endpoint} is unhealthy: ${error}`)
    }
  }
  return all.every(({ error }) => error === undefined) ? exitCodes.ok : exitCodes.failed
}

function took(ms: number): string {
  return `${ms.toFixed(3)}ms`
}

async function healthOf(client: Client, target: Target): Promise<Health> {
  const endpoint = titleOf(target)
  const request = range(new TextEncoder().encode('health'))
  const read = await askTarget(
    client,
    target,
    '/etcdserverpb.KV/Range',
    (out) => writeRange(out, request),
    readRangeResponse,
  )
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
  const { targets, said } = await withLocalClient(options, async (client) => {
    const asked = await targetsOf(client, options)
    const revision = options.rev ?? (await commonRevision(client, asked))
    const call = rpc('/etcdserverpb.Maintenance/HashKV', { revision })
    const hashes = asked.map(async (target) => askTarget(client, target, ...call))
    return { targets: asked, said: await Promise.all(hashes) }
  })
  const endpoints = targets.map((target, i) => plain(titleOf(target), said[i]))
  if (options.json === true) printJson({ endpoints })
  else
    for (const one of endpoints)
      printLine('error' in one ? `${one.endpoint} returned no hash: ${one.error}` : `${one.endpoint}, ${one.hash}`)
  if (said.some((one) => 'error' in one)) return exitCodes.failed
  if (!areEqual(said))
    throw new CommandError('the members differ: see docs/operate/troubleshooting.md#members-have-different-data')
  return exitCodes.ok
}

/** The newest revision that all members have. */
async function commonRevision(client: Client, targets: readonly Target[]): Promise<number> {
  const call = rpc('/etcdserverpb.Maintenance/Status')
  const all = await Promise.all(targets.map(async (one) => askTarget(client, one, ...call)))
  const revisions = all.flatMap((one) => ('error' in one ? [] : one.answer.header.revision))
  return revisions.length === 0 ? 0 : Math.min(...revisions)
}

type Plain = { readonly endpoint: string } & ({ readonly error: string } | Omit<HashKvResponse, 'header'>)

function plain(endpoint: string, said: EndpointResult<HashKvResponse> | undefined): Plain {
  if (said === undefined || 'error' in said) return { endpoint, error: said?.error ?? '' }
  const { hash, hashRevision, compactRevision } = said.answer
  return { endpoint, hash, hashRevision, compactRevision: Math.max(0, compactRevision) }
}

/** Hashes are comparable only between members with the same compaction revision. */
function areEqual(said: readonly EndpointResult<HashKvResponse>[]): boolean {
  const hashes = new Map<number, number>()
  return said.every((one) => {
    if ('error' in one) return true
    const { hash } = one.answer
    // Before the first compaction, it is -1, or 0 with earlier releases.
    const compactRevision = Math.max(0, one.answer.compactRevision)
    const known = hashes.get(compactRevision) ?? hash
    hashes.set(compactRevision, known)
    return known === hash
  })
}

/** Sends the request to each member. Synod members have nothing to defragment. */
export async function defrag(options: TargetOptions): Promise<number> {
  const results = await withClient(options, async (client) => {
    const asked = await targetsOf(client, options)
    const all = asked.map(async (target) => ({
      endpoint: titleOf(target),
      said: await askTarget(client, target, ...rpc('/etcdserverpb.Maintenance/Defragment')),
    }))
    return Promise.all(all)
  })
  if (options.json === true) {
    printJson({
      endpoints: results.map(({ endpoint, said }) =>
        'error' in said ? { endpoint, error: said.error } : { endpoint },
      ),
    })
  } else {
    for (const { endpoint, said } of results) {
      if ('error' in said) printLine(`Failed to defragment etcd member[${endpoint}]: ${said.error}`)
      else printLine(`Finished defragmenting etcd member[${endpoint}]`)
    }
  }
  return results.every(({ said }) => !('error' in said)) ? exitCodes.ok : exitCodes.failed
}
