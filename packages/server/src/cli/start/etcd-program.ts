import { basename } from 'node:path'
import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'

type Environment = Readonly<Record<string, string | undefined>>

const help = `
A symbolic link named etcd that points to synod runs this command.

It takes the flags of synod start, with these differences:
  - ETCD_* variables set etcd's flags. SYNOD_* variables set only the others.
  - --config-file replaces all of etcd's other flags and variables.
  - A flag may have one dash, and an empty value stands for the default.
  - The default data directory is <name>.etcd, and the token is etcd-cluster.
  - The log is JSON with etcd's level and ts fields. It reports "ready to
    serve client requests" when the member has joined and has a leader.
  - --version prints the etcd version that the API reports.

Examples:
  synod etcd --name a --data-dir /var/lib/synod
  ETCD_CONFIG_FILE=/etc/etcd/etcd.yaml synod etcd`

/**
 * Prepares `process.argv` for `synod etcd`, which can be called in two ways:
 *
 *     etcd --name a          (through a link named etcd)
 *     synod etcd --name a
 *
 * Both become `synod etcd -- --name a`. etcd's flags follow Go's rules, which commander does not know, so the `--`
 * keeps commander from parsing them. The command lines of other commands are returned unchanged.
 */
export function withEtcdCommand(argv: readonly string[]): readonly string[] {
  const [node = '', program = '', ...args] = argv
  // In Synod's single executable, the name of the link is only in `process.argv0`.
  const isNamedEtcd = [program, process.argv0].some((path) => basename(path) === 'etcd')
  if (isNamedEtcd) return [node, program, 'etcd', '--', ...args]
  if (args[0] === 'etcd') return [node, program, 'etcd', '--', ...args.slice(1)]
  return argv
}

/**
 * Adds `synod etcd`. `readConfigFile` fills in a parsed command's options from its `--config-file`, and `done`
 * receives the exit code.
 */
export function addEtcd(
  program: Command,
  environment: Environment,
  readConfigFile: (command: Command) => Promise<void>,
  done: Done,
): void {
  const description = "Run one member in place of the etcd program. It has etcd's variables, defaults and log format."
  const command = addCommand(program, 'etcd', description, [])
  command
    .argument('[flags...]')
    .addHelpText('after', help)
    .action(async (args: readonly string[]) => {
      // commander has not parsed these flags, so it has not seen a request for help. `help()` does not return.
      if (args.some((word) => /^--?h(elp)?$/.test(word))) command.help()

      const { runAsEtcd } = await import('./etcd.ts')
      done(await runAsEtcd(args, environment, readConfigFile))
    })
}
