/**
 * An error as an etcd client receives it: a gRPC status code and a message, both of which clients match on. It is a
 * returned value, not an exception, because it is an operation's result and every member computes the same one.
 */
export interface StoreError {
  readonly type: 'error'
  /** A gRPC status code. */
  readonly code: number
  readonly message: string
}

function error(code: number, message: string): StoreError {
  return Object.freeze({ type: 'error', code, message })
}

// The gRPC status codes.
const invalidArgument = 3
const unknown = 2
const notFound = 5
const permissionDenied = 7
const resourceExhausted = 8
const failedPrecondition = 9
const outOfRange = 11
const internal = 13
const unavailable = 14
const dataLoss = 15
const unauthenticated = 16

/** The names of the store's errors. */
export type ErrorName =
  | 'emptyKey'
  | 'keyNotFound'
  | 'valueProvided'
  | 'leaseProvided'
  | 'tooManyOperations'
  | 'duplicateKey'
  | 'invalidSortOption'
  | 'invalidCompareResult'
  | 'invalidCompareTarget'
  | 'leaseNotFound'
  | 'noSpace'
  | 'tooManyKeys'
  | 'tooManyPairs'
  | 'appliedWithoutAnswer'
  | 'overBudget'
  | 'keyTooLong'
  | 'tooManyUsers'
  | 'nameTooLong'
  | 'leaseExists'
  | 'compacted'
  | 'futureRevision'
  | 'leaseTtlTooLarge'
  | 'corrupt'
  | 'invalidAlarm'
  | 'noUser'
  | 'noRole'
  | 'noPermission'
  | 'wrongPassword'
  | 'noPasswordUser'
  | 'invalidManagement'
  | 'oldUsers'
  | 'permissionDenied'
  | 'invalidToken'
  | 'authOff'
  | 'noRootUser'
  | 'noRootRole'
  | 'userExists'
  | 'userNotFound'
  | 'roleExists'
  | 'roleNotFound'
  | 'roleNotGranted'
  | 'permissionNotGranted'

/**
 * The errors with a fixed message. Those that begin with `etcdserver:` or `auth:` are etcd's own, word for word, unless
 * a comment says otherwise. Those that begin with `synod:` report limits that etcd does not have.
 */
