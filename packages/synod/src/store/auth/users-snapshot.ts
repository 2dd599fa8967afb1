import { Malformed, readList, writeList, type Reader, type Writer } from '../../core/index.ts'
import type { Permission, Role, Session, User } from './user-records.ts'
import type { Users } from './users.ts'

/*
 * Writes and reads the part of a store snapshot that holds the users. It begins with a flag that says whether
 * authentication is enabled, and the auth revision, which counts the changes to users and roles. Three lists follow,
 * each preceded by its length (u32). A u53 is an unsigned integer that fits in a JavaScript number.
 *
 *     users      sorted by name. Each has its name, the hash of its password, the flag `noPassword`, the auth revision
 *                at which the password was set (`since`, u53), and a list of role names.
 *     roles      sorted by name. Each has its name, and a list of permissions: type (u8), key and range end.
 *     sessions   in the order of their last renewal. Each has its ID, its user's name, and its expiry (`until`, u53).
 */

/** Appends the body of the `users` part. */
export function writeUsers(out: Writer, { enabled, revision, users, roles, sessions }: Users): void {
  out.flag(enabled)
  out.u53(revision)
  writeList([...users.values()].toSorted(byName), writeUser, out)
  writeList([...roles.values()].toSorted(byName), writeRole, out)
  writeList([...sessions.values()], writeSession, out)
}

function writeUser(user: User, out: Writer): void {
  out.text(user.name)
  out.bytes(user.password)
  out.flag(user.noPassword)
  out.u53(user.since)
  writeList(user.roles, (role) => out.text(role), out)
}

function writeRole({ name, permissions }: Role, out: Writer): void {
  out.text(name)
  writeList(permissions, writePermission, out)
}

function writePermission({ type, key, rangeEnd }: Permission, out: Writer): void {
  out.u8(type)
  out.bytes(key)
  out.bytes(rangeEnd)
}

function writeSession({ id, user, until }: Session, out: Writer): void {
  out.text(id)
  out.text(user)
  out.u53(until)
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1
}

/** Every list element takes at least four bytes. `readList` uses this to reject an impossible count. */
const elementBytesMin = 4

/** Reads the body into an empty `Users`. */
export function readUsers(input: Reader, into: Users): void {
  into.enabled = input.flag()
  into.revision = input.u53()
  for (const user of readList(input, elementBytesMin, readUser)) add(into.users, user.name, user)
  for (const role of readList(input, elementBytesMin, readRole)) add(into.roles, role.name, role)
  for (const session of readList(input, elementBytesMin, readSession)) add(into.sessions, session.id, session)
}

function add<Value>(into: Map<string, Value>, name: string, value: Value): void {
  if (into.has(name)) throw new Malformed(`invalid store snapshot: duplicate user, role or session`)
  into.set(name, value)
}

// `input.bytes()` returns a view into the snapshot's buffer. The records outlive that buffer, so they take copies.

function readUser(input: Reader): User {
  return {
    name: input.text(),
    password: input.bytes().slice(),
    noPassword: input.flag(),
    since: input.u53(),
    roles: readList(input, elementBytesMin, () => input.text()),
  }
}

function readRole(input: Reader): Role {
  return { name: input.text(), permissions: readList(input, elementBytesMin, readPermission) }
}

function readPermission(input: Reader): Permission {
  return { type: input.u8(), key: input.bytes().slice(), rangeEnd: input.bytes().slice() }
}

function readSession(input: Reader): Session {
  return { id: input.text(), user: input.text(), until: input.u53() }
}
