import { ProtoReader, readCompaction, readDeleteRange, readPut, readTxn } from 'synod/internal/wire'
import {
  checkDeleteRange,
  checkLeaseGrant,
  checkPut,
  checkTxn,
  errors,
  refuseReading,
  refuseRequest,
} from 'synod/internal/store'
import type { Caller, Operation, Store, StoreError } from 'synod/internal/store'
import { decode } from '../proto/codec.ts'

// Applies the requests in etcd's write-ahead log (WAL) to the imported store, as etcd would at its next start. The WAL
// has every request that reached consensus, also those that etcd then rejected, and it does not record outcomes. So a
// request is replayed only if its outcome is certain to be the same as in etcd. Otherwise the whole import fails.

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

/**
 * The field numbers of requests that change nothing which is imported: ranges (3), lease checkpoints (11), logins and
 * reads of users and roles (1012 to 1202), and the versions and names of etcd's members (from 1300).
 */
const unimportedFields: ReadonlySet<number> = new Set([3, 11, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302])
/** The fields for users and roles run from `fields.authEnable` to just before this one. */
const firstClusterField = 1300
/** The only action of an AlarmRequest that changes nothing. */
const listAlarms = 0
/** etcd raises a shorter TTL to this one, given its default election timeout. */
const leastTtlSeconds = 2

/** The errors that depend only on the data. If Synod's store returns one, etcd has rejected the request too. */
const dataErrors: ReadonlySet<StoreError> = new Set([
  errors.keyNotFound,
  errors.leaseNotFound,
  errors.leaseExists,
  errors.compacted,
  errors.futureRevision,
])

type Write = Extract<Operation, { type: 'put' | 'deleteRange' | 'txn' | 'compact' | 'leaseGrant' | 'leaseRevoke' }>

/** Only etcd can tell the outcome of a request. The message describes the request. */
export class NotReplayable extends Error {}

/**
 * Applies the encoded requests, and returns how many writes succeeded. `hasAlarm` says whether etcd's database has an
 * active alarm, such as the one for a full database. Throws `NotReplayable` or `WireError`.
 */
export function replay(store: Store, requests: readonly Uint8Array[], hasAlarm: boolean): number {
  let applied = 0
  let mayHaveAlarm = hasAlarm
  for (const request of requests) {
    const { write, caller, changesAlarm } = readRequest(request, store)
    mayHaveAlarm ||= changesAlarm
    if (write === undefined || wasDenied(write, caller, store)) continue
    if (mayHaveAlarm) throw new NotReplayable('a write that an alarm may have blocked')

    if (applyWrite(write, caller, store)) applied++
  }
  return applied
}

/**
 * Returns true if the write succeeded, and false if it failed in a way in which it has certainly failed in etcd too.
 * Throws `NotReplayable` for any other failure, because etcd may have accepted the write.
 */
function applyWrite(write: Write, caller: Caller | undefined, store: Store): boolean {
  const validationError = checkWrite(write, store)
  // Wrapping the write in a `caller` operation makes the store check that user's permissions.
  const operation: Operation = caller === undefined ? write : { type: 'caller', ...caller, operation: write }
  const result = validationError ?? store.apply(operation)
  if (result.type !== 'error') return true

  if (validationError === undefined && dataErrors.has(result)) return false
  throw new NotReplayable(`a write that Synod rejects (${result.message})`)
}

/**
 * Whether every release of etcd would have denied this write for lack of permissions, so that it can be skipped. This
 * matters even after a clean stop, when the WAL of etcd 3.4 can still end with a denied write.
 *
 * Of all releases, 3.4 checks the least, so this makes only its checks. Unlike Synod, it does not look into nested
 * transactions, and for a put in a transaction it ignores the lease and the request for the previous value (`prevKv`).
 * `refuseRequest` and `refuseReading` are Synod's permission checks. They return an error, or undefined.
 */
function wasDenied(write: Write, caller: Caller | undefined, store: Store): boolean {
  const isDenial = (error: StoreError | undefined): boolean =>
    error === errors.permissionDenied || error === errors.noUser

  if (write.type === 'put' || write.type === 'deleteRange') return isDenial(refuseRequest(store, caller, write))
  if (write.type !== 'txn') return false

  // A transaction is denied if any comparison is, or any operation in either branch.
  if (write.compare.some((compare) => isDenial(refuseReading(store, caller, compare)))) return true
  return [...write.success, ...write.failure].some((op) => {
    if (op === undefined || op.type === 'txn') return false

    const checkedByEtcd = op.type === 'put' ? { ...op, lease: 0n, prevKv: false } : op
    return isDenial(refuseRequest(store, caller, checkedByEtcd))
  })
}

interface Request {
  /** Undefined if the request changes nothing that is imported. */
  write?: Write
  /** The user who sent the request. Undefined if the request names none. */
  caller?: Caller
  /** Whether the request raises or clears an alarm. */
  changesAlarm: boolean
}

/** Decodes an InternalRaftRequest, which has one field for its type of request, and perhaps a header. */
function readRequest(bytes: Uint8Array, { users }: Store): Request {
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

/** Returns the error for an invalid write, which must not reach the store. */
function checkWrite(write: Write, { compacted }: Store): StoreError | undefined {
  if (write.type === 'put') return checkPut(write)
  if (write.type === 'deleteRange') return checkDeleteRange(write)
  if (write.type === 'leaseGrant') return checkLeaseGrant(write.ttlSeconds)
  // No limit on the number of operations applies, because etcd has already checked its own --max-txn-ops.
  return write.type === 'txn' ? checkTxn(write, compacted, Infinity) : undefined
}
