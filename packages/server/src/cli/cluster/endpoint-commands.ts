// `synod endpoint hashkv` and `synod defrag`. Each sends its request to every "target" separately: the members in
// `--endpoints`, or all members with `--cluster`.

import { rpc } from '../../proto/codec.ts'
import type { Decoded } from '../../proto/message-types.ts'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { withClient } from '../client.ts'
import type { Client } from '../client.ts'
import { withLocalClient } from '../local-client.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { askTarget, targetsOf, titleOf } from './targets.ts'
import type { EndpointResult, Target, TargetOptions } from './targets.ts'

type HashKvResponse = Decoded<'HashKVResponse'>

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