export const errors: Readonly<Record<ErrorName, StoreError>> = {
  emptyKey: error(invalidArgument, 'etcdserver: key is not provided'),
  keyNotFound: error(invalidArgument, 'etcdserver: key not found'),
  valueProvided: error(invalidArgument, 'etcdserver: value is provided'),
  leaseProvided: error(invalidArgument, 'etcdserver: lease is provided'),
  tooManyOperations: error(invalidArgument, 'etcdserver: too many operations in txn request'),
  duplicateKey: error(invalidArgument, 'etcdserver: duplicate key given in txn request'),
  invalidSortOption: error(invalidArgument, 'etcdserver: invalid sort option'),
  /** etcd has no such error: it treats a comparison with an unknown result as true. */
  invalidCompareResult: error(invalidArgument, 'etcdserver: invalid compare result'),
  /** etcd has no such error: it compares zeros if the target is unknown. */
  invalidCompareTarget: error(invalidArgument, 'etcdserver: invalid compare target'),
  leaseNotFound: error(notFound, 'etcdserver: requested lease not found'),
  noSpace: error(resourceExhausted, 'etcdserver: mvcc: database space exceeded'),
  /** The limit exists because every member reads all the keys of a transaction. */
  tooManyKeys: error(
    resourceExhausted,
    'synod: this transaction reads more than 1000000 keys: set a limit, or split it into several requests',
  ),
  /** The limit follows from the member's heap size, so another member may be able to serve the same request. */
  tooManyPairs: error(
    resourceExhausted,
    'synod: the response has more keys than this member can hold in memory: set a limit and paginate',
  ),
  /** Like `tooManyPairs`, but for a transaction that writes. This is not a rejection: the writes have taken effect. */
  appliedWithoutAnswer: error(
    internal,
    'synod: the transaction was applied, but its response has more keys than this member can hold in memory',
  ),

  // These two limit what a faulty member can make the others do under PBFT.
  overBudget: error(
    resourceExhausted,
    'synod: this request, alone or with others in its batch, exceeds the work limit for PBFT: use fewer comparisons, deletions, ignore_value puts or reads of past revisions per request',
  ),
  keyTooLong: error(invalidArgument, 'synod: the key exceeds the limit of 16384 bytes for PBFT'),

  // These two limit state that the storage quota does not count.
  tooManyUsers: error(
    resourceExhausted,
    'synod: users, roles and permissions are limited to 4 MiB in total: delete some first',
  ),
  nameTooLong: error(
    invalidArgument,
    'synod: this user name is too long to log in with: add a user with a shorter name',
  ),

  leaseExists: error(failedPrecondition, 'etcdserver: lease already exists'),
  compacted: error(outOfRange, 'etcdserver: mvcc: required revision has been compacted'),
  futureRevision: error(outOfRange, 'etcdserver: mvcc: required revision is a future revision'),
  leaseTtlTooLarge: error(outOfRange, 'etcdserver: too large lease TTL'),
  corrupt: error(dataLoss, 'etcdserver: corrupt cluster'),
  /** etcd has no such error: it does not respond to an unknown action, and some versions crash. */
  invalidAlarm: error(invalidArgument, 'etcdserver: invalid alarm'),
  noUser: error(invalidArgument, 'etcdserver: user name is empty'),
  noRole: error(invalidArgument, 'etcdserver: role name is empty'),
  noPermission: error(invalidArgument, 'etcdserver: permission not given'),
  wrongPassword: error(invalidArgument, 'etcdserver: authentication failed, invalid user ID or password'),
  noPasswordUser: error(unknown, 'auth: authentication failed, password was given for no password user'),
  invalidManagement: error(invalidArgument, 'etcdserver: invalid auth management'),
  oldUsers: error(invalidArgument, 'etcdserver: revision of auth store is old'),
  permissionDenied: error(permissionDenied, 'etcdserver: permission denied'),
  invalidToken: error(unauthenticated, 'etcdserver: invalid auth token'),
  authOff: error(failedPrecondition, 'etcdserver: authentication is not enabled'),
  noRootUser: error(failedPrecondition, 'etcdserver: root user does not exist'),
  noRootRole: error(failedPrecondition, 'etcdserver: root user does not have root role'),
  userExists: error(failedPrecondition, 'etcdserver: user name already exists'),
  userNotFound: error(failedPrecondition, 'etcdserver: user name not found'),
  roleExists: error(failedPrecondition, 'etcdserver: role name already exists'),
  roleNotFound: error(failedPrecondition, 'etcdserver: role name not found'),
  roleNotGranted: error(failedPrecondition, 'etcdserver: role is not granted to the user'),
  permissionNotGranted: error(failedPrecondition, 'etcdserver: permission is not granted to the role'),
}

/**
 * The error for an operation that needs a higher cluster level. The level says which features all members support, and
 * is raised by an entry in the log.
 */
export function levelTooLow(needed: number, current: number): StoreError {
  return error(unavailable, `synod: the request needs cluster level ${needed}, but the level is ${current}: try again`)
}

/** The error for an attempt to raise the cluster level, when some members are not known to support the new one. */
export function raiseRefused(level: number): StoreError {
  return error(failedPrecondition, `synod: cluster level ${level} needs the support of all members`)
}

/** The error for a decided operation that this release cannot decode. The operation has no effect on any member. */
export function malformedOperation(reason: string): StoreError {
  return error(internal, `synod: the operation could not be read and was not applied: ${reason}`)
}

/**
 * The result of a change to a permission that was applied without the rule `exact-ranges`, and has therefore removed a
 * permission for another range. This is not a rejection.
 */
export const removedOtherPermission: StoreError = error(
  internal,
  "synod: the change was applied, but it has removed the role's permission for a similar range, which was granted at about the same time: list the role's permissions, and grant the missing one again",
)
