import { expect, test } from 'vitest'
import { isLoopback, parseAddress } from './addresses.ts'

// Only addresses that no other machine can reach count as loopback.

const isLoopbackHost = (host: string): boolean => isLoopback(parseAddress(`http://${host}:1`, '--listen-client-urls'))

test.each(['127.0.0.1', '127.9.9.9', 'localhost', '[::1]'])('%s is a loopback address', (host) => {
  expect(isLoopbackHost(host)).toBe(true)
})

test.each(['127.0.0.1.example.org', '10.0.0.1', '0.0.0.0', '[::]', 'localhost.example.org'])(
  '%s is not a loopback address',
  (host) => {
    expect(isLoopbackHost(host)).toBe(false)
  },
)
