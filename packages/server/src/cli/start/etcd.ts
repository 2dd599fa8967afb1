import { Command } from 'commander'
import { today } from 'synod/internal/runtime'
import { translateCommandLine } from '../../config/etcd/etcd-command-line.ts'
import { addEtcdFlags } from '../../config/etcd/apply-etcd-flags.ts'
import { exitCodes } from '../../base/exit.ts'
import { addSettings } from '../../config/options.ts'
import { startSettings } from '../../config/start-settings.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { etcdVersion, synodVersion } from '../../base/version.ts'
import { printableLines, printLine } from '../../terminal/output.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** The flags whose default in etcd differs from that of `synod start`. */
const etcdDefaults: Readonly<Record<string, string>> = {
  '--initial-cluster-token': 'etcd-cluster',
  '--log-format': 'json',
}

/** `synod etcd`: runs one member with etcd's conventions, and returns the exit code. */
export async function runAsEtcd(
  args: readonly string[],
  environment: Environment,
  readConfigFile: (command: Command) => Promise<void>,
): Promise<number> {
  if (args.some((word) => /^--?version$/.test(word))) {
    // Scripts take the version from the first line.
    printLine(`etcd Version: ${etcdVersion}`)
    printLine(`Synod Version: ${synodVersion()}`)
    return exitCodes.ok
  }

  const options = await etcdOptions(args, environment, readConfigFile)
  const { start } = await import('./start.ts')
  return start(options, { asEtcd: true })
}

/**
 * Turns etcd's arguments and ETCD_* variables into the options of `synod start`. `readConfigFile` fills in a parsed
 * command's options from its `--config-file`. For an invalid flag, `printError` gets the message, and then a
 * `CommanderError` is thrown.
 */
export async function etcdOptions(
  args: readonly string[],
  environment: Environment,
  readConfigFile: (command: Command) => Promise<void>,
  printError: (text: string) => void = (text) => process.stderr.write(printableLines(text)),
): Promise<StartOptions> {
  // A parser with the flags of `synod start`, and with etcd's other flags.
  const command = addEtcdFlags(addSettings(new Command('etcd'), startSettings))
    .exitOverride()
    .configureOutput({ outputError: printError })

  for (const option of command.options) {
    // commander must not read environment variables. `translateCommandLine` below turns them into flags, by etcd's
    // rules.
    delete option.envVar

    const etcdDefault = etcdDefaults[option.long ?? '']
    if (etcdDefault !== undefined) command.setOptionValueWithSource(option.attributeName(), etcdDefault, 'default')
  }

  const translation = translateCommandLine(command, args, environment)
  command.parse([...translation.args], { from: 'user' })
  await readConfigFile(command)

  const options = command.opts<StartOptions>()
  // `ignored` holds the warnings about settings that have no effect, which the member logs when it starts.
  const { name, dataDir = `${name}.etcd`, ignored = [] } = options
  // etcd begins a cluster without asking, and programs such as kubeadm cannot pass another flag.
  return { ...options, create: today(), dataDir, ignored: [...translation.warnings, ...ignored] }
}
