import { Rejected } from '@synod/client/internal/cluster'
import { errors, rootName } from 'synod/internal/store'
import type { Permission } from 'synod/internal/store'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { rpc } from '../../proto/codec.ts'
import type { Rpc } from '../../proto/codec.ts'
import { withClient } from '../client.ts'
import type { Client, ClientOptions } from '../client.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { parseUsers, rolePrefix } from './chart-users.ts'

/**
 * `synod kubernetes users`: makes the cluster's users match the Helm chart's description in `json`, and enables
 * authentication. It is safe to repeat, also after a failure.
 *
 * Permissions belong to roles, not to users. So each user gets a role of its own, whose name is `rolePrefix` followed
 * by the user's name. The prefix marks the roles that the chart manages.
 */
export async function applyUsers(json: string, options: ClientOptions): Promise<number> {
  const users = parseUsers(json, '<json>')
  // The users have no passwords, and log in by certificate. If nobody had root's, enabling authentication would lock
  // everybody out.
  if (options.cert === undefined) throw new UsageError(`--cert is required: use the client certificate of ${rootName}`)

  await withClient(options, async (client) => {
    // Authentication can be enabled only if the user root exists and has the role root.
    await ensureUserWithRole(client, rootName, rootName)
    for (const [name, permissions] of users) {
      await ensureUserWithRole(client, name, rolePrefix + name)
      await setPermissions(client, rolePrefix + name, permissions)
    }

    // Delete the roles of users that the chart no longer lists.
    const { roles } = await client.ask(...rpc('/etcdserverpb.Auth/RoleList'))
    for (const role of roles) {
      if (role.startsWith(rolePrefix) && !users.has(role.slice(rolePrefix.length)))
        await client.change(...rpc('/etcdserverpb.Auth/RoleDelete', { role }))
    }

    await client.change(...rpc('/etcdserverpb.Auth/AuthEnable'))
  })

  const names = [rootName, ...users.keys()]
  if (options.json === true) printJson({ users: names })
  else printLine(`authentication is enabled, with the users ${names.join(', ')}`)
  return exitCodes.ok
}

/** Creates the user and the role if they are missing, and grants the role. The user logs in only by certificate. */
async function ensureUserWithRole(client: Client, name: string, role: string): Promise<void> {
  await createUnlessExists(
    client,
    rpc('/etcdserverpb.Auth/UserAdd', { name, options: { noPassword: true } }),
    errors.userExists,
  )
  await createUnlessExists(client, rpc('/etcdserverpb.Auth/RoleAdd', { name: role }), errors.roleExists)
  await client.change(...rpc('/etcdserverpb.Auth/UserGrantRole', { user: name, role }))
}

async function createUnlessExists(
  client: Client,
  call: Rpc<unknown>,
  alreadyExistsError: { readonly message: string },
): Promise<void> {
  try {
    await client.change(...call)
  } catch (error) {
    if (!(error instanceof Rejected && error.message.includes(alreadyExistsError.message))) throw error
  }
}

/**
 * Gives the role exactly the `wanted` permissions. It grants first and revokes afterwards, so that a permission that
 * the role keeps is never missing in between.
 */
async function setPermissions(client: Client, role: string, wanted: readonly Permission[]): Promise<void> {
  for (const perm of wanted) await client.change(...rpc('/etcdserverpb.Auth/RoleGrantPermission', { name: role, perm }))

  const { perm: granted } = await client.ask(...rpc('/etcdserverpb.Auth/RoleGet', { role }))
  for (const { key, rangeEnd } of granted) {
    // Comparing the ranges is enough, because a grant replaces any earlier permission for the same range.
    const isWanted = wanted.some(
      (permission) => Buffer.compare(permission.key, key) === 0 && Buffer.compare(permission.rangeEnd, rangeEnd) === 0,
    )
    if (!isWanted) await client.change(...rpc('/etcdserverpb.Auth/RoleRevokePermission', { role, key, rangeEnd }))
  }
}
