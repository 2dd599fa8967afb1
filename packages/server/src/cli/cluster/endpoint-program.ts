import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings, clusterSetting } from '../client-settings.ts'
import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'
import type { HashKvOptions } from './endpoint-commands.ts'
import type { TargetOptions } from './targets.ts'

// Declares `synod endpoint` and `synod defrag`. Each action imports the command's code only when it runs, and passes the
// exit code to `done`.

export function addEndpointCommands(program: Command, done: Done): void {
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
  ).action(async (options: TargetOptions) => done(await (await import('./endpoint-health.ts')).endpointHealth(options)))

  addEndpointSubcommand('status', 'Same as synod status.').action(async (options: TargetOptions) =>
    done(await (await import('./status/status-command.ts')).status(options)),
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
