import { InvalidArgumentError } from 'commander'
import { integerIn } from './options.ts'
import { settingTable } from './setting-table.ts'

const logFormats = ['auto', 'text', 'json'] as const

/** etcd calls the text format `console`. */
function parseLogFormat(text: string): string {
  if (text === 'console') return 'text'
  if (logFormats.some((format) => format === text)) return text
  throw new InvalidArgumentError(`Allowed choices are ${logFormats.join(', ')}.`)
}

const logLevels = ['debug', 'info', 'warn', 'error'] as const

/** etcd has three more levels above `error`. They are accepted, and treated as `error`. */
function parseLogLevel(text: string): string {
  if (['dpanic', 'panic', 'fatal'].includes(text)) return 'error'
  if (logLevels.some((level) => level === text)) return text
  throw new InvalidArgumentError(`Allowed choices are ${logLevels.join(', ')}.`)
}

/** The flags of `synod start` for the log. `fallback` is a flag's default. */
export const loggingSettings = settingTable([
  {
    flag: '--log-level',
    argument: 'level',
    fallback: 'info',
    choices: logLevels,
    parse: parseLogLevel,
    description: 'Lowest severity to log',
  },
  {
    flag: '--log-format',
    argument: 'format',
    fallback: 'auto',
    choices: logFormats,
    parse: parseLogFormat,
    description: 'Log format. auto means text on a terminal and JSON elsewhere',
  },
  {
    flag: '--log-outputs',
    argument: 'list',
    fallback: 'stderr',
    description: 'Comma-separated destinations of the log: stderr, stdout, or files to append to',
  },
  {
    flag: '--slow-request-threshold',
    argument: 'ms',
    fallback: 100,
    parse: integerIn(0, 3_600_000),
    description:
      'Log reads and writes that take longer than this, with a breakdown of the time, at most once a second. 0 turns this off',
  },
  {
    flag: '--slow-sync-threshold',
    argument: 'ms',
    fallback: 50,
    parse: integerIn(0, 3_600_000),
    description: 'Log journal syncs that take longer than this, at most once a second. 0 turns this off',
  },
])
