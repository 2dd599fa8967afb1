import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Command } from 'commander'
import { describe, expect, onTestFinished, test } from 'vitest'
import { applyConfigFile } from './config-file.ts'
import { resolveConfig } from './resolve-config.ts'
import { startSettings } from './start-settings.ts'
import type { StartOptions } from './start-settings.ts'
import { addEtcdFlags, etcdFlags, sharedEtcdFlags, takeEtcdFlags } from './etcd-flags.ts'
import { UsageError } from '../base/exit.ts'
import { memoryHere, quotaMax } from '../base/memory.ts'
import { addSettings } from './options.ts'

// Goal: flags, environment variables and the file use the same names, in that order of precedence, and no setting is
// silently ignored. Method: parse the options of `synod start` without starting anything.

/**
 * The options that `synod start` would get from a configuration file with this text, these arguments and these
 * variables. In the result, `ignored` has the warnings about etcd's flags that have no effect.
 */
function settings({
  file,
  args = [],
  env = {},
}: {
  file?: string
  args?: string[]
  env?: Record<string, string>
}): StartOptions {
  for (const [name, value] of Object.entries(env)) process.env[name] = value
  onTestFinished(() => {
    for (const name of Object.keys(env)) delete process.env[name]
  })
  const command = addEtcdFlags(addSettings(new Command('start'), startSettings)).exitOverride()
  command.configureOutput({ writeErr: () => undefined }).parse(args, { from: 'user' })
  // `applyConfigFile` returns the line of each setting and the file's errors, which `resolveConfig` reports later.
  if (file !== undefined) command.setOptionValue('settingLines', applyConfigFile(command, writeConfigFile(file)))
  command.setOptionValue('ignored', takeEtcdFlags(command))
  return command.opts<StartOptions>()
}

function writeConfigFile(text: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-settings-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'synod.yaml')
  writeFileSync(file, text)
  return file
}

/** The error with which `synod start` would refuse these settings, or `accepted`. */
function refusal(from: Parameters<typeof settings>[0]): string {
  try {
    resolveConfig(settings(from))
  } catch (error) {
    if (error instanceof UsageError) return error.message
    throw error
  }
  return 'accepted'
}

test('a user rate limit can be set in the file, and 0 means no limit', () => {
  expect(resolveConfig(settings({ file: 'user-rate-limit: 50\n' })).userRateLimit).toBe(50)
  expect(resolveConfig(settings({ args: ['--user-rate-limit=0'] })).userRateLimit).toBeUndefined()
  expect(() => settings({ args: ['--user-rate-limit=0.5'] })).toThrow('--user-rate-limit')
})

test('a quota may have an exponent in a file, and -1 means all that fits in memory', () => {
  // The token looks like a number with an exponent too, but a setting that takes text must keep it as written.
  const file = 'quota-backend-bytes: 8.5e+09\ninitial-cluster-token: 12e3\n'
  expect(settings({ file })).toMatchObject({ quotaBackendBytes: 8_500_000_000, initialClusterToken: '12e3' })
  expect(resolveConfig(settings({ file: 'quota-backend-bytes: -1' })).quotaBytes).toBe(quotaMax(memoryHere()))
})

