import { UsageError } from '../../base/exit.ts'
import { parseTime, yesOrNo } from '../options.ts'

// Lets Synod start with etcd's flags. These tables say how each flag that Synod lacks is treated, and
// apply-etcd-flags.ts applies them to a command line. For example:
//
//   given                           treatment   result
//   --experimental-max-learners=3   sameAs      sets --max-learners=3
//   --enable-v2=false               accepted    nothing happens, because Synod behaves that way already
//   --enable-v2=true                refused     the member does not start
//   --max-wals=5                    ignored     the member starts, and logs a warning

/** How Synod treats an etcd flag that it does not have. */
export type Treatment = Alias | GateList | Unsupported

/** Synod has the same setting under another name. */
export interface Alias {
  /** The name of Synod's flag. */
  readonly sameAs: string
  /** Converts etcd's value, if Synod's flag takes another form or unit. */
  readonly convert?: (text: string) => string | number | boolean
}

/** The flag's value is a list of `Name=true` and `Name=false`. Each name has its own treatment in `featureGates`. */
type GateList = { readonly gates: true }

/**
 * Synod has no such setting. The values in `accepted`, etcd's defaults among them, describe what Synod does anyway, so
 * they pass silently. What happens to any other value depends on the second field, whose text gives the reason:
 *
 * - `refused`: the member does not start. That is better than a member that only looks configured.
 * - `ignored`: the value is harmless. The member starts, and logs a warning.
 */
export type Unsupported =
  | { readonly accepted?: readonly string[]; readonly refused: string }
  | { readonly accepted?: readonly string[]; readonly ignored: string }

// Reasons that several flags share.
const noDatabase = 'Synod does not use a bbolt database'
const noDiscovery = 'discovery is not supported: list the members in --initial-cluster'
const noWalLimit = 'journal files are kept for as long as they are needed, and then reused'
const ownKeepAlive = 'Synod has fixed keepalive limits: see docs/reference/limits.md'
const noVersion2 = 'only the v3 API is supported'
const noProxy = 'Synod has no proxy mode'
const noTracing = 'requests are not traced: see --slow-request-threshold'
const noCompactor = 'compaction frees memory in small steps between commands'
const oneCheck = 'the periodic corruption check also covers compactions: see --corrupt-check-time'
const keptEntries = '10,000 entries are kept behind a snapshot'
const ownSockets = 'sockets use the Node.js defaults'

/**
 * Parses a Go duration to whole milliseconds. etcd's configuration files write durations as nanoseconds without a unit,
 * which takes at least seven digits for a millisecond or more.
 */
function toMilliseconds(text: string): number {
  return Math.round(/^\d{7,}$/.test(text) ? Number(text) / 1_000_000 : parseTime(text))
}

function parseBoolean(text: string): boolean {
  const isOn = yesOrNo(text)
  if (isOn === undefined) throw new UsageError(`${text} is not a boolean: expected true or false`)
  return isOn
}

/** Returns the same treatments, and each of them again under the flag's `--experimental-` name. */
function withExperimentalNames(treatments: Readonly<Record<string, Treatment>>): Record<string, Treatment> {
  const named = Object.entries(treatments)
  return Object.fromEntries([
    ...named,
    ...named.map(([flag, treatment]) => [flag.replace('--', '--experimental-'), treatment]),
  ])
}

/** Gives all of these flags the same treatment. */
function eachTreatedAs(flags: readonly string[], treatment: Treatment): Record<string, Treatment> {
  return Object.fromEntries(flags.map((flag) => [flag, treatment]))
}

/** The flags of etcd 3.5 to 3.7 that Synod has too, with the same name and meaning. They need no treatment. */
export const sharedEtcdFlags: readonly string[] = `
  --name --data-dir --config-file --listen-client-urls --advertise-client-urls --listen-peer-urls
  --initial-advertise-peer-urls --listen-metrics-urls --initial-cluster --initial-cluster-token --initial-cluster-state
  --force-new-cluster --max-learners --heartbeat-interval --election-timeout --quota-backend-bytes
  --auto-compaction-mode --auto-compaction-retention --snapshot-count --max-request-bytes --max-concurrent-streams
  --watch-progress-notify-interval --auth-token --auth-token-ttl --bcrypt-cost --cert-file --key-file
  --client-cert-auth --trusted-ca-file --client-cert-allowed-hostname --peer-cert-file --peer-key-file
  --peer-trusted-ca-file --peer-client-cert-auth --peer-cert-allowed-hostname --peer-cert-allowed-cn --tls-min-version
  --tls-max-version --cipher-suites --auto-tls --peer-auto-tls --client-crl-file --peer-crl-file --log-level
  --log-format --log-outputs --listen-client-http-urls --corrupt-check-time --initial-corrupt-check
  --max-txn-ops --cors --peer-client-cert-file --peer-client-key-file`
  .trim()
  .split(/\s+/)

