import { expect, test } from 'vitest'
import { cipherList } from './cipher-suites.ts'

// Go, and so etcd, also accepts these two suites without the ending _SHA256.
test.each(['ECDSA', 'RSA'])('Go’s short name selects the ChaCha20 suite for %s', (signature) => {
  const onlyVersion = 'TLSv1.2'
  const list = cipherList(`TLS_ECDHE_${signature}_WITH_CHACHA20_POLY1305`, onlyVersion, onlyVersion).split(':')

  // The other entries are the default suites of TLS 1.3.
  expect(list.filter((name) => name.startsWith('ECDHE'))).toEqual([`ECDHE-${signature}-CHACHA20-POLY1305`])
})
