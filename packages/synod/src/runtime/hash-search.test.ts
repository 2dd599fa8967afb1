import { afterEach, expect, test } from 'vitest'
import { hashOf, isSolved } from '../protocols/proof-of-work/index.ts'
import { HashSearch } from './hash-search.ts'

// Goal: a search for a proof of work finds a nonce that the protocol accepts, and yields to the event loop meanwhile.
// `mine(name, header, target)` searches for a nonce with which the header's hash is at most the target. On success it
// calls `found` with the name, and `minedNonce` then returns the nonce.

/** Targets for a hash of 256 bits. One hash in 256 meets the easy one. */
const easy = 1n << 248n
const impossible = 1n
/** A block header, whose last four bytes are left for the nonce. */
const header = (content: number): Uint8Array => new Uint8Array(80).fill(content, 0, 76)

const open = new Set<HashSearch>()
afterEach(() => {
  for (const search of open) search.close()
  open.clear()
})

/** `found` resolves with the name that was passed to the successful `mine`. */
function startSearch(hashRate?: number) {
  const { promise, resolve } = Promise.withResolvers<string>()
  const search = new HashSearch({ found: resolve, hashRate })
  open.add(search)
  search.begin()
  return { search, found: promise }
}

// The rate is in hashes per second. Undefined means no limit.
test.each([undefined, 100_000])('finds the first nonce that the protocol accepts, at a rate of %s', async (rate) => {
  const { search, found } = startSearch(rate)

  search.mine('mined', header(1), easy)
  expect(await found).toBe('mined')

  const nonce = search.minedNonce(header(1), easy)
  const isSolvedByNonce = Array.from({ length: nonce + 1 }, (_, i) => isSolved(hashOf(header(1), i), easy))
  expect(isSolvedByNonce.indexOf(true)).toBe(nonce)

  // Asking for another header's nonce fails an assertion.
  expect(() => search.minedNonce(header(2), easy)).toThrow('the nonce is for this header')
})

test('a search lets timers run, and another search can replace it', async () => {
  const { search, found } = startSearch()

  search.mine('never', header(1), impossible)
  // These timers fire although the search never ends.
  for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setTimeout(resolve, 1))

  search.mine('mined', header(2), easy)
  expect(await found).toBe('mined')
})
