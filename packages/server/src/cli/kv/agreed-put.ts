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
// client works in three steps:
//
// 1. It reads the key from all members, and accepts the result that enough of them agree on.
// 2. It sends the write to one member, as a transaction that requires the key to be unchanged since step 1.
// 3. It reads the key from all members again. If the key is still unchanged, it repeats step 2 at the next member.
//    If the key has changed and holds the new value, the write is confirmed. If it holds another client's value, and
//    the write cannot have been applied, the client starts over. Otherwise the outcome is unknown.
//
// Several members may thus hold a copy of the transaction. That is safe: once one copy is applied, the key has changed,
// so the condition of every other copy fails.

/** A write that the members have confirmed, with the numbers of endpoints that agreed and that were asked. */
export interface AgreedPut extends Pick<Agreement, 'agreeing' | 'asked'> {
  /** The key after the write. */
  readonly written: KeyValue
  /** The key before the write. Undefined if it did not exist. */
  readonly previous: KeyValue | undefined
}

/** The result of offering the write to the members. */
type Outcome =
  | { readonly type: 'confirmed'; readonly confirmation: AgreedPut }
  // Another client changed the key first, so the write was not applied. `latestRead` has the key's new state.
  | { readonly type: 'conflict'; readonly latestRead: Agreement }

/** What one member says about the write. It may be a lie. */
interface MemberResponse {
  /** The revision at which the member claims to have applied the write, or 0 if it claims no success. */
  readonly claimedRevision: number
  /** Why the call failed. Undefined if the member has reported whether the transaction's condition held. */
  readonly failure?: string
  /** True if the call failed in such a way that the member may apply the write all the same. */
  readonly mayBeApplied?: boolean
}

/**
 * Writes a key, and returns once f + 1 endpoints confirm it, where f is the number of Byzantine members that the
 * cluster tolerates. `timeout` is how long each member gets for the write, in milliseconds.
 */
export async function agreedPut(client: Client, put: PutRequest, timeout: number): Promise<AgreedPut> {
  let baseRead = await readKey(client, put)
  for (;;) {
    const outcome = await tryEachMember(client, put, timeout, baseRead)
    if (outcome.type === 'confirmed') return outcome.confirmation

    // Start over from the state in which the other client has left the key.
    baseRead = outcome.latestRead
  }
}

/** Steps 2 and 3, at one member after another until the key changes. `baseRead` is the result of step 1. */
async function tryEachMember(client: Client, put: PutRequest, timeout: number, baseRead: Agreement): Promise<Outcome> {
  const [previous] = baseRead.answer.kvs
  const failures: string[] = []
  // Set once an honest member may have applied the write, or may still apply it. From then on, a write that cannot be
  // confirmed must be reported as "unknown", and never as "rejected".
  let mayBeApplied = false

  for (const endpoint of client.endpoints) {
    const response = await writeAt(client, endpoint, putIfUnchanged(put, previous), timeout)
    if (response.failure !== undefined) failures.push(`${endpoint.url}: ${response.failure}`)
    mayBeApplied ||= response.mayBeApplied === true

    // Whatever this member has responded, only what the members agree on counts.
    const latestRead = await readKeyAfterWrite(client, put)
    const [latest] = latestRead.answer.kvs
    const hasKeyChanged = latest?.modRevision !== previous?.modRevision

    if (hasKeyChanged) {
      // Someone has changed the key. Find out whether that was this write.
      const confirmation = confirmationFrom(await readEvidence(client, put, response, latestRead), put, previous)
      if (confirmation !== undefined) return { type: 'confirmed', confirmation }

      if (mayBeApplied) throw unknownOutcome([...failures, 'Another client has changed the key.'])
      return { type: 'conflict', latestRead }
    }

    // The key is unchanged. If the call did not fail, the member has claimed either that it applied the write, or that
    // the condition failed. Both would mean that the key has changed.
    if (response.failure === undefined)
      failures.push(`${endpoint.url}: it reports that the key has changed, but the others do not`)

    // A key that is absent in both reads only looks unchanged. The member's claim of success may be true: the write may
    // have created the key, and another client may have deleted it before the second read.
    mayBeApplied ||= response.claimedRevision > 0 && previous === undefined
  }

  if (mayBeApplied) throw unknownOutcome(failures)
  throw new CommandError(`${failures.join('\n')}\nThe write is rejected: no endpoint accepted it.`)
}

