import { beforeEach, describe, expect, it } from 'vitest'
import {
  crashFaults,
  simpleMembership,
  type EngineStatus,
  type Failure,
  type MembershipChange,
} from '../../core/index.ts'
import { MembershipChanges, type MembershipChanged } from './membership-changes.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../member-core.ts'
import type { PeerMessage } from '../peer-messages.ts'

// Goal: "not applied" and "unknown" are distinguished correctly, in any order of responses and commits. Method: run
// `MembershipChanges` alone, with the test acting as the leader.

// `changes.decided(index, term, isEngineEntry)` reports a committed entry. An entry is either a client's command, or
// one of the engine's own, such as a membership change or a new leader's no-op.
const engineEntry = true
const clientEntry = false

const remove: MembershipChange = { type: 'remove', id: 'c' }
const membership = simpleMembership(['a', 'b', 'c'])
const followerStatus: EngineStatus = {
  term: 3,
  leader: 'b',
  leading: false,
  decided: 5,
  lastIndex: 5,
  compacted: 0,
  membership,
  committedMembership: membership,
  removedPeers: [],
  snapshot: undefined,
  repairing: false,
  unrepairable: false,
}

describe('a change that was sent to the leader of a term', () => {
  let now: number
  let sent: PeerMessage<never>[]
  let status: EngineStatus
  let outcomes: (MembershipChanged | Failure)[]
  let changes: MembershipChanges
  let sequence: number

  // Member a has sent the removal to its leader b in term 3, as request 100. It is resent after 300 ms, tried again
  // 10 ms after a refusal, and times out after 1,000 ms. The leader's response `changing` says that it has appended
  // the change, and `unchanged` that it has refused it.
  beforeEach(() => {
    now = 0
    sent = []
    status = followerStatus
    outcomes = []
    sequence = 100
    const member = {
      engine: { faultModel: crashFaults },
      options: { self: 'a', retry: 300, changes: { waiting: 2, learners: 1, patience: 1000, pause: 10 } },
      get status() {
        return status
      },
      ports: { clock: { now: () => now } },
      timers: { ensureWithin: () => undefined },
      sequences: { take: () => sequence++ },
      transmit: (_: string, message: PeerMessage<never>) => sent.push(message),
    }
    changes = new MembershipChanges(member as unknown as MemberCore, {} as Health, () => undefined)

    changes.submit([remove], (outcome) => outcomes.push(outcome))
    changes.flush()
  })

  it('succeeds when the entry at its index is committed in that term', () => {
    expect(sent).toEqual([{ type: 'change', term: 3, id: 100, changes: [remove] }])

    changes.handleAppended('b', { type: 'changing', id: 100, index: 6 })
    changes.decided(6, 3, engineEntry)

    expect(outcomes).toEqual([{ index: 6, membership }])
  })

  it('succeeds if that entry was committed before its index was known', () => {
    changes.decided(6, 3, engineEntry)
    expect(outcomes).toEqual([])

    changes.handleAppended('b', { type: 'changing', id: 100, index: 6 })
    expect(outcomes).toEqual([{ index: 6, membership }])
  })

  it("is retried when another leader's entry is committed at its index", () => {
    changes.handleAppended('b', { type: 'changing', id: 100, index: 6 })
    changes.decided(6, 4, engineEntry)
    expect(outcomes).toEqual([])

    status = { ...followerStatus, term: 4, leader: 'c' }
    now = 10
    changes.flush()
    expect(sent.at(-1)).toEqual({ type: 'change', term: 4, id: 101, changes: [remove] })

    // The previous leader's response no longer counts.
    changes.handleAppended('b', { type: 'changing', id: 100, index: 7 })
    changes.decided(7, 4, engineEntry)
    expect(outcomes).toEqual([])
  })

  it('is rejected if no committed entry of that leader could be the change', () => {
    // No response has named the change's index. The only entry of term 3 is a client's, and then term 4 begins.
    changes.decided(6, 3, clientEntry)
    changes.decided(7, 4, engineEntry)
    now = 1000
    changes.repeat(now)

    expect(outcomes).toMatchObject([{ name: 'Rejected', detail: { code: 'no-leader' } }])
  })

  it('has an unknown outcome if a committed entry of that leader could be the change', () => {
    changes.decided(6, 3, engineEntry)
    changes.decided(7, 4, engineEntry)

    expect(outcomes).toMatchObject([{ name: 'Unknown', detail: { code: 'timeout' } }])
  })

  it('has an unknown outcome after a timeout, or when a snapshot is installed', () => {
    changes.repeat(1000)
    expect(outcomes).toMatchObject([{ name: 'Unknown' }])

    changes.submit([remove], (outcome) => outcomes.push(outcome))
    changes.flush()
    changes.stateReplaced()
    expect(outcomes).toMatchObject([{ name: 'Unknown' }, { name: 'Unknown' }])
  })

  it('is resent with the same ID, and only the leader can refuse it', () => {
    changes.repeat(300)
    expect(sent).toHaveLength(2)
    expect(sent[1]).toEqual(sent[0])

    changes.handleRefusal('c', { type: 'unchanged', id: 100, code: 'exists', message: 'not of the leader' })
    expect(outcomes).toEqual([])

    changes.handleRefusal('b', { type: 'unchanged', id: 100, code: 'loses-quorum', message: '1 of 3' })
    expect(outcomes).toMatchObject([{ name: 'Rejected', detail: { code: 'loses-quorum' }, message: '1 of 3' }])
  })

  it('is retried while another change is pending, and reports that on timeout', () => {
    changes.handleRefusal('b', { type: 'unchanged', id: 100, code: 'pending', message: 'the change at 5' })
    expect(outcomes).toEqual([])

    now = 10
    changes.flush()
    expect(sent.at(-1)).toMatchObject({ id: 101 })

    changes.handleRefusal('b', { type: 'unchanged', id: 101, code: 'pending', message: 'the change at 5' })
    changes.repeat(1000)
    expect(outcomes).toMatchObject([{ name: 'Rejected', detail: { code: 'pending' }, message: 'the change at 5' }])
  })

  it('is rejected when the member stops, unless it is in flight', () => {
    // The first change is in flight. A second one waits behind it, and a third exceeds the limit `waiting`.
    changes.submit([remove], (outcome) => outcomes.push(outcome))
    expect(changes.submit([remove], () => undefined)).toMatchObject({ detail: { code: 'overloaded' } })

    changes.close()
    expect(outcomes).toMatchObject([{ name: 'Rejected', detail: { code: 'stopping' } }])

    changes.stop()
    expect(outcomes).toMatchObject([{ name: 'Rejected' }, { name: 'Unknown', detail: { code: 'stopping' } }])
    expect(changes.outstanding).toBe(0)
  })
})
