import type { Link } from '../calling/link.ts'
import { answersNeededFrom, type Voters } from './tally.ts'

/**
 * If a member should have proposed a batch and the batch is late, that member is avoided for a while. A correct member
 * is late now and then too, for example while it checks its clock. So the time begins short, and doubles with each
 * repetition.
 */
const avoidMinMs = 1000
const avoidMaxMs = 30_000
/** After this long without a late batch, the time begins short again. */
const forgivenAfterMs = 120_000

/** When a member was last late, and for how long it is avoided from then on. */
interface Lateness {
  readonly at: number
  readonly avoidMs: number
}

/**
 * A PBFT client that trusts no single member sends each batch of calls to all members, and asks one of them to propose
 * it. This class chooses that member. A bad choice only costs time, because others are asked once a batch is late.
 * It is therefore safe to rely on what the members say about themselves.
 */
export class ProposerChoice {
  /** By address. */
  private readonly lateness = new Map<string, Lateness>()

  /**
   * The first choice is the primary, PBFT's leader, which saves a message delay. A member counts as the primary if at
   * least one correct member names it, so it takes f + 1 members if f can be faulty. The second choice is any ready
   * member. The last is the member that was late longest ago.
   */
  choose(links: readonly Link[], voters: Voters, now: number): Link | undefined {
    const isPrimary = ({ status }: Link): boolean =>
      links.filter((other) => other.status.leader === status.member).length >= answersNeededFrom(voters)

    const ready = links.filter((link) => link.status.problem === undefined && !this.isAvoided(link, now))
    return ready.find(isPrimary) ?? ready[0] ?? this.longestSinceLate(links)
  }

  /**
   * Chooses the proposers of a late batch, by address: the `first` one and f others, so that one of them is correct. If
   * too few others are connected, it returns those that are.
   */
  chooseMore(first: string, links: readonly Link[], voters: Voters, now: number): Set<string> {
    const chosen = new Set([first])

    while (chosen.size < answersNeededFrom(voters)) {
      const others = links.filter(({ address }) => !chosen.has(address))
      const next = this.choose(others, voters, now)
      if (next === undefined) break
      chosen.add(next.address)
    }
    return chosen
  }

  private isAvoided({ address }: Link, now: number): boolean {
    const lastLateness = this.lateness.get(address)
    return lastLateness !== undefined && now < lastLateness.at + lastLateness.avoidMs
  }

  private longestSinceLate(links: readonly Link[]): Link | undefined {
    const lateAt = ({ address }: Link): number => this.lateness.get(address)?.at ?? 0
    return links.toSorted((a, b) => lateAt(a) - lateAt(b))[0]
  }

  /** Called when a batch that this member should have proposed is late. */
  wasLate(link: Link, now: number): void {
    this.lateness.set(link.address, { at: now, avoidMs: this.nextAvoidMs(link, now) })
  }

  private nextAvoidMs(link: Link, now: number): number {
    const previous = this.lateness.get(link.address)
    if (previous === undefined || now - previous.at >= forgivenAfterMs) return avoidMinMs

    // If the member is still being avoided, this batch was sent together with the previous late one. They count as one.
    if (this.isAvoided(link, now)) return previous.avoidMs
    return Math.min(2 * previous.avoidMs, avoidMaxMs)
  }
}

/**
 * A long batch gets one more millisecond for this many bytes. That lets it cross the narrowest supported link, of
 * 10 Mbit/s, so that the other members have received it from its proposer before they are asked to propose it too.
 */
const bytesPerMs = 1000
/** A batch may take as long as this many handshakes, on top of `batchTimeoutMinMs`. */
const handshakesPerBatch = 3
const batchTimeoutMinMs = 300

/**
 * How long a batch may take before it is late. The duration of a connection's handshake serves as a measure of the
 * network's delay. The median of the members is used, so that a faulty one cannot stretch the timeout.
 */
export function batchTimeoutMs(links: readonly Link[], batchBytes: number): number {
  const handshakes = links.map(({ handshakeMs }) => handshakeMs).toSorted((a, b) => a - b)
  const median = handshakes[Math.floor((handshakes.length - 1) / 2)] ?? 0
  return batchTimeoutMinMs + handshakesPerBatch * median + sizeAllowanceMs(batchBytes)
}

/** The time that the members may need for a batch because of its size. */
export function sizeAllowanceMs(batchBytes: number): number {
  return batchBytes / bytesPerMs
}
