import { present } from 'synod/internal/core'
import { errors } from 'synod/internal/store'
import { hexadecimal } from '../base/identity.ts'
import { method } from '../proto/interface.ts'
import type { Method } from '../proto/interface.ts'
import type { DecodedRequest, MessageName, MethodPath, UnaryPath } from '../proto/message-types.ts'
import { methods } from '../proto/schema.ts'
import { moveLeader } from './cluster/move-leader.ts'
import { range } from './kv/kv-reads.ts'
import { RangeStream } from './kv/range-stream.ts'
import { KeepAlive } from './lease/keep-alive.ts'
import { loadReport } from './load/load-service.ts'
import { ElectionObserver } from './locks/election-observer.ts'
import { hashAll, hashKv } from './maintenance/hash-service.ts'
import { SnapshotStream } from './maintenance/snapshot-stream.ts'
import { status } from './maintenance/status-service.ts'
import { ReflectionStream } from './reflection-stream.ts'
import type { Rpc, StreamRow, UnaryRow } from './rpc-row.ts'
import {
  methodOnly,
  ofAlarm,
  ofGrantedPermission,
  ofKeys,
  ofLeaderKey,
  ofLease,
  ofMember,
  ofQueue,
  ofRevokedPermission,
  ofRole,
  ofTxn,
  ofUser,
  ofWatch,
  withDecoding,
  type Summarizer,
} from './summaries.ts'
import { WatchStream } from './watch/watch-stream.ts'
import * as auth from './auth/auth-service.ts'
import * as roles from './auth/role-service.ts'
import * as users from './auth/user-service.ts'
import * as cluster from './cluster/member-service.ts'
import * as kv from './kv/kv-service.ts'
import * as lease from './lease/lease-service.ts'
import * as election from './locks/election-service.ts'
import * as locks from './locks/lock-service.ts'
import * as health from './cluster/health-service.ts'
import * as maintenance from './maintenance/maintenance-service.ts'

// The table of all RPCs that a member serves. routes.ts turns its rows into routes. All rows have these columns:
//
//   kind      'read' or 'write' for a unary call, or 'stream'
//   right     who may call while authentication is enabled: 'anybody', any 'user', a user with permission for the
//             'keys' in the request, or 'root'
//   servedBy  'voters', or 'all' members including learners
//   handler   the function or class that serves the call
//   json      the call's paths in the JSON gateway, after /v3/
//   summary   picks the parts of the request that may be logged
//
// A unary row also has `check`, for a member whose own state shows authentication as disabled. With 'local', the member
// trusts that state. With 'confirmed', it first asks the leader whether authentication has just been enabled.
//
// A stream's row has `checkedBy` instead: either the 'route' or the 'handler' checks the permissions of each request.
//
// The other columns are optional. rpc-row.ts has the details, and the reasons for them.
//
//   isSheddable      an overloaded member refuses the call
//   skipsRateLimit   rate limits do not apply to the call
//   tooManyError     the error for a request with too many elements
//   timed            whether 'all' calls or a 'sample' are timed for the "slow request" warning
//   hasRange         the request may name a range of keys
//   waitsForClients  the call waits for other clients, so its duration is not counted as latency
//   result           picks the call's result for the audit log, from field 2 of the response
//   skipsAudit       the call is left out of the audit log
//   carries          the stream has 'watches', which are logged one by one, or 'renewals', audited only if denied
//   isLogin          the request itself names the user
//   reportsRepair    a member that repairs its data serves the call to anybody, unless users were ever configured
//   console          the lowest `--console` mode in which the web console may make the call

/** The service in a gRPC path: 'etcdserverpb.KV' for '/etcdserverpb.KV/Put'. */
type ServiceOf<Path> = Path extends `/${infer Service}/${string}` ? Service : never

/**
 * The table's type, `table[service][method]`. It is derived from the schema's paths, so that a missing row, an extra
 * row, or a summary for the wrong type of request does not compile.
 */
type Table = {
  readonly [Service in ServiceOf<MethodPath>]: {
    readonly [Path in MethodPath as Path extends `/${Service}/${infer Name}` ? Name : never]: Path extends UnaryPath
      ? UnaryRow<DecodedRequest<Path>>
      : StreamRow<DecodedRequest<Path>>
  }
}

