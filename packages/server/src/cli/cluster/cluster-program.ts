import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings, clusterSetting, destinationSettings, serializable } from '../client-settings.ts'
import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'
import type { ClientOptions } from '../client.ts'
import type { HashKvOptions } from './endpoint-commands.ts'
import type { MemberAddOptions, MemberListOptions, MemberUpdateOptions } from './member-commands.ts'
import type { DestinationOptions } from '../kv/destination.ts'
import type { MirrorOptions } from '../kv/mirror-command.ts'
import { addReplicateCommands } from '../replicate/replicate-program.ts'
import { addSnapshotCommands } from '../snapshot/snapshot-program.ts'
import type { TargetOptions } from './targets.ts'
import { addTop } from '../top/top-program.ts'

/**
 * Declares the commands for operators, with their flags and help. Each action imports the command's code only when it
 * runs, which keeps the start fast, and passes the exit code to `done`.
 *
 * In the flags below, `environment: false` means that no SYNOD_* variable can set the flag. commander's
 * `exitOverride()` makes a command throw on a usage error, instead of exiting the process.
 */
export function addClusterCommands(program: Command, done: Done): void {
  addMemberCommands(program, done)
  addAlarmCommands(program, done)
  addSnapshotCommands(program, done)
  addReplicateCommands(program, done)

  addCommand(program, 'move-leader', 'Transfer leadership to another voter.', clientSettings)
    .argument('<member>', 'Member ID or name')
    .addHelpText('after', '\nExample:\n  synod move-leader m2')
    .action(async (member: string, options: ClientOptions) =>
      done(await (await import('./member-commands.ts')).moveLeader(member, options)),
    )

  addCommand(program, 'status', 'Show the role and progress of each member.', [...clientSettings, clusterSetting])
    .addHelpText('after', statusHelp)
    .action(async (options: TargetOptions) => done(await (await import('./cluster-commands.ts')).status(options)))
  addTop(program, done)
  addEndpointCommands(program, done)
  addMirror(program, done)
  addCompare(program, done)
}

const statusHelp = `
Exits with 0 if every queried member returns its status, and with 1 otherwise.
The exit code is not a health check: a member also responds when it has no
leader, the cluster has no quorum, or an alarm is active. The output reports
these conditions. To check health in a script, use \`synod endpoint health\`.

Examples:
  synod status --cluster
  synod status --endpoints 127.0.0.1:2379,127.0.0.1:2381`

function addEndpointCommands(program: Command, done: Done): void {
  const endpoint = program
    .command('endpoint')
    .description('Check the health, status or data hash of each member.')
    .exitOverride()
  const addEndpointSubcommand = (name: string, description: string, settings: readonly Setting[] = []): Command =>
    addCommand(endpoint, name, description, [...settings, clusterSetting, ...clientSettings]).addHelpText(
      'after',
      `\nExample:\n  synod endpoint ${name} --cluster`,
    )

  addEndpointSubcommand(
    'health',
    'Check that each member can serve a linearizable read. Exits with 1 if one cannot, as without a quorum, if one reports a problem such as a full disk, or if an alarm is active.',
  ).action(async (options: TargetOptions) =>
    done(await (await import('./endpoint-commands.ts')).endpointHealth(options)),
  )

  addEndpointSubcommand('status', 'Same as synod status.').action(async (options: TargetOptions) =>
    done(await (await import('./cluster-commands.ts')).status(options)),
  )

  addEndpointSubcommand(
    'hashkv',
    'Compare hashes of the data at a common revision. Exits with 1 if they differ, or if a member does not respond.',
    [
      {
        flag: '--rev',
        argument: 'revision',
        parse: integerIn(0, Number.MAX_SAFE_INTEGER),
        description: 'Revision to hash at',
        environment: false,
      },
    ],
  ).action(async (options: HashKvOptions) =>
    done(await (await import('./endpoint-commands.ts')).endpointHashKv(options)),
  )

  // `defrag` is a top-level command, as in etcdctl. It is here because it too is sent to each endpoint.
  addCommand(program, 'defrag', 'Do nothing (for scripts that were written for etcd).', [
    clusterSetting,
    ...clientSettings,
  ])
    .addHelpText(
      'after',
      '\nSynod needs no defragmentation. Use `synod compaction` to free space.\n\nExample:\n  synod defrag --cluster',
    )
    .action(async (options: TargetOptions) => done(await (await import('./endpoint-commands.ts')).defrag(options)))
}

const peerUrlsSetting: Setting = {
  flag: '--peer-urls',
  argument: 'urls',
  description: 'URLs at which the other members reach this member',
  environment: false,
  required: true,
}

