import type { Command } from 'commander'
import type { Setting } from '../../config/options.ts'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import type * as Commands from './auth-commands.ts'
import type { UserAddOptions, UserGetOptions } from './auth-commands.ts'
import type { RangeOptions } from './permission-ranges.ts'
import { clientSettings } from '../client-settings.ts'
import type { ClientOptions } from '../client.ts'

/**
 * Runs the implementation of a command, and reports its exit code. The module with the implementations is imported only
 * now, so that other commands do not spend time on loading it.
 */
type Run = (implementation: (commands: typeof Commands) => Promise<number>) => Promise<void>

interface Subcommand {
  readonly name: string
  readonly description: string
  /** The command lines that the help shows as an example. */
  readonly example: readonly string[]
  /**
   * The subcommand's own flags. Unlike most of Synod's flags, those in this file cannot be set through an environment
   * variable (`environment: false`), because a forgotten variable would silently change what a command does.
   */
  readonly flags?: readonly Setting[]
}

/**
 * Adds the commands `synod auth`, `synod user` and `synod role`, which are named as in etcd's `etcdctl`. `done`
 * receives the exit code of the command that has run.
 */
export function addAuthCommands(program: Command, done: Done): void {
  const run: Run = async (implementation) => done(await implementation(await import('./auth-commands.ts')))

  // `exitOverride` makes commander throw instead of exiting the process, so that Synod chooses the exit code.
  const addGroup = (name: string, description: string): Command =>
    program.command(name).description(description).exitOverride()

  addAuthSubcommands(addGroup('auth', 'Enable or disable authentication.'), run)
  addUserSubcommands(addGroup('user', 'Manage users.'), run)
  addRoleSubcommands(addGroup('role', 'Manage roles and their permissions.'), run)
}

/** Adds a subcommand with its own flags, and with the flags for connecting to a cluster (`clientSettings`). */
function addSubcommand(group: Command, { name, description, example, flags = [] }: Subcommand): Command {
  const command = addCommand(group, name, description, [...flags, ...clientSettings])
  return command.addHelpText('after', `\nExample:\n  ${example.join('\n  ')}`)
}

function addAuthSubcommands(auth: Command, run: Run): void {
  addSubcommand(auth, {
    name: 'enable',
    description: 'Require all clients to log in. The user root must exist and have the role root.',
    example: [
      'synod user add root:secret',
      'synod role add root',
      'synod user grant-role root root',
      'synod auth enable',
    ],
  }).action(async (options: ClientOptions) => run((commands) => commands.authEnable(options)))

  addSubcommand(auth, {
    name: 'disable',
    description: 'Give all clients full access without a login.',
    example: ['synod auth disable --user root:secret'],
  }).action(async (options: ClientOptions) => run((commands) => commands.authDisable(options)))

  addSubcommand(auth, {
    name: 'status',
    description: 'Show whether authentication is enabled, and its revision.',
    example: ['synod auth status'],
  }).action(async (options: ClientOptions) => run((commands) => commands.authStatus(options)))
}

