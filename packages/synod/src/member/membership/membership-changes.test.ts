import { describe, expect, it } from 'vitest'
import { delays, membership, removal, RequestedRemoval } from '../../../test/fixtures/member/requested-removal.ts'

// A follower must tell from the committed entries whether its membership change succeeded, was certainly not applied
// (`Rejected`), or may have been applied (`Unknown`). Responses and commits can arrive in any order.
//
// In a `RequestedRemoval`, a follower has sent a removal to its leader b in term 3, as request 100. The test acts as
// the leader. An "engine entry" is any log entry but a batch of operations, so it may be a membership change.

/** The leader's response that it has appended the change at index 6. */
const appendedAt6 = { type: 'changing', id: 100, index: 6 } as const

describe('a change that was sent to the leader of a term', () => {
  it('succeeds when the entry at its index is committed in that term', () => {
    const follower = new RequestedRemoval()
    expect(follower.sent).toEqual([{ type: 'change', term: 3, id: 100, changes: [removal] }])

    follower.changes.handleAppended('b', appendedAt6)
    follower.commitEngineEntry({ index: 6, term: 3 })

    expect(follower.outcomes).toEqual([{ index: 6, membership }])
  })

  it('succeeds if that entry was committed before its index was known', () => {
    const follower = new RequestedRemoval()

    follower.commitEngineEntry({ index: 6, term: 3 })
    expect(follower.outcomes).toEqual([])

    follower.changes.handleAppended('b', appendedAt6)
    expect(follower.outcomes).toEqual([{ index: 6, membership }])
  })

  it("is retried when another leader's entry is committed at its index", () => {
    const follower = new RequestedRemoval()
    follower.changes.handleAppended('b', appendedAt6)
    follower.commitEngineEntry({ index: 6, term: 4 })
    expect(follower.outcomes).toEqual([])

    // `flush` sends the request that is due, here to the new leader.
    follower.status = { ...follower.status, term: 4, leader: 'c' }
    follower.now = delays.retry
    follower.changes.flush()
    expect(follower.sent.at(-1)).toEqual({ type: 'change', term: 4, id: 101, changes: [removal] })

    // The previous leader's response no longer counts.
    follower.changes.handleAppended('b', { type: 'changing', id: 100, index: 7 })
    follower.commitEngineEntry({ index: 7, term: 4 })
    expect(follower.outcomes).toEqual([])
  })

  it('is rejected if no committed entry of that leader could be the change', () => {
    const follower = new RequestedRemoval()

    // No response has named the change's index. The only entry of term 3 is a client's, and then term 4 begins.
    follower.commitClientEntry({ index: 6, term: 3 })
    follower.commitEngineEntry({ index: 7, term: 4 })
    // The change waits for a retry, until `repeat` finds that it has timed out.
    follower.now = delays.timeout
    follower.changes.repeat(follower.now)

    expect(follower.outcomes).toMatchObject([{ name: 'Rejected', detail: { code: 'no-leader' } }])
  })

  it('has an unknown outcome if a committed entry of that leader could be the change', () => {
    const follower = new RequestedRemoval()

    follower.commitEngineEntry({ index: 6, term: 3 })
    follower.commitEngineEntry({ index: 7, term: 4 })

    expect(follower.outcomes).toMatchObject([{ name: 'Unknown', detail: { code: 'timeout' } }])
  })
})
