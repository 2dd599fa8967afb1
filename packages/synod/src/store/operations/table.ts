import { Malformed, type Reader } from '../../core/index.ts'
import { refuseCaller, refuseLeaseChange, refuseRequest, refuseRoot, type Guarded } from '../auth/permissions.ts'
import { errors, type StoreError } from '../errors.ts'
import { lastLegacyLevel } from '../levels.ts'
import { isAlarmType, type Alarm, type Alarms } from '../limits/alarms.ts'
import { limitAlarms, limitKeys, limitLeases, limitSession, limitUsers } from '../limits/budget-limits.ts'
import { keysIn, leasesIn, workOfLogPass, workOfRequest, workOfUsers } from '../limits/work.ts'
import { checkTxn, takesSpace } from '../requests/checks.ts'
import { readId, readLeaseId, readMemberId, readNumber, writeId, writeNumber } from './fields.ts'
import type { BareOperation, Caller } from './operation-types.ts'
import {
  readDeleteRange,
  readPut,
  readTxn,
  requestKinds,
  writeDeleteRange,
  writePut,
  writeTxn,
} from './request-codec.ts'
import type { OperationRow } from './row.ts'
import { readUsersChange, writeUsersChange } from './users-codec.ts'

// The table of all store operations, whose fields are described in operation-types.ts. Each operation has one row, with
// these columns:
//
// - `code` identifies the operation in the log, as a kind, or a kind and a subkind. `write` and `read` encode its
//   fields.
// - `level` is the cluster level that the operation needs. That level says which features all members support.
// - `permission` checks the caller's rights, if authentication is enabled.
// - `alarm` checks whether an active alarm (CORRUPT or NOSPACE) forbids the operation.
// - `budget` limits what a malicious member can make the others do in Byzantine mode. All its parts are optional:
//   - `validate` rejects an operation whose cost cannot be estimated cheaply.
//   - `work` estimates the time that the operation takes, counted in visits to keys.
//   - `leases` names the leases whose keys the permission check must visit. Those visits count as work too.
//   - `limit` caps the growth of the state.
//   - `isOutsideQuota` marks state that the storage quota does not limit. Such a budget is checked in every mode.
//   - `isOncePerCommand` allows only one such operation in an entry of the log.
//   - `forbidsCaller` rejects the operation if it is sent on behalf of a user.
//
// A check returns an error, or undefined to allow the operation. For example, the row `leaseGrant` says that a grant
// has the kind 5, is allowed at every level, needs a valid caller, fails during either alarm, and is subject to the
// limit on leases.
//
// Members of different releases may run side by side, and a release skips an operation whose code it does not know.
// Such an operation must not count as work. Otherwise a new member would use up its budget sooner than an old one, and
// would reject a later operation that the old member applies.

// The values that many rows share.

/** Permission: there is nothing to check, because clients cannot request this operation. Only members propose it. */
const membersOnly = (): undefined => undefined

/** Permission: a client needs the root role. A member may also propose the operation on its own, without a caller. */
function rootOrMember(store: Guarded, caller: Caller | undefined): StoreError | undefined {
  return caller === undefined ? undefined : refuseRoot(store, caller)
}

/** Alarm: no alarm forbids the operation. */
const despiteAlarms = (): undefined => undefined

/** Alarm: CORRUPT forbids the operation, because it could destroy the only intact copy of the data. */
function needsIntactData({ corrupt }: Alarms): StoreError | undefined {
  return corrupt ? errors.corrupt : undefined
}

/** Alarm: both CORRUPT and NOSPACE forbid the operation. */
function needsSpace(alarms: Alarms): StoreError | undefined {
  return needsIntactData(alarms) ?? (alarms.noSpace ? errors.noSpace : undefined)
}

/** Budget: the operation adds no state, and takes little time or runs in steps. */
const unmetered = {}

/**
 * Every store operation, in the order of their codes. The type requires exactly one row for each `type` of operation.
 */