function addMemberCommands(program: Command, done: Done): void {
  const member = program.command('member').description('List, add and remove members.').exitOverride()
  addCommand(
    member,
    'list',
    'List the members and their addresses. Without a quorum, warns that the list may be stale.',
    [...clientSettings, serializable],
  )
    .addHelpText('after', '\nExample:\n  synod member list --json')
    .action(async (options: MemberListOptions) =>
      done(await (await import('./member-commands.ts')).memberList(options)),
    )

  addCommand(member, 'add', 'Add a member and print the command that starts it.', [
    peerUrlsSetting,
    { flag: '--learner', description: 'Add a learner, which does not vote until it is promoted', environment: false },
    {
      flag: '--signers-file',
      argument: 'file',
      description: "With --engine pbft: file that lists the new member's public key",
      environment: false,
    },
    ...clientSettings,
  ])
    .argument('<name>')
    .addHelpText('after', '\nExample:\n  synod member add m4 --peer-urls http://10.0.0.4:2380')
    .action(async (name: string, options: MemberAddOptions) =>
      done(await (await import('./member-commands.ts')).memberAdd(name, options)),
    )

  // `promote` and `remove` take nothing but the member.
  const addMemberSubcommand = (name: 'promote' | 'remove', description: string, example: string): Command =>
    addCommand(member, name, description, clientSettings)
      .argument('<member>', 'Member ID or name')
      .addHelpText('after', `\nExample:\n  synod member ${name} ${example}`)

  addMemberSubcommand('promote', 'Promote a learner that has caught up to a voter.', 'm4').action(
    async (idOrName: string, options: ClientOptions) =>
      done(await (await import('./member-commands.ts')).memberPromote(idOrName, options)),
  )
  addMemberSubcommand('remove', 'Remove a member. If it is running, its process exits.', '8e9e05c52164694d').action(
    async (idOrName: string, options: ClientOptions) =>
      done(await (await import('./member-commands.ts')).memberRemove(idOrName, options)),
  )

  addCommand(member, 'update', 'Change the peer URLs of a member.', [peerUrlsSetting, ...clientSettings])
    .argument('<member>', 'Member ID or name')
    .addHelpText('after', '\nExample:\n  synod member update m2 --peer-urls http://10.0.0.22:2380')
    .action(async (idOrName: string, options: MemberUpdateOptions) =>
      done(await (await import('./member-commands.ts')).memberUpdate(idOrName, options)),
    )
}

function addAlarmCommands(program: Command, done: Done): void {
  const alarm = program.command('alarm').description('List and clear the alarms that block writes.').exitOverride()
  addCommand(alarm, 'list', 'List the active alarms: NOSPACE or CORRUPT.', clientSettings)
    .addHelpText('after', '\nExample:\n  synod alarm list')
    .action(async (options: ClientOptions) => done(await (await import('./alarm-commands.ts')).alarmList(options)))
  addCommand(alarm, 'disarm', 'Clear all alarms and print them.', clientSettings)
    .addHelpText(
      'after',
      '\nNOSPACE clears automatically once a compaction frees space.\n\nExample:\n  synod alarm disarm',
    )
    .action(async (options: ClientOptions) => done(await (await import('./alarm-commands.ts')).alarmDisarm(options)))
}

const mirrorSettings: readonly Setting[] = [
  { flag: '--prefix', argument: 'prefix', description: 'Copy only keys with this prefix', environment: false },
  {
    flag: '--dest-prefix',
    argument: 'prefix',
    description: 'Replace --prefix with this in the destination',
    environment: false,
  },
  { flag: '--no-dest-prefix', description: 'Remove --prefix in the destination', environment: false },
  {
    flag: '--rev',
    argument: 'revision',
    parse: integerIn(1, Number.MAX_SAFE_INTEGER),
    description: 'Skip the initial copy, and resume with the changes from this revision',
    environment: false,
  },
]

function addMirror(program: Command, done: Done): void {
  addCommand(
    program,
    'make-mirror',
    'Mirror keys to another Synod or etcd cluster. Copies all keys, and then each change until Ctrl-C.',
    [...mirrorSettings, ...destinationSettings, ...clientSettings],
  )
    .argument('<destination>', 'Comma-separated endpoints of the destination')
    .addHelpText(
      'after',
      `
Every 30 seconds, and when it stops, it prints the revision up to which the
destination is complete. To resume, pass the next revision to --rev. Leases are
not copied.

Example:
  synod make-mirror http://10.0.0.9:2379 --endpoints 10.0.0.1:2379`,
    )
    .action(async (destination: string, options: MirrorOptions) =>
      done(await (await import('../kv/mirror-command.ts')).makeMirror(destination, options)),
    )
}

function addCompare(program: Command, done: Done): void {
  const description = 'Compare the data of two etcd or Synod clusters. Exits with 0 only if they match.'
  addCommand(program, 'compare', description, [...destinationSettings, ...clientSettings])
    .argument('<destination>', 'Comma-separated endpoints of the cluster to compare with --endpoints')
    .addHelpText(
      'after',
      `
It compares the revision; each key's value, revisions, version and lease; each
lease's granted TTL; and users, roles and permissions. It does not compare
passwords, remaining TTLs or earlier revisions, and it changes no data.

Stop all writers first. With authentication, it needs the root role.

Example:
  synod compare 10.0.0.1:2379 --endpoints old-etcd:2379`,
    )
    .action(async (destination: string, options: DestinationOptions) =>
      done(await (await import('../kv/compare-command.ts')).compare(destination, options)),
    )
}
