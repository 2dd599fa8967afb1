import { isUtf8 } from 'node:buffer'
import type { Unary } from 'synod/internal/grpc'
import type { TxnRequest } from 'synod/internal/store'
import { noBytes, TooMany, WireError } from 'synod/internal/wire'
import { hexadecimal } from '../config/identity.ts'
import { decodeTxn, type TxnSettings } from '../decoding-limits.ts'
import type { Access, Asking } from '../etcd/auth/access.ts'
import { decode } from '../proto/codec.ts'
import type { MethodPath } from '../proto/message-types.ts'

// The parts of a request that may be logged. Each field is listed here by name, so that values, passwords and tokens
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

const cut = (name: string): string => name.slice(0, textMax)
const keysOf = ({ key = noBytes, rangeEnd = noBytes }: Partial<Keys> = {}): Summary => ({ keys: { key, rangeEnd } })
const ofMember = ({ id }: { id: bigint }): Summary => ({ fields: { targetMember: hexadecimal(id) } })
const ofLease = ({ id }: { id: bigint }): Summary => ({ fields: { lease: id === 0n ? undefined : hexadecimal(id) } })
const ofUser = (name: string, role?: string): Summary => ({
  fields: { targetUser: cut(name), role: role?.slice(0, textMax) },
})
const ofRole = (role: string): Summary => ({ fields: { role: cut(role) } })

/** The keys of a lock or an election begin with its name and a slash. */
function ofQueue({ name }: { name: Uint8Array }): Summary {
  return keysOf({ key: Buffer.concat([name, Buffer.from('/')]), rangeEnd: Buffer.concat([name, Buffer.from('0')]) })
}

const summaries: { readonly [Path in MethodPath]?: (message: Uint8Array) => Summary } = {
  '/etcdserverpb.KV/Range': (message) => keysOf(decode('RangeRequest', message)),
  '/etcdserverpb.KV/RangeStream': (message) => keysOf(decode('RangeRequest', message)),
  '/etcdserverpb.KV/Put': (message) => keysOf(decode('PutRequest', message)),
  '/etcdserverpb.KV/DeleteRange': (message) => keysOf(decode('DeleteRangeRequest', message)),
  '/etcdserverpb.KV/Compact': (message) => ({ fields: { upTo: decode('CompactionRequest', message).revision } }),
  '/etcdserverpb.Watch/Watch': (message) => {
    const { createRequest } = decode('WatchRequest', message)
    return createRequest === undefined ? {} : keysOf(createRequest)
  },
  '/etcdserverpb.Lease/LeaseGrant': (message) => ofLease(decode('LeaseGrantRequest', message)),
  '/etcdserverpb.Lease/LeaseRevoke': (message) => ofLease(decode('LeaseRevokeRequest', message)),
  '/etcdserverpb.Lease/LeaseTimeToLive': (message) => ofLease(decode('LeaseTimeToLiveRequest', message)),
  '/etcdserverpb.Cluster/MemberAdd': (message) => ({
    fields: { peerUrls: cut(decode('MemberAddRequest', message).peerUrls.join()) },
  }),
  '/etcdserverpb.Cluster/MemberRemove': (message) => ofMember(decode('MemberRemoveRequest', message)),
  '/etcdserverpb.Cluster/MemberUpdate': (message) => {
    const { id, peerUrls } = decode('MemberUpdateRequest', message)
    return { fields: { targetMember: hexadecimal(id), peerUrls: cut(peerUrls.join()) } }
  },
  '/etcdserverpb.Cluster/MemberPromote': (message) => ofMember(decode('MemberPromoteRequest', message)),
  '/etcdserverpb.Maintenance/MoveLeader': (message) => ofMember({ id: decode('MoveLeaderRequest', message).target }),
  '/etcdserverpb.Maintenance/Alarm': (message) => {
    const { action, alarm } = decode('AlarmRequest', message)
    const fields = {
      action: ['GET', 'ACTIVATE', 'DEACTIVATE'][action],
      alarm: [undefined, 'NOSPACE', 'CORRUPT'][alarm],
    }
    return { fields, isRead: action === 0 }
  },
  '/etcdserverpb.Auth/UserAdd': (message) => ofUser(decode('AuthUserAddRequest', message).name),
  '/etcdserverpb.Auth/UserGet': (message) => ofUser(decode('AuthUserGetRequest', message).name),
  '/etcdserverpb.Auth/UserDelete': (message) => ofUser(decode('AuthUserDeleteRequest', message).name),
  '/etcdserverpb.Auth/UserChangePassword': (message) => ofUser(decode('AuthUserChangePasswordRequest', message).name),
  '/etcdserverpb.Auth/UserGrantRole': (message) => {
    const { user, role } = decode('AuthUserGrantRoleRequest', message)
    return ofUser(user, role)
  },
  '/etcdserverpb.Auth/UserRevokeRole': (message) => {
    const { name, role } = decode('AuthUserRevokeRoleRequest', message)
    return ofUser(name, role)
  },
  '/etcdserverpb.Auth/RoleAdd': (message) => ofRole(decode('AuthRoleAddRequest', message).name),
  '/etcdserverpb.Auth/RoleGet': (message) => ofRole(decode('AuthRoleGetRequest', message).role),
  '/etcdserverpb.Auth/RoleDelete': (message) => ofRole(decode('AuthRoleDeleteRequest', message).role),
  '/etcdserverpb.Auth/RoleGrantPermission': (message) => {
    const { name, perm } = decode('AuthRoleGrantPermissionRequest', message)
    const granted = perm && { permission: ['READ', 'WRITE', 'READWRITE'][perm.type], ...keyFields(perm) }
    return { fields: { role: cut(name), ...granted } }
  },
  '/etcdserverpb.Auth/RoleRevokePermission': (message) => {
    const request = decode('AuthRoleRevokePermissionRequest', message)
    return { fields: { role: cut(request.role), ...keyFields(request) } }
  },
  '/v3lockpb.Lock/Lock': (message) => ofQueue(decode('v3lockpb.LockRequest', message)),
  '/v3lockpb.Lock/Unlock': (message) => keysOf(decode('v3lockpb.UnlockRequest', message)),
  '/v3electionpb.Election/Campaign': (message) => ofQueue(decode('v3electionpb.CampaignRequest', message)),
  '/v3electionpb.Election/Proclaim': (message) => keysOf(decode('v3electionpb.ProclaimRequest', message).leader),
  '/v3electionpb.Election/Resign': (message) => keysOf(decode('v3electionpb.ResignRequest', message).leader),
  '/v3electionpb.Election/Leader': (message) => ofQueue(decode('v3electionpb.LeaderRequest', message)),
  '/v3electionpb.Election/Observe': (message) => ofQueue(decode('v3electionpb.LeaderRequest', message)),
}

