import { expect, test } from 'vitest'
import type { Command } from '../../core/index.ts'
import { Admission } from './admission.ts'
import { ForwardedBatches } from './forwarded-batches.ts'

const electionTimeout = 1000

/** A leader whose engine has capacity for `free` batches. */
class Leader {
  free = 0
  now = 0
  /** The proposed batches, such as "b2" for the one of b with the sequence number 2. */
  readonly proposed: string[] = []
  private readonly core = {
    ports: { clock: { now: () => this.now } },
    options: { electionTimeout },
    links: { roundTrip: () => 0 },
    status: { leading: true, term: 1 },
    engine: { propose: (command: Command) => this.propose(command) },
    transmit: () => true,
  } as never
  private readonly batches = new ForwardedBatches(this.core, new Admission(this.core))

  private propose({ origin, sequence }: Command): boolean {
    if (this.free === 0) return false

    this.free--
    this.proposed.push(`${origin}${sequence}`)
    return true
  }

  /** `lowest` is one less than the oldest batch that the follower waits for. */
  receive(origin: string, sequence: number, { lowest }: { lowest: number }): void {
    const command = { origin, sequence, checksum: 0, bytes: new Uint8Array(0) }
    this.batches.handle(origin, 1, lowest, command, true)
  }
}

test("after a refusal, a follower's later batches are refused until it has started over", () => {
  const leader = new Leader()
  leader.receive('b', 1, { lowest: 0 })

  leader.free = Infinity
  leader.receive('b', 2, { lowest: 0 })
  leader.receive('c', 1, { lowest: 0 })
  leader.receive('b', 3, { lowest: 2 })

  expect(leader.proposed).toEqual(['c1', 'b3'])
})

test('a follower whose only batch was refused starts over with the next one', () => {
  const leader = new Leader()
  leader.receive('b', 5, { lowest: 4 })

  leader.free = Infinity
  leader.receive('b', 6, { lowest: 5 })

  expect(leader.proposed).toEqual(['b6'])
})

test('a follower keeps its turn while its later batches are refused', () => {
  // Follower b earns a turn by being overtaken three times.
  const leader = new Leader()
  for (const sequence of [1, 2, 3, 4]) {
    leader.free = 1
    leader.receive('c', sequence, { lowest: sequence - 1 })
    leader.receive('b', sequence, { lowest: sequence - 1 })
  }

  // Without batch 5, the turn would expire before b starts over.
  leader.now += 0.6 * electionTimeout
  leader.receive('b', 5, { lowest: 3 })
  leader.now += 0.6 * electionTimeout
  leader.free = 1
  leader.receive('c', 5, { lowest: 4 })
  leader.receive('b', 6, { lowest: 5 })

  expect(leader.proposed.at(-1)).toBe('b6')
})
