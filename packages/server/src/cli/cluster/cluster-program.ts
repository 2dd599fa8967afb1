import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings, clusterSetting } from '../client-settings.ts'
import type { ClientOptions } from '../client.ts'
import { addReplicateCommands } from '../replicate/replicate-program.ts'
import { addSnapshotCommands } from '../snapshot/snapshot-program.ts'
import type { TargetOptions } from './targets.ts'
import { addTop } from '../top/top-program.ts'
import { addEndpointCommands } from './endpoint-program.ts'
import { addMemberCommands } from './member-program.ts'
import { addCompare, addMirror } from './mirror-program.ts'

/**
 * Declares the commands for operators, with their flags and help. Each action imports the command's code only when it
 * runs, which keeps the start fast, and passes the exit code to `done`.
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
      done(await (await import('./members/move-leader.ts')).moveLeader(member, options)),
    )

  addCommand(program, 'status', 'Show the role and progress of each member.', [...clientSettings, clusterSetting])
    .addHelpText('after', statusHelp)
    .action(async (options: TargetOptions) => done(await (await import('./status/status-command.ts')).status(options)))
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
