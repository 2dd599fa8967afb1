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

export interface AgreedPut extends Pick<Agreement, 'agreeing' | 'asked'> {
  readonly written: KeyValue
  readonly previous: KeyValue | undefined
}

/**
 * Writes a key, and returns once f + 1 endpoints confirm it, where f is the number of Byzantine members that the
 * cluster tolerates. `timeout` is how long each member gets for the write, in milliseconds.
 */
export async function agreedPut(client: Client, put: PutRequest, timeout: number): Promise<AgreedPut> {
  let known = await read(client, put)
  for (;;) {
    const outcome = await tryAll(client, put, timeout, known)
    if ('written' in outcome) return outcome
    known = outcome
  }
}

async function read(client: Client, { key }: PutRequest, revision = 0): Promise<Agreement> {
  return agreedRange(client, { ...range(key), revision })
}

/** A read that fails after a write says nothing about that write. */
async function readBack(client: Client, put: PutRequest, revision = 0): Promise<Agreement> {
  try {
    return await read(client, put, revision)
  } catch (error) {
    throw error instanceof CommandError ? unknownOutcome([error.message]) : error
  }
}

/** Tries each member in order. If another client changed the key first, returns its current state. */
async function tryAll(
  client: Client,
  put: PutRequest,
  timeout: number,
  known: Agreement,
): Promise<AgreedPut | Agreement> {
  const [previous] = known.answer.kvs
  const failures: string[] = []
  // Set once an honest member may have applied the write, or may still apply it.
  let mayBeApplied = false

  for (const endpoint of client.endpoints) {
    const response = await writeAt(client, endpoint, ifUnchanged(put, previous), timeout)
    if (response.failure !== undefined) failures.push(`${endpoint.url}: ${response.failure}`)
    mayBeApplied ||= response.mayBeApplied === true
    const { revision = 0 } = response

    // Whatever the member has responded, see what the members agree on. If the key is unchanged, try the next member.
    const newest = await readBack(client, put)
    const [found] = newest.answer.kvs
    if (found?.modRevision === previous?.modRevision) {
      if (response.failure === undefined)
        failures.push(`${endpoint.url}: it reports that the key has changed, but the others do not`)
      // Another client may have deleted the new key since.
      mayBeApplied ||= revision > 0 && previous === undefined
      continue
    }

    // The key has changed. Another client may have overwritten this write since, so then read at the write's revision.
    const mayBeOverwritten = !isWrittenBy(put, found) && revision > 0 && revision <= newest.newest
    const { answer, agreeing, asked } = mayBeOverwritten ? await readBack(client, put, revision) : newest
    const [written] = answer.kvs
    const isNew = (written?.modRevision ?? 0) > (previous?.modRevision ?? 0)
    if (written !== undefined && isNew && isWrittenBy(put, written)) return { written, previous, agreeing, asked }
    if (mayBeApplied) throw unknownOutcome([...failures, 'Another client has changed the key.'])
    return newest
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

function isWrittenBy({ value, lease }: PutRequest, found: KeyValue | undefined): boolean {
  return found !== undefined && found.lease === lease && Buffer.from(found.value).equals(value)
}

function unknownOutcome(reasons: readonly string[]): Unknown {
  return new Unknown(
    `${reasons.join('\n')}\nThe outcome is unknown: the write may have been applied, or may still be. Read the key before you retry.`,
  )
}