describe('a configuration file', () => {
  test("may have etcd's sections for sockets and discovery", () => {
    const file = 'socket-options: { reuse-port: true }\ndiscovery-config: { token: "", client: { dial-timeout: 2 } }'
    expect(resolveConfig(settings({ file })).warnings).toEqual([expect.stringContaining('--socket-reuse-port has no')])
    expect(refusal({ file: 'socket-options: { name: a }' })).toContain('socket-options.name is unknown')
    expect(refusal({ file: 'discovery-config: { client: { endpoints: [a] } }' })).toContain('discovery is not')
  })

  test('uses the flag names, in YAML or JSON', () => {
    const expected = { name: 'a', heartbeatInterval: 50, strictAdd: true, listenClientUrls: 'http://h:1,http://h:2' }
    const yaml =
      'name: a\nheartbeat-interval: 50\nstrict-add: true\nlisten-client-urls:\n  - http://h:1\n  - http://h:2\n'
    const json = '{"name":"a","heartbeat-interval":50,"strict-add":true,"listen-client-urls":"http://h:1,http://h:2"}'

    expect(settings({ file: yaml })).toMatchObject(expected)
    expect(settings({ file: json })).toMatchObject(expected)
  })

  test('is overridden by the environment, which is overridden by flags', () => {
    const file = 'name: file\nelection-timeout: 3000\nheartbeat-interval: 300\nsnapshot-count: 7\n'
    const env = { SYNOD_ELECTION_TIMEOUT: '2000', SYNOD_HEARTBEAT_INTERVAL: '200' }

    const found = settings({ file, env, args: ['--heartbeat-interval', '100'] })

    expect(found).toMatchObject({ name: 'file', electionTimeout: 2000, heartbeatInterval: 100, snapshotCount: 7 })
  })

  test('is overridden by a flag whose value equals the default', () => {
    expect(settings({ file: 'name: file\n', args: ['--name', 'default'] }).name).toBe('default')
  })

  test('keeps text that looks like a number as written', () => {
    expect(settings({ file: 'initial-cluster-token: 012e3\n' }).initialClusterToken).toBe('012e3')
  })

  test('may set nothing, but must not be empty: an incomplete deployment would start its own cluster', () => {
    expect(settings({ file: '# nothing yet\n' }).name).toBe('default')
    expect(refusal({ file: ' \n' })).toContain('is empty')
  })

  test.each(['name:', 'name: ~', 'name: null', 'name: ""', '{"name": null}', 'name: []'])(
    'a name without a value sets nothing: %s',
    (file) => expect(settings({ file }).name).toBe('default'),
  )

  test('treats a quoted null as text', () => {
    expect(settings({ file: 'name: "null"\ndata-dir: "~"\n' })).toMatchObject({ name: 'null', dataDir: '~' })
  })

  test.each(['true', 'True', 'TRUE', 'yes', 'on', '"true"'])('accepts this spelling of true: %s', (yes) => {
    expect(settings({ file: `insecure-peers: ${yes}\n` }).insecurePeers).toBe(true)
  })

  test('accepts all line endings', () => {
    const lines = ['name: a', 'data-dir: |', '  /data', 'strict-add: No', '']

    for (const end of ['\n', '\r\n', '\r'])
      expect(settings({ file: lines.join(end) })).toMatchObject({ name: 'a', dataDir: '/data', strictAdd: false })
  })

  test('reports all errors at once, each with its line', () => {
    const file = 'name: a\nnmae: b\nelection-timeout: soon\nlisten-client-urls: ftp://h\nenable-v2: true\n'

    const [first, ...faults] = refusal({ file }).split('\n')

    expect(first).toMatch(/has 4 errors:$/)
    expect(faults).toEqual([
      expect.stringMatching(/^ {2}line 2: nmae is unknown: did you mean name/),
      expect.stringMatching(/^ {2}line 3: election-timeout: "soon": Expected an integer/),
      expect.stringMatching(/^ {2}line 4: listen-client-urls: ftp:\/\/h: only http/),
      expect.stringMatching(/^ {2}line 5: enable-v2: "true": only the v3 API/),
    ])
  })

  test('reports conflicts between settings together with errors in single lines', () => {
    const file = [
      'heartbeat-interval: 500',
      'election-timeout: 1000',
      'initial-cluster: b=http://127.0.0.1:2380',
      'cert-file: server.crt',
      'peer-crl-file: revoked.pem',
      'auto-compaction-mode: revision',
      'auto-compaction-retention: 1h',
      'snapshot-cuont: 5',
    ]

    const [first, ...faults] = refusal({ file: file.join('\n') }).split('\n')

    expect(first).toMatch(/^--config-file .* has 6 errors:$/)
    expect(faults).toEqual([
      expect.stringMatching(/^ {2}line 8: snapshot-cuont is unknown: did you mean snapshot-count/),
      expect.stringMatching(
        /^ {2}--election-timeout 1000 must be .*--election-timeout in line 2, --heartbeat.* in line 1/,
      ),
      expect.stringMatching(/^ {2}--auto-compaction-retention 1h: .*a number of revisions is expected/),
      expect.stringMatching(/^ {2}--cert-file is given without --key-file/),
      expect.stringMatching(/^ {2}--peer-crl-file is given without/),
      expect.stringMatching(/^ {2}--initial-cluster does not contain --name default/),
    ])
  })

  test('omits errors that only follow from an invalid line', () => {
    // Without its name, the member is also missing from `initial-cluster`. That second error is not reported.
    const misspelt = 'nmae: b\ninitial-cluster: b=http://127.0.0.1:2380\n'
    expect(refusal({ file: misspelt })).toMatch(/, line 1: nmae is unknown: did you mean name\?$/)
  })

  test('names the lines of conflicting settings', () => {
    const file = 'name: a\nheartbeat-interval: 500\nelection-timeout: 1000\n'
    expect(() => resolveConfig(settings({ file }))).toThrow(
      /synod.yaml sets --election-timeout in line 3, --heartbeat-interval in line 2/,
    )
  })

  // Each case is the text of a file, and a part of its error.
  const refused: [string, string][] = [
    ['electoin-timeout: 2000\n', 'electoin-timeout is unknown: did you mean election-timeout?'],
    ['config-file: other.yaml\n', 'config-file is unknown'],
    ['constructor: { name: a }\n', 'constructor is unknown'],
    ['name: a\nname: b\n', 'line 2: Map keys must be unique'],
    ['cert-file: a\nclient-transport-security: {cert-file: b}\n', 'cert-file is already set in line 1'],
    ['max-learners: 1\nexperimental-max-learners: 2\n', 'is already set in line 1'],
    ['client-transport-security: {name: a}\n', 'client-transport-security.name is unknown'],
    ['name: “a”\n', 'the quotation mark “'],
    ['data-dir: /data\u00A0\n', 'the invisible character U+00A0'],
    ['data-dir: " /data"\n', 'a space at its beginning'],
    ['name:\u00A0a\ndata-dir: b\n', 'the invisible character U+00A0'],
    ['name: !!int 5\n', 'Unresolved tag'],
    ['election-timeout: soon\n', 'election-timeout: "soon": Expected an integer'],
    ['log-level: loud\n', 'log-level: "loud"'],
    ['strict-add: maybe\n', 'strict-add: "maybe": expected true or false'],
    ['name: {a: b}\n', 'name: expected a value'],
    ['- name\n', 'expected one setting per line'],
    ['name: [a\n', 'line'],
    ['client-transport-security:\n  cert: x\n', 'cert is unknown'],
    ['client-transport-security: x\n', 'client-transport-security: expected one setting per line'],
  ]
  for (const [file, message] of refused) {
    test(`${JSON.stringify(file)} is refused, and says why`, () => {
      expect(refusal({ file })).toContain(message)
    })
  }

  test('is rejected if it does not exist', () => {
    expect(() => applyConfigFile(new Command(), '/nowhere/synod.yaml')).toThrow('cannot be read')
  })
})

