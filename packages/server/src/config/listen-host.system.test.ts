import { expect, test } from 'vitest'
import { configFor } from '../../test/fixtures/one-node.ts'
import { listenHost } from './listen-host.ts'

// Goal: 0.0.0.0 and localhost mean what they do in Go, unless that collides with another address. An empty host stands
// for both IP families. `npm run deployment:check` really connects over IPv6, in a network namespace of its own.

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
