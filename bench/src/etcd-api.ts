import { Message, MessageWriter } from './protobuf.ts'

/**
 * The few calls of etcd's API that the benchmarks and the chaos run need. Not shared with the server on purpose: a
 * mistake in the server's encoding would otherwise be cancelled by the same mistake here. The numbers in this file's
 * functions are the field numbers in etcd's rpc.proto and kv.proto.
 */
export const paths = {
  put: '/etcdserverpb.KV/Put',
  range: '/etcdserverpb.KV/Range',
  deleteRange: '/etcdserverpb.KV/DeleteRange',
  txn: '/etcdserverpb.KV/Txn',
  compact: '/etcdserverpb.KV/Compact',
  leaseGrant: '/etcdserverpb.Lease/LeaseGrant',
  leaseRevoke: '/etcdserverpb.Lease/LeaseRevoke',
  leaseKeepAlive: '/etcdserverpb.Lease/LeaseKeepAlive',
  leaseTimeToLive: '/etcdserverpb.Lease/LeaseTimeToLive',
  lock: '/v3lockpb.Lock/Lock',
  status: '/etcdserverpb.Maintenance/Status',
  hashKv: '/etcdserverpb.Maintenance/HashKV',
  memberList: '/etcdserverpb.Cluster/MemberList',
  memberAdd: '/etcdserverpb.Cluster/MemberAdd',
  memberRemove: '/etcdserverpb.Cluster/MemberRemove',
  memberPromote: '/etcdserverpb.Cluster/MemberPromote',
} as const

/** A key in a range response. */
export interface KeyValue {
  readonly key: string
  readonly value: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
}

/** The options of a read. */
export interface RangeOptions {
  readonly key: string
  /** Every key that begins with `key`. */
  readonly prefix?: boolean
  /** Every key from `key` on. */
  readonly toEnd?: boolean
  /** Maximum number of keys in the response. */
  readonly limit?: number
  readonly revision?: number
  readonly serializable?: boolean
  readonly countOnly?: boolean
  /** Only keys that were changed at exactly this revision. */
  readonly modRevision?: number
}

export type TxnOperation =
  | { readonly put: { readonly key: string; readonly value: string } }
  | { readonly delete: string }
  | { readonly range: RangeOptions }

/** A transaction with two branches, chosen by comparing the mod revision of one key. Without a guard, `success` runs. */
export interface TxnOptions {
  readonly guard?: { readonly key: string; readonly modRevision: number }
  readonly success: readonly TxnOperation[]
  readonly failure?: readonly TxnOperation[]
}

export interface RangeResponse {
  readonly revision: number
  readonly found: readonly KeyValue[]
  readonly count: number
}

export interface TxnResponse {
  readonly revision: number
  readonly succeeded: boolean
  /** The responses to the reads of the branch that ran, in order. */
  readonly ranges: readonly RangeResponse[]
}

export interface StatusResponse {
  readonly memberId: bigint
  readonly revision: number
  /** 0 if the member knows of no leader. */
  readonly leader: bigint
  readonly raftTerm: number
  readonly version: string
}

export function putRequest(key: string, value: string, lease: bigint = 0n): Uint8Array {
  return new MessageWriter().bytes(1, key).bytes(2, value).int(3, lease).done()
}

export function rangeRequest(options: RangeOptions): Uint8Array {
  const out = new MessageWriter().bytes(1, options.key)
  if (options.prefix === true) out.bytes(2, prefixEnd(options.key))
  if (options.toEnd === true) out.bytes(2, '\0')
  out.int(3, options.limit ?? 0)
  out.int(4, options.revision ?? 0)
  out.int(7, options.serializable ?? false)
  out.int(9, options.countOnly ?? false)
  if (options.modRevision !== undefined) out.int(10, options.modRevision).int(11, options.modRevision)
  return out.done()
}

export function deleteRequest(key: string): Uint8Array {
  return new MessageWriter().bytes(1, key).done()
}

const modRevisionTarget = 2

export function txnRequest({ guard, success, failure = [] }: TxnOptions): Uint8Array {
  const out = new MessageWriter()
  if (guard !== undefined) {
    const compare = new MessageWriter().int(2, modRevisionTarget).bytes(3, guard.key).oneofInt(6, guard.modRevision)
    out.message(1, compare.done())
  }
  for (const operation of success) out.message(2, requestOperation(operation))
  for (const operation of failure) out.message(3, requestOperation(operation))
  return out.done()
}