function addUserSubcommands(user: Command, run: Run): void {
  addSubcommand(user, {
    name: 'add',
    description: 'Add a user. If no password is given, it is read from standard input.',
    example: ['synod user add alice:secret'],
    flags: [
      { flag: '--new-user-password', argument: 'text', description: 'Password for the new user', environment: false },
      {
        flag: '--no-password',
        description: 'Create a user who logs in only with a client certificate that has this common name',
        environment: false,
        // Without this, commander would treat the flag as the negation of `--password`.
        independent: true,
      },
    ],
  })
    .argument('<name[:password]>')
    .action(async (name: string, options: UserAddOptions) => run((commands) => commands.userAdd(name, options)))

  addSubcommand(user, { name: 'delete', description: 'Delete a user.', example: ['synod user delete alice'] })
    .argument('<name>')
    .action(async (name: string, options: ClientOptions) => run((commands) => commands.userDelete(name, options)))

  addSubcommand(user, {
    name: 'get',
    description: 'Show the roles of a user.',
    example: ['synod user get alice --detail'],
    flags: [{ flag: '--detail', description: 'Also show the permissions of each role', environment: false }],
  })
    .argument('<name>')
    .action(async (name: string, options: UserGetOptions) => run((commands) => commands.userGet(name, options)))

  addSubcommand(user, {
    name: 'list',
    description: 'List the users.',
    example: ['synod user list'],
  }).action(async (options: ClientOptions) => run((commands) => commands.userList(options)))

  addSubcommand(user, {
    name: 'passwd',
    description: 'Change a password. The new one is read from standard input, and the user must log in again.',
    example: ['synod user passwd alice'],
  })
    .argument('<name>')
    .action(async (name: string, options: ClientOptions) => run((commands) => commands.userPassword(name, options)))

  addSubcommand(user, {
    name: 'grant-role',
    description: 'Grant a role to a user.',
    example: ['synod user grant-role alice reader'],
  })
    .argument('<name>')
    .argument('<role>')
    .action(async (name: string, role: string, options: ClientOptions) =>
      run((commands) => commands.userGrantRole(name, role, options)),
    )

  addSubcommand(user, {
    name: 'revoke-role',
    description: 'Revoke a role from a user.',
    example: ['synod user revoke-role alice reader'],
  })
    .argument('<name>')
    .argument('<role>')
    .action(async (name: string, role: string, options: ClientOptions) =>
      run((commands) => commands.userRevokeRole(name, role, options)),
    )
}

const keyRangeFlags: readonly Setting[] = [
  { flag: '--prefix', description: 'Apply to all keys that begin with <key>', environment: false },
  { flag: '--from-key', description: 'Apply to all keys from <key> onward', environment: false },
]

function addRoleSubcommands(role: Command, run: Run): void {
  addSubcommand(role, {
    name: 'add',
    description: 'Add a role without permissions.',
    example: ['synod role add reader'],
  })
    .argument('<role>')
    .action(async (name: string, options: ClientOptions) => run((commands) => commands.roleAdd(name, options)))

  addSubcommand(role, {
    name: 'delete',
    description: 'Delete a role and revoke it from its users.',
    example: ['synod role delete reader'],
  })
    .argument('<role>')
    .action(async (name: string, options: ClientOptions) => run((commands) => commands.roleDelete(name, options)))

  addSubcommand(role, {
    name: 'get',
    description: 'Show the permissions of a role.',
    example: ['synod role get reader'],
  })
    .argument('<role>')
    .action(async (name: string, options: ClientOptions) => run((commands) => commands.roleGet(name, options)))

  addSubcommand(role, {
    name: 'list',
    description: 'List the roles.',
    example: ['synod role list'],
  }).action(async (options: ClientOptions) => run((commands) => commands.roleList(options)))

  addSubcommand(role, {
    name: 'grant-permission',
    description: 'Grant a role access to a key or a range.',
    example: ['synod role grant-permission reader read app/ --prefix'],
    flags: keyRangeFlags,
  })
    .argument('<role>')
    .argument('<permission>', 'read, write or readwrite')
    .argument('<key>')
    .argument('[end]', 'End of the range (exclusive)')
    .action(async (name: string, permission: string, key: string, end: string | undefined, options: RangeOptions) =>
      run((commands) => commands.roleGrantPermission(name, permission, key, end, options)),
    )

  addSubcommand(role, {
    name: 'revoke-permission',
    description: 'Revoke a permission. Specify the same key or range that was granted.',
    example: ['synod role revoke-permission reader app/ --prefix'],
    flags: keyRangeFlags,
  })
    .argument('<role>')
    .argument('<key>')
    .argument('[end]', 'End of the range (exclusive)')
    .action(async (name: string, key: string, end: string | undefined, options: RangeOptions) =>
      run((commands) => commands.roleRevokePermission(name, key, end, options)),
    )
}
