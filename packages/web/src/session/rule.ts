/** A rule of a protocol that the student can switch off: a JSON file in `rules/`. */
export interface Rule {
  readonly protocol: string
  /** The rule as an instruction, such as "Compare logs before voting". */
  readonly text: string
  /** The name of the extension, if the rule is not part of the basic protocol. */
  readonly extension?: string
  /** An option of the protocol that the rule needs. A run that sets it to false does not have the rule. */
  readonly option?: string
  /**
   * The changes to the source that switch the rule off. The page shows the first one. The others complete it, or
   * disable checks that would hide the damage.
   */
  readonly edits: readonly RuleEdit[]
}

interface RuleEdit {
  /** A file below `packages/synod/src/protocols`. */
  readonly module: string
  /** An expression that occurs exactly once in the file. */
  readonly on: string
  /** The expression that is evaluated in its place while the rule is off. */
  readonly off: string
}

/** An edit within its line of source code. */
export interface RuleLine extends RuleEdit {
  /** The line number, from 1. */
  readonly number: number
  /** The line's text before and after the expression. */
  readonly before: string
  readonly after: string
}

/** A rule as the build gives it to the page. */
export interface ShownRule extends Omit<Rule, 'edits'> {
  readonly line: RuleLine
}
