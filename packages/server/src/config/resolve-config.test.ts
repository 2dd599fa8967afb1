import { expect, test } from 'vitest'
import { defaults, refusal } from '../../test/fixtures/config/default-options.ts'
import { resolveConfig } from './resolve-config.ts'
import type { StartOptions } from './start-settings.ts'

// Valid options give the expected configuration. The tests resolve `defaults`, the options without any flags, with a
// few changes. `refusal` does the same, but returns the error message, or `accepted`.

test('a name may have 200 characters', () => {
  expect(refusal({ name: 'n'.repeat(200) })).toBe('accepted')
  expect(refusal({ name: 'n'.repeat(201) })).toContain('expected 1 to 200 characters')
})

test('PBFT refuses a leader priority', () => {
  expect(resolveConfig({ ...defaults, leaderPriority: 3 }).leaderPriority).toBe(3)
  expect(refusal({ leaderPriority: 3, engine: 'pbft' })).toContain(
    '--leader-priority cannot be used with --engine pbft',
  )
})

test('the default is one member on loopback', () => {
  const config = resolveConfig(defaults)

  expect(config).toMatchObject({
    directory: 'synod-data/default',
    advertisedClientUrls: undefined,
    peerAddress: { host: '127.0.0.1', port: 2380 },
    self: { name: 'default', peerUrl: 'http://127.0.0.1:2380' },
    warnings: [],
  })
  expect(config.cluster.members).toHaveLength(1)
})

test('a member listens on its advertised peer URL by default', () => {
  const initialCluster = 'a=http://127.0.0.1:1380,b=http://127.0.0.1:1382'
  expect(resolveConfig({ ...defaults, name: 'b', initialCluster }).peerAddress.port).toBe(1382)

  const elsewhere = resolveConfig({ ...defaults, name: 'b', initialCluster, listenPeerUrls: '127.0.0.1:9' })
  expect(elsewhere.peerAddress.port).toBe(9)
})

const disabled = undefined

test.each([
  { mode: undefined, retention: '0', expected: disabled },
  { mode: 'periodic', retention: '0s', expected: disabled },
  { mode: 'revision', retention: '0', expected: disabled },
  // The default mode is periodic, and a number without a unit is in hours.
  { mode: undefined, retention: '8', expected: { mode: 'periodic', periodMs: 8 * 3_600_000 } },
  { mode: 'periodic', retention: '1h30m', expected: { mode: 'periodic', periodMs: 90 * 60_000 } },
  { mode: 'revision', retention: '1000', expected: { mode: 'revision', revisions: 1000 } },
])('automatic compaction, mode $mode, retention $retention', ({ mode, retention, expected }) => {
  const modeOption = mode === undefined ? {} : { autoCompactionMode: mode }

  const config = resolveConfig({ ...defaults, ...modeOption, autoCompactionRetention: retention })

  expect(config.autoCompaction).toEqual(expected)
})

test('PBFT rejects a quota above the size that all members allow', () => {
  expect(refusal({ engine: 'pbft', quotaBackendBytes: 2 ** 31 + 1 })).toContain('at most 2147483648 bytes')
  expect(refusal({ quotaBackendBytes: 2 ** 31 + 1 })).toBe('accepted')
})

test("an option that a JavaScript program leaves out gets its flag's default", () => {
  // The quota is the only value in `defaults` that differs from its flag's default.
  const partial = { name: 'a', quotaBackendBytes: defaults.quotaBackendBytes } as StartOptions

  expect(resolveConfig(partial)).toEqual(resolveConfig({ ...defaults, name: 'a' }))
})
