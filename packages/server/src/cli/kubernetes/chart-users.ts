import { prefixEnd } from '@synod/client/internal/cluster'
import { isPlainObject } from 'synod/internal/core'
import { permissionTypes, rootName } from 'synod/internal/store'
import type { Permission, Users, UsersChange } from 'synod/internal/store'
import * as v from 'valibot'
import { CommandError, messageOf, UsageError } from '../../base/exit.ts'

/** The users that the Helm chart's values describe, by name, with the permissions of each. */
export type ChartUsers = ReadonlyMap<string, readonly Permission[]>

/** Each user of the chart gets a role named with this prefix. The chart may change or delete any role that has it. */
export const rolePrefix = 'chart-'

const permissionTypeByName = {
  read: permissionTypes.read,
  write: permissionTypes.write,
  readwrite: permissionTypes.readWrite,
}

// The schemas below use valibot. They convert JSON objects to Maps, because valibot's `v.record` would silently drop a
// user or a prefix with a name such as "prototype".
const objectAsMap = v.pipe(
  v.custom<object>(isPlainObject, 'a value is not an object'),
  v.transform((value): unknown => new Map(Object.entries(value))),
)
const userNameSchema = v.pipe(
  v.string(),
  v.nonEmpty('a user name is empty'),
  v.notValue(rootName, 'root cannot be limited'),
)
const accessByPrefixSchema = v.pipe(objectAsMap, v.map(v.string(), v.picklist(['read', 'write', 'readwrite'])))
const usersSchema = v.pipe(objectAsMap, v.map(userNameSchema, accessByPrefixSchema))

/** Parses the Helm chart's users, such as `{"app": {"app/": "readwrite"}}`. `source` names the text in an error. */
export function parseUsers(json: string, source: string): ChartUsers {
  try {
    const users = [...v.parse(usersSchema, JSON.parse(json))]
    return new Map(users.map(([name, access]) => [name, [...access].map(permissionOf)]))
  } catch (error) {
    throw new UsageError(`${source}: ${messageOf(error)}. Expected {"USER": {"PREFIX": "read|write|readwrite"}}`)
  }
}

/** Converts access to a prefix into a permission for a key range. The empty prefix covers all keys. */
function permissionOf([prefix, type]: readonly [string, keyof typeof permissionTypeByName]): Permission {
  // In etcd's API, a zero byte for both ends means all keys.
  if (prefix === '') return { type: permissionTypeByName[type], key: Buffer.of(0), rangeEnd: Buffer.of(0) }
  return { type: permissionTypeByName[type], key: Buffer.from(prefix), rangeEnd: prefixEnd(Buffer.from(prefix)) }
}

/**
 * Adds the chart's users to the users of a snapshot that is being restored, and enables authentication. `stored` is
 * changed in place. The result is the same as that of `synod kubernetes users` on a running cluster.
 */
export function imposeUsers(stored: Users, wanted: ChartUsers): void {
  const applyChange = (change: UsersChange): void => {
    const refused = stored.change(change)
    if (refused !== undefined) throw new CommandError(`cannot add the chart's users: ${refused.message}`)
  }
  const addUser = (name: string, role: string): void => {
    // The user has no password, and logs in by certificate.
    if (!stored.users.has(name)) applyChange({ type: 'userAdd', name, password: new Uint8Array(), noPassword: true })
    if (!stored.roles.has(role)) applyChange({ type: 'roleAdd', name: role })
    applyChange({ type: 'userRoleAdd', name, role })
  }

  // Delete all of the chart's roles and create them again, so that no old permission remains.
  for (const name of stored.roles.keys()) if (name.startsWith(rolePrefix)) applyChange({ type: 'roleDelete', name })

  // Authentication can be enabled only if there is a user `root` with the role `root`.
  addUser(rootName, rootName)
  for (const [name, permissions] of wanted) {
    const role = rolePrefix + name
    addUser(name, role)
    for (const { type, key, rangeEnd } of permissions)
      applyChange({ type: 'permissionAdd', role, permission: type, key, rangeEnd })
  }
  applyChange({ type: 'enable' })
}
