import type { Role, Store, User } from 'synod/internal/store'

// Describes the changes to users, roles and authentication for the event log, by comparing two copies of their state.

/** A copy of the users and roles. `revision` rises with each change to them. */
export interface AuthState {
  readonly enabled: boolean
  readonly revision: number
  readonly users: ReadonlyMap<string, User>
  readonly roles: ReadonlyMap<string, Role>
}

export function authStateOf(store: Store): AuthState {
  const { enabled, revision, users, roles } = store.users
  return { enabled, revision, users: new Map(users), roles: new Map(roles) }
}

/** Returns one log message for each change. The messages contain only names, never passwords or keys. */
export function authChanges(before: AuthState, after: AuthState): string[] {
  const changes = [
    ...differences('role', before.roles, after.roles, changedRoleParts),
    ...differences('user', before.users, after.users, changedUserParts),
  ]
  if (before.enabled !== after.enabled) changes.push(`${after.enabled ? 'enabled' : 'disabled'} authentication`)

  // The revision has risen, but nothing differs if a change was undone between two checks.
  return changes.length > 0 ? changes : ['users or roles were changed, with no net effect']
}

function changedRoleParts(old: Role, current: Role): string[] {
  return old === current || JSON.stringify(old) === JSON.stringify(current) ? [] : ['permissions']
}

function changedUserParts(old: User, current: User): string[] {
  const parts: string[] = []
  // `since` is the auth revision at which the password was set.
  if (old.since !== current.since) parts.push('password')
  if (old.roles.join() !== current.roles.join()) parts.push('roles')
  return parts
}

/** Describes which users or roles were added, deleted or changed. */
function differences<Item>(
  kind: string,
  before: ReadonlyMap<string, Item>,
  after: ReadonlyMap<string, Item>,
  changedParts: (old: Item, current: Item) => string[],
): string[] {
  const names = new Set([...before.keys(), ...after.keys()])
  return [...names].flatMap((name) => {
    const old = before.get(name)
    const current = after.get(name)
    const title = `${kind} ${JSON.stringify(name)}`
    if (old === undefined) return `added ${title}`
    if (current === undefined) return `deleted ${title}`
    return changedParts(old, current).map((part) => `changed the ${part} of ${title}`)
  })
}
