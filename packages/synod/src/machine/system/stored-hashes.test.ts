import { expect, test } from 'vitest'
import { fingerprintOf } from './command-identity.ts'
import { hashOf } from './pages.ts'

// The results of these functions are stored on disk, so data from earlier releases depends on them. The inputs are
// arbitrary samples.

test('the fingerprint that an idempotency key stores of its request does not change', () => {
  expect(fingerprintOf('~{"b":["d",5],"a":1}')).toMatchInlineSnapshot(`1064996853747516`)
})

test('the hash behind event positions and state digests does not change', () => {
  const seed = 1
  expect(hashOf(seed, 'synod')).toMatchInlineSnapshot(`-944037128`)
})
