import { isUtf8 } from 'node:buffer'
import type { TxnRequest } from 'synod/internal/store'
import { noBytes, TooMany, WireError } from 'synod/internal/wire'
import { hexadecimal } from '../base/identity.ts'
import { decodeTxn, type TxnSettings } from '../config/decoding-limits.ts'
import { decode } from '../proto/codec.ts'
import type { Decoded, MessageName } from '../proto/message-types.ts'

// A summary has the parts of a request that may appear in the audit log, in warnings and in the load report. Each row
// in rpcs.ts names one of the `of…` functions below. They list each field by name, so that values, passwords and tokens
// cannot reach a log.

export type Fields = Readonly<Record<string, unknown>>

/** One key, or the keys from `key` up to `rangeEnd`. */
export interface Keys {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

export interface TxnOperation extends Keys {
  readonly type: 'compare' | 'get' | 'put' | 'delete'
}

export interface Summary {
  readonly keys?: Keys
  readonly operations?: readonly TxnOperation[]
  readonly fields?: Fields
  /** Set if this request only reads, although its method can write. */
  readonly isRead?: boolean
}

/** Longer keys and names are cut, and further operations are only counted, so that no request makes a huge line. */
const textMax = 1024
const operationsMax = 256

/** Summarizes the encoded request, for transactions, which have their own decoder, and where no field is needed. */
interface RawSummarizer {
  /** `succeeded` selects the branch of a transaction. Without it, and in nested transactions, both branches count. */
  readonly ofBytes: (config: TxnSettings, message: Uint8Array, succeeded?: boolean) => Summary
}

export type Summarizer<Request> = ((request: Request) => Summary) | RawSummarizer

export type Summarize = RawSummarizer['ofBytes']

/** Returns a function that summarizes encoded requests, including malformed ones. */
export function summarizing<Name extends MessageName>(name: Name, summarizer: Summarizer<Decoded<Name>>): Summarize {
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

const cut = (name: string): string => name.slice(0, textMax)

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
  return { fields: { lease: id === 0n ? undefined : hexadecimal(id) } }
}

export function ofMember({ id, peerUrls }: { id?: bigint; peerUrls?: readonly string[] }): Summary {
  const fields: Record<string, string> = {}
  if (id !== undefined) fields['targetMember'] = hexadecimal(id)
  if (peerUrls !== undefined) fields['peerUrls'] = cut(peerUrls.join())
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
  return { fields: { targetUser: cut(name), role: role?.slice(0, textMax) } }
}

export function ofRole({ role }: { role: string }): Summary {
  return { fields: { role: cut(role) } }
}

export function ofGrantedPermission({ name, perm }: Decoded<'AuthRoleGrantPermissionRequest'>): Summary {
  const granted = perm && { permission: permissionNames[perm.type], ...keyFields(perm) }
  return { fields: { role: cut(name), ...granted } }
}

export function ofRevokedPermission(request: Decoded<'AuthRoleRevokePermissionRequest'>): Summary {
  return { fields: { role: cut(request.role), ...keyFields(request) } }
}

/** The keys of a lock or an election begin with its name and a slash. */
export function ofQueue({ name }: { name: Uint8Array }): Summary {
  // '0' is the byte after '/'.
  return ofKeys({ key: Buffer.concat([name, Buffer.from('/')]), rangeEnd: Buffer.concat([name, Buffer.from('0')]) })
}

export function ofLeaderKey({ leader }: Decoded<'v3electionpb.ResignRequest'>): Summary {
  return ofKeys(leader ?? { key: noBytes })
}

export function isWrite({ type }: TxnOperation): boolean {
  return type === 'put' || type === 'delete'
}

const operationTypes = { range: 'get', put: 'put', deleteRange: 'delete' } as const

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

/** A summary as the fields of a log line. */
export function fieldsOf({ keys, operations, fields }: Summary): Fields {
  const line: Record<string, unknown> = keys === undefined ? {} : { ...keyFields(keys) }
  if (operations !== undefined) {
    line['operations'] = operations.slice(0, operationsMax).map(operationFields)
    if (operations.length > operationsMax) line['operationsOmitted'] = operations.length - operationsMax
  }
  return { ...line, ...fields }
}

function operationFields(operation: TxnOperation): Fields {
  return { type: operation.type, ...keyFields(operation) }
}

function keyFields({ key, rangeEnd }: Keys): Fields {
  const keyField = bytesField('key', key)
  return rangeEnd.length > 0 ? { ...keyField, ...bytesField('rangeEnd', rangeEnd) } : keyField
}

/** Shows bytes as text if they are UTF-8, and otherwise in base64 under another name, such as `keyBase64`. */
function bytesField(name: string, bytes: Uint8Array): Fields {
  const shown = Buffer.from(bytes.subarray(0, textMax))
  const field = isUtf8(shown) ? { [name]: shown.toString() } : { [`${name}Base64`]: shown.toString('base64') }
  return bytes.length > textMax ? { ...field, truncated: true } : field
}

/** The method as logs show it, such as KV/Put. */
export function methodOf({ path }: { readonly path: string }): string {
  return path.slice(path.lastIndexOf('.') + 1)
}
