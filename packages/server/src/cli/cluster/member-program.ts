import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings, serializable } from '../client-settings.ts'
import type { Setting } from '../../config/options.ts'
import type { ClientOptions } from '../client.ts'
import type { MemberUpdateOptions } from './member-commands.ts'
import type { MemberAddOptions } from './members/member-add.ts'
import type { MemberListOptions } from './members/member-list.ts'

// Declares `synod member`. Each action imports the command's code only when it runs, and passes the exit code to `done`.
// `environment: false` means that no SYNOD_* variable can set a flag.

const peerUrlsSetting: Setting = {
  flag: '--peer-urls',
  argument: 'urls',
  description: 'URLs at which the other members reach this member',
  environment: false,
  required: true,
}

export function addMemberCommands(program: Command, done: Done): void {
  const member = program.command('member').description('List, add and remove members.').exitOverride()
  addCommand(
    member,
    'list',
    'List the members and their addresses. Without a quorum, warns that the list may be stale.',
    [...clientSettings, serializable],
  )
    .addHelpText('after', '\nExample:\n  synod member list --json')
    .action(async (options: MemberListOptions) =>
      done(await (await import('./members/member-list.ts')).memberList(options)),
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
      done(await (await import('./members/member-add.ts')).memberAdd(name, options)),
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
