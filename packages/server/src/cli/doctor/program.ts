import type { Command } from 'commander'
import { clientSettings } from '../client-settings.ts'
import { startSettings } from '../../config/start-settings.ts'
import type { Asked, DoctorOptions } from './command.ts'
import { addEtcdFlags } from '../../config/etcd/apply-etcd-flags.ts'
import { UsageError } from '../../base/exit.ts'
import { addSettings } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'

/** The help lists these settings of `synod start`; the command accepts all of them. */
const shownInHelp: ReadonlySet<string> = new Set([
  '--data-dir',
  '--config-file',
  '--listen-client-urls',
  '--listen-peer-urls',
  '--quota-backend-bytes',
  '--heartbeat-interval',
])

const certificatesSetting: Setting = {
  flag: '--certificates',
  argument: 'files',
  description: 'additional certificate files to check, separated by commas',
  environment: false,
}

const etcdSetting: Setting = {
  flag: '--etcd',
  argument: 'file',
  description:
    'Check whether Synod can replace the etcd with this systemd unit, Pod manifest, configuration file or environment file',
  environment: false,
}

const help = `
Without --endpoints, checks this machine and a data directory. All settings of
synod start are accepted. With --endpoints, checks the cluster, and also this
machine if --data-dir or --config-file is given. Changes nothing.

With --etcd, the member's settings come only from that file, and are read as
synod etcd reads them. A unit includes its drop-ins and environment files. Run
it on etcd's host; etcd may keep running.

Each line begins with ok, warning, problem or unknown.
Exit codes: 0 no problem was found, 1 at least one was found.

Examples:
  synod doctor --data-dir /var/lib/synod
  synod doctor --etcd etcd.service
  synod doctor --etcd /etc/kubernetes/manifests/etcd.yaml
  synod doctor --config-file /etc/synod/synod.yaml --endpoints 10.0.0.1:2379
  synod doctor --endpoints 127.0.0.1:2379,127.0.0.1:2381,127.0.0.1:2383 --json`

/**
 * Adds `synod doctor`, with both member and client settings. `readConfigFile` completes the options from
 * `--config-file`, and `run` then runs the checks.
 */
export function addDoctor(
  command: Command,
  readConfigFile: (command: Command) => Promise<void>,
  run: (options: DoctorOptions, asked: Asked) => Promise<void>,
): void {
  // Some flags exist for both members and clients, and must be declared only once.
  const memberFlags = new Set(startSettings.map(({ flag }) => flag))
  const clientOnly = clientSettings.filter(({ flag }) => !memberFlags.has(flag))
  addSettings(command, [...clientOnly, certificatesSetting, etcdSetting, ...startSettings])

  for (const option of command.options) {
    const flag = option.long ?? ''
    if (memberFlags.has(flag) && !shownInHelp.has(flag)) option.hideHelp()
  }

  addEtcdFlags(command)
    .addHelpText('after', help)
    .hook('preAction', readConfigFile)
    .action(async (options: DoctorOptions) => run(options, requestedChecks(command)))
}

/** Decides from the given options whether to check this machine, the cluster or both. */
function requestedChecks(command: Command): Asked {
  // commander records where each value comes from: `cli` for the command line, `default` if it is not given, and other
  // words for the environment and the configuration file.
  const sourceOf = (flag: string): string => {
    const option = command.options.find(({ long }) => long === flag)
    if (option === undefined) return 'default'
    return command.getOptionValueSource(option.attributeName()) ?? 'default'
  }
  const isGiven = (flag: string): boolean => sourceOf(flag) !== 'default'

  const cluster = isGiven('--endpoints')
  const machine = !cluster || isGiven('--data-dir') || isGiven('--config-file')

  const memberSettingOnCommandLine = startSettings.find(({ flag }) => sourceOf(flag) === 'cli')
  if (isGiven('--etcd') && memberSettingOnCommandLine !== undefined)
    throw new UsageError(`--etcd takes all settings from its file: set ${memberSettingOnCommandLine.flag} there`)
  return { machine, cluster }
}
