import type { UsersChange } from '../operations/operation-types.ts'
import type { Role, User } from './user-records.ts'

// Estimates of the memory that users and roles use, for the limits on their size and on the work of checking them. They
// depend only on replicated state, so all members compute the same numbers.

interface Users {
  readonly users: ReadonlyMap<string, User>
  readonly roles: ReadonlyMap<string, Role>
}

/** The fixed cost in bytes of each user, role, permission and role assignment. */
const overhead = 128

/** The size of all users and roles. */
export function bytesOfUsers({ users, roles }: Users): number {
  let bytes = 0
  for (const user of users.values()) {
    bytes += overhead + user.name.length + user.password.length
    for (const role of user.roles) bytes += overhead + role.length
  }
  for (const role of roles.values()) bytes += bytesOfRole(role)
  return bytes
}

/** The size of the user's roles, including their permissions. */
export function bytesOfUserRoles({ roles }: Users, user: User): number {
  let bytes = 0
  // A role that does not exist counts as one without permissions.
  for (const name of user.roles) bytes += bytesOfRole(roles.get(name) ?? { name, permissions: [] })
  return bytes
}

function bytesOfRole({ name, permissions }: Role): number {
  let bytes = overhead + name.length
  for (const { key, rangeEnd } of permissions) bytes += overhead + key.length + rangeEnd.length
  return bytes
}

/** An upper bound on the bytes that the change adds. */
export function bytesOfChange(change: UsersChange): number {
  switch (change.type) {
    case 'userAdd':
      return overhead + change.name.length + change.password.length
    case 'userPassword':
      return change.password.length
    case 'userRoleAdd':
      return overhead + change.role.length
    case 'roleAdd':
      return overhead + change.name.length
    case 'permissionAdd':
      return overhead + change.key.length + change.rangeEnd.length
    case 'enable':
    case 'disable':
    case 'userDelete':
    case 'userRoleRemove':
    case 'roleDelete':
    case 'permissionRemove':
      return 0
  }
}
