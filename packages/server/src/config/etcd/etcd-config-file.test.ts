import { expect, test } from 'vitest'
import { refusal, settings } from '../../../test/fixtures/config/parsed-settings.ts'
import { resolveConfig } from '../resolve-config.ts'

// Configuration files that were written for etcd are accepted. `settings` parses the options of `synod start`, and
// lists the settings without an effect in `ignored`. `refusal` returns its error message.

test("a file may have etcd's sections for sockets and discovery", () => {
  const file = 'socket-options: { reuse-port: true }\ndiscovery-config: { token: "", client: { dial-timeout: 2 } }'

  const { warnings } = resolveConfig(settings({ file }))

  // Discovery is not turned on, so the only warning is that the socket option has no effect.
  expect(warnings).toEqual([expect.stringContaining('--socket-reuse-port has no')])
})

test('in those sections, an unknown setting or a use of discovery is refused', () => {
  expect(refusal({ file: 'socket-options: { name: a }' })).toContain('socket-options.name is unknown')
  expect(refusal({ file: 'discovery-config: { client: { endpoints: [a] } }' })).toContain('discovery is not')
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
  // `slowRequestThreshold` is `warning-unary-request-duration` in milliseconds.
  expect(found.slowRequestThreshold).toBe(300)
  const { tls, autoCompaction } = resolveConfig(found)
  expect(tls.clients).toBeUndefined()
  expect(autoCompaction).toEqual({ mode: 'periodic', periodMs: 3_600_000 })
})

test('the log format console and the sections of etcd 3.7 are accepted', () => {
  const file = 'log-format: console\npeer-transport-security:\n  skip-client-san-verification: false\n'

  // etcd's `console` is Synod's `text`. `settingLines.faults` lists the errors in the file's lines.
  expect(settings({ file })).toMatchObject({ logFormat: 'text', ignored: [], settingLines: { faults: [] } })
})
