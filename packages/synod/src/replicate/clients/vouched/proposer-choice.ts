import type { Link } from '../link.ts'
import { witnessesOf, type Voters } from './tally.ts'

/**
 * How long a member is passed over after a batch that it should have proposed was late. A correct one is late now and
 * then, for example while it checks its clock, so the time begins short and doubles with each repetition.
 */
const avoidMinMs = 1000
const avoidMaxMs = 30_000
/** After this long without a late batch, the time begins short again. */
const forgivenAfterMs = 120_000

interface Lateness {
  readonly at: number
  readonly avoidMs: number
}

/**
 * Chooses the one member that is asked to propose a batch. The choice affects only speed, so it may rely on what members
 * say about themselves: all of them propose a batch that is late.
 */
export class ProposerChoice {
  /** By address. */
  private readonly lateness = new Map<string, Lateness>()

  /**
   * Prefers the primary, which saves a message delay. A member counts as that if f + 1 members name it as their leader.
   */
  choose(links: readonly Link[], voters: Voters, now: number): Link | undefined {
    const isPrimary = ({ status }: Link): boolean =>
      links.filter((other) => other.status.leader === status.member).length >= witnessesOf(voters)

    const ready = links.filter((link) => link.status.problem === undefined && !this.isAvoided(link, now))
    return ready.find(isPrimary) ?? ready[0] ?? this.longestSinceLate(links)
  }

  private isAvoided({ address }: Link, now: number): boolean {
    const last = this.lateness.get(address)
    return last !== undefined && now < last.at + last.avoidMs
  }

  private longestSinceLate(links: readonly Link[]): Link | undefined {
    const lateAt = ({ address }: Link): number => this.lateness.get(address)?.at ?? 0
    return links.toSorted((a, b) => lateAt(a) - lateAt(b))[0]
  }

  /** Called when a batch that this member should have proposed is late. */
  wasLate(link: Link, now: number): void {
    const last = this.lateness.get(link.address)
    let avoidMs = avoidMinMs

    // The batches that were in flight together count as one.
    if (last !== undefined && now - last.at < forgivenAfterMs)
      avoidMs = this.isAvoided(link, now) ? last.avoidMs : Math.min(2 * last.avoidMs, avoidMaxMs)

    this.lateness.set(link.address, { at: now, avoidMs })
  }
}

/** Characters of a batch per extra millisecond of waiting. All members propose a batch once it is late. */
const lengthPerMs = 4000
const batchTimeoutMinMs = 300

/**
 * How long a batch may take before it is late. The time of a handshake stands for the network's delay. The median of
 * the members counts, so a faulty one cannot stretch it.
 */
export function batchTimeoutMs(links: readonly Link[], batchLength: number): number {
  const handshakes = links.map(({ handshakeMs }) => handshakeMs).toSorted((a, b) => a - b)
  const median = handshakes[Math.floor((handshakes.length - 1) / 2)] ?? 0
  return batchTimeoutMinMs + 3 * median + batchLength / lengthPerMs
}
