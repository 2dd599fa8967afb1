import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { addEtcdFlags } from '../../config/etcd/apply-etcd-flags.ts'
import { addSettings } from '../../config/options.ts'
import { startSettingGroups } from '../../config/start-settings.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { memberSettingsHook, type Environment } from '../settings-hooks.ts'

/** Declares `synod start`. Its code is imported only when it runs, and reports its exit code to `done`. */
export function addStart(program: Command, environment: Environment, done: Done): void {
  const description =
    'Run one member. Without options, this is a durable single-member cluster that listens only on loopback.'
  const start = addCommand(program, 'start', description, [])
  for (const [heading, settings] of Object.entries(startSettingGroups))
    addSettings(start.optionsGroup(`${heading}:`), settings)

  addEtcdFlags(start)
    .addHelpText(
      'after',
      `
Other etcd flags are translated, ignored with a warning, or rejected with an
explanation.

Examples:
  synod start
  synod start --config-file synod.yaml    # name: a, data-dir: /var/lib/synod …
  synod start --name a --listen-client-urls http://10.0.0.1:2379 \\
    --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380 \\
    --insecure-peers
  synod certificates create --help        # how to set up TLS`,
    )
    .hook('preAction', memberSettingsHook(environment))
    .action(async (options: StartOptions) => done(await (await import('./start.ts')).start(options)))
}
