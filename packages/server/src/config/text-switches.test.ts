import { expect, test } from 'vitest'
import { defaults, refusal } from '../../test/fixtures/config/default-options.ts'
import { resolveConfig } from './resolve-config.ts'

// A program that embeds the server may pass the text of an environment variable for a boolean setting.

test('text means what it says', () => {
  const config = resolveConfig({ ...defaults, forceNewCluster: 'false', strictAdd: 'true', initialCorruptCheck: '0' })

  expect(config).toMatchObject({ forceNewCluster: false, strictAdd: true, corruptionChecks: { atStartup: false } })
})

test("insecurePeers: 'false' does not allow plaintext beyond loopback", () => {
  const listenPeerUrls = 'http://192.0.2.1:2380'

  expect(refusal({ listenPeerUrls, insecurePeers: 'false' })).toContain('--insecure-peers')
  expect(refusal({ listenPeerUrls, insecurePeers: 'true' })).toBe('accepted')
})

test('text that means neither is refused', () => {
  expect(() => resolveConfig({ ...defaults, autoTls: 'maybe' })).toThrow('autoTls must be true or false')
})
