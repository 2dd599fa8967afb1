import { missingOutcome } from '../../../machine/signed/outcomes.ts'
import type { Link } from '../calling/link.ts'
import type { Panel } from './panel.ts'
import type { Question } from './statements.ts'
import { agreedIn, tally, answersNeededFrom } from './tally.ts'

/** What the members' answers prove about one call. */
export type Finding =
  | { readonly type: 'agreed'; readonly outcome: string }
  /** More answers may still come. */
  | { readonly type: 'open' }
  /**
   * At least one correct member has reported that it does not know the outcome. At most f members have not answered,
   * and waiting for those is pointless, because they may all be faulty.
   */
  | { readonly type: 'missing' }
  /** Correct members have different outcomes. */
  | { readonly type: 'split' }

/** The pause before a member is asked again after an error. */
const retryMs = 200

/**
 * Asks all members of a PBFT cluster for the outcomes of one batch of calls, and counts their signed answers. Up to f
 * members may be faulty, so an outcome is proven by f + 1 equal answers. The owner of the poll is told of each answer,
 * and then checks each call with `findingOf`.
 *
 * Every member is asked for the outcomes, and some are also asked to propose the batch, which gets it into the log.
 * Only the answers of the voters count, whose public keys are in `panel.voters`.
 */
export class Poll {
  readonly question: Question
  /** Holds the connections to the members, and verifies the signatures of their answers. */
  private readonly panel: Panel
  private readonly onAnswer: () => void
  /** Each member's outcomes, one for each call of the batch, by the member's public key. */
  private readonly answers = new Map<string, readonly string[]>()
  /** The questions in flight, each with whether the member was also asked to propose the batch. */
  private readonly asked = new Map<Link, { readonly id: number; readonly proposes: boolean }>()
  /** When each link may be asked again after an error. Infinity once it has answered. */
  private readonly askAgainAt = new Map<Link, number>()
  private isOver = false

  constructor(question: Question, panel: Panel, onAnswer: () => void) {
    this.question = question
    this.panel = panel
    this.onAnswer = onAnswer
  }

  /**
   * Asks the members that have not been asked yet. A member that was asked only to wait for the outcomes is asked again
   * if it should now propose the batch.
   */
  ask(links: readonly Link[], shouldPropose: (link: Link) => boolean, now: number): void {
    for (const link of links) {
      const earlier = this.asked.get(link)
      const proposes = shouldPropose(link)
      const isPaused = now < (this.askAgainAt.get(link) ?? 0)
      const mustStartProposing = proposes && earlier?.proposes === false
      const needsAsking = earlier === undefined || mustStartProposing
      if (isPaused || !needsAsking) continue

      if (earlier !== undefined) link.cancel(earlier.id)
      this.askOne(link, proposes)
    }
  }

  private askOne(link: Link, proposes: boolean): void {
    const finishQuestion = (askAgainAt: number): void => {
      this.asked.delete(link)
      this.askAgainAt.set(link, askAgainAt)
    }

    const id = this.panel.ask(link, this.question, proposes, {
      isWaiting: () => !this.isOver,
      failed: () => finishQuestion(performance.now() + retryMs),
      answered: ({ key, fields }) => {
        finishQuestion(Infinity)
        this.answers.set(key, fields)
        this.onAnswer()
      },
    })
    this.asked.set(link, { id, proposes })
  }

  /** Whether the question has failed at this member: it is neither in flight there, nor answered. */
  hasFailedAt(link: Link): boolean {
    return !this.asked.has(link) && this.askAgainAt.get(link) !== Infinity
  }

  /** Whether at most f members have not answered. Those could all be faulty, so no further answer can be relied on. */
  get hasHeardEnough(): boolean {
    const { voters } = this.panel
    const answeredCount = [...this.answers.keys()].filter((key) => voters.has(key)).length
    const faultyMax = answersNeededFrom(voters) - 1
    return voters.size - answeredCount <= faultyMax
  }

  /** Returns what the answers so far prove about the call at this position in the batch. */
  findingOf(position: number): Finding {
    const { voters } = this.panel
    // This is f + 1.
    const neededAnswers = answersNeededFrom(voters)
    if (this.answers.size < neededAnswers) return { type: 'open' }

    const outcomes = Array.from(this.answers, ([key, fields]) => [key, fields[position]] as const)
    // For each outcome, the number of voters that have reported it.
    const counts = tally(outcomes, voters)

    // A member that does not know the outcome says so with `missingOutcome`. Those answers are counted separately.
    const missingCount = counts.get(missingOutcome) ?? 0
    counts.delete(missingOutcome)

    // The outcome that has f + 1 answers, if there is one.
    const outcome = agreedIn(counts, voters)
    if (outcome !== undefined) return { type: 'agreed', outcome }
    if (!this.hasHeardEnough) return { type: 'open' }

    // No outcome has f + 1 answers, and no further answer can be relied on. The faulty members account for at most f
    // different outcomes. So if there are more than f + 1, at least two of them come from correct members.
    if (counts.size > neededAnswers) return { type: 'split' }

    // Among f + 1 members that do not know the outcome, at least one is correct.
    return { type: missingCount >= neededAnswers ? 'missing' : 'open' }
  }

  /** Withdraws the questions that are still in flight. */
  end(): void {
    this.isOver = true
    for (const [link, { id }] of this.asked) link.cancel(id)
  }
}
