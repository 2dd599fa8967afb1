import { describe, expect, test } from 'vitest'
import { refusal, settings } from '../../../test/fixtures/config/parsed-settings.ts'
import { resolveConfig } from '../resolve-config.ts'
import { startSettings } from '../start-settings.ts'
import { etcdFlags, sharedEtcdFlags } from './etcd-flags.ts'

// Each of etcd's flags is accepted, ignored with a warning, or refused, but never ignored silently. `settings` parses
// the options of `synod start`, with those warnings in `ignored`. `refusal` returns its error message, or `accepted`.

describe("etcd's flags", () => {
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

  test('tuning flags without an equivalent are ignored with a warning', () => {
    expect(settings({ args: ['--max-wals', '5'] }).ignored).toEqual([
      expect.stringContaining('--max-wals has no effect'),
    ])
  })

  test('each is either a Synod setting, or has a rule that says how to treat it', () => {
    // `sharedEtcdFlags` lists the flags that Synod has too. `etcdFlags` says for each other flag whether it is an
    // alias, is ignored or is refused.
    const ours = new Set(startSettings.map(({ flag }) => flag))

    expect(Object.keys(etcdFlags).filter((flag) => ours.has(flag))).toEqual([])
    expect(sharedEtcdFlags.filter((flag) => !ours.has(flag))).toEqual([])
    // An empty table would pass the first check.
    expect(Object.keys(etcdFlags).length).toBeGreaterThan(25)
  })
})

describe('feature gates', () => {
  test('are treated like the experimental flags that they replaced', () => {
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

  test('are rejected if they are malformed or unknown', () => {
    expect(refusal({ args: ['--feature-gates=LeaseCheckpoint'] })).toContain('expected Name=true')
    expect(refusal({ file: 'feature-gates: Lease=true' })).toMatch(/line 1.*Lease is unknown/)
  })
})
