import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import { KeyRanges } from './key-ranges.ts'
import { interval, keyText } from '../mvcc/key-text.ts'
import type { SessionOperation, UsersChange } from '../operations/operation-types.ts'
import type { Permission, Role, Session, User } from './user-records.ts'
import { bytesOfPermissions } from './users-size.ts'

/** The permission types, numbered as in etcd's API. */
export const permissionTypes = { read: 0, write: 1, readWrite: 2 } as const

/** The name of the user that authentication requires, and of the role that has all permissions. */
export const rootName = 'root'

/** Every login creates a session. Above this limit, the oldest session is dropped. */
const sessionsMax = 100_000

/** Many users may share a large role, and each caches a copy of its ranges. Above this size, the cache is cleared. */
const permissionBytesMax = 64 * 1024 * 1024

/** The keys that a user may read, and those that it may write. */
interface Rights {
  readonly read: KeyRanges
  readonly write: KeyRanges
}

/**
 * The users, their roles and sessions, and whether authentication is enabled. This is part of the store's replicated
 * state: the `Store` calls `change` for a change to users or roles, and `keep` to create or renew a session.
 * `permissions.ts` checks requests against it.
 *
 * A method that returns `StoreError | undefined` returns undefined if it has succeeded.
 */
export class Users {
  enabled = false
  /** The auth revision, which counts changes. Changes to sessions do not count. */
  revision = 1
  readonly users: Map<string, User> = new Map()
  readonly roles: Map<string, Role> = new Map()
  /** In the order of their last renewal. */
  readonly sessions: Map<string, Session> = new Map()
  /** A cache of each user's permissions, filled on demand and cleared at every change. */
  private readonly rights = new Map<string, Rights>()
  /** The size of the permissions in that cache. */
  private permissionBytes = 0

  /** Whether there has never been a user, role or session. Snapshots then omit this part. */
  get isUntouched(): boolean {
    return this.revision === 1 && !this.enabled
  }

  /** Removes everything, before a later state is loaded. */
  clear(): void {
    this.enabled = false
    this.revision = 1
    for (const map of [this.users, this.roles, this.sessions]) map.clear()
    this.forgetPermissions()
  }

  /** Whether the user has the root role. */
  isRoot(user: User): boolean {
    return user.roles.includes(rootName)
  }

  /** The keys that the user may read and write, through all of its roles. */
  rightsOf(user: User): Rights {
    const known = this.rights.get(user.name)
    if (known !== undefined) return known

    if (this.permissionBytes > permissionBytesMax) this.forgetPermissions()
    this.permissionBytes += bytesOfPermissions(this, user)

    const permissions = user.roles.flatMap((name) => this.roles.get(name)?.permissions ?? [])
    const rights = {
      read: rangesOf(permissions.filter(({ type }) => type !== permissionTypes.write)),
      write: rangesOf(permissions.filter(({ type }) => type !== permissionTypes.read)),
    }
    this.rights.set(user.name, rights)
    return rights
  }

  private forgetPermissions(): void {
    this.rights.clear()
    this.permissionBytes = 0
  }

  /** Applies a change, or returns the reason for rejecting it. */
  change(change: UsersChange): StoreError | undefined {
    const { revision } = this
    const refused = this.applyChange(change)
    if (this.revision !== revision) this.forgetPermissions()
    return refused
  }

  private applyChange(change: UsersChange): StoreError | undefined {
    switch (change.type) {
      case 'enable':
        return this.enable()
      case 'disable':
        if (this.enabled) this.revision++
        this.enabled = false
        this.sessions.clear()
        return undefined
      case 'userAdd':
        if (this.users.has(change.name)) return errors.userExists
        return this.setUser({ name: change.name, password: change.password, noPassword: change.noPassword, roles: [] })
      case 'userRoleAdd':
      case 'userRoleRemove':
      case 'userPassword':
      case 'userDelete':
        return this.changeUser(change)
      case 'roleAdd':
        if (this.roles.has(change.name)) return errors.roleExists
        return this.setRole({ name: change.name, permissions: [] })
      case 'roleDelete':
        return this.deleteRole(change.name)
      case 'permissionAdd':
      case 'permissionRemove':
        return this.changePermission(change)
    }
  }

  private enable(): StoreError | undefined {
    const user = this.users.get(rootName)
    if (user === undefined) return errors.noRootUser
    if (!this.isRoot(user)) return errors.noRootRole

    this.enabled = true
    return undefined
  }

  // Users

