import { describe, expect, test } from 'vitest'
import {
  appendInTerm,
  candidate,
  follower,
  leader,
  sendToA,
  voteRequestInTerm,
} from '../../../../test/fixtures/raft/made-up-peers.ts'

// The rules in §5.1 of the Raft paper hold. The names in parentheses are those of etcd's raft_paper_test.go.
//
// Only member a runs, in the role that `follower`, `candidate` or `leader` gives it. The tests play its peers with
// `sendToA(world, message, from)`, which returns a's responses. A log is given as the list of its entries' terms.

describe('§5.1 terms', () => {
  test.each([
    { role: 'follower', start: () => follower({ term: 1 }) },
    { role: 'candidate', start: candidate },
    { role: 'leader', start: leader },
  ])('a $role that sees a later term enters it, as a follower (…UpdateTermFromMessage)', ({ start }) => {
    const world = start()

    sendToA(world, appendInTerm(2), 'b')

    expect(world.state('a')).toMatchObject({ role: 'follower', currentTerm: 2, leader: 'b' })
  })

  test('an append from an older term changes nothing (RejectStaleTermMessage)', () => {
    const world = follower({ log: [1, 2], term: 3 })

    const [answer] = sendToA(world, appendInTerm(2, { prevLogIndex: 1, prevLogTerm: 1, entries: [{ term: 9 }] }), 'b')

    // A rejection at index 0, where all logs match, only tells the sender the newer term.
    expect(answer).toMatchObject({ type: 'appended', term: 3, rejection: { prevLogIndex: 0 } })
    expect(world.state('a').log.map(({ term }) => term)).toEqual([1, 2])
  })

  test('a vote request from an older term is refused, even with a better log (RejectStaleTermMessage)', () => {
    const world = follower({ log: [1, 2], term: 3 })

    const answers = sendToA(world, voteRequestInTerm(2, { lastLogIndex: 9, lastLogTerm: 9 }), 'c')

    expect(answers).toMatchObject([{ type: 'vote', term: 3, granted: false }])
  })
})
