import type { TxnRequest } from 'synod/internal/store'
import { noBytes, TooMany, WireError } from 'synod/internal/wire'
import { hexadecimal } from '../base/identity.ts'
import { decodeTxn, type TxnSettings } from '../config/decoding-limits.ts'
import { decode } from '../proto/codec.ts'
import type { Decoded, MessageName } from '../proto/message-types.ts'
import { keyFields, textLengthMax, type Keys, type Summary, type TxnOperation } from './summary-fields.ts'

// Picks the parts of a request that may appear in the audit log, in warnings and in the load report. The table of
// methods in rpcs.ts gives each method a `Summarizer`, which is usually one of the `of…` functions below. They list
// each field by name, so that values, passwords and tokens cannot reach a log.

/** Summarizes an encoded request. For a transaction whose outcome is known, `succeeded` says which branch has run. */
export type SummarizeBytes = (config: TxnSettings, message: Uint8Array, succeeded?: boolean) => Summary

/** A summarizer that takes the request undecoded: `ofTxn` has a decoder of its own, and `methodOnly` needs none. */
interface RawSummarizer {
  readonly ofBytes: SummarizeBytes
}

/** How the requests of one method are summarized. Normally it is a function of the decoded request. */
export type Summarizer<Request> = ((request: Request) => Summary) | RawSummarizer

/** Makes either kind of summarizer accept encoded messages of the type `name`, including malformed ones. */
export function withDecoding<Name extends MessageName>(
  name: Name,
  summarizer: Summarizer<Decoded<Name>>,
): SummarizeBytes {
  return (config, message, succeeded) => {
    try {
      return 'ofBytes' in summarizer
        ? summarizer.ofBytes(config, message, succeeded)
        : summarizer(decode(name, message))
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      return { fields: error instanceof TooMany ? { tooLarge: true } : { malformed: true } }
    }
  }
}

/** Shortens a name for the log. */
const truncate = (name: string): string => name.slice(0, textLengthMax)

/** The method's name says everything about the request that a log needs. */
export const methodOnly: RawSummarizer = { ofBytes: () => ({}) }

export function ofKeys({ key, rangeEnd = noBytes }: { key: Uint8Array; rangeEnd?: Uint8Array }): Summary {
  return { keys: { key, rangeEnd } }
}

export const ofTxn: RawSummarizer = {
  ofBytes: (config, message, succeeded) => {
    const operations = operationsOf(decodeTxn(config, message), succeeded)
    return { operations, isRead: !operations.some(isWrite) }
  },
}

export function ofWatch({ createRequest }: Decoded<'WatchRequest'>): Summary {
  return createRequest === undefined ? {} : ofKeys(createRequest)
}

export function ofLease({ id }: { id: bigint }): Summary {
  // An ID of 0 names no lease. In a grant, it asks the server to choose the ID.
  return { fields: { lease: id === 0n ? undefined : hexadecimal(id) } }
}

export function ofMember({ id, peerUrls }: { id?: bigint; peerUrls?: readonly string[] }): Summary {
  const fields: Record<string, string> = {}
  if (id !== undefined) fields['targetMember'] = hexadecimal(id)
  if (peerUrls !== undefined) fields['peerUrls'] = truncate(peerUrls.join())
  return { fields }
}

// The names of etcd's enum values, by number.
const alarmActions = ['GET', 'ACTIVATE', 'DEACTIVATE']
const alarmNames = [undefined, 'NOSPACE', 'CORRUPT']
const permissionNames = ['READ', 'WRITE', 'READWRITE']

export function ofAlarm({ action, alarm }: Decoded<'AlarmRequest'>): Summary {
  const fields = { action: alarmActions[action], alarm: alarmNames[alarm] }
  return { fields, isRead: fields.action === 'GET' }
}

export function ofUser({ name, role }: { name: string; role?: string }): Summary {
  return { fields: { targetUser: truncate(name), role: role?.slice(0, textLengthMax) } }
}

export function ofRole({ role }: { role: string }): Summary {
  return { fields: { role: truncate(role) } }
}

export function ofGrantedPermission({ name, perm }: Decoded<'AuthRoleGrantPermissionRequest'>): Summary {
  const granted = perm && { permission: permissionNames[perm.type], ...keyFields(perm) }
  return { fields: { role: truncate(name), ...granted } }
}

export function ofRevokedPermission(request: Decoded<'AuthRoleRevokePermissionRequest'>): Summary {
  return { fields: { role: truncate(request.role), ...keyFields(request) } }
}

/** Summarizes a lock or an election. Its waiters queue up as keys that begin with its name and a slash. */
export function ofQueue({ name }: { name: Uint8Array }): Summary {
  const key = Buffer.concat([name, Buffer.from('/')])
  // '0' is the byte after '/', so the range covers exactly the keys with that prefix.
  const rangeEnd = Buffer.concat([name, Buffer.from('0')])
  return ofKeys({ key, rangeEnd })
}

export function ofLeaderKey({ leader }: Decoded<'v3electionpb.ResignRequest'>): Summary {
  return ofKeys(leader ?? { key: noBytes })
}

export function isWrite({ type }: TxnOperation): boolean {
  return type === 'put' || type === 'delete'
}

const operationTypes = { range: 'get', put: 'put', deleteRange: 'delete' } as const

/**
 * Lists a transaction's comparisons and the operations of the branch that has run. If the outcome is not known, as for
 * every nested transaction, both branches are listed.
 */
function operationsOf({ compare, success, failure }: TxnRequest, succeeded?: boolean): TxnOperation[] {
  const successRequests = succeeded === false ? [] : success
  const failureRequests = succeeded === true ? [] : failure
  const requests = [...successRequests, ...failureRequests]

  return [
    ...compare.map((keys) => operationOn('compare', keys)),
    ...requests.flatMap((request) => {
      if (request === undefined) return []
      return request.type === 'txn' ? operationsOf(request) : operationOn(operationTypes[request.type], request)
    }),
  ]
}

function operationOn(type: TxnOperation['type'], { key = noBytes, rangeEnd = noBytes }: Partial<Keys>): TxnOperation {
  return { type, key, rangeEnd }
}