/**
 * All other flags of etcd 3.5 to 3.7, and the logging flags of 3.4. A default duration is listed in `accepted` in each
 * of its spellings, such as '5s' and, in nanoseconds, '5000000000'.
 */
export const etcdFlags: Readonly<Record<string, Treatment>> = {
  '--experimental-max-learners': { sameAs: '--max-learners' },
  '--experimental-watch-progress-notify-interval': { sameAs: '--watch-progress-notify-interval' },
  '--experimental-corrupt-check-time': { sameAs: '--corrupt-check-time' },
  '--experimental-initial-corrupt-check': { sameAs: '--initial-corrupt-check', convert: parseBoolean },
  ...withExperimentalNames({
    '--warning-unary-request-duration': { sameAs: '--slow-request-threshold', convert: toMilliseconds },
    '--warning-apply-duration': {
      ignored: 'the log entry for a slow request includes its apply time: see --slow-request-threshold',
    },
    '--snapshot-catchup-entries': { ignored: keptEntries },
    '--compaction-batch-limit': { accepted: ['1000'], ignored: noCompactor },
    '--compaction-sleep-interval': { accepted: ['10ms', '10000000'], ignored: noCompactor },
    '--downgrade-check-time': {
      accepted: ['5s', '5000000000'],
      ignored: 'members of two releases can run side by side',
    },
    '--memory-mlock': { accepted: ['false'], refused: 'pages are not locked in memory: turn swapping off' },
    '--bootstrap-defrag-threshold-megabytes': { accepted: ['0'], ignored: noDatabase },
    '--compact-hash-check-enabled': { accepted: ['false'], ignored: oneCheck },
    '--compact-hash-check-time': { accepted: ['1m', '1m0s', '60000000000'], ignored: oneCheck },
    '--enable-distributed-tracing': { accepted: ['false'], ignored: noTracing },
    ...eachTreatedAs(
      ['address', 'service-name', 'instance-id', 'sampling-rate'].map((part) => `--distributed-tracing-${part}`),
      { ignored: noTracing },
    ),
    '--peer-skip-client-san-verification': {
      accepted: ['false'],
      refused:
        'a peer certificate must name its member or its host, or any client could act as a member: see docs/operate/tls.md',
    },
  }),
  ...eachTreatedAs(['--experimental-enable-lease-checkpoint', '--experimental-enable-lease-checkpoint-persist'], {
    accepted: ['true', 'false'],
    refused: 'lease checkpoints are always on: expected true or false',
  }),
  '--experimental-stop-grpc-service-on-defrag': { accepted: ['false'], ignored: noDatabase },
  '--experimental-txn-mode-write-with-shared-buffer': { accepted: ['true'], ignored: noDatabase },
  '--experimental-set-member-localaddr': {
    accepted: ['false'],
    ignored: 'the operating system chooses the source address of connections to peers',
  },
  // etcd has this one only as a key in the section client-transport-security of its configuration file.
  '--skip-client-san-verification': { accepted: ['false'], ignored: 'client certificates need no address in them' },
  // etcd has these two only as keys in its configuration file.
  '--experimental-snapshot-catch-up-entries': { ignored: keptEntries },
  '--grpc-additional-server-options': { refused: 'it is only for Go programs that embed etcd' },
  // These three exist only in etcd 3.4.
  '--debug': { accepted: ['false'], ignored: 'use --log-level debug' },
  '--log-package-levels': { ignored: 'use --log-level' },
  '--log-output': { sameAs: '--log-outputs' },
  '--feature-gates': { gates: true },
  '--strict-reconfig-check': {
    accepted: ['true'],
    ignored: 'a membership change that would lose the quorum is always rejected',
  },
  '--pre-vote': { accepted: ['true'], ignored: 'candidates always ask for pre-votes' },
  '--initial-election-tick-advance': {
    accepted: ['true', 'false'],
    refused: 'the first election waits for a randomized election timeout',
  },
  '--logger': { accepted: ['zap', 'capnslog'], refused: 'there is one logger: see --log-format' },
  '--enable-log-rotation': {
    accepted: ['false'],
    refused: 'log files are not rotated: use logrotate with copytruncate',
  },
  '--log-rotation-config-json': { ignored: 'log files are not rotated' },
  '--disable-log-sampling': { ignored: 'every line is logged' },
  '--metrics': { accepted: ['basic', 'extensive'], refused: 'there is one set of metrics' },
  '--enable-grpc-gateway': { accepted: ['true'], refused: 'the JSON gateway cannot be disabled' },
  '--enable-v2': { accepted: ['false'], refused: noVersion2 },
  '--unsafe-no-fsync': {
    accepted: ['false'],
    ignored: 'writes are always synced on a quorum before they are acknowledged',
  },
  '--enable-pprof': { accepted: ['false'], ignored: 'profiles come from Node.js: node --cpu-prof, or --inspect' },
  // Synod keeps its journal with the rest of its data. A separate directory could be stale or missing after a restart,
  // and the member would then forget its votes.
  '--wal-dir': { ignored: 'the journal stays in --data-dir: put that on the fast disk' },
  ...eachTreatedAs(['--discovery', '--discovery-srv', '--discovery-endpoints', '--discovery-token'], {
    refused: noDiscovery,
  }),
  ...eachTreatedAs(
    `proxy srv-name dial-timeout request-timeout keepalive-time keepalive-timeout insecure-transport
      insecure-skip-tls-verify cert key cacert user password`
      .split(/\s+/)
      .map((part) => `--discovery-${part}`),
    { ignored: noDiscovery },
  ),
  ...eachTreatedAs(['--client-cert-file', '--client-key-file'], {
    ignored: 'the JSON gateway does not connect to the client port, so it needs no certificate',
  }),
  '--v2-deprecation': { accepted: ['write-only'], ignored: noVersion2 },
  '--experimental-enable-v2v3': { refused: noVersion2 },
  '--next-cluster-version-compatible': { ignored: 'members of two releases can run side by side' },
  '--experimental-wait-cluster-ready-timeout': { ignored: 'a member listens for clients before it has a leader' },
  '--discovery-fallback': { accepted: ['proxy', 'exit'], refused: noDiscovery },
  '--proxy': { accepted: ['off'], refused: noProxy },
  ...eachTreatedAs(
    ['failure-wait', 'refresh-interval', 'dial-timeout', 'write-timeout', 'read-timeout'].map(
      (part) => `--proxy-${part}`,
    ),
    { accepted: ['5000', '30000', '1000', '0'], ignored: noProxy },
  ),
  '--self-signed-cert-validity': { accepted: ['1'], ignored: 'see `synod certificates create --help`' },
  '--host-whitelist': { accepted: ['*'], refused: 'requests are not filtered by host name' },
  '--grpc-keepalive-min-time': { accepted: ['5s', '5000000000'], ignored: ownKeepAlive },
  '--grpc-keepalive-interval': { accepted: ['2h', '2h0m0s', '7200000000000'], ignored: ownKeepAlive },
  '--grpc-keepalive-timeout': { accepted: ['20s', '20000000000'], ignored: ownKeepAlive },
  ...eachTreatedAs(['--socket-reuse-port', '--socket-reuse-address'], { accepted: ['false'], ignored: ownSockets }),
  ...eachTreatedAs(['--raft-read-timeout', '--raft-write-timeout'], {
    accepted: ['5s', '5000000000'],
    ignored: 'heartbeats detect unresponsive peers',
  }),
  '--max-snapshots': { ignored: 'one snapshot is kept' },
  '--max-wals': { ignored: noWalLimit },
  '--backend-batch-limit': { ignored: noDatabase },
  '--backend-batch-interval': { ignored: noDatabase },
  '--backend-bbolt-freelist-type': { ignored: noDatabase },
}