describe('the flags of etcd', () => {
  test('an alias works as a flag, a variable and a key', () => {
    expect(settings({ args: ['--experimental-max-learners', '3'] }).maxLearners).toBe(3)
    expect(settings({ file: 'warning-unary-request-duration: 300ms\n' }).slowRequestThreshold).toBe(300)
    expect(settings({ env: { SYNOD_EXPERIMENTAL_MAX_LEARNERS: '2' } }).maxLearners).toBe(2)
  })

  test('both names in one source are rejected, and otherwise the stronger source wins', () => {
    expect(refusal({ args: ['--max-learners', '3', '--experimental-max-learners', '5'] })).toContain('give one of them')

    const file = 'experimental-max-learners: 5\n'
    expect(settings({ file, args: ['--max-learners', '3'] }).maxLearners).toBe(3)
  })

  test("a value that matches Synod's behavior is accepted, and others are rejected with the reason", () => {
    expect(
      refusal({ args: ['--pre-vote', '--strict-reconfig-check=true', '--enable-v2=false', '--max-txn-ops=128'] }),
    ).toBe('accepted')
    expect(refusal({ args: ['--enable-v2=true'] })).toContain('only the v3 API')
  })

  test('request limits can be raised, but not beyond the fixed limits of PBFT', () => {
    const args = ['--max-txn-ops=100000', '--max-request-bytes=33554432']
    expect(resolveConfig(settings({ args }))).toMatchObject({ maxTxnOps: 100_000, maxRequestBytes: 2 ** 25 })
    for (const flag of args) expect(refusal({ args: [flag, '--engine=pbft'] })).toContain('the limit is at most')
  })

  test('unsupported features are rejected, never ignored', () => {
    expect(refusal({ args: ['--discovery', 'http://a'] })).toContain('--initial-cluster')
    expect(refusal({ file: 'memory-mlock: true\n' })).toContain('turn swapping off')
  })

  test('--wal-dir is accepted with a warning that the journal stays in the data directory', () => {
    const { warnings } = resolveConfig(settings({ file: 'wal-dir: /fast\n' }))
    expect(warnings).toContainEqual(expect.stringMatching(/^--wal-dir has no effect: .*--data-dir/))
  })

  test("a file with etcd's defaults is accepted", () => {
    const lines = [
      'data-dir:',
      'wal-dir:',
      'quota-backend-bytes: 0',
      'listen-peer-urls: http://localhost:2380',
      'cors:',
      'discovery-fallback: proxy',
      'strict-reconfig-check: True',
      'enable-pprof: false',
      "proxy: 'off'",
      'proxy-read-timeout: 0',
      'client-transport-security: {cert-file: , client-cert-auth: false, auto-tls: false}',
      'peer-transport-security:',
      '  allowed-cn:',
      'self-signed-cert-validity: 1',
      'log-outputs: [stderr]',
      'force-new-cluster: false',
      'listen-curve-preferences: [X25519MLKEM768, X25519]',
      'auto-compaction-mode: periodic',
      'auto-compaction-retention: "1"',
      'grpc-keepalive-min-time: 5000000000',
      'warning-unary-request-duration: 300000000',
    ]

    const found = settings({ file: lines.join('\n') })

    expect(found.ignored).toEqual([])
    // The file gives durations in nanoseconds, as etcd does, except that the retention "1" is in hours.
    expect(found.slowRequestThreshold).toBe(300)
    const { tls, autoCompaction } = resolveConfig(found)
    expect(tls.clients).toBeUndefined()
    expect(autoCompaction).toEqual({ mode: 'periodic', periodMs: 3_600_000 })
  })

  test('tuning flags without an equivalent are ignored with a warning', () => {
    expect(settings({ args: ['--max-wals', '5'] }).ignored).toEqual([
      expect.stringContaining('--max-wals has no effect'),
    ])
  })

  test('feature gates are treated like the experimental flags that they replaced', () => {
    // Lease checkpoints are always on, so neither their gates nor their experimental flag cause a warning.
    const gates = '--feature-gates=LeaseCheckpoint=true, LeaseCheckpointPersist=true'
    expect(settings({ args: [gates, '--experimental-enable-lease-checkpoint'] }).ignored).toEqual([])

    // `--feature-gates` may be repeated, and a gate may be given together with its flag.
    const args = ['--feature-gates=InitialCorruptCheck=true', gates, '--experimental-initial-corrupt-check=true']
    expect(settings({ args })).toMatchObject({ ignored: [], initialCorruptCheck: true })

    expect(settings({ args: ['--feature-gates=CompactHashCheck=true'] }).ignored).toEqual([
      expect.stringContaining('--feature-gates CompactHashCheck has no effect'),
    ])
  })

  test('a malformed or unknown feature gate is rejected', () => {
    expect(refusal({ args: ['--feature-gates=LeaseCheckpoint'] })).toContain('expected Name=true')
    expect(refusal({ file: 'feature-gates: Lease=true' })).toMatch(/line 1.*Lease is unknown/)
  })

  test('corruption checks are on by default', () => {
    expect(resolveConfig(settings({})).corruptionChecks).toEqual({ intervalMs: 600_000, atStartup: true })
  })

  test.for([
    { args: ['--corrupt-check-time=0', '--no-initial-corrupt-check'] },
    { args: ['--experimental-corrupt-check-time=0s', '--feature-gates=InitialCorruptCheck=false'] },
    { file: 'corrupt-check-time: 0\nexperimental-initial-corrupt-check: false' },
  ])('corruption checks are turned off by %j', (off) => {
    expect(resolveConfig(settings(off)).corruptionChecks).toEqual({ intervalMs: Infinity, atStartup: false })
  })

  test('an interval of corruption checks without a unit is in nanoseconds', () => {
    const oneMinute = settings({ file: 'corrupt-check-time: 60000000000' })

    expect(resolveConfig(oneMinute).corruptionChecks?.intervalMs).toBe(60_000)
    expect(() => resolveConfig(settings({ args: ['--corrupt-check-time=5'] }))).toThrow('expected at least 1s')
  })

  test('an invalid or contradictory setting of the initial corruption check is rejected', () => {
    expect(refusal({ args: ['--experimental-initial-corrupt-check=maybe'] })).toContain('expected true or false')

    const both = ['--initial-corrupt-check', '--feature-gates=InitialCorruptCheck=false']
    expect(refusal({ args: both })).toContain('give one of them')
  })

  test('the log format console and the sections of etcd 3.7 are accepted', () => {
    const file = 'log-format: console\npeer-transport-security:\n  skip-client-san-verification: false\n'

    expect(settings({ file })).toMatchObject({ logFormat: 'text', ignored: [], settingLines: { faults: [] } })
  })

  test('each is either a Synod setting or has a treatment', () => {
    // `sharedEtcdFlags` lists the flags that Synod has too. `etcdFlags` gives each other flag a treatment, which says
    // whether it is an alias, is ignored or is refused.
    const ours = new Set(startSettings.map(({ flag }) => flag))

    expect(Object.keys(etcdFlags).filter((flag) => ours.has(flag))).toEqual([])
    expect(sharedEtcdFlags.filter((flag) => !ours.has(flag))).toEqual([])
    // An empty table would pass the first check.
    expect(Object.keys(etcdFlags).length).toBeGreaterThan(25)
  })
})
