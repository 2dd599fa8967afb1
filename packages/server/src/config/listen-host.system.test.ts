import { expect, test } from 'vitest'
import { configFor } from '../../test/fixtures/one-node.ts'
import { listenHost } from './listen-host.ts'

// Goal: as in etcd, 0.0.0.0 covers IPv6 too and localhost is 127.0.0.1, unless that collides with another address on
// the same port. Method: compute the hosts to listen on, where '' stands for both IP families. Nothing listens here:
// `npm run deployment:check` really connects over IPv6.

test.each([
  { hosts: ['0.0.0.0'], expected: [''] },
  { hosts: ['0.0.0.0', '[::1]'], expected: ['0.0.0.0', '::1'] },
  { hosts: ['localhost', '10.0.0.1'], expected: ['127.0.0.1', '10.0.0.1'] },
  { hosts: ['localhost', '127.0.0.1'], expected: ['localhost', '127.0.0.1'] },
])('a member with the hosts $hosts listens on $expected', ({ hosts, expected }) => {
  const listenClientUrls = hosts.map((host) => `http://${host}:1`).join()
  const config = configFor('a', { listenClientUrls, advertiseClientUrls: 'http://a:1' })

  expect(config.clientAddresses.map((address) => listenHost(address, config))).toEqual(expected)
})
