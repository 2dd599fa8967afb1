import { describe, expect, it } from 'vitest'
import { delays, removal, RequestedRemoval } from '../../../test/fixtures/member/requested-removal.ts'

// Tests how a follower retries and gives up a membership change that is not committed. The outcome is `Rejected` only
// if the change was certainly not applied, and `Unknown` otherwise.
//
// In a `RequestedRemoval`, a follower has sent a removal to its leader b, as request 100. The test acts as the leader,
// whose response `unchanged` is a refusal. `flush()` sends a queued request that is due, and `repeat(now)` handles
// resends and timeouts.

describe('a change that is not committed', () => {
  it('has an unknown outcome after a timeout, or when a snapshot is installed', () => {
    const follower = new RequestedRemoval()

    follower.changes.repeat(delays.timeout)
    expect(follower.outcomes).toMatchObject([{ name: 'Unknown' }])

    // A second request is in flight when a snapshot replaces the state. The snapshot may include the change.
    follower.submitRemoval()
    follower.changes.flush()
    follower.changes.stateReplaced()
    expect(follower.outcomes).toMatchObject([{ name: 'Unknown' }, { name: 'Unknown' }])
  })

  it('is resent with the same ID, and only the leader can refuse it', () => {
    const { changes, sent, outcomes } = new RequestedRemoval()

    changes.repeat(delays.resend)
    expect(sent).toHaveLength(2)
    expect(sent[1]).toEqual(sent[0])

    changes.handleRefusal('c', { type: 'unchanged', id: 100, code: 'exists', message: 'not from the leader' })
    expect(outcomes).toEqual([])

    changes.handleRefusal('b', { type: 'unchanged', id: 100, code: 'loses-quorum', message: '1 of 3' })
    expect(outcomes).toMatchObject([{ name: 'Rejected', detail: { code: 'loses-quorum' }, message: '1 of 3' }])
  })

  it('is retried while another change is pending, and reports that on timeout', () => {
    const follower = new RequestedRemoval()
    const { changes, sent, outcomes } = follower
    const refusal = { type: 'unchanged', code: 'pending', message: 'the change at 5' } as const

    changes.handleRefusal('b', { ...refusal, id: 100 })
    expect(outcomes).toEqual([])

    follower.now = delays.retry
    changes.flush()
    expect(sent.at(-1)).toMatchObject({ id: 101 })

    changes.handleRefusal('b', { ...refusal, id: 101 })
    changes.repeat(delays.timeout)
    expect(outcomes).toMatchObject([{ name: 'Rejected', detail: { code: 'pending' }, message: refusal.message }])
  })

  it('is rejected when the member stops, unless it is in flight', () => {
    const follower = new RequestedRemoval()
    const { changes, outcomes } = follower

    // The first change is in flight. A second one waits behind it, and fills the queue.
    follower.submitRemoval()
    const third = changes.submit([removal], () => undefined)
    expect(third).toMatchObject({ detail: { code: 'overloaded' } })

    // A graceful stop begins with `close`, which rejects the waiting change.
    changes.close()
    expect(outcomes).toMatchObject([{ name: 'Rejected', detail: { code: 'stopping' } }])

    // It ends with `stop`, which gives up the one in flight.
    changes.stop()
    expect(outcomes).toMatchObject([{ name: 'Rejected' }, { name: 'Unknown', detail: { code: 'stopping' } }])
    expect(changes.outstanding).toBe(0)
  })
})
