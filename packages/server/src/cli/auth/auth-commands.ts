// The `synod auth`, `synod user` and `synod role` commands, which auth-program.ts declares. Each exported function runs
// one command through etcd's Auth service, prints what etcdctl prints, and returns the exit code.
//
// A yes/no option has the type `boolean | string`, because it may be given a value, as in `--prefix=true`. `isYes`
// reads both forms.

import { printable } from 'synod/internal/core'
import { permissionTypes, rootName } from 'synod/internal/store'
import type { Permission } from 'synod/internal/store'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { rpc } from '../../proto/codec.ts'
import type { Rpc } from '../../proto/codec.ts'
import { noBytes } from 'synod/internal/wire'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { prefixEnd } from '@synod/client/internal/cluster'
import { named, printJson, printLine } from '../../terminal/output.ts'
import { readNewPassword } from './password-input.ts'

/** The index of a name is its permission type on the wire. */
const permissionNames = ['read', 'write', 'readwrite']

/** Makes a change, and prints the same confirmation as etcdctl. */
async function applyAndConfirm(options: ClientOptions, call: Rpc<unknown>, confirmation: string): Promise<number> {
  await withClient(options, async (client) => client.change(...call))
  if (options.json === true) printJson({})
  else printLine(printable(confirmation))
  return exitCodes.ok
}

/** Sends a request that changes nothing, and returns the response. */
async function ask<Response>(options: ClientOptions, call: Rpc<Response>): Promise<Response> {
  return withClient(options, async (client) => client.ask(...call))
}

// Authentication

export async function authEnable(options: ClientOptions): Promise<number> {
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/AuthEnable'), 'Authentication Enabled')
}

export async function authDisable(options: ClientOptions): Promise<number> {
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/AuthDisable'), 'Authentication Disabled')
}

export async function authStatus(options: ClientOptions): Promise<number> {
  const { enabled, authRevision: revision } = await ask(options, rpc('/etcdserverpb.Auth/AuthStatus'))
  if (options.json === true) printJson({ enabled, revision })
  else printLine(`Authentication Status: ${enabled}\nAuthRevision: ${revision}`)
  return exitCodes.ok
}

// Users

export interface UserAddOptions extends ClientOptions {
  readonly newUserPassword?: string
  readonly noPassword?: boolean | string
}

/** As with etcdctl, `name` may be `name:password`. */
export async function userAdd(name: string, options: UserAddOptions): Promise<number> {
  const noPassword = isYes(options.noPassword)
  const { user, password } = noPassword ? { user: name, password: '' } : await newCredentials(name, options)
  // An unset shell variable must not create an account that anybody can use.
  if (password === '' && !noPassword) throw new UsageError('the password is empty: give one, or use --no-password')

  const request = { name: user, password, options: { noPassword } }
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/UserAdd', request), `User ${user} created`)
}

/** Takes the password from `--new-user-password`, or from `name:password`, or else from standard input. */
async function newCredentials(
  name: string,
  { newUserPassword }: UserAddOptions,
): Promise<{ readonly user: string; readonly password: string }> {
  if (newUserPassword !== undefined) return { user: name, password: newUserPassword }

  const colon = name.indexOf(':')
  if (colon < 0) return { user: name, password: await readNewPassword(name) }
  return { user: name.slice(0, colon), password: name.slice(colon + 1) }
}

export async function userPassword(name: string, options: ClientOptions): Promise<number> {
  const password = await readNewPassword(name)
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/UserChangePassword', { name, password }), 'Password updated')
}

export async function userDelete(name: string, options: ClientOptions): Promise<number> {
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/UserDelete', { name }), `User ${name} deleted`)
}

export async function userGrantRole(name: string, role: string, options: ClientOptions): Promise<number> {
  const confirmation = `Role ${role} is granted to user ${name}`
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/UserGrantRole', { user: name, role }), confirmation)
}

export async function userRevokeRole(name: string, role: string, options: ClientOptions): Promise<number> {
  const confirmation = `Role ${role} is revoked from user ${name}`
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/UserRevokeRole', { name, role }), confirmation)
}

export async function userList(options: ClientOptions): Promise<number> {
  const { users } = await ask(options, rpc('/etcdserverpb.Auth/UserList'))
  return printNames('users', users, options)
}

function printNames(jsonField: string, names: readonly string[], options: ClientOptions): number {
  if (options.json === true) printJson({ [jsonField]: names })
  else for (const name of names) printLine(printable(name))
  return exitCodes.ok
}

export interface UserGetOptions extends ClientOptions {
  readonly detail?: boolean | string
}

export async function userGet(name: string, options: UserGetOptions): Promise<number> {
  const { roles } = await ask(options, rpc('/etcdserverpb.Auth/UserGet', { name }))
  if (options.json === true) {
    printJson({ user: name, roles })
  } else if (isYes(options.detail)) {
    printLine(`User: ${printable(name)}`)
    for (const role of roles) printLine(`\n${roleText(role, await askPermissions(role, options))}`)
  } else {
    printLine(`User: ${printable(name)}\nRoles: ${printable(roles.join(' '))}`)
  }
  return exitCodes.ok
}