  private changeUser(
    change: UsersChange & { readonly type: 'userRoleAdd' | 'userRoleRemove' | 'userPassword' | 'userDelete' },
  ): StoreError | undefined {
    const user = this.users.get(change.name)
    if (this.enabled && change.name === rootName && removesRoot(change)) return errors.invalidManagement
    if (user === undefined) return errors.userNotFound

    switch (change.type) {
      case 'userDelete':
        this.users.delete(user.name)
        this.endSessions(user.name)
        this.revision++
        return undefined
      case 'userPassword':
        // etcd accepts this and changes nothing, which leaves the operator with a password that does not work.
        if (user.noPassword) return errors.noPasswordUser
        this.endSessions(user.name)
        return this.setUser({ ...user, password: change.password })
      case 'userRoleAdd':
        if (change.role !== rootName && !this.roles.has(change.role)) return errors.roleNotFound
        if (user.roles.includes(change.role)) return undefined
        return this.setRoles(user, [...user.roles, change.role].toSorted())
      case 'userRoleRemove':
        if (!user.roles.includes(change.role)) return errors.roleNotGranted
        return this.setRoles(
          user,
          user.roles.filter((role) => role !== change.role),
        )
    }
  }

  /**
   * Stores a user with a new password, and records in `since` the auth revision at which it was set. The password is
   * copied, because an operation's bytes are a view into the log.
   */
  private setUser(user: Omit<User, 'since'>): undefined {
    this.revision++
    this.users.set(user.name, { ...user, password: user.password.slice(), since: this.revision })
  }

  private setRoles(user: User, roles: readonly string[]): undefined {
    this.revision++
    this.users.set(user.name, { ...user, roles })
  }

  // Roles

  private setRole(role: Role): undefined {
    this.revision++
    this.roles.set(role.name, role)
  }

  /** Also removes the role from every user. */
  private deleteRole(name: string): StoreError | undefined {
    if (this.enabled && name === rootName) return errors.invalidManagement
    if (!this.roles.delete(name)) return errors.roleNotFound

    for (const user of this.users.values()) {
      if (user.roles.includes(name))
        this.users.set(user.name, { ...user, roles: user.roles.filter((role) => role !== name) })
    }
    this.revision++
    return undefined
  }

  private changePermission(
    change: UsersChange & { readonly type: 'permissionAdd' | 'permissionRemove' },
  ): StoreError | undefined {
    const role = this.roles.get(change.role)
    if (role === undefined) return errors.roleNotFound

    // A role has at most one permission for each range, so a new one replaces the old.
    const wanted = rangeText(change)
    const others = role.permissions.filter((permission) => rangeText(permission) !== wanted)
    if (change.type === 'permissionRemove') {
      if (others.length === role.permissions.length) return errors.permissionNotGranted
      return this.setRole({ ...role, permissions: others })
    }

    const added = { type: change.permission, key: change.key.slice(), rangeEnd: change.rangeEnd.slice() }
    return this.setRole({ ...role, permissions: [...others, added].toSorted(byRange) })
  }

  // Sessions

  /**
   * Creates or renews a session that lasts until the time `until`. `since` identifies the password that the proposer
   * has checked, and the session is refused if that has changed. `now` is the proposer's time, which is the same on all
   * members.
   */
  keep({ id, user, since, until, now }: SessionOperation): StoreError | undefined {
    if (!this.enabled) return errors.authOff
    if (this.users.get(user)?.since !== since) return errors.wrongPassword

    // Deleting it first moves a renewed session to the end of the map.
    this.sessions.delete(id)
    this.sessions.set(id, { id, user, until })

    // Drop the sessions at the front for as long as they have expired or there are too many.
    for (const session of this.sessions.values()) {
      if (session.until >= now && this.sessions.size <= sessionsMax) break
      this.sessions.delete(session.id)
    }
    return undefined
  }

  private endSessions(user: string): void {
    for (const session of this.sessions.values()) if (session.user === user) this.sessions.delete(session.id)
  }
}

/** Whether the change deletes a user or revokes the root role. Doing so to root could leave no administrator. */
function removesRoot(change: UsersChange): boolean {
  return change.type === 'userDelete' || (change.type === 'userRoleRemove' && change.role === rootName)
}

type Range = Pick<Permission, 'key' | 'rangeEnd'>

function rangesOf(permissions: readonly Permission[]): KeyRanges {
  return new KeyRanges(permissions.map(({ key, rangeEnd }) => interval(key, rangeEnd)))
}

/** Appends the key's length, so that different ranges give different strings. */
function rangeText({ key, rangeEnd }: Range): string {
  return `${keyText(key)}${keyText(rangeEnd)}${key.length}`
}

function byRange(a: Range, b: Range): number {
  const keyOfA = keyText(a.key)
  const keyOfB = keyText(b.key)
  if (keyOfA !== keyOfB) return keyOfA < keyOfB ? -1 : 1
  return keyText(a.rangeEnd) < keyText(b.rangeEnd) ? -1 : 1
}
