import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Attack } from 'synod/internal/lab/pbft'
import type { Done } from '../../terminal/add-command.ts'
import type { DevOptions } from './dev-options.ts'
import { addEtcdFlags } from '../../config/etcd/apply-etcd-flags.ts'
import { addSettings, integerIn } from '../../config/options.ts'
import { sharedSettings, startSettings } from '../../config/start-settings.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { memberSettingsHook, type Environment } from '../settings-hooks.ts'

// Declares `synod cluster dev`. Its code is imported only when it runs, and reports its exit code to `done`.
//
// In the description of a flag, `fallback` is the default value, and `environment: false` means that no environment
// variable sets the flag. commander's `exitOverride` makes it throw instead of ending the process.

export function addDevCluster(program: Command, environment: Environment, done: Done): void {
  const cluster = program
    .command('cluster')
    .description('Run a local development cluster (synod cluster dev).')
    .exitOverride()
  const dev = addCommand(cluster, 'dev', 'Run a cluster on this machine, with one process per member.', [
    {
      flag: '--nodes',
      argument: 'count',
      fallback: 3,
      parse: integerIn(1, 13),
      description: 'Number of members, at most 13',
    },
    {
      flag: '--data-dir',
      argument: 'directory',
      fallback: 'synod-data',
      description: "Directory for the members' data and logs",
    },
    {
      flag: '--base-port',
      argument: 'port',
      fallback: 2379,
      // Each member takes two ports, so 13 members need 26 from here on. The limit keeps them all below 65,536.
      parse: integerIn(1, 65_500),
      description: 'First port. Clients use this port, +2, +4 and so on. Peers use +1, +3, +5',
    },
    { flag: '--tls', description: 'Use TLS. The first start creates certificates in the data directory' },
    {
      flag: '--adversary',
      argument: 'list',
      description: 'With --engine pbft: the members that misbehave and their attacks, such as m2=equivocate',
      environment: false,
    },
    // The flags of `synod start` that are passed on to all members alike.
    ...sharedSettings,
    // etcd's flag for the log's destination is accepted only with the values that mean standard error.
    { flag: '--log-outputs', argument: 'list', choices: ['default', 'stderr'], hidden: true, description: 'etcd flag' },
  ])

  // etcd's flags are accepted too, but hidden in the help. The hook completes the members' settings before the action
  // runs, for example from a configuration file.
  addEtcdFlags(dev)
    .addHelpText('after', '\nExamples:\n  synod cluster dev --nodes 5\n  synod cluster dev --tls --data-dir tls-data')
    .hook('preAction', memberSettingsHook(environment))
    .action(async (options: DevOptions) =>
      done(await (await import('./cluster-dev.ts')).clusterDev(options, environment)),
    )

  // `cluster dev` starts Byzantine members with this hidden command. It is deliberately not an option of `start`.
  const attack = { flag: '--attack', argument: 'name', required: true, environment: false } as const
  const adversary = addSettings(cluster.command('adversary', { hidden: true }), [
    ...startSettings,
    { ...attack, description: 'How the member violates the protocol' },
  ])
  adversary
    .exitOverride()
    .action(async (options: StartOptions & { readonly attack: Attack }) =>
      done(await (await import('../start/start.ts')).start(options, { attack: options.attack })),
    )
}
