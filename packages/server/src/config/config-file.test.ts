import { describe, expect, test } from 'vitest'
import { refusal, settings } from '../../test/fixtures/config/parsed-settings.ts'
import { resolveConfig } from './resolve-config.ts'
import { memoryHere, quotaMax } from '../base/memory.ts'

// A configuration file uses the names of the flags, and ranks below flags and environment variables. `settings` parses
// the options of `synod start` without starting anything, and `refusal` returns its error message.

test('a user rate limit can be set in the file, and 0 means no limit', () => {
  expect(resolveConfig(settings({ file: 'user-rate-limit: 50\n' })).userRateLimit).toBe(50)
  expect(resolveConfig(settings({ args: ['--user-rate-limit=0'] })).userRateLimit).toBeUndefined()
  expect(() => settings({ args: ['--user-rate-limit=0.5'] })).toThrow('--user-rate-limit')
})

test('a quota may have an exponent in a file', () => {
  // The token looks like a number with an exponent too, but a setting that takes text must keep it as written.
  const file = 'quota-backend-bytes: 8.5e+09\ninitial-cluster-token: 12e3\n'
  expect(settings({ file })).toMatchObject({ quotaBackendBytes: 8_500_000_000, initialClusterToken: '12e3' })
})

test('a quota of -1 means all that fits in memory', () => {
  expect(resolveConfig(settings({ file: 'quota-backend-bytes: -1' })).quotaBytes).toBe(quotaMax(memoryHere()))
})

describe('a configuration file', () => {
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
})