/** Returns the confirmation if the read shows the contents of `put`, in a newer version of the key than `previous`. */
function confirmationFrom(
  { answer, agreeing, asked }: Agreement,
  put: PutRequest,
  previous: KeyValue | undefined,
): AgreedPut | undefined {
  const [written] = answer.kvs
  const isNewerThanPrevious = (written?.modRevision ?? 0) > (previous?.modRevision ?? 0)
  if (written === undefined || !isNewerThanPrevious || !hasContentsOf(put, written)) return undefined

  return { written, previous, agreeing, asked }
}

/**
 * Returns the read that shows whether the write was applied. That is normally `latestRead`.
 *
 * But another client may have overwritten the key already. Say that the member claims to have written "v" at revision
 * 8, and the key now holds "w" at revision 9. A read at revision 8 then shows whether the claim is true. A claim of a
 * revision that the cluster has not reached is ignored.
 */
async function readEvidence(
  client: Client,
  put: PutRequest,
  { claimedRevision }: MemberResponse,
  latestRead: Agreement,
): Promise<Agreement> {
  const [latest] = latestRead.answer.kvs
  const isClaimPlausible = claimedRevision > 0 && claimedRevision <= latestRead.newest
  const mayBeOverwritten = !hasContentsOf(put, latest) && isClaimPlausible
  return mayBeOverwritten ? readKeyAfterWrite(client, put, claimedRevision) : latestRead
}

/**
 * Reads the key from all members. In the returned `Agreement`, `answer` is the result that enough of them agree on.
 * Revision 0 is the latest.
 */
async function readKey(client: Client, { key }: PutRequest, revision = 0): Promise<Agreement> {
  return agreedRange(client, { ...range(key), revision })
}

/** Like `readKey`, but the write has been sent. If this read fails, the write's outcome is therefore unknown. */
async function readKeyAfterWrite(client: Client, put: PutRequest, revision = 0): Promise<Agreement> {
  try {
    return await readKey(client, put, revision)
  } catch (error) {
    throw error instanceof CommandError ? unknownOutcome([error.message]) : error
  }
}

async function writeAt(client: Client, endpoint: Endpoint, txn: TxnRequest, timeout: number): Promise<MemberResponse> {
  try {
    const encodeRequest = (out: ProtoWriter): void => writeTxn(out, txn)
    const answer = await client.askOne(endpoint, '/etcdserverpb.KV/Txn', encodeRequest, readTxnResponse, timeout)
    return { claimedRevision: answer.succeeded ? answer.header.revision : 0 }
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error

    // A Synod member adds this trailer to an error if it is certain that the write will never be applied.
    const mayBeApplied = error.mayHaveBeenSent && error.trailers.get('synod-outcome') !== 'rejected'
    return { claimedRevision: 0, failure: explained(error), mayBeApplied }
  }
}

/** A transaction that makes the write only if the key is still as in `previous`. An absent key has `modRevision` 0. */
function putIfUnchanged(put: PutRequest, previous: KeyValue | undefined): TxnRequest {
  const isUnchanged = {
    result: compareResults.equal,
    target: compareTargets.modRevision,
    key: put.key,
    rangeEnd: noBytes,
    operand: { field: 'modRevision', number: previous?.modRevision ?? 0 },
  } as const
  return { type: 'txn', compare: [isUnchanged], success: [put], failure: [] }
}

/** Whether the key has the value and the lease that `put` writes. */
function hasContentsOf({ value, lease }: PutRequest, found: KeyValue | undefined): boolean {
  return found !== undefined && found.lease === lease && Buffer.from(found.value).equals(value)
}

function unknownOutcome(reasons: readonly string[]): Unknown {
  return new Unknown(
    `${reasons.join('\n')}\nThe outcome is unknown: the write may have been applied, or may still be. Read the key before you retry.`,
  )
}
