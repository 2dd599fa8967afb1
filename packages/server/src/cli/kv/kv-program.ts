import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings, serializable } from '../client-settings.ts'
import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'
import type { ClientOptions } from '../client.ts'
import type { CompactionOptions, DelOptions, GetOptions } from './kv-commands.ts'
import type { PutOptions } from './put-command.ts'
import { rangeSettings, requestSettings } from './request-settings.ts'
import type { WatchOptions } from './watch-command.ts'

// Declares the commands that read and write keys. Each action imports the command's code only when it runs, which keeps
// the program's startup fast, and passes the exit code to `done`. A flag can also be set by a SYNOD_* variable, unless
// its setting says `environment: false`.

/** `argumentsAfterDashes` holds the command line after the first `--`, where `synod watch` finds a command to run. */
export function addKvCommands(program: Command, done: Done, argumentsAfterDashes: readonly string[]): void {
  addGetAndDel(program, done)
  addWatch(program, done, argumentsAfterDashes)
  addPutAndTxn(program, done)
  addCompaction(program, done)
}

const hex: Setting = { flag: '--hex', description: 'Print bytes as hexadecimal escapes', environment: false }

const agree: Setting = {
  flag: '--agree',
  description: 'With --engine pbft: query all --endpoints, and trust only a result on which enough of them agree',
  environment: false,
}

/** etcdctl's names for flags that Synod has under other names. */
const etcdctlAliases: readonly Setting[] = [
  { flag: '--print-value-only', description: 'the same as --values-only', environment: false, hidden: true },
  {
    flag: '--consistency',
    argument: 'l|s',
    choices: ['l', 's'],
    description: 's is the same as --serializable',
    environment: false,
    hidden: true,
  },
]

function addGetAndDel(program: Command, done: Done): void {
  addCommand(program, 'get', 'Read a key or a range of keys. Reads are linearizable unless you pass --serializable.', [
    ...clientSettings,
    ...requestSettings.get,
    { flag: '--values-only', description: 'Print only values' },
    { flag: '--count-only', description: 'Print only the number of keys' },
    agree,
    hex,
    serializable,
    ...etcdctlAliases,
  ])
    .argument('<key>')
    .argument('[end]', 'End of the range (exclusive)')
    .addHelpText(
      'after',
      `
Exits with 4 if the key does not exist. An empty range exits with 0.
\`synod --help\` lists the other exit codes.

Examples:
  synod get greeting
  synod get config/ --prefix --keys-only
  synod get greeting --rev 5 --json
  synod get -- -key`,
    )
    .action(async (key: string, end: string | undefined, options: GetOptions) =>
      done(await (await import('./kv-commands.ts')).get(key, end, options)),
    )

  addCommand(program, 'del', 'Delete a key or a range of keys. Prints the number of deleted keys.', [
    ...clientSettings,
    ...requestSettings.del,
    hex,
  ])
    .argument('<key>')
    .argument('[end]', 'End of the range (exclusive)')
    .addHelpText('after', '\nExample:\n  synod del config/ --prefix')
    .action(async (key: string, end: string | undefined, options: DelOptions) =>
      done(await (await import('./kv-commands.ts')).del(key, end, options)),
    )
}

function addWatch(program: Command, done: Done, argumentsAfterDashes: readonly string[]): void {
  addCommand(program, 'watch', 'Print changes to a key or a range as they happen.', [
    ...clientSettings,
    ...rangeSettings,
    {
      flag: '--rev',
      argument: 'revision',
      parse: integerIn(0, Number.MAX_SAFE_INTEGER),
      description: 'Start at this revision instead of the next one',
      environment: false,
    },
    { flag: '--prev-kv', description: 'Also print the previous key and value', environment: false },
    {
      flag: '--progress-notify',
      description: 'Print the revision when the member sends a progress notification',
      environment: false,
    },
    hex,
  ])
    .argument('<key>')
    .argument('[end]', 'End of the range (exclusive)')
    .argument('[command...]', 'Command to run for each change, after --')
    .addHelpText(
      'after',
      `
Prints PUT or DELETE, the key and the value on separate lines. With --json, it
prints one object for each change. If the member fails, the watch resumes at
another of the --endpoints without missing a change.

The command receives the change in ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_REVISION,
ETCD_WATCH_KEY and ETCD_WATCH_VALUE. The key and the value are quoted. If the
command fails, the watch stops.

Examples:
  synod watch greeting
  synod watch config/ --prefix --rev 5 --json
  synod watch config/ --prefix -- systemctl reload nginx`,
    )
    .action(async (key: string, end: string | undefined, rest: readonly string[], options: WatchOptions) => {
      // commander ignores `--` when it assigns the arguments: in `watch key -- ls`, it takes `ls` for the end of the
      // range. So join the arguments into one list again, and let `watch` split that list at the right place.
      const words = [key, ...(end === undefined ? [] : [end]), ...rest]
      done(await (await import('./watch-command.ts')).watch(words, argumentsAfterDashes, options))
    })
}

function addPutAndTxn(program: Command, done: Done): void {
  addCommand(program, 'put', 'Write a key.', [...clientSettings, ...requestSettings.put, agree])
    .argument('<key>')
    .argument('[value]', 'Read from standard input if omitted')
    .addHelpText('after', '\nExamples:\n  synod put greeting hello\n  synod put config/site < site.json')
    .action(async (key: string, value: string | undefined, options: PutOptions) =>
      done(await (await import('./put-command.ts')).put(key, value, options)),
    )

  addCommand(program, 'txn', 'Run a transaction from standard input.', [
    ...clientSettings,
    {
      flag: '--interactive',
      short: '-i',
      description: 'Accepted for compatibility with etcdctl',
      environment: false,
      hidden: true,
    },
  ])
    .addHelpText(
      'after',
      `
The input has three parts, each ended by an empty line: the comparisons, the
operations to run if all comparisons are true, and those to run otherwise.
  version|create|mod|value|lease("<key>") =|!=|<|> "<operand>"
  put <key> <value> | get <key> [<end>] | del <key> [<end>]
Operations accept their command's flags, such as --prefix, --lease or --prev-kv.
Go escapes such as \\n and \\x00 work in double quotes, but not in single quotes.
Quote a key or value that begins with - or has spaces or punctuation.

Examples:
  printf 'version("lock") = "0"\\n\\nput lock me\\n\\nget lock\\n' | synod txn
  echo '{"compare": [{"target":"value","key":"a","result":"=","operand":"1"}],
    "success": [{"put":{"key":"a","value":"2"}}]}' | synod txn`,
    )
    .action(async (options: ClientOptions) => done(await (await import('./txn-command.ts')).txn(options)))
}

function addCompaction(program: Command, done: Done): void {
  addCommand(program, 'compaction', 'Discard old revisions to free space.', [
    { flag: '--physical', description: 'Wait until the memory is freed', environment: false },
    ...clientSettings,
  ])
    .alias('compact')
    .argument('<revision>', 'Oldest revision to keep', integerIn(1, Number.MAX_SAFE_INTEGER))
    .addHelpText('after', '\n`synod status` shows the current revision.\n\nExample:\n  synod compaction 5000')
    .action(async (revision: number, options: CompactionOptions) =>
      done(await (await import('./kv-commands.ts')).compaction(revision, options)),
    )
}
