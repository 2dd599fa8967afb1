import { expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: once a value of a later term is decided, a command of an earlier term is _void_, and counts as a no-op. Its
// origin considers it lost, and proposes it again (README, "Terms"). Method: a follower decides an old command after a
// newer one, and after a no-op that fills a hole.
test('a command is void if a value of a later term precedes it', () => {
  const member = new OneMember()

  member.accept('b', 5, { 1: commandOf('later', 4), 2: commandOf('old', 2), 3: commandOf('new', 5) }, 3)

  expect(member.decided).toEqual(['later', undefined, 'new'])
})

test('a command is not void if only a filled hole precedes it', () => {
  const member = new OneMember()

  member.accept('b', 5, { 1: { term: 0 }, 2: commandOf('old', 2), 3: { term: 5 } }, 3)

  expect(member.decided).toEqual([undefined, 'old', undefined])
})