/** etcd's feature gates. Those that replaced an experimental flag are treated like that flag. */
export const featureGates: Readonly<Record<string, Treatment | undefined>> = {
  InitialCorruptCheck: etcdFlags['--experimental-initial-corrupt-check'],
  CompactHashCheck: etcdFlags['--experimental-compact-hash-check-enabled'],
  LeaseCheckpoint: etcdFlags['--experimental-enable-lease-checkpoint'],
  LeaseCheckpointPersist: etcdFlags['--experimental-enable-lease-checkpoint-persist'],
  StopGRPCServiceOnDefrag: etcdFlags['--experimental-stop-grpc-service-on-defrag'],
  TxnModeWriteWithSharedBuffer: etcdFlags['--experimental-txn-mode-write-with-shared-buffer'],
  SetMemberLocalAddr: etcdFlags['--experimental-set-member-localaddr'],
  ...eachTreatedAs(['FastLeaseKeepAlive', 'PriorityRequest'], { ignored: 'it tunes how etcd schedules requests' }),
  ...eachTreatedAs(['AllAlpha', 'AllBeta'], { accepted: ['false'], ignored: 'name each gate that you need' }),
}

export function isEtcdFlag(flag: string): boolean {
  return Object.hasOwn(etcdFlags, flag) || sharedEtcdFlags.includes(flag)
}
