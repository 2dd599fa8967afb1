import type { Credentials } from '@synod/client'
import { rpc } from '../../../packages/server/src/proto/codec.ts'
import type { Probe } from './access-probes.ts'

// One check of the campaign `server` (`checkAcknowledgedChange`) takes away a permission at one member, brings down
// the whole cluster, and restarts only that member. The member must not serve calls under the old permissions.
//
// This file lists the changes from which the check draws one, each with the calls that must be refused afterwards. Such
// a call is a "probe": a request to the JSON gateway, with a path below `/v3/` and with its keys in base64.

/** The user whose permissions are changed. It has a role of the same name, which grants its one permission. */
export const visitor: Credentials = { name: 'visitor', password: 'visitor' }
/** The one key that the visitor may read. */
export const visitorKey: Buffer = Buffer.from('visited')

const range = { key: visitorKey.toString('base64'), serializable: true }
export const readKey: Probe = { path: 'kv/range', body: range }
export const logIn = (user: Credentials): Probe => ({ path: 'auth/authenticate', body: user })

// The calls that a member can serve without a quorum, grouped by who may make them.

/** These need the permission to read the key. */
const keyCalls: readonly Probe[] = [readKey, { path: 'kv/txn', body: { success: [{ request_range: range }] } }]
/** All that the visitor may call: the reads of the key, and the calls that are open to every user who is logged in. */
const userCalls: readonly Probe[] = [
  ...keyCalls,
  { path: 'maintenance/status', body: {} },
  { path: 'cluster/member/list', body: {} },
]
/** These need root's login. */
const rootCalls: readonly Probe[] = [
  { path: 'maintenance/hashkv', body: {} },
  { path: 'maintenance/load', body: {} },
  { path: 'maintenance/snapshot', body: {} },
]

/** A change to the permissions, and the visitor's calls that it forbids. */
export interface Change {
  readonly name: string
  /** Builds the gRPC call that makes the change. */
  readonly request: () => ReturnType<typeof rpc>
  readonly forbids: readonly Probe[]
}

/** The change for a cluster without authentication. The visitor has no login there, so it loses all access. */
export const enabling: Change = {
  name: 'enabled authentication',
  request: () => rpc('/etcdserverpb.Auth/AuthEnable'),
  forbids: [...userCalls, ...rootCalls],
}

/** The changes for a cluster in which authentication is already enabled. */
export const withdrawals: readonly Change[] = [
  {
    name: 'revoked a permission',
    request: () => rpc('/etcdserverpb.Auth/RoleRevokePermission', { role: visitor.name, key: visitorKey }),
    forbids: keyCalls,
  },
  {
    name: 'revoked a role',
    request: () => rpc('/etcdserverpb.Auth/UserRevokeRole', { name: visitor.name, role: visitor.name }),
    forbids: keyCalls,
  },
  {
    name: 'deleted a role',
    request: () => rpc('/etcdserverpb.Auth/RoleDelete', { role: visitor.name }),
    forbids: keyCalls,
  },
  {
    name: 'deleted a user',
    request: () => rpc('/etcdserverpb.Auth/UserDelete', { name: visitor.name }),
    forbids: [...userCalls, logIn(visitor)],
  },
  {
    name: 'changed a password',
    request: () => rpc('/etcdserverpb.Auth/UserChangePassword', { name: visitor.name, password: 'another' }),
    forbids: [...userCalls, logIn(visitor)],
  },
]
