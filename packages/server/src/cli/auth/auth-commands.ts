// The `synod auth`, `synod user` and `synod role` commands, which auth-program.ts declares. Each exported function runs
// one command through etcd's Auth service, prints what etcdctl prints, and returns the exit code.
//
// A yes/no option has the type `boolean | string`, because it may be given a value, as in `--prefix=true`. `isYes`
// reads both forms.

import { printable } from 'synod/internal/core'
import type { Permission } from 'synod/internal/store'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { rpc } from '../../proto/codec.ts'
import type { Rpc } from '../../proto/codec.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { readNewPassword } from './password-input.ts'
import {
  permissionJson,
  permissionNames,
  rangeOf,
  rangeText,
  roleText,
  type RangeOptions,
} from './permission-ranges.ts'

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
