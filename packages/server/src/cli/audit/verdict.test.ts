import { expect, test } from 'vitest'
import { verdictOn } from './verdict.ts'
import type { Journal, Verdict } from './verdict.ts'

// Goal: a vote's signer is identified by the key that verifies it, and votes without a known key are reported. Method:
// journals with one decision each. Keys are named by letters, and members have numeric IDs.

/** A PBFT commit has 32 bytes before its signature, which `verify` does not get. A fake signature is its key's name. */
const signedWith = (key: string): Buffer => Buffer.from(' '.repeat(32) + key)

/**
 * A journal with one decision for `digest`. `votes` maps each voter's ID, as the journal claims it, to the key used.
 */
function journalOf(digest: string, votes: Readonly<Record<string, string>>): Journal {
  const commits = Object.entries(votes).map(([signer, key]) => ({ signer, signature: signedWith(key) }))
  const certificate = { view: 0, sequence: 1, digest, commits }
  const records = [{ type: 'decided', certificate, request: undefined }] as const
  return { directory: '', cluster: '', groups: new Map(), records }
}

/** Audits the journals with the given keys. Each letter of `keyNames` is one key. */
function auditWithKeys(keyNames: string, ...journals: readonly Journal[]): Verdict {
  return verdictOn(journals, '', {
    names: keyNames.split(''),
    verify: (name, _, signature) => Buffer.from(signature).toString() === name,
  })
}

// Two conflicting decisions, x and y, for one sequence number. The members with the keys a and b have signed both.
const decidedX = journalOf('x', { 1: 'a', 2: 'b', 3: 'c' })
const decidedY = journalOf('y', { 1: 'a', 2: 'b', 4: 'd' })

test('faulty members are named by their keys', () => {
  expect(auditWithKeys('abcd', decidedX, decidedY)).toMatchObject({
    liars: [
      { name: 'a', signer: '1' },
      { name: 'b', signer: '2' },
    ],
    withoutKey: [],
  })
})

test("a faulty member that puts its ID on an honest member's vote neither escapes nor frames that member", () => {
  // The journal claims that member 1 signed with key c, and member 3 with key a.
  const withSwappedIds = journalOf('z', { 1: 'c', 3: 'a' })

  const { liars } = auditWithKeys('abcd', withSwappedIds, decidedX, decidedY)

  expect(liars.map(({ name }) => name)).toEqual(['a', 'b'])
})

test('members without a key are reported, even if no votes conflict', () => {
  expect(auditWithKeys('abcd', decidedX)).toEqual({ liars: [], withKey: ['1', '2', '3'], withoutKey: [] })
  expect(auditWithKeys('ab', decidedX)).toEqual({ liars: [], withKey: ['1', '2'], withoutKey: ['3'] })
  expect(auditWithKeys('efgh', decidedX, decidedY)).toEqual({
    liars: [],
    withKey: [],
    withoutKey: ['1', '2', '3', '4'],
  })
})
