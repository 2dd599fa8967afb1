import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import { KeyRanges } from './key-ranges.ts'
import { interval } from '../mvcc/key-text.ts'
import type { SessionOperation, UsersChange } from '../operations/operation-types.ts'
import { byRange, isSameRange, type RangeComparison } from './permission-ranges.ts'
import type { Permission, Role, Session, User } from './user-records.ts'
import { bytesOfUserRoles } from './users-size.ts'

/** The permission types, numbered as in etcd's API. */
export const permissionTypes = { read: 0, write: 1, readWrite: 2 } as const

/** The name of the administrator's user, and also the name of the role that has all permissions. */
export const rootName = 'root'

/** Every login creates a session. Above this limit, the oldest session is dropped. */
const sessionsMax = 100_000

/**
 * The cache of rights is cleared when it exceeds this size. It needs a limit because many users may share one large
 * role, and each user's cache entry has its own copy of that role's key ranges.
 */
const rightsCacheBytesMax = 64 * 1024 * 1024

const initialRevision = 1

/** What a user's permissions add up to: the keys that the user may read, and those that the user may write. */
interface Rights {
  readonly read: KeyRanges
  readonly write: KeyRanges
}

/**
 * The users, their roles and login sessions, and whether authentication is enabled. The rules follow etcd. This class
 * is part of the key-value store's replicated state, so every cluster member applies the same changes in the same
 * order.
 *
 * A method that returns `StoreError | undefined` returns undefined if it has succeeded.
 */
export class Users {
  enabled = false
  /**
   * The auth revision. It is incremented by every change to a user or a role, and by disabling authentication. As in
   * etcd, enabling authentication does not increment it.
   */
  revision: number = initialRevision
  readonly users: Map<string, User> = new Map()
  readonly roles: Map<string, Role> = new Map()
  /** The sessions by ID, with the least recently renewed one first. */
  readonly sessions: Map<string, Session> = new Map()
  /** The results of `rightsOf` by user name. It is cleared whenever the auth revision changes. */
  private readonly rightsCache = new Map<string, Rights>()
  private rightsCacheBytes = 0

  /** Whether there has never been a user, role or session. The store then leaves this object out of its snapshots. */
  get isUntouched(): boolean {
    return this.revision === initialRevision && !this.enabled
  }

  /** Returns to the initial state, so that a snapshot can be loaded. */
  clear(): void {
    this.enabled = false
    this.revision = initialRevision
    for (const map of [this.users, this.roles, this.sessions]) map.clear()
    this.clearRightsCache()
  }

  /** Whether the user has the root role. */
  isRoot(user: User): boolean {
    return user.roles.includes(rootName)
  }

  /** The keys that the user may read and write, through all of its roles. */
  rightsOf(user: User): Rights {
    const cached = this.rightsCache.get(user.name)
    if (cached !== undefined) return cached

    if (this.rightsCacheBytes > rightsCacheBytesMax) this.clearRightsCache()
    this.rightsCacheBytes += bytesOfUserRoles(this, user)

    // A `readWrite` permission passes both filters.
    const permissions = user.roles.flatMap((name) => this.roles.get(name)?.permissions ?? [])
    const rights = {
      read: rangesOf(permissions.filter(({ type }) => type !== permissionTypes.write)),
      write: rangesOf(permissions.filter(({ type }) => type !== permissionTypes.read)),
    }
    this.rightsCache.set(user.name, rights)
    return rights
  }

  private clearRightsCache(): void {
    this.rightsCache.clear()
    this.rightsCacheBytes = 0
  }

  /** Applies an administrator's change, or returns the reason for rejecting it. */
  change(change: UsersChange): StoreError | undefined {
    return this.changeWith(change, isSameRange)
  }

  /**
   * Like `change`, with the given comparison for the ranges of permissions.
   *
   * @internal
   */
  changeWith(change: UsersChange, isSame: RangeComparison): StoreError | undefined {
    const revisionBefore = this.revision
    const error = this.applyChange(change, isSame)
    if (this.revision !== revisionBefore) this.clearRightsCache()
    return error
  }

