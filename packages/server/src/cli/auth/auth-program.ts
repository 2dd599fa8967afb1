import type { Command } from 'commander'
import type { Setting } from '../../config/options.ts'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import type * as Commands from './auth-commands.ts'
import type { RangeOptions, UserAddOptions, UserGetOptions } from './auth-commands.ts'
import { clientSettings } from '../client-settings.ts'
import type { ClientOptions } from '../client.ts'

const loadCommands = async (): Promise<typeof Commands> => import('./auth-commands.ts')

/**
 * Adds the commands for users, roles and authentication, with etcdctl's names. Their code is loaded only when they run.
 */
export function addAuthCommands(program: Command, done: Done): void {
  const auth = program.command('auth').description('Enable or disable authentication.').exitOverride()

  addCommand(
    auth,
    'enable',
    'Require all clients to log in. The user root must exist and have the role root.',
    clientSettings,
  )
    .addHelpText(
      'after',
      `
Example:
  synod user add root:secret
  synod role add root
  synod user grant-role root root
  synod auth enable`,
    )
    .action(async (options: ClientOptions) => done(await (await loadCommands()).authEnable(options)))

  addCommand(auth, 'disable', 'Give all clients full access without a login.', clientSettings)
    .addHelpText('after', '\nExample:\n  synod auth disable --user root:secret')
    .action(async (options: ClientOptions) => done(await (await loadCommands()).authDisable(options)))

  addCommand(auth, 'status', 'Show whether authentication is enabled, and its revision.', clientSettings)
    .addHelpText('after', '\nExample:\n  synod auth status')
    .action(async (options: ClientOptions) => done(await (await loadCommands()).authStatus(options)))

  addUserCommands(program, done)
  addRoleCommands(program, done)
}

function addUserCommands(program: Command, done: Done): void {
  const user = program.command('user').description('Manage users.').exitOverride()
  // `example` is what follows the subcommand's name in the help's example, including the space before it.
  const subcommand = (name: string, description: string, example: string, settings: readonly Setting[] = []): Command =>
    addCommand(user, name, description, [...settings, ...clientSettings]).addHelpText(
      'after',
      `\nExample:\n  synod user ${name}${example}`,
    )

  subcommand('add', 'Add a user. If no password is given, it is read from standard input.', ' alice:secret', [
    { flag: '--new-user-password', argument: 'text', description: 'Password for the new user', environment: false },
    {
      flag: '--no-password',
      description: 'Create a user who logs in only with a client certificate that has this common name',
      environment: false,
      independent: true,
    },
  ])
    .argument('<name[:password]>')
    .action(async (name: string, options: UserAddOptions) => done(await (await loadCommands()).userAdd(name, options)))

  subcommand('delete', 'Delete a user.', ' alice')
    .argument('<name>')
    .action(async (name: string, options: ClientOptions) =>
      done(await (await loadCommands()).userDelete(name, options)),
    )

  subcommand('get', 'Show the roles of a user.', ' alice --detail', [
    { flag: '--detail', description: 'Also show the permissions of each role', environment: false },
  ])
    .argument('<name>')
    .action(async (name: string, options: UserGetOptions) => done(await (await loadCommands()).userGet(name, options)))

  subcommand('list', 'List the users.', '').action(async (options: ClientOptions) =>
    done(await (await loadCommands()).userList(options)),
  )

  subcommand(
    'passwd',
    'Change a password. The new one is read from standard input, and the user must log in again.',
    ' alice',
  )
    .argument('<name>')
    .action(async (name: string, options: ClientOptions) =>
      done(await (await loadCommands()).userPassword(name, options)),
    )

  subcommand('grant-role', 'Grant a role to a user.', ' alice reader')
    .argument('<name>')
    .argument('<role>')
    .action(async (name: string, role: string, options: ClientOptions) =>
      done(await (await loadCommands()).userGrantRole(name, role, options)),
    )

  subcommand('revoke-role', 'Revoke a role from a user.', ' alice reader')
    .argument('<name>')
    .argument('<role>')
    .action(async (name: string, role: string, options: ClientOptions) =>
      done(await (await loadCommands()).userRevokeRole(name, role, options)),
    )
}

const rangeSettings: readonly Setting[] = [
  { flag: '--prefix', description: 'Apply to all keys that begin with <key>', environment: false },
  { flag: '--from-key', description: 'Apply to all keys from <key> onward', environment: false },
]

function addRoleCommands(program: Command, done: Done): void {
  const role = program.command('role').description('Manage roles and their permissions.').exitOverride()
  // `example` is what follows the subcommand's name in the help's example, including the space before it.
  const subcommand = (name: string, description: string, example: string, settings: readonly Setting[] = []): Command =>
    addCommand(role, name, description, [...settings, ...clientSettings]).addHelpText(
      'after',
      `\nExample:\n  synod role ${name}${example}`,
    )

  subcommand('add', 'Add a role without permissions.', ' reader')
    .argument('<role>')
    .action(async (name: string, options: ClientOptions) => done(await (await loadCommands()).roleAdd(name, options)))

  subcommand('delete', 'Delete a role and revoke it from its users.', ' reader')
    .argument('<role>')
    .action(async (name: string, options: ClientOptions) =>
      done(await (await loadCommands()).roleDelete(name, options)),
    )

  subcommand('get', 'Show the permissions of a role.', ' reader')
    .argument('<role>')
    .action(async (name: string, options: ClientOptions) => done(await (await loadCommands()).roleGet(name, options)))

  subcommand('list', 'List the roles.', '').action(async (options: ClientOptions) =>
    done(await (await loadCommands()).roleList(options)),
  )

  subcommand(
    'grant-permission',
    'Grant a role access to a key or a range.',
    ' reader read app/ --prefix',
    rangeSettings,
  )
    .argument('<role>')
    .argument('<permission>', 'read, write or readwrite')
    .argument('<key>')
    .argument('[end]', 'End of the range (exclusive)')
    .action(async (name: string, type: string, key: string, end: string | undefined, options: RangeOptions) =>
      done(await (await loadCommands()).roleGrantPermission(name, type, key, end, options)),
    )

  subcommand(
    'revoke-permission',
    'Revoke a permission. Specify the same key or range that was granted.',
    ' reader app/ --prefix',
    rangeSettings,
  )
    .argument('<role>')
    .argument('<key>')
    .argument('[end]', 'End of the range (exclusive)')
    .action(async (name: string, key: string, end: string | undefined, options: RangeOptions) =>
      done(await (await loadCommands()).roleRevokePermission(name, key, end, options)),
    )
}