export const txnPath: MethodPath = '/etcdserverpb.KV/Txn'
export const watchPath: MethodPath = '/etcdserverpb.Watch/Watch'
export const loginPath: MethodPath = '/etcdserverpb.Auth/Authenticate'

/** `succeeded` selects the branch of a transaction. Without it, and in nested transactions, both branches count. */
export function summarize(config: TxnSettings, path: string, message: Uint8Array, succeeded?: boolean): Summary {
  try {
    if (path !== txnPath) return summaries[path as MethodPath]?.(message) ?? {}
    const operations = operationsOf(decodeTxn(config, message), succeeded)
    return { operations, isRead: !operations.some(isWrite) }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return { fields: error instanceof TooMany ? { tooLarge: true } : { malformed: true } }
  }
}

/** Whether field 1, a short key, is not followed by field 2, the range end. Encoders write fields in this order. */
export function isForOneKey(message: Uint8Array): boolean {
  const length = message[1] ?? 0
  return message[0] === 0x0a && length < 0x80 && message[2 + length] !== 0x12
}

export function isWrite({ type }: TxnOperation): boolean {
  return type === 'put' || type === 'delete'
}

const operationTypes = { range: 'get', put: 'put', deleteRange: 'delete' } as const

function operationsOf({ compare, success, failure }: TxnRequest, succeeded?: boolean): TxnOperation[] {
  const requests = [...(succeeded === false ? [] : success), ...(succeeded === true ? [] : failure)]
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
  const listed = operations?.slice(0, operationsMax).map(operationFields)
  const omitted = (operations?.length ?? 0) - operationsMax
  return {
    ...(keys && keyFields(keys)),
    ...(listed && { operations: listed }),
    ...(omitted > 0 && { operationsOmitted: omitted }),
    ...fields,
  }
}

function operationFields(operation: TxnOperation): Fields {
  return { type: operation.type, ...keyFields(operation) }
}

function keyFields({ key, rangeEnd }: Keys): Fields {
  return { ...bytesField('key', key), ...(rangeEnd.length > 0 && bytesField('rangeEnd', rangeEnd)) }
}

function bytesField(name: string, bytes: Uint8Array): Fields {
  const shown = Buffer.from(bytes.subarray(0, textMax))
  const field = isUtf8(shown) ? { [name]: shown.toString() } : { [`${name}Base64`]: shown.toString('base64') }
  return bytes.length > textMax ? { ...field, truncated: true } : field
}

/** `/etcdserverpb.KV/Put` is `KV/Put`. */
export function methodOf({ path }: Pick<Unary, 'path'>): string {
  return path.slice(path.lastIndexOf('.') + 1)
}

/** Undefined if authentication is disabled, or the call has no valid credentials. */
export function userOf(access: Access, call: Asking): string | undefined {
  const caller = access.callerOf(call)
  return caller === undefined || 'type' in caller ? undefined : caller.user
}

/** The user who tries to log in. An unknown name is not returned, because it may be a misplaced password. */
export function loginName(users: ReadonlyMap<string, unknown>, message: Uint8Array): string | undefined {
  try {
    const { name } = decode('AuthenticateRequest', message)
    return users.has(name) ? name : undefined
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return undefined
  }
}