  private applyChange(change: UsersChange, isSame: RangeComparison): StoreError | undefined {
    switch (change.type) {
      case 'enable':
        return this.enable()
      case 'disable':
        return this.disable()
      case 'userAdd':
        if (this.users.has(change.name)) return errors.userExists
        return this.storeUserWithNewPassword({
          name: change.name,
          password: change.password,
          noPassword: change.noPassword,
          roles: [],
        })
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
        return this.changePermission(change, isSame)
    }
  }

  /** Authentication can be enabled only if an administrator exists: a user named root that has the root role. */
  private enable(): StoreError | undefined {
    const user = this.users.get(rootName)
    if (user === undefined) return errors.noRootUser
    if (!this.isRoot(user)) return errors.noRootRole

    this.enabled = true
    return undefined
  }

  private disable(): undefined {
    if (this.enabled) this.revision++
    this.enabled = false
    this.sessions.clear()
  }

  private changeUser(
    change: UsersChange & { readonly type: 'userRoleAdd' | 'userRoleRemove' | 'userPassword' | 'userDelete' },
  ): StoreError | undefined {
    const user = this.users.get(change.name)
    // While authentication is enabled, root must remain an administrator, or nobody might be able to manage users.
    if (this.enabled && change.name === rootName && deletesUserOrRevokesRootRole(change))
      return errors.invalidManagement
    if (user === undefined) return errors.userNotFound

    switch (change.type) {
      case 'userDelete':
        this.users.delete(user.name)
        this.endSessions(user.name)
        this.revision++
        return undefined
      case 'userPassword':
        // A `noPassword` user logs in only with a client certificate. etcd accepts a password for such a user, but the
        // password then does not work. We report an error instead.
        if (user.noPassword) return errors.noPasswordUser
        this.endSessions(user.name)
        return this.storeUserWithNewPassword({ ...user, password: change.password })
      case 'userRoleAdd':
        // The root role can be granted without having been created.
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
   * Stores a user, and sets its `since` field to the auth revision at which it got this password. The password's bytes
   * are copied, because they are a view into the buffer of a log entry.
   */
  private storeUserWithNewPassword(user: Omit<User, 'since'>): undefined {
    this.revision++
    this.users.set(user.name, { ...user, password: user.password.slice(), since: this.revision })
  }

  private setRoles(user: User, roles: readonly string[]): undefined {
    this.revision++
    this.users.set(user.name, { ...user, roles })
  }

  private setRole(role: Role): undefined {
    this.revision++
    this.roles.set(role.name, role)
  }

  /** Deletes a role, and revokes it from every user. */
  private deleteRole(name: string): StoreError | undefined {
    // The administrator needs the root role for as long as authentication is enabled.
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
    isSame: RangeComparison,
  ): StoreError | undefined {
    const role = this.roles.get(change.role)
    if (role === undefined) return errors.roleNotFound

    // A role has at most one permission for each range, so a new one replaces the old.
    const others = role.permissions.filter((permission) => !isSame(permission, change))
    if (change.type === 'permissionRemove') {
      if (others.length === role.permissions.length) return errors.permissionNotGranted
      return this.setRole({ ...role, permissions: others })
    }

    // Like a password, the keys are views into a log entry, and must be copied.
    const added = { type: change.permission, key: change.key.slice(), rangeEnd: change.rangeEnd.slice() }
    return this.setRole({ ...role, permissions: [...others, added].toSorted(byRange) })
  }

  /**
   * Creates or renews a session, which expires at the time `until`.
   *
   * The member that received the login has already checked the password, and has then replicated this operation.
   * `since` is the value that the user's `since` field had during that check. If the field differs now, the password
   * has been changed in between, and the session is refused. `now` is that member's time. It is part of the operation
   * so that all members drop the same expired sessions.
   */
  keep({ id, user, since, until, now }: SessionOperation): StoreError | undefined {
    if (!this.enabled) return errors.authOff
    if (this.users.get(user)?.since !== since) return errors.wrongPassword

    // A map keeps its insertion order, so deleting a renewed session first moves that session to the end.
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

function deletesUserOrRevokesRootRole(change: UsersChange): boolean {
  return change.type === 'userDelete' || (change.type === 'userRoleRemove' && change.role === rootName)
}

function rangesOf(permissions: readonly Permission[]): KeyRanges {
  return new KeyRanges(permissions.map(({ key, rangeEnd }) => interval(key, rangeEnd)))
}
