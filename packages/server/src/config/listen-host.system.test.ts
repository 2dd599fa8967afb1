import { expect, test } from 'vitest'
import { configFor } from '../../test/fixtures/one-node.ts'
import { listenHost } from './listen-host.ts'

// `npm run deployment:check` connects over IPv6, in a network namespace where listening on all addresses is safe.

test.each([
  [['0.0.0.0'], ['']],
  [
    ['0.0.0.0', '[::1]'],
    ['0.0.0.0', '::1'],
  ],
  [
    ['localhost', '10.0.0.1'],
    ['127.0.0.1', '10.0.0.1'],
  ],
  [
    ['localhost', '127.0.0.1'],
    ['localhost', '127.0.0.1'],
  ],
])('a member with the hosts %j listens on %j', (hosts, expected) => {
  const listenClientUrls = hosts.map((host) => `http://${host}:1`).join()
  const config = configFor('a', { listenClientUrls, advertiseClientUrls: 'http://a:1' })
  expect(config.clientAddresses.map((address) => listenHost(address, config))).toEqual(expected)
})
