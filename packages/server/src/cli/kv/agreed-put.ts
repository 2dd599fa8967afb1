import { explained, Unknown } from '@synod/client/internal/cluster'
import type { Endpoint } from '@synod/client/internal/cluster'
import { noBytes, range, readTxnResponse, writeTxn } from 'synod/internal/wire'
import type { ProtoWriter } from 'synod/internal/wire'
import { GrpcError } from 'synod/internal/grpc'
import { compareResults, compareTargets } from 'synod/internal/store'
import type { KeyValue, PutRequest, TxnRequest } from 'synod/internal/store'
import { CommandError } from '../../base/exit.ts'
import { agreedRange } from './agreement.ts'
import type { Agreement } from './agreement.ts'
import type { Client } from '../client.ts'

// `synod put --agree`: a write to a PBFT cluster that trusts no single member.
//
// The member that receives the write may be Byzantine: it may report success and do nothing, or the reverse. So the
// client reads the key back from all members. The write is a transaction that requires the key to be unchanged since
// the client read it. That makes it safe to retry at the next member, even if the previous one applies it later.

/** The key after and before the write. `agreeing` of the `asked` endpoints have confirmed it. */
export interface AgreedPut extends Pick<Agreement, 'agreeing' | 'asked'> {
  readonly written: KeyValue
  readonly previous: KeyValue | undefined
}

/**
 * Writes a key, and returns once f + 1 endpoints confirm it, where f is the number of Byzantine members that the
 * cluster tolerates. `timeout` is how long each member gets for the write, in milliseconds.
 */
export async function agreedPut(client: Client, put: PutRequest, timeout: number): Promise<AgreedPut> {
  let lastRead = await read(client, put)
  for (;;) {
    const outcome = await tryEachMember(client, put, timeout, lastRead)
    if ('written' in outcome) return outcome
    // Another client changed the key first, and the write was not applied. Try again from the key's new state.
    lastRead = outcome
  }
}

/** Reads the key from all members, and returns the result that enough of them agree on. Revision 0 is the latest. */
async function read(client: Client, { key }: PutRequest, revision = 0): Promise<Agreement> {
  return agreedRange(client, { ...range(key), revision })
}

/** Like `read`, after a write. If the read fails, the write's outcome is unknown, not rejected. */
async function readBack(client: Client, put: PutRequest, revision = 0): Promise<Agreement> {
  try {
    return await read(client, put, revision)
  } catch (error) {
    throw error instanceof CommandError ? unknownOutcome([error.message]) : error
  }
}

/**
 * Sends the write to each member in order, until the members agree that it was applied. If another client changed the
 * key first, returns the key's current state instead, as an `Agreement`.
 */
async function tryEachMember(
  client: Client,
  put: PutRequest,
  timeout: number,
  lastRead: Agreement,
): Promise<AgreedPut | Agreement> {
  const [previous] = lastRead.answer.kvs
  const failures: string[] = []
  // Set once an honest member may have applied the write, or may still apply it.
  let mayBeApplied = false

  for (const endpoint of client.endpoints) {
    const response = await writeAt(client, endpoint, ifUnchanged(put, previous), timeout)
    if (response.failure !== undefined) failures.push(`${endpoint.url}: ${response.failure}`)
    mayBeApplied ||= response.mayBeApplied === true
    // The revision that this member claims for the write, or 0 if it claims no success.
    const { revision = 0 } = response

    // Whatever the member has responded, see what the members agree on. If the key is unchanged, try the next member.
    const latestRead = await readBack(client, put)
    const [found] = latestRead.answer.kvs
    if (found?.modRevision === previous?.modRevision) {
      if (response.failure === undefined)
        failures.push(`${endpoint.url}: it reports that the key has changed, but the others do not`)
      // The key is absent before and after, but the write may have created it, and another client deleted it since.
      mayBeApplied ||= revision > 0 && previous === undefined
      continue
    }

    // The key has changed. Another client may have overwritten this write since, so then read at the write's revision.
    const mayBeOverwritten = !isWrittenBy(put, found) && revision > 0 && revision <= latestRead.newest
    const { answer, agreeing, asked } = mayBeOverwritten ? await readBack(client, put, revision) : latestRead
    const [written] = answer.kvs
    const isNew = (written?.modRevision ?? 0) > (previous?.modRevision ?? 0)
    if (written !== undefined && isNew && isWrittenBy(put, written)) return { written, previous, agreeing, asked }
    if (mayBeApplied) throw unknownOutcome([...failures, 'Another client has changed the key.'])
    return latestRead
  }

  if (mayBeApplied) throw unknownOutcome(failures)
  throw new CommandError(`${failures.join('\n')}\nThe write is rejected: no endpoint accepted it.`)
}

/** One member's response: the write's revision (0 if the key had changed), or the failure. */
interface WriteOutcome {
  readonly revision?: number
  readonly failure?: string
  /** The member may still apply the write despite the failure. */
  readonly mayBeApplied?: boolean
}

async function writeAt(client: Client, endpoint: Endpoint, txn: TxnRequest, timeout: number): Promise<WriteOutcome> {
  try {
    const write = (out: ProtoWriter): void => writeTxn(out, txn)
    const answer = await client.askOne(endpoint, '/etcdserverpb.KV/Txn', write, readTxnResponse, timeout)
    return { revision: answer.succeeded ? answer.header.revision : 0 }
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error
    const mayBeApplied = error.mayHaveBeenSent && error.trailers.get('synod-outcome') !== 'rejected'
    return { failure: explained(error), mayBeApplied }
  }
}

/** A transaction that makes the write only if the key is still as in `previous`. */
function ifUnchanged(put: PutRequest, previous: KeyValue | undefined): TxnRequest {
  const operand = { field: 'modRevision', number: previous?.modRevision ?? 0 } as const
  const { equal: result } = compareResults
  const compare = { result, target: compareTargets.modRevision, key: put.key, rangeEnd: noBytes, operand }
  return { type: 'txn', compare: [compare], success: [put], failure: [] }
}

/** Whether the key has the value and the lease that `put` writes. */
function isWrittenBy({ value, lease }: PutRequest, found: KeyValue | undefined): boolean {
  return found !== undefined && found.lease === lease && Buffer.from(found.value).equals(value)
}

function unknownOutcome(reasons: readonly string[]): Unknown {
  return new Unknown(
    `${reasons.join('\n')}\nThe outcome is unknown: the write may have been applied, or may still be. Read the key before you retry.`,
  )
}
