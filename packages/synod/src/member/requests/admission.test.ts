import { expect, test } from 'vitest'
import type { Command } from '../../core/index.ts'
import { Admission } from './admission.ts'

// An overloaded leader's consensus engine refuses batches, and the members try again. A member is _overtaken_ if it is
// refused again although another member's batch got in meanwhile. After three times, `Admission` reserves the next free
// capacity for that member, which is called its _turn_.

const electionTimeout = 1000
const roundTrip = 300

/** A leader's `Admission`, with an engine that has capacity for `free` batches. */
class Leader {
  free = 0
  now = 0
  private readonly admission = new Admission({
    ports: { clock: { now: () => this.now } },
    options: { electionTimeout },
    links: { roundTrip: () => roundTrip },
    engine: { propose: () => this.takeCapacity() },
  } as never)

  private takeCapacity(): boolean {
    if (this.free === 0) return false

    this.free--
    return true
  }

  /** Each of these members offers one batch. Returns those whose batches are accepted. */
  offer(...origins: string[]): string[] {
    return origins.filter((origin) => this.admission.propose({ origin } as Command))
  }

  /**
   * In each round, capacity for one batch becomes free, and the members try in this order. Returns the winners of all
   * rounds as one string.
   */
  compete({ rounds, origins }: { rounds: number; origins: string[] }): string {
    return Array.from({ length: rounds }, () => {
      this.free = 1
      this.now += roundTrip
      return this.offer(...origins)
    }).join('')
  }
}

test('members that keep being overtaken get their turn', () => {
  const winners = new Leader().compete({ rounds: 7, origins: ['a', 'b', 'c'] })

  // Member a always asks first. In round 1, b and c begin to wait, and in rounds 2 to 4 they are overtaken. Then each
  // of them gets a round.
  expect(winners).toBe('aaaabca')
})

test('a member that fails while it is next delays the others for one timeout and a round trip', () => {
  const leader = new Leader()
  leader.compete({ rounds: 4, origins: ['a', 'b'] })

  // It is b's turn, but b no longer tries. Four rounds take 1,200 ms, and the wait ends after 1,300 ms.
  expect(leader.compete({ rounds: 4, origins: ['a'] })).toBe('')
  expect(leader.compete({ rounds: 2, origins: ['a'] })).toBe('aa')
})

test('nobody gets a turn if all were refused, as during a handover', () => {
  const leader = new Leader()
  for (let i = 0; i < 10; i++) leader.offer('a', 'b')

  leader.free = 3
  expect(leader.offer('c', 'b', 'a')).toEqual(['c', 'b', 'a'])
})

test('turns end with the overload', () => {
  const leader = new Leader()
  leader.compete({ rounds: 4, origins: ['a', 'b'] })

  leader.free = Infinity
  // The others wait until b has had its turn. Those refusals must not earn them turns of their own.
  for (let i = 0; i < 10; i++) expect(leader.offer('a', 'c')).toEqual([])
  expect(leader.offer('b', 'b', 'c', 'a')).toEqual(['b', 'b', 'c', 'a'])
})