const table: { readonly [Type in BareOperation['type']]: OperationRow<Extract<BareOperation, { type: Type }>> } = {
  // A member proposes this to find out whether the cluster makes progress.
  nothing: {
    code: [0],
    level: 0,
    write: () => {},
    read: () => ({ type: 'nothing' }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: unmetered,
  },
  put: {
    code: [requestKinds.put],
    level: 0,
    write: writePut,
    read: readPut,
    permission: refuseRequest,
    alarm: needsSpace,
    budget: { work: workOfRequest, leases: leasesIn, limit: limitKeys },
  },
  deleteRange: {
    code: [requestKinds.deleteRange],
    level: 0,
    write: writeDeleteRange,
    read: readDeleteRange,
    permission: refuseRequest,
    alarm: needsIntactData,
    // A deletion counts as no work: the store carries it out in steps, and a deleted key cannot be deleted again.
    // A deletion that returns the deleted pairs (`prevKv`) does count its keys, because earlier releases count them.
    budget: { work: (store, request) => (request.prevKv ? keysIn(store, request) : 0) },
  },
  txn: {
    code: [requestKinds.txn],
    level: 0,
    write: writeTxn,
    read: readTxn,
    permission: refuseRequest,
    alarm: (alarms, txn) => (takesSpace(txn) ? needsSpace(alarms) : needsIntactData(alarms)),
    budget: { validate: checkTxn, work: workOfRequest, leases: leasesIn, limit: limitKeys },
  },
  compact: {
    code: [4],
    level: 0,
    write: (out, { revision, physical }) => {
      writeNumber(out, revision)
      out.flag(physical)
    },
    read: (input) => ({ type: 'compact', revision: readNumber(input), physical: input.flag() }),
    permission: rootOrMember,
    alarm: needsIntactData,
    // A compaction costs one pass over the revision log.
    budget: { work: () => workOfLogPass },
  },
  leaseGrant: {
    code: [5],
    level: 0,
    write: (out, { id, ttlSeconds }) => {
      writeId(out, id)
      out.u53(ttlSeconds)
    },
    read: (input) => ({ type: 'leaseGrant', id: readLeaseId(input), ttlSeconds: input.u53() }),
    permission: refuseCaller,
    alarm: needsSpace,
    budget: { limit: limitLeases },
  },
  leaseRevoke: {
    code: [6],
    level: 0,
    write: (out, { id }) => writeId(out, id),
    read: (input) => ({ type: 'leaseRevoke', id: readId(input) }),
    permission: (store, caller, { id }) => refuseLeaseChange(store, caller, id),
    alarm: needsIntactData,
    budget: { leases: ({ id }) => [id] },
  },
  // Ends a lease whose time has run out. It has no effect if the ID has been granted again since the grant with the
  // number `grantedAt`, or if the leader of a later `term` has taken over the leases.
  leaseExpire: {
    code: [7],
    level: 0,
    write: (out, { id, grantedAt, term }) => {
      writeId(out, id)
      out.u53(grantedAt)
      out.u53(term)
    },
    read: (input) => ({ type: 'leaseExpire', id: readId(input), grantedAt: input.u53(), term: input.u53() }),
    permission: membersOnly,
    alarm: needsIntactData,
    budget: unmetered,
  },
  // A new leader takes over the timing of all leases.
  leaseLead: {
    code: [8],
    level: 0,
    write: (out, { term }) => out.u53(term),
    read: (input) => ({ type: 'leaseLead', term: input.u53() }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: unmetered,
  },
  // Kind 9 is a range, which is valid only inside a transaction, and so has no row.

  // Raises or clears an alarm. `quotaBytes` is the size limit that was exceeded, or 0 for a manual alarm.
  alarm: {
    code: [10],
    level: 0,
    write: (out, { on, alarm, member, quotaBytes }) => {
      out.flag(on)
      out.u8(alarm)
      writeId(out, member)
      out.u53(quotaBytes)
    },
    read: (input) => ({
      type: 'alarm',
      on: input.flag(),
      alarm: readAlarmType(input),
      member: readMemberId(input),
      quotaBytes: input.u53(),
    }),
    permission: rootOrMember,
    alarm: despiteAlarms,
    budget: { limit: limitAlarms, isOutsideQuota: true },
  },
  // Only the leader keeps time for leases. So another member asks it for a lease's remaining time (`leaseAsk`), or for
  // a renewal (`leaseRenew`), and the leader responds with `leaseTell`. `question` is the ID of the request.
  leaseAsk: {
    code: [11],
    level: 0,
    write: (out, { id, question }) => {
      writeId(out, id)
      writeId(out, question)
    },
    read: (input) => ({ type: 'leaseAsk', id: readId(input), question: readId(input) }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: unmetered,
  },
  leaseTell: {
    code: [12],
    level: 0,
    write: (out, { question, seconds }) => {
      writeId(out, question)
      out.u53(seconds)
    },
    read: (input) => ({ type: 'leaseTell', question: readId(input), seconds: input.u53() }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: unmetered,
  },
  leaseRenew: {
    code: [13],
    // Earlier releases skip this operation. That does no harm, because it changes no replicated state.
    level: 0,
    write: (out, { id, question }) => {
      writeId(out, id)
      writeId(out, question)
    },
    read: (input) => ({ type: 'leaseRenew', id: readId(input), question: readId(input) }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: unmetered,
  },
  users: {
    // This row covers all subkinds of 14 that have no row of their own. The subkind says which change it is.
    code: [14],
    level: 1,
    write: (out, { change }) => writeUsersChange(out, change),
    read: (input) => ({ type: 'users', change: readUsersChange(input) }),
    permission: refuseRoot,
    alarm: despiteAlarms,
    budget: { work: workOfUsers, limit: limitUsers, isOutsideQuota: true },
  },
  // The code [14, 1] is `caller`, which only wraps another operation, and so has no row.

  // Creates or renews a user's login. `id` is the hash of its token, and `since` identifies the password that was
  // checked. `until` is the expiry time, and `now` the time of the proposal, both on the proposer's clock.
  session: {
    code: [14, 2],
    level: 1,
    write: (out, { id, user, since, until, now }) => {
      out.text(id)
      out.text(user)
      out.u53(since)
      out.u53(until)
      out.u53(now)
    },
    read: (input) => ({
      type: 'session',
      id: input.text(),
      user: input.text(),
      since: input.u53(),
      until: input.u53(),
      now: input.u53(),
    }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: { limit: limitSession, isOutsideQuota: true },
  },
  // Renews a lease through the log, for when no single member is trusted to keep the time.
  leaseRegrant: {
    code: [15, 0],
    // Only Byzantine mode proposes this, and every release that has that mode can read it.
    level: 0,
    write: (out, { id }) => writeId(out, id),
    read: (input) => ({ type: 'leaseRegrant', id: readId(input) }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: unmetered,
  },
  // Raises the cluster level to 2. Later levels use `raiseLevel`.
  upgrade: {
    code: [15, 1],
    level: 0,
    write: () => {},
    read: () => ({ type: 'upgrade' }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: unmetered,
  },
  // Records how much `time` the leader has counted, so that its successor does not start every lease from its full TTL.
  // The grants up to the number `grantedThrough` were made before that time. The leader may renew the leases in
  // `renewed` until `renewableUntil`, without writing to the log again.
  leaseCheckpoint: {
    code: [15, 2],
    level: 2,
    write: (out, { term, time, grantedThrough, renewed, renewableUntil }) => {
      out.u53(term)
      out.u53(time)
      out.u53(grantedThrough)
      out.u32(renewed.length)
      for (const id of renewed) writeId(out, id)
      out.u53(renewableUntil)
    },
    read: (input) => ({
      type: 'leaseCheckpoint',
      term: input.u53(),
      time: input.u53(),
      grantedThrough: input.u53(),
      // Each ID takes 8 bytes, which lets `count` reject a length that the input cannot hold.
      renewed: Array.from({ length: input.count(8) }, () => readId(input)),
      renewableUntil: input.u53(),
    }),
    permission: membersOnly,
    alarm: despiteAlarms,
    // A checkpoint may visit every lease, but cannot count as work, because earlier releases skip it. Its cost is
    // limited by allowing only one in each entry of the log.
    budget: { isOncePerCommand: true },
  },
  // Starts a corruption check. Each member hashes its store, and responds with a `hashReport`.
  hashRequest: {
    code: [15, 3],
    // Earlier releases skip this operation and the next, and so take no part in corruption checks.
    level: 0,
    write: (out, { check }) => writeId(out, check),
    read: (input) => ({ type: 'hashRequest', check: readId(input) }),
    permission: membersOnly,
    alarm: despiteAlarms,
    // Checking a user's permissions would count as work, which the releases that skip the operation would not count.
    budget: { forbidsCaller: true },
  },
  hashReport: {
    code: [15, 4],
    level: 0,
    write: (out, { check, member, revision, hash }) => {
      writeId(out, check)
      writeId(out, member)
      out.u53(revision)
      out.u32(hash)
    },
    read: (input) => ({
      type: 'hashReport',
      check: readId(input),
      member: readMemberId(input),
      revision: input.u53(),
      hash: input.u32(),
    }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: { forbidsCaller: true },
  },
  raiseLevel: {
    code: [15, 5],
    // Releases before 0.2.0 skip it. So it is proposed only if no member runs such a release. In Byzantine mode,
    // members also check that when they apply it.
    level: 0,
    write: (out, { level }) => out.u32(level),
    read: (input) => ({ type: 'raiseLevel', level: readRaisedLevel(input) }),
    permission: membersOnly,
    alarm: despiteAlarms,
    budget: { forbidsCaller: true },
  },
}

export const operationRows: readonly OperationRow<BareOperation>[] = Object.values(table)

/**
 * Returns the row for an operation's type. The row's functions accept only that type, which the compiler cannot check.
 */
export function rowOf({ type }: Pick<BareOperation, 'type'>): OperationRow<BareOperation> {
  return table[type]
}

/**
 * Reads the level of a `raiseLevel`, which must be above `lastLegacyLevel`. A member with a release before 0.2.0
 * supports the levels up to that one, but skips `raiseLevel`. If the operation could raise the cluster to such a level,
 * that member would keep running at a lower level than its peers.
 */
function readRaisedLevel(input: Reader): number {
  const level = input.u32()
  if (level <= lastLegacyLevel) throw new Malformed(`'raiseLevel' is not allowed for level ${level}`)
  return level
}

function readAlarmType(input: Reader): Alarm['alarm'] {
  const alarm = input.u8()
  if (!isAlarmType(alarm)) throw new Malformed(`unknown alarm type ${alarm}`)
  return alarm
}