function requestOperation(operation: TxnOperation): Uint8Array {
  const out = new MessageWriter()
  if ('range' in operation) return out.message(1, rangeRequest(operation.range)).done()
  if ('put' in operation) return out.message(2, putRequest(operation.put.key, operation.put.value)).done()
  return out.message(3, deleteRequest(operation.delete)).done()
}

/** With `physical`, the server responds only after the old revisions are removed. */
export function compactRequest(revision: number, physical: boolean = false): Uint8Array {
  return new MessageWriter().int(1, revision).int(2, physical).done()
}

export function hashKvRequest(revision: number): Uint8Array {
  return new MessageWriter().int(1, revision).done()
}

export function leaseGrantRequest(id: bigint, seconds: number): Uint8Array {
  return new MessageWriter().int(1, seconds).int(2, id).done()
}

/** For LeaseRevoke and LeaseKeepAlive. */
export function leaseIdRequest(id: bigint): Uint8Array {
  return new MessageWriter().int(1, id).done()
}

/** Returns the TTL of a granted or renewed lease, or 0 if the lease no longer exists. */
export function readLeaseSeconds(bytes: Uint8Array): number {
  return new Message(bytes).int(3)
}

/** Waits for the lock `name`, whose key is `name/` and the lease in hexadecimal. */
export function lockRequest(name: string, lease: bigint): Uint8Array {
  return new MessageWriter().bytes(1, name).int(2, lease).done()
}

/** Returns the revision in the header of any response. */
export function readRevision(bytes: Uint8Array): number {
  return new Message(bytes).message(1).int(3)
}

export function readRange(bytes: Uint8Array): RangeResponse {
  return rangeResponse(new Message(bytes))
}

export function readDeleted(bytes: Uint8Array): { revision: number; deleted: number } {
  const message = new Message(bytes)
  return { revision: message.message(1).int(3), deleted: message.int(2) }
}

export function readTxn(bytes: Uint8Array): TxnResponse {
  const message = new Message(bytes)
  return {
    revision: message.message(1).int(3),
    succeeded: message.int(2) === 1,
    ranges: message.messages(3).flatMap((response) => response.messages(1).map(rangeResponse)),
  }
}

export function readStatus(bytes: Uint8Array): StatusResponse {
  const message = new Message(bytes)
  const header = message.message(1)
  return {
    memberId: header.id(2),
    revision: header.int(3),
    leader: message.id(4),
    raftTerm: message.int(6),
    version: message.text(2),
  }
}

export function readHashKv(bytes: Uint8Array): { hash: number; compactRevision: number } {
  const message = new Message(bytes)
  return { hash: message.int(2), compactRevision: message.int(3) }
}

/** A member in the cluster's list. */
export interface ListedMember {
  readonly id: bigint
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly isLearner: boolean
}

/** Requests a linearizable member list. */
export function memberListRequest(): Uint8Array {
  return new MessageWriter().int(1, true).done()
}

export function memberAddRequest(peerUrl: string, isLearner: boolean): Uint8Array {
  return new MessageWriter().bytes(1, peerUrl).int(2, isLearner).done()
}

/** For MemberRemove and MemberPromote. */
export function memberIdRequest(id: bigint): Uint8Array {
  return new MessageWriter().int(1, id).done()
}

/** The id of the member that was added. */
export function readMemberAdd(bytes: Uint8Array): bigint {
  return new Message(bytes).message(2).id(1)
}

export function readMemberList(bytes: Uint8Array): ListedMember[] {
  return new Message(bytes).messages(2).map((member) => ({
    id: member.id(1),
    name: member.text(2),
    peerUrls: member.texts(3),
    isLearner: member.int(5) === 1,
  }))
}

function rangeResponse(message: Message): RangeResponse {
  const found = message.messages(2).map((kv) => ({
    key: kv.text(1),
    value: kv.text(5),
    createRevision: kv.int(2),
    modRevision: kv.int(3),
    version: kv.int(4),
  }))
  return { revision: message.message(1).int(3), found, count: message.int(4) }
}

/** The first key after all that begin with `prefix`, whose last character must be ASCII. */
function prefixEnd(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)
}