// Common combinations of columns.
const keyRead = { kind: 'read', right: 'keys', servedBy: 'voters' } as const
const keyWrite = { kind: 'write', right: 'keys', servedBy: 'voters' } as const
const userRead = { kind: 'read', right: 'user', servedBy: 'voters' } as const
const userWrite = { kind: 'write', right: 'user', servedBy: 'voters' } as const
const rootRead = { kind: 'read', right: 'root', servedBy: 'voters' } as const
const rootWrite = { kind: 'write', right: 'root', servedBy: 'voters' } as const
/** gRPC's own services: health checks and reflection. */
const standardService = {
  right: 'anybody',
  servedBy: 'all',
  json: [],
  summary: methodOnly,
  skipsAudit: true,
} as const

/** Every RPC. Whatever is special about one belongs in its row: the code that serves calls never tests their names. */
const table: Table = {
  'etcdserverpb.KV': {
    Range: {
      kind: 'read',
      right: 'keys',
      servedBy: 'all',
      check: 'local',
      handler: range,
      json: ['kv/range'],
      isSheddable: true,
      summary: ofKeys,
      timed: 'all',
      hasRange: true,
      console: 'read',
    },
    RangeStream: {
      kind: 'stream',
      right: 'keys',
      servedBy: 'all',
      checkedBy: 'route',
      handler: RangeStream,
      json: [],
      summary: ofKeys,
    },
    Put: {
      ...keyWrite,
      check: 'local',
      handler: kv.put,
      json: ['kv/put'],
      isSheddable: true,
      summary: ofKeys,
      timed: 'sample',
    },
    DeleteRange: {
      ...keyWrite,
      check: 'local',
      handler: kv.deleteRange,
      json: ['kv/deleterange'],
      isSheddable: true,
      summary: ofKeys,
      result: (field) => ({ deleted: field?.number() ?? 0 }),
      timed: 'all',
      hasRange: true,
    },
    Txn: {
      ...keyWrite,
      check: 'local',
      handler: kv.txn,
      json: ['kv/txn'],
      isSheddable: true,
      summary: ofTxn,
      result: (field) => ({ succeeded: field?.flag() ?? false }),
      timed: 'sample',
      tooManyError: errors.tooManyOperations,
      // The web console makes every change as a transaction that compares first, so it needs neither Put nor
      // DeleteRange.
      console: 'write',
    },
    Compact: {
      ...userWrite,
      check: 'confirmed',
      handler: kv.compact,
      json: ['kv/compaction'],
      summary: ({ revision }) => ({ fields: { upTo: revision } }),
      timed: 'all',
    },
  },
  'etcdserverpb.Watch': {
    Watch: {
      kind: 'stream',
      right: 'keys',
      servedBy: 'voters',
      checkedBy: 'handler',
      handler: WatchStream,
      json: ['watch'],
      summary: ofWatch,
      carries: 'watches',
      skipsRateLimit: true,
    },
  },
  'etcdserverpb.Lease': {
    LeaseGrant: {
      ...userWrite,
      check: 'local',
      handler: lease.grant,
      json: ['lease/grant'],
      summary: ofLease,
      result: (field) => (field === undefined ? {} : { lease: hexadecimal(field.int64()) }),
    },
    LeaseRevoke: {
      ...userWrite,
      check: 'local',
      handler: lease.revoke,
      json: ['lease/revoke', 'kv/lease/revoke'],
      summary: ofLease,
      timed: 'sample',
      skipsRateLimit: true,
    },
    LeaseKeepAlive: {
      kind: 'stream',
      right: 'user',
      servedBy: 'voters',
      checkedBy: 'route',
      handler: KeepAlive,
      json: ['lease/keepalive'],
      summary: methodOnly,
      carries: 'renewals',
      skipsRateLimit: true,
    },
    LeaseTimeToLive: {
      ...userRead,
      check: 'local',
      handler: lease.timeToLive,
      json: ['lease/timetolive', 'kv/lease/timetolive'],
      summary: ofLease,
      console: 'read',
    },
    LeaseLeases: {
      ...userRead,
      check: 'local',
      handler: lease.leases,
      json: ['lease/leases', 'kv/lease/leases'],
      summary: methodOnly,
      timed: 'all',
    },
  },
  'etcdserverpb.Cluster': {
    MemberAdd: {
      ...rootWrite,
      check: 'confirmed',
      handler: cluster.add,
      json: ['cluster/member/add'],
      summary: ofMember,
    },
    MemberRemove: {
      ...rootWrite,
      check: 'confirmed',
      handler: cluster.remove,
      json: ['cluster/member/remove'],
      summary: ofMember,
    },
    MemberUpdate: {
      ...rootWrite,
      check: 'confirmed',
      handler: cluster.update,
      json: ['cluster/member/update'],
      summary: ofMember,
    },
    MemberList: {
      ...userRead,
      check: 'local',
      handler: cluster.list,
      json: ['cluster/member/list'],
      summary: methodOnly,
    },
    MemberPromote: {
      ...rootWrite,
      check: 'confirmed',
      handler: cluster.promote,
      json: ['cluster/member/promote'],
      summary: ofMember,
    },
  },
  'etcdserverpb.Maintenance': {
    Alarm: {
      ...userWrite,
      check: 'confirmed',
      handler: maintenance.alarms,
      json: ['maintenance/alarm'],
      summary: ofAlarm,
    },
    Status: {
      kind: 'read',
      right: 'user',
      servedBy: 'all',
      check: 'local',
      reportsRepair: true,
      handler: status,
      json: ['maintenance/status'],
      summary: methodOnly,
    },
    Defragment: {
      ...rootWrite,
      check: 'local',
      handler: maintenance.defragment,
      json: ['maintenance/defragment'],
      summary: methodOnly,
    },
    Hash: {
      ...rootRead,
      check: 'local',
      handler: hashAll,
      json: ['maintenance/hash'],
      summary: methodOnly,
    },
    HashKV: {
      ...rootRead,
      check: 'local',
      handler: hashKv,
      json: ['maintenance/hashkv'],
      summary: methodOnly,
    },
    Snapshot: {
      kind: 'stream',
      right: 'root',
      servedBy: 'all',
      checkedBy: 'route',
      handler: SnapshotStream,
      json: ['maintenance/snapshot'],
      summary: methodOnly,
    },
    MoveLeader: {
      ...rootWrite,
      check: 'local',
      handler: moveLeader,
      json: ['maintenance/transfer-leadership'],
      summary: ({ target }) => ofMember({ id: target }),
    },
    Downgrade: {
      ...rootWrite,
      check: 'local',
      handler: maintenance.downgrade,
      json: ['maintenance/downgrade'],
      summary: methodOnly,
    },
    Load: {
      kind: 'read',
      right: 'root',
      servedBy: 'all',
      check: 'confirmed',
      handler: loadReport,
      json: ['maintenance/load'],
      summary: methodOnly,
      console: 'read',
    },
  },
  'etcdserverpb.Auth': {
    AuthEnable: { ...rootWrite, check: 'local', handler: auth.enable, json: ['auth/enable'], summary: methodOnly },
    AuthDisable: { ...rootWrite, check: 'local', handler: auth.disable, json: ['auth/disable'], summary: methodOnly },
    AuthStatus: {
      kind: 'read',
      right: 'anybody',
      servedBy: 'voters',
      check: 'local',
      handler: auth.status,
      json: ['auth/status'],
      summary: methodOnly,
    },
    Authenticate: {
      kind: 'read',
      right: 'anybody',
      servedBy: 'all',
      check: 'local',
      handler: auth.authenticate,
      json: ['auth/authenticate'],
      summary: methodOnly,
      isLogin: true,
      console: 'read',
    },
    UserAdd: { ...rootWrite, check: 'local', handler: users.userAdd, json: ['auth/user/add'], summary: ofUser },
    UserGet: {
      ...userRead,
      check: 'local',
      handler: users.userGet,
      json: ['auth/user/get'],
      summary: ofUser,
      console: 'read',
    },
    UserList: { ...rootRead, check: 'local', handler: users.userList, json: ['auth/user/list'], summary: methodOnly },
    UserDelete: {
      ...rootWrite,
      check: 'local',
      handler: users.userDelete,
      json: ['auth/user/delete'],
      summary: ofUser,
    },
    UserChangePassword: {
      ...rootWrite,
      check: 'local',
      handler: users.userChangePassword,
      json: ['auth/user/changepw'],
      summary: ofUser,
    },
    UserGrantRole: {
      ...rootWrite,
      check: 'local',
      handler: users.userGrantRole,
      json: ['auth/user/grant'],
      summary: ({ user, role }) => ofUser({ name: user, role }),
    },
    UserRevokeRole: {
      ...rootWrite,
      check: 'local',
      handler: users.userRevokeRole,
      json: ['auth/user/revoke'],
      summary: ofUser,
    },
    RoleAdd: {
      ...rootWrite,
      check: 'local',
      handler: roles.roleAdd,
      json: ['auth/role/add'],
      summary: ({ name }) => ofRole({ role: name }),
    },
    RoleGet: {
      ...userRead,
      check: 'local',
      handler: roles.roleGet,
      json: ['auth/role/get'],
      summary: ofRole,
      console: 'read',
    },
    RoleList: { ...rootRead, check: 'local', handler: roles.roleList, json: ['auth/role/list'], summary: methodOnly },
    RoleDelete: {
      ...rootWrite,
      check: 'local',
      handler: roles.roleDelete,
      json: ['auth/role/delete'],
      summary: ofRole,
    },
    RoleGrantPermission: {
      ...rootWrite,
      check: 'local',
      handler: roles.roleGrantPermission,
      json: ['auth/role/grant'],
      summary: ofGrantedPermission,
    },
    RoleRevokePermission: {
      ...rootWrite,
      check: 'local',
      handler: roles.roleRevokePermission,
      json: ['auth/role/revoke'],
      summary: ofRevokedPermission,
    },
  },
  'v3lockpb.Lock': {
    Lock: {
      ...keyWrite,
      check: 'local',
      handler: locks.lock,
      json: ['lock/lock'],
      summary: ofQueue,
      waitsForClients: true,
    },
    Unlock: {
      ...keyWrite,
      check: 'local',
      handler: locks.unlock,
      json: ['lock/unlock'],
      summary: ofKeys,
      skipsRateLimit: true,
    },
  },
  'v3electionpb.Election': {
    Campaign: {
      ...keyWrite,
      check: 'local',
      handler: election.campaign,
      json: ['election/campaign'],
      summary: ofQueue,
      waitsForClients: true,
    },
    Proclaim: {
      ...keyWrite,
      check: 'local',
      handler: election.proclaim,
      json: ['election/proclaim'],
      summary: ofLeaderKey,
    },
    Leader: {
      ...keyRead,
      check: 'local',
      handler: election.currentLeader,
      json: ['election/leader'],
      summary: ofQueue,
    },
    Observe: {
      kind: 'stream',
      right: 'keys',
      servedBy: 'voters',
      checkedBy: 'route',
      handler: ElectionObserver,
      json: ['election/observe'],
      summary: ofQueue,
      skipsRateLimit: true,
    },
    Resign: {
      ...keyWrite,
      check: 'local',
      handler: election.resign,
      json: ['election/resign'],
      summary: ofLeaderKey,
      skipsRateLimit: true,
    },
  },
  'grpc.health.v1.Health': {
    Check: { ...standardService, kind: 'read', check: 'local', handler: health.check },
    List: { ...standardService, kind: 'read', check: 'local', handler: health.list },
    Watch: { ...standardService, kind: 'stream', checkedBy: 'route', handler: health.HealthWatch },
  },
  'grpc.reflection.v1.ServerReflection': {
    ServerReflectionInfo: { ...standardService, kind: 'stream', checkedBy: 'route', handler: ReflectionStream },
  },
  'grpc.reflection.v1alpha.ServerReflection': {
    ServerReflectionInfo: { ...standardService, kind: 'stream', checkedBy: 'route', handler: ReflectionStream },
  },
}

/** The rows by gRPC path. */
export const rpcs: ReadonlyMap<string, Rpc> = rowsByPath()

function rowsByPath(): Map<string, Rpc> {
  const byPath = new Map<string, Rpc>()
  for (const [service, rows] of Object.entries(table)) {
    for (const [name, row] of Object.entries<UnaryRow<never> | StreamRow<never>>(rows)) {
      const path = `/${service}/${name}` as MethodPath
      // The schema lists a method's request type first, with the prefix "stream " if the client sends many.
      const request = methods[path][0].replace('stream ', '') as MessageName
      // The cast is safe, because `Table` has checked that the summary accepts this type of request.
      byPath.set(path, { ...row, summarize: withDecoding(request, row.summary as Summarizer<unknown>) })
    }
  }
  return byPath
}

/** The row of a call that has reached a route. */
export function rpcAt(path: string): Rpc {
  return present(rpcs.get(path), 'every route has a row')
}

/** The method and the messages behind each path of the JSON gateway. */
export const gatewayRoutes: ReadonlyMap<string, Method> = new Map(
  [...rpcs].flatMap(([path, { json }]) =>
    json.map((jsonPath) => [`/v3/${jsonPath}`, method(path as MethodPath)] as const),
  ),
)
