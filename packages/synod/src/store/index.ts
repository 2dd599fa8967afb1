/**
 * The replicated key-value store: a deterministic in-memory state machine with etcd's revisions, transactions,
 * compaction and leases. Requests are checked before they are proposed, encoded as operations, and applied by every
 * member in the order in which they were decided.
 *
 * @module
 */
export {
  checkDeleteRange,
  checkLeaseGrant,
  checkPut,
  checkComparisons,
  checkQuota,
  checkRange,
  checkTxn,
  takesSpace,
  txnOperationsMax,
} from './requests/checks.ts'
export { Budget } from './limits/budget.ts'
export { budgetLimits } from './limits/budget-limits.ts'
export { copiedBy } from './limits/work.ts'
export { changeOverhead } from './mvcc/revisions.ts'
export { countsOf, indexShare, keysMax, keysThatFit } from './limits/capacity.ts'
export { alarmTypes, isAlarmType } from './limits/alarms.ts'
export type { Alarm } from './limits/alarms.ts'
export { errors, removedOtherPermission } from './errors.ts'
export type { StoreError } from './errors.ts'
export { interval, keyBytes, keyText, type Interval } from './mvcc/key-text.ts'
export { LeaseReader } from './leases/leases.ts'
export { Lessor, lostLease } from './leases/lessor.ts'
export type { LeaseQuery, LeaseQueryLink, LessorMember, LessorPorts } from './leases/lessor-ports.ts'
export { WatchedLessor } from './leases/watched-lessor.ts'
export { initialLevel, levelOfRule, levels, newestLevel, raiseTo } from './levels.ts'
export { Probe } from './requests/probe.ts'
export { appendOperation, Operations } from './operations/command.ts'
export { decodeOperation, encodeOperation } from './operations/codec.ts'
export { operationFormat } from './operations/fields.ts'
export { withoutCaller, type BareOperation } from './operations/operation-types.ts'
export { rowOf } from './operations/table.ts'
export type { AlarmOperation, LeaseGrantOperation, Operation } from './operations/operation-types.ts'
export {
  refuseCaller,
  refuseLeaseChange,
  refuseLeaseKeys,
  refuseReading,
  refuseRequest,
  refuseRoot,
} from './auth/permissions.ts'
export { confusesRanges, isSameRange } from './auth/permission-ranges.ts'
export { permissionTypes, rootName, Users } from './auth/users.ts'
export type { Permission, Role, Session, User } from './auth/user-records.ts'
export type { Caller, HashReportOperation, HashRequestOperation, UsersChange } from './operations/operation-types.ts'
export type { LateReader } from './limits/pair-budget.ts'
export type { UnreadPairs } from './requests/range.ts'
export { costs, Pace } from './requests/pace.ts'
export { ReplicatedStore } from './replicated-store.ts'
export type { StoreContext } from './replicated-store.ts'
export {
  compareResults,
  compareTargets,
  isReadOnly,
  isSerializable,
  putOf,
  rangeOf,
  sortOrders,
  sortTargets,
} from '../wire/requests.ts'
export type {
  Compare,
  CompareOperand,
  DeleteRangeRequest,
  DeleteRangeResult,
  KeyValue,
  PutRequest,
  RangeRequest,
  RangeResult,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResult,
} from '../wire/requests.ts'
export { upgradedFormat } from './snapshot/snapshot.ts'
export { writeUsers } from './auth/users-snapshot.ts'
export { StateHash } from './mvcc/state-hash.ts'
export { Store } from './store.ts'
export type { OperationResult, StoreObserver } from './store.ts'
export { Watches, type Watch, type WatchEvent, type WatchReader } from './watch/watches.ts'
export type { Steps } from '../core/index.ts'