// Roles

export async function roleAdd(name: string, options: ClientOptions): Promise<number> {
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/RoleAdd', { name }), `Role ${name} created`)
}

export async function roleDelete(name: string, options: ClientOptions): Promise<number> {
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/RoleDelete', { role: name }), `Role ${name} deleted`)
}

export async function roleList(options: ClientOptions): Promise<number> {
  const { roles } = await ask(options, rpc('/etcdserverpb.Auth/RoleList'))
  return printNames('roles', roles, options)
}

async function askPermissions(name: string, options: ClientOptions): Promise<readonly Permission[]> {
  const { perm: permissions } = await ask(options, rpc('/etcdserverpb.Auth/RoleGet', { role: name }))
  return permissions
}

export async function roleGet(name: string, options: ClientOptions): Promise<number> {
  const permissions = await askPermissions(name, options)
  if (options.json === true) printJson({ role: name, permissions: permissions.map(permissionJson) })
  else printLine(roleText(name, permissions))
  return exitCodes.ok
}

/** `named` makes a JSON field from bytes, which need not be valid text. A single key has no `rangeEnd`. */
function permissionJson({ type, key, rangeEnd }: Permission): object {
  const permission = permissionNames[type]
  return { permission, ...named('key', key), ...(rangeEnd.length === 0 ? {} : named('rangeEnd', rangeEnd)) }
}

/** Formats a role as etcdctl does. A read-write permission is listed under both headings. */
function roleText(name: string, permissions: readonly Permission[]): string {
  const readable = permissions.filter(({ type }) => type !== permissionTypes.write)
  const writable = permissions.filter(({ type }) => type !== permissionTypes.read)

  // The root role may access all keys without having any permission.
  const isUnrestricted = name === rootName && permissions.length === 0
  const rangeLines = (listed: readonly Permission[]): string[] =>
    isUnrestricted ? ['\t[, <open ended>'] : listed.map((permission) => `\t${printable(rangeText(permission))}`)

  return [`Role ${printable(name)}`, 'KV Read:', ...rangeLines(readable), 'KV Write:', ...rangeLines(writable)].join(
    '\n',
  )
}

/** Formats a single key, or a half-open range such as `[a, b)`. A zero byte as start or end means "no limit". */
function rangeText({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): string {
  const from = Buffer.from(key).toString()
  const to = Buffer.from(rangeEnd).toString()
  if (rangeEnd.length === 0) return from
  if (to === '\0') return `[${from === '\0' ? '' : from}, <open ended>`

  const isPrefix = Buffer.compare(prefixEnd(key), rangeEnd) === 0
  return isPrefix ? `[${from}, ${to}) (prefix ${from})` : `[${from}, ${to})`
}

export interface RangeOptions extends ClientOptions {
  readonly prefix?: boolean | string
  readonly fromKey?: boolean | string
}

/** Converts the command's arguments to a key range of etcd's API. An empty `rangeEnd` selects the single key. */
function rangeOf(
  key: string,
  rangeEnd: string | undefined,
  options: RangeOptions,
): Pick<Permission, 'key' | 'rangeEnd'> {
  const prefix = isYes(options.prefix)
  const fromKey = isYes(options.fromKey)
  if ([prefix, fromKey, rangeEnd !== undefined].filter(Boolean).length > 1)
    throw new UsageError('give only one of --prefix, --from-key and a range end')

  // In etcd's API, a zero byte means "from the first key" as the start, and "to the last key" as the end.
  const start = key === '' && (prefix || fromKey) ? Uint8Array.of(0) : Buffer.from(key)
  if (fromKey || (prefix && key === '')) return { key: start, rangeEnd: Uint8Array.of(0) }
  if (prefix) return { key: start, rangeEnd: prefixEnd(start) }
  return { key: start, rangeEnd: rangeEnd === undefined ? noBytes : Buffer.from(rangeEnd) }
}

export async function roleGrantPermission(
  role: string,
  permission: string,
  key: string,
  rangeEnd: string | undefined,
  options: RangeOptions,
): Promise<number> {
  const type = permissionNames.indexOf(permission.toLowerCase())
  if (type < 0) throw new UsageError(`${permission}: expected read, write or readwrite`)

  const perm = { type, ...rangeOf(key, rangeEnd, options) }
  return applyAndConfirm(
    options,
    rpc('/etcdserverpb.Auth/RoleGrantPermission', { name: role, perm }),
    `Role ${role} updated`,
  )
}

export async function roleRevokePermission(
  role: string,
  key: string,
  rangeEnd: string | undefined,
  options: RangeOptions,
): Promise<number> {
  const range = rangeOf(key, rangeEnd, options)

  // `rangeText` ends a prefix range with "(prefix …)", which etcdctl's confirmation does not have.
  const withoutPrefixNote = rangeText(range).replace(/ \(prefix .*/s, '')
  const what = range.rangeEnd.length === 0 ? `key ${key}` : `range ${withoutPrefixNote}`
  const confirmation = `Permission of ${what} is revoked from role ${role}`
  return applyAndConfirm(options, rpc('/etcdserverpb.Auth/RoleRevokePermission', { role, ...range }), confirmation)
}
