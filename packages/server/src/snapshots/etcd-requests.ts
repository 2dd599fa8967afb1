import { ProtoReader, readCompaction, readDeleteRange, readPut, readTxn } from 'synod/internal/wire'
import type { Caller, Operation, Store } from 'synod/internal/store'
import { decode } from '../proto/codec.ts'

// Decodes the requests in etcd's write-ahead log (WAL) into operations of Synod's store, for an import.

/** The field numbers of etcd's InternalRaftRequest, which is what a log entry holds. */
const fields = {
  /** The request's ID, which is not needed. */
  id: 1,
  /** Only a request of the v2 API has this field, its method. Such requests are skipped. */
  v2: 2,
  put: 4,
  deleteRange: 5,
  txn: 6,
  compaction: 7,
  leaseGrant: 8,
  leaseRevoke: 9,
  alarm: 10,
  /** Names the user who sent the request. */
  header: 100,
  authEnable: 1000,
  authDisable: 1011,
} as const

/** The field numbers of requests that change nothing which is imported. */
const unimportedFields: ReadonlySet<number> = new Set(
  Object.values({
    range: 3,
    leaseCheckpoint: 11,
    authenticate: 1012,
    authStatus: 1013,
    userGet: 1102,
    userList: 1106,
    roleList: 1107,
    roleGet: 1202,
    clusterVersionSet: 1300,
    memberAttributesSet: 1301,
    downgradeInfoSet: 1302,
  }),
)
/** The fields for users and roles run from `fields.authEnable` to just before this one. */
const firstClusterField = 1300
/** The only action of an AlarmRequest that changes nothing. */
const listAlarms = 0
/** etcd raises a shorter TTL to this one, given its default election timeout. */
const leastTtlSeconds = 2

export type Write = Extract<
  Operation,
  { type: 'put' | 'deleteRange' | 'txn' | 'compact' | 'leaseGrant' | 'leaseRevoke' }
>

/** Only etcd can tell the outcome of a request. The message describes the request. */
export class NotReplayable extends Error {}

interface Request {
  /** Undefined if the request changes nothing that is imported. */
  write?: Write
  /** The user who sent the request. Undefined if the request names none. */
  caller?: Caller
  /** Whether the request raises or clears an alarm. */
  changesAlarm: boolean
}

/** Decodes an InternalRaftRequest, which has one field for its type of request, and perhaps a header. */
export function readRequest(bytes: Uint8Array, { users }: Store): Request {
  const request: Request = { changesAlarm: false }
  const input = new ProtoReader(bytes)
  // `next` returns the number of the next field, or 0 at the end. For a v2 request, stop early and return no write.
  for (let field = input.next(); field !== 0 && field !== fields.v2; field = input.next()) {
    // Skip an AuthEnable or AuthDisable that is already in effect. etcd 3.4 does not record that it has applied
    // AuthEnable, so that request can be in the log even after a clean stop.
    const isInEffect = field === (users.enabled ? fields.authEnable : fields.authDisable)
    if (field === fields.id || isInEffect || unimportedFields.has(field)) {
      input.skip()
    } else if (field === fields.alarm) {
      request.changesAlarm = decode('AlarmRequest', input.bytes()).action !== listAlarms
    } else if (field === fields.header) {
      const { username, authRevision } = decode('RequestHeader', input.bytes())
      if (username !== '') request.caller = { user: username, revision: authRevision }
    } else {
      request.write = readWrite(field, input.bytes())
    }
  }
  return request
}

/** Decodes the write in this field. Throws `NotReplayable` for any other kind of request. */
function readWrite(field: number, message: Uint8Array): Write {
  switch (field) {
    case fields.put:
      return readPut(new ProtoReader(message))
    case fields.deleteRange:
      return readDeleteRange(new ProtoReader(message))
    case fields.txn:
      return readTxn(new ProtoReader(message))
    case fields.compaction:
      return { ...readCompaction(new ProtoReader(message)), type: 'compact' }
    case fields.leaseGrant: {
      const { id, ttl } = decode('LeaseGrantRequest', message)
      if (id === 0n) throw new NotReplayable('a lease without an ID')
      return { type: 'leaseGrant', id, ttlSeconds: Math.max(ttl, leastTtlSeconds) }
    }
    case fields.leaseRevoke:
      return { type: 'leaseRevoke', id: decode('LeaseRevokeRequest', message).id }
    default: {
      const isAuth = field >= fields.authEnable && field < firstClusterField
      throw new NotReplayable(isAuth ? 'a change to users or roles' : `a request of the unknown type ${field}`)
    }
  }
}
