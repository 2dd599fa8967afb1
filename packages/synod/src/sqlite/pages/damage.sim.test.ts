import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { chunksOf, insertPages, PagePair, type PageMember } from '../../../test/fixtures/sqlite/page-members.ts'
import { StorageFailure } from '../../machine/index.ts'

// Goal: a member whose pages differ from the cluster's stops, and does not spread them. That is point 3 of README.md.

/** Returns two members whose database files have one row, and whose WALs are empty. */
function pairWithRow(): PagePair {
  const pair = new PagePair()
  pair.write("INSERT INTO t VALUES ('precious')")

  for (const member of [pair.maker, pair.follower]) {
    member.stop()
    member.start()
  }
  return pair
}

/** Changes one letter of the row, which SQLite cannot notice. */
function damage({ path }: PageMember): void {
  const bytes = readFileSync(path)
  bytes.write('v', bytes.indexOf('precious') + 3)
  writeFileSync(path, bytes, { flag: 'r+' })
}

describe('a damaged page', () => {
  test('stops the maker before it proposes a change to that page', () => {
    const { maker } = pairWithRow()
    damage(maker)

    const propose = (): unknown => maker.propose("UPDATE t SET v = v || '!'")

    expect(propose).toThrow(expect.objectContaining({ code: 'corrupt' }))
    expect(maker.pending).toEqual([])
  })

  test('stops a follower that applies a change to that page', () => {
    const { follower, write } = pairWithRow()
    damage(follower)

    expect(() => write('INSERT INTO t VALUES (1)')).toThrow('does not match its checksum')
  })

  test('is not sent in a snapshot', () => {
    const { maker } = pairWithRow()
    damage(maker)

    expect(() => chunksOf(maker.storage.snapshot())).toThrow(StorageFailure)
  })

  test('is found by the start after a crash', () => {
    const { maker } = pairWithRow()
    maker.crash()
    damage(maker)

    expect(() => maker.start()).toThrow(/does not match its checksum.*restore the archive or a backup/)
  })

  test('is found by the scan in the background', () => {
    const { maker } = pairWithRow()
    damage(maker)

    const idleForTenSeconds = (): void => {
      for (let second = 0; second < 10; second++) maker.idle()
    }

    expect(idleForTenSeconds).toThrow('does not match its checksum')
  })
})

test.each([1, 1100])('a member that has missed a transaction stops at the next, which adds %i pages', (pageCount) => {
  const { maker, follower, write } = new PagePair()
  write('CREATE TABLE other (v)')
  maker.apply(maker.propose('INSERT INTO other VALUES (1)'))

  expect(() => write(insertPages(pageCount))).toThrow("differs from the one in the cluster's log")
  expect(follower.index).toBeLessThan(maker.index)
})

test('a snapshot that was damaged on its way is refused, and the database stays as it was', () => {
  const { maker, follower } = pairWithRow()
  const snapshot = Buffer.concat(chunksOf(maker.storage.snapshot()))
  snapshot.write('v', snapshot.indexOf('precious') + 3)

  expect(() => follower.install([snapshot], maker.index)).toThrow('does not match its checksum')
  expect(follower.value('SELECT v FROM t')).toBe('precious')
})
