import { printable } from 'synod/internal/core'
import { errors } from 'synod/internal/store'
import { alarmName } from '../../proto/alarm-text.ts'
import { rpc } from '../../proto/codec.ts'
import { range, readRangeResponse, writeRange } from 'synod/internal/wire'
import { exitCodes } from '../../base/exit.ts'
import { withClient } from '../client.ts'
import type { Client } from '../client.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { ownProblem } from './member-status.ts'
import { askTarget, targetsOf, titleOf } from './targets.ts'
import type { EndpointResult, Target, TargetOptions } from './targets.ts'

// `synod endpoint health`. It checks each "target" separately: the members in `--endpoints`, or all members with
// `--cluster`.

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
