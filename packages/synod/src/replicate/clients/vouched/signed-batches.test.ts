import { expect, test } from 'vitest'
import { batchOf, AdderLog } from '../../../../test/fixtures/replicate/signed-batch-log.ts'
import { Malformed, present } from '../../../core/index.ts'
import { readCommandBatch } from '../../../machine/index.ts'
import { batchesPerEntryMax } from '../../byzantine/filter.ts'

// Under PBFT, a client signs its commands in batches. These tests call the machine directly, and check that a batch is
// applied at most once, and only as its client has signed it.
//
// `batchOf([1, 2])` returns the text of a signed batch with the commands "add 1" and "add 2". `log.decide(...batches)`
// applies one log entry to a machine that keeps the `sum` of those numbers.

test('a batch is applied only once, and not if it was altered or signed for another cluster', () => {
  const log = new AdderLog()
  const batch = batchOf([1, 2])

  const altered = batch.replace('["add",2]', '["add",200]')
  const ofOtherCluster = batchOf([1000], { cluster: 'another' })
  log.decide(altered, ofOtherCluster)
  expect(log.outcomesOf(batch)).toBeUndefined()

  log.decide(batch, batch)
  log.decide(batch)
  expect(log.sum).toBe(3)
  // `reported` has the outcomes of each batch that was applied. `outcomesOf` returns those that the machine remembers.
  expect(log.reported).toHaveLength(1)
  expect(log.outcomesOf(batch)).toEqual(log.reported[0])
})

test('a signature has only one spelling', () => {
  const batch = batchOf([1])

  // Node.js would decode each of these to the same signature. The last base64 digit has unused bits.
  const lastDigit = batch.charAt(batch.indexOf('==') - 1)
  const nextDigit = String.fromCodePoint(present(lastDigit.codePointAt(0), 'the signature has padding') + 1)
  const withLeadingSpace = ` ${batch}`
  const withoutPadding = batch.replace('==', '')
  const withUnusedBitSet = batch.replace(`${lastDigit}==`, `${nextDigit}==`)

  const spellings = [withLeadingSpace, withoutPadding, withUnusedBitSet]
  for (const spelling of spellings) expect(() => readCommandBatch(spelling)).toThrow(Malformed)
})

test('an entry with a malformed batch, or with too many batches, is skipped', () => {
  const log = new AdderLog()
  const batch = batchOf([1])

  // A batch's `sequence` number must be less than 16 ahead of the client's oldest unfinished batch, here number 1.
  const tooFarAhead = batchOf([1], { sequence: 17 })
  // A tab separates the commands of a batch.
  const withInvalidJson = `${batch}\t{`
  const withNumberAsCommand = `${batch}\t7`
  const withoutCommands = batchOf([])

  // Each entry begins with the valid batch, so the sum stays 0 only if the whole entry is skipped.
  for (const malformed of ['', withInvalidJson, withNumberAsCommand, withoutCommands, tooFarAhead])
    log.decide(batch, malformed)
  log.decide(...Array.from({ length: batchesPerEntryMax + 1 }, () => batch))
  expect(log.sum).toBe(0)

  log.decide(...Array.from({ length: batchesPerEntryMax }, () => batch))
  expect(log.sum).toBe(1)
})
