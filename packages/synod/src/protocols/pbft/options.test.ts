import { expect, test } from 'vitest'
import { checkOptions, checkReplicas, defaultPbftOptions } from './options.ts'

// PBFT rejects options and lists of replicas with which no cluster could work, and says why.

test.each([
  { given: { checkpointInterval: 128, window: 200 }, reason: 'at least twice checkpointInterval (128)' },
  { given: { statusInterval: 300 }, reason: 'at most a fifth of viewChangeTimeout (1000 ms)' },
  { given: { viewChangeTimeoutMax: 10 }, reason: 'must not be below viewChangeTimeout' },
  { given: { window: Number.NaN }, reason: 'window must be positive, not NaN' },
])('invalid options are rejected with a reason: $reason', ({ given, reason }) => {
  expect(() => checkOptions({ ...defaultPbftOptions, ...given })).toThrow(reason)
})

test('too few replicas and duplicate names are rejected with a reason', () => {
  expect(() => checkReplicas(['a', 'b', 'c'])).toThrow('needs 4 to 13 replicas, not 3')
  expect(() => checkReplicas(['a', 'b', 'c', 'c'])).toThrow('different names')
})
