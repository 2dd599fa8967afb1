import type { NodeId } from 'synod/internal/core'
import type { StepTape } from '../play/step-tape.ts'
import type { Failure, Finding, Typed } from './exercise.ts'
import type { Monitor } from './monitor.ts'

/**
 * Builds the report (`Failure`) that a student gets for a script of `synod exercise`. The monitor, which checks every
 * step of the student's nodes, supplies its two main parts:
 *
 * - The `finding` is the first mistake, such as a vote that was not persisted.
 * - The `violation` is the first real damage: a broken invariant, such as two leaders in one term.
 *
 * The script goes on after a finding, so that the report can show the damage that the mistake causes. For example:
 *
 *     note        a is elected with b's vote.     the report's `situation`
 *     finding     b has not persisted its vote.   its `happened`
 *     note        b restarts, and c asks it.      its `consequence`
 *     violation   a and c lead the same term.     its `consequence`
 *
 * If the first thing to go wrong is a violation, that same object is also the finding, and there is no consequence.
 */
export class ScriptReport<State, Message extends Typed> {
  private readonly monitor: Monitor<State, Message>
  /** The recording of the run, which becomes the report's replay file. */
  private readonly tape: StepTape
  private readonly notes: string[] = []
  /** The report as of the moment of the finding. */
  private failure: Failure | undefined

  constructor(monitor: Monitor<State, Message>, tape: StepTape) {
    this.monitor = monitor
    this.tape = tape
  }

  /** Adds a sentence about what the script does next. */
  note(text: string): void {
    this.notes.push(text)
    this.tape.step(text)
  }

  /** Call this after each step. It saves the finding while the notes and the tape still end at that moment. */
  afterStep(): void {
    const { finding, violation } = this.monitor
    if (finding === undefined || this.failure !== undefined) return

    this.failure = this.failureOf(finding)
    if (finding !== violation) this.tape.step(`The mistake: ${finding.happened}`)
  }

  /** Call this if the script has ended with an exception, which may have come in the middle of a step. */
  afterException(finding: Finding, nodes: readonly NodeId[]): void {
    // The replay file must name every node, even if the script has failed before some were started.
    for (const id of nodes) {
      if (!this.monitor.nodes.has(id)) this.tape.node(id, undefined)
    }
    this.failure ??= this.failureOf(finding)
  }

  /** Returns the complete report, or undefined if the script has passed. */
  finish(): Failure | undefined {
    const { failure } = this
    const { violation, finding } = this.monitor
    if (failure === undefined || violation === undefined || violation === finding) return failure

    const laterNotes = this.notes.slice(failure.situation.length)
    const consequence = [...laterNotes, `${violation.happened} ${violation.advice}`]
    return { ...failure, consequence, replay: this.failureOf(violation).replay }
  }

  private failureOf(finding: Finding): Failure {
    const replay = this.tape.file({ property: finding.name, text: finding.happened })
    return { ...finding, situation: [...this.notes], consequence: [], replay }
  }
}
