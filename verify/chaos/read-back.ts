import type { ServerProcess } from '../../bench/src/cluster.ts'
import { type KeyValue, paths, type RangeResponse, readTxn, txnRequest } from '../../bench/src/etcd-api.ts'
import type { Revision } from './history.ts'
import { prefix } from './requests.ts'

/** etcd allows 128 operations in one transaction. */
const readsPerTxn = 100
const inFlight = 16
const timeoutMs = 30_000

/**
 * Reads every revision from the first change to `last` from one member's store: the keys that were put at each, and,
 * where fewer keys are left than expected, the deleted ones.
 */
export async function readBack(member: ServerProcess, last: number): Promise<Revision[]> {
  // An empty store has revision 1, so the first change has revision 2.
  const revisions = Array.from({ length: last - 1 }, (_, i) => i + 2)
  const responses: { readonly puts: readonly KeyValue[]; readonly count: number }[] = []
  for (const [revision, { found, count }] of await readAt(member, revisions, 'changed keys'))
    responses[revision] = { puts: found, count }
  const remainingKeys = await keysAfterDeletions(member, last, responses)

  const present = new Set<string>()
  return revisions.map((revision) => {
    const puts = responses[revision]?.puts ?? []
    for (const { key } of puts) present.add(key)
    const remaining = remainingKeys.get(revision)
    const deleted = remaining === undefined ? [] : [...present].filter((key) => !remaining.has(key))
    for (const key of deleted) present.delete(key)
    return { revision, puts, deleted }
  })
}

/** For each revision that deleted something: the remaining keys. */
async function keysAfterDeletions(
  member: ServerProcess,
  last: number,
  responses: readonly { readonly puts: readonly KeyValue[]; readonly count: number }[],
): Promise<Map<number, ReadonlySet<string>>> {
  const remainingKeys = new Map<number, ReadonlySet<string>>()
  const deleting: number[] = []
  let previousCount = 0
  for (let revision = 2; revision <= last; revision++) {
    const { puts = [], count = 0 } = responses[revision] ?? {}
    const created = puts.filter(({ createRevision }) => createRevision === revision).length
    // A revision without puts is either a deletion or corrupt, so read its keys regardless of the count.
    if (previousCount + created !== count || puts.length === 0) deleting.push(revision)
    previousCount = count
  }

  for (const [revision, { found }] of await readAt(member, deleting, 'all keys'))
    remainingKeys.set(revision, new Set(found.map(({ key }) => key)))
  return remainingKeys
}

/** Reads the store at each of the revisions, many in one transaction. */
async function readAt(
  member: ServerProcess,
  revisions: readonly number[],
  what: 'all keys' | 'changed keys',
): Promise<Map<number, RangeResponse>> {
  const responses = new Map<number, RangeResponse>()
  const batches = Map.groupBy(revisions, (_, i) => Math.floor(i / readsPerTxn))
  await eachOf([...batches.values()], async (batch) => {
    const success = batch.map((revision) => ({
      range: {
        key: prefix,
        prefix: true,
        revision,
        serializable: true,
        ...(what === 'changed keys' && { modRevision: revision }),
      },
    }))
    const { ranges } = readTxn(await member.endpoint.call(paths.txn, txnRequest({ success }), timeoutMs))

    for (const [i, revision] of batch.entries()) {
      const response = ranges[i]
      if (response === undefined) throw new Error(`${member.name} did not return revision ${revision}`)
      responses.set(revision, response)
    }
  })
  return responses
}

/** Calls `work` for each item, with at most `inFlight` calls at a time. */
async function eachOf<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const waiting = items.values()
  const worker = async (): Promise<void> => {
    for (const item of waiting) await work(item)
  }
  await Promise.all(Array.from({ length: inFlight }, worker))
}
