import { InvalidArgumentError } from 'commander'
import type { Setting } from '../config/options.ts'

// The flags that the client commands share. Each can also be set by a `SYNOD_*` environment variable, unless it has
// `environment: false`. `fallback` is the default value.

/** etcdctl's TLS flags. */
const clientTlsSettings: readonly Setting[] = [
  { flag: '--cacert', argument: 'file', description: 'CA certificate (PEM) that verifies the servers' },
  { flag: '--cert', argument: 'file', description: 'Client certificate, if the cluster requires one' },
  { flag: '--key', argument: 'file', description: 'Private key for --cert' },
  {
    flag: '--insecure-skip-tls-verify',
    description: 'Do not verify server certificates. An attacker on the network can then read and change everything',
  },
]

const userSettings: readonly Setting[] = [
  {
    flag: '--user',
    argument: 'name[:password]',
    description: 'User to log in as, if authentication is enabled',
  },
  {
    flag: '--password',
    argument: 'text',
    description: 'Password for --user. Use the environment variable to keep it out of the process list',
  },
]

/**
 * etcdctl's flag for the output format. `simple` and `table` are accepted and change nothing. The other formats are
 * rejected, because a script that asks for them would expect exactly etcdctl's output.
 */
export const format: Setting = {
  flag: '--write-out',
  short: '-w',
  argument: 'format',
  description: 'Accepted for compatibility with etcdctl',
  environment: false,
  hidden: true,
  parse: (given) => {
    // etcdctl also accepts `-w=json`, which reaches this function as `=json`.
    const text = given.replace(/^=/, '')
    if (text === 'simple' || text === 'table') return text
    throw new InvalidArgumentError(
      text === 'json'
        ? 'Use --json, which prints keys and values as text. For the JSON format of etcdctl, use etcdctl.'
        : 'Expected simple or table, or use --json.',
    )
  },
}

/** The settings of every command that connects to a cluster. */
export const clientSettings: readonly Setting[] = [
  {
    flag: '--endpoints',
    argument: 'urls',
    fallback: '127.0.0.1:2379',
    description: 'Comma-separated members to try, in order. The scheme defaults to https if certificates are given',
  },
  {
    flag: '--command-timeout',
    argument: 'time',
    fallback: '10s',
    description: 'Timeout for the command, such as 500ms or 10s',
  },
  ...clientTlsSettings,
  ...userSettings,
  { flag: '--json', description: 'Print JSON' },
  format,
]

/** The settings for the second cluster of a command that connects to two. */
export const destinationSettings: readonly Setting[] = [...clientTlsSettings, ...userSettings].map(forDestination)

/** Derives the flag for the destination cluster, such as `--dest-user` from `--user`. */
function forDestination(setting: Setting): Setting {
  return {
    ...setting,
    flag: setting.flag.replace('--', '--dest-'),
    description: `Like ${setting.flag}, for the destination`,
    // Only the password gets an environment variable, so that it can be kept out of the process list.
    environment: setting.flag === '--password',
  }
}

// Flags that only some client commands have.

export const serializable: Setting = {
  flag: '--serializable',
  description: "Read the member's local data, which may be stale. Works without a leader",
}

export const clusterSetting: Setting = {
  flag: '--cluster',
  description: 'Query all members that the first responding endpoint knows',
}
