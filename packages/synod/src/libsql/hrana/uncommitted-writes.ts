import type { Failure, Reply, StepOutcome } from './responses.ts'

/**
 * The writes of the current message that have succeeded in a transaction which has not ended yet. If the message also
 * closes its stream, they are rolled back, and must not be reported as a success.
 */
export class UncommittedWrites {
  /** The results of those statements, and the replies to those scripts. */
  private readonly answers = new Set<object>()
  /** Whether the statement or script that is running has made such a write. */
  private isAnswerDue = false

  get isEmpty(): boolean {
    return this.answers.size === 0
  }

  noteWrite(): void {
    this.isAnswerDue = true
  }

  /** Called with what the client is going to get for a statement or a script that has succeeded. */
  noteAnswer<Answer extends object>(answer: Answer): Answer {
    if (this.isAnswerDue) this.answers.add(answer)
    this.isAnswerDue = false
    return answer
  }

  /**
   * Called when the transaction or the message ends. It is also called for a failure, because clients report only the
   * first error of a call, and one in place of an earlier write would hide it.
   */
  forget(): void {
    this.answers.clear()
    this.isAnswerDue = false
  }

  /** Returns the replies with the result of `failure` in place of each of these writes. */
  failIn(replies: readonly Reply[], failure: () => Failure): Reply[] {
    // `failure` calls `forget`.
    const answers = new Set(this.answers)
    const failStep = (step: StepOutcome): StepOutcome => (step !== undefined && answers.has(step) ? failure() : step)

    return replies.map((reply) => {
      if (reply.type === 'batch') return { type: 'batch', steps: reply.steps.map(failStep) }
      return answers.has(reply.type === 'execute' ? reply.result : reply) ? failure() : reply
    })
  }
}
