import { missingOutcome } from '../../../machine/signed/outcomes.ts'
import type { Link } from '../link.ts'
import type { Panel } from './panel.ts'
import type { Question } from './statements.ts'
import { agreedIn, tally, witnessesOf } from './tally.ts'

/** What the members' answers prove about one call. */
export type Finding =
  | { readonly type: 'agreed'; readonly outcome: string }
  /** More answers may still come. */
  | { readonly type: 'open' }
  /** A correct member does not know the outcome, and only those that may be faulty have yet to answer. */
  | { readonly type: 'missing' }
  /** Correct members have different outcomes. */
  | { readonly type: 'split' }

/** The pause before a member is asked again after an error. */
const retryMs = 200

/**
 * Asks all members of a PBFT cluster for the outcomes of one batch of calls, and counts their signed answers. Up to f
 * members may be faulty, so an outcome is proven by f + 1 equal answers, its _witnesses_. The poll's `Lane` is told of
 * each answer, and then checks each call with `findingOf`.
 */
export class Poll {
  readonly question: Question
  private readonly panel: Panel
  private readonly answered: () => void
  /** Each member's outcomes, one for each call of the batch, by the member's public key. */
  private readonly answers = new Map<string, readonly string[]>()
  /** The questions in flight. */
  private readonly asked = new Map<Link, { readonly id: number; readonly proposes: boolean }>()
  /** When each link may be asked again after an error. Infinity once it has answered. */
  private readonly pauses = new Map<Link, number>()
  private isOver = false

  constructor(question: Question, panel: Panel, answered: () => void) {
    this.question = question
    this.panel = panel
    this.answered = answered
  }

  /** Asks the members that have not been asked yet, or have only been asked to watch but should now propose. */
  ask(links: readonly Link[], shouldPropose: (link: Link) => boolean, now: number): void {
    for (const link of links) {
      const earlier = this.asked.get(link)
      const proposes = shouldPropose(link)
      const isPaused = now < (this.pauses.get(link) ?? 0)
      const isAlreadyAsked = earlier !== undefined && (earlier.proposes || !proposes)
      if (isPaused || isAlreadyAsked) continue

      if (earlier !== undefined) link.cancel(earlier.id)
      this.askOne(link, proposes)
    }
  }

  private askOne(link: Link, proposes: boolean): void {
    const end = (pauseUntil: number): void => {
      this.asked.delete(link)
      this.pauses.set(link, pauseUntil)
    }

    const id = this.panel.ask(link, this.question, proposes, {
      isWaiting: () => !this.isOver,
      failed: () => end(performance.now() + retryMs),
      answered: ({ key, fields }) => {
        end(Infinity)
        this.answers.set(key, fields)
        this.answered()
      },
    })
    this.asked.set(link, { id, proposes })
  }

  /** Whether the question has failed at this member: it is neither in flight there, nor answered. */
  hasFailedAt(link: Link): boolean {
    return !this.asked.has(link) && this.pauses.get(link) !== Infinity
  }

  /** Whether the members that have not answered could all be faulty, and so might never answer. */
  get hasHeardEnough(): boolean {
    const { voters } = this.panel
    const count = [...this.answers.keys()].filter((key) => voters.has(key)).length
    return count > voters.size - witnessesOf(voters)
  }

  /** `call` is the call's position in the batch. */
  findingOf(call: number): Finding {
    const { voters } = this.panel
    const witnesses = witnessesOf(voters)
    if (this.answers.size < witnesses) return { type: 'open' }

    const outcomes = Array.from(this.answers, ([key, fields]) => [key, fields[call]] as const)
    const counts = tally(outcomes, voters)
    const missing = counts.get(missingOutcome) ?? 0
    counts.delete(missingOutcome)

    const outcome = agreedIn(counts, voters)
    if (outcome !== undefined) return { type: 'agreed', outcome }
    if (!this.hasHeardEnough) return { type: 'open' }

    // At most f of the different outcomes are those of faulty members, so more than f + 1 include two correct ones.
    if (counts.size > witnesses) return { type: 'split' }
    return { type: missing >= witnesses ? 'missing' : 'open' }
  }

  end(): void {
    this.isOver = true
    for (const [link, { id }] of this.asked) link.cancel(id)
  }
}
