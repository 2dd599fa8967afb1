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
import { NotReplayable, readRequest, type Write } from './etcd-requests.ts'

// Applies the requests in etcd's write-ahead log (WAL) to the imported store, as etcd would at its next start. The WAL
// has every request that reached consensus, also those that etcd then rejected, and it does not record outcomes. So a
// request is replayed only if its outcome is certain to be the same as in etcd. Otherwise the whole import fails.

/** The errors that depend only on the data. If Synod's store returns one, etcd has rejected the request too. */
const dataErrors: ReadonlySet<StoreError> = new Set([
  errors.keyNotFound,
  errors.leaseNotFound,
  errors.leaseExists,
  errors.compacted,
  errors.futureRevision,
])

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

/** Returns the error for an invalid write, which must not reach the store. */
function checkWrite(write: Write, { compacted }: Store): StoreError | undefined {
  if (write.type === 'put') return checkPut(write)
  if (write.type === 'deleteRange') return checkDeleteRange(write)
  if (write.type === 'leaseGrant') return checkLeaseGrant(write.ttlSeconds)
  // No limit on the number of operations applies, because etcd has already checked its own --max-txn-ops.
  return write.type === 'txn' ? checkTxn(write, compacted, Infinity) : undefined
}
